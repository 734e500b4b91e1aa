#!/usr/bin/env python3
"""Times the loads of persons from csv and from xlsx, with a real node. docs/reference/benchmarks.md has the figures."""

import argparse
import os
import subprocess
import tempfile
import time
import zipfile
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path

from local_node import Authority, LocalNode

HEADINGS = ["姓名", "证件号码", "险种", "统筹区", "参保状态"]
RELATIONSHIPS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"


def rows(count: int) -> Iterator[list[str]]:
    """Made-up persons, in a county that does not exist."""
    yield HEADINGS
    for number in range(count):
        digits = f"419998{date(1940, 1, 1) + timedelta(number // 999):%Y%m%d}{number % 999 + 1:03}"
        check = sum(int(digit) * pow(2, 17 - place, 11) for place, digit in enumerate(digits)) % 11
        yield [f"测试{number}", digits + "10X98765432"[check], "390", "410100", "正常"]


def write_csv(path: Path, count: int) -> None:
    with path.open("w") as file:
        file.writelines(",".join(row) + "\n" for row in rows(count))


def write_xlsx(path: Path, count: int) -> None:
    def link(kind: str, target: str) -> str:
        return f'<Relationships><Relationship Id="r" Type="{RELATIONSHIPS}/{kind}" Target="{target}"/></Relationships>'

    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("_rels/.rels", link("officeDocument", "xl/workbook.xml"))
        archive.writestr("xl/_rels/workbook.xml.rels", link("worksheet", "sheet.xml"))
        archive.writestr("xl/workbook.xml", '<workbook><sheets><sheet name="A" r:id="r"/></sheets></workbook>')
        with archive.open("xl/sheet.xml", "w", force_zip64=True) as sheet:
            sheet.write(b"<worksheet><sheetData>")
            for row in rows(count):
                cells = "".join(f'<c t="inlineStr"><is><t>{cell}</t></is></c>' for cell in row)
                sheet.write(f"<row>{cells}</row>".encode())
            sheet.write(b"</sheetData></worksheet>")


def measure(node: LocalNode, file: Path, count: int, *flags: str) -> str:
    """The time and the peak memory of one load."""
    command = [node.program, "load", "persons", str(file), "--person-key=person.key", f"--count={count}", *flags]
    start = time.monotonic()
    environment = node.environment("loader/41")
    load = subprocess.Popen(
        command, env=environment, cwd=node.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    _, status, usage = os.wait4(load.pid, 0)
    if status:
        raise RuntimeError(f"{' '.join(command)} has failed")
    return f"{time.monotonic() - start:.1f} s, {usage.ru_maxrss >> 10} MiB"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="an optimised gongji")
    parser.add_argument("--rows", type=int, default=1_000_000, help="the rows of the larger file")
    arguments = parser.parse_args()
    updates = "`--update` of persons who take no part | `--update` of persons in the ledger"
    print(f"| rows | file | `--check` | first load | {updates} |")
    print("|---|---|---|---|---|---|")
    for count in arguments.rows // 10, arguments.rows:
        for ending, write in ("csv", write_csv), ("xlsx", write_xlsx):
            with tempfile.TemporaryDirectory() as name:
                folder = Path(name)
                node = LocalNode(arguments.program, folder, Authority(arguments.program, folder))
                file = folder / f"persons.{ending}"
                write(file, count)
                with node.running("data", ["--new"], {}):
                    node.command("person", "new-key", "--out=person.key")
                    node.command("cluster", "init", f"--voter={node.member()}")
                    node.command("scheme", "start", "--province=41", "--person-key=person.key", role="national")
                    check = measure(node, file, count, "--check")
                    strangers = measure(node, file, count, "--update")
                    first = measure(node, file, count)
                    known = measure(node, file, count, "--update")
                size = file.stat().st_size / 2**20
                print(f"| {count:,} | {ending}, {size:.0f} MiB | {check} | {first} | {strangers} | {known} |")


if __name__ == "__main__":
    main()
