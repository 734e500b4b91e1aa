#!/usr/bin/env python3
"""Times each query and each command on a ledger with months of bills, and on one in which the others have ten times as much.

Jiangsu and Henan have the same records in both, so a row about them should cost the same. docs/reference/benchmarks.md has the figures.
"""

import argparse
import asyncio
import hashlib
import itertools
import json
import os
import random
import re
import statistics
import subprocess
import tempfile
import time
import urllib.request
import uuid
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

from local_node import NATION, Authority, Json, LocalNode, NotFoundError, cpu_seconds, position

ROOT = Path(__file__).parents[1]
OWN_AREAS = ["320100", "320500", "410100", "410300"]
OTHER_AREAS = [f"{province}0{city}00" for province in (33, 34, 37, 42, 44, 51) for city in range(1, 6)]
# The ledger begins this many days ago, and has bills on the others. So the month before this one has some on any day.
FIRST_DAY = 100
BILL_DAYS = [90, 75, 60, 45, 30, 15, 0]
FAMILIES_PER_INSTITUTION = 25
TURNS = 4
BATCH = 1000
# The rows of a file that a command sends.
FILE_ROWS = 1000
SECRET = "made-up-token"
# The queries for an offer get "not found".
NO_OFFER = "1-0"

JIANGSU, HENAN = "province/32", "province/41"
SUZHOU, ZHENGZHOU = "agency/320500", "agency/410100"
HOSPITAL = "institution/{hospital}"

# Each method, with the role that asks and the path. A message is posted. All pages of a list are read.
QUERIES: list[tuple[str, str, str] | tuple[str, str, str, str]] = [
    ("CheckDonors", "gateway/41", "donors:check", '{{"person": "{patient}"}}'),
    ("FindEnrolled", HENAN, "persons:find", '{{"persons": ["{patient}", "{donor}"]}}'),
    ("FindPayment", HOSPITAL, "institutions/{hospital}/payments/{bill}"),
    ("Forecast", HOSPITAL, "transactions:forecast", "{new_bill}"),
    ("GetActivity", HENAN, "activity?latest=20"),
    ("GetActivity", ZHENGZHOU, "activity?latest=100&amount={amount}"),
    ("GetActivity", HOSPITAL, "activity?latest=20"),
    ("GetApplication", JIANGSU, "applications/{application}"),
    ("GetArea", HENAN, "areas/410100"),
    ("GetBalances", JIANGSU, "persons/{donor}/balances"),
    ("GetBill", HOSPITAL, "bills/{hospital}/{bill}"),
    ("GetBooking", SUZHOU, "areas/320500/bookings/{application}"),
    ("GetCalendar", HENAN, "calendars/{year}"),
    ("GetCase", JIANGSU, "cases/{case}"),
    ("GetDecision", HENAN, "decisions/{payment}"),
    ("GetFund", JIANGSU, "provinces/32/fund"),
    ("GetHold", HOSPITAL, "holds/{hold}"),
    ("GetInstitution", HOSPITAL, "institutions/{hospital}"),
    ("GetOffer", JIANGSU, "offers/{offer}"),
    ("GetPayment", HOSPITAL, "payments/{payment}"),
    ("GetPeriod", HENAN, "months/{month}"),
    ("GetPerson", HENAN, "persons/{patient}"),
    ("GetPersonKeys", HENAN, "person-keys"),
    ("GetPolicy", HENAN, "policy"),
    ("GetProvince", HENAN, "provinces/41"),
    ("GetRefund", HOSPITAL, "refunds/{refund}"),
    ("GetRelation", JIANGSU, "relations/{relation}"),
    ("GetRestore", "gateway/41", "restore?institution={hospital}"),
    ("GetSpendable", HENAN, "persons/{patient}/spendable"),
    ("GetStatistics", "national", "statistics/{month}"),
    ("GetTariff", HENAN, "areas/410100/tariffs/PREMIUM_RESIDENT/{year}"),
    ("ListAccounts", JIANGSU, "provinces/32/accounts"),
    ("ListAccounts", SUZHOU, "areas/320500/accounts"),
    ("ListAid", HENAN, "months/{month}/aid?page_size=1000"),
    ("ListApplications", JIANGSU, "persons/{donor}/applications"),
    ("ListBookAccounts", "bridge/32", "provinces/32/book-accounts"),
    ("ListBookings", JIANGSU, "persons/{donor}/bookings"),
    ("ListClearing", JIANGSU, "months/{month}/clearing?province=32"),
    ("ListDecisions", HENAN, "decisions?name=gateway/41&page_size=1000"),
    ("ListGrants", JIANGSU, "persons/{donor}/grants"),
    ("ListInstitutions", HENAN, "provinces/41/institutions"),
    ("ListMovements", JIANGSU, "months/{month}/movements?province=32&page_size=1000"),
    ("ListMovements", ZHENGZHOU, "months/{month}/movements?area=410100&page_size=1000"),
    ("ListObligations", JIANGSU, "months/{month}/obligations?payer_province=32"),
    ("ListPayments", HENAN, "persons/{patient}/payments?side=SIDE_BENEFICIARY"),
    ("ListPayments", JIANGSU, "persons/{donor}/payments?side=SIDE_DONOR"),
    ("ListPositions", HENAN, "months/{this_month}/positions"),
    ("ListProvinceClearing", HENAN, "months/{month}/provinces"),
    ("ListRelations", JIANGSU, "persons/{donor}/relations?side=SIDE_DONOR"),
    ("Reconcile", HOSPITAL, "institutions/{hospital}/days/{day}"),
    ("Reconcile", HENAN, "areas/41/days/{day}"),
    ("GetHead", "auditor", "head"),
    ("GetReceipt", HOSPITAL, "receipts/{request}?caller.institution={hospital}"),
    ("Prove", HOSPITAL, "proofs/{index}/{place}"),
    ("Status", "operator", "cluster"),
]

# The commands that only read, with their roles. Each run has a new name for `{out}`.
READING = [
    ("operator", "status"),
    ("operator", "upgrade status"),
    (HENAN, "query overview {patient}"),
    (HENAN, "query person {patient}"),
    (JIANGSU, "query balances {donor}"),
    (JIANGSU, "query relations {donor}"),
    (JIANGSU, "query relation {relation}"),
    (HOSPITAL, "query payment {payment}"),
    (HOSPITAL, "query payments {hospital} {bill}"),
    (HOSPITAL, "query bill {hospital} {bill}"),
    (HENAN, "query history {patient}"),
    (JIANGSU, "query grants {donor}"),
    (JIANGSU, "query obligations {month} --payer 32"),
    (HOSPITAL, "query institution {hospital}"),
    (HENAN, "query institutions 41"),
    (HENAN, "query policy"),
    (HENAN, "query restore"),
    (HENAN, "query province 41"),
    (HENAN, "query area 410100"),
    (HENAN, "query tariff 410100 resident {year}"),
    (HENAN, "query calendar {year}"),
    (JIANGSU, "query offer {offer}"),
    (JIANGSU, "query application {application}"),
    (SUZHOU, "query booking 320500 {application}"),
    (HOSPITAL, "query hold {hold}"),
    (HOSPITAL, "query refund {refund}"),
    (JIANGSU, "query case {case}"),
    (HENAN, "query period {month}"),
    (JIANGSU, "query clearing {month} --province 32"),
    (HENAN, "query positions {month}"),
    (JIANGSU, "query fund 32"),
    (HENAN, "query decision {payment}"),
    (HENAN, "query decisions --name gateway/41"),
    (HOSPITAL, "query receipt {request} --caller institution:{hospital}"),
    ("reader/32", "accounts list --province 32"),
    (SUZHOU, "accounts sum --area 320500"),
    ("reader/32", "accounts compare --province 32 --theirs book.csv"),
    (HOSPITAL, "reconcile --institution {hospital} --day {day}"),
    (HOSPITAL, "reconcile --institution {hospital} --month {month} --rows"),
    (ZHENGZHOU, "reconcile --area 410100 --month {month}"),
    (HENAN, "statement build {month} --province 41 --out {out}"),
    (ZHENGZHOU, "statement build {month} --area 410100 --out {out}"),
    (HENAN, "statement diff statement-41 statement-32"),
    (HENAN, "risks {month}"),
    (HENAN, "risks {month} --case {hospital}"),
    (JIANGSU, "feed"),
    (HOSPITAL, "receipt {payment} --out {out}"),
    ("auditor", "head --out {out}"),
    ("auditor", "witnesses --out {out}"),
    ("auditor", "verify receipt --witnesses witnesses"),
    ("auditor", "trail data"),
    ("operator", "debug bundle --out {out}.zip"),
    (JIANGSU, "load persons export.csv --update --known-only --dry-run"),
]

# These run once, in this order.
WRITING = [
    (HOSPITAL, "send revise-bill --bill N --revision 1 --beneficiary {patient} --amount 1"),
    ("gateway/41", "submit --file bills.jsonl"),
    (JIANGSU, "load institutions institutions.csv"),
    (JIANGSU, "load persons persons.csv"),
    (JIANGSU, "load bindings bindings.csv"),
    (JIANGSU, "load persons export.csv --update --known-only"),
]

# The answers of these are about the whole ledger, and so grow with it. They run once, in this order.
WHOLE_LEDGER = [
    ("national", "statistics --until {month}"),
    ("auditor", "risks {month}"),
    ("auditor", "audit"),
    ("auditor", "ledger export --out journal/"),
    ("operator", "ledger import {journal} --data-dir imported --node 41000002=127.0.0.1:1,127.0.0.1:2"),
    ("operator", "cluster snapshot"),
    ("operator", "backup save --out backup"),
    ("operator", "backup save --out backup --changes"),
    ("operator", "backup log --out backup"),
    ("operator", "backup inspect backup"),
    ("operator", "backup verify --from backup"),
    ("operator", "restore --from backup --data-dir restored --node 41000002=127.0.0.1:1,127.0.0.1:2"),
]


def check_rows() -> None:
    methods = re.findall(r"rpc (\w+)\(", (ROOT / "proto/gongji/v1/query.proto").read_text())
    commands = re.findall(r"^gongji (query \w+)", (ROOT / "node/cli/src/cli/examples.txt").read_text(), re.MULTILINE)
    timed = {row[0] for row in QUERIES} | {" ".join(command.split()[:2]) for _, command in READING}
    if missing := {*methods, *commands} - timed:
        raise SystemExit(f"these queries have no row: {', '.join(sorted(missing))}")


@dataclass
class Family:
    donor: str
    donor_area: str
    patient: str
    patient_area: str
    relation: str = ""


class Population:
    """Families with their institutions. A seed gives the same ones, and the same bills, in each ledger."""

    def __init__(self, ledger: LocalNode, seed: str, areas: list[str], count: int) -> None:
        self.ledger = ledger
        self.random = random.Random(seed)
        self.numbers = itertools.count()
        per_area = 1 + count // FAMILIES_PER_INSTITUTION // len(areas)
        self.institutions = {area: [f"{'HP'[n % 2]}{area}{n + 1:05}" for n in range(per_area)] for area in areas}
        self.families = [
            Family(self.new_id(), self.random.choice(areas), self.new_id(), self.random.choice(areas))
            for _ in range(count)
        ]

    def new_id(self) -> str:
        return str(uuid.UUID(int=self.random.getrandbits(128), version=4))

    async def register(self) -> None:
        for area, codes in self.institutions.items():
            kinds = {"H": "INSTITUTION_KIND_HOSPITAL", "P": "INSTITUTION_KIND_PHARMACY"}
            calls = [{"institution": code, "kind": kinds[code[0]], "area": area, "wallet_open": True} for code in codes]
            await self.ledger.send({"province": area[:2]}, "register_institution", calls)

    async def enrol(self, families: list[Family]) -> None:
        persons = defaultdict(list)
        donors = defaultdict(list)
        for family in families:
            for person, area, insurance in (
                (family.donor, family.donor_area, "INSURANCE_EMPLOYEE"),
                (family.patient, family.patient_area, "INSURANCE_RESIDENT"),
            ):
                persons[area].append({"person": person, "area": area, "insurance": insurance})
            donors[family.donor_area[:2]].append(family)
        for area, calls in persons.items():
            await self.ledger.send({"agency": area}, "enrol_person", calls)
        for province, own in donors.items():
            relations = await self.ledger.bind(province, [(family.donor, family.patient) for family in own])
            await self.ledger.grant(province, relations)
            for family, relation in zip(own, relations, strict=True):
                family.relation = relation

    def bill(self, family: Family) -> Json:
        """The first institutions of an area are the busiest."""
        codes = self.institutions[family.patient_area]
        institution = codes[int(len(codes) * self.random.random() ** 2)]
        fields = {"bill": f"S{next(self.numbers)}", "revision": 1, "beneficiary": family.patient}
        fields["amount"] = f"{self.random.randrange(100, 3000) / 100:.2f}"
        return self.ledger.transaction({"institution": institution}, "revise_bill", fields)

    async def pay(self, count: int) -> None:
        """A fifth of the bills are then lowered or cancelled."""
        by_province = defaultdict(list)
        for family in self.random.choices(self.families, k=count):
            by_province[family.patient_area[:2]].append(self.bill(family))
        for bills in by_province.values():
            revisions = []
            for bill in self.random.sample(bills, len(bills) // 5):
                fields = bill["revise_bill"] | {"revision": 2, "amount": self.random.choice(["0.00", "0.50"])}
                revisions.append(self.ledger.transaction(bill["caller"], "revise_bill", fields))
            await self.ledger.submit(bills + revisions)


class Ledger(LocalNode):
    """A node, and the values for the words in braces."""

    def __init__(self, program: str, folder: Path, authority: Authority, seed: int, own: int, others: int) -> None:
        folder.mkdir()
        super().__init__(program, folder, authority, -FIRST_DAY)
        self.own = Population(self, f"own {seed}", OWN_AREAS, own)
        self.others = Population(self, f"others {seed}", OTHER_AREAS, others)
        self.process = 0
        self.outputs = itertools.count()
        self.values: dict[str, str] = {}

    def fill(self, text: str) -> str:
        return text.format(**self.values, out=f"out-{next(self.outputs)}")

    def date(self) -> datetime:
        return datetime.fromtimestamp(self.now(), timezone(timedelta(hours=8)))

    def cpu_seconds(self) -> float:
        return cpu_seconds(self.process)

    def slices(self) -> Iterator[tuple[Population, list[Family]]]:
        """The two populations take turns, so that their records lie between one another."""
        for turn in range(TURNS):
            yield self.own, self.own.families[turn::TURNS]
            others = self.others.families[turn::TURNS]
            for first in range(0, len(others), BATCH):
                yield self.others, others[first : first + BATCH]

    async def build(self) -> None:
        days = [self.date().strftime("%F")]
        await self.start_scheme(OWN_AREAS + OTHER_AREAS)
        await self.own.register()
        await self.others.register()
        for population, families in self.slices():
            await population.enrol(families)
        for days_ago in BILL_DAYS:
            await self.advance(-days_ago - self.days_ahead)
            days.append(self.date().strftime("%F"))
            for population, families in self.slices():
                await population.pay(len(families))
        self.command("person", "new-key", "--out", "person.key")
        self.command("scheme", "key", "person.key", role="national")
        *closed, this_month = sorted({day[:7] for day in days})
        for month in closed:
            await self.send(NATION, "close_period", [{"month": month}])
            while not json.loads(await self.call(f"months/{month}", role="national"))["period"].get("closed_at"):
                await asyncio.sleep(0.1)
        self.values |= {"month": closed[-1], "this_month": this_month, "year": this_month[:4]}
        self.values["day"] = next(day for day in days if day.startswith(closed[-1]))

    async def add_examples(self) -> None:
        """Adds a record of each kind for which a query asks. Externally held accounts have no offers."""
        family, leaver, *_ = (
            one for one in self.own.families if (one.donor_area, one.patient_area) == ("320500", "410100")
        )
        code = self.own.institutions["410100"][0]
        hospital = {"institution": code}
        [application] = await self.grant("32", [family.relation])
        bill = {"bill": "E", "revision": 1, "beneficiary": family.patient, "amount": "77.77"}
        [paid] = await self.send(hospital, "revise_bill", [bill])
        [lowered] = await self.send(hospital, "revise_bill", [bill | {"revision": 2, "amount": "70.00"}])
        [held] = await self.send(
            hospital, "authorise_spend", [hospital | {"beneficiary": family.patient, "amount": "1.00"}]
        )
        stop = {"person": leaver.donor, "status": "INSURANCE_STATUS_STOPPED"}
        await self.send({"agency": "320500"}, "set_insurance_status", [stop])
        [case] = await self.send({"agency": "320500"}, "apply_transfer", [{"person": leaver.donor, "to": "410100"}])
        year = self.values["year"]
        await self.send(NATION, "set_calendar", [{"year": int(year), "holidays": [f"{year}-10-01"]}])
        self.values |= {
            "hospital": code,
            "donor": family.donor,
            "patient": family.patient,
            "relation": family.relation,
            "application": application,
            "bill": "E",
            "amount": "77.77",
            "payment": position(paid),
            "index": paid["index"],
            "place": paid["place"],
            "request": paid["request_id"],
            "refund": position(lowered),
            "hold": position(held),
            "case": position(case),
            "offer": NO_OFFER,
            "new_bill": json.dumps({"caller": hospital, "revise_bill": bill | {"bill": "F"}}),
        }

    def write_files(self) -> None:
        """Writes the files that the commands read."""

        def write(name: str, heading: str, rows: Iterable[str]) -> None:
            (self.folder / name).write_text("".join(f"{line}\n" for line in (heading, *rows)))

        pairs = [(self.own.new_id(), self.own.new_id()) for _ in range(FILE_ROWS)]
        persons = [row for one, other in pairs for row in (f"{one},310,320500,normal", f"{other},390,320100,normal")]
        write("persons.csv", "person,insurance,area,status", persons)
        write("bindings.csv", "donor,beneficiary,kinship,since", (f"{a},{b},parent,2025-03-01" for a, b in pairs))
        write("institutions.csv", "institution,area", (f"P3205009{n:04},320500" for n in range(FILE_ROWS)))
        insured = [one for one in self.own.families if one.patient_area.startswith("32")]
        changes = [
            f"{one.patient},390,{one.patient_area},{'normal' if n % 10 else 'arrears'}" for n, one in enumerate(insured)
        ]
        write("export.csv", "person,insurance,area,status", changes + persons)
        patients = [one for one in self.own.families if one.patient_area.startswith("41")]
        bills = [json.dumps(self.own.bill(one)) for one in self.own.random.choices(patients, k=FILE_ROWS)]
        write("bills.jsonl", bills[0], bills[1:])

    async def prepare(self) -> None:
        await self.add_examples()
        self.write_files()
        (self.folder / "backup").mkdir()
        listed = json.loads(await self.call("provinces/32/book-accounts", role=JIANGSU))
        rows = [f"{row['person']},{row['total']},{row['spent']}\n" for row in listed["rows"]]
        (self.folder / "book.csv").write_text("".join(["person,frozen,spent\n", *rows]))
        for province in "32", "41":
            self.run(
                f"province/{province}", f"statement build {{month}} --province {province} --out statement-{province}"
            )
        self.run("auditor", "witnesses --out witnesses")
        self.run("auditor", "receipt {payment} --out receipt")

    def run(self, role: str, command: str) -> int:
        """Returns the bytes that the command has printed."""
        self.values["journal"] = " ".join(map(str, sorted(self.folder.glob("journal/*.jsonl"))))
        return len(self.command(*self.fill(command).split(), role=self.fill(role)))

    async def get(self, role: str, path: str, message: str = "") -> int:
        """Reads all pages of a list, or of a search by amount. Returns their bytes."""
        path = self.fill(path)
        field, following = ("before", "older") if "amount=" in path else ("page_token", "next_page_token")
        size = 0
        page = path
        while True:
            answer = await self.call(page, json.loads(self.fill(message) or "null"), self.fill(role))
            size += len(answer)
            if not (token := re.search(f'"{following}": ?"([^"]+)"'.encode(), answer)):
                return size
            page = f"{path}{'&' if '?' in path else '?'}{field}={token[1].decode()}"


class Platform(BaseHTTPRequestHandler):
    """Agrees with all sums."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        answer = b'{"infcode":0,"output":{"stmtinfo":{"stmt_rslt":"000000"}}}'
        self.wfile.write(b"HTTP/1.0 200 OK\r\ncontent-length: %d\r\n\r\n%b" % (len(answer), answer))


@contextmanager
def gateway(ledger: Ledger, platform: int) -> Iterator[None]:
    (ledger.folder / "secret").write_text(SECRET)
    (ledger.folder / "gateway.toml").write_text(
        f"listen = '127.0.0.1:0'\nupstream = 'http://127.0.0.1:{platform}'\nperson_key_file = 'person.key'\n"
        f"[institution.{ledger.values['hospital']}]\nsignature = 'tif'\nsecret_file = 'secret'\n"
    )
    command = [ledger.program, "gateway", "--config=gateway.toml", "--log-level=error"]
    environment = ledger.environment("gateway/41")
    with subprocess.Popen(command, cwd=ledger.folder, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            if not (process.stdout and (ready := re.search(r"gateway=(\S+)", process.stdout.readline()))):
                raise RuntimeError("the gateway has not started")
            ledger.values["gateway"] = ready[1]
            yield
        finally:
            process.kill()


async def ask_sums(ledger: Ledger, first: str, last: str) -> int:
    """Sends the hospital's sums for some days (3201) through the gateway."""
    hospital = ledger.values["hospital"]
    number = next(ledger.outputs)
    now = int(time.time())
    days = {"stmt_begndate": ledger.fill(first), "stmt_enddate": ledger.fill(last)}
    sums = {"medfee_sumamt": 9_000_000, "fund_pay_sumamt": 0, "acct_pay": 9_000_000, "fixmedins_setl_cnt": 1}
    message = {
        "infno": "3201",
        "msgid": f"{hospital}{ledger.date():%Y%m%d%H%M%S}{number % 10_000:04}",
        "fixmedins_code": hospital,
        "input": {"data": {"insutype": "390", "clr_type": "11", "setl_optins": "410100"} | days | sums},
    }
    headers = {"x-tif-paasid": hospital, "x-tif-timestamp": str(now), "x-tif-nonce": str(number)}
    headers["x-tif-signature"] = hashlib.sha256(f"{now}{SECRET}{number}{now}".encode()).hexdigest()
    request = urllib.request.Request(ledger.fill("http://{gateway}/fsi/api"), json.dumps(message).encode(), headers)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        answer = response.read()
    if json.loads(answer)["infcode"] != 0:
        raise RuntimeError(f"the sums have failed: {answer.decode()}")
    return len(answer)


async def run_command(ledger: Ledger, role: str, command: str) -> int:
    return ledger.run(role, command)


async def measure(
    ledgers: list[Ledger], name: str, seconds: float, work: Callable[..., Awaitable[int]], *arguments: str
) -> None:
    """Lets the ledgers take turns at some work until the time is over, and prints the medians."""
    runs: list[list[tuple[float, float, int]]] = [[] for _ in ledgers]
    end = time.monotonic() + seconds
    while not runs[0] or time.monotonic() < end:
        for ledger, own in zip(ledgers, runs, strict=True):
            cpu = ledger.cpu_seconds()
            start = time.monotonic()
            try:
                size = await work(ledger, *arguments)
            except NotFoundError:
                if "{offer}" not in name:
                    raise
                size = 0
            own.append((1000 * (time.monotonic() - start), 1000 * (ledger.cpu_seconds() - cpu), size))
    small, large = ([statistics.median(column) for column in zip(*own, strict=True)] for own in runs)
    cells = [
        f"{small[column]:9.2f} {large[column]:9.2f} {large[column] / max(small[column], 0.01):5.1f}"
        for column in (0, 1)
    ]
    print(*cells, f"{large[2] / max(small[2], 1):6.1f}", name, sep="  ", flush=True)


async def measure_all(ledgers: list[Ledger], seconds: float) -> None:
    print(f"{'wall time in ms':>25}  {'CPU of the node in ms':>25}  output")
    print(*2 * [f"{'small':>9} {'large':>9} ratio"], " ratio", sep="  ")
    print("HTTP")
    for method, role, *request in QUERIES:
        await measure(ledgers, f"{method} as {role}: {request[0]}", seconds, Ledger.get, role, *request)

    print("gateway")
    with ThreadingHTTPServer(("127.0.0.1", 0), Platform) as platform, ExitStack() as stack:
        Thread(target=platform.serve_forever, daemon=True).start()
        stack.callback(platform.shutdown)
        for ledger in ledgers:
            stack.enter_context(gateway(ledger, platform.server_port))
        await measure(ledgers, "3201 for a day", seconds, ask_sums, "{day}", "{day}")
        await measure(ledgers, "3201 for four weeks", seconds, ask_sums, "{month}-01", "{month}-28")

    for title, rows, each in ("read", READING, seconds), ("write", WRITING, 0), ("read everything", WHOLE_LEDGER, 0):
        print(f"commands that {title}")
        for role, command in rows:
            await measure(ledgers, f"{command} as {role}", each, run_command, role, command)


async def main(options: argparse.Namespace, folder: Path) -> None:
    check_rows()
    print(f"seed {options.seed}", flush=True)
    authority = Authority(options.program, folder)
    sizes = {"small": options.others, "large": 10 * options.others}
    ledgers = [
        Ledger(options.program, folder / name, authority, options.seed, options.families, others)
        for name, others in sizes.items()
    ]
    with ExitStack() as stack:
        for ledger in ledgers:
            ledger.process = stack.enter_context(ledger.running("data", ["--new"], {}))
        await asyncio.gather(*(ledger.build() for ledger in ledgers))
        for ledger in ledgers:
            await ledger.prepare()
        await measure_all(ledgers, options.seconds)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", type=os.path.abspath, help="an optimised gongji")
    parser.add_argument("--families", type=int, default=400, help="the families of Jiangsu and Henan")
    parser.add_argument("--others", type=int, default=1500, help="the other provinces' families in the small ledger")
    parser.add_argument(
        "--seconds", type=float, default=0.2, help="the time for which a row that only reads is repeated"
    )
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="decides families and bills")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        asyncio.run(main(parser.parse_args(), Path(scratch)))
