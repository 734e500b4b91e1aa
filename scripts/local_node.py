"""A ledger of one node whose clock can be moved, and a client of its HTTP API. The benchmarks share it."""

import asyncio
import functools
import json
import os
import random
import re
import ssl
import subprocess
import time
import urllib.request
import uuid
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

Json = dict[str, Any]
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]

NODE = "41000001"
NATION: Json = {"national": {}}


class NotFoundError(RuntimeError):
    """The ledger has no such record."""


def event(result: Json, name: str) -> Json:
    return next(dict(found[name]) for found in result["events"] if name in found)


def position(result: Json) -> str:
    return f"{result['index']}-{result['place']}"


def role_of(caller: Json) -> str:
    """The name of the certificate that sends a caller's transactions."""
    [(kind, code)] = caller.items()
    if kind == "institution":
        return f"gateway/{code[1:3]}"
    return {"national": "national", "person": "platform"}.get(kind, f"{kind}/{code}")


def cpu_seconds(pid: int) -> float:
    # Linux derives the id of a process's CPU clock in this way.
    return time.clock_gettime(~pid << 3 | 2)


async def read_body(reader: asyncio.StreamReader, headers: dict[str, str]) -> bytes:
    if "content-length" in headers:
        return await reader.readexactly(int(headers["content-length"]))
    chunks = []
    while size := int(await reader.readline(), 16):
        chunks.append((await reader.readexactly(size + 2))[:-2])
    await reader.readline()
    return b"".join(chunks)


class Authority:
    """Issues a certificate for each name that is asked for."""

    def __init__(self, program: str, folder: Path) -> None:
        self.folder = folder
        self.run = functools.partial(subprocess.run, check=True, capture_output=True)
        self.program = program
        self.run([program, "cert", "ca", "--out", folder / "ca"])

    def certificates(self, name: str) -> Path:
        stem = name.replace("/", "-")
        folder = self.folder / stem
        if not folder.exists():
            self.run([self.program, "cert", "request", name, "--out", folder])
            self.run([self.program, "cert", "sign", "--ca", self.folder / "ca", *folder.glob("*.csr"), name])
            (folder / "ca.crt").write_bytes((self.folder / "ca/ca.crt").read_bytes())
        return folder

    def tls(self, name: str) -> ssl.SSLContext:
        folder = self.certificates(name)
        [key] = folder.glob("*.key")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(folder / "ca.crt")
        context.load_cert_chain(key.with_suffix(".crt"), key)
        return context


class LocalNode:
    """Without an authority, the node is insecure, and all roles share their connections."""

    def __init__(self, program: str, folder: Path, authority: Authority | None = None, days_ahead: int = 0) -> None:
        self.node = NODE
        self.program = program
        self.folder = folder
        self.authority = authority
        # A restarted node keeps the ports that it got first.
        self.addresses = dict.fromkeys(("peers", "clients", "console"), "127.0.0.1:0")
        self.idle: dict[str, asyncio.Queue[Connection]] = defaultdict(asyncio.Queue)
        self.days_ahead = days_ahead
        self.write_clock()

    def write_clock(self) -> None:
        (self.folder / "next-clock").write_text(str(self.days_ahead * 86_400_000))
        (self.folder / "next-clock").replace(self.folder / "clock")

    async def advance(self, days: int) -> None:
        self.days_ahead += days
        self.write_clock()
        await asyncio.sleep(1.5)

    def now(self) -> float:
        return time.time() + self.days_ahead * 86_400

    @contextmanager
    def running(self, name: str, flags: list[str], environment: dict[str, str]) -> Iterator[int]:
        command = [self.program, "start", f"--node={self.node}", f"--data-dir={self.folder / name}"]
        command += [f"--clock-ahead={self.folder / 'clock'}", "--log-level=error", *flags]
        certificates = self.authority and self.authority.certificates(f"node/{self.node}")
        command.append(f"--certs={certificates}" if certificates else "--insecure")
        for kind, address in zip(("peer", "api", "console"), self.addresses.values(), strict=True):
            command.append(f"--listen-{kind}={address}")
        with subprocess.Popen(command, env=os.environ | environment, stdout=subprocess.PIPE, text=True) as node:
            try:
                if not (node.stdout and (line := node.stdout.readline())):
                    raise RuntimeError("the node has not started")
                values = dict(re.findall(r"(\w+)=(?:\w+://)?([^\s/]+)", line))
                self.addresses = {kind: values[kind] for kind in self.addresses}
                yield node.pid
            finally:
                self.disconnect()
                node.terminate()

    def member(self) -> str:
        return f"{self.node}={self.addresses['peers']},{self.addresses['clients']}"

    def environment(self, role: str) -> dict[str, str]:
        """Lets a command reach the node in a role."""
        if not self.authority:
            return os.environ | {"GONGJI_ADDR": f"http://{self.addresses['clients']}"}
        certificates = str(self.authority.certificates(role))
        return os.environ | {"GONGJI_ADDR": self.addresses["clients"], "GONGJI_CERTS": certificates}

    def command(self, *arguments: str, role: str = "operator") -> bytes:
        environment = self.environment(role)
        ran = subprocess.run(
            [self.program, *arguments], env=environment, cwd=self.folder, capture_output=True, check=False
        )
        if ran.returncode:
            error = NotFoundError if ran.returncode == 4 else RuntimeError
            raise error(f"{' '.join(arguments)}: {(ran.stdout[-2000:] + ran.stderr[-2000:]).decode()}")
        return ran.stdout

    def metric(self, name: str) -> float:
        """Only an insecure node serves its metrics without TLS."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.addresses['console']}/metrics") as page:
            return sum(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(name))

    async def connect(self, count: int, role: str = "") -> None:
        port = int(self.addresses["clients"].split(":")[1])
        tls = self.authority and self.authority.tls(role)
        for _ in range(count):
            connection = await asyncio.open_connection("127.0.0.1", port, ssl=tls, server_hostname=tls and "localhost")
            self.idle[role].put_nowait(connection)

    def disconnect(self) -> None:
        for idle in self.idle.values():
            while not idle.empty():
                idle.get_nowait()[1].transport.abort()
        self.idle.clear()

    async def call(self, path: str, message: Json | None = None, role: str = "") -> bytes:
        """Posts a message, or without one gets the path."""
        role = role if self.authority else ""
        if role not in self.idle:
            await self.connect(1, role)
        reader, writer = await self.idle[role].get()
        method, body = ("GET", "") if message is None else ("POST", json.dumps(message))
        writer.write(
            f"{method} /v2/{path} HTTP/1.1\r\nhost: localhost\r\ncontent-length: {len(body)}\r\n\r\n{body}".encode()
        )
        status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().splitlines()
        answer = await read_body(reader, dict(line.lower().split(": ", 1) for line in lines))
        self.idle[role].put_nowait((reader, writer))
        if " 200 " not in status:
            error = NotFoundError if " 404 " in status else RuntimeError
            raise error(f"{path}: {answer.decode()}")
        return answer

    async def post(self, path: str, message: Json, role: str = "") -> Json:
        answer: Json = json.loads(await self.call(path, message, role))
        return answer

    def transaction(self, caller: Json, transaction_type: str, fields: Json) -> Json:
        request = uuid.UUID(int=int(self.now() * 1000) << 80 | 0x7000_8 << 60 | random.getrandbits(60))
        return {"request_id": str(request), "caller": caller, transaction_type: fields}

    async def submit(self, transactions: list[Json]) -> list[Json]:
        """The role of the first caller sends them all."""
        answer = await self.post(
            "transactions:batch", {"transactions": transactions}, role_of(transactions[0]["caller"])
        )
        results: list[Json] = answer["results"]
        for result in results:
            if result.get("outcome") not in ("OUTCOME_DONE", "OUTCOME_PENDING"):
                raise RuntimeError(f"a transaction has failed: {result}")
        return results

    async def send(self, caller: Json, transaction_type: str, calls: list[Json]) -> list[Json]:
        return await self.submit([self.transaction(caller, transaction_type, fields) for fields in calls])

    async def start_scheme(self, areas: list[str]) -> None:
        """Forms the cluster, and opens areas with externally held accounts. That takes three days."""
        self.command("cluster", "init", f"--voter={self.member()}")
        soon = datetime.fromtimestamp(int(self.now()) + 2 * 86_400, UTC).isoformat()
        policy = json.loads(self.command("scheme", "policy", "2026-10", "--from", soon[:10], role="national"))
        await self.send(NATION, "set_policy", [policy["set_policy"]])
        await self.send(NATION, "register_area", [{"area": area} for area in areas])
        await self.send(NATION, "set_area_open", [{"area": area, "from": soon} for area in areas])
        provinces = sorted({area[:2] for area in areas})
        keeping = [{"province": province, "effective": soon, "outside": True} for province in provinces]
        await self.send(NATION, "set_account_keeping", keeping)
        await self.advance(3)

    async def bind(self, province: str, pairs: list[tuple[str, str]]) -> list[str]:
        """Binds donors of a province to their parents. Returns the relations."""
        terms = {"kinship": "KINSHIP_PARENT", "since": "2025-03-01"}
        calls = [terms | {"donor": donor, "beneficiary": beneficiary} for donor, beneficiary in pairs]
        return [position(result) for result in await self.send({"province": province}, "import_relation", calls)]

    async def grant(self, province: str, relations: list[str]) -> list[str]:
        """Applies for quotas, and funds them as a bridge does. Returns the applications, which name the fundings."""
        keeper = {"province": province}
        made = await self.send(keeper, "set_quota", [{"relation": one, "amount": "500.00"} for one in relations])
        applications: list[str] = [event(result, "application_made")["application"] for result in made]
        await self.send(keeper, "fund_application", [{"application": one, "reference": one} for one in applications])
        return applications
