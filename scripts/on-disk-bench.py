#!/usr/bin/env python3
"""Measures what a ledger costs whose records are on disk. docs/reference/benchmarks.md has the figures."""

import argparse
import asyncio
import itertools
import random
import re
import resource
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from families import BATCH, HOSPITALS, add_families, person, start_scheme
from local_node import Authority, LocalNode, cpu_seconds

BILLS_PER_FAMILY = 3

Figures = dict[str, list[float]]


def peak_mib(pid: int) -> float:
    [kib] = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(kib) / 1024


def wait_until_idle(pid: int) -> None:
    """Waits for the work that follows the journal: the Merkle tree, and the index of feeds."""
    before = 0.0
    while (now := cpu_seconds(pid)) - before > 0.02:
        before = now
        time.sleep(0.5)


async def add_bills(ledger: LocalNode, numbers: range, families: int) -> None:
    for first in numbers[::BATCH]:
        bills = []
        for number in range(first, min(numbers.stop, first + BATCH)):
            patient = person(random.randrange(families), 1)
            fields = {"bill": f"S{number}", "revision": 1, "beneficiary": patient, "amount": "1.00"}
            bills.append(ledger.transaction({"institution": random.choice(HOSPITALS)}, "revise_bill", fields))
        await ledger.submit(bills)


def read_empty_feed(ledger: LocalNode, pid: int, figures: Figures, name: str) -> None:
    wait_until_idle(pid)
    for _ in range(5):
        before = cpu_seconds(pid)
        ledger.command("feed", role="province/44")
        figures[f"empty feed {name}: the node's CPU, ms"].append(1000 * (cpu_seconds(pid) - before))


def add_node(ledger: LocalNode, node: int, memory: str, figures: Figures) -> None:
    """Lets a new node apply the whole log, and restarts it."""
    learner = LocalNode(ledger.program, ledger.folder, ledger.authority, ledger.days_ahead)
    learner.node = str(node)
    with learner.running(learner.node, ["--new", f"--state-memory={memory}"], {}) as pid:
        ledger.command("cluster", "add-learner", "--wait", learner.member())
        wait_until_idle(pid)
        figures[f"new node with {memory}: CPU, s"].append(cpu_seconds(pid))
        figures[f"new node with {memory}: peak memory, MiB"].append(peak_mib(pid))
    with learner.running(learner.node, [f"--state-memory={memory}"], {}) as pid:
        figures[f"restart with {memory}: CPU, s"].append(cpu_seconds(pid))
        ledger.command("cluster", "remove", learner.node)


@contextmanager
def timed_command(figures: Figures, name: str) -> Iterator[None]:
    def children() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    cpu, began = children(), time.monotonic()
    yield
    figures[f"{name}: CPU, s"].append(children() - cpu)
    figures[f"{name}: time, s"].append(time.monotonic() - began)


async def measure(ledger: LocalNode, families: int, rounds: int) -> Figures:
    figures: Figures = defaultdict(list)
    bills = BILLS_PER_FAMILY * families
    with ledger.running("first", ["--new"], {}) as pid:
        await start_scheme(ledger)
        await add_families(ledger, families)
        await add_bills(ledger, range(bills // 10), families)
        read_empty_feed(ledger, pid, figures, "after a tenth of the bills")
        ledger.disconnect()
        await add_bills(ledger, range(bills // 10, bills), families)
        read_empty_feed(ledger, pid, figures, "after all bills")

        for node, memory in zip(itertools.count(32_000_001), ["16GiB", "16MiB"] * rounds):
            add_node(ledger, node, memory, figures)
        ledger.command("backup", "save", "--out", "all.backup")

    for round_number in range(rounds):
        with timed_command(figures, "backup verify"):
            ledger.command("backup", "verify", "--from", "all.backup")
        with timed_command(figures, "restore"):
            ledger.command("restore", "--from=all.backup", f"--node={ledger.member()}", f"--data-dir={round_number}")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="an optimised gongji")
    parser.add_argument("--families", type=int, default=40_000, help="each has two persons and three bills")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    program = str(Path(arguments.program).resolve())
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        ledger = LocalNode(program, Path(name), Authority(program, Path(name)))
        figures = asyncio.run(measure(ledger, arguments.families, arguments.rounds))
    for row, values in figures.items():
        print(f"{statistics.median(values):9.1f}  {row}")


if __name__ == "__main__":
    main()
