//! Tracks the cancellation (撤销) of a payment while a platform decides on it (rule `reversal-cancellation`).
//!
//! A cancellation may reach the platform several times, from retries or from several gateways. Each attempt
//! is called a copy. The gateway reports each copy here before sending it, and again with the platform's
//! answer.

use super::refunding::{RefundWindow, add_empty_refund, refund_payment};
use super::undo_refund::{UndoReason, undo_refund};
use super::{RuleResult, TransactionType, invoice, owns_hold_or_payment, retention};
use crate::command::{Caller, CancellationStep};
use crate::decision::{Events, Refusal};
use crate::id::{PaymentId, Reference, RefundId};
use crate::level;
use crate::limits::MAX_CANCELLATIONS;
use crate::stamp::Day;
use crate::state::{Cancellation, Cancellations, Payee, State};
use serde::{Deserialize, Serialize};

/// Records a step of a cancellation. The payment is refunded while one of its cancellations is in force, and
/// that refund is undone when none is. So the failure of one copy does not undo a refund that another copy
/// still needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackCancellation {
    /// The payment.
    pub payment: PaymentId,
    /// The institution's own reference for the cancellation. All copies share it.
    pub reference: Reference,
    /// The step.
    pub step: CancellationStep,
    /// The platform's id of the cancellation. Only a confirmation records it.
    pub number: Option<Reference>,
    /// The day on which the platform counts the cancellation. Only a confirmation records it.
    pub booked_on: Option<Day>,
}

impl TransactionType for TrackCancellation {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        owns_hold_or_payment(state, caller, self.payment.0)
    }

    fn level(&self) -> u16 {
        level::CANCELLATIONS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let payment = state.payments.find(self.payment).ok_or(Refusal::PaymentUnknown)?;
        let record = &state.payments[payment];
        let Payee::Institution(institution, _) = record.payee else { return Err(Refusal::NotPermitted) };
        let is_refunded = record.unrefunded().is_zero();
        let mut cancellations = record.cancellations.clone().unwrap_or_default();
        let cancellation = self.find_or_add(&mut cancellations)?;
        self.advance(cancellation);
        let names = [Some(cancellation.reference), cancellation.number];

        // The refund and the undoing may refuse, but only before their first change.
        let mut events = Events::new();
        let is_cancelled = cancellations.all.iter().any(Cancellation::is_in_force);
        let begins = is_cancelled && !record.is_cancelled();
        if begins {
            invoice::ensure_not_recovered(state, payment)?;
        }
        if !is_cancelled {
            if let Some(refund) = cancellations.refund.take() {
                events = undo_refund(state, caller, refund, UndoReason::Reversal)?;
            }
        } else if !is_refunded {
            events.push(refund_payment(state, payment, None, RefundWindow::Enforced)?);
            cancellations.refund = state.refunds.find(RefundId(state.position));
            retention::begin_for_cancellation(state);
        } else if begins && invoice::is_recovery_deducted(state, payment) {
            add_empty_refund(state, payment);
        }

        // From here on it must succeed.
        state.payments[payment].cancellations = Some(cancellations);
        retention::update_unanswered_flags(state, payment);
        for name in names.into_iter().flatten() {
            invoice::record_cancellation(state, institution, name, payment);
        }
        Ok(events)
    }
}

impl TrackCancellation {
    /// Finds the cancellation, or adds it.
    fn find_or_add<'a>(&self, cancellations: &'a mut Cancellations) -> RuleResult<&'a mut Cancellation> {
        let all = &mut cancellations.all;
        if let Some(index) = all.iter().position(|cancellation| cancellation.reference == self.reference) {
            return Ok(&mut all[index]);
        }
        if all.len() >= MAX_CANCELLATIONS {
            let idle = all
                .iter()
                .position(|cancellation| !cancellation.is_in_force())
                .ok_or(Refusal::ReferenceAmbiguous)?;
            all.remove(idle);
        }
        all.push(Cancellation {
            reference: self.reference,
            number: None,
            booked_on: None,
            unanswered: 0,
            possible: 0,
            confirmed: false,
            reversed: false,
        });
        Ok(all.last_mut().expect("the list is not empty after a cancellation was added"))
    }

    /// Applies the step. Copies are counted, because the platform's answers may arrive out of order.
    fn advance(&self, cancellation: &mut Cancellation) {
        match self.step {
            CancellationStep::Sent => {
                cancellation.unanswered = cancellation.unanswered.saturating_add(1);
                cancellation.possible = cancellation.possible.saturating_add(1);
            }
            CancellationStep::Failed => {
                cancellation.unanswered = cancellation.unanswered.saturating_sub(1);
                cancellation.possible = cancellation.possible.saturating_sub(1);
            }
            CancellationStep::Confirmed => {
                cancellation.unanswered = cancellation.unanswered.saturating_sub(1);
                cancellation.confirmed = true;
                cancellation.number = self.number;
                cancellation.booked_on = self.booked_on;
            }
            CancellationStep::Withdrawn => {
                cancellation.unanswered = 0;
                cancellation.confirmed = false;
            }
            CancellationStep::Reversed => {
                cancellation.possible = cancellation.possible.saturating_sub(1);
                cancellation.reversed = true;
            }
        }
        // Once the platform has reversed as many copies as it may have carried out, none is in force.
        if cancellation.reversed && cancellation.possible == 0 {
            cancellation.unanswered = 0;
            cancellation.confirmed = false;
        }
    }
}
