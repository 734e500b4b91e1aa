#!/usr/bin/env python3
"""Puts known bugs back into a copy of the code, and expects the tests to find each of them.

One build has all the bugs of bugs.toml, and the variable MUTANT switches one of them on. Its name does not begin with
GONGJI_, because the tests keep such variables from the nodes that they start.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPY = ROOT / "target/mutants"
# The arguments of cargo that build each program, and the name of its target.
PROGRAMS = {
    # With an example, cargo chooses the features of `cargo test --workspace`.
    "sim": (["build", "--profile", "test", "--workspace", "--bin", "mutated", "--example", "pay"], "mutated"),
    "ledger": (["test", "--no-run", "--workspace", "--test", "ledger"], "ledger"),
    "state": (["test", "--no-run", "--package", "state", "--package", "gongji", "--lib"], "state"),
    # With the tests of its commands, cargo builds the program `gongji` too.
    "system": (["test", "--no-run", "--workspace", "--test", "system", "--test", "commands"], "system"),
    "commands": (["test", "--no-run", "--workspace", "--test", "commands"], "commands"),
    "bridge": (["test", "--no-run", "--workspace", "--test", "bridge"], "bridge"),
    "in_process": (["test", "--no-run", "--workspace", "--test", "in_process"], "in_process"),
}
# The most seeds in which the simulation must find a bug.
SEEDS = 300


@dataclass
class Mutant:
    """A table of bugs.toml."""

    name: str
    bug: str
    program: str
    edits: list[list[str]]
    fails: str | None = None
    seed: int = 1
    # Further arguments of the simulation.
    options: str = ""


def mutated(mutants: list[Mutant]) -> dict[str, str]:
    """The texts of the files that have bugs. Ends the program if an edit does not fit the code."""
    texts: dict[str, str] = {}
    for mutant in mutants:
        # The contract is `no_std`. The call makes the block an expression at the start of a statement, too.
        is_chosen = f'std::env::var_os("MUTANT").is_some_and(|name| name == "{mutant.name}")'
        switch = f"bool::from({{ extern crate std; {is_chosen} }})"
        for file, old, new in mutant.edits:
            text = texts.get(file) or (ROOT / file).read_text()
            if text.count(old) != 1:
                sys.exit(f"{mutant.name}: {file} has this text {text.count(old)} times, not once:\n{old}")
            texts[file] = text.replace(old, new.replace("BUG", switch))
    return texts


def kept_apart(texts: dict[str, str]) -> dict[str, str]:
    """Adds the texts that keep the builds of changed crates apart from the ordinary ones. All other crates are shared."""
    texts = {**texts, "Cargo.lock": (ROOT / "Cargo.lock").read_text()}
    # The program `tests` gets another name, so that it lies beside the ordinary one.
    texts["tests/Cargo.toml"] = (ROOT / "tests/Cargo.toml").read_text().replace('"tests"\npath', '"mutated"\npath')
    simulation = "tests/tests/simulation.rs"
    texts[simulation] = (ROOT / simulation).read_text().replace("CARGO_BIN_EXE_tests", "CARGO_BIN_EXE_mutated")
    # These two remember the folder in which they were compiled.
    manifests = {"tests/fuzz/Cargo.toml", "tests/published/Cargo.toml"}
    for file in [file for file in texts if file.endswith(".rs")]:
        manifests.add(next(f"{up}/Cargo.toml" for up in Path(file).parents if (ROOT / up / "Cargo.toml").exists()))
    version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    for manifest in manifests:
        text = texts.get(manifest) or (ROOT / manifest).read_text()
        texts[manifest], changes = re.subn(r"(?m)^version\.workspace = true$", f'version = "{version}-mutated"', text)
        if changes != 1:
            sys.exit(f"{manifest} must have the version of the workspace")
    return texts


def copy_with(texts: dict[str, str]) -> None:
    """Makes a copy of the project with these texts. Other files are links, so cargo knows their crates as built."""
    listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], cwd=ROOT, text=True)
    # Cargo finds the project's own settings above the copy. The path of another `rustc.sh` would make another build.
    files = {file for file in listed.split("\0") if (ROOT / file).is_file() and not file.startswith(".cargo/")}
    for path in [path for path in COPY.rglob("*") if not path.is_dir()]:
        file = str(path.relative_to(COPY))
        if path.is_symlink():
            is_current = file in files and file not in texts and path.readlink() == ROOT / file
        else:
            is_current = file in texts and path.read_text() == texts[file]
        if not is_current:
            path.unlink()
    for file in [file for file in files if not (COPY / file).exists()]:
        to = COPY / file
        to.parent.mkdir(parents=True, exist_ok=True)
        if file in texts:
            to.write_text(texts[file])
        else:
            to.symlink_to(ROOT / file)


def build(program: str) -> str:
    """Builds a program of the copy, and returns its path."""
    arguments, target = PROGRAMS[program]
    command = ["cargo", *arguments, "--quiet", "--message-format", "json-render-diagnostics"]
    # For so few runs, optimising pays only for the crates in which the simulation spends its time.
    level = int(program == "sim")
    levels = {"state": level, "node": level, "tests": level, "testbed": 0}
    command += [f"--config=profile.test.package.{name}.opt-level={level}" for name, level in levels.items()]
    said = subprocess.check_output([*command, "--target-dir", str(ROOT / "target")], cwd=COPY, text=True)
    built = (json.loads(line) for line in said.splitlines())
    return str(next(it["executable"] for it in built if it.get("executable") and it["target"]["name"] == target))


def output(command: list[str], mutant: str) -> str:
    """The output of a program in which this bug is on."""
    variables = {**os.environ, "MUTANT": mutant, "GONGJI_TEST_BIN": str(ROOT / "target/debug/gongji")}
    ran = subprocess.run(command, check=False, env=variables, capture_output=True, text=True, errors="replace")
    return ran.stdout


def found_by_test(program: str, mutant: Mutant) -> str | None:
    """The test, if it passes without the bug and fails with it."""
    command = [program, "--include-ignored", "--exact", str(mutant.fails)]
    passes = f"test {mutant.fails} ... ok" in output(command, "")
    return mutant.fails if passes and f"test {mutant.fails} ... FAILED" in output(command, mutant.name) else None


def found_by_simulation(program: str, mutant: Mutant) -> str | None:
    """The checker and the seed that show the bug. The same seed must pass without it."""
    first, end = mutant.seed, mutant.seed + SEEDS
    simulation = [program, "sim", "--jobs", "1", *mutant.options.split()]
    while first < end:
        said = output([*simulation, "--seed", str(first), "--seeds", str(end - first)], mutant.name)
        failures = re.split(r"(?m)^seed (\d+) fails:$", said)[1:]
        if not failures:
            return None
        for seed, report in zip(failures[::2], failures[1::2], strict=True):
            # A run that only does not end shows nothing.
            checkers = [name for name in re.findall(r"(?m)^- \[(.*?)\]", report) if name != "end"]
            checkers = [name for name in checkers if mutant.fails in (None, name)]
            if checkers and "1 seeds, 0 failed" in output([*simulation, "--seed", seed, "--seeds", "1"], ""):
                return f"the checker `{checkers[0]}` in seed {seed}"
            first = max(first, int(seed) + 1)
    return None


def is_found(program: str, mutant: Mutant) -> bool:
    """Tries a mutant, and prints the result."""
    begun = time.monotonic()
    by = (found_by_simulation if mutant.program == "sim" else found_by_test)(program, mutant)
    result = f"found by {by}" if by else f"MISSED ({mutant.bug}); replay: tests/mutants/run.py {mutant.name}"
    print(f"{mutant.name}: {result}; {time.monotonic() - begun:.0f} s", flush=True)
    return by is not None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="the mutants to try; all by default")
    parser.add_argument("--check", action="store_true", help="only check that the edits fit the code")
    asked = parser.parse_args()
    tables = tomllib.loads((ROOT / "tests/mutants/bugs.toml").read_text())
    mutants = [Mutant(name, **table) for name, table in tables.items()]
    if unknown := set(asked.names) - set(tables):
        parser.error(f"bugs.toml has no {', '.join(unknown)}")
    texts = mutated(mutants)
    if asked.check:
        print(f"{len(mutants)} mutants fit the code")
        return 0
    chosen = [mutant for mutant in mutants if mutant.name in asked.names] or mutants
    copy_with(kept_apart(texts))
    # `system` builds an unoptimised simulation under the same path, so the optimised one comes last.
    needed = sorted({mutant.program for mutant in chosen}, key=lambda program: program == "sim")
    programs = {program: build(program) for program in needed}
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        missed = list(pool.map(lambda mutant: is_found(programs[mutant.program], mutant), chosen)).count(False)
    print(f"{len(chosen) - missed} found, {missed} missed")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
