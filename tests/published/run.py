#!/usr/bin/env python3
"""Runs programs with clients that are generated from a node's /openapi.json: tests/published/run.py [PROGRAM...]

Those for the app go through docs/developer/app.md, with the nodes of that page. GONGJI_TEST_BIN names the program; without it, cargo
builds it. The exit code is 77 if a program was skipped, because its tools cannot be installed here.
"""

from __future__ import annotations

import argparse
import contextlib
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
    "openapi-python-client==0.29.1",
    "openapi-generator-cli==7.29.0",
    "pydantic==2.14.4",
    "python-dateutil==2.9.0.post0",
    "schemathesis==4.32.5",
    "hypothesis==6.179.0",
    "urllib3==2.8.1",
]
NODE_PACKAGES = [
    "openapi-typescript@7.13.0",
    "openapi-fetch@0.17.0",
    "typescript@5.9.3",
    "undici@8.14.1",
    "@types/node@26",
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


def address() -> str:
    """The address of the node, with the name that its certificate has."""
    return "https://localhost:" + os.environ["GONGJI_ADDR"].rsplit(":", 1)[1]


def document(folder: Path) -> Path:
    """The description of the HTTP interface, from which clients were generated."""
    place = folder / "openapi.json"
    trust = ssl.create_default_context(cafile=folder / "certs/ca.crt")
    trust.load_cert_chain(folder / "certs/client.crt", folder / "certs/client.key")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
    place.write_bytes(opener.open(f"{address()}/openapi.json").read())
    return place


def generator(folder: Path, language: str, *options: str) -> Path:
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
        document(folder),
        *options,
        cwd=folder,
    )
    return made


def attrs(folder: Path) -> Path:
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
        document(folder),
        cwd=folder,
    )
    return folder / "attrs"


def java() -> None:
    """Installs Java, and the libraries of generated classes."""
    packages = "default-jdk-headless libgoogle-gson-java libjsr305-java libgeronimo-annotation-1.3-spec-java"
    install(
        ["/usr/bin/javac", *JARS],
        "sh",
        "-c",
        f"apt-get update; apt-get install --yes -o DPkg::Lock::Timeout=120 {packages}",
    )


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


def paying_python(folder: Path) -> None:
    """A payment with a client that openapi-python-client has generated."""
    made = attrs(folder)
    run(python(), TODAY / "pay.py", address(), patient(folder), cwd=folder, PYTHONPATH=str(made))


def java_programs(folder: Path) -> str:
    """Compiles the programs with a client that openapi-generator has generated, once. Returns their class path."""
    java()
    python()
    # The client needs Jackson. Debian lacks its module for times, and the generator's own jar has it.
    path = ":".join([str(folder), *JARS, *map(str, TOOLS.glob("lib/*/*/openapi_generator_cli/*.jar"))])
    if (folder / "App.class").exists():
        return path
    only = "models,apis,supportingFiles,modelTests=false,modelDocs=false,apiTests=false,apiDocs=false"
    options = ["--library", "native", "--additional-properties", "openApiNullable=false", "--global-property", only]
    sources = generator(folder, "java", *options) / "src/main/java"
    options = ["-proc:none", "-nowarn", "-encoding", "UTF-8", "-cp", path, "-sourcepath", str(sources)]
    run("javac", *options, "-d", folder, TODAY / "Pay.java", TODAY / "App.java", cwd=folder)
    return path


def paying_java(folder: Path) -> None:
    """A payment with a client that openapi-generator has generated."""
    run("java", "-cp", java_programs(folder), "Pay", address(), patient(folder), cwd=folder)


def app_python(folder: Path) -> None:
    """The app's screens, with a client that openapi-python-client has generated."""
    run(python(), TODAY / "app.py", os.environ["APP_ADDR"], cwd=folder, PYTHONPATH=str(attrs(folder)))


def app_typescript(folder: Path) -> None:
    """The same with openapi-typescript. The compiler checks each call against the generated types."""
    modules = TOOLS / "node_modules"
    needs = [str(modules / package.rsplit("@", 1)[0]) for package in NODE_PACKAGES]
    install(needs, "npm", "install", "--prefix", TOOLS, "--no-audit", "--no-fund", *NODE_PACKAGES)
    (folder / "node_modules").symlink_to(modules)
    shutil.copy(TODAY / "app.mts", folder)
    run(modules / ".bin/openapi-typescript", "--output", "made.d.mts", document(folder), cwd=folder)
    options = ["--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022"]
    run(modules / ".bin/tsc", *options, "app.mts", cwd=folder)
    run("node", "app.mjs", os.environ["APP_ADDR"], cwd=folder)


def app_java(folder: Path) -> None:
    """The same with a client that openapi-generator has generated."""
    run("java", "-cp", java_programs(folder), "App", os.environ["APP_ADDR"], cwd=folder)


def schemathesis(folder: Path) -> None:
    """Requests that schemathesis makes up from the description, with all its checks."""
    description = json.loads(document(folder).read_text("utf-8"))
    # Schemathesis sends these headers empty and expects success, and most of them need another certificate.
    left_out = ("gongji-", "Last-Event-ID")
    for methods in description["paths"].values():
        for operation in methods.values():
            operation["parameters"] = [one for one in operation["parameters"] if not one["name"].startswith(left_out)]
    # Only the ledger knows a log index, and the settings cannot pin one in a body.
    del description["components"]["schemas"]["Consistency"]["properties"]["at_least"]
    (folder / "tested.json").write_text(json.dumps(description))
    command: list[str | Path] = [python().with_name("schemathesis"), "--config-file", TODAY / "schemathesis.toml"]
    run(*command, "run", "--url", address(), "tested.json", cwd=folder)


APPS: list[Callable[[Path], None]] = [app_python, app_typescript, app_java]
PROGRAMS: list[Callable[[Path], None]] = [paying_python, paying_java, *APPS, schemathesis]


@contextlib.contextmanager
def ledger(folder: Path) -> Iterator[None]:
    """A ledger of one node, with two areas and a hospital."""
    node = subprocess.Popen(
        ["sh", TODAY / "ledger.sh"], cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    assert node.stdin and node.stdout
    before = dict(os.environ)
    try:
        said = node.stdout.readline()
        if not said.startswith("GONGJI_ADDR="):
            sys.exit(f"ledger: FAILED. Replay: tests/published/run.py\n{said}{node.stdout.read()}")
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
    """The nodes of docs/developer/app.md, and the app's certificate. `ledger` takes the variables back."""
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


def passes(program: Callable[[Path], None], folder: Path) -> bool | None:
    """Runs a program and says how it went. None if it was skipped."""
    begun, why = time.monotonic(), ""
    result: bool | None = True
    try:
        program(folder)
    except Skipped as missing:
        result, why = None, f"\n{missing}"
    except Exception as problem:  # noqa: BLE001 - one program must not stop the others
        result, why = False, f"\n{problem}"
    word = {True: "passed", None: "SKIPPED", False: "FAILED"}[result]
    name = program.__name__
    print(
        f"{name}: {word} in {time.monotonic() - begun:.0f} s; replay: tests/published/run.py {name}{why}",
        flush=True,
    )
    return result


def main() -> int:
    names = [program.__name__ for program in PROGRAMS]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="*", metavar="PROGRAM", help=f"{', '.join(names)}; all by default")
    wanted = parser.parse_args().programs or names
    if not set(wanted) <= set(names):
        sys.exit(f"the programs are {', '.join(names)}")
    if "GONGJI_TEST_BIN" not in os.environ:
        run("cargo", "build", "--profile", "test", "--quiet", "--workspace", "--bins", cwd=ROOT)
    program = Path(os.environ.get("GONGJI_TEST_BIN", ROOT / "target/debug/gongji")).resolve()
    checks = [check for check in PROGRAMS if check.__name__ in wanted]
    with tempfile.TemporaryDirectory(prefix="gongji-published-") as place:
        folder = Path(place)
        (folder / "bin").mkdir()
        (folder / "bin/gongji").symlink_to(program)
        os.environ.update(PATH=f"{folder}/bin:{os.environ['PATH']}", GONGJI_LANG="en")
        for_apps = app_ledger(folder) if set(checks) & set(APPS) else contextlib.nullcontext()
        with ledger(folder), for_apps:
            results = [passes(check, folder) for check in checks]
    return 1 if False in results else 77 if None in results else 0


if __name__ == "__main__":
    sys.exit(main())
