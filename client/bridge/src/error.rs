//! Errors, with the exit code and the next step.
//!
//! The same error may end a command, or be logged and retried. It therefore keeps its texts in both
//! languages, and becomes a [`CliError`] only when it is shown.

use program::CliError;
use program::i18n::{in_english, translate};
use program::mask::replace_secrets;
use proto::{Text, text};
use std::fmt;

/// The exit codes of the bridge. The numbers are those of `gongji`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Exit {
    /// The command, a setting or a procedure is wrong.
    Usage = 2,
    /// No node answers.
    Unreachable = 5,
    /// The certificate or the user is not allowed to do this.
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

/// An error for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BridgeError {
    pub exit: Exit,
    what: Text,
    why: Vec<Text>,
    /// The next thing to try. May be empty.
    next: Text,
}

pub type Result<T> = std::result::Result<T, BridgeError>;

impl BridgeError {
    pub fn new(exit: Exit, what: impl Into<Text>) -> BridgeError {
        BridgeError { exit, what: what.into(), why: Vec::new(), next: Text::default() }
    }

    /// Adds an error of the operating system as a reason.
    #[must_use]
    pub fn because(mut self, error: std::io::Error) -> BridgeError {
        self.why.push(error.to_string().into());
        self
    }

    /// Makes this error the reason why a larger step has failed.
    #[must_use]
    pub fn context(mut self, what: Text) -> BridgeError {
        self.why.insert(0, std::mem::replace(&mut self.what, what));
        self
    }

    #[must_use]
    pub fn next(self, next: impl Into<Text>) -> BridgeError {
        BridgeError { next: next.into(), ..self }
    }

    /// True if a later attempt may succeed without a change of the settings or the tables.
    pub fn is_transient(&self) -> bool {
        matches!(self.exit, Exit::Unreachable | Exit::InputOutput)
    }

    /// The error in the language of the user. It never names a person.
    pub fn for_user(&self) -> CliError {
        let error = CliError {
            exit: self.exit as u8,
            what: mask(&translate(&self.what)),
            why: Vec::new(),
            next: translate(&self.next),
        };
        self.why.iter().fold(error, |error, why| error.because(mask(&translate(why))))
    }

    /// The error in English. It never names a person.
    pub fn for_log(&self) -> CliError {
        in_english(|| self.for_user())
    }
}

impl fmt::Display for BridgeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.for_user().fmt(f)
    }
}

/// The error for a value that only a later version of the software can have written.
pub fn unreadable(what: Text) -> BridgeError {
    BridgeError::new(Exit::WrongState, text!("this version cannot read {what}", what))
        .next(text!("upgrade gongji-bridge"))
}

/// Hides everything that looks like a person's id or an identity number, because databases quote values in
/// their errors.
pub fn mask(text: &impl fmt::Display) -> String {
    replace_secrets(&text.to_string(), |_| "***".into())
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
