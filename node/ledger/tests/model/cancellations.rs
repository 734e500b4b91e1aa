//! Cancellations that a platform decides.

use super::invoices::payee;
use super::undo::left;
use super::{Model, RuleResult};
use ledger::command::{CancellationStep as Step, Invoice};
use ledger::rules::TrackCancellation;
use ledger::state::Cancellation;
use ledger::{Caller, Position, RefundId, Refusal};

/// The most cancellations of a payment.
const KEPT: usize = 16;

pub(super) fn may_be_done(one: &Cancellation) -> bool {
    one.confirmed || one.unanswered != 0
}

/// A cancellation after a step.
fn after(old: Cancellation, wish: &TrackCancellation) -> Cancellation {
    let answered = Cancellation { unanswered: old.unanswered.max(1) - 1, ..old };
    let numbered = Cancellation { number: wish.number, booked_on: wish.booked_on, ..answered };
    let is_overtaken = old.reversed && old.unanswered == 0 && [None, wish.number].contains(&old.number);
    match wish.step {
        Step::Sent => Cancellation { unanswered: old.unanswered + 1, ..old },
        Step::Failed => answered,
        Step::Confirmed if is_overtaken => numbered,
        Step::Confirmed => Cancellation { confirmed: true, reversed: false, ..numbered },
        Step::Withdrawn => Cancellation { unanswered: 0, confirmed: false, ..old },
        Step::Reversed => Cancellation { unanswered: 0, confirmed: false, reversed: true, ..old },
    }
}

impl Model {
    pub(super) fn track_cancellation(
        &mut self,
        at: Position,
        caller: &Caller,
        wish: &TrackCancellation,
    ) -> RuleResult {
        let bill = self.bills.get(&wish.payment).ok_or(Refusal::PaymentUnknown)?.clone();
        let (mut all, reference) = (bill.cancellations.clone(), wish.reference);
        if all.iter().all(|one| one.reference != reference) {
            if all.len() == KEPT {
                all.remove(all.iter().position(|one| !may_be_done(one)).ok_or(Refusal::ReferenceAmbiguous)?);
            }
            all.push(Cancellation {
                reference,
                number: None,
                booked_on: None,
                unanswered: 0,
                confirmed: false,
                reversed: false,
            });
        }
        let one = all.iter_mut().find(|one| one.reference == reference).expect("it is there");
        *one = after(*one, wish);
        let names = [Some(reference), one.number];
        let (events, cancelled_by) = match (all.iter().any(may_be_done), left(&bill), bill.cancelled_by) {
            (true, 0, refund) => (vec![], refund),
            (true, ..) if self.is_old(&bill) => return Err(Refusal::RefundTooLate),
            (true, rest, _) => (vec![self.give_back(at, wish.payment, rest)], Some(RefundId(at))),
            (false, _, Some(refund)) => (self.undo_refund(at, caller, refund)?, None),
            (false, _, None) => (vec![], None),
        };
        let noted = self.bills.get_mut(&wish.payment).expect("known");
        (noted.cancellations, noted.cancelled_by) = (all, cancelled_by);
        let shop = payee(&bill).expect("only institutions get here");
        for name in names.map(|bill| Invoice { bill, ..Invoice::default() }) {
            if self.claimed(shop, Some(&name)).is_empty() {
                self.claim(shop, Some(&name), wish.payment.0);
            }
        }
        Ok(events)
    }
}
