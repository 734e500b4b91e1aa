//! Errors, with the exit code and the next step.

use std::fmt;

/// The exit code of a failure. The numbers are those of `gongji`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Exit {
    /// The command, a setting or a procedure is wrong.
    Usage = 2,
    /// No node answers.
    Unreachable = 5,
    /// The certificate is not allowed to do this.
    NotAllowed = 7,
    /// The command has left something for the operator.
    Differs = 8,
    /// The tables do not fit the ledger, or the command does not fit their state.
    WrongState = 9,
    /// The database or the operating system reported an error.
    InputOutput = 10,
    /// A signal has stopped a command before its end.
    Interrupted = 130,
}

/// An error for the operator. It never names a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BridgeError {
    pub exit: Exit,
    pub what: String,
    /// The next thing to try. May be empty.
    pub next: String,
}

pub type Result<T> = std::result::Result<T, BridgeError>;

impl BridgeError {
    pub fn new(exit: Exit, what: impl fmt::Display) -> BridgeError {
        BridgeError { exit, what: masked(&what.to_string()), next: String::new() }
    }

    #[must_use]
    pub fn next(self, next: impl Into<String>) -> BridgeError {
        BridgeError { next: next.into(), ..self }
    }

    /// True if a later attempt may succeed without a change of the settings or the tables.
    pub fn is_transient(&self) -> bool {
        matches!(self.exit, Exit::Unreachable | Exit::InputOutput)
    }
}

impl fmt::Display for BridgeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.next.is_empty() {
            true => f.write_str(&self.what),
            false => write!(f, "{}\n  next: {}", self.what, self.next),
        }
    }
}

/// Hides everything that looks like a person's id or a certificate number. Databases quote values in their errors.
fn masked(text: &str) -> String {
    let is_part = |letter: char| letter.is_ascii_hexdigit() || letter == '-';
    let mask = |piece: &str| {
        let word = piece.trim_end_matches(|letter| !is_part(letter));
        let is_secret = word.len() >= 32 || (matches!(word.len(), 15 | 17 | 18) && !word.contains('-'));
        if is_secret { format!("***{}", &piece[word.len()..]) } else { piece.to_owned() }
    };
    text.split_inclusive(|letter| !is_part(letter)).map(mask).collect()
}

/// An error with its causes, in one line.
pub fn with_causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |error| error.source()).map(ToString::to_string) {
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}
