//! Each verb, with the function that decides it. `rights` says who may send it.

use super::rights::{at_counter, is_office, kind_may};
use super::{Model, RuleResult};
use ledger::rules::*;
use ledger::stamp::Month;
use ledger::{Area, Call, Caller, Event, Fen, Position, Refusal, Transaction};

/// A clearing line.
pub type Line = (Month, Area, Area);

impl Model {
    /// True if this caller may send the call now.
    pub fn may(&self, caller: &Caller, call: &Call) -> bool {
        self.admits(caller, call) && self.concerns(Position { index: u64::MAX, offset: 0 }, caller, call)
    }

    /// True if this kind of caller may send the call under the rules in force (rules 5g.5 and 5g.6).
    fn admits(&self, caller: &Caller, call: &Call) -> bool {
        let enrols = *caller == Caller::National && matches!(call, Call::EnrolPerson(_));
        kind_may(caller, call) || self.rule_level >= 5 && (enrols || is_office(caller) && at_counter(call))
    }

    pub(super) fn decide(&mut self, at: Position, asked: &Transaction) -> RuleResult {
        if asked.not_after.is_some_and(|end| self.now > end) {
            return Err(Refusal::DeadlinePassed);
        }
        if !self.admits(&asked.caller, &asked.call) {
            return Err(Refusal::NotPermitted);
        }
        if self.begun.is_none() && !matches!(asked.call, Call::Genesis(_)) {
            return Err(Refusal::NotBegun);
        }
        let (caller, call) = self.by_first_ids(asked);
        if !self.concerns(at, &caller, &call) {
            return Err(Refusal::NotPermitted);
        }
        let caller = &caller;
        match call {
            Call::Genesis(Genesis { cluster, policy }) => self.genesis(cluster, policy),
            Call::RegisterProvince(RegisterProvince { province, kinship, effective }) => {
                self.register_province(province, kinship, effective)
            }
            Call::RegisterArea(RegisterArea { area }) => self.register_area(area),
            Call::SetAreaOpen(SetAreaOpen { area, from, until }) => self.open_area(area, from, until),
            Call::SetPolicy(SetPolicy { effective, policy }) => self.set_policy(effective, policy),
            Call::SetTariff(SetTariff { area, premium, year, effective, tariff }) => {
                self.set_tariff((area, premium, year), effective, tariff)
            }
            Call::SetCalendar(SetCalendar { year, holidays, workdays }) => {
                self.set_calendar(year, holidays, workdays)
            }
            Call::RegisterInstitution(RegisterInstitution { institution, kind, area, wallet_open }) => {
                self.register_shop(institution, kind, self.counts_as(area), wallet_open)
            }
            Call::EnrolPerson(EnrolPerson { person, insurance, area, retired }) => {
                self.enrol(at, person, insurance, self.counts_as(area), retired)
            }
            Call::CreditAccount(CreditAccount { person, amount, .. }) => {
                self.credit(person, amount.get(), None)
            }
            Call::BookCredit(wish) => self.book_credit(at, &wish),
            Call::DebitAccount(wish) => self.debit(at, &wish),
            Call::SetAccountKeeping(wish) => self.set_keeping(at, &wish),
            Call::FundApplication(FundApplication { application, reference }) => {
                self.fund_application(at, application, reference)
            }
            Call::DeclineApplication(DeclineApplication { application, reason }) => {
                self.decline_application(application, reason)
            }
            Call::FundQuota(wish) => self.fund_quota(at, &wish),
            Call::ImportRelation(wish) => self.import_bond(at, caller, &wish),
            Call::SetInsuranceStatus(SetInsuranceStatus { person, status }) => {
                self.set_status(person, status)
            }
            Call::SetRetired(SetRetired { person, retired }) => self.set_retired(person, retired),
            Call::TerminateInsurance(TerminateInsurance { person, reason }) => self.terminate(person, reason),
            Call::RegisterDeath(RegisterDeath { person }) => self.death(at, person),
            Call::Payout(Payout { person, reason, amount }) => {
                self.payout(person, reason, amount.map(Fen::get))
            }
            Call::MoveWithinProvince(MoveWithinProvince { person, to }) => {
                self.relocate(person, self.counts_as(to))
            }
            Call::ApplyTransfer(ApplyTransfer { person, to }) => {
                self.apply_transfer(at, person, self.counts_as(to))
            }
            Call::AcceptTransfer(AcceptTransfer { case }) => self.accept_transfer(case),
            Call::SendTransfer(SendTransfer { case }) => self.send_transfer(at, case),
            Call::ReceiveTransfer(ReceiveTransfer { case }) => self.receive_transfer(case),
            Call::CompleteTransfer(CompleteTransfer { case }) => self.complete_transfer(at, case),
            Call::AbandonTransfer(AbandonTransfer { case }) => self.abandon_transfer(at, case),
            Call::FailTransfer(FailTransfer { case }) => self.fail_transfer(at, case),
            Call::Suspend(Suspend { party, reason, file }) => self.suspend(caller, party, reason, file),
            Call::LiftSuspension(LiftSuspension { party, .. }) => self.lift(party),
            Call::ActivateWallet(ActivateWallet { person }) => self.activate(person),
            Call::DeactivateWallet(DeactivateWallet { person }) => self.deactivate(person),
            Call::ProposeRelation(wish) => self.propose(at, caller, &wish),
            Call::AcceptRelation(AcceptRelation { relation }) => self.accept(caller, relation),
            Call::DeclineRelation(DeclineRelation { relation }) => self.decline(caller, relation),
            Call::SetQuota(wish) => self.set_quota(at, caller, &wish),
            Call::AcceptOffer(AcceptOffer { offer }) => self.accept_offer(offer),
            Call::DeclineOffer(DeclineOffer { offer }) => self.decline_offer(offer),
            Call::ReduceQuota(ReduceQuota { relation, amount }) => self.reduce_quota(relation, amount.get()),
            Call::SetPriority(SetPriority { beneficiary, order }) => self.set_priority(beneficiary, order),
            Call::Settle(Settle(spend)) => self.settle(at, &spend),
            Call::AuthoriseSpend(AuthoriseSpend(spend)) => self.authorise(at, &spend),
            Call::ConfirmSpend(ConfirmSpend { hold, amount }) => self.confirm(at, hold, amount.map(Fen::get)),
            Call::VoidSpend(VoidSpend { hold }) => self.void(hold),
            Call::PayPremium(wish) => self.pay_premium(at, &wish),
            Call::Refund(Refund { payment, amount }) => self.refund(at, payment, amount.map(Fen::get)),
            Call::Reverse(Reverse { original }) => self.reverse(at, &asked.caller, asked.request, original),
            Call::ReleaseRelation(ReleaseRelation { relation }) => self.release(caller, relation),
            Call::ClosePeriod(ClosePeriod { month }) => self.close_period(at, month),
            Call::ConfirmClearing(ConfirmClearing { month, payer, payee, amount }) => {
                self.confirm_line(caller, (month, payer, payee), amount)
            }
            Call::DisputeClearing(DisputeClearing { month, payer, payee, reason, file }) => {
                self.dispute_line(caller, (month, payer, payee), reason, file)
            }
            Call::PayClearing(PayClearing { month, payer, payee, amount }) => {
                self.pay_line((month, payer, payee), amount.get())
            }
            Call::FundPrepayment(FundPrepayment { province, amount }) => {
                self.pay_into_fund(province, amount.get())
            }
            Call::AdjustPrepayment(AdjustPrepayment { province, size }) => {
                self.adjust_fund(province, size.get())
            }
            Call::SetAreaTerms(SetAreaTerms { area, effective, terms }) => {
                self.set_area_terms(area, effective, terms)
            }
            Call::SetProvinceTerms(SetProvinceTerms { province, effective, terms }) => {
                self.set_province_terms(province, effective, terms)
            }
            Call::ImportQuota(ImportQuota { relation, amount }) => self.import_quota(relation, amount.get()),
            Call::SetDirectLimits(SetDirectLimits { relation, limits }) => {
                self.set_direct_limits(relation, limits)
            }
            Call::ReversePayment(ReversePayment { reference }) => self.reverse_payment(at, caller, reference),
            Call::ReplaceId(wish) => self.replace_id(at, caller, &wish),
            Call::DateDeath(wish) => self.date_death(&wish),
            Call::RevokeDeath(wish) => self.revoke_death(&wish),
            Call::Recover(wish) => self.recover(at, caller, &wish),
            Call::MoveInstitution(wish) => self.move_shop(&wish),
            Call::ReplaceInstitution(wish) => self.replace_shop(&wish),
            Call::MergeArea(wish) => self.merge_area(&wish),
            Call::ReturnPayout(wish) => self.return_payout(&wish),
            Call::RecallClearing(wish) => self.recall_clearing(&wish),
            Call::ConfirmRecall(wish) => self.confirm_recall(&wish),
            Call::RecallPrepayment(wish) => self.recall_prepayment(&wish),
            Call::RecallImport(wish) => self.recall_import(&wish),
            Call::TrackCancellation(wish) => self.track_cancellation(at, caller, &wish),
            Call::Tick(Tick) => Ok(self.tick()),
            Call::SetTimeBack(SetTimeBack) => self.set_time_back(at),
            Call::ActivateRules(ActivateRules { level }) => {
                self.rule_level = self.rule_level.max(level);
                Ok(vec![Event::RulesActivated { level: self.rule_level }])
            }
        }
    }
}
