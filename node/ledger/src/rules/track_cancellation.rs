//! A payment is cancelled at a platform (撤销), and the ledger follows (rule 5g.16).

use super::give_back::{Window, give_back};
use super::undo::undo;
use super::{RuleResult, Verb, invoice, spent_at};
use crate::command::{Caller, CancellationStep, Invoice};
use crate::decision::{Events, Refusal};
use crate::id::{PaymentId, Reference, RefundId};
use crate::limits::CANCELLATIONS_MAX;
use crate::stamp::Day;
use crate::state::{Cancellation, Cancellations, Payee, Spent, State};
use serde::{Deserialize, Serialize};

/// Notes a step of a cancellation. The payment is refunded while one of its cancellations stands, and that refund is
/// undone when none does. So a sender whose copy the platform refuses takes nothing back on which another one relies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackCancellation {
    /// The payment.
    pub payment: PaymentId,
    /// The institution's own name for the cancellation. Copies have the same.
    pub reference: Reference,
    /// The step.
    pub step: CancellationStep,
    /// The platform's id of the cancellation. Only a confirmation notes it.
    pub number: Option<Reference>,
    /// The day on which the platform counts the cancellation. Only a confirmation notes it.
    pub booked_on: Option<Day>,
}

impl Verb for TrackCancellation {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        spent_at(state, caller, self.payment.0)
    }

    fn level(&self) -> u16 {
        5
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let payment = state.payments.find(self.payment).ok_or(Refusal::PaymentUnknown)?;
        let record = &state.payments[payment];
        let Payee::Institution(institution, _) = record.payee else { return Err(Refusal::NotPermitted) };
        let is_refunded = record.left().is_zero();
        let mut noted = record.cancellations.clone().unwrap_or_default();
        let cancellation = self.named_in(&mut noted)?;
        self.advance(cancellation);
        let names = [Some(cancellation.reference), cancellation.number];
        // Both of these check everything before they change anything.
        let mut events = Events::new();
        if !noted.all.iter().any(Cancellation::stands) {
            if let Some(refund) = noted.refund.take() {
                events = undo(state, caller, refund)?;
            }
        } else if !is_refunded {
            events.push(give_back(state, payment, None, Window::Counts)?);
            noted.refund = state.refunds.find(RefundId(state.position));
        }

        // From here on it must succeed.
        state.payments[payment].cancellations = Some(noted);
        for bill in names {
            let name = Invoice { bill, ..Invoice::default() };
            if invoice::standing(state, institution, Some(&name)).next().is_none() {
                invoice::claim(state, institution, &name, Spent::Paid(payment));
            }
        }
        Ok(events)
    }
}

impl TrackCancellation {
    /// Finds the cancellation, or adds it.
    fn named_in<'a>(&self, noted: &'a mut Cancellations) -> RuleResult<&'a mut Cancellation> {
        let all = &mut noted.all;
        if let Some(place) = all.iter().position(|one| one.reference == self.reference) {
            return Ok(&mut all[place]);
        }
        if all.len() >= CANCELLATIONS_MAX {
            let idle = all.iter().position(|one| !one.stands()).ok_or(Refusal::ReferenceAmbiguous)?;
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
        Ok(all.last_mut().expect("it was added"))
    }

    /// Takes the step. Answers may come in another order than the platform has decided in, so they are counted.
    fn advance(&self, one: &mut Cancellation) {
        match self.step {
            CancellationStep::Sent => {
                one.unanswered = one.unanswered.saturating_add(1);
                one.possible = one.possible.saturating_add(1);
            }
            CancellationStep::Failed => {
                one.unanswered = one.unanswered.saturating_sub(1);
                one.possible = one.possible.saturating_sub(1);
            }
            CancellationStep::Confirmed => {
                one.unanswered = one.unanswered.saturating_sub(1);
                one.confirmed = true;
                one.number = self.number;
                one.booked_on = self.booked_on;
            }
            CancellationStep::Withdrawn => (one.unanswered, one.confirmed) = (0, false),
            CancellationStep::Reversed => {
                (one.possible, one.reversed) = (one.possible.saturating_sub(1), true)
            }
        }
        // The platform has reversed every copy that it can have done.
        if one.reversed && one.possible == 0 {
            one.unanswered = 0;
            one.confirmed = false;
        }
    }
}
