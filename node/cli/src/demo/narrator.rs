//! Prints the demo's messages, and counts its checks.

use crate::cli_error::Exit;
use indicatif::{ProgressBar, ProgressStyle};
use std::time::Duration;
use textwrap::core::display_width;

/// Prints the demo's output, and counts the checks that pass and fail.
#[derive(Debug, Default)]
pub struct Narrator {
    passed: usize,
    failed: usize,
}

impl Narrator {
    /// Prints a line in a box.
    pub fn print_boxed(&self, line: &str) {
        let edge = "─".repeat(display_width(line) + 4);
        println!("\n┌{edge}┐\n│  {line}  │\n└{edge}┘");
    }

    /// Prints the heading of a section.
    pub fn heading(&self, text: &str) {
        println!("\n{text}");
    }

    /// Prints an indented text.
    pub fn line(&self, text: impl AsRef<str>) {
        for line in text.as_ref().lines() {
            println!("  {line}");
        }
    }

    /// Prints and counts a check. A failed one also shows what was observed.
    pub fn check(&mut self, what: &str, holds: bool, observed: impl AsRef<str>) {
        if holds {
            self.passed += 1;
            self.line(format!("✓ {what}"));
        } else {
            println!("  ✗ {what}: {}", observed.as_ref());
            self.failed += 1;
        }
    }

    /// Says whether all checks have held, and returns the exit code.
    pub fn verdict(&self) -> Exit {
        if self.failed == 0 {
            self.heading(&tr!("All {} checks held.", self.passed));
            return Exit::Done;
        }
        self.heading(&tr!("{} checks did not hold:", self.failed));
        Exit::Differs
    }
}

/// A progress bar for something that takes a while. Only a terminal shows it.
pub fn progress_bar(duration: Duration) -> ProgressBar {
    let style = ProgressStyle::with_template("  {bar:40} {msg}").expect("the template is well-formed");
    ProgressBar::new(duration.as_millis() as u64).with_style(style)
}
