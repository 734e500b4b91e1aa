//! Closed months, their lines, and the funds of provinces.

use super::transaction_types::LineKey;
use super::{Model, ObligationSums, Reasons, RuleResult, fen, level, total_owed};
use ledger::command::{Caller, DisputeReason};
use ledger::digest::Digest;
use ledger::stamp::Month;
use ledger::state::{ClearingRecord, PeriodRecord, PrepaymentRecord};
use ledger::{Area, Event, FileNumber, FundLevel, Position, Province, Refusal, Sum};
use std::collections::{BTreeMap, BTreeSet};

/// The most disputes of a line.
const MAX_DISPUTES: usize = 16;

/// The closed months whose lines a fund guarantees.
const GUARANTEED_MONTHS: usize = 12;

/// The first bytes of the key and of the value with which an obligation enters the digest of its month.
const DIGEST_KEY_TAG: u8 = 12;
const DIGEST_VALUE_TAG: u8 = 3;

/// The debts between one province and all others.
#[derive(Default)]
struct ProvinceDebts {
    owes: u128,
    owed: u128,
}

fn minus(sum: Sum, part: Sum) -> Sum {
    Sum::new(sum.get() - part.get())
}

fn plus(sum: Sum, more: u128) -> Sum {
    Sum::new(sum.get() + more)
}

impl Model {
    pub(super) fn close_period(&mut self, at: Position, month: Month) -> RuleResult {
        let mut reasons = Reasons::new();
        let known = self.periods.get(&month);
        reasons.add_if(known.is_some_and(|period| period.closed.is_some()), Refusal::PeriodClosed);
        reasons.add_if(month != self.first_open_month || known.is_some(), Refusal::PeriodOutOfOrder);
        reasons.add_if(self.now.month() <= month, Refusal::PeriodNotOver);
        reasons.check()?;
        let balances = self.funds.iter().map(|(province, fund)| (*province, fund.balance)).collect();
        let period = PeriodRecord {
            begun: at,
            closed: None,
            posted: false,
            reached: None,
            obligations: 0,
            lines: 0,
            total: Sum::ZERO,
            digest: Digest::default(),
            provinces: vec![],
            fund_balances: (self.rule_level >= level::FUND_GUARANTEE).then_some(balances),
        };
        self.periods.insert(month, period);
        Ok(self.finish_closing(month))
    }

    /// Closes a month at once. All debts of one area to another are one line, and a negative
    /// sum is added to the opposite line.
    fn finish_closing(&mut self, month: Month) -> Vec<Event> {
        let mut nets: BTreeMap<(Area, Area), i128> = BTreeMap::new();
        let mut digest = Digest::default();
        let mut obligations = 0;
        for ((of, payer, payee, usage), ObligationSums { charged, refunded }) in &self.obligations {
            if *of != month {
                continue;
            }
            *nets.entry((*payer, *payee)).or_default() += *charged as i128 - *refunded as i128;
            obligations += 1;
            let year = of.year.to_be_bytes();
            let payer = payer.code().to_be_bytes();
            let payee = payee.code().to_be_bytes();
            let key = [&[DIGEST_KEY_TAG], &year[..], &[of.month], &payer, &payee, &[*usage as u8]].concat();
            let value = [&[DIGEST_VALUE_TAG], &charged.to_le_bytes()[..], &refunded.to_le_bytes()].concat();
            digest = digest.plus(Digest::of(&key, &value));
        }
        let mut amounts: BTreeMap<(Area, Area), u128> = BTreeMap::new();
        for ((payer, payee), net) in nets {
            let line = if net < 0 { (payee, payer) } else { (payer, payee) };
            *amounts.entry(line).or_default() += net.unsigned_abs();
        }
        amounts.retain(|_, amount| *amount > 0);

        let mut events = vec![];
        let mut positions: BTreeMap<Province, ProvinceDebts> = BTreeMap::new();
        let mut advances: BTreeMap<Province, u64> = BTreeMap::new();
        let mut total = 0;
        for ((payer, payee), amount) in &amounts {
            let mut line = ClearingRecord { amount: Sum::new(*amount), ..ClearingRecord::default() };
            total += amount;
            let owing = payer.province();
            let owed = payee.province();
            if owing != owed {
                positions.entry(owing).or_default().owes += amount;
                positions.entry(owed).or_default().owed += amount;
                if let Some(fund) = self.funds.get_mut(&owing) {
                    let part = u64::try_from(*amount).unwrap_or(u64::MAX).min(fund.balance.get());
                    fund.balance = fen(fund.balance.get() - part);
                    fund.drawn = plus(fund.drawn, u128::from(part));
                    line.advanced = Sum::new(u128::from(part));
                    *advances.entry(owing).or_default() += part;
                }
            }
            self.lines.insert((month, *payer, *payee), line);
        }
        for (province, amount) in advances.into_iter().filter(|(_, amount)| *amount > 0) {
            let balance = self.funds[&province].balance;
            events.push(Event::PrepaymentAdvanced { month, province, amount: fen(amount), balance });
        }
        let lines = amounts.len() as u32;
        let total = Sum::new(total);
        events.push(Event::PeriodClosed { month, lines, total, digest });
        for (&province, ProvinceDebts { owes, .. }) in &positions {
            if let (Some(percent), alarm @ (FundLevel::Yellow | FundLevel::Red)) =
                self.fund_usage(month, province, *owes)
            {
                let red = alarm == FundLevel::Red;
                events.push(Event::PrepaymentAlarm { month, province, percent, red });
            }
        }
        let now = self.now;
        let period = self.periods.get_mut(&month).expect("being closed");
        period.closed = Some(now);
        period.posted = true;
        period.obligations = obligations;
        period.lines = lines;
        period.total = total;
        period.digest = digest;
        for (province, ProvinceDebts { owes, owed }) in positions {
            period.provinces.push((province, Sum::new(owes), Sum::new(owed)));
        }
        self.first_open_month = month.next();
        events
    }

    /// The money that a fund has for a month, if the province has a fund (rule `fund-usage`).
    pub(super) fn fund_money(&self, month: Month, province: Province) -> Option<u128> {
        let fund = self.funds.get(&province).filter(|fund| fund.size.get() > 0)?;
        let mut money = if self.rule_level >= level::FUND_GUARANTEE { fund.balance } else { fund.size };
        if let Some(period) = self.periods.get(&month) {
            money = period.fund_balances.as_ref().map_or(fund.size, |balances| {
                let balances: BTreeMap<_, _> = balances.iter().copied().collect();
                balances.get(&province).copied().unwrap_or_default()
            });
        }
        Some(money.get().into())
    }

    /// The usage of a fund in percent, and its alarm.
    pub fn fund_usage(&self, month: Month, province: Province, owes: u128) -> (Option<u64>, FundLevel) {
        let Some(money) = self.fund_money(month, province) else { return (None, FundLevel::Normal) };
        let percent = match (owes, money) {
            (0, _) => 0,
            (_, 0) => 100,
            _ => (owes * 100 / money).min(u64::MAX.into()) as u64,
        };
        let falls_short = owes > money && self.rule_level >= level::FUND_GUARANTEE;
        let alarm = if falls_short || percent >= self.policy().red_percent.into() {
            FundLevel::Red
        } else if percent >= self.policy().yellow_percent.into() {
            FundLevel::Yellow
        } else {
            FundLevel::Normal
        };
        (Some(percent), alarm)
    }

    /// The money that a province may take out of its fund (rule `correction-fund`).
    pub(super) fn free_in_fund(&self, province: Province) -> u64 {
        let balance = self.funds.get(&province).map_or(0, |fund| fund.balance.get());
        if self.rule_level < level::FUND_GUARANTEE {
            return balance;
        }
        let mut open: BTreeSet<Month> = self.obligations.keys().map(|(month, ..)| *month).collect();
        open.retain(|month| !self.periods.contains_key(month));
        let mut owes: u128 = open.iter().map(|month| total_owed(&self.debts(*month, &[]), province)).sum();
        let guaranteed: Vec<&Month> = self.periods.keys().rev().take(GUARANTEED_MONTHS).collect();
        for ((month, payer, payee), line) in &self.lines {
            if guaranteed.contains(&month) && payer.province() == province && payee.province() != province {
                // The payee has the advance, and the payments that did not refill the fund.
                owes += line.amount.get() - line.advanced.get() - (line.paid.get() - line.refilled.get());
            }
        }
        u128::from(balance).saturating_sub(owes) as u64
    }

    pub(super) fn line(&self, reasons: &mut Reasons, line: LineKey) -> Result<ClearingRecord, Refusal> {
        let (month, ..) = line;
        let closed = self.periods.get(&month).is_some_and(|period| period.closed.is_some());
        if !closed {
            return reasons.refuse(Refusal::PeriodOpen);
        }
        match self.lines.get(&line) {
            Some(record) => Ok(record.clone()),
            None => reasons.refuse(Refusal::LineUnknown),
        }
    }

    pub(super) fn confirm_line(&mut self, caller: &Caller, line: LineKey, amount: Sum) -> RuleResult {
        let (month, payer, payee) = line;
        let by_payer = *caller == Caller::Province(payer.province());
        let by_payee = *caller == Caller::Province(payee.province());
        let mut reasons = Reasons::new();
        let record = self.line(&mut reasons, line)?;
        reasons.add_if(record.amount != amount, Refusal::LineDiffers);
        let done = (!by_payer || record.payer_confirmed) && (!by_payee || record.payee_confirmed);
        reasons.add_if(done, Refusal::LineConfirmed);
        reasons.check()?;
        let record = self.lines.get_mut(&line).expect("known");
        record.payer_confirmed |= by_payer;
        record.payee_confirmed |= by_payee;
        Ok(vec![Event::ClearingConfirmed { month, payer, payee, by_payer, by_payee }])
    }

    pub(super) fn dispute_line(
        &mut self,
        caller: &Caller,
        line: LineKey,
        reason: DisputeReason,
        file: FileNumber,
    ) -> RuleResult {
        let Caller::Province(province) = *caller else { panic!("only provinces get here") };
        let (month, payer, payee) = line;
        let mut reasons = Reasons::new();
        let record = self.line(&mut reasons, line)?;
        reasons.add_if(record.disputes.len() >= MAX_DISPUTES, Refusal::DisputesFull);
        reasons.check()?;
        let now = self.now;
        self.lines.get_mut(&line).expect("known").disputes.push((now, province, reason, file));
        Ok(vec![Event::ClearingDisputed { month, payer, payee }])
    }

    pub(super) fn pay_line(&mut self, line: LineKey, amount: u64) -> RuleResult {
        let (month, payer, payee) = line;
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        let record = self.line(&mut reasons, line)?;
        let both = record.payer_confirmed && record.payee_confirmed;
        reasons.add_if(self.policy().confirm_before_payment && !both, Refusal::LineUnconfirmed);
        let outstanding = minus(record.amount, record.paid);
        reasons.add_if(u128::from(amount) > outstanding.get(), Refusal::LineExceeded);
        reasons.check()?;
        let advanced = minus(record.advanced, record.refilled).get();
        let refilled = advanced.min(u128::from(amount)) as u64;
        let record = self.lines.get_mut(&line).expect("known");
        record.paid = plus(record.paid, u128::from(amount));
        record.refilled = plus(record.refilled, u128::from(refilled));
        if let Some(fund) = self.funds.get_mut(&payer.province()) {
            fund.balance = fen(fund.balance.get() + refilled);
            fund.drawn = minus(fund.drawn, Sum::new(u128::from(refilled)));
        }
        let outstanding = Sum::new(outstanding.get() - u128::from(amount));
        let amount = fen(amount);
        let refilled = fen(refilled);
        Ok(vec![Event::ClearingPaid { month, payer, payee, amount, refilled, outstanding }])
    }

    pub(super) fn pay_into_fund(&mut self, province: Province, amount: u64) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        reasons.add_if(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        let fund = self.funds.get(&province).copied().unwrap_or_default();
        let paid_in = u128::from(fund.balance.get()) + fund.drawn.get() + u128::from(amount);
        reasons.add_if(fund.size.is_zero() || paid_in > u128::from(fund.size.get()), Refusal::FundExceeded);
        reasons.check()?;
        let fund = self.funds.get_mut(&province).expect("it has a size");
        fund.balance = fen(fund.balance.get() + amount);
        fund.funded = plus(fund.funded, u128::from(amount));
        Ok(vec![Event::PrepaymentFunded { province, amount: fen(amount), balance: fund.balance }])
    }

    pub(super) fn adjust_fund(&mut self, province: Province, size: u64) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        reasons.check()?;
        let fund: &mut PrepaymentRecord = self.funds.entry(province).or_default();
        let paid_in = u128::from(fund.balance.get()) + fund.drawn.get();
        let excess = paid_in.saturating_sub(u128::from(size)).min(u128::from(fund.balance.get())) as u64;
        fund.size = fen(size);
        fund.balance = fen(fund.balance.get() - excess);
        fund.returned = plus(fund.returned, u128::from(excess));
        Ok(vec![Event::PrepaymentAdjusted { province, size: fen(size), returned: fen(excess) }])
    }
}
