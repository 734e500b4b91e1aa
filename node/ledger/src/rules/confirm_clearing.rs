//! A province confirms a line of a closed month.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Area, Province};
use crate::money::Sum;
use crate::stamp::Month;
use crate::state::{ClearingRecord, State};
use serde::{Deserialize, Serialize};

/// The caller's province confirms a line by its exact amount. If both areas lie in one province,
/// this confirms both sides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmClearing {
    /// The month.
    pub month: Month,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The amount of the line.
    pub amount: Sum,
}

impl TransactionType for ConfirmClearing {
    fn permits(&self, caller: &Caller) -> bool {
        caller_province_if_party(caller, self.payer, self.payee).is_some()
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ConfirmClearing { month, payer, payee, amount } = self;
        let province = caller_province_if_party(caller, payer, payee).ok_or(Refusal::NotPermitted)?;
        let record = require_line(state, month, payer, payee)?;
        ensure(amount == record.amount, Refusal::LineDiffers)?;
        let by_payer = payer.province() == province;
        let by_payee = payee.province() == province;
        let adds_confirmation = by_payer && !record.payer_confirmed || by_payee && !record.payee_confirmed;
        ensure(adds_confirmation, Refusal::LineConfirmed)?;

        // From here on the confirmation must succeed.
        let record = state.lines.get_or_default((month, payer, payee));
        record.payer_confirmed |= by_payer;
        record.payee_confirmed |= by_payee;
        done(Event::ClearingConfirmed { month, payer, payee, by_payer, by_payee })
    }
}

/// The caller's province, if it is on one side of the line.
pub(super) fn caller_province_if_party(caller: &Caller, payer: Area, payee: Area) -> Option<Province> {
    let Caller::Province(province) = *caller else { return None };
    [payer, payee].iter().any(|area| area.province() == province).then_some(province)
}

/// The line, if its month is closed.
pub(super) fn require_line(
    state: &State,
    month: Month,
    payer: Area,
    payee: Area,
) -> RuleResult<ClearingRecord> {
    let is_closed = state.periods.get(month).is_some_and(|period| period.closed.is_some());
    ensure(is_closed, Refusal::PeriodOpen)?;
    state.lines.get((month, payer, payee)).ok_or(Refusal::LineUnknown)
}
