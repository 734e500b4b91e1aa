//! What became of a bill.

use crate::id::Reference;
use crate::money::Fen;
use crate::state::{Issuer, PaymentNo, State};
use alloc::vec::Vec;
use core::iter::successors;

/// The most payments of a patient among which the earlier ones of a bill are sought.
const MAX_PAYMENTS_EXAMINED: usize = 1_000;

/// A bill as it stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bill {
    /// Its highest revision, or 0 if it was paid without one.
    pub revision: u32,
    /// The aid before recoveries.
    pub aid: Fen,
    /// The part of the aid that was recovered.
    pub recovered: Fen,
    /// Its payments, the newest first.
    pub payments: Vec<PaymentNo>,
}

/// The bill with a number. None if it has neither a revision nor a payment.
pub fn find(state: &State, issuer: Issuer, number: Reference) -> Option<Bill> {
    let standing = state.bill_aid(issuer, number);
    let revision = state.revisions.get((issuer, number)).map(|record| record.revision);
    let revision = revision.or(standing.last.map(|_| 0))?;
    let payments = successors(standing.last, |payment| state.payments[*payment].previous)
        .take(MAX_PAYMENTS_EXAMINED)
        .filter(|payment| state.bill_of(*payment) == Some((issuer, number)))
        // A revision makes one payment at most, so the search ends at once for most bills.
        .take(if revision == 0 { usize::MAX } else { revision as usize });
    Some(Bill {
        revision,
        aid: standing.stated,
        recovered: standing.stated.checked_sub(standing.net).unwrap_or_default(),
        payments: payments.collect(),
    })
}
