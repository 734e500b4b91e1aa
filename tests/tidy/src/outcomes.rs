//! Checks that every client knows every outcome of the API. `tests/clients/judge.py` checks what the clients
//! to copy make of each.

use crate::{files, read, root};
use std::path::{Path, PathBuf};

/// The outcomes of the OpenAPI document, each with its description. It also has those that only HTTP knows.
fn outcomes() -> Vec<(String, String)> {
    let document = read(&root().join("docs/openapi.json"));
    let list =
        document.lines().find(|line| line.contains("\\nOUTCOME_DONE: ")).expect("the list of outcomes");
    let entries = list.split("\\n").filter_map(|entry| entry.split_once(": "));
    let entries = entries.filter(|(name, _)| name.starts_with("OUTCOME_") && *name != "OUTCOME_UNSPECIFIED");
    entries.map(|(name, description)| (name.to_owned(), description.to_owned())).collect()
}

/// True if a file has an outcome's name in JSON, or in the generated Rust.
fn knows(file: &Path, outcome: &str) -> bool {
    let variant = outcome.trim_start_matches("OUTCOME_").replace('_', "");
    let text = read(file).to_uppercase();
    text.contains(outcome) || text.contains(&format!("PB::OUTCOME::{variant}"))
}

#[test]
fn every_client_knows_every_outcome() {
    let with_batches =
        ["client/rust/src/outcome.rs", "node/cli/src/cli/submit/results.rs", "client/web/desk/steps.js"]
            .map(|path| root().join(path));
    let mut without_batches: Vec<PathBuf> =
        ["cs", "java", "pas", "py", "sh"].iter().flat_map(|ending| files("client/other", ending)).collect();
    without_batches
        .extend(["tests/vectors/outcomes.json", "node/cli/src/bench/http.rs"].map(|path| root().join(path)));

    let outcomes = outcomes();
    assert!(outcomes.len() > 5, "the outcomes were not found: {outcomes:?}");
    let mut gaps = Vec::new();
    for (outcome, description) in outcomes {
        let single = without_batches.iter().filter(|_| !description.contains("Only in batches"));
        let ignorant = with_batches.iter().chain(single).filter(|file| !knows(file, &outcome));
        gaps.extend(ignorant.map(|file| format!("{}: {outcome}", file.display())));
    }
    assert!(gaps.is_empty(), "teach these clients the outcome, and give the step in CHANGELOG.md: {gaps:#?}");
}
