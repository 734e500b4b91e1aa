#!/usr/bin/env python3
"""The Java library's Platform with Spring's transactions, on PostgreSQL, MySQL and MariaDB, and with a real node.

It takes the jar that tests/clients/library.py has built. GONGJI_TEST_MYSQL names the folder with MySQL 8's programs.
"""

import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from library import (
    GONGJI,
    HERE,
    JAR,
    JAVAC,
    LINT,
    NODES,
    PATIENCE,
    QUICK,
    RESTORED,
    ROOT,
    Program,
    certify,
    form,
    free_addresses,
    gongji,
    run,
    start,
    started,
)

LIBRARIES = [
    *(f"spring3-{part}" for part in ("aop", "beans", "core", "jdbc", "transaction")),
    *("aopalliance", "commons-logging", "postgresql", "mariadb-java-client"),
]
INNODB = "--no-defaults --datadir={data} --innodb-flush-log-at-trx-commit=0"
LISTEN = "--bind-address=127.0.0.1 --port={port} --socket={data}/socket --init-file={data}/../create.sql"


@dataclass
class Database:
    """The commands and the URL have {data} for its folder, and {port}."""

    name: str
    install: str
    serve: str
    ready: str
    url: str
    # The user that root becomes. MySQL stays root, because `nobody` may have no way to its programs.
    user: str | None = "nobody"


def databases() -> list[Database]:
    postgresql = max(Path("/usr/lib/postgresql").glob("*/bin"))
    mysqld = Path(os.environ.get("GONGJI_TEST_MYSQL", ROOT / "target/mysql/bin")) / "mysqld"
    mysql = f"{mysqld} {INNODB} --user=root --skip-log-bin --performance-schema=OFF --innodb-flush-method=nosync"
    mysql += " --innodb-redo-log-capacity=32M --innodb-doublewrite=OFF"
    mariadb = f"{INNODB} --innodb-log-file-size=8M"
    url = "jdbc:mariadb://127.0.0.1:{port}/platform?user=root"
    return [
        Database(
            "mysql",
            f"{mysql} --initialize-insecure",
            f"{mysql} {LISTEN} --mysqlx=OFF",
            "ready for connections",
            url,
            user=None,
        ),
        Database(
            "mariadb",
            f"mariadb-install-db {mariadb} --skip-test-db",
            # Snapshot isolation is the default from MariaDB 11.6.2 on.
            f"/usr/sbin/mariadbd {mariadb} {LISTEN} --skip-grant-tables --innodb-snapshot-isolation=ON",
            "ready for connections",
            url,
        ),
        Database(
            "postgresql",
            f"{postgresql}/initdb --no-sync --username=platform --auth=trust {{data}}",
            f"{postgresql}/postgres -F -D {{data}} -k {{data}} -h 127.0.0.1 -p {{port}}",
            "ready to accept",
            "jdbc:postgresql://127.0.0.1:{port}/postgres?user=platform",
        ),
    ]


@contextlib.contextmanager
def serving(database: Database, address: str) -> Iterator[str]:
    """Starts a new server, and yields its name and URL."""
    data, log = Path(database.name).resolve(), Path(f"{database.name}.log")
    places = {"data": data, "port": address.split(":")[1]}
    user = database.user if os.geteuid() == 0 else None
    data.mkdir()
    if user:
        shutil.chown(data, user)

    def launch(command: str) -> subprocess.Popen[bytes]:
        words = [word.format(**places) for word in command.split()]
        with log.open("w") as output:
            return subprocess.Popen(words, stdout=output, stderr=output, cwd="/", user=user)

    assert launch(database.install).wait(PATIENCE) == 0, log.read_text()
    server = launch(database.serve)
    try:
        end = time.monotonic() + PATIENCE
        while database.ready not in log.read_text():
            assert server.poll() is None and time.monotonic() < end, log.read_text()
            time.sleep(0.1)
        yield f"{database.name}={database.url.format(**places)}"
    finally:
        # PostgreSQL must end its other processes.
        server.send_signal(signal.SIGQUIT if database.name == "postgresql" else signal.SIGKILL)
        server.wait()


def check_platform(servers: contextlib.ExitStack) -> None:
    path = os.pathsep.join([str(JAR), "classes", *(f"/usr/share/java/{name}.jar" for name in LIBRARIES)])
    with ThreadPoolExecutor() as threads:
        urls = threads.map(servers.enter_context, map(serving, databases(), free_addresses()))
        run(*JAVAC, *LINT, "-cp", path, *(HERE / f"{name}.java" for name in ("PlatformScenes", "Tills", "Scenes")))
        (node,) = form(NODES[:1])
        certify("gateway", "gateway/41")
        run(GONGJI, "person", "new-key", "--out", "person.key")
        gongji("scheme", "key", "person.key")
        new = start(NODES[1], "--new")
    scenes = Program("java", *QUICK, "-cp", path, "PlatformScenes", new.clients, *urls)
    names = list(iter(scenes.line, "save"))
    Path("backup").mkdir()
    gongji("backup", "save", "--out", "backup")
    scenes.tell("saved")
    assert scenes.line() == "restore"
    node.process.kill()
    node.process.wait()
    first = f"{RESTORED}={node.peers},{node.clients}"
    run(GONGJI, "restore", "--from", "backup", "--data-dir", f"data-{RESTORED}", "--node", first)
    start(RESTORED, peers=node.peers, clients=node.clients)
    scenes.tell("restored")
    scenes.end()
    print(f"Platform keeps its promises on {', '.join(names)}, beside unfit nodes and after a restore", flush=True)


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    print("replay: tests/clients/library_platform.py", flush=True)
    os.environ["GONGJI_LANG"] = "en"
    with tempfile.TemporaryDirectory(prefix="gongji-spring-") as folder, contextlib.chdir(folder):
        Path(folder).chmod(0o711)
        Path("create.sql").write_text("CREATE DATABASE platform;\n")
        Path("create.sql").chmod(0o644)
        try:
            with contextlib.ExitStack() as servers:
                check_platform(servers)
        finally:
            for process in started:
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
