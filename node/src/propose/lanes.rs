//! Priority lanes, which let a payment pass a bulk load.
//!
//! Each message belongs to one of three [`Lane`]s, and each lane has its own queue, admission limit and log entries.

use ledger::{Call, Transaction};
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

    /// The lane of transactions. `were_short` says that another node has gathered them from short messages.
    ///
    /// The sender's certificate cannot decide this, because a province's speaks for its counters and for its loads.
    pub(super) fn of(transactions: &[Transaction], were_short: bool) -> Lane {
        if transactions.len() > SHORT_MAX && !were_short {
            return Lane::Bulk;
        }
        if transactions.iter().all(|transaction| is_payment(&transaction.call)) {
            Lane::Payment
        } else {
            Lane::Short
        }
    }
}

fn is_payment(call: &Call) -> bool {
    matches!(
        call,
        Call::Settle(_)
            | Call::AuthoriseSpend(_)
            | Call::ConfirmSpend(_)
            | Call::VoidSpend(_)
            | Call::PayPremium(_)
            | Call::Refund(_)
            | Call::Reverse(_)
            | Call::ReversePayment(_)
            | Call::TrackCancellation(_)
    )
}
