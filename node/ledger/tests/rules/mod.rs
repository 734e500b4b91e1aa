//! Checks the rule book, which is written by hand in English and Chinese.
//!
//! A rule is an item of the form ``* **Title** (`refund-order`). Text``, or the rows of a table whose last
//! cell is its id. A script cites the rules that it tests in its first line, as in `# [refund-order,
//! refund-month] A sentence.` A comment cites one by the word "rule" and the id in backticks, as in "rule
//! `refund-order`".

mod examples;
mod insurer;
mod rights;

use crate::scripts::script_paths;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The folders whose Rust files may cite rules.
const SOURCE_FOLDERS: [&str; 3] = ["client", "node", "tests"];

fn in_workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("read {}: {error}", path.display()))
}

/// The texts of the rule book's pages by their names, for `docs` or `docs/zh`.
fn pages(folder: &str) -> BTreeMap<String, String> {
    let files = fs::read_dir(in_workspace(folder).join("rules")).expect("the rule book");
    let page = |file: fs::DirEntry| (file.file_name().display().to_string(), read(&file.path()));
    files.map(|file| page(file.expect("a page"))).collect()
}

/// The id of the rule that a line states.
fn stated_id(line: &str) -> Option<&str> {
    if line.starts_with("* **") {
        return line
            .split_once("** (")
            .or_else(|| line.split_once("**（"))
            .and_then(|(_, rest)| as_rule_id(rest));
    }
    let (_, last_cell) = line.strip_suffix(" |")?.rsplit_once("| ")?;
    as_rule_id(last_cell).filter(|id| id.len() + 2 == last_cell.len())
}

/// The ids of all rules in the pages of this folder, in their order, and once for each page.
fn rule_ids(folder: &str) -> Vec<String> {
    let mut ids = Vec::new();
    for text in pages(folder).values() {
        let mut seen = BTreeSet::new();
        ids.extend(text.lines().filter_map(stated_id).filter(|id| seen.insert(*id)).map(str::to_owned));
    }
    ids
}

/// The ids in the first line of a script.
fn cited_by_script(path: &Path) -> Vec<String> {
    let text = read(path);
    let first_line = text.lines().next().unwrap_or_default();
    let Some((ids, _sentence)) = first_line.strip_prefix("# [").and_then(|rest| rest.split_once("] ")) else {
        panic!("{} must begin with `# [rule-id] A sentence.`", path.display());
    };
    ids.split(", ").map(str::to_owned).collect()
}

/// The ids that the comments of a Rust file cite. A citation may list several, and may continue on the next
/// line.
fn cited_by_comments(path: &Path) -> Vec<String> {
    let text = read(path);
    let comments = text.lines().filter_map(|line| line.split_once("//").map(|(_code, comment)| comment));
    let words = comments.flat_map(|comment| comment.trim_start_matches(['/', '!']).split_whitespace());

    let mut ids = Vec::new();
    let mut is_in_citation = false;
    for word in words {
        match as_rule_id(word) {
            Some(id) if is_in_citation => ids.push(id.to_owned()),
            _ if word == "and" => {}
            _ => is_in_citation = matches!(word.trim_start_matches('('), "rule" | "rules" | "Rule" | "Rules"),
        }
    }
    ids
}

/// The id at the start of a word, if it has the form of one: lowercase words with hyphens, in backticks.
fn as_rule_id(word: &str) -> Option<&str> {
    let (id, _punctuation) = word.strip_prefix('`')?.split_once('`')?;
    let is_id = id.contains('-') && id.chars().all(|letter| letter.is_ascii_lowercase() || letter == '-');
    is_id.then_some(id)
}

/// All Rust files in a folder and below it.
fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry of the folder").path();
        if path.is_dir() && !path.ends_with("target") && !path.ends_with("node_modules") {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

#[test]
fn the_chinese_pages_have_the_same_rules() {
    let english = rule_ids("docs");
    let chinese = rule_ids("docs/zh");
    for (english, chinese) in english.iter().zip(&chinese) {
        assert_eq!(english, chinese, "the first rule that differs");
    }
    assert_eq!(english.last(), chinese.last(), "the last rule");

    let mut seen = BTreeSet::new();
    for id in &english {
        assert!(seen.insert(id), "two pages have the rule {id}");
    }
}

#[test]
fn every_cited_rule_exists() {
    let ids = rule_ids("docs");
    let mut unknown = Vec::new();
    let mut check = |path: &Path, cited: Vec<String>| {
        for id in cited.iter().filter(|id| !ids.contains(id)) {
            unknown.push(format!("{}: {id}", path.display()));
        }
    };
    for path in script_paths() {
        check(&path, cited_by_script(&path));
    }
    for folder in SOURCE_FOLDERS {
        for path in rust_files(&in_workspace(folder)) {
            check(&path, cited_by_comments(&path));
        }
    }
    assert!(unknown.is_empty(), "the rule book has no such rules: {unknown:#?}");
}

/// A rule that no script can show is cited in the comment of its test.
#[test]
fn every_rule_has_a_test() {
    let mut tested = BTreeSet::new();
    for path in script_paths() {
        tested.extend(cited_by_script(&path));
    }
    for path in rust_files(&in_workspace("node/ledger/tests")) {
        if read(&path).contains("#[test]") && !path.ends_with("rules/mod.rs") {
            tested.extend(cited_by_comments(&path));
        }
    }
    let mut untested = rule_ids("docs");
    untested.retain(|id| !tested.contains(id));
    assert!(untested.is_empty(), "no script or test cites these rules: {untested:?}");
}

/// The table of rights ends the page in both languages. `UPDATE_GOLDENFILES=1` writes it.
#[test]
fn the_table_of_rights_is_up_to_date() {
    const MARKER: &str = "<!-- scripts/golden.sh writes the rest of this page. -->\n";

    let rights = rights::Rights::find();
    for (page, table) in
        [("docs/rules/rights.md", rights.in_english()), ("docs/zh/rules/rights.md", rights.in_chinese())]
    {
        let path = in_workspace(page);
        let text = read(&path);
        let (by_hand, generated) = text.split_once(MARKER).expect("the marker before the table");
        if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
            fs::write(&path, format!("{by_hand}{MARKER}\n{table}")).expect("the page can be written");
            continue;
        }
        let first_difference = generated.trim().lines().zip(table.lines()).find(|(old, new)| old != new);
        assert!(generated.trim() == table.trim(), "{page}: run scripts/golden.sh: {first_difference:?}");
    }
}
