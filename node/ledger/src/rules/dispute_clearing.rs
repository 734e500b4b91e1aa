//! A province disputes a line of a closed month.

use super::confirm_clearing::{caller_province_if_party, require_line};
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, DisputeReason};
use crate::decision::{Event, Refusal};
use crate::id::{Area, FileNumber};
use crate::limits::MAX_DISPUTES;
use crate::stamp::Month;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The caller's province disputes a line. The line does not change. Errors are corrected in the
/// current month.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisputeClearing {
    /// The month.
    pub month: Month,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The error.
    pub reason: DisputeReason,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for DisputeClearing {
    fn permits(&self, caller: &Caller) -> bool {
        caller_province_if_party(caller, self.payer, self.payee).is_some()
    }

    fn level(&self) -> u16 {
        self.file.level()
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &DisputeClearing { month, payer, payee, reason, file } = self;
        let province = caller_province_if_party(caller, payer, payee).ok_or(Refusal::NotPermitted)?;
        ensure(
            require_line(state, month, payer, payee)?.disputes.len() < MAX_DISPUTES,
            Refusal::DisputesFull,
        )?;

        // From here on the dispute must succeed.
        let now = state.now;
        state.lines.get_or_default((month, payer, payee)).disputes.push((now, province, reason, file));
        done(Event::ClearingDisputed { month, payer, payee })
    }
}
