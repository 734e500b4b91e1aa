#!/usr/bin/env python3
"""Builds the Java library with Debian's Maven and libraries, and uses its jar with five real nodes.
It also runs the examples of docs/developer/java.md, which docs/zh/developer/java.md must have, too.

GONGJI_TEST_BIN names the program, by default target/debug/gongji.
GONGJI_TEST_JAVA names the `java` that runs the jar. By default, it is Java 8 from conda-forge if micromamba is there,
and else the machine's own.
"""

import argparse
import contextlib
import datetime
import http.client
import json
import os
import platform
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import tomllib
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
HERE, LIBRARY = ROOT / "tests/clients/library", ROOT / "client/java"
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
JAR = LIBRARY / f"target/gongji-client-{VERSION}.jar"
GONGJI = os.path.abspath(os.environ.get("GONGJI_TEST_BIN", ROOT / "target/debug/gongji"))
# Short programs spend most of their time in the compiler of the JVM.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# The libraries of a user's program, for the examples of the pages.
THEIRS = [
    f"/usr/share/java/{name}.jar"
    for name in (
        *(
            f"spring3-{part}"
            for part in ("aop", "beans", "context", "core", "expression", "test", "web", "web.servlet")
        ),
        *(f"jackson-{part}" for part in ("annotations", "core", "databind")),
        *("commons-logging", "servlet-api", "mockito-core", "byte-buddy", "byte-buddy-agent", "objenesis", "h2"),
    )
]
JAVAC = ["javac", *(f"-J{flag}" for flag in QUICK), "-proc:none", "-encoding", "UTF-8", "-d", "classes"]
LINT = ["-Xlint:all,-options,-path,-classfile", "-Werror"]
HOSPITAL, PATIENT = "H41010000001", "6f9619ff-8b86-4011-b42d-00c04fc96400"
FATHER, DAUGHTER = "6f9619ff-8b86-4011-b42d-00c04fc96471", "6f9619ff-8b86-4011-b42d-00c04fc96472"
NODES, RESTORED = [11000001, 32000001, 41000001, 44000001, 65000001], 11000002
BILLS = 60
PIN = "271828"
# The longest wait for anything, in seconds.
PATIENCE = 300

started: list[subprocess.Popen[str]] = []
unused_examples: set[str] = set()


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
    assert ran.returncode == 0, f"{command}:\n{ran.stdout[-3000:]}\n{ran.stderr[-20000:]}"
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


def form(voters: list[int]) -> list[Node]:
    """Makes all certificates and the cluster, and gives the patient money and the father a donor."""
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
    nodes = [start(number, "--new") for number in voters]
    os.environ.update(GONGJI_ADDR=addresses(nodes), GONGJI_CERTS="hospital", PATIENT=PATIENT, FATHER=FATHER)
    gongji("cluster", "init", *(f"--voter={node.number}={node.peers},{node.clients}" for node in nodes))
    hospital = {"institution": HOSPITAL, "kind": "INSTITUTION_KIND_HOSPITAL", "area": "410100", "wallet_open": True}
    family = {"donor": DAUGHTER, "beneficiary": FATHER, "kinship": "KINSHIP_PARENT"}
    calls: list[tuple[object, str, object]] = [
        ({"national": {}}, "register_province", {"province": "41", "kinship": "KINSHIP_SCOPE_WIDE"}),
        ({"national": {}}, "register_area", {"area": "410100"}),
        ({"province": "41"}, "set_account_keeping", {"province": "41", "effective": "2026-01-01T00:00:00Z"}),
        ({"province": "41"}, "register_institution", hospital),
        ({"province": "41"}, "enrol_person", {"person": PATIENT, "insurance": "INSURANCE_EMPLOYEE", "area": "410100"}),
        ({"province": "41"}, "credit_account", {"person": PATIENT, "amount": "10000.00", "period": today()[:7]}),
        ({"person": PATIENT}, "activate_wallet", {"person": PATIENT}),
        ({"province": "41"}, "enrol_person", {"person": FATHER, "insurance": "INSURANCE_RESIDENT", "area": "410100"}),
        ({"province": "41"}, "enrol_person", {"person": DAUGHTER, "insurance": "INSURANCE_EMPLOYEE", "area": "410100"}),
        ({"province": "41"}, "credit_account", {"person": DAUGHTER, "amount": "2000.00", "period": today()[:7]}),
        ({"person": DAUGHTER}, "activate_wallet", {"person": DAUGHTER}),
        ({"person": DAUGHTER}, "propose_relation", family),
    ]
    # With their ids, the lines may be sent again.
    prefix = "{}-{}-7000-8000-".format(*re.findall(".{4,8}", f"{int(time.time() * 1000):012x}"))
    lines = [{"request_id": f"{prefix}{n:012}", "caller": who, kind: it} for n, (who, kind, it) in enumerate(calls)]
    relation = re.findall(r'"relation":"([\d-]+)"', gongji("submit", text="\n".join(map(json.dumps, lines))))[-1]
    quota = {"caller": {"person": DAUGHTER}, "set_quota": {"relation": relation, "amount": "2000.00"}}
    gongji("submit", text=json.dumps(quota | {"request_id": f"{prefix}{len(calls):012}"}))
    return nodes


def today() -> str:
    return str(datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8))).date())


def examples(page: str = "docs/developer/java.md") -> list[str]:
    return re.findall(r"^```\w*\n(.*?)^```", (ROOT / page).read_text("utf-8"), re.DOTALL | re.MULTILINE)


def example(word: str) -> str:
    """The only example of the pages that has this word."""
    (found,) = (block for block in examples() if word in block)
    unused_examples.discard(found)
    return found


def shell(script: str, **env: str) -> str:
    """Runs an example in which `gongji` is the tested program."""
    return run("sh", "-ec", 'gongji() { "$GONGJI" "$@"; }\n' + script, GONGJI=GONGJI, **env)


def build() -> None:
    """Runs the page's command for a user whose Maven has Debian's repository, with protoc in it as Maven Central has it."""
    shutil.rmtree(LIBRARY / "target", ignore_errors=True)
    home = Path("home").resolve()
    repository = home / ".m2/repository"
    repository.parent.mkdir(parents=True)
    run("cp", "--recursive", "--symbolic-link", "/usr/share/maven-repo", repository)
    settings = re.sub(r"<(localRepository|protoc)>.*", "", (LIBRARY / "debian.xml").read_text())
    (home / ".m2/settings.xml").write_text(settings)
    (version,) = re.findall(r"<protobuf.version>(.*)<", settings)
    processor = platform.machine().replace("aarch64", "aarch_64")
    protoc = repository / f"com/google/protobuf/protoc/{version}/protoc-{version}-linux-{processor}.exe"
    protoc.parent.mkdir(parents=True)
    shutil.copyfile("/usr/bin/protoc", protoc)

    with contextlib.chdir(ROOT):
        options = [*QUICK, f"-Duser.home={home}", "-Dmaven.compiler.failOnWarning=true"]
        said = shell(example("mvn "), MAVEN_OPTS=" ".join(options))
    tests = re.findall(r"Tests run: (\d+),", said)
    assert tests and int(tests[-1]) > 0, said
    group, artifact, version = (part.text for part in ElementTree.fromstring(example("<dependency>")))
    installed = repository / f"{group}/{artifact}/{version}/{artifact}-{version}"
    assert Path(f"{installed}.jar").read_bytes() == JAR.read_bytes()
    needed = ElementTree.parse(f"{installed}.pom").findall("{*}dependencies/{*}dependency")
    assert {library.findtext("{*}scope") for library in needed} == {"provided", "test"}, "the jar needs other libraries"
    with zipfile.ZipFile(f"{installed}-sources.jar") as sources, zipfile.ZipFile(f"{installed}-javadoc.jar") as pages:
        assert b"class Client " in sources.read("gongji/client/Client.java")
        assert b"The personal share" in sources.read("gongji/v1/Settle.java")
        assert b"findPayment" in pages.read("gongji/client/LedgerCalls.html")
    print(f"the jar is installed with sources and Javadoc, and passes {tests[-1]} unit tests", flush=True)


def java_to_use() -> str:
    if "GONGJI_TEST_JAVA" in os.environ:
        return os.environ["GONGJI_TEST_JAVA"]
    java = ROOT / "target/java8/bin/java"
    if not java.exists() and shutil.which("micromamba"):
        with contextlib.suppress(AssertionError, subprocess.TimeoutExpired):
            run("micromamba", "create", "--yes", "--prefix", java.parents[1], "--channel", "conda-forge", "openjdk=8")
    return str(java) if java.exists() else "java"


def check_pages() -> None:
    """Both pages have the same examples, so one run tests both. They name this version."""
    assert examples() == examples("docs/zh/developer/java.md"), "the Chinese page has other examples"
    assert example("class Pay ") == (LIBRARY / "examples/Pay.java").read_text(), "the pages have another Pay.java"
    for page in ("docs/developer/java.md", "docs/zh/developer/java.md"):
        text = (ROOT / page).read_text("utf-8")
        assert set(re.findall(r"(?:gongji-client-|<version>)(\d+\.\d+\.\d+)", text)) == {VERSION}, page
    assert JAR.exists(), f"client/java/pom.xml must have the version {VERSION}"


def signatures(classes: set[str]) -> set[str]:
    """The public members of classes, and the names and types by which compiled programs link to them."""
    found, owner, member = set(), "", ""
    for line in run("javap", "-public", "-s", "-cp", JAR, *sorted(classes)).splitlines():
        if line.endswith("{"):
            header = re.match(r"public .*?(?:class|interface) ([\w.$]+)", line)
            owner = header[1] if header else ""
        elif line.startswith("  public"):
            member = " static" * (" static " in line) + " " + re.findall(r"([\w$]+)[(;]", line)[0]
        elif "descriptor:" in line and owner:
            found.add(f"{owner}{member} {line.split()[-1]}")
    return found


def check_jar(java: list[str]) -> None:
    """The jar has only a part of its libraries, and all that programs for its released versions use."""
    missing = run("jdeps", "--missing-deps", JAR)
    ours = sorted(set(re.findall(r"-> (gongji\.\S+)\s+not found", missing)))
    assert not ours, f"the jar refers to {len(ours)} classes that it lacks, such as {ours[:5]}"
    released = set((HERE / "released.txt").read_text().splitlines()[1:])
    lost = released - signatures({line.split()[0] for line in released})
    assert released and not lost, f"released programs use {sorted(lost)}"
    vectors = ROOT / "tests/vectors/persons.tsv"
    rows = [line.split("\t") for line in vectors.read_text("utf-8").rstrip("\n").split("\n")[1:]]
    assert run(*java, "Persons", vectors).splitlines() == [f"{row[1]} {row[4]}" for row in rows]
    print(f"the jar has {len(released)} released members, and computes the ids of {len(rows)} persons", flush=True)


def check_json(java: list[str], node: Node) -> None:
    """The library writes and reads the JSON of the HTTP port."""
    tls = ssl.create_default_context(cafile="ca/ca.crt")
    tls.load_cert_chain("office/national.crt", "office/national.key")
    side = "SIDE_BENEFICIARY"
    queries: list[tuple[str, dict[str, str], str]] = [
        ("getPerson", {"person": PATIENT}, f"persons/{PATIENT}"),
        ("listPayments", {"person": PATIENT, "side": side}, f"persons/{PATIENT}/payments?side={side}"),
        ("getInstitution", {"institution": HOSPITAL}, f"institutions/{HOSPITAL}"),
        ("getPolicy", {}, "policy"),
        ("listDecisions", {"name": f"institution/{HOSPITAL}"}, f"decisions?name=institution/{HOSPITAL}"),
    ]
    port = http.client.HTTPSConnection("localhost", int(node.clients.split(":")[1]), timeout=PATIENCE, context=tls)
    lines = []
    for name, request, path in queries:
        status, end = 503, time.monotonic() + PATIENCE
        while status >= 500 and time.monotonic() < end:
            port.request("GET", f"/v1/{path}")
            response = port.getresponse()
            status, answer = response.status, response.read().decode().strip()
        assert status == 200, answer
        lines.append(f"{name}\t{json.dumps(request)}\t{answer}")
    assert any('"reason_text"' in line for line in lines), "no answer has a refusal"
    printed = run(*java, "Scenes", "json", text="\n".join(lines), GONGJI_CERTS="office").splitlines()
    for line, own, again in zip(lines, printed[::2], printed[1::2], strict=True):
        theirs = json.loads(line.split("\t")[2])
        assert json.loads(again) == theirs, f"{line}\n{again}"
        # The header has the time of each answer.
        assert json.loads(own) | {"header": None} == theirs | {"header": None}, f"{line}\n{own}"
    print(f"the JSON of {len(queries)} queries is that of the HTTP port", flush=True)


def check_faults(java: list[str], nodes: list[Node], earlier: int) -> int:
    """Pay.java pays each bill once, and a feed has each payment once, while the leader dies and a node is frozen.

    Takes a backup on the way. Returns the log index of the last payment.
    """
    first_day, number = today(), json.loads(gongji("status", "-o", "json"))["leader"]
    leader, frozen, *others = sorted(nodes, key=lambda node: str(node.number) != number)
    feed = Program(*java, "Scenes", "follow", earlier + BILLS, GONGJI_ADDR=addresses([frozen, leader, *others]))
    followed = list(iter(feed.line, "open"))
    pay = Program(*java, "Pay", HOSPITAL, GONGJI_ADDR=addresses([leader, frozen, *others]))
    bills = [f"B-{n} {FATHER} {n + 1}.00" for n in range(BILLS)]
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
    time.sleep(0.5)
    leader.process.kill()
    for node in others[:2]:
        node.process.send_signal(signal.SIGCONT)
    answers += [pay.line() for _ in bills[10:]]
    pay.end()

    # After a crash, the program sends the same revisions under new request ids.
    os.environ["GONGJI_ADDR"] = addresses(others)
    for said in (answers, run(*java, "Pay", HOSPITAL, text="\n".join(bills)).splitlines()):
        assert [re.sub(r" \S+,", "", answer) for answer in said] == [f"DONE aid {n + 1}.00" for n in range(BILLS)], said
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
    Path("token.cfg").write_text(example("slotListIndex"))
    os.environ["SOFTHSM2_CONF"] = os.path.abspath("softhsm.conf")
    run("softhsm2-util", "--init-token", "--free", "--label", "gongji", "--pin", PIN, "--so-pin", PIN)
    answering = f'keytool() {{ command keytool "$@" -storepass {PIN} -noprompt; }}\n'
    shutil.copy("ca/ca.crt", ".")
    shell(answering + example("keytool"))
    Path("authority").mkdir()
    shutil.copy("ca/ca.crt", "authority")
    run(*java, "Device", "token.cfg", PIN, "authority")
    print("a key that cannot leave its token connects and seals", flush=True)


def check_first_payment() -> None:
    """Runs the first payment of the pages in the demo, with the variables that it asks to export."""
    demo = Program(GONGJI, "demo", TMPDIR=os.getcwd())
    exported: dict[str, str] = {}
    while not (line := demo.line()).startswith("└"):
        exported.update(re.findall(r"^export (\w+)=(.*)", line))
    Path("client").symlink_to(ROOT / "client")
    said = shell(example("javac "), **exported)
    assert re.fullmatch(r"DONE \S+, aid 98\.60", said.splitlines()[-1]), said
    demo.process.send_signal(signal.SIGINT)
    demo.process.wait()
    print("the first example of the pages pays in the demo", flush=True)


def check_examples(past: int) -> None:
    """Runs the pages' other pieces of Java. A restore has taken back the index `past`."""
    program = re.sub(r"// page: (.*)", lambda mark: example(mark[1]), (HERE / "Page.java").read_text())
    Path("Page.java").write_text(program)
    Path("person.key").touch(0o600)
    Path("person.key").write_text("a-key-for-this-test-and-for-no-other\n")
    number = "11010519491231002X"
    person = run(GONGJI, "person", "ids", "--person-key", "person.key", text=number).strip()
    path = os.pathsep.join([str(JAR), "classes", *THEIRS])
    run(*JAVAC, "-cp", path, "Page.java")
    said = run("java", *QUICK, "-cp", path, "Page", past, today(), PIN, number, person)
    assert "B-page 5.00" in said.splitlines(), said
    print("the examples of the pages run as they stand", flush=True)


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
    check_examples(last + 1)
    credit = {"person": PATIENT, "amount": "1.00", "reference": "without-a-kind"}
    lines = json.dumps({"caller": {"province": "41"}, "book_credit": credit}) + "\n"
    lines += run(GONGJI, "submit", "--example", "all")
    outcomes = run(*java, "TransactionTypes", text=lines, GONGJI_CERTS="office").splitlines()
    assert len(outcomes) == len(lines.splitlines()) > 50
    # A node checks the seal before it finds a report too early.
    undecided = [outcome for outcome in outcomes if not re.match("DONE|REFUSED|.* is too early", outcome)]
    assert not undecided, f"Seals.java must fill in the same defaults as proto/rust/src/defaults.rs: {undecided}"
    print(f"the feed is told of a restore, and {len(outcomes)} examples of all types are sealed", flush=True)


def check_old_cluster(java: list[str], nodes: list[Node]) -> None:
    old = [start(node.number, peers=node.peers, clients=node.clients) for node in nodes]
    run(*java, "Scenes", "rivals", addresses(old))
    for node in old[1:]:
        node.process.kill()
    run(*java, "Scenes", "successor", addresses(old))
    old[0].process.kill()
    print("an old cluster that comes back pays nothing for a client that has its successor's address", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--built", action="store_true", help="take the jar of the last build")
    asked = parser.parse_args()
    print("replay: tests/clients/library.py", flush=True)
    java = [java_to_use(), *QUICK, "-cp", os.pathsep.join([str(JAR), "classes"])]
    subprocess.run([java[0], "-version"], check=True)
    os.environ["GONGJI_LANG"] = "en"
    with tempfile.TemporaryDirectory(prefix="gongji-java-") as folder, contextlib.chdir(folder):
        if not asked.built:
            unused_examples.update(examples())
            build()
        check_pages()
        programs = [HERE / f"{name}.java" for name in ("Scenes", "Device", "Persons", "TransactionTypes")]
        run(*JAVAC, *LINT, "--release", "8", "-cp", JAR, *LIBRARY.glob("examples/*.java"), *programs)
        check_jar(java)
        try:
            nodes = form(NODES)
            run(*java, "Scenes", "calls", "foreign", "revoked", nodes[-1].clients, nodes[-1].process.pid, "office")
            print("outcomes, threads, clerks, a silent node and refused certificates are right", flush=True)
            check_json(java, nodes[0])
            # The scenes have paid three times.
            last = check_faults(java, nodes, earlier=3)
            for node in nodes:
                node.process.kill()
            check_restore_and_seals(java, last)
            check_old_cluster(java, nodes)
            check_first_payment()
            assert not unused_examples, f"no test runs these examples: {unused_examples}"
        finally:
            for process in started:
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
