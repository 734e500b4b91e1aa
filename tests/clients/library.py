#!/usr/bin/env python3
"""Builds the Java library with Debian's Maven and libraries, and uses its jar with five real nodes.

    tests/clients/library.py [--built]

--built takes the jar of the last build. GONGJI_TEST_BIN names the program, by default target/debug/gongji.
GONGJI_TEST_JAVA names the `java` that runs the jar. By default, it is Java 8 from conda-forge if micromamba is there,
and else the machine's own.
"""

import contextlib
import datetime
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HERE, LIBRARY = ROOT / "tests/clients/library", ROOT / "client/java"
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
JAR = LIBRARY / f"target/gongji-client-{VERSION}.jar"
GONGJI = os.path.abspath(os.environ.get("GONGJI_TEST_BIN", ROOT / "target/debug/gongji"))
# Short programs spend most of their time in the compiler of the JVM.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# Verbs.java reads JSON, so it uses the library's classes before they get their libraries into the jar.
LOOSE = [str(LIBRARY / "target/classes")] + [
    f"/usr/share/java/{name}.jar" for name in ("protobuf", "protobuf-util", "gson", "guava", "okhttp", "okio")
]
HOSPITAL, PATIENT = "H41010000001", "6f9619ff-8b86-4011-b42d-00c04fc96400"
NODES, RESTORED = [11000001, 32000001, 41000001, 44000001, 65000001], 11000002
BILLS = 60
PIN = "271828"
TOKEN = """name = token
library = /usr/lib/softhsm/libsofthsm2.so
slotListIndex = 0
attributes(generate, CKO_PRIVATE_KEY, *) = {
  CKA_SIGN = true
  CKA_SENSITIVE = true
  CKA_EXTRACTABLE = false
}
"""
# The longest wait for anything, in seconds.
PATIENCE = 300

started: list[subprocess.Popen[str]] = []


def run(*command: object, text: str | None = None, **env: str) -> str:
    ran = subprocess.run(
        [str(word) for word in command],
        input=text,
        env=os.environ | env,
        capture_output=True,
        encoding="utf-8",
        timeout=3 * PATIENCE,
        check=False,
    )
    assert ran.returncode == 0, f"{command}:\n{ran.stdout[-3000:]}\n{ran.stderr[-3000:]}"
    return ran.stdout


class Program:
    """A running program. It is killed if it says nothing for too long."""

    def __init__(self, *command: object, **env: str) -> None:
        words, pipe = [str(word) for word in command], subprocess.PIPE
        self.process = subprocess.Popen(words, env=os.environ | env, stdin=pipe, stdout=pipe, encoding="utf-8")
        started.append(self.process)

    def tell(self, line: str) -> None:
        assert self.process.stdin
        print(line, file=self.process.stdin, flush=True)

    def line(self) -> str:
        assert self.process.stdout
        watchdog = threading.Timer(PATIENCE, self.process.kill)
        watchdog.daemon = True
        watchdog.start()
        line = self.process.stdout.readline()
        watchdog.cancel()
        assert line, f"{self.process.args!r} has ended"
        return line.strip()

    def end(self) -> None:
        """The program says nothing more, and ends by itself."""
        assert self.process.stdin and self.process.stdout
        self.process.stdin.close()
        assert self.process.wait(PATIENCE) == 0, f"{self.process.args!r} has failed"
        rest = self.process.stdout.read()
        assert not rest, f"{self.process.args!r} has also said {rest}"


@dataclass
class Node:
    number: int
    process: subprocess.Popen[str]
    peers: str
    clients: str


def start(number: int, *flags: str, peers: str = "127.0.0.1:0", clients: str = "127.0.0.1:0") -> Node:
    places = ["--listen-peer", peers, "--listen-api", clients, "--listen-console", "127.0.0.1:0"]
    own = ["--node", number, "--data-dir", f"data-{number}", "--certs", number, "--log-level", "off"]
    node = Program(GONGJI, "start", *own, *places, *flags)
    ready = dict(word.split("=") for word in node.line().split()[1:])
    return Node(number, node.process, ready["peers"], ready["clients"])


def addresses(nodes: list[Node]) -> str:
    return ",".join(node.clients for node in nodes)


def gongji(*arguments: object, text: str | None = None) -> str:
    """Runs a command for the operators and agencies, again if the cluster has no leader at the moment."""
    end = time.monotonic() + PATIENCE
    while True:
        try:
            return run(GONGJI, *arguments, text=text, GONGJI_CERTS="office")
        except AssertionError:
            if time.monotonic() > end:
                raise
            time.sleep(1)


def certify(folder: str, *names: str) -> None:
    run(GONGJI, "cert", "request", names[0], "--out", folder)
    run(GONGJI, "cert", "sign", *Path(folder).glob("*.csr"), *names)
    shutil.copy("ca/ca.crt", folder)


def form() -> list[Node]:
    """Makes all certificates and the cluster, and gives the patient money."""
    run(GONGJI, "cert", "ca")
    certify("revoked", f"institution/{HOSPITAL}")
    run(GONGJI, "cert", "revoke", f"institution/{HOSPITAL}")
    certify("hospital", f"institution/{HOSPITAL}")
    certify("office", "national", "province/32", "province/41", "platform", "operator")
    run(GONGJI, "cert", "ca", "--out", "other")
    shutil.copytree("hospital", "foreign")
    shutil.copy("other/ca.crt", "foreign")
    for number in [*NODES, RESTORED]:
        certify(str(number), f"node/{number}")
        shutil.copy("ca/ca.crl", str(number))
    nodes = [start(number, "--new") for number in NODES]
    os.environ.update(GONGJI_ADDR=addresses(nodes), GONGJI_CERTS="hospital", PATIENT=PATIENT)
    gongji("cluster", "init", *(f"--voter={node.number}={node.peers},{node.clients}" for node in nodes))
    hospital = {"institution": HOSPITAL, "kind": "INSTITUTION_KIND_HOSPITAL", "area": "410100", "wallet_open": True}
    calls: list[tuple[object, str, object]] = [
        ({"national": {}}, "register_province", {"province": "41", "kinship": "KINSHIP_SCOPE_WIDE"}),
        ({"national": {}}, "register_area", {"area": "410100"}),
        ({"province": "41"}, "register_institution", hospital),
        ({"province": "41"}, "enrol_person", {"person": PATIENT, "insurance": "INSURANCE_EMPLOYEE", "area": "410100"}),
        ({"province": "41"}, "credit_account", {"person": PATIENT, "amount": "10000.00", "period": today()[:7]}),
        ({"person": PATIENT}, "activate_wallet", {"person": PATIENT}),
    ]
    # With their ids, the lines may be sent again.
    prefix = "{}-{}-7000-8000-".format(*re.findall(".{4,8}", f"{int(time.time() * 1000):012x}"))
    lines = [{"request_id": f"{prefix}{n:012}", "caller": who, verb: it} for n, (who, verb, it) in enumerate(calls)]
    gongji("submit", text="\n".join(map(json.dumps, lines)))
    return nodes


def today() -> str:
    return str(datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8))).date())


def build() -> None:
    maven = ["mvn", "--batch-mode", "--offline", "-Pdebian", "-Dmaven.repo.local=/usr/share/maven-repo"]
    shutil.rmtree(LIBRARY / "target", ignore_errors=True)
    said = run(*maven, "--file", LIBRARY, "package", MAVEN_OPTS=" ".join(QUICK))
    tests = re.findall(r"Tests run: (\d+),", said)
    assert tests and int(tests[-1]) > 0, said
    print(f"the jar is built, and its {tests[-1]} unit tests pass", flush=True)


def java_to_use() -> str:
    if "GONGJI_TEST_JAVA" in os.environ:
        return os.environ["GONGJI_TEST_JAVA"]
    java = ROOT / "target/java8/bin/java"
    if not java.exists() and shutil.which("micromamba"):
        with contextlib.suppress(AssertionError, subprocess.TimeoutExpired):
            run("micromamba", "create", "--yes", "--prefix", java.parents[1], "--channel", "conda-forge", "openjdk=8")
    return str(java) if java.exists() else "java"


def check_page() -> None:
    """The pages show the program that is tested here, and name this version."""
    program = (LIBRARY / "examples/Pay.java").read_text()
    assert len(program.splitlines()) <= 20
    for page in ("docs/java.md", "docs/zh/java.md"):
        text = (ROOT / page).read_text("utf-8")
        assert program in text, f"{page} has another Pay.java"
        assert TOKEN in text, f"{page} has another token.cfg"
        assert set(re.findall(r"(?:gongji-client-|<version>)(\d+\.\d+\.\d+)", text)) == {VERSION}, page
    assert JAR.exists(), f"client/java/pom.xml must have the version {VERSION}"


def check_jar(java: list[str]) -> None:
    """The unit tests run before the libraries are cut down and put into the jar. This checks the result."""
    missing = run("jdeps", "--missing-deps", JAR)
    ours = sorted(set(re.findall(r"-> (gongji\.\S+)\s+not found", missing)))
    assert not ours, f"the jar refers to {len(ours)} classes that it lacks, such as {ours[:5]}"
    vectors = ROOT / "tests/vectors/persons.tsv"
    rows = [line.split("\t") for line in vectors.read_text("utf-8").rstrip("\n").split("\n")[1:]]
    assert run(*java, "Persons", vectors).splitlines() == [f"{row[1]} {row[4]}" for row in rows]
    print(f"the jar lacks no class of its libraries, and computes the ids of {len(rows)} persons", flush=True)


def check_faults(java: list[str], nodes: list[Node], earlier: int) -> int:
    """Pay.java pays each bill once, and a feed has each payment once, while the leader dies and a node is frozen.

    Takes a backup on the way. Returns the log index of the last payment.
    """
    first_day, number = today(), json.loads(gongji("status", "-o", "json"))["leader"]
    leader, frozen, *others = sorted(nodes, key=lambda node: str(node.number) != number)
    feed = Program(*java, "Scenes", "follow", earlier + BILLS, GONGJI_ADDR=addresses([frozen, leader, *others]))
    followed = list(iter(feed.line, "open"))
    pay = Program(*java, "Pay", HOSPITAL, GONGJI_ADDR=addresses([leader, frozen, *others]))
    bills = [f"B-{n} {PATIENT} {n + 1}.00" for n in range(BILLS)]
    answers = []
    for bill in bills[:10]:
        pay.tell(bill)
        answers.append(pay.line())
    Path("backup").mkdir()
    gongji("backup", "save", "--out", "backup")

    # Without a majority, the next payment stays undecided in the leader's log. One node stays frozen.
    for node in [frozen, *others[:2]]:
        node.process.send_signal(signal.SIGSTOP)
    for bill in bills[10:]:
        pay.tell(bill)
    while not Path("B-10.request").exists():
        assert pay.process.poll() is None
        time.sleep(0.01)
    time.sleep(0.3)
    leader.process.kill()
    for node in others[:2]:
        node.process.send_signal(signal.SIGCONT)
    answers += [pay.line() for _ in bills[10:]]
    pay.end()
    assert all(re.fullmatch(r"DONE \S+, cash 0\.00", answer) for answer in answers), answers

    # After a crash, the program sends what it has stored.
    os.environ["GONGJI_ADDR"] = addresses(others)
    assert run(*java, "Pay", HOSPITAL, text="\n".join(bills)).splitlines() == answers
    rows = run(*java, "Scenes", "days", *sorted({first_day, today()})).splitlines()
    assert [row for row in rows if row.startswith("B-")] == [f"B-{n} {n + 1}.00" for n in range(BILLS)], rows

    followed += [feed.line() for _ in range(earlier + BILLS - len(followed))]
    feed.end()
    indexes = [int(payment.split("-")[0]) for payment in followed]
    assert indexes == sorted(set(indexes)), followed
    print(f"{BILLS} bills stand once, with a killed leader and a frozen node; the feed has each once", flush=True)
    return indexes[-1]


def free_addresses() -> Iterator[str]:
    """Ports below those that the system gives away."""
    for port in range(12000 + os.getpid() % 4000, 20000):
        with socket.socket() as trial:
            try:
                trial.bind(("127.0.0.1", port))
            except OSError:
                continue
        yield f"127.0.0.1:{port}"


def check_device(java: list[str]) -> None:
    """The key is made in a PKCS #11 token, and certified, with the commands of the page."""
    Path("tokens").mkdir()
    Path("softhsm.conf").write_text(f"directories.tokendir = {Path('tokens').resolve()}\n")
    Path("token.cfg").write_text(TOKEN)
    os.environ["SOFTHSM2_CONF"] = os.path.abspath("softhsm.conf")
    run("softhsm2-util", "--init-token", "--free", "--label", "gongji", "--pin", PIN, "--so-pin", PIN)
    token = ["-keystore", "NONE", "-storetype", "PKCS11", "-addprovider", "SunPKCS11", "-providerarg", "token.cfg"]
    keytool = ["keytool", *(f"-J{flag}" for flag in QUICK), *token, "-storepass", PIN, "-alias", "gongji"]
    run(*keytool, "-genkeypair", "-keyalg", "EC", "-groupname", "secp256r1", "-dname", "CN=gongji")
    run(*keytool, "-certreq", "-file", "token.csr")
    run(GONGJI, "cert", "sign", "token.csr", f"institution/{HOSPITAL}")
    run(*keytool, "-importcert", "-noprompt", text=Path("token.crt").read_text() + Path("ca/ca.crt").read_text())
    Path("authority").mkdir()
    shutil.copy("ca/ca.crt", "authority")
    run(*java, "Device", "token.cfg", PIN, "authority")
    print("a key that cannot leave its token connects and seals", flush=True)


def check_restore_and_seals(java: list[str], last: int) -> None:
    free = free_addresses()
    peers, clients = next(free), next(free)
    node = f"{RESTORED}={peers},{clients}"
    said = run(GONGJI, "restore", "--from", "backup", "--data-dir", f"data-{RESTORED}", "--node", node)
    print(said)
    kept = int(re.findall(r"index (\d+)", said)[0])
    start(RESTORED, "--seals-from", "1", peers=peers, clients=clients)
    os.environ["GONGJI_ADDR"] = clients
    run(*java, "Scenes", "restored", kept, last + 1)
    check_device(java)
    examples = run(GONGJI, "submit", "--example", "all")
    path = os.pathsep.join([*LOOSE, "classes"])
    outcomes = run(java[0], *QUICK, "-cp", path, "Verbs", text=examples, GONGJI_CERTS="office").splitlines()
    assert len(outcomes) == len(examples.splitlines()) > 50
    undecided = [outcome for outcome in outcomes if outcome.split()[0] not in ("DONE", "REFUSED")]
    assert not undecided, f"Seals.java must fill in the same defaults as proto/src/defaults.rs: {undecided}"
    print(f"the feed is told of a restore, and the examples of all {len(outcomes)} verbs are sealed", flush=True)


def main() -> None:
    print("replay: tests/clients/library.py", flush=True)
    if "--built" not in sys.argv:
        build()
    check_page()
    java = [java_to_use(), *QUICK, "-cp", os.pathsep.join([str(JAR), "classes"])]
    subprocess.run([java[0], "-version"], check=True)
    os.environ["GONGJI_LANG"] = "en"
    with tempfile.TemporaryDirectory(prefix="gongji-java-") as folder, contextlib.chdir(folder):
        javac = ["javac", *(f"-J{flag}" for flag in QUICK), "--release", "8", "-proc:none", "-d", "classes", "-cp"]
        programs = [HERE / f"{name}.java" for name in ("Scenes", "Device", "Persons")]
        run(*javac, JAR, LIBRARY / "examples/Pay.java", *programs)
        run(*javac, os.pathsep.join(LOOSE), HERE / "Verbs.java")
        check_jar(java)
        try:
            nodes = form()
            run(*java, "Scenes", "calls", "foreign", "revoked", nodes[-1].clients, nodes[-1].process.pid, "office")
            print("outcomes, threads, clerks, a silent node and refused certificates are right", flush=True)
            # The scenes have paid three times.
            last = check_faults(java, nodes, earlier=3)
            for node in nodes:
                node.process.kill()
            check_restore_and_seals(java, last)
        finally:
            for process in started:
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
