#!/usr/bin/env python3
"""Measures one province's node at the national peak, with a ledger that is on a slow disk. docs/reference/benchmarks.md has the figures."""

import argparse
import asyncio
import itertools
import os
import random
import shutil
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable
from pathlib import Path

from families import BATCH, GIVING, HOSPITALS, add_families, person, start_scheme
from local_node import Json, LocalNode, event

MONTHS = 3
CONNECTIONS = 64


def check_aided(result: Json) -> None:
    if event(result, "settled")["cash"] != "0.00":
        raise RuntimeError(f"a bill has no aid: {result}")


class Ledger(LocalNode):
    """A node with its families."""

    def __init__(self, program: str, folder: Path) -> None:
        super().__init__(program, folder)
        self.relations: list[str] = []
        self.numbers = itertools.count()

    def any_family(self) -> int:
        return random.randrange(len(self.relations))

    def bill(self) -> Json:
        fields = {"bill": f"S{next(self.numbers)}", "revision": 1, "beneficiary": person(self.any_family(), 1)}
        return self.transaction({"institution": random.choice(HOSPITALS)}, "revise_bill", fields | {"amount": "12.50"})

    async def pay(self, count: int = 10) -> None:
        for result in await self.submit([self.bill() for _ in range(count)]):
            check_aided(result)

    async def dry_run(self) -> None:
        check_aided((await self.post("transactions:forecast", self.bill()))["result"])

    async def check_donors(self) -> None:
        is_known = random.random() < 0.1
        answer = await self.post("donors:check", {"person": person(self.any_family(), 1 if is_known else 2)})
        if answer["has_no_donors"] == is_known:
            raise RuntimeError(f"a wrong answer: {answer}")

    async def fund(self) -> None:
        await self.grant(GIVING[:2], [random.choice(self.relations)])


async def populate(ledger: Ledger, families: int) -> None:
    """Each family has one payment a month on average."""
    ledger.relations = await add_families(ledger, families)
    for _ in range(MONTHS):
        for first in range(0, families, BATCH):
            await ledger.pay(min(BATCH, families - first))
        await ledger.advance(30)
    # Ticks forget the old requests.
    applied = None
    while applied != (applied := ledger.metric("gongji_apply_duration_seconds_count")):
        await asyncio.sleep(3)


async def offer(name: str, rate: float, seconds: int, call: Callable[[], Awaitable[None]]) -> dict[str, float]:
    """Makes calls at a fixed rate. A latency counts from the time at which its call was due."""

    async def timed(due: float) -> float:
        await call()
        return 1000 * (time.monotonic() - due)

    start = time.monotonic()
    calls = []
    for number in range(int(rate * seconds)):
        due = start + number / rate
        if due > time.monotonic():
            await asyncio.sleep(due - time.monotonic())
        calls.append(asyncio.create_task(timed(due)))
    percentiles = statistics.quantiles([await started for started in calls], n=100)
    done = len(calls) / (time.monotonic() - start)
    return {f"{name}, a second": done, f"{name}, p50 in ms": percentiles[49], f"{name}, p99 in ms": percentiles[98]}


async def measure(ledger: Ledger, process: int, share: float, seconds: int) -> dict[str, float]:
    ledger.command("query", "policy")
    await ledger.connect(1)
    # These payments fill the caches.
    for _ in range(50):
        await ledger.pay(100)
    # The node closes a new connection that stays silent for five seconds.
    await ledger.connect(CONNECTIONS - 1)
    counters = {
        f"reads of {kind}": f'gongji_cache_misses_total{{kind="{kind}"}}' for kind in ("records", "keys", "pages")
    }
    counters["reads under the lock"] = "gongji_locked_reads_total"
    before = {name: ledger.metric(counter) for name, counter in counters.items()}
    loads = await asyncio.gather(
        offer("entries of ten payments", 150 * share, seconds, ledger.pay),
        offer("donor checks", 2100 * share, seconds, ledger.check_donors),
        offer("dry runs", 150 * share, seconds, ledger.dry_run),
        offer("funded applications", 50 * share, seconds, ledger.fund),
    )
    figures = {name: value for load in loads for name, value in load.items()}
    figures |= {
        f"{name}, a second": (ledger.metric(counters[name]) - count) / seconds for name, count in before.items()
    }
    peak = Path(f"/proc/{process}/status").read_text().split("VmHWM:")[1].split()[0]
    return figures | {"peak memory in MiB": int(peak) / 1024}


async def main(options: argparse.Namespace, folder: Path) -> None:
    library = folder / "slow-disk.so"
    compiler = await asyncio.create_subprocess_exec(
        "cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("slow-disk.c")
    )
    if await compiler.wait():
        raise RuntimeError("the library that delays reads cannot be built")
    ledger = Ledger(options.program, folder)
    with ledger.running("made", ["--new"], {}):
        await start_scheme(ledger)
        await populate(ledger, options.families)

    runs: dict[int, list[dict[str, float]]] = defaultdict(list)
    for delay in options.delays * options.rounds:
        shutil.copytree(folder / "made", folder / "copy")
        os.sync()
        slow = {"LD_PRELOAD": str(library), "READ_DELAY_US": str(delay)}
        with ledger.running("copy", ["--copied", f"--state-memory={options.memory}"], slow) as process:
            runs[delay].append(await measure(ledger, process, options.share, options.seconds))
        shutil.rmtree(folder / "copy")

    print(f"{'microseconds a read':40}", *(f"{delay:10}" for delay in runs))
    for name in runs[options.delays[0]][0]:
        print(f"{name:40}", *(f"{statistics.median(run[name] for run in rounds):10.1f}" for rounds in runs.values()))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", help="an optimised gongji")
    parser.add_argument("--families", type=int, default=300_000, help="donors, each with one relative")
    parser.add_argument("--memory", default="128MiB", help="the setting state.memory")
    parser.add_argument("--delays", type=int, nargs="+", default=[0, 500, 2000], help="microseconds for each read")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each delay, of which the median counts")
    parser.add_argument("--seconds", type=int, default=8, help="the length of a run")
    parser.add_argument("--share", type=float, default=1, help="the load, as a share of the peak")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        asyncio.run(main(parser.parse_args(), Path(scratch)))
