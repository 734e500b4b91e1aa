//! Cancellations that a platform decides.

use super::invoices::payee;
use super::refunds::refundable;
use super::{Model, PaymentRecord, RuleResult, level};
use ledger::command::{CancellationStep as Step, Invoice, Spend};
use ledger::rules::TrackCancellation;
use ledger::state::Cancellation;
use ledger::{Caller, Institution, Position, RefundId, Refusal};

/// The most cancellations of a payment.
const MAX_CANCELLATIONS: usize = 16;

pub(super) fn may_be_done(cancellation: &Cancellation) -> bool {
    cancellation.confirmed || cancellation.unanswered != 0
}

/// A cancellation after a step.
fn after_step(old: Cancellation, params: &TrackCancellation) -> Cancellation {
    let unanswered = old.unanswered.max(1) - 1;
    let possible = old.possible.max(1) - 1;
    let number = params.number;
    let booked_on = params.booked_on;
    let new = match params.step {
        Step::Sent => Cancellation { unanswered: old.unanswered + 1, possible: old.possible + 1, ..old },
        Step::Failed => Cancellation { unanswered, possible, ..old },
        Step::Confirmed => Cancellation { unanswered, number, booked_on, confirmed: true, ..old },
        Step::Withdrawn => Cancellation { unanswered: 0, confirmed: false, ..old },
        Step::Reversed => Cancellation { possible, reversed: true, ..old },
    };
    match (new.reversed, new.possible) {
        (true, 0) => Cancellation { unanswered: 0, confirmed: false, ..new },
        _ => new,
    }
}

impl Model {
    /// The payments and holds that keep a bill from being paid. Cancelled and recovered ones come last.
    pub(super) fn bill_conflicts(&self, spend: &Spend) -> Vec<Position> {
        self.takers_of_bill(spend.institution, spend.invoice.as_deref())
    }

    fn takers_of_bill(&self, institution: Institution, invoice: Option<&Invoice>) -> Vec<Position> {
        let mut taken = self.last_payments_of_bill(institution, invoice);
        taken.retain(|id| {
            self.payments[id].cancellations.iter().any(may_be_done) || self.stays_recovered(*id)
        });
        self.bill_claims(institution, invoice).into_iter().chain(taken.into_iter().map(|id| id.0)).collect()
    }

    /// True if a payment is cancelled, and its money cannot be taken again.
    pub fn stays_cancelled(&self, payment: &PaymentRecord) -> bool {
        !payment.reversed && payment.cancelled_by.is_some_and(|refund| !self.can_be_debited_again(refund))
    }

    pub(super) fn track_cancellation(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &TrackCancellation,
    ) -> RuleResult {
        let payment = self.payments.get(&params.payment).ok_or(Refusal::PaymentUnknown)?.clone();
        let mut all = payment.cancellations.clone();
        let reference = params.reference;
        if all.iter().all(|cancellation| cancellation.reference != reference) {
            if all.len() == MAX_CANCELLATIONS {
                all.remove(
                    all.iter()
                        .position(|cancellation| !may_be_done(cancellation))
                        .ok_or(Refusal::ReferenceAmbiguous)?,
                );
            }
            all.push(Cancellation {
                reference,
                number: None,
                booked_on: None,
                unanswered: 0,
                possible: 0,
                confirmed: false,
                reversed: false,
            });
        }
        let cancellation =
            all.iter_mut().find(|cancellation| cancellation.reference == reference).expect("it is there");
        *cancellation = after_step(*cancellation, params);
        let names = [Some(reference), cancellation.number];
        let (events, cancelled_by) =
            match (all.iter().any(may_be_done), refundable(&payment), payment.cancelled_by) {
                (true, ..)
                    if !payment.cancellations.iter().any(may_be_done)
                        && self.has_standing_recovery(params.payment) =>
                {
                    return Err(Refusal::BillRecovered);
                }
                (true, 0, refund) => {
                    if !payment.cancellations.iter().any(may_be_done)
                        && self.is_recovery_deducted(params.payment)
                    {
                        self.post_empty_refund(at, params.payment);
                    }
                    (vec![], refund)
                }
                (true, ..) if self.is_past_refund_deadline(&payment) => return Err(Refusal::RefundTooLate),
                (true, rest, _) => (vec![self.post_refund(at, params.payment, rest)], Some(RefundId(at))),
                (false, _, Some(refund)) => {
                    (self.undo_refund(at, caller, refund, super::refunds::Cause::Reversal)?, None)
                }
                (false, _, None) => (vec![], None),
            };
        let stored = self.payments.get_mut(&params.payment).expect("known");
        stored.cancellations = all;
        stored.cancelled_by = cancelled_by;
        if cancelled_by == Some(RefundId(at)) {
            self.retain(RefundId(at), None);
        }
        self.note_doubt(params.payment);
        let institution = payee(&payment).expect("only institutions get here");
        for name in names.map(|bill| Invoice { bill, ..Invoice::default() }) {
            let takers = match self.rule_level {
                level::BILLS_STAY_TAKEN.. => self.takers_of_bill(institution, Some(&name)),
                _ => self.bill_claims(institution, Some(&name)),
            };
            if takers.is_empty() {
                self.claim_bill(institution, Some(&name), params.payment.0);
            }
        }
        Ok(events)
    }
}
