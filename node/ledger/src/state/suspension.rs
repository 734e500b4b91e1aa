//! The record of a suspension, which persons, accounts and institutions share.

use crate::codec;
use crate::command::{Caller, SuspensionReason};
use crate::id::FileNumber;
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// The suspension of a person or an institution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    /// The reason.
    pub reason: SuspensionReason,
    /// The file number of the decision.
    pub file: FileNumber,
    /// The moment at which it began.
    pub since: Stamp,
    /// The national agency, province or area that imposed it, from `level::SUSPENSION_BLOCKS_MONEY` on (rule
    /// `suspension-authority`).
    #[serde(with = "codec::later")]
    pub by: Option<Caller>,
}
