//! Random calls about closed months and funds.

use super::world::{amount, area, province};
use super::{RequestPlan, Sender, TransactionType};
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
        match plan.transaction_type {
            TransactionType::ClosePeriod => {
                let [month_pick, ..] = plan.picks;
                let month = match month_pick {
                    0..200 => model.first_open_month,
                    200..220 => model.first_open_month.previous(),
                    220..240 => model.first_open_month.next(),
                    240.. => model.now.month(),
                };
                return (Caller::National, Call::ClosePeriod(ClosePeriod { month }));
            }
            TransactionType::FundPrepayment => {
                let [province_pick, amount_pick, part_pick, ..] = plan.picks;
                let province = province(if province_pick > 250 { 9 } else { province_pick % 8 });
                let fund = model.funds.get(&province).copied().unwrap_or_default();
                let held = u128::from(fund.balance.get()) + fund.drawn.get();
                let headroom = u128::from(fund.size.get()).saturating_sub(held) as u64;
                let amount =
                    if amount_pick < 170 { self.pick_part(headroom, part_pick) } else { amount(amount_pick) };
                return (
                    Caller::Province(province),
                    Call::FundPrepayment(FundPrepayment { province, amount }),
                );
            }
            TransactionType::AdjustPrepayment => {
                let [province_pick, size_pick, ..] = plan.picks;
                let province = province(if province_pick > 250 { 9 } else { province_pick % 8 });
                let size = [0, 100, 1_000, 5_000, 20_000, 100_000][usize::from(size_pick) % 6];
                let size = Fen::new(size).expect("an amount");
                return (Caller::National, Call::AdjustPrepayment(AdjustPrepayment { province, size }));
            }
            _ => {}
        }
        let [line_pick, line_kind_pick, side_pick, variation, amount_pick, ..] = plan.picks;
        let pays = plan.transaction_type == TransactionType::PayClearing;
        let is_wanted = |line: &ClearingRecord| {
            let both = line.payer_confirmed && line.payee_confirmed;
            variation > 150 || if pays { both && line.paid < line.amount } else { !both }
        };
        let (month, payer, payee) = self.line(model, line_pick, line_kind_pick, is_wanted);
        let known = model.lines.get(&(month, payer, payee));
        let side = if side_pick < 128 { payer } else { payee };
        match plan.transaction_type {
            TransactionType::ConfirmClearing => {
                let amount = known.map_or(Sum::ZERO, |line| line.amount);
                let amount = if variation > 230 { Sum::new(amount.get() + 1) } else { amount };
                let call = Call::ConfirmClearing(ConfirmClearing { month, payer, payee, amount });
                (Caller::Province(side.province()), call)
            }
            TransactionType::DisputeClearing => {
                let number = if variation % 2 == 0 { "D-1" } else { "豫医保异〔2026〕3号" };
                let reason = DisputeReason::SumDiffers;
                let file = FileNumber::new(number).expect("a number");
                let call = Call::DisputeClearing(DisputeClearing { month, payer, payee, reason, file });
                (Caller::Province(side.province()), call)
            }
            TransactionType::PayClearing => {
                let outstanding = known.map_or(0, |line| line.amount.get() - line.paid.get());
                let amount = self.pick_part(outstanding as u64, amount_pick);
                (
                    Caller::Province(payer.province()),
                    Call::PayClearing(PayClearing { month, payer, payee, amount }),
                )
            }
            other => panic!("{other:?} is no transaction type of clearing"),
        }
    }

    /// Usually a line of a closed month, often between two provinces. Otherwise a line that does not exist.
    pub(super) fn line(
        &self,
        model: &Model,
        line_pick: u8,
        kind_pick: u8,
        is_wanted: impl Fn(&ClearingRecord) -> bool,
    ) -> (Month, Area, Area) {
        let across =
            |(_, payer, payee): &(Month, Area, Area)| kind_pick > 150 || payer.province() != payee.province();
        let lines =
            model.lines.iter().rev().filter(|(line, record)| across(line) && is_wanted(record)).take(12);
        let lines: Vec<_> = lines.map(|(line, _)| *line).collect();
        match kind_pick {
            0..240 if !lines.is_empty() => lines[usize::from(line_pick) % lines.len()],
            0..248 => (model.first_open_month, area(line_pick), area(line_pick / 8)),
            248.. => (model.first_open_month.previous(), area(line_pick), area(line_pick / 8)),
        }
    }
}
