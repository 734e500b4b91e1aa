//! An area records the bank's answer for one row of a payment run (rule `disbursement-result`).

use super::{RuleResult, TransactionType, ensure, insures};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::{Area, Institution};
use crate::level;
use crate::stamp::Month;
use crate::state::{DisbursementState, State};
use serde::{Deserialize, Serialize};

/// Marks a disbursement as paid or as failed, once. A failed amount is unpaid again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportDisbursement {
    /// The payee.
    pub institution: Institution,
    /// The area that has ordered it.
    pub area: Area,
    /// The month of its run.
    pub month: Month,
    /// Its number.
    pub ordinal: u32,
    /// True if the transfer has failed.
    pub failed: bool,
}

impl TransactionType for ReportDisbursement {
    fn permits(&self, caller: &Caller) -> bool {
        insures(caller, self.area)
    }

    fn level(&self) -> u16 {
        level::PAYMENT_RUNS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &ReportDisbursement { institution, area, month, ordinal, failed } = self;
        let key = (area, month, institution, ordinal);
        let mut record = state.disbursements.get(key).ok_or(Refusal::DisbursementUnknown)?;
        ensure(record.state == DisbursementState::Ordered, Refusal::DisbursementRecorded)?;

        // From here on the report must succeed.
        record.state = if failed { DisbursementState::Failed } else { DisbursementState::Paid };
        state.disbursements.set(key, record);
        if failed {
            state.payee_accounts.get_or_default((area, institution)).unpaid +=
                i128::from(record.amount.get());
        }
        Ok(Events::new())
    }
}
