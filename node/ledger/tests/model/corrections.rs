//! Entries that put earlier ones right: deaths, recoveries, payouts, payments of clearing, funds and imports.

use super::undo::left;
use super::verbs::Line;
use super::{Human, Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{InsuranceStatus, Spend};
use ledger::rules::*;
use ledger::state::{Death, Recall, Recovery};
use ledger::{Call, Caller, Event, Fen, Person, Position, RefundId, Refusal, RelationId, Sum};

impl Model {
    /// Notes the reasons against a patient, and against the day of the treatment.
    pub(super) fn against_patient(&self, reasons: &mut Reasons, human: &Human, spend: &Spend) {
        let treated = spend.invoice.as_ref().and_then(|invoice| invoice.treated_on);
        let days = u32::from(self.policy().last_bill_days.unwrap_or(30));
        match (human.story.death, treated) {
            (Some(Death { day, before }), Some(treated)) if treated <= day => {
                reasons.when(self.now.day().0 > day.0 + days, Refusal::PersonDeceased);
                reasons.when(before == InsuranceStatus::Terminated, Refusal::PersonDeceased);
                reasons.when(!human.wallet, Refusal::WalletInactive);
                reasons.when(human.suspended.is_some(), Refusal::PersonSuspended);
            }
            _ => reasons.acting(human),
        }
    }

    /// The status that a deceased person had, unless there is a reason against the request.
    fn before_death(&self, mut reasons: Reasons, person: Person) -> Result<InsuranceStatus, Refusal> {
        let human = self.human(person);
        reasons.when(human.status != InsuranceStatus::Deceased, Refusal::NotDeceased);
        reasons.end()?;
        Ok(human.story.death.map_or(InsuranceStatus::Stopped, |death| death.before))
    }

    pub(super) fn date_death(&mut self, &DateDeath { person, day, file }: &DateDeath) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(day > self.now.day(), Refusal::DateInFuture);
        let before = self.before_death(reasons, person)?;
        self.human_mut(person).story.death = Some(Death { day, before });
        Ok(vec![Event::DeathDated { person, day, file }])
    }

    pub(super) fn revoke_death(&mut self, &RevokeDeath { person, file }: &RevokeDeath) -> RuleResult {
        let status = self.before_death(Reasons::new(), person)?;
        let human = self.human_mut(person);
        human.status = status;
        human.story.death = None;
        Ok(vec![Event::DeathRevoked { person, status, file }])
    }

    pub(super) fn recover(&mut self, at: Position, caller: &Caller, wish: &Recover) -> RuleResult {
        let &Recover { payment, amount, file } = wish;
        let mut reasons = Reasons::new();
        reasons.when(amount == Some(fen(0)), Refusal::AmountZero);
        let Some(bill) = self.bills.get(&payment) else { return reasons.stop(Refusal::PaymentUnknown) };
        let amount = amount.map_or(left(bill), Fen::get);
        reasons.when(left(bill) == 0 || amount > left(bill), Refusal::RefundExceedsPayment);
        reasons.end()?;
        let refunded = self.give_back(at, payment, amount);
        self.refunds.get_mut(&RefundId(at)).expect("just made").recovery =
            Some(Recovery { by: *caller, file });
        Ok(vec![refunded, Event::Recovered { payment, file }])
    }

    /// The most that a correction can take back.
    pub fn correctable(&self, call: &Call) -> u64 {
        let in_fund = |province| self.funds.get(&province).map_or(0, |fund| fund.balance.get());
        let of_line = |line: Line| {
            let Some(record) = self.lines.get(&line) else { return 0 };
            let gone = record.refilled.get().saturating_sub(in_fund(line.1.province()).into());
            (record.paid.get() - gone).min(Fen::MAX.get().into()) as u64
        };
        match call {
            Call::ReturnPayout(wish) => self.pocket(Pocket::PaidOut(wish.person)),
            Call::RecallClearing(wish) => of_line((wish.month, wish.payer, wish.payee)),
            Call::ConfirmRecall(wish) => of_line((wish.month, wish.payer, wish.payee)),
            Call::RecallPrepayment(wish) => in_fund(wish.province),
            Call::RecallImport(wish) => self.historic(wish.relation),
            other => panic!("{other:?} takes nothing back"),
        }
    }

    /// The unused quota of the first wallet.
    pub fn historic(&self, id: RelationId) -> u64 {
        self.bonds.get(&id).map_or(0, |bond| bond.historic_until.saturating_sub(bond.used + self.held(id)))
    }

    /// Refuses with the first reason, among them those against the amount of a correction.
    fn check_amount(&self, mut reasons: Reasons, call: impl Into<Call>, amount: Fen) -> Result<u64, Refusal> {
        reasons.when(amount.is_zero(), Refusal::AmountZero);
        reasons.when(amount.get() > self.correctable(&call.into()), Refusal::CorrectionTooLarge);
        reasons.end().map(|()| amount.get())
    }

    pub(super) fn return_payout(&mut self, wish: &ReturnPayout) -> RuleResult {
        let &ReturnPayout { person, amount, file } = wish;
        let mut reasons = Reasons::new();
        reasons.when(self.human(person).transfer.is_some(), Refusal::CaseOpen);
        reasons.when(self.human(person).account.is_none(), Refusal::AccountMissing);
        reasons.when(self.is_outside(person), Refusal::AccountOutside);
        let back = self.check_amount(reasons, wish.clone(), amount)?;
        self.shift(back, Pocket::PaidOut(person), Pocket::Available(person));
        Ok(vec![Event::PayoutReturned { person, amount, available: fen(self.available(person)), file }])
    }

    pub(super) fn recall_clearing(&mut self, wish: &RecallClearing) -> RuleResult {
        let &RecallClearing { month, payer, payee, amount, file } = wish;
        let mut reasons = Reasons::new();
        self.line(&mut reasons, (month, payer, payee))?;
        self.check_amount(reasons, wish.clone(), amount)?;
        self.lines.get_mut(&(month, payer, payee)).expect("known").recall =
            Some(Box::new(Recall { amount, file }));
        Ok(vec![Event::RecallAsked { month, payer, payee, amount, file }])
    }

    pub(super) fn confirm_recall(&mut self, wish: &ConfirmRecall) -> RuleResult {
        let &ConfirmRecall { month, payer, payee, amount } = wish;
        let mut reasons = Reasons::new();
        let mut record = self.line(&mut reasons, (month, payer, payee))?;
        let asked = record.recall.take();
        reasons.when(asked.as_ref().is_none_or(|asked| asked.amount != amount), Refusal::RecallDiffers);
        let back = u128::from(self.check_amount(reasons, wish.clone(), amount)?);

        let from_fund = back.saturating_sub(record.paid.get() - record.refilled.get());
        record.paid = Sum::new(record.paid.get() - back);
        record.refilled = Sum::new(record.refilled.get() - from_fund);
        if let Some(fund) = self.funds.get_mut(&payer.province()) {
            fund.balance = fen(fund.balance.get() - from_fund as u64);
            fund.drawn = Sum::new(fund.drawn.get() + from_fund);
        }
        let outstanding = Sum::new(record.amount.get() - record.paid.get());
        let file = asked.expect("asked").file;
        self.lines.insert((month, payer, payee), record);
        Ok(vec![Event::ClearingRecalled { month, payer, payee, amount, outstanding, file }])
    }

    pub(super) fn recall_prepayment(&mut self, wish: &RecallPrepayment) -> RuleResult {
        let &RecallPrepayment { province, amount, file } = wish;
        let mut reasons = Reasons::new();
        reasons.when(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        let back = self.check_amount(reasons, wish.clone(), amount)?;
        let fund = self.funds.get_mut(&province).expect("it has money");
        fund.balance = fen(fund.balance.get() - back);
        fund.returned = Sum::new(fund.returned.get() + u128::from(back));
        Ok(vec![Event::PrepaymentRecalled { province, amount, balance: fund.balance, file }])
    }

    pub(super) fn recall_import(
        &mut self,
        &RecallImport { relation, amount, file }: &RecallImport,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(amount == Some(fen(0)), Refusal::AmountZero);
        let Some(bond) = self.bonds.get(&relation) else { return reasons.stop(Refusal::RelationUnknown) };
        let donor = bond.donor;
        let most = self.historic(relation);
        let back = amount.map_or(most, Fen::get);
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.when(most == 0 || back > most, Refusal::CorrectionTooLarge);
        reasons.end()?;

        self.shift(back, Pocket::Quota(relation), Pocket::Available(donor));
        let bond = self.bond_mut(relation);
        bond.historic_until -= back;
        bond.imported = bond.imported.map(|imported| imported - back).filter(|left| *left > 0);
        let unused = fen(self.unused(relation));
        let available = fen(self.available(donor));
        let reduced = Event::QuotaReduced { relation, amount: fen(back), unused, available };
        Ok(vec![reduced, Event::ImportRecalled { relation, file }])
    }
}
