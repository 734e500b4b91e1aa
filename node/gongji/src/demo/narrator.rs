//! Prints the demo's messages, and counts its checks.

use indicatif::{ProgressBar, ProgressStyle};
use std::io::{self, IsTerminal};
use std::time::Duration;
use textwrap::core::display_width;

/// Tells the demo on stdout, and counts the checks that pass and fail.
#[derive(Debug, Default)]
pub struct Narrator {
    passed: usize,
    failed: Vec<String>,
}

impl Narrator {
    /// Prints lines in a box.
    pub fn boxed(&self, lines: &[String]) {
        let width = lines.iter().map(|line| display_width(line)).max().unwrap_or(0);
        println!("┌{}┐", "─".repeat(width + 2));
        for line in lines {
            println!("│ {line}{} │", " ".repeat(width - display_width(line)));
        }
        println!("└{}┘", "─".repeat(width + 2));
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
            self.failed.push(what.to_owned());
        }
    }

    /// The number of checks that held.
    pub fn passed(&self) -> usize {
        self.passed
    }

    /// The checks that failed.
    pub fn failed(&self) -> &[String] {
        &self.failed
    }
}

/// A progress bar on a terminal. Elsewhere, it prints one line a second.
#[derive(Debug)]
pub struct Progress {
    bar: Option<ProgressBar>,
    /// The last second for which a line was printed.
    last_printed_second: u64,
}

impl Progress {
    /// A bar for something that takes `length`.
    pub fn new(duration: Duration) -> Progress {
        let style = ProgressStyle::with_template("  {bar:40} {msg}").expect("the template is well-formed");
        let is_terminal = io::stderr().is_terminal();
        let bar = is_terminal.then(|| ProgressBar::new(duration.as_millis() as u64).with_style(style));
        Progress { bar, last_printed_second: 0 }
    }

    /// Moves the progress bar.
    pub fn update(&mut self, elapsed: Duration, message: String) {
        match &self.bar {
            Some(bar) => {
                bar.set_position(elapsed.as_millis() as u64);
                bar.set_message(message);
            }
            None if elapsed.as_secs() > self.last_printed_second => {
                self.last_printed_second = elapsed.as_secs();
                println!("  {:4.1} s  {message}", elapsed.as_secs_f64());
            }
            None => {}
        }
    }

    /// Prints a line above the bar.
    pub fn line(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.suspend(|| println!("  {text}")),
            None => println!("  {text}"),
        }
    }

    /// Removes the bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
