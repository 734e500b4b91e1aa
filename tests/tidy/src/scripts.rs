//! Checks that each executable script answers `--help` and `-h` with its usage, before it does anything else.

use crate::{read, root};
use std::process::Command;

/// The executable scripts whose first line names this interpreter, each with its text.
fn scripts(interpreter: &str) -> Vec<(String, String)> {
    let mut git = Command::new("git");
    // The package manager runs the hooks in scripts/package, on machines without this repository.
    git.args(["ls-files", "--stage", "--", ".ci", "scripts", "tests", ":!scripts/package/"]);
    let listed = String::from_utf8(git.current_dir(root()).output().expect("git runs").stdout).expect("text");
    let found: Vec<(String, String)> = listed
        .lines()
        .filter_map(|line| line.strip_prefix("100755 ")?.split_once('\t'))
        .map(|(_, path)| (path.to_owned(), read(&root().join(path))))
        .filter(|(_, text)| text.lines().next().is_some_and(|first| first.ends_with(interpreter)))
        .collect();
    assert!(found.len() > 5, "only {} scripts for {interpreter} were found", found.len());
    found
}

/// Fails unless the script prints this line for both flags, and succeeds.
fn assert_help_has(script: &str, line: &str) {
    // argparse breaks the lines anew.
    let without_spaces = |text: &str| text.split_whitespace().collect::<String>();
    for flag in ["--help", "-h"] {
        let output = Command::new(root().join(script)).arg(flag).output().expect("the script runs");
        let printed = String::from_utf8_lossy(&output.stdout);
        let errors = String::from_utf8_lossy(&output.stderr);
        let has_line = without_spaces(&printed).contains(&without_spaces(line));
        assert!(output.status.success() && has_line, "{script} {flag}:\n{printed}{errors}");
    }
}

#[test]
fn shell_scripts_answer_help_first() {
    for (script, text) in scripts("sh") {
        // This comes first, because a script that ignores the flag may run for hours.
        let first_command = text.lines().find(|line| !line.starts_with('#') && !line.starts_with("set -"));
        let sources_help =
            first_command.is_some_and(|line| line.starts_with(". ") && line.contains("/help.sh"));
        assert!(sources_help, "{script} must source scripts/help.sh right after its `set`");
        let comment = text.lines().nth(1).and_then(|line| line.strip_prefix("# "));
        assert_help_has(&script, comment.unwrap_or_else(|| panic!("{script} must begin with a comment")));
    }
}

#[test]
fn python_scripts_answer_help_first() {
    // README's command for all tests needs no Python. The module tomllib has come with 3.11.
    let probe = Command::new("python3").args(["-c", "import tomllib"]).output();
    let has_python = probe.is_ok_and(|output| output.status.success());
    for (script, text) in scripts("python3") {
        assert!(text.contains(".parse_args()"), "{script} must read its arguments with argparse");
        let docstring = text.lines().nth(1).and_then(|line| line.strip_prefix("\"\"\""));
        let docstring = docstring.unwrap_or_else(|| panic!("{script} must begin with a docstring"));
        if has_python {
            assert_help_has(&script, docstring.trim_end_matches('"'));
        }
    }
}
