//! Laws of money. They follow from the answers alone, as a book or a platform would keep them.
//!
//! 1. No transaction raises a relation's net payments above the quota that it was given, less recalls and
//!    reductions.
//! 2. What donors and the area pay of a revised bill is its revision's aid less the recoveries that were not
//!    withdrawn, and at least zero. A refund or a cancellation beside the revisions can only lower it.
//!
//! `checker/money.rs` has the third one, which is about the parts of a relation's money.
//!
//! The area's debt for a bill never exceeds what it has withdrawn, and a refund takes its exact amount from
//! the payment and that debt together.

use super::Model;
use super::records::RefundRecord;
use super::revisions::{BillKey, issuer};
use ledger::state::Issuer;
use ledger::{Call, Event, PaymentId, RelationId, Transaction};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Default)]
struct Quota {
    given: i128,
    paid: i128,
}

#[derive(Default)]
struct RevisedBill {
    aid: u64,
    payments: BTreeSet<PaymentId>,
    /// True once something else than a recovery has lowered it since its revision.
    is_lowered: bool,
}

pub struct MoneyLaws {
    /// The rule level from which the laws are demanded.
    from_level: u16,
    is_in_force: bool,
    quotas: BTreeMap<RelationId, Quota>,
    revisions: BTreeMap<BillKey, u32>,
    bills: BTreeMap<BillKey, RevisedBill>,
    /// The number of transactions that were checked, and of the revisions among them that have deducted a
    /// recovery.
    pub checked: u64,
    pub deductions: u64,
    pub debt_changes: u64,
    /// The debts after the last transaction.
    debts: BTreeMap<PaymentId, u64>,
}

/// The recoveries of some payments that were withdrawn and not reversed.
fn withdrawn(model: &Model, counts: impl Fn(PaymentId) -> bool) -> impl Iterator<Item = &RefundRecord> {
    let standing = model.refunds.values().filter(|refund| !refund.undone);
    let withdrawn =
        standing.filter(|refund| refund.recovery.is_some_and(|recovery| recovery.withdrawn.is_some()));
    withdrawn.filter(move |refund| counts(refund.payment))
}

impl MoneyLaws {
    pub fn from_level(from_level: u16) -> MoneyLaws {
        let (quotas, revisions, bills, debts) = Default::default();
        MoneyLaws {
            from_level,
            is_in_force: false,
            quotas,
            revisions,
            bills,
            checked: 0,
            deductions: 0,
            debt_changes: 0,
            debts,
        }
    }

    /// Checks a transaction that the model has just decided. A refused one has no events.
    pub fn check(
        &mut self,
        model: &Model,
        transaction: &Transaction,
        events: &[Event],
    ) -> Result<(), String> {
        let raised = self.follow_quotas(&transaction.call, events);
        let revised = self.follow_revision(transaction, events);
        if !self.is_in_force {
            if model.rule_level >= self.from_level {
                self.begin(model);
            }
            return Ok(());
        }
        self.checked += 1;
        self.debt_changes = model.debt_bookings.len() as u64;
        self.check_debts(model, &transaction.call, events)?;

        for relation in raised.into_iter().filter(|id| model.relations[id].direct.is_none()) {
            let Quota { given, paid } = self.quotas[&relation];
            if paid > given {
                return Err(format!(
                    "the first law fails: {relation:?} was given {given}, and has paid {paid}"
                ));
            }
        }
        if let Some((key, aid)) = revised {
            let bill = self.bills.entry(key).or_default();
            (bill.aid, bill.is_lowered) = (aid, false);
            bill.payments.extend(model.last_payment(key));
            // The first revision may replace a settlement that was recovered.
            if model.replaced_recoveries.contains_key(&key) && matches!(key, (Issuer::Institution(_), _)) {
                bill.payments
                    .extend(model.payments.keys().filter(|id| model.revised_bill(**id) == Some(key)));
            }
        }
        for (key, bill) in &mut self.bills {
            let is_revised = revised.is_some_and(|(revised, _)| revised == *key);
            let is_own = |event: &Event| matches!(event, Event::Refunded { payment, .. } | Event::RefundUndone { payment, .. } | Event::DebtSet { payment, .. } if bill.payments.contains(payment));
            let is_recovery = matches!(transaction.call, Call::Recover(_));
            if !is_revised && !events.iter().any(is_own) {
                continue;
            }
            bill.is_lowered |= !is_revised && !is_recovery && matches!(events[0], Event::Refunded { .. })
                || matches!(transaction.call, Call::Refund(_))
                || model
                    .last_payment(*key)
                    .is_some_and(|last| model.claims.contains_key(&last) && model.is_taken_back(last));
            let net: u64 = bill.payments.iter().map(|id| model.aid(Some(*id)) + model.debt(*id)).sum();
            let recoveries =
                model.refunds.values().filter(|refund| refund.recovery.is_some() && !refund.undone);
            let parts = recoveries
                .filter(|refund| bill.payments.contains(&refund.payment))
                .flat_map(|refund| &refund.legs);
            let recovered: u64 = parts.map(|part| part.amount.get()).sum();
            let owed: u64 =
                withdrawn(model, |id| bill.payments.contains(&id)).map(RefundRecord::of_donors).sum();
            let recovered = recovered - owed;
            let due = bill.aid.saturating_sub(recovered);
            self.deductions += u64::from(is_revised && recovered > 0);
            if net > due || net < due && !bill.is_lowered {
                return Err(format!(
                    "the second law fails: {key:?} has {} less {recovered}, and is paid {net}",
                    bill.aid
                ));
            }
        }
        Ok(())
    }

    fn check_debts(&mut self, model: &Model, call: &Call, events: &[Event]) -> Result<(), String> {
        let debts = model.claims.keys().map(|id| (*id, model.debt(*id))).collect();
        let before = std::mem::replace(&mut self.debts, debts);
        for (&id, &debt) in self.debts.iter().filter(|(id, debt)| before.get(id) != Some(debt)) {
            let bill = model.revised_bill(id);
            let most =
                withdrawn(model, |other| other == id || bill.is_some() && model.revised_bill(other) == bill);
            let most: u64 = most.map(RefundRecord::of_accounts).sum();
            if debt > most {
                return Err(format!(
                    "the law of debts fails: {id:?} has a debt of {debt}, and {most} were withdrawn"
                ));
            }
        }

        let (Call::Refund(sent), [first, ..]) = (call, events) else { return Ok(()) };
        let refunded = if let Event::Refunded { amount, .. } = first { amount.get() } else { 0 };
        let (from, to) = (before.get(&sent.payment).copied().unwrap_or(0), model.debt(sent.payment));
        if sent.amount.map_or(to == 0, |amount| refunded + from == amount.get() + to) {
            return Ok(());
        }
        Err(format!("the law of debts fails: it refunds {refunded}, and takes the debt from {from} to {to}"))
    }

    /// What earlier rules have paid or promised beyond a quota counts as given.
    fn begin(&mut self, model: &Model) {
        self.is_in_force = true;
        for (id, quota) in self.quotas.iter_mut().filter(|(id, _)| model.relations.contains_key(id)) {
            let promised = model.unused(*id) + model.held(*id) + model.reclaimable(*id);
            quota.given = quota.given.max(quota.paid + i128::from(promised));
        }
    }

    /// Returns the relations whose net payments the events raise.
    fn follow_quotas(&mut self, call: &Call, events: &[Event]) -> Vec<RelationId> {
        let mut paid: BTreeMap<RelationId, i128> = BTreeMap::new();
        let mut pay = |relation, amount: ledger::Fen, sign: i128| {
            *paid.entry(relation).or_default() += sign * i128::from(amount.get());
        };
        for event in events {
            match event {
                Event::QuotaSet { relation, amount, .. }
                | Event::OfferAccepted { relation, amount, .. }
                | Event::QuotaImported { relation, amount, .. } => {
                    self.quotas.entry(*relation).or_default().given += i128::from(amount.get());
                }
                Event::QuotaReduced { relation, amount, .. }
                    if matches!(call, Call::ReduceQuota(_) | Call::RecallImport(_)) =>
                {
                    self.quotas.entry(*relation).or_default().given -= i128::from(amount.get());
                }
                Event::Settled { legs, .. } => legs.iter().for_each(|leg| pay(leg.relation, leg.amount, 1)),
                Event::RefundUndone { legs, .. } => {
                    legs.iter().for_each(|leg| pay(leg.relation, leg.amount, 1))
                }
                Event::Refunded { legs, .. } => legs.iter().for_each(|leg| pay(leg.relation, leg.amount, -1)),
                _ => {}
            }
        }
        for (relation, more) in &paid {
            self.quotas.entry(*relation).or_default().paid += more;
        }
        paid.into_iter().filter(|(_, more)| *more > 0).map(|(relation, _)| relation).collect()
    }

    /// Returns the bill and its aid, if the transaction is a new highest revision.
    fn follow_revision(&mut self, transaction: &Transaction, events: &[Event]) -> Option<(BillKey, u64)> {
        let (Call::ReviseBill(sent), Some(&Event::BillRevised { revision, aid, .. })) =
            (&transaction.call, events.last())
        else {
            return None;
        };
        let key = (issuer(&transaction.caller), sent.bill);
        if self.revisions.insert(key, revision) == Some(revision) {
            return None;
        }
        let is_exact = sent.exact || sent.premium.is_some();
        assert!(aid == sent.amount || aid < sent.amount && !is_exact, "{sent:?} has the aid {aid:?}");
        Some((key, aid.get()))
    }
}
