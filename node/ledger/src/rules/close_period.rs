//! Closes a month (清分): the debts between areas become lines to be paid.
//!
//! A large month takes several steps, which ticks carry out. The first steps go over the
//! obligations. All debts of a payer to a payee are added to one line. If the sum is negative, it
//! is added to the line in the opposite direction. So a line never becomes negative, and is correct
//! wherever a step ends.
//!
//! The other steps go over the lines, which are final by then. They calculate the totals and
//! advance money from the funds. Nothing else changes the month meanwhile, because it is over. Its
//! lines cannot be confirmed or paid before it is closed.

use super::{RuleResult, Verb, ensure};
use crate::command::{Caller, FundLevel};
use crate::decision::{Event, Events, Refusal};
use crate::digest::Digest;
use crate::id::{Area, Province};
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

impl Verb for ClosePeriod {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let month = self.month;
        let is_closed = state.periods.get(month).map(|period| period.closed.is_some());
        ensure(is_closed != Some(true), Refusal::PeriodClosed)?;
        let is_next = is_closed.is_none() && month == state.ledger_mut().clearing;
        ensure(is_next, Refusal::PeriodOutOfOrder)?;
        ensure(state.month > month, Refusal::PeriodNotOver)?;

        // From here on the closing must succeed.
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
        post_obligations(state, month, &mut period);
    }
    if period.posted && total_and_advance_lines(state, month, &mut period, events) {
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
fn post_obligations(state: &mut State, month: Month, period: &mut PeriodRecord) {
    let (payer, payee) = period.reached.unwrap_or((Area::MIN, Area::MIN));
    let of_month = (month, payer, payee)..(month.next(), Area::MIN, Area::MIN);
    // The search finds the last pair of the step before again, and skips it.
    let limit = OBLIGATIONS_PER_STEP + Use::ALL.len();
    let mut seen = 0;
    let mut pairs = Vec::<NetDebt>::new();
    for key @ (_, payer, payee) in state.obligations_by_pair.range(of_month) {
        let debts = state.obligations.get(key).expect("the index names obligations");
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
        let (payer, payee) = if net < 0 { (payee, payer) } else { (payer, payee) };
        if net != 0 {
            let line = state.lines.get_or_default((month, payer, payee));
            line.amount = line.amount.plus_sum(Sum::new(net.unsigned_abs()));
        }
    }
    if period.posted {
        period.reached = None;
    }
}

/// Counts the next lines. Advances those between provinces from the fund of the payer's province,
/// in the order of payer and payee. Returns true at the end.
fn total_and_advance_lines(
    state: &mut State,
    month: Month,
    period: &mut PeriodRecord,
    events: &mut Events,
) -> bool {
    let limit = OBLIGATIONS_PER_STEP + usize::from(period.reached.is_none());
    let lines = state.lines_of(month, period.reached).take(limit);
    let lines: Vec<_> = lines.map(|((_, payer, payee), line)| (payer, payee, line.amount)).collect();
    let is_last_step = lines.len() < limit;
    // Payers of one province come one after another.
    let mut advances: Vec<(Province, Fen)> = Vec::new();
    for (payer, payee, amount) in lines {
        period.reached = Some((payer, payee));
        period.lines += 1;
        period.total = period.total.plus_sum(amount);
        let owing = payer.province();
        let owed = payee.province();
        if owing == owed {
            continue;
        }
        let (owes, _) = position_of(period, owing);
        *owes = owes.plus_sum(amount);
        let (_, is_owed) = position_of(period, owed);
        *is_owed = is_owed.plus_sum(amount);
        if state.funds.get(owing).is_none_or(|fund| fund.balance.is_zero()) {
            continue;
        }
        let part = state.funds.get_mut(owing).expect("found just now").advance(amount);
        state.lines.get_or_default((month, payer, payee)).advanced = Sum::ZERO.plus(part);
        match advances.last_mut() {
            Some((last, sum)) if *last == owing => {
                *sum = sum.checked_add(part).expect("no more than the fund held");
            }
            Some(_) | None => advances.push((owing, part)),
        }
    }
    for (province, amount) in advances {
        let balance = state.funds.get(province).map_or(Fen::ZERO, |fund| fund.balance);
        events.push(Event::PrepaymentAdvanced { month, province, amount, balance });
    }
    is_last_step
}

/// The sums that a province owes to others and is owed by others.
fn position_of(period: &mut PeriodRecord, province: Province) -> (&mut Sum, &mut Sum) {
    let index = match period.provinces.binary_search_by_key(&province, |(other, ..)| *other) {
        Ok(index) => index,
        Err(index) => {
            period.provinces.insert(index, (province, Sum::ZERO, Sum::ZERO));
            index
        }
    };
    let (_, owes, owed) = &mut period.provinces[index];
    (owes, owed)
}

/// Marks the month as closed, and reports funds that it uses heavily.
fn finish(state: &mut State, month: Month, period: &mut PeriodRecord, events: &mut Events) {
    period.closed = Some(state.now);
    period.reached = None;
    state.ledger_mut().clearing = month.next();
    let PeriodRecord { lines, total, digest, .. } = *period;
    events.push(Event::PeriodClosed { month, lines, total, digest });
    for (province, owes, _) in &period.provinces {
        let Some(percent) = state.funds.get(*province).and_then(|fund| fund.percent(*owes)) else { continue };
        let red = match state.policy.fund_level(percent) {
            FundLevel::Normal => continue,
            FundLevel::Yellow => false,
            FundLevel::Red => true,
        };
        events.push(Event::PrepaymentAlarm { month, province: *province, percent, red });
    }
}
