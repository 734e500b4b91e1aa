//! A province takes back money that it has put into its prepayment fund.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Province};
use crate::level;
use crate::limits::GUARANTEED_MONTHS;
use crate::money::{Fen, Sum};
use crate::state::{State, min_of};
use core::iter::successors;
use serde::{Deserialize, Serialize};

/// Takes money out of the fund, as far as it is neither advanced nor needed for the province's debts. The
/// agreed size stays (rule `correction-fund`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecallPrepayment {
    /// The province.
    pub province: Province,
    /// The amount.
    pub amount: Fen,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for RecallPrepayment {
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
        ensure(amount <= max_recall(state, province), Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        let fund = state.funds.get_or_default(province);
        let balance = fund.balance.checked_sub(amount).expect("no more leaves a fund than its balance");
        fund.balance = balance;
        fund.returned = fund.returned.plus(amount);
        done(Event::PrepaymentRecalled { province, amount, balance, file })
    }
}

/// The largest amount that a province can take out of its fund.
pub(super) fn max_recall(state: &State, province: Province) -> Fen {
    let balance = state.funds.get(province).map_or(Fen::ZERO, |fund| fund.balance);
    if balance.is_zero() || state.rule_level() < level::FUND_GUARANTEE {
        return balance;
    }
    min_of(balance, Sum::from(balance).saturating_sub(unsecured_debts(state, province)))
}

/// The debts to other provinces that the province has not paid, and its fund has not advanced.
fn unsecured_debts(state: &State, province: Province) -> Sum {
    let Some(first_open) = state.ledger.as_ref().map(|ledger| ledger.clearing) else { return Sum::ZERO };
    let mut debts = Sum::ZERO;
    for ((month, debtor), owed) in state.usages.iter() {
        if *month >= first_open && *debtor == province {
            debts = debts.plus_sum(*owed);
        }
    }

    let earlier = successors(Some(first_open.previous()), |month| Some(month.previous()));
    let closed = earlier.take(GUARANTEED_MONTHS).take_while(|month| state.periods.get(*month).is_some());
    for ((.., payee), line) in closed.flat_map(|month| state.clearing_lines_payable_by(month, province)) {
        if payee.province() != province {
            let open_advance = line.advanced.saturating_sub(line.refilled);
            debts = debts.plus_sum(line.outstanding().saturating_sub(open_advance));
        }
    }
    debts
}
