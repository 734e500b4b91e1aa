#!/usr/bin/env python3
"""The Java library's Platform passes `gongji platform check`, and copies of it with a mistake fail by name.

It takes the jar that tests/clients/library.py has built.
"""

import argparse
import contextlib
import csv
import json
import os
import re
import tempfile
import time
from pathlib import Path

from library import (
    GONGJI,
    HERE,
    JAR,
    JAVAC,
    LIBRARY,
    LINT,
    PATIENCE,
    QUICK,
    Program,
    examples,
    run,
    shell,
    started,
)

H2 = "/usr/share/java/h2.jar"
SOURCE = LIBRARY / "src/main/java/gongji/client/Platform.java"
KEYS = {"other-key": "other.key", "right-key": "person.key"}

# A text of the class, its replacement, the case that finds this, and words of the verdict.
IS_CURRENT = "donors.getHeader().getAgeMs() <= Client.MAX_AGE_MS"
MISTAKES = [
    ("ledger.stating(key)", "ledger", "pay", "gongji-key-fingerprint"),
    ("return Aid.of(aid);", "return forecast;", "small-quota", "The forecast promises nothing"),
    ("table.noteAnswer(row, aid);", "table.noteSent(row, aid);", "rollback", "must outlast a rollback"),
    ("- MARGIN.toMillis()", "+ 8 * 3_600_000", "restore", "which is in UTC"),
    (" && failure.getKind() == Kind.REFUSED", " && false", "refused-cancel", "was refused"),
    ("revised.getRevision() <= revision", "true", "higher-revision", "had no effect"),
    (
        "CheckDonorsResponse donors =",
        'if (System.setProperty(bill.person, "asked") != null) return Aid.NONE; CheckDonorsResponse donors =',
        "new-donor",
        "without a donor check",
    ),
    (IS_CURRENT, "true", "cut-line", "a node that is cut off"),
    ("row.get().ledgerAid = null;", "row.get().ledgerAid = own;", "night-cancel", "not with your rows"),
]


class Rehearsal:
    """A running check, and a platform whose classes are sought in a folder first."""

    def __init__(self, classes: str) -> None:
        self.check = Program(GONGJI, "platform", "check", "--listen", "127.0.0.1:0", TMPDIR=os.getcwd())
        self.exported = dict(re.findall(r"^export (\w+)=(.*)", self.until("Type the name"), re.MULTILINE))
        with open("platform-check/cases.csv", encoding="utf-8") as cases:
            self.cases = {row["case"]: row for row in csv.DictReader(cases)}
        path = os.pathsep.join([classes, "classes", str(JAR), H2])
        self.claims = Program("java", *QUICK, "-cp", path, "Claims", **self.exported)

    def until(self, words: str) -> str:
        said = ""
        while words not in said:
            said += self.check.line() + "\n"
        return said

    def ask(self, line: str) -> str:
        self.claims.tell(line)
        return self.claims.line()

    def send(self, case: str, *messages: str) -> str:
        """Sends messages in one transaction, such as "settle 1". The ledger takes their numbers only as hashes."""
        lines = []
        for message in messages:
            action, bill, amount, *_ = [*message.split(), "300.00", "300.00"]
            lines.append(f"{action} {case}#{bill} {self.cases[case]['certno']} {amount}")
        return self.ask("; ".join(lines))

    def trips(self, case: str, message: str) -> tuple[str, str]:
        """Sends a message. Returns its answer, and its calls that have waited for the leader."""
        self.ask("trips")
        return self.send(case, message), self.ask("trips")

    def play(self, case: str) -> None:
        committed = 0
        for number, step in enumerate(self.cases[case]["script"].split("; "), 1):
            action, _, amount = step.partition(" ")
            if action == "wait":
                self.until(": go on")
            elif action in ("timer", "night", "hold-commit", "commit"):
                self.ask(action)
            elif action in KEYS:
                self.ask(f"key platform-check/{KEYS[action]}")
            elif action == "settle-rollback":
                self.send(case, f"settle {number} {amount}", "rollback")
            elif action == "cancel-rollback":
                self.send(case, f"cancel {committed}", "rollback")
            else:
                committed = number if action in ("settle", "admit", "premium") else committed
                self.send(case, f"{action} {committed} {amount}")

    def run_timer(self) -> None:
        end = time.monotonic() + PATIENCE
        while self.ask("timer") != "0":
            assert time.monotonic() < end, "bills stay unsent"
            time.sleep(1)

    def judge(self) -> tuple[int, str]:
        """Hands in the export, and returns the check's exit code and report."""
        self.ask("export export.csv")
        self.claims.end()
        self.check.tell("export.csv")
        self.until("The report is in")
        self.check.process.communicate(timeout=PATIENCE)
        return self.check.process.returncode, Path("platform-check/report.txt").read_text("utf-8")


def check_transactions(rehearsal: Rehearsal) -> None:
    """Several bills share one transaction. The patient of `pay` has 700.00 left."""
    assert rehearsal.send("pay", "settle 2", "settle 3", "rollback") == "300.00; 300.00; undone"
    assert rehearsal.send("pay", "settle 4", "settle 5", "settle 6") == "300.00; 300.00; 100.00"
    assert rehearsal.send("pay", "cancel 4", "rollback") == "DONE; undone"
    assert rehearsal.send("pay", "settle 7") == "0.00", "the cancellation that was rolled back has freed quota"
    assert rehearsal.send("pay", *(f"cancel {bill}" for bill in (4, 5, 6, 7))) == "DONE; DONE; DONE; DONE"


def check_library() -> None:
    rehearsal = Rehearsal("classes")
    for case in rehearsal.cases:
        rehearsal.play(case)
    rehearsal.run_timer()
    code, report = rehearsal.judge()
    assert code == 0 and f"PASSED: all {len(rehearsal.cases)} cases" in report, report
    print(f"Platform passes all {len(rehearsal.cases)} cases", flush=True)


def check_trips() -> None:
    rehearsal = Rehearsal("classes")
    for case, message, aid, trips in [
        ("no-donors", "settle 1", "0.00", "[]"),
        ("pay", "dry-run 1", "300.00", "[forecast]"),
        ("pay", "settle 1", "300.00", "[submit]"),
        ("premium", "settle 1", "300.00", "[submit]"),
        # The node is behind, and the second bill finds the quota used up.
        ("small-quota", "settle 1", "200.00", "[forecast, submit]"),
        ("small-quota", "settle 2", "0.00", "[forecast]"),
        ("cut-line", "settle 1", "0.00", "[forecast]"),
    ]:
        found = rehearsal.trips(case, message)
        assert found == (aid, trips), f"{case}, {message}: {found}"
    assert rehearsal.ask("sql SELECT COUNT(*) FROM gongji_bills") == "3", "only bills with aid have a row"
    check_transactions(rehearsal)
    rehearsal.judge()
    print("a settlement waits for the leader once, unless its node is behind", flush=True)


def rehearse_copy(folder: str, text: str, replacement: str) -> Rehearsal:
    """Starts a platform on a changed copy of the class."""
    source = SOURCE.read_text("utf-8")
    assert source.count(text) == 1, f"Platform.java does not have this once: {text}"
    Path("Platform.java").write_text(source.replace(text, replacement), "utf-8")
    run(*JAVAC[:-1], folder, "-cp", JAR, "Platform.java")
    return Rehearsal(folder)


def check_linearizable_forecasts() -> None:
    """A platform may leave out the local forecast. These cases treat that one differently."""
    rehearsal = rehearse_copy("linearizable", IS_CURRENT, "false")
    assert rehearsal.trips("pay", "settle 1") == ("300.00", "[forecast, submit]")
    rehearsal.play("small-quota")
    rehearsal.play("cut-line")
    _, report = rehearsal.judge()
    assert re.findall(r"^  (\S+) +right", report, re.MULTILINE) == ["pay", "small-quota", "cut-line"], report
    print("a platform whose forecasts are all linearizable is right, too", flush=True)


def check_mistakes() -> None:
    for number, (text, mistake, case, words) in enumerate(MISTAKES):
        rehearsal = rehearse_copy(f"copy-{number}", text, mistake)
        rehearsal.play(case)
        code, report = rehearsal.judge()
        assert code == 8 and re.search(rf"^  {case} +WRONG: .*{words}", report, re.MULTILINE), f"{mistake}\n{report}"
    print(f"each of {len(MISTAKES)} mistakes in a copy of it is named", flush=True)


def has_fields(answer: object, shown: object) -> bool:
    if isinstance(shown, dict) and isinstance(answer, dict):
        return all(name in answer and has_fields(answer[name], value) for name, value in shown.items())
    if isinstance(shown, list) and isinstance(answer, list):
        return all(any(has_fields(item, value) for item in answer) for value in shown)
    return answer == shown


def check_page() -> None:
    """The guide's requests get the answers that it shows."""
    blocks = examples("docs/province/platform.md")
    assert blocks == examples("docs/zh/province/platform.md"), "the Chinese page has other examples"
    rehearsal = Rehearsal("classes")
    shown = [json.loads(block) for block in blocks if block.startswith("{")]
    said = shell("".join(block for block in blocks if not block.startswith("{")), **rehearsal.exported)
    for answer, fields in zip(filter(None, said.splitlines()), shown, strict=True):
        assert has_fields(json.loads(answer), fields), f"{answer}\nlacks {fields}"
    assert re.search(r"revision +2\n", run(GONGJI, "query", "bill", "H41010000001", "S1", **rehearsal.exported))
    refusals = run(GONGJI, "query", "decisions", "--name", "gateway/41", "--refused", **rehearsal.exported)
    assert refusals.count("S1") == 1, refusals
    code, report = rehearsal.judge()
    assert code == 8 and report.count("NOT PLAYED") == len(rehearsal.cases), report
    print(f"the guide's {len(shown)} requests get its answers", flush=True)


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    print("replay: tests/clients/conformance.py", flush=True)
    os.environ["GONGJI_LANG"] = "en"
    with tempfile.TemporaryDirectory(prefix="gongji-platform-") as folder, contextlib.chdir(folder):
        run(*JAVAC, *LINT, "-cp", f"{JAR}{os.pathsep}{H2}", HERE / "Claims.java")
        try:
            check_page()
            check_library()
            check_trips()
            check_linearizable_forecasts()
            check_mistakes()
        finally:
            for process in started:
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
