//! The list of rules as a table, with the scripts that cover each rule. `docs/rules.md` is written from
//! it.

mod list;
mod rights;

use ledger::Call;
use list::{CALLS, DEFAULTS, ELSEWHERE, RULINGS};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::Path;

/// The scripts that cover each rule, and the sentence of the first one. Their first lines name the rules:
/// `# [4.16, 5b.4] A sentence.`
pub type Fixed = BTreeMap<String, (Vec<String>, String)>;

/// The rules in a script's first line and its sentence, or none if it has no such line.
pub fn marks(text: &str) -> Option<(Vec<&str>, &str)> {
    let (marks, sentence) = text.lines().next()?.strip_prefix("# [")?.split_once("] ")?;
    (sentence.len() > 10).then(|| (marks.split(", ").collect(), sentence))
}

/// The text of `docs/rules.md`.
pub fn book(mut fixed: Fixed) -> String {
    for (rule, file, test) in ELSEWHERE {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(file);
        let text = fs::read_to_string(path).expect("readable");
        assert!(text.contains(&format!("fn {test}()")), "{file} has no test {test}");
        fixed.entry(rule.to_string()).or_default().0.push(format!("`{test}` in tests/{file}"));
    }
    let mut out = String::from(INTRODUCTION);
    for (title, rules) in [("Defaults", DEFAULTS), ("Rulings", RULINGS), ("Calls", CALLS)] {
        write!(out, "\n## {title}\n\n| Rule | What it says | Fixed by |\n|---|---|---|\n").expect("text");
        for (rule, sentence) in rules {
            let (by, _) = fixed.remove(*rule).unwrap_or_else(|| panic!("nothing fixes {rule}: {sentence}"));
            writeln!(out, "| {rule} | {sentence} | {} |", by.join(", ")).expect("strings take text");
        }
    }
    // The script of a new verb says what the verb does.
    for (rule, (by, sentence)) in fixed {
        let is_verb = rule.strip_prefix("5.").is_some_and(|name| Call::NAMES.contains(&name));
        assert!(is_verb, "{by:?} mark {rule}, which is no rule");
        writeln!(out, "| {rule} | {sentence} | {} |", by.join(", ")).expect("strings take text");
    }
    write!(out, "\n## Rights\n\n{RIGHTS}\n{}", rights::table()).expect("strings take text");
    out
}

const INTRODUCTION: &str = "# Rules of the ledger

This page states every rule of the ledger, and names the [scripts](../node/ledger/tests/scripts) that test it. A script lists
commands and the ledger's exact answers. The page is generated from the first lines of the scripts by `scripts/golden.sh`.
";

const RIGHTS: &str = "Who may ask what, found out by asking: every call by every kind of caller, on a stage where all that is \
meant exists. A word says which one of its kind; an empty cell is refused as not permitted. A province may do what the \
agencies of its areas may; a reversal is of the caller's own requests. The table is that of level 5. Below it, the \
nation enrols nobody, and no agency acts for a person in wallets, relations and quotas, except by `ImportQuota`. A successor \
refunds the payments of the codes that it has replaced. A suspension is lifted by who imposed it, or by the nation.
";
