//! The errors of a backup, by what can be done about them.

use crate::connect::{Connection, status_error};
use crate::fault::from_fault;
use node::host::fault::Fault;
use program::{CliError, Exit};
use proto::v1::Reason;
use std::path::PathBuf;
use tonic::Status;

/// The reason for which a backup or an archive was not stored.
#[derive(Clone, Debug)]
pub enum Error {
    /// A node does not answer, lags, or refuses. Another node may succeed.
    Node(CliError),
    /// A node has compacted the wanted log entries. If all nodes have, archiving can only resume after a new
    /// backup.
    LogCompacted(CliError),
    /// A node lacks entries that the folder has. Unless it only lags, the histories have diverged: stop.
    OtherHistory(CliError),
    /// The folder has no backup that the log could continue.
    NoBackup(PathBuf),
    /// A backup or an archive is damaged, or cannot be read.
    Fault(Fault),
    /// Any other error. It needs an operator.
    Other(CliError),
}

impl Error {
    /// The error for a status that a node has returned.
    pub(crate) fn from_status(status: &Status, node: &Connection) -> Error {
        let error = status_error(status, &node.address, "backup");
        match proto::status::reason_of(status) {
            Some(Reason::IndexCompacted) => Error::LogCompacted(error),
            Some(Reason::IndexInFuture) => Error::other_history(
                node,
                tr!("its log has another entry in the place of the last archived one"),
            ),
            _ => Error::Node(error),
        }
    }

    pub(crate) fn other_history(node: &Connection, cause: String) -> Error {
        let message = tr!("the node at {address} lacks log entries that the backups have", node.address);
        Error::OtherHistory(CliError::new(Exit::Differs, message).because(cause).next(tr!(
            "gongji status; if the disk of the only voter was reverted, stop all nodes, and restore from this folder: docs/operator/restore.md"
        )))
    }

    pub(crate) fn no_answer(node: &Connection) -> Error {
        let address = &node.address;
        let error =
            CliError::new(Exit::Unreachable, tr!("backup at {address}: the node no longer answers", address));
        Error::Node(error.next(format!("gongji status --addr {address}")))
    }

    /// The first line of the error, for a warning.
    pub(crate) fn summary(&self) -> String {
        CliError::from(self.clone()).what
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Error {
        Error::Fault(fault)
    }
}

impl From<CliError> for Error {
    fn from(error: CliError) -> Error {
        Error::Other(error)
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> CliError {
        match error {
            Error::Node(error) | Error::OtherHistory(error) | Error::Other(error) => error,
            Error::LogCompacted(error) => CliError { exit: Exit::NotFound.code(), ..error }
                .next(tr!("gongji backup save into the same folder: the archive goes on behind that backup")),
            Error::NoBackup(folder) => {
                CliError::new(Exit::NotFound, tr!("there is no backup in {place}", folder.display()))
            }
            Error::Fault(fault) => from_fault(fault),
        }
    }
}
