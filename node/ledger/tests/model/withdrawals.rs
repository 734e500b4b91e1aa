//! Withdrawn recoveries, and what areas owe for those that they cannot reverse.

use super::cancellations::may_be_done;
use super::invoices::payee;
use super::records::RefundRecord;
use super::refunds::{Cause, refundable};
use super::{Model, RuleResult, fen};
use ledger::rules::WithdrawRecovery;
use ledger::{Caller, Event, FileNumber, PaymentId, Position, RefundId, Refusal, Stamp};

/// An institution's claim on the area, for one bill.
#[derive(Clone, Copy)]
pub struct Claim {
    /// The sum of the recoveries that were withdrawn and not reversed.
    pub withdrawn: u64,
    /// The donors' money in them.
    pub aid: u64,
    /// What the institution still asks of the sum.
    pub open: u64,
    /// What the statements have shown of it so far.
    pub booked: u64,
    pub file: FileNumber,
}

/// A change of a debt.
#[derive(Clone, Copy)]
pub struct DebtBooking {
    pub payment: PaymentId,
    pub at: Stamp,
    pub from: u64,
    pub to: u64,
    pub file: FileNumber,
}

impl RefundRecord {
    /// The money of donors in it.
    pub fn of_donors(&self) -> u64 {
        self.legs.iter().map(|part| part.amount.get()).sum()
    }

    /// The money of accounts in it.
    pub fn of_accounts(&self) -> u64 {
        self.amount.get() - self.cash.get()
    }
}

impl Model {
    pub(super) fn withdraw_recovery(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &WithdrawRecovery,
    ) -> RuleResult {
        let &WithdrawRecovery { recovery: id, file } = params;
        let refund = self.refunds.get(&id).ok_or(Refusal::RecoveryUnknown)?.clone();
        let mut recovery = refund.recovery.ok_or(Refusal::RecoveryUnknown)?;
        if refund.undone || recovery.withdrawn.is_some() {
            return Err(Refusal::StatusUnchanged);
        }
        let bill = self.revised_bill(refund.payment);
        let last = bill.and_then(|key| self.last_payment(key)).unwrap_or(refund.payment);

        let reversed = if self.is_taken_back(refund.payment) {
            Err(Refusal::ReversalImpossible)
        } else {
            self.undo_refund(at, caller, id, Cause::Withdrawal)
        };
        if reversed.is_err() && payee(&self.payments[&refund.payment]).is_some() {
            let claim =
                self.claims.entry(last).or_insert(Claim { withdrawn: 0, aid: 0, open: 0, booked: 0, file });
            claim.withdrawn += refund.of_accounts();
            claim.aid += refund.of_donors();
            claim.open += refund.of_accounts();
            claim.file = file;
            self.limit_claim(last);
        } else if let Err(reason) = reversed {
            return Err(reason);
        }

        recovery.withdrawn = Some(file);
        self.refunds.get_mut(&id).expect("known").recovery = Some(recovery);
        let mut events = reversed.unwrap_or_default();
        events.push(Event::DebtSet { payment: last, debt: fen(self.debt(last)) });
        Ok(events)
    }

    /// What the area owes for the bill whose last payment this is.
    pub fn debt(&self, id: PaymentId) -> u64 {
        self.claims.get(&id).filter(|_| !self.is_taken_back(id)).map_or(0, |claim| claim.open)
    }

    /// True if the institution wants nothing for a payment any more.
    pub fn is_taken_back(&self, id: PaymentId) -> bool {
        let payment = &self.payments[&id];
        let is_refunded = refundable(payment) == 0
            && self.refunds_in_force(id).any(|refund| self.whole_refunds.contains(&refund));
        payment.reversed
            || payment.cancellations.iter().any(may_be_done)
            || is_refunded && self.revised_bill(id).is_none()
    }

    pub(super) fn refunds_in_force(&self, id: PaymentId) -> impl Iterator<Item = RefundId> {
        self.recent_refunds(id)
            .into_iter()
            .filter(|refund| !self.refunds[refund].undone && self.refunds[refund].undoes.is_none())
    }

    /// Lets a new revision ask for all that was withdrawn, as far as it states that much.
    pub(super) fn renew_claim(&mut self, former: PaymentId, last: PaymentId) {
        if let Some(claim) = self.claims.remove(&former) {
            self.claims.insert(last, Claim { open: claim.withdrawn, ..claim });
            self.limit_claim(last);
        }
    }

    /// Cuts a claim to what the last revision asks for, less what donors pay and the recoveries that stand.
    fn limit_claim(&mut self, last: PaymentId) {
        let Some(key) = self.revised_bill(last) else { return };
        let unpaid = self.revisions[&key].0.amount.get().saturating_sub(self.aid(Some(last)));
        let recovered = self.recoveries(key).map_or(0, |recoveries| recoveries.sum.get());
        let most = unpaid.min(recovered).saturating_sub(self.deducted(key));
        self.claims.entry(last).and_modify(|claim| claim.open = claim.open.min(most));
    }

    /// Books the debt that a transaction has changed, whichever it was.
    pub(super) fn book_debts(&mut self, position: Position) {
        for (payment, claim) in self.claims.clone() {
            let to = self.debt(payment);
            if to != claim.booked {
                let booking = DebtBooking { payment, at: self.now, from: claim.booked, to, file: claim.file };
                assert!(self.debt_bookings.insert(position, booking).is_none(), "two debts have changed");
                self.claims.insert(payment, Claim { booked: to, ..claim });
            }
        }
    }
}
