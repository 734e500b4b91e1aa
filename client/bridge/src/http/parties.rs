//! A job's interface to the book and the ledger, and the obstacles that can stop a job.

use super::book::{Answer, Call, Figures};
use super::version::{Position, Version};
use crate::call::reason_name;
use crate::error::Result;
use crate::request::LedgerRequest;
use client::v1::DeclineReason;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The book and the ledger.
pub trait Parties: Sync {
    /// Calls the book. After an error, the outcome is unknown.
    fn call(&self, call: &Call) -> impl Future<Output = Result<Answer>> + Send;

    /// Sends a request to the ledger. Returns true if the ledger has decided it.
    fn request(&self, request: LedgerRequest) -> impl Future<Output = bool> + Send;

    /// True if the ledger says that it has not reached a log index.
    fn is_beyond_ledger(&self, index: u64) -> impl Future<Output = bool> + Send;
}

/// The reason why an account is not booked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The book or the ledger has not answered, or another bridge is ahead. A retry resolves this.
    Delayed,
    Refused(DeclineReason),
    /// The book has said `OK`, but has not stored the version.
    NoEffect,
    /// `frozen` or `spent` is not what the last call has left.
    ChangedByOthers,
    /// The version was written for another person or another ledger.
    ForeignVersion,
    /// The version names a log index that the ledger has not reached. It is from another cluster of this
    /// ledger.
    AheadOfLedger,
    /// The person's ids lead to different accounts that are both in use.
    TwoAccounts,
    /// An id that the person has lost leads to an account that still has the person's money.
    FreedId,
    /// The account may belong to another person, who has had one of this person's ids.
    SharedAccount,
    /// The account has had a version for long, and now looks as if it had never been called.
    OtherAccount,
    /// The account lacks the person's past payments. A former account may already have paid them.
    NewAccount,
    /// The balance is less than the frozen part.
    Overdrawn,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Obstacle::Delayed => "NO_ANSWER",
            Obstacle::Refused(reason) => reason_name(Some(*reason)),
            Obstacle::NoEffect => "NO_EFFECT",
            Obstacle::ChangedByOthers => "CHANGED_BY_OTHERS",
            Obstacle::ForeignVersion => "FOREIGN_VERSION",
            Obstacle::AheadOfLedger => "AHEAD_OF_LEDGER",
            Obstacle::TwoAccounts => "TWO_ACCOUNTS",
            Obstacle::FreedId => "FREED_ID",
            Obstacle::SharedAccount => "SHARED_ACCOUNT",
            Obstacle::OtherAccount => "OTHER_ACCOUNT",
            Obstacle::NewAccount => "NEW_ACCOUNT",
            Obstacle::Overdrawn => "OVERDRAWN",
        })
    }
}

pub const NO_ACCOUNT: Obstacle = Obstacle::Refused(DeclineReason::AccountUnknown);
pub const INSUFFICIENT_BALANCE: Obstacle = Obstacle::Refused(DeclineReason::BalanceExceeded);

/// An account as the book has last reported it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reported {
    /// The id by which the book finds it.
    pub id: String,
    pub figures: Figures,
}

impl Reported {
    pub fn position(&self) -> Position {
        Version::parse(&self.figures.version).map_or(Position::default(), |version| version.position)
    }
}
