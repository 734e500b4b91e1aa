//! Converts the errors of the node's libraries to errors for the user. [`CliError`] itself is shared with the
//! bridge, which does not know these libraries, so the conversions are functions.

pub use crate::fault::{OfflineError, from_fault};
pub use program::{CliError, Exit, exit_of};

use node::trust::issue::IssueError;
use program::i18n::translate;

/// The error for a certificate that cannot be requested, issued or revoked.
pub fn from_issue_error(error: IssueError) -> CliError {
    CliError::new(Exit::InputOutput, translate(&error.0))
}

/// The error for a cluster of `gongji demo` or `gongji bench`.
pub fn from_testbed(error: testbed::Error) -> CliError {
    let text = error.to_string();
    // The last lines of a node's log may follow the first line.
    let (what, why) = text.split_once('\n').unwrap_or((&text, ""));
    let with_exit = |exit| CliError::new(exit, what).because(why);
    match error {
        testbed::Error::Client(error) => error.into(),
        testbed::Error::Certificates(_) => {
            with_exit(Exit::InputOutput).next(tr!("--dir with a directory that you may write"))
        }
        testbed::Error::NotStarted { .. } => {
            with_exit(Exit::Unreachable).next(tr!("--dir with a directory on a disk that has room"))
        }
        testbed::Error::NotDone(_) => with_exit(Exit::Refused).next("gongji status"),
        testbed::Error::NotFormed(_) | testbed::Error::Timeout { .. } => {
            with_exit(Exit::Unreachable).next(tr!("the same command on a quieter machine"))
        }
    }
}
