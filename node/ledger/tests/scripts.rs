//! Runs all files of `tests/scripts`, and compares their output.
//!
//! A script begins with a comment. Its first line cites the rules of `docs/rules/README.md` that the script
//! tests, and says in a sentence what it shows. Then come blocks: commands, `---`, and
//! their output, up to an empty line. `stage/mod.rs` describes the commands.
//!
//! The state is audited after every transaction. `UPDATE_GOLDENFILES=1` writes the present output
//! into the scripts. `SCRIPT=part-of-a-name` runs only scripts with that name.
//!
//! A script begins at rule level 1 and under the policy of January 2026. It reaches today's rules with
//! `activate-rules level=5` and `set-policy base=october`.

use crate::stage::Stage;
use ledger::Refusal;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The number of differing lines that a failure prints for each script.
const SHOWN_DIFFERENCES: usize = 3;

/// The paths of all scripts, in the order of their names.
pub fn script_paths() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts");
    let mut found: Vec<PathBuf> = fs::read_dir(folder)
        .expect("the folder is there")
        .map(|file| file.expect("readable").path())
        .collect();
    found.retain(|path| path.extension().is_some_and(|extension| extension == "script"));
    found.sort();
    found
}

/// The text of a script, with the real output of each block.
fn replay(name: &str, text: &str) -> String {
    let mut stage = Stage::new();
    let mut out = String::new();
    let mut commands: Vec<&str> = Vec::new();
    let mut in_output = false;
    for (number, line) in text.lines().chain([""]).enumerate() {
        let line = line.trim_end();
        if line == "---" {
            out += "---\n";
            let block = std::mem::take(&mut commands);
            out += &stage
                .run(&block)
                .unwrap_or_else(|error| panic!("{name}, block before line {}: {error}", number + 1));
            in_output = true;
        } else if in_output {
            if line.is_empty() {
                in_output = false;
                out += "\n";
            }
        } else {
            if !line.is_empty() && !line.starts_with('#') {
                commands.push(line);
            }
            out += line;
            out += "\n";
        }
    }
    assert!(commands.is_empty(), "{name}: the last commands have no `---` behind them");
    out.trim_end().to_string() + "\n"
}

#[test]
fn every_script_has_its_expected_output() {
    let update = std::env::var_os("UPDATE_GOLDENFILES").is_some();
    let filter = std::env::var("SCRIPT").unwrap_or_default();
    let selected: Vec<PathBuf> =
        script_paths().into_iter().filter(|path| path.to_string_lossy().contains(&filter)).collect();
    assert!(!selected.is_empty(), "no script is called {filter}");
    let mut differing = Vec::new();
    for path in selected {
        let name = path.file_name().expect("a file").to_string_lossy().to_string();
        let text = fs::read_to_string(&path).expect("readable");
        let actual = replay(&name, &text);
        if actual == text {
            continue;
        }
        if update {
            fs::write(&path, &actual).expect("writable");
            continue;
        }
        let lines = (1..).zip(text.lines().zip(actual.lines()));
        let differences = lines.filter(|(_, (expected, actual))| expected != actual);
        for (number, (expected, actual)) in differences.take(SHOWN_DIFFERENCES) {
            println!("{name}:{number}\n  expected: {expected}\n  actual:   {actual}");
        }
        differing.push(name);
    }
    assert!(differing.is_empty(), "scripts with another output: {differing:?}");
}

#[test]
fn every_refusal_ends_a_script() {
    let mut missing: BTreeSet<&str> = Refusal::ALL.iter().map(|refusal| refusal.name()).collect();
    for path in script_paths() {
        let text = fs::read_to_string(path).expect("readable");
        // Indented lines continue the line before.
        let last = text.lines().rfind(|line| !line.starts_with("  "));
        if let Some((_, refusal)) = last.and_then(|line| line.split_once("refused ")) {
            missing.remove(refusal.split(',').next().unwrap_or_default());
        }
        // Some are only the reason for which a relation is skipped: `skipped R1 (QuotaClosed)`.
        if let Some((_, reason)) = last.and_then(|line| line.strip_suffix(')')?.rsplit_once('(')) {
            missing.remove(reason);
        }
    }
    assert!(missing.is_empty(), "refusals that end no script: {missing:?}");
}
