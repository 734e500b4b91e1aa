//! Checks that a bill is paid once.
//!
//! An invoice record claims a bill for one payment. If as many payments are claimed as have an unrefunded
//! bill, no bill is paid twice. Only otherwise is the claim of each payment looked up, which is slow.

use super::{Auditor, Invariant};
use crate::id::{Institution, Reference};
use crate::money::{Fen, Sum};
use crate::rules::invoice::claims;
use crate::state::{InvoiceRecord, Payee, PaymentNo, PaymentRecord, Spent};
use alloc::vec::Vec;
use core::ops::Range;

/// The bill of an institution that a payment has paid.
fn bill_of(payment: &PaymentRecord) -> Option<(Institution, Reference)> {
    let Payee::Institution(institution, _) = payment.payee else { return None };
    Some((institution, payment.invoice.as_deref()?.bill?))
}

impl Auditor<'_, '_> {
    /// Counts the payments in a range that must claim their bills.
    pub(super) fn count_paid_bills(&mut self, range: Range<usize>) {
        for (.., record) in self.state.payments.within(range).filter(|(.., record)| bill_of(record).is_some())
        {
            self.audit.count(Invariant::OneEffect);
            self.totals.unclaimed_bills += i64::from(!record.unrefunded().is_zero());
        }
    }

    /// Subtracts the payments that a range of invoices claims.
    pub(super) fn count_claims(&mut self, range: Range<usize>) {
        let payments = &self.state.payments;
        let claimed = |record: &InvoiceRecord| match record.billed {
            Some(Spent::Paid(payment)) if payment < payments.next_number() => Some(payment),
            _ => None,
        };
        let invoices = self.state.invoices.within(range);
        payments.prefetch_numbers(
            &invoices.clone().filter_map(|(.., record)| claimed(record)).collect::<Vec<_>>(),
        );
        for (_, key, record) in invoices {
            self.audit.count(Invariant::OnePair);
            let payment = claimed(record).map(|payment| &payments[payment]);
            let is_claim =
                payment.is_some_and(|paid| bill_of(paid) == Some(*key) && !paid.unrefunded().is_zero());
            self.totals.unclaimed_bills -= i64::from(is_claim);
        }
    }

    /// Checks invariant 8 for a range of payments. Only one payment can claim a bill, so a second payment of
    /// it is found here.
    pub(super) fn check_paid_once(&mut self, range: Range<usize>) {
        for (_, id, record) in self.state.payments.within(range) {
            if let Some((institution, _)) = bill_of(record) {
                let is_claimed = record.unrefunded().is_zero()
                    || claims(self.state, institution, record.invoice.as_deref()).any(|found| found == id.0);
                let message = "its bill is paid twice, or is not known as paid";
                self.audit.expect(Invariant::OneEffect, id, is_claimed, message);
            }
        }
    }

    /// Checks invariant 9 for a range of revised bills.
    pub(super) fn check_revisions(&mut self, range: Range<usize>) {
        let payments = &self.state.payments;
        let exists = |payment: &PaymentNo| *payment < payments.next_number();
        let revisions = self.state.revisions.within(range);
        let paid = revisions.clone().filter_map(|(.., record)| record.payment.filter(exists));
        payments.prefetch_numbers(&paid.collect::<Vec<_>>());
        for (_, (_, bill), record) in revisions {
            let is_of_bill = record
                .payment
                .is_none_or(|payment| exists(&payment) && payments[payment].bill() == Some(*bill));
            self.audit.check(Invariant::OnePair, bill, is_of_bill, "a bill is not found by its number");
        }
    }

    /// Checks invariant 9 for the debts of withdrawn recoveries. Their changes, which the statements show,
    /// add up to them.
    pub(super) fn check_debts(&mut self) {
        let state = self.state;
        let mut owed = Sum::ZERO;
        for (payment, debt) in state.debts.iter() {
            let holds = *payment < state.payments.next_number()
                && debt.owed == if state.is_taken_back(*payment) { Fen::ZERO } else { debt.claim() };
            self.audit.check(Invariant::OnePair, &debt.file, holds, "a debt does not match its bill");
            owed = owed.plus(debt.owed);
        }
        let changes = state.debt_changes.iter().map(|(_, change)| change);
        let (from, to) = changes
            .fold((owed, Sum::ZERO), |(from, to), change| (from.plus(change.from), to.plus(change.to)));
        self.audit.expect(
            Invariant::OnePair,
            &"debts",
            from == to,
            "the debts are not the sum of their changes",
        );
    }
}
