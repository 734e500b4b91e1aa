//! Bills and references: an institution pays a bill once, and finds its payments again.

use super::undo::left;
use super::{Memo, Model, PaymentRecord, Reasons, RuleResult};
use ledger::command::{Invoice, Premium};
use ledger::decision::Original;
use ledger::state::Payee;
use ledger::{Caller, Event, Institution, PaymentId, Person, Position, Reference, Refusal, RequestId};
use std::collections::BTreeSet;

/// The most payments that are found by one reference.
const FOUND: usize = 16;

pub(super) fn payee(bill: &PaymentRecord) -> Option<Institution> {
    match bill.payee {
        Payee::Institution(shop, _) => Some(shop),
        Payee::Premium(..) => None,
    }
}

impl Model {
    /// The last payments of an institution with this reference, the oldest first.
    pub fn referred(&self, shop: Institution, name: Reference) -> Vec<PaymentId> {
        let named =
            |bill: &PaymentRecord| bill.invoice.as_ref().and_then(|noted| noted.reference) == Some(name);
        let bills = self.bills.iter().filter(|(_, bill)| payee(bill) == Some(shop) && named(bill));
        let found: Vec<PaymentId> = bills.map(|(id, _)| *id).collect();
        found[found.len().saturating_sub(FOUND)..].to_vec()
    }

    /// The names of all bills and references that were ever used.
    pub fn invoiced(&self) -> BTreeSet<(Institution, Reference)> {
        let mut names: BTreeSet<_> = self.claims.keys().copied().collect();
        for bill in self.bills.values() {
            if let (Some(shop), Some(noted)) = (payee(bill), &bill.invoice) {
                names.extend(noted.reference.iter().chain(&noted.bill).map(|name| (shop, *name)));
            }
        }
        for hold in self.holds.values() {
            let bill = hold.invoice.as_ref().and_then(|noted| noted.bill);
            names.extend(bill.map(|name| (hold.institution, name)));
        }
        names
    }

    /// Notes that this payment or hold takes its bill.
    pub(super) fn claim(&mut self, shop: Institution, noted: Option<&Invoice>, at: Position) {
        if let Some(name) = noted.and_then(|noted| noted.bill) {
            self.claims.insert((shop, name), at);
        }
    }

    /// The last payment or hold that took a bill under each code of an institution, if it still stands.
    pub(super) fn claimed(&self, shop: Institution, noted: Option<&Invoice>) -> Vec<Position> {
        let Some(name) = noted.and_then(|noted| noted.bill) else { return vec![] };
        let stands = |last: &Position| {
            let is_paid = self.bills.get(&PaymentId(*last)).is_some_and(|bill| left(bill) > 0);
            is_paid || self.open_holds().any(|hold| hold.0 == *last && self.now < self.holds[&hold].expires)
        };
        self.namesakes(shop)
            .into_iter()
            .filter_map(|shop| self.claims.get(&(shop, name)).copied())
            .filter(stands)
            .collect()
    }

    /// The payment of a premium, under any id of the person.
    pub(super) fn premium_paid(&self, person: Person, premium: Premium, year: u16) -> Option<PaymentId> {
        let person = self.whole(person);
        [person]
            .iter()
            .chain(&self.human(person).story.joined)
            .find_map(|id| self.premiums.get(&(*id, premium, year)).copied())
    }

    /// The payments with this reference that have something left to refund.
    pub(super) fn reversible(&self, shop: Institution, name: Reference) -> Vec<PaymentId> {
        let found = self.referred(shop, name).into_iter();
        found.filter(|id| left(&self.bills[id]) > 0).collect()
    }

    pub(super) fn reverse_payment(&mut self, at: Position, caller: &Caller, name: Reference) -> RuleResult {
        let Caller::Institution(shop) = *caller else { panic!("only institutions get here") };
        let mut reasons = Reasons::new();
        let found = self.referred(shop, name);
        let Some(last) = found.last().copied() else { return reasons.stop(Refusal::ReferenceUnknown) };
        let open = self.reversible(shop, name);
        reasons.when(open.len() > 1, Refusal::ReferenceAmbiguous);
        // Nobody knows what became of payments that are not found any more.
        reasons.when(found.len() == FOUND, Refusal::ReferenceAmbiguous);
        // The caller may be asking again for an earlier reversal.
        let again = found.iter().any(|id| self.bills[id].reversed);
        reasons.when(again && !open.is_empty(), Refusal::ReferenceAmbiguous);
        reasons.when(open.iter().any(|id| self.is_old(&self.bills[id])), Refusal::RefundTooLate);
        reasons.end()?;
        let payment = open.first().copied().unwrap_or(last);
        let mut events = self.unpay(at, payment);
        let paid = |(id, memo): &(&(RequestId, Caller), &mut Memo)| {
            id.1 == *caller && memo.first.position == payment.0 && memo.sent.is_some()
        };
        if let Some((_, memo)) = self.memory.iter_mut().find(paid) {
            memo.first.reversed_by.get_or_insert(at);
        }
        let found = if events.is_empty() { Original::NoEffect } else { Original::Undone };
        events.push(Event::PaymentReversed { payment, found });
        Ok(events)
    }
}
