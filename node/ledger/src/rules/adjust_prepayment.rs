//! The size of a province's prepayment fund is agreed.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Province;
use crate::money::{Fen, Sum};
use crate::state::State;
use crate::state::min_of;
use serde::{Deserialize, Serialize};

/// Sets the size of a province's prepayment fund. Money above it goes back to the province.
/// Advances count as part of the fund, but cannot go back. If later payments refill the fund above
/// its size, that money stays until the size is set again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdjustPrepayment {
    /// The province.
    pub province: Province,
    /// The size.
    pub size: Fen,
}

impl TransactionType for AdjustPrepayment {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &AdjustPrepayment { province, size } = self;
        ensure(state.provinces.get(province).is_some(), Refusal::ProvinceUnknown)?;

        // From here on the adjustment must succeed.
        let fund = state.funds.get_or_default(province);
        let returned = min_of(fund.balance, fund.total().saturating_sub(Sum::from(size)));
        fund.size = size;
        fund.balance = fund.balance.checked_sub(returned).expect("no more leaves a fund than its balance");
        fund.returned = fund.returned.plus(returned);
        done(Event::PrepaymentAdjusted { province, size, returned })
    }
}
