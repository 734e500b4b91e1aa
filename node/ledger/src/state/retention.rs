//! The money that an account retains, because the refund that gave it back may be undone (rules
//! `retention-time` and `retention-unanswered`).
//!
//! A retention moves no money. It only lowers the part of a balance or a quota that may be taken.

use super::{RefundNo, RelationNo};
use crate::limits::MAX_RETENTION_MS;
use crate::money::Fen;
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// One part of a refund that is retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// The refund.
    pub refund: RefundNo,
    /// The relation that had paid the part, or none for the own account.
    pub relation: Option<RelationNo>,
    /// The money that went to the quota, and has not returned to the donor since. It may have been spent
    /// again.
    pub in_quota: Fen,
    /// The rest of the part, which went to the available balance.
    pub in_account: Fen,
    /// The moment at which the retention ends.
    pub until: Stamp,
    /// True while the refund belongs to a cancellation that the platform has neither confirmed nor refused.
    pub unanswered: bool,
}

impl Retention {
    /// True until its end, whether or not a tick has removed it since (rule `time-expiry`).
    pub(crate) fn is_in_force(&self, now: Stamp) -> bool {
        now < self.until && !exceeds_max_duration(self.until, now)
    }
}

/// True if a retention ends later than the maximum duration allows, because ledger time was set back. It then
/// counts as ended.
pub(crate) fn exceeds_max_duration(until: Stamp, now: Stamp) -> bool {
    until > now.plus_ms(MAX_RETENTION_MS)
}
