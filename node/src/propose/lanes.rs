//! Priority lanes, which let a payment pass a bulk load.
//!
//! Each message belongs to one of three [`Lane`]s, and each lane has its own queue, admission limit and log
//! entries.

use ledger::Transaction;
use proto::counted::SHORT_MAX;

/// A kind of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// Short messages with nothing but payments, holds, refunds and reversals.
    Payment,
    /// All other short messages.
    Short,
    /// Long messages.
    Bulk,
}

impl Lane {
    pub(super) const COUNT: usize = 3;
    pub(super) const ALL: [Lane; Lane::COUNT] = [Lane::Payment, Lane::Short, Lane::Bulk];

    /// The lane of a message.
    ///
    /// The sender's certificate cannot decide this, because a province uses one for payments and for bulk
    /// loads.
    pub(super) fn of(transactions: &[Transaction]) -> Lane {
        if transactions.len() > SHORT_MAX { Lane::Bulk } else { Lane::of_short_messages(transactions) }
    }

    /// The lane of transactions that came in short messages, however many a follower has gathered.
    pub(super) fn of_short_messages(transactions: &[Transaction]) -> Lane {
        // A message may have had nothing but malformed transactions. It must not count as a payment.
        if !transactions.is_empty() && transactions.iter().all(|transaction| transaction.profile().is_payment)
        {
            Lane::Payment
        } else {
            Lane::Short
        }
    }
}
