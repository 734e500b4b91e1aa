//! Checks that a bill is paid once, and that rules find it by its key.

use super::{Auditor, Invariant};
use crate::money::{Fen, Sum};
use crate::rules::invoice::claims;
use crate::state::Payee;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariant 8 for a range of payments. Only one payment can claim a bill, so a second payment of
    /// it is found here.
    pub(super) fn check_paid_once(&mut self, range: Range<usize>) {
        for (_, id, record) in self.state.payments.within(range) {
            let invoice = record.invoice.as_deref().filter(|invoice| invoice.bill.is_some());
            if let (Payee::Institution(institution, _), Some(_)) = (record.payee, invoice) {
                let is_claimed = record.unrefunded().is_zero()
                    || claims(self.state, institution, invoice).any(|found| found == id.0);
                let message = "its bill is paid twice, or is not known as paid";
                self.audit.check(Invariant::OneEffect, id, is_claimed, message);
            }
        }
    }

    /// Checks invariant 9 for a range of revised bills.
    pub(super) fn check_revisions(&mut self, range: Range<usize>) {
        for (number, key, record) in self.state.revisions.within(range) {
            let (_, bill) = *key;
            let is_found = self.state.revisions.find(*key) == Some(number);
            let is_of_bill = record.payment.is_none_or(|payment| {
                payment < self.state.payments.next_number()
                    && self.state.payments[payment].bill() == Some(bill)
            });
            self.audit.check(
                Invariant::OnePair,
                &bill,
                is_found && is_of_bill,
                "a bill is not found by its number",
            );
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

    /// Checks invariant 9 for a range of references and bills.
    pub(super) fn check_bills(&mut self, range: Range<usize>) {
        for (number, key, _) in self.state.invoices.within(range) {
            let (institution, _) = key;
            let is_found = self.state.invoices.find(*key) == Some(number);
            self.audit.check(Invariant::OnePair, institution, is_found, "a bill is not found by its number");
        }
    }
}
