//! Errors and exit codes of the programs.
//!
//! An error tells the user which step failed, the reason, and one command to try next.

use crate::i18n::{fixed, hint, translate};
use crate::tr;
use proto::v1::Reason;
use std::fmt;
use tonic::Code;

/// The exit code of the process. Scripts rely on these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Exit {
    /// Everything was done.
    Done = 0,
    /// The program has a bug.
    Bug = 1,
    /// The command, a file or a setting is wrong.
    Usage = 2,
    /// A rule of the ledger refused a transaction.
    Refused = 3,
    /// The record does not exist.
    NotFound = 4,
    /// No node answers, or the cluster has no leader. Nothing was done, so it is safe to try again.
    Unreachable = 5,
    /// The request may have been done or not. Send it again with the same request id.
    Unknown = 6,
    /// The caller is not allowed to do this.
    NotAllowed = 7,
    /// A check failed.
    Differs = 8,
    /// The node belongs to another cluster, is another node, or is in the wrong state.
    WrongCluster = 9,
    /// The operating system reported an error.
    InputOutput = 10,
    /// The user pressed Ctrl-C.
    Interrupted = 130,
}

impl Exit {
    /// The exit code as a number.
    pub fn code(self) -> u8 {
        self as u8
    }
}

/// An error for the user of the program, in the user's language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CliError {
    /// The exit code of the process.
    pub exit: u8,
    /// The step that failed, and its place. One line.
    pub what: String,
    /// The reasons, one per line.
    pub why: Vec<String>,
    /// The next thing to try, such as a command. May be empty.
    pub next: String,
}

impl CliError {
    /// Creates an error with an exit code.
    pub fn new(exit: Exit, what: impl Into<String>) -> CliError {
        CliError { exit: exit.code(), what: what.into(), why: Vec::new(), next: String::new() }
    }

    /// Creates the error for a wrong command, file or setting.
    pub fn usage(what: impl Into<String>) -> CliError {
        CliError::new(Exit::Usage, what)
    }

    /// Adds a reason. A fixed text of a library, such as an error of the operating system, is translated.
    #[must_use]
    pub fn because(mut self, why: impl fmt::Display) -> CliError {
        self.why.extend(why.to_string().lines().map(|line| fixed(line).to_owned()));
        self
    }

    /// Adds the next thing to try.
    #[must_use]
    pub fn next(mut self, next: impl Into<String>) -> CliError {
        self.next = next.into();
        self
    }

    /// The step and its reasons in one line, for the log.
    pub fn summary(&self) -> String {
        self.why.iter().fold(self.what.clone(), |summary, why| format!("{summary}: {why}"))
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&tr!("error: {}", self.what))?;
        for line in &self.why {
            write!(f, "\n  {line}")?;
        }
        if !self.next.is_empty() {
            write!(f, "\n  {}", tr!("try: {}", self.next))?;
        }
        Ok(())
    }
}

impl std::error::Error for CliError {}

/// The exit code for a gRPC status with this reason and code.
pub fn exit_of(reason: Reason, code: Code) -> Exit {
    match reason {
        Reason::WrongCluster
        | Reason::WrongNode
        | Reason::NotFormed
        | Reason::AlreadyFormed
        | Reason::NodeRemoved => return Exit::WrongCluster,
        Reason::OutcomeUnknown => return Exit::Unknown,
        Reason::AnswerLate => return Exit::Unreachable,
        _ => {}
    }
    match code {
        Code::Ok => Exit::Done,
        Code::InvalidArgument | Code::OutOfRange => Exit::Usage,
        Code::NotFound => Exit::NotFound,
        Code::DeadlineExceeded => Exit::Unknown,
        Code::PermissionDenied | Code::Unauthenticated => Exit::NotAllowed,
        Code::FailedPrecondition | Code::AlreadyExists | Code::Aborted => Exit::Refused,
        Code::DataLoss => Exit::Differs,
        Code::Unimplemented => Exit::WrongCluster,
        Code::Unavailable | Code::ResourceExhausted | Code::Cancelled | Code::Unknown | Code::Internal => {
            Exit::Unreachable
        }
    }
}

impl From<client::Error> for CliError {
    fn from(error: client::Error) -> CliError {
        let exit = match &error {
            client::Error::Malformed { .. } | client::Error::Address { .. } => Exit::Usage,
            client::Error::Absent { .. } => Exit::NotFound,
            client::Error::Rejected { code, reason, .. } => exit_of(reason.unwrap_or_default(), *code),
            _ => Exit::Unreachable,
        };
        let next = match &error {
            client::Error::Rejected { reason: Some(reason), .. } => hint(*reason),
            _ => "gongji status",
        };
        CliError::new(exit, translate(&error.text())).next(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::in_chinese;
    use proto::text;

    #[test]
    fn an_error_says_what_why_and_what_next() {
        let error = CliError::usage("raft.heartbeat: \"fast\" is no duration")
            .because("node.toml line 3")
            .next("write 250ms");
        assert_eq!(
            error.to_string(),
            "error: raft.heartbeat: \"fast\" is no duration\n  node.toml line 3\n  try: write 250ms"
        );
        assert_eq!(error.summary(), "raft.heartbeat: \"fast\" is no duration: node.toml line 3");
        assert_eq!(error.exit, 2);
    }

    #[test]
    fn an_error_of_the_sdk_is_translated_with_its_values_as_they_are() {
        let unusable = |cause| client::Error::Address { address: "it is empty".into(), cause };
        let known = unusable(text!("{}: {}", "a.crt", text!("it holds no certificate")));
        assert_eq!(
            in_chinese(|| CliError::from(known).what),
            "地址 \"it is empty\" 无法使用：a.crt：其中没有证书"
        );
        let unknown = unusable("something new went wrong".into());
        assert_eq!(in_chinese(|| CliError::from(unknown.clone()).what), unknown.to_string());
    }
}
