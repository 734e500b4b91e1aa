#!/usr/bin/env python3
"""Runs the programs that were written against earlier versions with this one: tests/published/run.py [PROGRAM...]

Each folder has those for a version. They are never changed, so a failure means that this version breaks them. Each one
uses a node with the settings of that version. GONGJI_TEST_BIN names the program; without it, cargo builds it. The exit
code is 77 if a program was skipped, because its tools cannot be installed here.

The programs in `today` use clients that are generated from the node's own /openapi.json instead. Those for the app
go through docs/app.md, with the nodes of that page.
"""

from __future__ import annotations

import contextlib
import gzip
import json
import os
import random
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TODAY = HERE / "today"
TOOLS = ROOT / "target/published"
PACKAGES = [
    "grpcio==1.86.1",
    "protobuf==7.37.1",
    "openapi-python-client==0.29.1",
    "openapi-generator-cli==7.26.0",
    "pydantic==2.14.4",
    "python-dateutil==2.9.0.post0",
    "schemathesis==4.32.5",
    "hypothesis==6.179.0",
    "urllib3==2.7.0",
]
NODE_PACKAGES = [
    "openapi-typescript@7.13.0",
    "openapi-fetch@0.17.0",
    "typescript@5.9.3",
    "undici@6.29.2",
    "@types/node@20",
]
JARS = [f"/usr/share/java/{name}.jar" for name in ("gson", "jsr305", "geronimo-annotation-1.3-spec")]


class Skipped(Exception):
    """The tools of a program cannot be installed."""


def run(*command: str | Path, cwd: Path, **variables: str) -> None:
    """Runs a command. Its output is shown only if it fails."""
    ran = subprocess.run(
        command,
        check=False,
        cwd=cwd,
        env={**os.environ, **variables},
        stdin=subprocess.DEVNULL,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    )
    if ran.returncode != 0:
        raise AssertionError(f"{Path(command[-1]).name} ended with {ran.returncode}:\n{ran.stdout[-3000:]}")


def install(needs: list[str], *command: str | Path) -> None:
    """Installs packages, unless all the files that they bring exist."""
    if not all(Path(file).exists() for file in needs):
        with contextlib.suppress(OSError):
            subprocess.run(command, check=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    missing = [file for file in needs if not Path(file).exists()]
    if missing:
        raise Skipped(f"{' '.join(missing)} cannot be installed")


def python() -> Path:
    """A Python with the packages of all programs."""
    made = TOOLS / "bin/python"
    command = f"'{sys.executable}' -m venv '{TOOLS}' && '{made}' -m pip install -q --no-compile {' '.join(PACKAGES)}"
    install([str(TOOLS / "bin" / name) for name in ("openapi-generator-cli", "schemathesis")], "sh", "-c", command)
    return made


def sdk(version: Path, folder: Path) -> None:
    """A program in Rust."""
    run(ROOT / f"target/debug/examples/published-{version.name.replace('.', '-')}", cwd=folder)


def grpc(version: Path, folder: Path) -> None:
    """A program in Python with gRPC."""
    run(python(), version / "grpc_api.py", cwd=folder)


def http(version: Path, folder: Path) -> None:
    """A script with curl. It leaves all answers for the generated clients."""
    (folder / "answers").mkdir()
    run("sh", version / "http.sh", cwd=folder / "answers")


def answers(version: Path, folder: Path) -> Path:
    """The answers to `http`."""
    if not (folder / "answers").exists():
        http(version, folder)
    return folder / "answers"


def commands(version: Path, folder: Path) -> None:
    """A script for the command line, with settings and files of that version."""
    run("sh", version / "commands.sh", cwd=folder)


def address() -> str:
    """The address of the node, with the name that its certificate has."""
    return "https://localhost:" + os.environ["GONGJI_ADDR"].rsplit(":", 1)[1]


def document(version: Path, folder: Path) -> Path:
    """The description of the HTTP interface, from which clients were generated."""
    place = folder / "openapi.json"
    if version != TODAY:
        place.write_bytes(gzip.decompress((version / "files/openapi.json.gz").read_bytes()))
        return place
    trust = ssl.create_default_context(cafile=folder / "certs/ca.crt")
    trust.load_cert_chain(folder / "certs/client.crt", folder / "certs/client.key")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
    place.write_bytes(opener.open(f"{address()}/openapi.json").read())
    return place


def generator(version: Path, folder: Path, language: str, *options: str) -> Path:
    """Generates a client with openapi-generator."""
    made = folder / language
    run(
        python().with_name("openapi-generator-cli"),
        "generate",
        "--generator-name",
        language,
        "--output",
        made,
        "--input-spec",
        document(version, folder),
        *options,
        cwd=folder,
    )
    return made


def generated_python(version: Path, folder: Path) -> None:
    """The answers to `http`, read by a client in Python that openapi-generator has generated."""
    made = generator(version, folder, "python", "--package-name", "made")
    run(python(), version / "typed.py", answers(version, folder), cwd=folder, PYTHONPATH=str(made))


def attrs(version: Path, folder: Path) -> Path:
    """Generates a client with openapi-python-client, once."""
    if (folder / "attrs/made").exists():
        return folder / "attrs"
    run(
        python().with_name("openapi-python-client"),
        "generate",
        "--meta",
        "none",
        "--output-path",
        folder / "attrs/made",
        "--path",
        document(version, folder),
        cwd=folder,
    )
    return folder / "attrs"


def generated_attrs(version: Path, folder: Path) -> None:
    """The answers to `http`, read by a client in Python that openapi-python-client has generated."""
    made = attrs(version, folder)
    run(python(), version / "typed.py", answers(version, folder), cwd=folder, PYTHONPATH=str(made))


def java() -> None:
    """Installs Java, and the libraries of generated classes."""
    packages = "default-jdk-headless libgoogle-gson-java libjsr305-java libgeronimo-annotation-1.3-spec-java"
    install(
        ["/usr/bin/javac", *JARS],
        "sh",
        "-c",
        f"apt-get update; apt-get install --yes -o DPkg::Lock::Timeout=120 {packages}",
    )


def generated_java(version: Path, folder: Path) -> None:
    """The answers to `http`, read by a client in Java that openapi-generator has generated."""
    java()
    made = generator(version, folder, "java", "--global-property", "models,modelTests=false,modelDocs=false")
    path = ":".join([str(folder), *JARS])
    run(
        "javac",
        "-proc:none",
        "-nowarn",
        "-cp",
        path,
        "-sourcepath",
        made / "src/main/java",
        "-d",
        folder,
        version / "JSON.java",
        version / "Typed.java",
        cwd=folder,
    )
    run("java", "-cp", path, "Typed", answers(version, folder), cwd=folder)


def patient(folder: Path) -> str:
    """Enrols a new person with 100 yuan."""
    person, agency = str(uuid.uuid4()), {"agency": "410100"}
    credit = {"person": person, "amount": "100.00", "kind": "CREDIT_KIND_INTEREST", "reference": person}
    lines = [
        {"caller": agency, "enrol_person": {"person": person, "insurance": "INSURANCE_EMPLOYEE", "area": "410100"}},
        {"caller": agency, "book_credit": credit},
        {"caller": {"person": person}, "activate_wallet": {"person": person}},
    ]
    (folder / "patient.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    run("gongji", "submit", "--file", "patient.jsonl", cwd=folder)
    return person


def paying_python(version: Path, folder: Path) -> None:
    """A payment with a client that openapi-python-client has generated."""
    made = attrs(version, folder)
    run(python(), version / "pay.py", address(), patient(folder), cwd=folder, PYTHONPATH=str(made))


def java_programs(version: Path, folder: Path) -> str:
    """Compiles the programs with a client that openapi-generator has generated, once. Returns their class path."""
    java()
    python()
    # The client needs Jackson. Debian lacks its module for times, and the generator's own jar has it.
    path = ":".join([str(folder), *JARS, *map(str, TOOLS.glob("lib/*/*/openapi_generator_cli/*.jar"))])
    if (folder / "App.class").exists():
        return path
    only = "models,apis,supportingFiles,modelTests=false,modelDocs=false,apiTests=false,apiDocs=false"
    options = ["--library", "native", "--additional-properties", "openApiNullable=false", "--global-property", only]
    sources = generator(version, folder, "java", *options) / "src/main/java"
    options = ["-proc:none", "-nowarn", "-encoding", "UTF-8", "-cp", path, "-sourcepath", str(sources)]
    run("javac", *options, "-d", folder, version / "Pay.java", version / "App.java", cwd=folder)
    return path


def paying_java(version: Path, folder: Path) -> None:
    """A payment with a client that openapi-generator has generated."""
    run("java", "-cp", java_programs(version, folder), "Pay", address(), patient(folder), cwd=folder)


def app_python(version: Path, folder: Path) -> None:
    """The app's screens, with a client that openapi-python-client has generated."""
    run(python(), version / "app.py", os.environ["APP_ADDR"], cwd=folder, PYTHONPATH=str(attrs(version, folder)))


def app_typescript(version: Path, folder: Path) -> None:
    """The same with openapi-typescript. The compiler checks each call against the generated types."""
    modules = TOOLS / "node_modules"
    needs = [str(modules / package.rsplit("@", 1)[0]) for package in NODE_PACKAGES]
    install(needs, "npm", "install", "--prefix", TOOLS, "--no-audit", "--no-fund", *NODE_PACKAGES)
    (folder / "node_modules").symlink_to(modules)
    shutil.copy(version / "app.mts", folder)
    run(modules / ".bin/openapi-typescript", "--output", "made.d.mts", document(version, folder), cwd=folder)
    options = ["--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022"]
    run(modules / ".bin/tsc", *options, "app.mts", cwd=folder)
    run("node", "app.mjs", os.environ["APP_ADDR"], cwd=folder)


def app_java(version: Path, folder: Path) -> None:
    """The same with a client that openapi-generator has generated."""
    run("java", "-cp", java_programs(version, folder), "App", os.environ["APP_ADDR"], cwd=folder)


def schemathesis(version: Path, folder: Path) -> None:
    """Requests that schemathesis makes up from the description, with all its checks."""
    description = json.loads(document(version, folder).read_text("utf-8"))
    # Schemathesis sends these headers empty and expects success, and most of them need another certificate.
    left_out = ("gongji-", "Last-Event-ID")
    for methods in description["paths"].values():
        for operation in methods.values():
            operation["parameters"] = [one for one in operation["parameters"] if not one["name"].startswith(left_out)]
    # Only the ledger knows a log index, and the settings cannot pin one in a body.
    del description["components"]["schemas"]["Consistency"]["properties"]["at_least"]
    (folder / "tested.json").write_text(json.dumps(description))
    command: list[str | Path] = [python().with_name("schemathesis"), "--config-file", version / "schemathesis.toml"]
    run(*command, "run", "--url", address(), "tested.json", cwd=folder)


APPS: list[Callable[[Path, Path], None]] = [app_python, app_typescript, app_java]
TODAYS: list[Callable[[Path, Path], None]] = [paying_python, paying_java, *APPS, schemathesis]
PROGRAMS: list[Callable[[Path, Path], None]] = [
    commands,
    sdk,
    grpc,
    http,
    generated_python,
    generated_attrs,
    generated_java,
]


@contextlib.contextmanager
def ledger(version: Path, folder: Path) -> Iterator[None]:
    """A ledger that was set up with the files and commands of that version."""
    node = subprocess.Popen(
        ["sh", version / "ledger.sh"], cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert node.stdin and node.stdout
    before = dict(os.environ)
    try:
        said = node.stdout.readline()
        if not said.startswith("GONGJI_ADDR="):
            sys.exit(f"{version.name} ledger: FAILED. Replay: tests/published/run.py\n{said}{node.stdout.read()}")
        os.environ.update(dict(word.split("=", 1) for word in said.split()))
        yield
    finally:
        node.stdin.close()
        node.wait()
        # The next ledger would take this one's certificates.
        os.environ.clear()
        os.environ.update(before)


def free_ports(count: int) -> int:
    """The first of some consecutive free ports, below those that the system chooses."""
    while True:
        first = random.randrange(20_000, 32_000)
        with contextlib.suppress(OSError), contextlib.ExitStack() as listeners:
            for port in range(first, first + count):
                listeners.enter_context(socket.create_server(("127.0.0.1", port)))
            return first


@contextlib.contextmanager
def app_ledger(folder: Path) -> Iterator[None]:
    """The nodes of docs/app.md, and the app's certificate. `ledger` takes the variables back."""
    port = free_ports(30)
    os.environ.update(
        PATH=f"{ROOT}/scripts:{os.environ['PATH']}",
        GONGJI=str(folder / "bin/gongji"),
        DIR=str(folder / "cluster"),
        PORT=str(port),
        APP_ADDR=f"https://localhost:{port + 1}",
    )
    try:
        run("cluster.sh", "start", "--roles", cwd=folder)
        run("other-parties.sh", "open", cwd=folder)
        run("cluster.sh", "cert", "app", "platform", cwd=folder)
        yield
    finally:
        run("cluster.sh", "clean", cwd=folder)


def passes(program: Callable[[Path, Path], None], version: Path, folder: Path) -> bool | None:
    """Runs a program and says how it went. None if it was skipped."""
    begun, why = time.monotonic(), ""
    result: bool | None = True
    try:
        program(version, folder)
    except Skipped as missing:
        result, why = None, f"\n{missing}"
    except Exception as problem:  # noqa: BLE001 - one program must not stop the others
        breaks = "" if version == TODAY else "\nThis version breaks programs that were written against that one."
        result, why = False, f"{breaks}\n{problem}"
    word = {True: "passed", None: "SKIPPED", False: "FAILED"}[result]
    name = program.__name__
    print(
        f"{version.name} {name}: {word} in {time.monotonic() - begun:.0f} s; replay: tests/published/run.py {name}{why}",
        flush=True,
    )
    return result


def main() -> int:
    names = [program.__name__ for program in PROGRAMS + TODAYS]
    wanted = sys.argv[1:] or names
    if not set(wanted) <= set(names):
        sys.exit(f"the programs are {', '.join(names)}")
    if "GONGJI_TEST_BIN" not in os.environ:
        run("cargo", "build", "--profile", "test", "--quiet", "--workspace", "--bins", "--examples", cwd=ROOT)
    program = Path(os.environ.get("GONGJI_TEST_BIN", ROOT / "target/debug/gongji")).resolve()
    results = []
    releases = sorted(HERE.glob("*.*.*/"))
    for version in [*releases, TODAY]:
        checks = [check for check in (TODAYS if version == TODAY else PROGRAMS) if check.__name__ in wanted]
        if not checks:
            continue
        with tempfile.TemporaryDirectory(prefix="gongji-published-") as place:
            folder = Path(place)
            (folder / "bin").mkdir()
            (folder / "bin/gongji").symlink_to(program)
            os.environ.update(PATH=f"{folder}/bin:{os.environ['PATH']}", GONGJI_LANG="en")
            for_apps = app_ledger(folder) if set(checks) & set(APPS) else contextlib.nullcontext()
            with ledger(releases[-1] if version == TODAY else version, folder), for_apps:
                results += [passes(check, version, folder) for check in checks]
    return 1 if False in results else 77 if None in results else 0


if __name__ == "__main__":
    sys.exit(main())
