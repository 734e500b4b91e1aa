//! The payee's province confirms that a payment of a clearing line is taken back.

use super::confirm_clearing::require_line;
use super::recall_clearing::max_recall;
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::level;
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Takes back the payment that the payer's province has asked to recall, so that the amount is outstanding
/// again. The money that reached the payee is recalled first. Any rest had repaid an advance, which the
/// prepayment fund makes again (rule `correction-clearing`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmRecall {
    /// The month.
    pub month: Month,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The amount that the payer's province has asked for.
    pub amount: Fen,
}

impl TransactionType for ConfirmRecall {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.payee.province())
    }

    fn level(&self) -> u16 {
        level::CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &ConfirmRecall { month, payer, payee, amount } = self;
        let requested =
            require_line(state, month, payer, payee)?.recall.filter(|recall| recall.amount == amount);
        let file = requested.ok_or(Refusal::RecallDiffers)?.file;
        ensure(amount <= max_recall(state, (month, payer, payee)), Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        let record = state.lines.get_or_default((month, payer, payee));
        record.paid = record.paid.saturating_sub(Sum::from(amount));
        record.recall = None;
        let advanced_again = record.refilled.saturating_sub(record.paid);
        let outstanding = record.outstanding();
        record.refilled = record.refilled.saturating_sub(advanced_again);
        if advanced_again != Sum::ZERO {
            state
                .funds
                .get_mut(payer.province())
                .expect("a province that has advanced a line has a fund")
                .advance(advanced_again);
        }
        done(Event::ClearingRecalled { month, payer, payee, amount, outstanding, file })
    }
}
