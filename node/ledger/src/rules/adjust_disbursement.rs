//! An area records money that has passed between it and an institution outside a payment run (rule
//! `disbursement-adjustment`).

use super::{RuleResult, TransactionType, ensure, insures};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::{Area, FileNumber, Institution};
use crate::level;
use crate::money::Fen;
use crate::state::{DisbursementRecord, DisbursementState, State};
use serde::{Deserialize, Serialize};

/// Books a repaid debt, a transfer that has come back, or one that was wrongly reported as failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdjustDisbursement {
    /// The institution. It must have been in a payment run of the area.
    pub institution: Institution,
    /// The area.
    pub area: Area,
    /// The amount.
    pub amount: Fen,
    /// True if the area has got the money, and false if the institution has.
    pub repaid: bool,
    /// The case number. It must differ from that of the account's last adjustment.
    pub file: FileNumber,
}

impl TransactionType for AdjustDisbursement {
    fn permits(&self, caller: &Caller) -> bool {
        insures(caller, self.area)
    }

    fn level(&self) -> u16 {
        level::PAYMENT_RUNS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &AdjustDisbursement { institution, area, amount, repaid, file } = self;
        let mut account =
            state.payee_accounts.get((area, institution)).ok_or(Refusal::DisbursementUnknown)?;
        ensure(account.adjusted != Some(file), Refusal::DisbursementRecorded)?;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;

        // From here on the adjustment must succeed.
        let record = DisbursementRecord {
            position: state.position,
            at: state.now,
            due: 0,
            amount,
            state: if repaid { DisbursementState::Repaid } else { DisbursementState::Paid },
            file: Some(file),
        };
        account.unpaid += record.change_of_unpaid();
        account.disbursements += 1;
        account.adjusted = Some(file);
        state.payee_accounts.set((area, institution), account);
        state.disbursements.set((area, account.month, institution, account.disbursements), record);
        Ok(Events::new())
    }
}
