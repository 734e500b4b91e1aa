//! A province pays into its prepayment fund (预付金).

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Province;
use crate::money::{Fen, Sum};
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The province pays into its fund, up to the agreed size (rule `fund-size`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FundPrepayment {
    /// The province.
    pub province: Province,
    /// The amount.
    pub amount: Fen,
}

impl TransactionType for FundPrepayment {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.province)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &FundPrepayment { province, amount } = self;
        ensure(state.provinces.get(province).is_some(), Refusal::ProvinceUnknown)?;
        let fund = state.funds.get(province).filter(|fund| !fund.size.is_zero());
        let fund = fund.ok_or(Refusal::FundExceeded)?;
        ensure(fund.total().plus(amount) <= Sum::from(fund.size), Refusal::FundExceeded)?;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;

        // From here on the payment must succeed.
        let fund = state.funds.get_or_default(province);
        fund.balance = fund.balance.checked_add(amount).expect("a fund's balance never exceeds its size");
        fund.funded = fund.funded.plus(amount);
        let balance = fund.balance;
        done(Event::PrepaymentFunded { province, amount, balance })
    }
}
