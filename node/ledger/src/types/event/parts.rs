//! The values that occur only in events.

use crate::id::{Province, RelationId};
use crate::money::{Fen, Sum};
use crate::types::refusal::Refusal;
use serde::{Deserialize, Serialize};

/// The reason for which a relation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum ReleaseCause {
    /// The donor ended it.
    Donor = 1,
    /// The beneficiary ended it.
    Beneficiary = 2,
    /// A party's insurance moves to another province.
    Transfer = 3,
    /// A party's insurance was terminated.
    Termination = 4,
    /// A party died.
    Death = 5,
    /// A party changed from one kind of insurance to the other.
    InsuranceChange = 6,
    /// It was direct aid, and the province's accounts have become externally held.
    Changeover = 7,
}

/// The effect of a reversal on the original request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum Original {
    /// The request had been done. It was undone.
    Undone = 1,
    /// The request had been refused, or was already undone. Nothing changed.
    NoEffect = 2,
    /// The request has not arrived. It will be refused if it does.
    NotArrived = 3,
}

/// A relation that was skipped in a payment, or that paid only a part of what was left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    /// The relation.
    pub relation: RelationId,
    /// The reason for which its donor does not pay now.
    pub reason: Refusal,
}

/// A donor's part of a payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegPaid {
    /// The relation whose quota paid.
    pub relation: RelationId,
    /// The amount.
    pub amount: Fen,
    /// The part of the quota that is left.
    pub unused: Fen,
}

/// A donor's part of a refund.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegRefunded {
    /// The relation whose quota had paid.
    pub relation: RelationId,
    /// The amount.
    pub amount: Fen,
    /// True if the money returned to the quota. False if it went to the donor's account, because the
    /// relation has ended or the quota has expired.
    pub to_quota: bool,
}

/// A step of a transfer that has a deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum CaseStep {
    /// The old agency sends the balance.
    Send = 1,
    /// The transfer is completed.
    Complete = 2,
}

impl CaseStep {
    /// The position in [`CaseRecord::overdue`](crate::state::CaseRecord::overdue).
    pub(crate) fn index(self) -> usize {
        match self {
            CaseStep::Send => 0,
            CaseStep::Complete => 1,
        }
    }
}

/// The money that a province's book has frozen and unfrozen for an empty account. It has spent the
/// difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvinceSpent {
    /// The province.
    pub province: Province,
    /// The sum of its fundings.
    pub funded: Sum,
    /// The sum of the debits that it has unfrozen.
    pub debited: Sum,
}

impl ProvinceSpent {
    /// The fen that the book has spent. Negative if more was debited than funded.
    pub fn fen(&self) -> i128 {
        self.funded.get() as i128 - self.debited.get() as i128 // sums of amounts stay far below 2^127
    }
}
