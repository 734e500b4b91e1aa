//! The debts between areas and provinces for a month, and the use of prepayment funds.

use crate::command::FundLevel;
use crate::id::{Area, Province};
use crate::money::Sum;
use crate::stamp::{Month, Stamp};
use crate::state::{ClearingRecord, ObligationRecord, PeriodRecord, PrepaymentRecord, State, Use, policy_at};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// A debt of a payer's area to a payee's area for a month and a use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Obligation {
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The purpose of the money.
    pub usage: Use,
    /// The sums that were charged and refunded.
    pub record: ObligationRecord,
}

/// A clearing line of a closed month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClearingLine {
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The amount, its confirmations and its payments.
    pub record: ClearingRecord,
}

/// The debts between provinces for a month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Positions {
    /// The moment at which the month was closed. If there is none, the sums may still change.
    pub closed: Option<Stamp>,
    /// The provinces with debts, in the order of their codes.
    pub provinces: Vec<ProvincePosition>,
}

/// The debts between one province and all others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProvincePosition {
    /// The province.
    pub province: Province,
    /// The sum that this province owes.
    pub owes: Sum,
    /// The sum that others owe to this province.
    pub owed: Sum,
}

impl ProvincePosition {
    /// The balance. It is negative if the province owes more. The balances of a month add up to zero.
    pub fn net(&self) -> i128 {
        self.owed.get() as i128 - self.owes.get() as i128
    }
}

/// The lines from one province to another for a month, added up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProvinceLine {
    /// The debt.
    pub amount: Sum,
    /// The amount that was paid.
    pub paid: Sum,
    /// The number of lines.
    pub lines: u32,
    /// The number of lines that the payer's province has confirmed.
    pub payer_confirmed: u32,
    /// The number of lines that the payee's province has confirmed.
    pub payee_confirmed: u32,
    /// The number of lines with a dispute.
    pub disputed: u32,
}

/// The share of its prepayment fund that a province needs for a month (rule `fund-usage`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FundUsage {
    /// The province's debts to others. A closed month counts by its lines, and an open one by
    /// its payments and refunds so far.
    pub used: Sum,
    /// The fund, or an empty one if its size was never set.
    pub fund: PrepaymentRecord,
    /// `used` in percent of the fund's money for that month, rounded down, or none without a fund.
    pub percent: Option<u64>,
    /// The level by the current policy.
    pub level: FundLevel,
}

/// The recommended size of a province's prepayment fund.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecommendedFund {
    /// The number of closed months in the average. If there are none, there is no recommendation.
    pub months: u8,
    /// The province's debts to others in those months.
    pub cleared: Sum,
    /// The average month, times the percentage of the policy, rounded half up to whole fen.
    pub size: Sum,
}

/// All obligations of a month, from this pair of areas on.
fn obligations_from(
    state: &State,
    month: Month,
    payer: Area,
    payee: Area,
) -> impl Iterator<Item = Obligation> {
    let pairs = state.obligations_by_pair.range((month, payer, payee)..(month.next(), Area::MIN, Area::MIN));
    pairs.flat_map(|key @ (_, payer, payee)| {
        let uses = Use::ALL.into_iter().zip(state.obligations.get(key).copied().unwrap_or_default());
        let uses = uses.filter(|(_, record)| *record != ObligationRecord::default());
        uses.map(move |(usage, record)| Obligation { payer, payee, usage, record })
    })
}

/// The first `limit` obligations of a month after the cursor `after`, in the order of payer, payee and use.
pub fn obligations(
    state: &State,
    month: Month,
    after: Option<(Area, Area, Use)>,
    limit: usize,
) -> Vec<Obligation> {
    let (payer, payee, _) = after.unwrap_or((Area::MIN, Area::MIN, Use::Institution));
    let found = obligations_from(state, month, payer, payee);
    found.filter(|found| Some((found.payer, found.payee, found.usage)) > after).take(limit).collect()
}

/// The first `limit` lines of a month after the cursor `after`, in the order of payer and payee. There are
/// none until the month is closed.
pub fn lines(state: &State, month: Month, after: Option<(Area, Area)>, limit: usize) -> Vec<ClearingLine> {
    if closed_period(state, month).is_none() {
        return Vec::new();
    }
    let lines = state.clearing_lines_of(month, after);
    let lines = lines.map(|((_, payer, payee), record)| ClearingLine { payer, payee, record });
    lines.take(limit).collect()
}

/// The lines that an open month would have if it were closed now.
fn preliminary_lines(state: &State, month: Month) -> BTreeMap<(Area, Area), Sum> {
    // Like the closing of a month, this adds up all uses of a pair first. A negative sum is a
    // debt in the opposite direction.
    let mut pairs: BTreeMap<(Area, Area), i128> = BTreeMap::new();
    for Obligation { payer, payee, record, .. } in obligations_from(state, month, Area::MIN, Area::MIN) {
        *pairs.entry((payer, payee)).or_default() += record.net();
    }
    let mut lines: BTreeMap<(Area, Area), Sum> = BTreeMap::new();
    for ((payer, payee), net) in pairs.into_iter().filter(|(_, net)| *net != 0) {
        let pair = if net < 0 { (payee, payer) } else { (payer, payee) };
        let line = lines.entry(pair).or_default();
        *line = line.plus_sum(Sum::new(net.unsigned_abs()));
    }
    lines
}

/// The lines between provinces for a month, added up by payer and payee. Those of an open month are
/// preliminary.
pub fn province_lines(state: &State, month: Month) -> BTreeMap<(Province, Province), ProvinceLine> {
    let mut found: BTreeMap<(Province, Province), ProvinceLine> = BTreeMap::new();
    let mut add = |payer: Area, payee: Area, record: &ClearingRecord| {
        if payer.province() == payee.province() {
            return;
        }
        let line = found.entry((payer.province(), payee.province())).or_default();
        line.amount = line.amount.plus_sum(record.amount);
        line.paid = line.paid.plus_sum(record.paid);
        line.lines += 1;
        line.payer_confirmed += u32::from(record.payer_confirmed);
        line.payee_confirmed += u32::from(record.payee_confirmed);
        line.disputed += u32::from(!record.disputes.is_empty());
    };
    if closed_period(state, month).is_some() {
        state
            .clearing_lines_of(month, None)
            .for_each(|((_, payer, payee), record)| add(payer, payee, &record));
    } else {
        for ((payer, payee), amount) in preliminary_lines(state, month) {
            add(payer, payee, &ClearingRecord { amount, ..ClearingRecord::default() });
        }
    }
    found
}

/// The debts between provinces for a month.
pub fn positions(state: &State, month: Month) -> Positions {
    if let Some(period) = closed_period(state, month) {
        let provinces = period.provinces.iter();
        let provinces = provinces.map(|&(province, owes, owed)| ProvincePosition { province, owes, owed });
        return Positions { closed: period.closed, provinces: provinces.collect() };
    }

    let mut provinces = BTreeMap::new();
    let empty = |province| ProvincePosition { province, owes: Sum::ZERO, owed: Sum::ZERO };
    for ((payer, payee), line) in province_lines(state, month) {
        let debtor = provinces.entry(payer).or_insert(empty(payer));
        debtor.owes = debtor.owes.plus_sum(line.amount);
        let creditor = provinces.entry(payee).or_insert(empty(payee));
        creditor.owed = creditor.owed.plus_sum(line.amount);
    }
    Positions { closed: None, provinces: provinces.into_values().collect() }
}

/// The share of its prepayment fund that a province needs for a month.
pub fn fund_usage(state: &State, month: Month, province: Province) -> FundUsage {
    let used = match closed_period(state, month) {
        Some(period) => owed_by(period, province),
        None => state.usages.get((month, province)).copied().unwrap_or(Sum::ZERO),
    };
    let fund = state.funds.get(province).copied().unwrap_or_default();
    let share = state.fund_share(month, province, used);
    let percent = share.map(|share| share.percent);
    let level = share.map_or(FundLevel::Normal, |share| share.level);
    FundUsage { used, fund, percent, level }
}

/// The recommended size of a province's prepayment fund, from the average of the last closed months.
pub fn recommended_fund(state: &State, province: Province) -> RecommendedFund {
    let mut recommended = RecommendedFund { months: 0, cleared: Sum::ZERO, size: Sum::ZERO };
    let Some(ledger) = &state.ledger else { return recommended };
    let policy = policy_at(&state.policies, ledger.now);
    let mut month = ledger.clearing;
    while recommended.months < policy.prepayment_months {
        month = month.previous();
        let Some(period) = closed_period(state, month) else { break };
        recommended.months += 1;
        recommended.cleared = recommended.cleared.plus_sum(owed_by(period, province));
    }

    let divisor = 100 * u128::from(recommended.months);
    let dividend = recommended.cleared.get() * u128::from(policy.prepayment_percent);
    recommended.size = Sum::new((dividend + divisor / 2).checked_div(divisor).unwrap_or(0)); // rounds half up
    recommended
}

/// The sum that a province owes to others for a closed month.
fn owed_by(period: &PeriodRecord, province: Province) -> Sum {
    let Ok(index) = period.provinces.binary_search_by_key(&province, |(other, ..)| *other) else {
        return Sum::ZERO;
    };
    let (_, owes, _) = period.provinces[index];
    owes
}

fn closed_period(state: &State, month: Month) -> Option<&PeriodRecord> {
    state.periods.get(month).filter(|period| period.closed.is_some())
}
