//! Checks that a bill is paid once, and that rules find it by its key.

use super::{Auditor, Invariant};
use crate::rules::invoice::claims;
use crate::state::Payee;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariant 8 for some payments. Only one stands for a bill of a code, so a second one is found.
    pub(super) fn check_paid_once(&mut self, range: Range<usize>) {
        for (_, id, record) in self.state.payments.within(range) {
            let invoice = record.invoice.as_deref().filter(|invoice| invoice.bill.is_some());
            if let (Payee::Institution(institution, _), Some(_)) = (record.payee, invoice) {
                let is_claimed = record.unrefunded().is_zero()
                    || claims(self.state, institution, invoice).any(|found| found == id.0);
                self.audit.check(
                    Invariant::OneEffect,
                    id,
                    is_claimed,
                    "its bill is paid twice, or is not known as paid",
                );
            }
        }
    }

    /// Checks invariant 9 for some references and bills.
    pub(super) fn check_bills(&mut self, range: Range<usize>) {
        for (number, key, _) in self.state.invoices.within(range) {
            let is_found = self.state.invoices.find(*key) == Some(number);
            self.audit.check(Invariant::OnePair, &key.0, is_found, "a bill is not found by its number");
        }
    }
}
