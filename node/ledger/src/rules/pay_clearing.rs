//! A line of a closed month is paid (清算).

use super::confirm_clearing::require_line;
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::State;
use crate::state::min_of;
use serde::{Deserialize, Serialize};

/// The payer's province pays a line, in part or in full. If the line was advanced from its fund,
/// the payment first refills the fund.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayClearing {
    /// The month.
    pub month: Month,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The amount, which cannot exceed the outstanding one.
    pub amount: Fen,
}

impl TransactionType for PayClearing {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.payer.province())
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &PayClearing { month, payer, payee, amount } = self;
        let record = require_line(state, month, payer, payee)?;
        let confirmed = record.payer_confirmed && record.payee_confirmed;
        ensure(confirmed || !state.policy.confirm_before_payment, Refusal::LineUnconfirmed)?;
        ensure(Sum::from(amount) <= record.outstanding(), Refusal::LineExceeded)?;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;

        // From here on the payment must succeed.
        let refilled = min_of(amount, record.advanced.saturating_sub(record.refilled));
        let record = state.lines.get_or_default((month, payer, payee));
        record.paid = record.paid.plus(amount);
        record.refilled = record.refilled.plus(refilled);
        let outstanding = record.outstanding();
        if !refilled.is_zero() {
            state
                .funds
                .get_mut(payer.province())
                .expect("a province that has advanced a line has a fund")
                .refill(refilled);
        }
        done(Event::ClearingPaid { month, payer, payee, amount, refilled, outstanding })
    }
}
