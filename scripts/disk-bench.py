#!/usr/bin/env python3
"""Measures one province's node at the national peak, with a ledger that is on a slow disk. docs/benchmarks.md has the figures."""

import argparse
import asyncio
import itertools
import json
import os
import random
import shutil
import statistics
import subprocess
import tempfile
import time
import urllib.request
import uuid
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

Json = dict[str, Any]

PEER, API, CONSOLE = 25470, 25471, 25472
GIVING, RECEIVING = "320500", "410100"
HOSPITALS = [f"H410100{number:05}" for number in range(1, 501)]
MONTHS = 3
CONNECTIONS = 64


def person(family: int, member: int) -> str:
    """Member 0 gives, member 1 receives, and member 2 is not in the ledger."""
    return f"{family:08x}-0000-4000-8000-{member:012x}"


def event(result: Json, name: str) -> Json:
    return next(dict(found[name]) for found in result["events"] if name in found)


def check_aided(result: Json) -> None:
    if event(result, "settled")["cash"] != "0.00":
        raise RuntimeError(f"a bill has no aid: {result}")


class Ledger:
    """A node with its families, and a client of it."""

    def __init__(self, program: str, folder: Path) -> None:
        self.program = program
        self.folder = folder
        self.relations: list[str] = []
        self.numbers = itertools.count()
        self.idle: asyncio.Queue[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = asyncio.Queue()
        self.days_ahead = 0
        self.advance(0)

    def advance(self, days: int) -> None:
        self.days_ahead += days
        (self.folder / "next-clock").write_text(str(self.days_ahead * 86_400_000))
        (self.folder / "next-clock").replace(self.folder / "clock")
        time.sleep(1.5)

    def now(self) -> float:
        return time.time() + self.days_ahead * 86_400

    @contextmanager
    def running(self, name: str, flags: list[str], environment: dict[str, str]) -> Iterator[int]:
        command = [self.program, "start", "--insecure", "--node=41000001", f"--data-dir={self.folder / name}"]
        command += [f"--clock-ahead={self.folder / 'clock'}", "--log-level=error", *flags]
        for kind, port in ("peer", PEER), ("api", API), ("console", CONSOLE):
            command.append(f"--listen-{kind}=127.0.0.1:{port}")
        with subprocess.Popen(command, env=os.environ | environment, stdout=subprocess.PIPE) as node:
            try:
                if not (node.stdout and node.stdout.readline()):
                    raise RuntimeError("the node has not started")
                yield node.pid
            finally:
                while not self.idle.empty():
                    self.idle.get_nowait()[1].transport.abort()
                node.terminate()

    def command(self, *arguments: str) -> bytes:
        environment = os.environ | {"GONGJI_ADDR": f"http://127.0.0.1:{API}"}
        return subprocess.run([self.program, *arguments], env=environment, check=True, capture_output=True).stdout

    async def connect(self, count: int) -> None:
        for _ in range(count):
            self.idle.put_nowait(await asyncio.open_connection("127.0.0.1", API))

    async def post(self, path: str, message: Json) -> Json:
        reader, writer = await self.idle.get()
        body = json.dumps(message)
        writer.write(
            f"POST /v2/{path} HTTP/1.1\r\nhost: localhost\r\ncontent-length: {len(body)}\r\n\r\n{body}".encode()
        )
        status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().splitlines()
        headers = dict(line.lower().split(": ", 1) for line in lines)
        answer: Json = json.loads(await reader.readexactly(int(headers["content-length"])))
        self.idle.put_nowait((reader, writer))
        if " 200 " not in status:
            raise RuntimeError(f"{path}: {answer}")
        return answer

    def transaction(self, caller: Json, verb: str, fields: Json) -> Json:
        request = uuid.UUID(int=int(self.now() * 1000) << 80 | 0x7000_8 << 60 | random.getrandbits(60))
        return {"request_id": str(request), "caller": caller, verb: fields}

    async def submit(self, transactions: list[Json]) -> list[Json]:
        results: list[Json] = (await self.post("transactions:batch", {"transactions": transactions}))["results"]
        for result in results:
            if result.get("outcome") not in ("OUTCOME_DONE", "OUTCOME_PENDING"):
                raise RuntimeError(f"a transaction has failed: {result}")
        return results

    async def send(self, caller: Json, verb: str, calls: list[Json]) -> list[Json]:
        return await self.submit([self.transaction(caller, verb, fields) for fields in calls])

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

    async def grant(self, relations: list[str]) -> None:
        """Applies for quotas, and funds them as a bridge does."""
        keeper = {"province": GIVING[:2]}
        made = await self.send(keeper, "set_quota", [{"relation": one, "amount": "500.00"} for one in relations])
        applications = [event(result, "application_made")["application"] for result in made]
        await self.send(keeper, "fund_application", [{"application": one, "reference": one} for one in applications])


async def start_scheme(ledger: Ledger) -> None:
    ledger.command("cluster", "init", f"--voter=41000001=127.0.0.1:{PEER},127.0.0.1:{API}")
    await ledger.connect(1)
    nation: Json = {"national": {}}
    soon = datetime.fromtimestamp(int(ledger.now()) + 2 * 86_400, UTC).isoformat()
    policy = json.loads(ledger.command("scheme", "policy", "2026-10", "--from", soon[:10]))
    await ledger.send(nation, "set_policy", [policy["set_policy"]])
    for area in GIVING, RECEIVING:
        await ledger.send(nation, "register_area", [{"area": area}])
        await ledger.send(nation, "set_area_open", [{"area": area, "from": soon}])
        await ledger.send(nation, "set_account_keeping", [{"province": area[:2], "effective": soon, "outside": True}])
    hospital = {"kind": "INSTITUTION_KIND_HOSPITAL", "area": RECEIVING, "wallet_open": True}
    await ledger.send(
        {"province": RECEIVING[:2]}, "register_institution", [hospital | {"institution": code} for code in HOSPITALS]
    )
    ledger.advance(3)


async def populate(ledger: Ledger, families: int) -> None:
    """Relatives are stored apart, and each family has one payment a month on average."""
    groups = [range(first, min(first + 1000, families)) for first in range(0, families, 1000)]
    for group in groups:
        for member, area, insurance in (0, GIVING, "INSURANCE_EMPLOYEE"), (1, RECEIVING, "INSURANCE_RESIDENT"):
            persons = [{"person": person(family, member), "area": area, "insurance": insurance} for family in group]
            await ledger.send({"agency": area}, "enrol_person", persons)
        terms = {"kinship": "KINSHIP_PARENT", "since": "2025-03-01"}
        pairs = [terms | {"donor": person(family, 0), "beneficiary": person(family, 1)} for family in group]
        bound = await ledger.send({"province": GIVING[:2]}, "import_relation", pairs)
        ledger.relations += [f"{result['index']}-{result['place']}" for result in bound]
        await ledger.grant(ledger.relations[group.start :])
    for _ in range(MONTHS):
        for group in groups:
            await ledger.pay(len(group))
        ledger.advance(30)
    # Ticks forget the old requests.
    applied = None
    while applied != (applied := metric("gongji_apply_duration_seconds_count")):
        await asyncio.sleep(3)


def metric(name: str) -> float:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{CONSOLE}/metrics") as page:
        return sum(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name))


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
    before = {name: metric(counter) for name, counter in counters.items()}
    loads = await asyncio.gather(
        offer("entries of ten payments", 150 * share, seconds, ledger.pay),
        offer("donor checks", 2100 * share, seconds, ledger.check_donors),
        offer("dry runs", 150 * share, seconds, ledger.dry_run),
        offer("funded applications", 50 * share, seconds, lambda: ledger.grant([random.choice(ledger.relations)])),
    )
    figures = {name: value for load in loads for name, value in load.items()}
    figures |= {f"{name}, a second": (metric(counters[name]) - count) / seconds for name, count in before.items()}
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
