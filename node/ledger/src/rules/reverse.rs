//! An earlier request is reversed (冲正), whatever its result was (rule `reversal-request`).

use super::hold::resolve;
use super::refund::ensure_insured_may_refund;
use super::refunding::{RefundWindow, refund_payment};
use super::undo_refund::{UndoReason, undo_refund};
use super::{RuleResult, TransactionType, debt, done, ensure, invoice, retention};
use crate::command::Caller;
use crate::decision::{Event, Events, Original, Outcome, Refusal};
use crate::id::{HoldId, PaymentId, RefundId, RequestId};
use crate::level;
use crate::money::Fen;
use crate::state::{HoldState, Payee, PaymentNo, RequestRecord, State};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The fingerprint of a request that was reversed before it arrived, because its body is unknown.
pub(crate) const TOMBSTONE_FINGERPRINT: [u8; 16] = [0; 16];

/// Undoes an earlier request of the same caller. If that has not arrived yet, it will be refused.
/// The events of the undoing come first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reverse {
    /// The request to undo.
    pub original: RequestId,
}

impl TransactionType for Reverse {
    fn permits(&self, caller: &Caller) -> bool {
        !matches!(caller, Caller::Auditor | Caller::Node)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let original = self.original;
        ensure(original != state.request, Refusal::NotReversible)?;
        let key = state.request_identity(original, *caller);
        let cutoff = state.ledger_mut().forgotten_before_ms;
        let first = state.requests.get(key).filter(|first| first.is_remembered(original, cutoff));
        let Some(mut first) = first.cloned() else { return self.store_tombstone(state, caller) };

        let mut refund_stays = false;
        let mut undone: Events = match first.outcome() {
            Outcome::Done(events) => match find_reversible_effect(&events).ok_or(Refusal::NotReversible)? {
                ReversibleEffect::Paid(payment) => {
                    let payment = state.payments.find(payment).expect("payments are never deleted");
                    if matches!(caller, Caller::Person(_))
                        && state.rule_level() >= level::PREMIUM_REVERSAL_LIMIT
                        && !state.payments[payment].unrefunded().is_zero()
                    {
                        ensure_insured_may_refund(state, payment)?;
                    }
                    reverse_payment(state, payment, RefundWindow::Ignored)?.into_iter().collect()
                }
                ReversibleEffect::Held(hold) => reverse_hold(state, hold)?.into_iter().collect(),
                ReversibleEffect::Refunded(refund) => {
                    let refund = state.refunds.find(refund).expect("refunds are never deleted");
                    if matches!(caller, Caller::Institution(_)) && !state.refunds[refund].undone {
                        invoice::ensure_no_later_recovery(state, refund)?;
                    }
                    let record = &state.refunds[refund];
                    let payment = &state.payments[record.payment];
                    let recovery_stays = record.recovery.is_some()
                        && !record.undone
                        && (payment.is_cancelled() || payment.reversed);
                    let is_refused = recovery_stays && state.rule_level() >= level::RECOVERIES_ARE_DEDUCTED;
                    let is_owed = !record.undone
                        && record.recovery.as_ref().is_some_and(|recovery| recovery.withdrawn.is_some());
                    ensure(!is_refused && !is_owed, Refusal::ReversalImpossible)?;
                    let undone = if payment.is_cancelled() {
                        Events::new()
                    } else {
                        undo_refund(state, caller, refund, UndoReason::Reversal)?
                    };
                    // Nothing is undone if the payment was reversed or cancelled. Then its refund stays.
                    refund_stays = undone.is_empty();
                    undone
                }
            },
            Outcome::Refused(..) => Events::new(),
        };

        if !refund_stays {
            first.reversed_by.get_or_insert_with(|| Box::new(state.position));
            state.requests.set(key, first);
        }
        let found = if undone.is_empty() { Original::NoEffect } else { Original::Undone };
        undone.push(Event::Reversed { original, found });
        Ok(undone)
    }
}

impl Reverse {
    /// Stores a tombstone for a request that has not arrived. It stays for as long as the
    /// request could arrive.
    fn store_tombstone(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let original = self.original;
        let latest = state.now.plus_ms(state.policy.request_ahead_ms).0;
        let window = state.ledger_mut().forgotten_before_ms..=latest;
        ensure(window.contains(&original.time_ms()), Refusal::OriginalOutOfWindow)?;

        // From here on the reversal must succeed.
        let outcome = Outcome::Refused(Refusal::ReversedBeforeArrival, None);
        let position = state.position;
        let at = state.now;
        let mut tombstone =
            RequestRecord::new(TOMBSTONE_FINGERPRINT, position, at, &outcome, &mut Vec::new());
        tombstone.reversed_by = Some(Box::new(position));
        state.requests.set((original, *caller), tombstone);
        done(Event::Reversed { original, found: Original::NotArrived })
    }
}

/// Refunds all that is left of a payment. Returns none if nothing is left. From now on, refunds of
/// this payment cannot be undone. If a caller reverses a payment and then its refund, both must be
/// undone, and the payment must not be charged again.
pub(super) fn reverse_payment(
    state: &mut State,
    payment: PaymentNo,
    window: RefundWindow,
) -> RuleResult<Option<Event>> {
    let record = &state.payments[payment];
    if matches!(record.payee, Payee::Institution(..)) && !record.reversed {
        invoice::ensure_not_recovered(state, payment)?;
    }
    let undone = if state.payments[payment].unrefunded().is_zero() {
        None
    } else {
        Some(refund_payment(state, payment, None, window)?)
    };
    state.payments[payment].reversed = true;
    debt::update(state, payment);
    retention::update_unanswered_flags(state, payment);
    Ok(undone)
}

/// Releases held money. Returns none if the money has returned already, or will with the next tick.
/// A hold that became a payment cannot be reversed, but the request that confirmed it can.
fn reverse_hold(state: &mut State, hold: HoldId) -> RuleResult<Option<Event>> {
    let hold = state.holds.find(hold).expect("holds are never deleted");
    let record = &state.holds[hold];
    match record.state {
        HoldState::Held if record.is_open(state.now) => {
            Ok(resolve(state, hold, Fen::ZERO, HoldState::Voided).released)
        }
        HoldState::Held | HoldState::Voided | HoldState::TimedOut => Ok(None),
        HoldState::Confirmed(_) => Err(Refusal::NotReversible),
    }
}

/// The effect of a request that can be reversed.
enum ReversibleEffect {
    Paid(PaymentId),
    Held(HoldId),
    Refunded(RefundId),
}

/// Finds the reversible effect in a request's events. There is none if the request was itself a reversal, has
/// set a debt, or was a revision, which only another revision can change.
fn find_reversible_effect(events: &[Event]) -> Option<ReversibleEffect> {
    if events.iter().any(|event| {
        matches!(
            event,
            Event::Reversed { .. }
                | Event::PaymentReversed { .. }
                | Event::BillRevised { .. }
                | Event::DebtSet { .. }
        )
    }) {
        return None;
    }
    events.iter().rev().find_map(|event| match event {
        Event::Settled { payment, .. } => Some(ReversibleEffect::Paid(*payment)),
        Event::SpendAuthorised { hold, .. } => Some(ReversibleEffect::Held(*hold)),
        Event::Refunded { refund, .. } => Some(ReversibleEffect::Refunded(*refund)),
        _ => None,
    })
}
