//! The list of everything that programs and people outside this project rely on: one file for each
//! surface in `lists/`, one name a line.
//!
//! The tests of a surface say which names it has. CONTRIBUTING.md tells how a name is added or withdrawn.

mod command_line;

pub use command_line::command_line;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// Compares the names of a surface with its list. With `UPDATE_GOLDENFILES=1`, new names are added to
/// the list.
///
/// # Panics
/// A listed name is gone, or a name is not listed.
pub fn check(surface: &str, names: impl IntoIterator<Item = String>) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = folder.join(format!("lists/{surface}.txt"));
    let lines = |text: String| text.lines().map(str::to_owned).collect::<BTreeSet<String>>();
    let names: BTreeSet<String> = names.into_iter().collect();
    let listed = lines(fs::read_to_string(&path).unwrap_or_default());
    let missing: Vec<&String> = listed.difference(&names).collect();
    assert!(
        missing.is_empty(),
        "programs of others rely on these names, which are gone or changed: {missing:#?}\n\
         If users gain by that, give the step in CHANGELOG.md, and delete them from lists/{surface}.txt."
    );
    let new: Vec<&String> = names.difference(&listed).collect();
    if env::var_os("UPDATE_GOLDENFILES").is_some() && !new.is_empty() {
        let all: Vec<&str> = listed.union(&names).map(String::as_str).collect();
        fs::write(&path, all.join("\n") + "\n").expect("the list is writable");
        return;
    }
    assert!(
        new.is_empty(),
        "these names are new in {surface}, and programs will rely on them: {new:#?}\n\
         If you mean them, UPDATE_GOLDENFILES=1 cargo test --workspace are_published -- --include-ignored lists them."
    );
}

/// Cargo, for a test that must build something. It gets none of the variables that cargo has set for the
/// test: build scripts watch them, so both this cargo and the next one would compile their libraries again.
pub fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for (name, _) in env::vars_os() {
        let test_prefixes = ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "OUT_DIR"];
        if test_prefixes.iter().any(|start| name.to_string_lossy().starts_with(start)) {
            cargo.env_remove(name);
        }
    }
    cargo
}
