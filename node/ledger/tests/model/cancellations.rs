//! Cancellations that a platform decides.

use super::invoices::payee;
use super::undo::left;
use super::{Model, PaymentRecord, RuleResult};
use ledger::command::{CancellationStep as Step, Invoice, Spend};
use ledger::rules::TrackCancellation;
use ledger::state::Cancellation;
use ledger::{Caller, PaymentId, Position, RefundId, Refusal};

/// The most cancellations of a payment.
const KEPT: usize = 16;

pub(super) fn may_be_done(one: &Cancellation) -> bool {
    one.confirmed || one.unanswered != 0
}

/// A cancellation after a step.
fn after(old: Cancellation, wish: &TrackCancellation) -> Cancellation {
    let unanswered = old.unanswered.max(1) - 1;
    let possible = old.possible.max(1) - 1;
    let number = wish.number;
    let booked_on = wish.booked_on;
    let new = match wish.step {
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
    /// The payments and holds that keep a bill from being paid. A cancelled one comes last.
    pub(super) fn in_the_way(&self, spend: &Spend) -> Vec<Position> {
        let shop = spend.institution;
        let noted = spend.invoice.as_deref();
        let name = noted.and_then(|noted| noted.bill);
        let is_cancelled = |bill: &PaymentRecord| {
            bill.cancellations.iter().any(may_be_done)
                && bill.invoice.as_ref().and_then(|its| its.bill) == name
        };
        let last = name.and_then(|name| self.claims.get(&(shop, name)).copied());
        let cancelled = last.filter(|last| self.bills.get(&PaymentId(*last)).is_some_and(is_cancelled));
        self.claimed(shop, noted).into_iter().chain(cancelled).collect()
    }

    /// True if a payment is cancelled, and its money cannot be taken again.
    pub fn stays_cancelled(&self, bill: &PaymentRecord) -> bool {
        !bill.reversed && bill.cancelled_by.is_some_and(|refund| !self.is_there(&self.refunds[&refund]))
    }

    pub(super) fn track_cancellation(
        &mut self,
        at: Position,
        caller: &Caller,
        wish: &TrackCancellation,
    ) -> RuleResult {
        let bill = self.bills.get(&wish.payment).ok_or(Refusal::PaymentUnknown)?.clone();
        let mut all = bill.cancellations.clone();
        let reference = wish.reference;
        if all.iter().all(|one| one.reference != reference) {
            if all.len() == KEPT {
                all.remove(all.iter().position(|one| !may_be_done(one)).ok_or(Refusal::ReferenceAmbiguous)?);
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
        noted.cancellations = all;
        noted.cancelled_by = cancelled_by;
        let shop = payee(&bill).expect("only institutions get here");
        for name in names.map(|bill| Invoice { bill, ..Invoice::default() }) {
            if self.claimed(shop, Some(&name)).is_empty() {
                self.claim(shop, Some(&name), wish.payment.0);
            }
        }
        Ok(events)
    }
}
