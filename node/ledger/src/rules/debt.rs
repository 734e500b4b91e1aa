//! Keeps an area's debt for withdrawn recoveries in step with its bill (rule `correction-withdrawal`).
//!
//! This file has no verb. `WithdrawRecovery` begins a debt, `Refund` lowers it, and [`follow`] comes after every transaction.

use super::Call;
use crate::command::Caller;
use crate::decision::Event;
use crate::money::Fen;
use crate::state::{DebtChange, PaymentNo, State};

/// Updates the debt for the bill that a transaction was about.
pub(crate) fn follow(state: &mut State, caller: &Caller, call: &Call, events: &[Event]) {
    if state.debts.is_empty() {
        return;
    }
    let named = events.iter().find_map(|event| match *event {
        Event::Refunded { payment, .. }
        | Event::RefundUndone { payment, .. }
        | Event::PaymentReversed { payment, .. } => Some(payment),
        _ => None,
    });
    let payment = match call {
        Call::ReviseBill(verb) => {
            verb.issuer(caller).and_then(|issuer| state.payment_of_bill(issuer, verb.bill))
        }
        Call::TrackCancellation(verb) => state.payments.find(verb.payment),
        _ => named.and_then(|payment| state.payments.find(payment)),
    };
    if let Some(payment) = payment {
        update(state, payment);
    }
}

/// Sets the debt for a payment's bill, notes a change for the month's statement, and returns the debt.
pub(super) fn update(state: &mut State, payment: PaymentNo) -> Fen {
    let Some(mut debt) = state.debts.get(payment).copied() else { return Fen::ZERO };
    let (from, to) = (debt.owed, owed(state, payment));
    if from != to {
        debt.owed = to;
        state.debts.set(payment, debt);
        let change = DebtChange { payment, at: state.now, from, to, file: debt.file };
        state.debt_changes.set(state.position, change);
    }
    to
}

/// What the bill states, less the recoveries that stand and what accounts pay, and at most the sum withdrawn.
fn owed(state: &State, payment: PaymentNo) -> Fen {
    let Some(debt) = state.debts.get(payment).filter(|_| !state.is_taken_back(payment)) else {
        return Fen::ZERO;
    };
    let most = debt.withdrawn.saturating_sub(debt.refunded);
    let Some((issuer, bill)) = state.bill_of(payment).filter(|_| state.revision_of(payment).is_some()) else {
        return most;
    };
    let standing = state.bill_aid(issuer, bill);
    let recovered = standing.recoveries.map_or(Fen::ZERO, |recoveries| recoveries.sum);
    let due = standing.stated.saturating_sub(recovered.saturating_sub(debt.withdrawn));
    if standing.last == Some(payment) {
        due.saturating_sub(standing.net).min(debt.withdrawn)
    } else {
        Fen::ZERO
    }
}

/// Takes a part of an institution's refund from the debt, and returns what is left of that.
pub(super) fn refund(state: &mut State, payment: PaymentNo, amount: Fen) -> Fen {
    if let Some(mut debt) = state.debts.get(payment).copied() {
        debt.refunded = debt.refunded.checked_add(amount).expect("no more than was withdrawn");
        state.debts.set(payment, debt);
    }
    update(state, payment)
}

/// Lets a new revision state the whole bill again. The debt goes on with the payment that has replaced the `former` one.
pub(super) fn revise(state: &mut State, former: PaymentNo, last: PaymentNo) {
    let Some(mut debt) = state.debts.get(former).copied() else { return };
    debt.refunded = Fen::ZERO;
    state.debts.remove(former);
    state.debts.set(last, debt);
}
