//! Checks that the accounts of institutions are the sums of their disbursements.

use super::steps::StepwiseAudit;
use super::{Auditor, Invariant};
use crate::query::disbursements::{DisbursementKey, PayeeKey};
use crate::state::{DisbursementRecord, PayeeAccount};

impl StepwiseAudit<'_> {
    /// Checks a part of invariant 14. Accounts move between the areas of a province when these merge, so the
    /// sums are those of provinces.
    pub(super) fn check_disbursements(&mut self) -> Option<()> {
        self.scan_records(self.state().disbursements.iter(), |auditor, rows| {
            auditor.add_disbursements(rows)
        })?;
        self.scan_records(self.state().payee_accounts.iter(), |auditor, rows| {
            auditor.subtract_accounts(rows)
        })?;
        self.run_step(0, |auditor| {
            for (province, rest) in &auditor.totals.disbursed {
                let message = "the accounts of institutions are not the sums of their disbursements";
                auditor.audit.check(Invariant::Closed, province, *rest == (0, 0), message);
            }
        })
    }
}

impl Auditor<'_, '_> {
    fn add_disbursements(&mut self, rows: &[(DisbursementKey, DisbursementRecord)]) {
        for ((area, ..), record) in rows {
            let (unpaid, count) = self.totals.disbursed.entry(area.province()).or_default();
            *unpaid = unpaid.wrapping_add(record.change_of_unpaid());
            *count += 1;
        }
    }

    fn subtract_accounts(&mut self, rows: &[(PayeeKey, PayeeAccount)]) {
        for ((area, _), account) in rows {
            let (unpaid, count) = self.totals.disbursed.entry(area.province()).or_default();
            *unpaid = unpaid.wrapping_sub(account.unpaid);
            *count -= i64::from(account.disbursements);
        }
    }
}
