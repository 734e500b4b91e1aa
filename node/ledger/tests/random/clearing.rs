//! Random calls about closed months and funds.

use super::world::{amount, area, province};
use super::{RequestPlan, Sender, Verb};
use crate::model::Model;
use ledger::command::DisputeReason;
use ledger::rules::{
    AdjustPrepayment, ClosePeriod, ConfirmClearing, DisputeClearing, FundPrepayment, PayClearing,
};
use ledger::stamp::Month;
use ledger::state::ClearingRecord;
use ledger::{Area, Call, Caller, Fen, FileNumber, Sum};

impl Sender {
    pub(super) fn clearing_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, ..] = plan.picks;
        match plan.verb {
            Verb::ClosePeriod => {
                let month = match a {
                    0..200 => model.first_open_month,
                    200..220 => model.first_open_month.previous(),
                    220..240 => model.first_open_month.next(),
                    240.. => model.now.month(),
                };
                return (Caller::National, Call::ClosePeriod(ClosePeriod { month }));
            }
            Verb::FundPrepayment => {
                let province = province(if a > 250 { 9 } else { a % 8 });
                let fund = model.funds.get(&province).copied().unwrap_or_default();
                let held = u128::from(fund.balance.get()) + fund.drawn.get();
                let headroom = u128::from(fund.size.get()).saturating_sub(held) as u64;
                let amount = if b < 170 { self.pick_part(headroom, c) } else { amount(b) };
                return (
                    Caller::Province(province),
                    Call::FundPrepayment(FundPrepayment { province, amount }),
                );
            }
            Verb::AdjustPrepayment => {
                let province = province(if a > 250 { 9 } else { a % 8 });
                let size = [0, 100, 1_000, 5_000, 20_000, 100_000][usize::from(b) % 6];
                let size = Fen::new(size).expect("an amount");
                return (Caller::National, Call::AdjustPrepayment(AdjustPrepayment { province, size }));
            }
            _ => {}
        }
        let pays = plan.verb == Verb::PayClearing;
        let fits = |line: &ClearingRecord| {
            let both = line.payer_confirmed && line.payee_confirmed;
            d > 150 || if pays { both && line.paid < line.amount } else { !both }
        };
        let (month, payer, payee) = self.line(model, a, b, fits);
        let known = model.lines.get(&(month, payer, payee));
        let side = if c < 128 { payer } else { payee };
        match plan.verb {
            Verb::ConfirmClearing => {
                let amount = known.map_or(Sum::ZERO, |line| line.amount);
                let amount = if d > 230 { Sum::new(amount.get() + 1) } else { amount };
                let call = Call::ConfirmClearing(ConfirmClearing { month, payer, payee, amount });
                (Caller::Province(side.province()), call)
            }
            Verb::DisputeClearing => {
                let number = if d % 2 == 0 { "D-1" } else { "豫医保异〔2026〕3号" };
                let reason = DisputeReason::SumDiffers;
                let file = FileNumber::new(number).expect("a number");
                let call = Call::DisputeClearing(DisputeClearing { month, payer, payee, reason, file });
                (Caller::Province(side.province()), call)
            }
            Verb::PayClearing => {
                let left = known.map_or(0, |line| line.amount.get() - line.paid.get());
                let amount = self.pick_part(left as u64, e);
                (
                    Caller::Province(payer.province()),
                    Call::PayClearing(PayClearing { month, payer, payee, amount }),
                )
            }
            other => panic!("{other:?} is no verb of clearing"),
        }
    }

    /// Usually a line of a closed month, often between two provinces. Otherwise a line that
    /// does not exist.
    pub(super) fn line(
        &self,
        model: &Model,
        pick: u8,
        any: u8,
        fits: impl Fn(&ClearingRecord) -> bool,
    ) -> (Month, Area, Area) {
        let across =
            |(_, payer, payee): &(Month, Area, Area)| any > 150 || payer.province() != payee.province();
        let lines = model.lines.iter().rev().filter(|(line, record)| across(line) && fits(record)).take(12);
        let lines: Vec<_> = lines.map(|(line, _)| *line).collect();
        match any {
            0..240 if !lines.is_empty() => lines[usize::from(pick) % lines.len()],
            0..248 => (model.first_open_month, area(pick), area(pick / 8)),
            248.. => (model.first_open_month.previous(), area(pick), area(pick / 8)),
        }
    }
}
