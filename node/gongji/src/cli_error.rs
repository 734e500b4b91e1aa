//! Errors and exit codes of the program.
//!
//! An error tells the user which step failed, the reason, and one command to try next.

pub use node::wire::json::nearest;

use crate::language::relayed::{CONNECTION, FAULT, FIELD, ISSUE, STATUS, fixed};
use crate::language::{chinese, hint, is_chinese};
use node::platform::cause::Cause;
use node::platform::fault::Fault;
use node::platform::fault::hex;
use proto::v1::Reason;
use std::fmt;
use std::path::Path;
use tonic::Code;

/// The exit code of the process. Scripts rely on these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(clap::ValueEnum))]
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

/// The exit code for the reason in a status.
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
        CliError::new(exit, describe_client_error(&error)).next(next)
    }
}

/// An error of the SDK in the language of the user.
pub fn describe_client_error(error: &client::Error) -> String {
    let translated = || {
        Some(match error {
            client::Error::Malformed { field, problem } => format!("{field} {}", FIELD.within(problem)?),
            client::Error::Absent { message } | client::Error::Rejected { message, .. } => {
                STATUS.within(message)?
            }
            client::Error::NotSent { cause } => tr!("not sent: {cause}", STATUS.within(cause)?),
            client::Error::NoAnswer { cause } => tr!("no answer in time: {cause}", STATUS.within(cause)?),
            client::Error::Compacted { wanted, oldest } if is_chinese() => tr!(
                "the node no longer has index {wanted}; the oldest index that can be watched is {oldest}",
                wanted,
                oldest
            ),
            client::Error::Certificates { folder, problem } => {
                tr!(
                    "the certificates in {} cannot be used: {problem}",
                    folder.display(),
                    CONNECTION.within(problem)?
                )
            }
            client::Error::Address { address, cause } => {
                tr!("the address {address:?} cannot be used: {cause}", address, STATUS.within(cause)?)
            }
            _ => return None,
        })
    };
    translated().unwrap_or_else(|| error.to_string())
}

/// The next step for a cause, in the language of the user.
pub fn next_step(cause: Cause, place: &Path) -> String {
    Cause { hint: chinese(cause.hint).unwrap_or(cause.hint), ..cause }.hint_for(place)
}

/// A fault in Chinese, without its next step. None if a part of it would stay English.
fn translated(fault: &Fault) -> Option<String> {
    Some(match fault {
        _ if !is_chinese() => return None,
        Fault::Io { step, path, source } => {
            tr!(
                "{step} failed at {}: {source}",
                FAULT.within(step)?,
                path.display(),
                FAULT.within(&source.to_string())?
            )
        }
        Fault::Corrupt { place, what, .. } => {
            tr!("damaged data in {place}: {what}", place, FAULT.within(what)?)
        }
        Fault::WrongDirectory { path, what, .. } => {
            tr!("{} is not this node's data directory: {what}", path.display(), FAULT.within(what)?)
        }
        Fault::InUse { path } => tr!("{} is in use by another process", path.display()),
        Fault::Diverged { index, ours, theirs } => {
            tr!(
                "state differs at index {index}: ours {}, theirs {}",
                index,
                hex(&ours[..8]),
                hex(&theirs[..8])
            )
        }
        Fault::Overruled { index } => tr!(
            "log entry {index} was committed and applied here, and the cluster now has another one in its place: \
             acknowledged payments may be missing from the other nodes",
            index
        ),
        Fault::Listen { whom, address, source } => {
            tr!(
                "listen for {whom} at {address} failed: {source}",
                whom,
                address,
                FAULT.within(&source.to_string())?
            )
        }
        // The reason may be another fault.
        Fault::Stopped { reason } => {
            tr!("the node stopped: {reason}", FAULT.within(reason.split("; next: ").next()?)?)
        }
        Fault::Config { what, .. } => FAULT.within(what)?,
        Fault::Outdated { .. } => return None,
    })
}

impl From<Fault> for CliError {
    fn from(fault: Fault) -> CliError {
        let text = fault.to_string();
        let (what, next) = text.split_once("; next: ").unwrap_or((&text, ""));
        let what = translated(&fault).unwrap_or_else(|| what.to_owned());
        CliError { exit: fault.exit_code(), what, why: Vec::new(), next: FAULT.translate(next) }
    }
}

impl From<node::trust::issue::IssueError> for CliError {
    fn from(failed: node::trust::issue::IssueError) -> CliError {
        CliError::new(Exit::InputOutput, ISSUE.translate(&failed.to_string()))
    }
}

impl From<testbed::Error> for CliError {
    fn from(error: testbed::Error) -> CliError {
        let text = error.to_string();
        let (what, why) = text.split_once('\n').unwrap_or((&text, ""));
        let (exit, next) = match error {
            testbed::Error::Client(error) => return error.into(),
            testbed::Error::Certificates(_) => {
                (Exit::InputOutput, tr!("--dir with a directory that you may write"))
            }
            testbed::Error::NotStarted { .. } => {
                (Exit::Unreachable, tr!("--dir with a directory on a disk that has room"))
            }
            testbed::Error::NotDone(_) => (Exit::Refused, "gongji status".into()),
            testbed::Error::NotFormed(_) | testbed::Error::Timeout { .. } => {
                (Exit::Unreachable, tr!("the same command on a quieter machine"))
            }
        };
        CliError::new(exit, what).because(why).next(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_says_what_why_and_what_next() {
        let problem = CliError::usage("raft.heartbeat: \"fast\" is no duration")
            .because("node.toml line 3")
            .next("write 250ms");
        assert_eq!(
            problem.to_string(),
            "error: raft.heartbeat: \"fast\" is no duration\n  node.toml line 3\n  try: write 250ms"
        );
        assert_eq!(problem.exit, 2);
    }

    #[test]
    fn a_fault_is_told_with_its_next_command_and_exit_code() {
        let problem = CliError::from(Fault::InUse { path: "/d".into() });
        assert_eq!(problem.what, "/d is in use by another process");
        assert!(problem.next.starts_with("fuser") && problem.exit == 9, "{problem:?}");
    }

    #[test]
    fn errors_of_libraries_are_told_in_chinese_with_their_values_as_they_are() {
        let folder = || std::path::PathBuf::from("it is empty: no leader");
        let certificates =
            |problem: &str| client::Error::Certificates { folder: folder(), problem: problem.into() };
        let full = Fault::io("write file", &folder(), std::io::Error::from_raw_os_error(28));
        let said = crate::language::in_chinese(|| {
            [
                describe_client_error(&certificates("a.crt: it holds no certificate")),
                CliError::from(full).what,
            ]
        });
        assert_eq!(said[0], "it is empty: no leader 中的证书无法使用：a.crt：其中没有证书");
        assert_eq!(said[1], "写入文件 失败（it is empty: no leader）：设备上没有空间");
        let unknown = certificates("something new went wrong");
        assert_eq!(crate::language::in_chinese(|| describe_client_error(&unknown)), unknown.to_string());
    }
}
