//! The payer's province asks to take back a payment of a clearing line.

use super::confirm_clearing::require_line;
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Area, FileNumber};
use crate::level;
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{Recall, State, min_of};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// Asks to take back all or part of what was paid on a clearing line. No money moves until the payee's
/// province confirms. The request replaces any earlier one for the line (rule `correction-clearing`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecallClearing {
    /// The month.
    pub month: Month,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The amount. From `level::RECALL_WITHDRAWALS` on, zero withdraws a request that waits.
    pub amount: Fen,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for RecallClearing {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.payer.province())
    }

    fn level(&self) -> u16 {
        level::CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RecallClearing { month, payer, payee, amount, file } = self;
        let is_waiting = require_line(state, month, payer, payee)?.recall.is_some();
        let can_withdraw = is_waiting && state.rule_level() >= level::RECALL_WITHDRAWALS;
        ensure(!amount.is_zero() || can_withdraw, Refusal::AmountZero)?;
        ensure(amount <= max_recall(state, (month, payer, payee)), Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        let recall = (!amount.is_zero()).then(|| Box::new(Recall { amount, file }));
        state.lines.get_or_default((month, payer, payee)).recall = recall;
        done(Event::RecallAsked { month, payer, payee, amount, file })
    }
}

/// The largest amount of a line that can be recalled: what has reached the payee, and what has refilled the
/// fund and is still there.
pub(super) fn max_recall(state: &State, key: (Month, Area, Area)) -> Fen {
    let (_month, payer, _payee) = key;
    let record = state.lines.get(key).unwrap_or_default();
    let balance = state.funds.get(payer.province()).map_or(Fen::ZERO, |fund| fund.balance);
    let paid_to_payee = record.paid.saturating_sub(record.refilled);
    let still_in_fund = min_of(balance, record.refilled);
    min_of(Fen::MAX, paid_to_payee.plus(still_in_fund))
}
