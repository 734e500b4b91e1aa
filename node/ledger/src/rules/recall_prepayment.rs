//! A province takes back money that it has put into its prepayment fund.

use super::{RuleResult, Verb, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Province};
use crate::level;
use crate::money::Fen;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Takes money out of the fund, as far as it is not advanced. The agreed size stays (rule `correction-fund`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecallPrepayment {
    /// The province.
    pub province: Province,
    /// The amount.
    pub amount: Fen,
    /// The case number.
    pub file: FileNumber,
}

impl Verb for RecallPrepayment {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.province)
    }

    fn level(&self) -> u16 {
        level::CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RecallPrepayment { province, amount, file } = self;
        ensure(state.provinces.get(province).is_some(), Refusal::ProvinceUnknown)?;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let balance = state.funds.get(province).and_then(|fund| fund.balance.checked_sub(amount));
        let balance = balance.ok_or(Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        let fund = state.funds.get_or_default(province);
        fund.balance = balance;
        fund.returned = fund.returned.plus(amount);
        done(Event::PrepaymentRecalled { province, amount, balance, file })
    }
}
