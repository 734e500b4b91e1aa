//! The list of everything that programs and people outside this project rely on: one file for each
//! surface in `lists/`, one name a line. It only grows.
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
/// A listed name is gone and was not withdrawn, or a name is not listed.
pub fn check(surface: &str, names: impl IntoIterator<Item = String>) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = folder.join(format!("lists/{surface}.txt"));
    let lines = |text: String| text.lines().map(str::to_owned).collect::<BTreeSet<String>>();
    let names: BTreeSet<String> = names.into_iter().collect();
    let listed = lines(fs::read_to_string(&path).unwrap_or_default());
    let withdrawn = fs::read_to_string(folder.join("withdrawn.txt")).expect("the withdrawn names");
    let missing = missing_names(surface, &names, &listed, &withdrawn);
    assert!(
        missing.is_empty(),
        "programs of others rely on these names, which are gone or changed: {missing:#?}\n\
         Keep each beside its successor. If that is impossible, withdraw it: add the line\n  \
         {surface}: NAME # REASON\nto tests/published/withdrawn.txt. See \"Published names\" in CONTRIBUTING.md."
    );
    let new: Vec<&String> = names.difference(&listed).collect();
    if env::var_os("UPDATE_GOLDENFILES").is_some() && !new.is_empty() {
        let all: Vec<&str> = listed.union(&names).map(String::as_str).collect();
        fs::write(&path, all.join("\n") + "\n").expect("the list is writable");
        return;
    }
    assert!(
        new.is_empty(),
        "these names are new in {surface}, and nobody may ever lose them again: {new:#?}\n\
         If you mean them, UPDATE_GOLDENFILES=1 cargo test --workspace are_published -- --include-ignored lists them."
    );
}

/// Cargo, for a test that must build something. It gets none of the variables that cargo has set for the test: build
/// scripts watch them, so both this cargo and the next one would compile their libraries again.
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

/// The listed names that a surface has no more, without those that were withdrawn for a reason.
fn missing_names<'a>(
    surface: &str,
    names: &'a BTreeSet<String>,
    listed: &'a BTreeSet<String>,
    withdrawn: &str,
) -> Vec<&'a String> {
    let is_withdrawn = |name: &str| {
        withdrawn.lines().filter_map(|line| line.strip_prefix(surface)?.strip_prefix(": ")).any(|line| {
            line.strip_prefix(name)
                .and_then(|rest| rest.strip_prefix(" # "))
                .is_some_and(|reason| reason.len() > 9)
        })
    };
    listed.difference(names).filter(|name| !is_withdrawn(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_goes_only_with_a_reason() {
        let set = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<String>>();
        let names = set(&["a", "new"]);
        let listed = set(&["a", "b", "b c"]);
        let left = |withdrawn: &str| missing_names("http", &names, &listed, withdrawn).len();
        assert_eq!(left(""), 2);
        assert_eq!(left("http: b # nobody has sent it since 2027\n"), 1);
        for other in
            ["http: b", "http: b # ", "grpc: b # nobody has sent it", "http: b c d # nobody has sent it"]
        {
            assert_eq!(left(other), 2, "{other}");
        }
    }
}
