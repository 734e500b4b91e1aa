#!/usr/bin/env python3
"""The Java library's Platform passes `gongji platform check`, and copies of it with a mistake fail by name.

    tests/clients/conformance.py

It takes the jar that tests/clients/library.py has built.
"""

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
    today,
)

H2 = "/usr/share/java/h2.jar"
SOURCE = LIBRARY / "src/main/java/gongji/client/Platform.java"

# The messages of a case, each with the number of its bill. Most have one settlement.
CANCEL, REVERSE = ["settle 1", "cancel 1"], ["settle 1", "cancel 1", "reverse 1"]
MESSAGES = {
    "restore": ["settle 1", "wait", "settle 2"],
    "cancel": CANCEL,
    "reversal": REVERSE,
    "lost-answer": ["settle 1", "cancel 1", "settle 2"],
    "lost-cancellation": CANCEL,
    "lost-reversal": REVERSE,
    "recovery": REVERSE,
    "closed-month": ["settle 1", "wait", "cancel 1"],
}

# A text of the class, its replacement, the case that finds this, and words of the verdict.
SETTLE = "if (send(row, share, false, deadline) == Change.DONE)"
REFUSE = "change != Change.DONE && direction > 0 || "
RESEND = "if (send(row, row.aid, true, deadline) != Change.DONE) return false;"
IS_CURRENT = "donors.getHeader().getAgeMs() <= MAX_AGE_MS"
MISTAKES = [
    (SETTLE, "if (send(row, share, false, deadline) != Change.DONE) row.aid = share;", "refusal", "no answer has"),
    (SETTLE, SETTLE.replace("false", "true"), "small-quota", "A settlement is not exact"),
    (SETTLE, "send(row, share, false, deadline); row.unsentSince = null;", "lost-answer", "The first try held"),
    ("resendFor(transaction, bill.person, deadline);", "", "lost-answer", "rows before new aid"),
    ("at == 0 || at == restoredAt", "at >= 0", "lost-bill", "the recent rows of all patients"),
    (
        "(row.revision, amount, exact)",
        '(row.revision, amount, exact).toBuilder().setMedType("").build()',
        "pay",
        "med_type",
    ),
    ("(row, aid, true, deadline())", "(row, aid, true, deadline() + 4_000_000_000L)", "lost-reversal", "Give up after"),
    ("table.mark(row, row.revision + 1);", "table.mark(row, Math.max(row.revision, 1));", "lost-answer", "two amounts"),
    ("at == 0 || at == restoredAt", "at >= 0", "restore", "At a new restored_at"),
    ("getHasNoDonors()", "getHasNoDonors() && donors.getHeader().getAgeMs() < 2000", "no-donors", "at any age"),
    ("BUDGET = Duration.ofSeconds(3)", "BUDGET = Duration.ofSeconds(6)", "cut-line", "Give up after 3000 ms"),
    (REFUSE, "change != Change.DONE || ", "lost-cancellation", "Commit a cancellation also without an answer"),
    ("row.aid = aid;", "row.aid = aid; row.unsentSince = null;", "lost-cancellation", "keep a row unsent"),
    ("row.aid = new BigDecimal(revised.get().getAid());", "row.aid = amount;", "small-quota", "no answer has"),
    ("send(row, aid, true,", "send(row, aid, false,", "reversal", "is not exact"),
    ("CHECK = Duration.ofMillis(500)", "CHECK = Duration.ofMillis(2000)", "silent-node", "Give up after 500 ms"),
    (RESEND, "send(row, row.aid, true, deadline); row.unsentSince = null;", "lost-cancellation", "keep a row unsent"),
    (REFUSE, "", "lost-reversal", "no answer has given"),
    ("isLocal && aidIn(forecast).signum() == 0", "false", "small-quota", "A node that was behind"),
    (IS_CURRENT, "true", "cut-line", "a node that is cut off"),
]


class Rehearsal:
    """A running check, and a platform whose classes are sought in a folder first."""

    def __init__(self, classes: str) -> None:
        self.check = Program(GONGJI, "platform", "check", "--listen", "127.0.0.1:0", TMPDIR=os.getcwd())
        self.exported = dict(re.findall(r"^export (\w+)=(.*)", self.until("Type the name"), re.MULTILINE))
        with open("platform-check/cases.csv", encoding="utf-8") as cases:
            self.patients = {row["case"]: row["certno"] for row in csv.DictReader(cases)}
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
        """Sends messages in one transaction. The ledger takes such a number only as its hash."""
        return self.ask("; ".join(f"{text.replace(' ', f' {case}#')} {self.patients[case]}" for text in messages))

    def trips(self, case: str, message: str) -> tuple[str, str]:
        """Sends a message. Returns its answer, and its calls that have waited for the leader."""
        self.ask("trips")
        return self.send(case, message), self.ask("trips")

    def play(self, case: str) -> None:
        for message in MESSAGES.get(case, ["settle 1"]):
            if message == "wait":
                self.until(": go on")
            else:
                self.send(case, message)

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
    """The patient of `pay` has 700.00 left, and has it again afterwards."""
    assert rehearsal.send("pay", "settle 2", "settle 3", "rollback") == "300.00; 300.00; undone"
    assert rehearsal.send("pay", "settle 4", "settle 5", "settle 6") == "300.00; 300.00; 100.00"
    assert rehearsal.send("pay", "cancel 4", "rollback") == "DONE; undone"
    assert rehearsal.send("pay", "settle 7") == "0.00", "the cancellation that was rolled back has freed quota"
    assert rehearsal.send("pay", *(f"cancel {bill}" for bill in (4, 5, 6, 7))) == "DONE; DONE; DONE; DONE"
    rehearsal.run_timer()


def check_night(rehearsal: Rehearsal, day: str) -> None:
    assert rehearsal.ask(f"night {day}") == "[]"
    # The platform's database loses the last revisions of its bills, and then a whole row.
    rehearsal.ask("sql UPDATE gongji_bills SET revision = 1, unsent_since = 1, changed = 1")
    rehearsal.run_timer()
    rehearsal.ask("sql UPDATE gongji_bills SET issuer = 'lost', changed = 1 WHERE aid = 200")
    assert re.fullmatch(r"\[H41010000001 sha256:\w+\]", rehearsal.ask(f"night {day}"))
    rehearsal.ask("sql UPDATE gongji_bills SET issuer = caller WHERE aid = 200")


def check_library() -> None:
    rehearsal = Rehearsal("classes")
    *cases, last = rehearsal.patients
    for case in cases:
        rehearsal.play(case)
    check_transactions(rehearsal)
    check_night(rehearsal, today())
    rehearsal.play(last)
    code, report = rehearsal.judge()
    assert code == 0 and f"PASSED: all {len(rehearsal.patients)} cases" in report, report
    print(f"Platform passes all {len(rehearsal.patients)} cases, also with transactions that roll back", flush=True)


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
        if case == "lost-bill":
            rehearsal.play("restore")
        if text == RESEND:
            rehearsal.run_timer()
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
    blocks = examples("docs/platform.md")
    assert blocks == examples("docs/zh/platform.md"), "the Chinese page has other examples"
    rehearsal = Rehearsal("classes")
    shown = [json.loads(block) for block in blocks if block.startswith("{")]
    said = shell("".join(block for block in blocks if not block.startswith("{")), **rehearsal.exported)
    for answer, fields in zip(filter(None, said.splitlines()), shown, strict=True):
        assert has_fields(json.loads(answer), fields), f"{answer}\nlacks {fields}"
    assert re.search(r"revision +3\n", run(GONGJI, "query", "bill", "H41010000001", "S1", **rehearsal.exported))
    refusals = run(GONGJI, "query", "decisions", "--name", "gateway/41", "--refused", **rehearsal.exported)
    assert refusals.count("S1") == 1, refusals
    code, report = rehearsal.judge()
    assert code == 8 and report.count("NOT PLAYED") == len(rehearsal.patients), report
    print(f"the guide's {len(shown)} requests get its answers", flush=True)


def main() -> None:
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
