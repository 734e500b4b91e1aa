//! What programs and gateways have reported about a restore.

use super::Moment;
use crate::id::Reference;
use crate::stamp::{Day, Stamp};
use serde::{Deserialize, Serialize};

/// The last report of a program that repeats its work after a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramReport {
    /// The time of the restore that it is about.
    pub restored_at: Option<Stamp>,
    /// The ledger time of the report.
    pub at: Stamp,
}

/// The last reconciliation of an institution's totals with the platform's, for one day and one value of
/// `classes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SumsReport {
    /// The day, by the platform's books.
    pub day: Day,
    /// The classes of the sums.
    pub classes: Reference,
    /// True if they agree.
    pub agree: bool,
    /// The log position and the time of the report.
    pub moment: Moment,
}
