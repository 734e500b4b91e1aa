//! Corrections of deaths, payments, payouts, payments of clearing, funds and imports.

use super::refunds::refundable;
use super::transaction_types::LineKey;
use super::{Insured, Model, Pocket, Reasons, RuleResult, fen, level};
use ledger::command::{InsuranceStatus, Spend};
use ledger::rules::*;
use ledger::state::{Death, Recall, Recovery};
use ledger::{Call, Caller, Event, Fen, Person, Position, RefundId, Refusal, RelationId, Sum};

/// The days after a death in which its last bills are paid, unless the policy names another number.
const DEFAULT_LAST_BILL_DAYS: u16 = 30;

impl Model {
    /// Notes the reasons against a patient, and against the day of the treatment.
    pub(super) fn check_patient(&self, reasons: &mut Reasons, insured: &Insured, spend: &Spend) {
        let treated = spend.invoice.as_ref().and_then(|invoice| invoice.treated_on);
        let days = u32::from(self.policy().last_bill_days.unwrap_or(DEFAULT_LAST_BILL_DAYS));
        match (insured.life.death, treated) {
            (Some(Death { day, before }), Some(treated)) if treated <= day => {
                reasons.add_if(self.now.day().0 > day.0 + days, Refusal::PersonDeceased);
                reasons.add_if(before == InsuranceStatus::Terminated, Refusal::PersonDeceased);
                reasons.add_if(!insured.wallet_active, Refusal::WalletInactive);
                reasons.add_if(self.receiving(insured).is_suspended(), Refusal::PersonSuspended);
            }
            _ => reasons.check_may_act(&self.receiving(insured)),
        }
    }

    /// Notes a suspension, which prevents debits, imports and higher limits from level 6 on.
    pub(super) fn check_not_suspended(&self, reasons: &mut Reasons, person: Person) {
        let is_suspended = self.persons.get(&person).is_some_and(Insured::is_suspended);
        reasons.add_if(
            is_suspended && self.rule_level >= level::SUSPENSION_BLOCKS_AGENCIES,
            Refusal::PersonSuspended,
        );
    }

    /// The status that a deceased person had, unless there is a reason against the request.
    fn status_before_death(&self, mut reasons: Reasons, person: Person) -> Result<InsuranceStatus, Refusal> {
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.status != InsuranceStatus::Deceased, Refusal::NotDeceased);
        reasons.check()?;
        Ok(insured.life.death.map_or(InsuranceStatus::Stopped, |death| death.before))
    }

    pub(super) fn date_death(&mut self, &DateDeath { person, day, file }: &DateDeath) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(day > self.now.day(), Refusal::DateInFuture);
        let before = self.status_before_death(reasons, person)?;
        self.insured_mut(person).life.death = Some(Death { day, before });
        Ok(vec![Event::DeathDated { person, day, file }])
    }

    pub(super) fn revoke_death(&mut self, &RevokeDeath { person, file }: &RevokeDeath) -> RuleResult {
        let status = self.status_before_death(Reasons::new(), person)?;
        let insured = self.insured_mut(person);
        insured.status = status;
        insured.life.death = None;
        Ok(vec![Event::DeathRevoked { person, status, file }])
    }

    pub(super) fn recover(&mut self, at: Position, caller: &Caller, params: &Recover) -> RuleResult {
        let &Recover { payment, amount, file } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(amount == Some(fen(0)), Refusal::AmountZero);
        let Some(record) = self.payments.get(&payment) else {
            return reasons.refuse(Refusal::PaymentUnknown);
        };
        let left = self.recoverable(record);
        let amount = amount.map_or(left, Fen::get);
        reasons.add_if(left == 0 || amount > left, Refusal::RefundExceedsPayment);
        reasons.check()?;
        let may_refill =
            self.rule_level < super::level::RECOVERIES_STAND || super::invoices::payee(record).is_none();
        let refunded = self.post_refund_with(at, payment, amount, may_refill);
        self.refunds.get_mut(&RefundId(at)).expect("just made").recovery =
            Some(Recovery { by: *caller, file, withdrawn: None });
        Ok(vec![refunded, Event::Recovered { payment, file }])
    }

    /// The most that a recovery can take. From level 9 on, it takes no cash from an institution.
    pub(super) fn recoverable(&self, payment: &super::PaymentRecord) -> u64 {
        let leaves_cash =
            self.rule_level >= level::RECOVERIES_ARE_DEDUCTED && super::invoices::payee(payment).is_some();
        refundable(payment) - if leaves_cash { payment.cash.get() - payment.cash_refunded.get() } else { 0 }
    }

    /// The most that a correction can take back.
    pub fn max_correction(&self, call: &Call) -> u64 {
        let in_fund = |province| self.funds.get(&province).map_or(0, |fund| fund.balance.get());
        let of_line = |line: LineKey| {
            let Some(record) = self.lines.get(&line) else { return 0 };
            let (_, payer, _) = line;
            // The fund may have advanced the refilled money again.
            let gone = record.refilled.get().saturating_sub(in_fund(payer.province()).into());
            (record.paid.get() - gone).min(Fen::MAX.get().into()) as u64
        };
        match call {
            Call::ReturnPayout(params) => self.pocket(Pocket::PaidOut(params.person)),
            Call::RecallClearing(params) => of_line((params.month, params.payer, params.payee)),
            Call::ConfirmRecall(params) => of_line((params.month, params.payer, params.payee)),
            Call::RecallPrepayment(params) => self.free_in_fund(params.province),
            Call::RecallImport(params) if self.rule_level >= level::QUOTA_RECALLS => {
                self.unused(params.relation)
            }
            Call::RecallImport(params) => self.unused_imported_quota(params.relation),
            other => panic!("{other:?} takes nothing back"),
        }
    }

    /// The unused quota of the first wallet.
    pub fn unused_imported_quota(&self, id: RelationId) -> u64 {
        self.relations
            .get(&id)
            .map_or(0, |relation| relation.historic_until.saturating_sub(relation.used + self.held(id)))
    }

    /// Refuses with the first reason, among them those against the amount of a correction.
    fn check_amount(&self, mut reasons: Reasons, call: impl Into<Call>, amount: Fen) -> Result<u64, Refusal> {
        reasons.add_if(amount.is_zero(), Refusal::AmountZero);
        reasons.add_if(amount.get() > self.max_correction(&call.into()), Refusal::CorrectionTooLarge);
        reasons.check().map(|()| amount.get())
    }

    pub(super) fn return_payout(&mut self, params: &ReturnPayout) -> RuleResult {
        let &ReturnPayout { person, amount, file } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(self.insured(person).transfer.is_some(), Refusal::CaseOpen);
        reasons.add_if(self.insured(person).account.is_none(), Refusal::AccountMissing);
        reasons.add_if(self.is_externally_held(person), Refusal::AccountOutside);
        let recalled = self.check_amount(reasons, params.clone(), amount)?;
        self.move_money(recalled, Pocket::PaidOut(person), Pocket::Available(person));
        Ok(vec![Event::PayoutReturned { person, amount, available: fen(self.available(person)), file }])
    }

    pub(super) fn recall_clearing(&mut self, params: &RecallClearing) -> RuleResult {
        let &RecallClearing { month, payer, payee, amount, file } = params;
        let mut reasons = Reasons::new();
        let waiting = self.line(&mut reasons, (month, payer, payee))?.recall;
        let recall = match (amount.get(), waiting) {
            (0, Some(_)) if self.rule_level >= level::RECALL_WITHDRAWALS => None,
            _ => {
                self.check_amount(reasons, params.clone(), amount)?;
                Some(Box::new(Recall { amount, file }))
            }
        };
        self.lines.get_mut(&(month, payer, payee)).expect("known").recall = recall;
        Ok(vec![Event::RecallAsked { month, payer, payee, amount, file }])
    }

    pub(super) fn confirm_recall(&mut self, params: &ConfirmRecall) -> RuleResult {
        let &ConfirmRecall { month, payer, payee, amount } = params;
        let mut reasons = Reasons::new();
        let mut record = self.line(&mut reasons, (month, payer, payee))?;
        let recall = record.recall.take();
        reasons.add_if(recall.as_ref().is_none_or(|recall| recall.amount != amount), Refusal::RecallDiffers);
        let recalled = u128::from(self.check_amount(reasons, params.clone(), amount)?);

        let from_fund = recalled.saturating_sub(record.paid.get() - record.refilled.get());
        record.paid = Sum::new(record.paid.get() - recalled);
        record.refilled = Sum::new(record.refilled.get() - from_fund);
        if let Some(fund) = self.funds.get_mut(&payer.province()) {
            fund.balance = fen(fund.balance.get() - from_fund as u64);
            fund.drawn = Sum::new(fund.drawn.get() + from_fund);
        }
        let outstanding = Sum::new(record.amount.get() - record.paid.get());
        let file = recall.expect("asked").file;
        self.lines.insert((month, payer, payee), record);
        Ok(vec![Event::ClearingRecalled { month, payer, payee, amount, outstanding, file }])
    }

    pub(super) fn recall_prepayment(&mut self, params: &RecallPrepayment) -> RuleResult {
        let &RecallPrepayment { province, amount, file } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        let recalled = self.check_amount(reasons, params.clone(), amount)?;
        let fund = self.funds.get_mut(&province).expect("it has money");
        fund.balance = fen(fund.balance.get() - recalled);
        fund.returned = Sum::new(fund.returned.get() + u128::from(recalled));
        Ok(vec![Event::PrepaymentRecalled { province, amount, balance: fund.balance, file }])
    }

    pub(super) fn recall_import(&mut self, params: &RecallImport) -> RuleResult {
        let &RecallImport { relation, amount, file } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(amount == Some(fen(0)), Refusal::AmountZero);
        let Some(record) = self.relations.get(&relation) else {
            return reasons.refuse(Refusal::RelationUnknown);
        };
        let donor = record.donor;
        let max_amount = self.max_correction(&params.clone().into());
        let imported = self.unused_imported_quota(relation);
        let recalled = amount.map_or(imported, Fen::get);
        reasons.add_if(!self.is_active(record), Refusal::RelationNotActive);
        reasons.add_if(recalled == 0 || recalled > max_amount, Refusal::CorrectionTooLarge);
        reasons.check()?;

        let retained = self.insured(donor).life.retained.clone();
        self.take_back_quota(relation, recalled)?;
        if self.rule_level >= level::UNCOVERED_RECALLS
            && self.is_uncovered(self.insured(donor))
            && self.retained(donor).all(|part| !part.unanswered)
        {
            self.insured_mut(donor).life.retained = retained;
        }
        let record = self.relation_mut(relation);
        let of_first_wallet = recalled.min(imported);
        record.historic_until -= of_first_wallet;
        record.imported = record.imported.map(|all| all - of_first_wallet).filter(|left| *left > 0);
        let unused = fen(self.unused(relation));
        let available = fen(self.available(donor));
        let reduced = Event::QuotaReduced { relation, amount: fen(recalled), unused, available };
        Ok(vec![reduced, Event::ImportRecalled { relation, file }])
    }
}
