//! The reasons why a folder of certificates cannot be used.

use super::lists::BAD_ALGORITHM_MESSAGE;
use proto::{Text, text};
use std::io;
use std::ops::Deref;
use std::path::PathBuf;

/// The reason why a folder of certificates cannot be used. It reads like its text.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct FolderProblem {
    /// What the holder has to mend.
    pub kind: ProblemKind,
    /// The description, which names the file.
    pub text: Text,
}

/// What is wrong in a folder of certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProblemKind {
    /// Every user of the machine can read this private key.
    ExposedKey(PathBuf),
    /// `ca.crt` is missing, damaged or unreadable.
    Authority,
    /// This user may not read the folder, or a file in it.
    PermissionDenied,
    /// There is no certificate with its key.
    NoCertificate,
    /// A revocation list is signed with an algorithm that is not accepted.
    ListAlgorithm,
    /// A private key is damaged, or has a password.
    DamagedKey,
    /// A private key belongs to another certificate.
    KeyMismatch,
    /// Anything else, such as a damaged certificate.
    Other,
}

impl FolderProblem {
    pub(super) fn new(kind: ProblemKind, text: impl Into<Text>) -> FolderProblem {
        FolderProblem { kind, text: text.into() }
    }

    /// The problem of a revocation list, from one of the messages in `lists`.
    pub(super) fn of_list(message: &'static str) -> FolderProblem {
        let kind =
            if message == BAD_ALGORITHM_MESSAGE { ProblemKind::ListAlgorithm } else { ProblemKind::Other };
        FolderProblem::new(kind, message)
    }

    /// Names the file that has the problem.
    pub(super) fn in_file(self, name: &str) -> FolderProblem {
        let kind = match self.kind {
            _ if name == "ca.crt" => ProblemKind::Authority,
            ProblemKind::Other if name.ends_with(".key") => ProblemKind::DamagedKey,
            kind => kind,
        };
        FolderProblem::new(kind, text!("{}: {}", name, self.text))
    }
}

impl From<Text> for FolderProblem {
    fn from(text: Text) -> FolderProblem {
        FolderProblem::new(ProblemKind::Other, text)
    }
}

impl From<io::Error> for FolderProblem {
    fn from(error: io::Error) -> FolderProblem {
        let is_denied = error.kind() == io::ErrorKind::PermissionDenied;
        let kind = if is_denied { ProblemKind::PermissionDenied } else { ProblemKind::Other };
        FolderProblem::new(kind, error.to_string())
    }
}

impl Deref for FolderProblem {
    type Target = Text;

    fn deref(&self) -> &Text {
        &self.text
    }
}
