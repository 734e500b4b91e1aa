//! Closes a month (清分): the debts between areas become lines to be paid.
//!
//! A large month takes several steps, which ticks carry out. The first steps go over the obligations. All
//! debts of a payer to a payee are added to one line. If the sum is negative, it is added to the line in the
//! opposite direction. So a line never becomes negative, and is correct wherever a step ends.
//!
//! The other steps go over the lines, which are final by then. They calculate the totals and
//! advance money from the funds. Nothing else changes the month meanwhile, because it is over. Its
//! lines cannot be confirmed or paid before it is closed.

use super::{RuleResult, TransactionType, ensure};
use crate::command::{Caller, FundLevel};
use crate::decision::{Event, Events, Refusal};
use crate::digest::Digest;
use crate::id::{Area, Province};
use crate::level;
use crate::limits::OBLIGATIONS_PER_STEP;
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::{ObligationRecord, PeriodRecord, State, Use};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Closes the next month. Ticks continue with a large one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosePeriod {
    /// The month after the last closed one. It must be over.
    pub month: Month,
}

impl TransactionType for ClosePeriod {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let month = self.month;
        let period = state.periods.get(month);
        ensure(period.is_none_or(|period| period.closed.is_none()), Refusal::PeriodClosed)?;
        let is_next = period.is_none() && month == state.ledger_mut().clearing;
        ensure(is_next, Refusal::PeriodOutOfOrder)?;
        ensure(state.month > month, Refusal::PeriodNotOver)?;

        // From here on the closing must succeed.
        let fund_balances = (state.rule_level() >= level::FUND_GUARANTEE)
            .then(|| state.funds.iter().map(|(province, fund)| (*province, fund.balance)).collect());
        let period = PeriodRecord {
            begun: state.position,
            closed: None,
            posted: false,
            reached: None,
            obligations: 0,
            lines: 0,
            total: Sum::ZERO,
            digest: Digest::default(),
            provinces: Vec::new(),
            fund_balances,
        };
        state.periods.set(month, period);
        let mut events = Events::new();
        continue_closing(state, &mut events);
        if state.ledger_mut().clearing == month {
            events.insert(0, Event::PeriodClosing { month });
        }
        Ok(events)
    }
}

/// Continues with the month that is being closed, if there is one. Ticks call this.
pub(super) fn continue_closing(state: &mut State, events: &mut Events) {
    let month = state.ledger_mut().clearing;
    let Some(mut period) = state.periods.get(month).cloned() else { return };
    if !period.posted {
        add_obligations_to_lines(state, month, &mut period);
    }
    if period.posted && sum_lines_and_pay_advances(state, month, &mut period, events) {
        finish(state, month, &mut period, events);
    }
    state.periods.set(month, period);
}

/// All debts of one area to another in the month.
struct NetDebt {
    payer: Area,
    payee: Area,
    net: i128,
    obligations: u32,
    digest: Digest,
}

/// Adds the next obligations to their lines.
fn add_obligations_to_lines(state: &mut State, month: Month, period: &mut PeriodRecord) {
    let (payer, payee) = period.reached.unwrap_or((Area::MIN, Area::MIN));
    let of_month = (month, payer, payee)..(month.next(), Area::MIN, Area::MIN);
    // The range begins with the last pair of the previous step, which is skipped. The limit allows for it.
    let limit = OBLIGATIONS_PER_STEP + Use::ALL.len();
    let mut seen = 0;
    let mut pairs = Vec::<NetDebt>::new();

    for key @ (_, payer, payee) in state.obligations_by_pair.range(of_month) {
        let debts = state.obligations.get(key).expect("every key in the index has an obligation");
        let mut pair = NetDebt { payer, payee, net: 0, obligations: 0, digest: Digest::default() };
        for (usage, record) in Use::ALL.into_iter().zip(debts) {
            if *record != ObligationRecord::default() {
                pair.net += record.net();
                pair.obligations += 1;
                pair.digest = pair.digest.plus(record.digest(month, payer, payee, usage));
            }
        }
        seen += pair.obligations as usize;
        if seen >= limit {
            break;
        }
        if period.reached != Some((payer, payee)) {
            pairs.push(pair);
        }
    }

    period.posted = seen < limit;
    for NetDebt { payer, payee, net, obligations, digest } in pairs {
        period.reached = Some((payer, payee));
        period.obligations += obligations;
        period.digest = period.digest.plus(digest);
        if net != 0 {
            // A negative debt is a debt in the opposite direction.
            let key = if net < 0 { (month, payee, payer) } else { (month, payer, payee) };
            let line = state.lines.get_or_default(key);
            line.amount = line.amount.plus_sum(Sum::new(net.unsigned_abs()));
        }
    }
    if period.posted {
        period.reached = None;
    }
}

/// Adds the next lines to the totals. It advances those between provinces from the fund of the payer's
/// province, in the order of payer and payee. Returns true after the last line.
fn sum_lines_and_pay_advances(
    state: &mut State,
    month: Month,
    period: &mut PeriodRecord,
    events: &mut Events,
) -> bool {
    let limit = OBLIGATIONS_PER_STEP + usize::from(period.reached.is_none());
    let lines = state.clearing_lines_of(month, period.reached).take(limit);
    let lines: Vec<_> = lines.map(|((_, payer, payee), line)| (payer, payee, line.amount)).collect();
    let is_last_step = lines.len() < limit;
    // Payers of one province come one after another.
    let mut advances: Vec<(Province, Fen)> = Vec::new();
    for (payer, payee, amount) in lines {
        period.reached = Some((payer, payee));
        period.lines += 1;
        period.total = period.total.plus_sum(amount);

        let payer_province = payer.province();
        let payee_province = payee.province();
        if payer_province == payee_province {
            continue;
        }
        let payable = province_totals_mut(period, payer_province).payable;
        *payable = payable.plus_sum(amount);
        let receivable = province_totals_mut(period, payee_province).receivable;
        *receivable = receivable.plus_sum(amount);

        if state.funds.get(payer_province).is_none_or(|fund| fund.balance.is_zero()) {
            continue;
        }
        let part =
            state.funds.get_mut(payer_province).expect("the payer's fund was found above").advance(amount);
        state.lines.get_or_default((month, payer, payee)).advanced = Sum::from(part);
        match advances.last_mut() {
            Some((last, sum)) if *last == payer_province => {
                *sum = sum.checked_add(part).expect("advances never exceed the fund's balance");
            }
            Some(_) | None => advances.push((payer_province, part)),
        }
    }

    for (province, amount) in advances {
        let balance = state.funds.get(province).map_or(Fen::ZERO, |fund| fund.balance);
        events.push(Event::PrepaymentAdvanced { month, province, amount, balance });
    }
    is_last_step
}

/// A province's debts to and from other provinces.
struct ProvinceTotals<'a> {
    payable: &'a mut Sum,
    receivable: &'a mut Sum,
}

/// The position of a province in the month. It is added if the province has none yet.
fn province_totals_mut(period: &mut PeriodRecord, province: Province) -> ProvinceTotals<'_> {
    let index = match period.provinces.binary_search_by_key(&province, |(other, ..)| *other) {
        Ok(index) => index,
        Err(index) => {
            period.provinces.insert(index, (province, Sum::ZERO, Sum::ZERO));
            index
        }
    };
    let (_, payable, receivable) = &mut period.provinces[index];
    ProvinceTotals { payable, receivable }
}

/// Marks the month as closed, and reports funds that it uses heavily.
fn finish(state: &mut State, month: Month, period: &mut PeriodRecord, events: &mut Events) {
    period.closed = Some(state.now);
    period.reached = None;
    state.ledger_mut().clearing = month.next();
    let PeriodRecord { lines, total, digest, .. } = *period;
    events.push(Event::PeriodClosed { month, lines, total, digest });

    for (province, owes, _) in &period.provinces {
        let Some(share) = state.fund_share(month, *province, *owes) else { continue };
        let red = match share.level {
            FundLevel::Normal => continue,
            FundLevel::Yellow => false,
            FundLevel::Red => true,
        };
        events.push(Event::PrepaymentAlarm { month, province: *province, percent: share.percent, red });
    }
}
