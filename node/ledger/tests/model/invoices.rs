//! Bills and references: an institution pays a bill once, and finds its payments again.

use super::refunds::refundable;
use super::{Model, PaymentRecord, Reasons, RememberedRequest, RuleResult, level};
use ledger::command::Invoice;
use ledger::decision::Original;
use ledger::state::Payee;
use ledger::{Caller, Event, Institution, PaymentId, Position, Reference, Refusal, RequestId};
use std::collections::BTreeSet;

/// The most payments that are found by one reference.
const MAX_PAYMENTS_PER_REFERENCE: usize = 16;

/// The most refunds of a payment whose bill can be paid again.
const MAX_REFUNDS_PER_BILL: usize = 256;

pub(super) fn payee(payment: &PaymentRecord) -> Option<Institution> {
    match payment.payee {
        Payee::Institution(institution, _) => Some(institution),
        Payee::Premium(..) => None,
    }
}

impl Model {
    /// The last payments of an institution with this reference, the oldest first.
    pub fn payments_with_reference(&self, institution: Institution, name: Reference) -> Vec<PaymentId> {
        let named = |payment: &PaymentRecord| {
            payment.invoice.as_ref().and_then(|facts| facts.reference) == Some(name)
        };
        let payments =
            self.payments.iter().filter(|(_, payment)| payee(payment) == Some(institution) && named(payment));
        let found: Vec<PaymentId> = payments.map(|(id, _)| *id).collect();
        found[found.len().saturating_sub(MAX_PAYMENTS_PER_REFERENCE)..].to_vec()
    }

    /// The names of all bills and references that were ever used.
    pub fn invoiced(&self) -> BTreeSet<(Institution, Reference)> {
        let mut names: BTreeSet<_> = self.billed.keys().copied().collect();
        for payment in self.payments.values() {
            if let (Some(institution), Some(facts)) = (payee(payment), &payment.invoice) {
                names.extend(facts.reference.iter().chain(&facts.bill).map(|name| (institution, *name)));
            }
        }
        for hold in self.holds.values() {
            let bill = hold.invoice.as_ref().and_then(|facts| facts.bill);
            names.extend(bill.map(|name| (hold.institution, name)));
        }
        names
    }

    /// Records that this payment or hold is the one that pays its bill.
    pub(super) fn claim_bill(&mut self, institution: Institution, facts: Option<&Invoice>, at: Position) {
        if let Some(name) = facts.and_then(|facts| facts.bill) {
            self.billed.insert((institution, name), at);
        }
    }

    /// The last payment or hold that took a bill under each code of an institution, if it still stands.
    pub(super) fn bill_claims(&self, institution: Institution, facts: Option<&Invoice>) -> Vec<Position> {
        let Some(name) = facts.and_then(|facts| facts.bill) else { return vec![] };
        let is_in_force = |last: &Position| {
            let is_paid = self.payments.get(&PaymentId(*last)).is_some_and(|payment| {
                let has_bill = payment.invoice.as_ref().and_then(|facts| facts.bill) == Some(name);
                refundable(payment) > 0 && (has_bill || self.rule_level < level::CANCELLATION_CLAIMS_NO_BILL)
            });
            is_paid || self.open_holds().any(|hold| hold.0 == *last && self.now < self.holds[&hold].expires)
        };
        self.codes_sharing_bills(institution)
            .into_iter()
            .filter_map(|institution| self.billed.get(&(institution, name)).copied())
            .filter(is_in_force)
            .collect()
    }

    /// The last payment of a bill under each code that counts, whether it stands or not.
    pub(super) fn last_payments_of_bill(
        &self,
        institution: Institution,
        facts: Option<&Invoice>,
    ) -> Vec<PaymentId> {
        let Some(name) = facts.and_then(|facts| facts.bill) else { return vec![] };
        let codes = match self.rule_level {
            level::BILLS_STAY_TAKEN.. => self.codes_sharing_bills(institution),
            _ => vec![institution],
        };
        let has_bill =
            |payment: &PaymentRecord| payment.invoice.as_ref().and_then(|facts| facts.bill) == Some(name);
        let last =
            codes.into_iter().filter_map(|code| self.billed.get(&(code, name)).copied().map(PaymentId));
        last.filter(|id| self.payments.get(id).is_some_and(has_bill)).collect()
    }

    /// True if a recovery keeps the bill of this payment from being paid again (rule `correction-recovery`).
    pub(super) fn stays_recovered(&self, payment: PaymentId) -> bool {
        let mut refunds: Vec<_> = self.listed_refunds.iter().map(|id| &self.refunds[id]).collect();
        refunds.retain(|refund| refund.payment == payment);
        let is_recovered = refunds.iter().any(|refund| refund.recovery.is_some() && !refund.undone);
        let has_replaced =
            self.revised_bill(payment).is_some_and(|key| self.replaced_recoveries.contains_key(&key));
        self.rule_level >= level::BILLS_STAY_TAKEN
            && (is_recovered || has_replaced || self.has_too_many_refunds(payment))
    }

    pub(super) fn is_recovery_deducted(&self, payment: PaymentId) -> bool {
        let mut refunds = self.recent_refunds(payment).into_iter().map(|id| &self.refunds[&id]);
        self.rule_level >= level::RECOVERIES_ARE_DEDUCTED
            && refunds.any(|refund| refund.recovery.is_some() && !refund.undone)
    }

    pub(super) fn has_too_many_refunds(&self, payment: PaymentId) -> bool {
        self.listed_refunds.iter().filter(|id| self.refunds[id].payment == payment).count()
            > MAX_REFUNDS_PER_BILL
    }

    /// The refunds of a payment that rules look at, the newest first.
    pub(super) fn recent_refunds(&self, payment: PaymentId) -> Vec<ledger::RefundId> {
        let refunds = self.listed_refunds.iter().rev().filter(|id| self.refunds[id].payment == payment);
        refunds.take(MAX_REFUNDS_PER_BILL).copied().collect()
    }

    /// True if a recovery keeps the issuer from cancelling or raising a payment, which it does at level 8.
    pub(super) fn has_standing_recovery(&self, payment: PaymentId) -> bool {
        let mut refunds = self.recent_refunds(payment).into_iter().map(|id| &self.refunds[&id]);
        (level::RECOVERIES_STAND..level::RECOVERIES_ARE_DEDUCTED).contains(&self.rule_level)
            && refunds.any(|refund| refund.recovery.is_some() && !refund.undone)
    }

    /// The payments with this reference that have something left to refund.
    pub(super) fn reversible(&self, institution: Institution, name: Reference) -> Vec<PaymentId> {
        let found = self.payments_with_reference(institution, name).into_iter();
        found.filter(|id| refundable(&self.payments[id]) > 0).collect()
    }

    pub(super) fn reverse_payment(&mut self, at: Position, caller: &Caller, name: Reference) -> RuleResult {
        let Caller::Institution(institution) = *caller else { panic!("only institutions get here") };
        let mut reasons = Reasons::new();
        let found = self.payments_with_reference(institution, name);
        let Some(last) = found.last().copied() else { return reasons.refuse(Refusal::ReferenceUnknown) };
        let open = self.reversible(institution, name);
        reasons.add_if(open.len() > 1, Refusal::ReferenceAmbiguous);
        // A full list may lack older payments with the same reference.
        reasons.add_if(found.len() == MAX_PAYMENTS_PER_REFERENCE, Refusal::ReferenceAmbiguous);
        // The caller may be asking again for an earlier reversal.
        let was_reversed = found.iter().any(|id| self.payments[id].reversed);
        reasons.add_if(was_reversed && !open.is_empty(), Refusal::ReferenceAmbiguous);
        reasons.check()?;
        let payment = open.first().copied().unwrap_or(last);
        reasons.add_if(
            self.has_standing_recovery(payment) && !self.payments[&payment].reversed,
            Refusal::BillRecovered,
        );
        reasons.add_if(
            open.iter().any(|id| self.is_past_refund_deadline(&self.payments[id])),
            Refusal::RefundTooLate,
        );
        reasons.check()?;
        let mut events = self.reverse_settlement(at, payment);
        let paid = |(id, remembered): &(&(RequestId, Caller), &mut RememberedRequest)| {
            let (_, sender) = id;
            sender == caller && remembered.first.position == payment.0 && remembered.sent.is_some()
        };
        if let Some((_, remembered)) = self.remembered.iter_mut().find(paid) {
            remembered.first.reversed_by.get_or_insert(at);
        }
        let found = if events.is_empty() { Original::NoEffect } else { Original::Undone };
        events.push(Event::PaymentReversed { payment, found });
        Ok(events)
    }
}
