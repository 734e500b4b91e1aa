//! Checks that a bill is paid once, and that rules find it by its key.

use super::{Auditor, Invariant};
use crate::rules::invoice::standing;
use crate::state::Payee;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariant 8 for some payments. Only one stands for a bill of a code, so a second one is found.
    pub(super) fn paid_once(&mut self, places: Range<usize>) {
        for (_, id, record) in self.state.payments.within(places) {
            let invoice = record.invoice.as_deref().filter(|invoice| invoice.bill.is_some());
            if let (Payee::Institution(institution, _), Some(_)) = (record.payee, invoice) {
                let stands = record.left().is_zero()
                    || standing(self.state, institution, invoice).any(|found| found == id.0);
                self.audit.check(
                    Invariant::OneEffect,
                    id,
                    stands,
                    "its bill is paid twice, or is not known as paid",
                );
            }
        }
    }

    /// Checks invariant 9 for some references and bills.
    pub(super) fn bills(&mut self, places: Range<usize>) {
        for (number, key, _) in self.state.invoices.within(places) {
            let is_found = self.state.invoices.find(*key) == Some(number);
            self.audit.check(Invariant::OnePair, &key.0, is_found, "a bill is not found by its number");
        }
    }
}
