//! Keeps an area's debt to an institution for withdrawn recoveries consistent with the bill (rule
//! `correction-withdrawal`).
//!
//! This file defines no transaction type. `WithdrawRecovery` creates a debt, `Refund` lowers it, and
//! [`follow`] runs after every transaction.

use super::Call;
use crate::command::Caller;
use crate::decision::Event;
use crate::id::FileNumber;
use crate::money::Fen;
use crate::state::{DebtChange, DebtRecord, PaymentNo, RefundNo, State};

/// Updates the debt for the bill that a transaction was about.
pub(crate) fn follow(state: &mut State, caller: &Caller, call: &Call, events: &[Event]) {
    if state.debts.is_empty() {
        return;
    }
    let named = events.iter().find_map(|event| match *event {
        Event::Refunded { payment, .. } | Event::RefundUndone { payment, .. } => Some(payment),
        _ => None,
    });
    let payment = match call {
        Call::ReviseBill(payload) => {
            payload.issuer(caller).and_then(|issuer| state.payment_of_bill(issuer, payload.bill))
        }
        Call::TrackCancellation(payload) => state.payments.find(payload.payment),
        _ => named.and_then(|payment| state.payments.find(payment)),
    };
    if let Some(payment) = payment {
        update(state, payment);
    }
}

/// Sets the debt for a payment's bill, notes a change for the month's statement, and returns the debt.
pub(super) fn update(state: &mut State, payment: PaymentNo) -> Fen {
    let Some(mut debt) = state.debts.get(payment).copied() else { return Fen::ZERO };
    let from = debt.owed;
    let to = if state.is_taken_back(payment) { Fen::ZERO } else { debt.claim() };
    if from != to {
        debt.owed = to;
        state.debts.set(payment, debt);
        let change = DebtChange { payment, at: state.now, from, to, file: debt.file };
        state.debt_changes.set(state.position, change);
    }
    to
}

/// Adds a recovery that was withdrawn and cannot be reversed.
pub(super) fn add(state: &mut State, payment: PaymentNo, recovery: RefundNo, file: FileNumber) {
    let none = DebtRecord { withdrawn: Fen::ZERO, waived: Fen::ZERO, owed: Fen::ZERO, aid: Fen::ZERO, file };
    let debt = state.debts.get(payment).copied().unwrap_or(none);
    let refund = &state.refunds[recovery];
    let withdrawn = debt.withdrawn.checked_add(refund.amount_without_cash()).unwrap_or(Fen::MAX);
    let aid = debt.aid.checked_add(refund.aid()).unwrap_or(Fen::MAX);
    store_capped_debt(state, payment, DebtRecord { withdrawn, aid, file, ..debt });
}

/// Stores a debt. If the bill has revisions, caps the debt at the amount that the bill states, less the
/// donors' aid and the recoveries still in force.
fn store_capped_debt(state: &mut State, payment: PaymentNo, debt: DebtRecord) {
    state.debts.set(payment, debt);
    if let Some(revision) = state.revision_of(payment) {
        let aid = state.aid_of(Some(payment), Some(revision));
        let claim = aid.stated.saturating_sub(aid.net).saturating_sub(aid.deducted);
        state.debts.set(payment, DebtRecord { waived: debt.withdrawn.saturating_sub(claim), ..debt });
    }
}

/// Lowers the debt by a part of an institution's refund, and returns the remaining debt.
pub(super) fn refund(state: &mut State, payment: PaymentNo, amount: Fen) -> Fen {
    if let Some(mut debt) = state.debts.get(payment).copied() {
        debt.waived = debt.waived.checked_add(amount).expect("no more than was withdrawn");
        state.debts.set(payment, debt);
    }
    update(state, payment)
}

/// Recomputes the debt after a new revision, and moves it from the `former` payment to the `last` one, which
/// has replaced it.
pub(super) fn update_after_revision(state: &mut State, former: PaymentNo, last: PaymentNo) {
    let Some(debt) = state.debts.get(former).copied() else { return };
    state.debts.remove(former);
    store_capped_debt(state, last, DebtRecord { waived: Fen::ZERO, ..debt });
}
