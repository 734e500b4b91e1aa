//! What became of a bill.

use crate::id::{Position, Reference};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{Issuer, PaymentNo, State};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::iter::successors;

/// The maximum number of a patient's payments that are searched for a bill's earlier payments.
const MAX_PAYMENTS_EXAMINED: usize = 1_000;
const MAX_REFUNDS_LISTED: usize = 1_000;

/// A bill as it stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bill {
    /// Its highest revision, or 0 if it was paid without one.
    pub revision: u32,
    /// The amount that this revision has asked for.
    pub asked: Option<Fen>,
    /// The aid before recoveries.
    pub aid: Fen,
    /// The part of the aid that was recovered.
    pub recovered: Fen,
    /// Its payments, the newest first.
    pub payments: Vec<PaymentNo>,
}

/// A transaction that has moved money of a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its position, which is also the id of its payment and of its refund.
    pub position: Position,
    /// Its ledger time.
    pub at: Stamp,
    /// The bill's aid after this transaction, in fen.
    pub paying: i128,
}

/// The latest changes of a bill with these payments, the oldest first.
pub fn changes(state: &State, payments: &[PaymentNo]) -> Vec<Change> {
    let fen = |amount: Fen| i128::from(amount.get());
    let mut differences: BTreeMap<Position, (Stamp, i128)> = BTreeMap::new();
    let mut add = |position, at, difference| differences.entry(position).or_insert((at, 0)).1 += difference;
    let mut refunds_left = MAX_REFUNDS_LISTED;
    for &payment in payments {
        for refund in state.refunds_of(payment).take(refunds_left) {
            let record = &state.refunds[refund];
            let sign = if record.undoes.is_some() { 1 } else { -1 };
            add(state.refunds.key(refund).0, record.at, sign * fen(record.aid()));
            refunds_left -= 1;
        }
        if refunds_left == 0 {
            break;
        }
        let record = &state.payments[payment];
        add(state.payments.key(payment).0, record.at, record.legs.iter().map(|leg| fen(leg.amount)).sum());
    }

    // Work backwards from the current aid, so that the amounts are right even if the oldest changes are left
    // out.
    let mut paying: i128 = payments.iter().map(|payment| fen(state.payments[*payment].standing_aid())).sum();
    let mut changes = Vec::new();
    for (position, (at, difference)) in differences.into_iter().rev() {
        changes.push(Change { position, at, paying });
        paying -= difference;
    }
    changes.reverse();
    changes
}

/// True for a payment whose bill has revisions.
pub fn is_revised(state: &State, payment: PaymentNo) -> bool {
    state.revision_of(payment).is_some()
}

/// The bill with a number. None if it has neither a revision nor a payment.
pub fn find(state: &State, issuer: Issuer, number: Reference) -> Option<Bill> {
    let standing = state.bill_aid(issuer, number);
    let latest = state.revisions.get((issuer, number));
    let revision = latest.map(|record| record.revision).or(standing.last.map(|_| 0))?;
    let payments = successors(standing.last, |payment| state.payments[*payment].previous)
        .take(MAX_PAYMENTS_EXAMINED)
        .filter(|payment| state.bill_of(*payment) == Some((issuer, number)))
        // A revision makes one payment at most, so the search ends at once for most bills.
        .take(if revision == 0 { usize::MAX } else { revision as usize });
    Some(Bill {
        revision,
        asked: latest.map(|record| record.amount),
        aid: standing.stated,
        recovered: standing.stated.checked_sub(standing.net).unwrap_or_default(),
        payments: payments.collect(),
    })
}
