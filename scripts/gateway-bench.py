#!/usr/bin/env python3
"""Measures the time that `gongji gateway` adds to a settlement (2207), and its memory.

It starts a ledger, a gateway, and a platform that answers at once. Settlements go at a fixed rate, whether or not earlier
ones are answered: first to the platform alone, then through the gateway.
"""

import argparse
import asyncio
import contextlib
import gc
import hashlib
import itertools
import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import cast

HOSPITAL, SECRET = "H41010000001", "made-up-token"
# Each of these has a quota of 500 yuan, which pays 0.10 for each settlement.
PATIENTS = 100
# The seconds between two lines.
STEP = 10
NUMBERS = itertools.count()
ANSWER = (
    b'{"infcode":0,"output":{"setlinfo":{"setl_id":"S%b","psn_no":"410100%b","psn_cert_type":"01","certno":"%b",'
    b'"insutype":"390","clr_type":"11","clr_optins":"410100","med_type":"11","setl_time":"%b","medfee_sumamt":0.20,'
    b'"fund_pay_sumamt":0.10,"acct_pay":0.00,"acct_mulaid_pay":0.00,"psn_cash_pay":0.10}}}'
)


def beijing(form: str) -> str:
    return time.strftime(form, time.gmtime(time.time() + 8 * 3600))


def message(infno: str, number: int, patient: str) -> bytes:
    return (
        f'{{"infno":"{infno}","msgid":"{HOSPITAL}{beijing("%Y%m%d%H%M%S")}{number % 10000:04}",'
        f'"fixmedins_code":"{HOSPITAL}","input":{{"data":{{"mdtrt_id":"{number}","certno":"{patient}",'
        f'"psn_no":"410100{patient}","medfee_sumamt":"0.20"}}}}}}'
    ).encode()


class Connection(asyncio.Protocol):
    """An end of an HTTP connection. It passes each whole body to a function."""

    def __init__(self, heard: Callable[["Connection", bytes], None]) -> None:
        self.heard, self.bytes, self.sent, self.has_aid = heard, b"", 0.0, False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.bytes += data
        head, end, body = self.bytes.partition(b"\r\n\r\n")
        length = re.search(rb"content-length: (\d+)", head)
        if end and len(body) >= (int(length[1]) if length else 0):
            self.bytes = b""
            self.heard(self, body)


def settle(connection: Connection, body: bytes) -> None:
    """Answers as the platform."""
    found = re.search(rb'"mdtrt_id":"(\d+)","certno":"([^"]+)"', body)
    answer = ANSWER % (found[1], found[2], found[2], beijing("%Y-%m-%d %H:%M:%S").encode()) if found else b""
    connection.transport.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%b" % (len(answer), answer))


class Hospital:
    """Sends settlements to a port, and notes the milliseconds until their answers."""

    def __init__(self, port: int, aided: int) -> None:
        self.port, self.aided, self.wrong = port, aided, 0
        self.idle: list[Connection] = []
        self.times: list[float] = []

    def heard(self, connection: Connection, body: bytes) -> None:
        self.times.append((time.perf_counter() - connection.sent) * 1000)
        self.wrong += (b'"acct_mulaid_pay":0.10' if connection.has_aid else b'"acct_mulaid_pay":0.00') not in body
        self.idle.append(connection)

    async def send(self) -> None:
        number, begun, now = next(NUMBERS), time.perf_counter(), int(time.time())
        has_aid = number * self.aided % 100 < self.aided
        body = message(
            "2207", number, f"TEST-ID-{number * self.aided // 100 % PATIENTS}" if has_aid else f"TEST-NEW-{number}"
        )
        signature = hashlib.sha256(f"{now}{SECRET}{number}{now}".encode()).hexdigest()
        head = (
            f"POST /fsi/api HTTP/1.1\r\nhost: localhost\r\nx-tif-paasid: {HOSPITAL}\r\nx-tif-timestamp: {now}\r\n"
            f"x-tif-nonce: {number}\r\nx-tif-signature: {signature}\r\ncontent-length: {len(body)}\r\n\r\n"
        )
        if self.idle:
            connection = self.idle.pop()
        else:
            connection = Connection(self.heard)
            await asyncio.get_running_loop().create_connection(lambda: connection, "127.0.0.1", self.port)
        connection.sent, connection.has_aid = begun, has_aid
        connection.transport.write(head.encode() + body)

    async def work(self, rate: int, seconds: int) -> list[float]:
        """Returns the times of these seconds, once all are answered."""
        self.times, begun = [], time.perf_counter()
        async with asyncio.TaskGroup() as sending:
            for count in range(rate * seconds):
                await asyncio.sleep(begun + count / rate - time.perf_counter())
                sending.create_task(self.send())
        async with asyncio.timeout(120):
            while len(self.times) < rate * seconds:
                await asyncio.sleep(0.001)
        return self.times


def percentile(times: list[float], share: float) -> float:
    return sorted(times)[int(len(times) * share)]


def summary(times: list[float]) -> str:
    return f"p50 {percentile(times, 0.5):7.2f} ms, p99 {percentile(times, 0.99):7.2f} ms"


@contextlib.contextmanager
def running(*command: str) -> Iterator[dict[str, str]]:
    """Runs a server. Gives the values of its first line, and its process id."""
    with subprocess.Popen([*command, "--log-level", "error"], stdout=subprocess.PIPE, text=True) as process:
        try:
            line = process.stdout.readline() if process.stdout else ""
            assert line.startswith("ready"), f"{command} has not started"
            yield dict(re.findall(r"(\w+)=(\S+)", line), pid=str(process.pid))
        finally:
            process.kill()


def ledger(program: str, count: int, stack: contextlib.ExitStack) -> None:
    """Starts a ledger with a hospital, and with patients whose relatives help."""

    def gongji(*arguments: str, lines: str = "") -> None:
        ran = subprocess.run([program, *arguments], input=lines, text=True, capture_output=True, check=False)
        assert ran.returncode == 0, ran.stdout + ran.stderr

    ids = ["41000001", "32000001", "11000001"][:count]
    gongji("cert", "local", "certs", *ids)
    ports = [word for port in ("peer", "api", "console") for word in (f"--listen-{port}", "127.0.0.1:0")]
    start = [program, "start", "--new", *ports]
    nodes = [stack.enter_context(running(*start, "--node", n, "--data-dir", n, "--certs", f"certs/{n}")) for n in ids]
    os.environ.update(GONGJI_CERTS="certs", GONGJI_ADDR=",".join(node["clients"] for node in nodes))
    gongji("cluster", "init", *(f"--voter={node['node']}={node['peers']},{node['clients']}" for node in nodes))
    opening = time.time() + 5
    begin = time.strftime("%FT%TZ", time.gmtime(opening))
    hospital = {"institution": HOSPITAL, "kind": "INSTITUTION_KIND_HOSPITAL", "area": "410100", "wallet_open": True}
    lines: list[object] = []
    for area in ("320500", "410100"):
        lines.append({"caller": {"national": {}}, "register_area": {"area": area}})
        lines.append({"caller": {"national": {}}, "set_area_open": {"area": area, "from": begin}})
        lines.append({"caller": {"national": {}}, "set_account_keeping": {"province": area[:2], "effective": begin}})
    lines.append({"caller": {"province": "41"}, "register_institution": hospital})
    Path("areas.jsonl").write_text("\n".join(map(json.dumps, lines)))
    gongji("submit", "--file", "areas.jsonl")
    time.sleep(max(0, opening - time.time()))
    # A sandbox enrols each patient whom it is asked about.
    with running(program, "gateway", "--listen", "127.0.0.1:0") as sandbox:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for number in range(PATIENTS):
            answer = opener.open(f"http://{sandbox['gateway']}/", message("1101", number, f"TEST-ID-{number}")).read()
            assert b'"infcode":0' in answer, answer.decode()


async def measure(asked: argparse.Namespace, stack: contextlib.ExitStack) -> None:
    platform = await asyncio.get_running_loop().create_server(lambda: Connection(settle), "127.0.0.1", 0, backlog=4096)
    port = platform.sockets[0].getsockname()[1]
    Path("person.key").write_text("sandbox")
    Path("secret").write_text(SECRET)
    Path("gateway.toml").write_text(
        f"listen = '127.0.0.1:0'\nupstream = 'http://127.0.0.1:{port}'\nperson_key_file = 'person.key'\n"
        f"[institution.{HOSPITAL}]\nsignature = 'tif'\nsecret_file = 'secret'\n"
    )
    gateway = stack.enter_context(running(asked.program, "gateway", "--config", "gateway.toml"))
    gc.disable()
    print(f"{asked.rate} settlements a second, {asked.aided} % with aid, nodes: {asked.nodes}")
    alone = await Hospital(port, asked.aided).work(asked.rate, min(STEP, asked.seconds))
    print(f"platform alone  {summary(alone)}", flush=True)
    hospital, through = Hospital(int(gateway["gateway"].split(":")[1]), asked.aided), list[float]()
    # The first second makes the connections.
    await hospital.work(asked.rate, 1)
    for begun in range(0, asked.seconds, STEP):
        seconds = min(STEP, asked.seconds - begun)
        times = await hospital.work(asked.rate, seconds)
        through += times
        memory = int(Path(f"/proc/{gateway['pid']}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE")
        print(f"until {begun + seconds:5} s   {summary(times)}, gateway {memory / 2**20:.1f} MiB", flush=True)
    print(f"with gateway    {summary(through)}")
    p50, p99 = (percentile(through, share) - percentile(alone, share) for share in (0.5, 0.99))
    print(f"added           p50 {p50:7.2f} ms, p99 {p99:7.2f} ms")
    if hospital.wrong:
        raise SystemExit(f"{hospital.wrong} answers had the wrong aid")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    usual = os.environ.get("GONGJI_TEST_BIN", "target/dist/gongji")
    parser.add_argument("program", nargs="?", default=usual, type=os.path.abspath, help="the program gongji")
    parser.add_argument("--rate", type=int, default=500, help="settlements a second")
    parser.add_argument("--seconds", type=int, default=60, help="the time with the gateway")
    parser.add_argument("--aided", type=int, default=50, help="percent with aid; all others are of new patients")
    parser.add_argument("--nodes", type=int, default=1, choices=[1, 3], help="nodes of the ledger")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), contextlib.ExitStack() as stack:
        ledger(asked.program, asked.nodes, stack)
        asyncio.run(measure(asked, stack))


if __name__ == "__main__":
    main()
