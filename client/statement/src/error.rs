//! What can go wrong while a month is read from the nodes.

use program::CliError;
use std::fmt::Display;

/// The reason why there is no statement.
#[derive(Clone, Debug)]
pub enum BuildError {
    /// The month is not closed.
    Open,
    /// The month is being closed.
    Closing,
    /// The nodes have not answered, or have refused.
    Node(client::Error),
    /// A response is malformed. The text says why.
    Invalid(String),
    /// A file cannot be written.
    File(CliError),
}

impl From<client::Error> for BuildError {
    fn from(error: client::Error) -> BuildError {
        BuildError::Node(error)
    }
}

impl From<CliError> for BuildError {
    fn from(error: CliError) -> BuildError {
        BuildError::File(error)
    }
}

pub(crate) fn invalid(cause: impl Display) -> BuildError {
    BuildError::Invalid(cause.to_string())
}
