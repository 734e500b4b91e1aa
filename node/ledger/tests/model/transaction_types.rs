//! Each transaction type, with the function that decides it. `rights` says who may send it.

use super::rights::{is_agency, is_sent_at_counter, kind_may_send};
use super::{Model, RuleResult, level};
use ledger::rules::*;
use ledger::stamp::Month;
use ledger::{Area, Call, Caller, Event, Fen, Position, RefundId, Refusal, Transaction};

/// A clearing line.
pub type LineKey = (Month, Area, Area);

impl Model {
    /// True if this caller may send the call now.
    pub fn may_send(&self, caller: &Caller, call: &Call) -> bool {
        self.admits(caller, call) && self.owns_subject(Position { index: u64::MAX, offset: 0 }, caller, call)
    }

    /// True if this kind of caller may send the call at the current level (rules `rights-counter` and
    /// `person-enrolment`).
    fn admits(&self, caller: &Caller, call: &Call) -> bool {
        let enrols = *caller == Caller::National && matches!(call, Call::EnrolPerson(_));
        let pays_premium =
            matches!(call, Call::PayPremium(_)) && (is_agency(caller) || matches!(caller, Caller::Person(_)));
        let decides =
            *caller == Caller::National && matches!(call, Call::RegisterDeath(_) | Call::DateDeath(_));
        let stops = is_agency(caller) && matches!(call, Call::Suspend(_) | Call::LiftSuspension(_));
        let sets_tariff =
            matches!(call, Call::SetTariff(set) if *caller == Caller::Province(set.area.province()));
        kind_may_send(caller, call)
            || self.rule_level >= level::TARIFFS_BIND && sets_tariff
            || matches!((caller, call), (Caller::Institution(_), Call::ReportCaughtUp(_)))
            || self.rule_level >= level::INSURANCE_ORDER && decides
            || self.rule_level >= level::ONLY_KEEPERS_GIVE && stops
            || self.rule_level >= level::PREMIUMS_FOR_RELATIVES && pays_premium
            || self.rule_level >= level::AGENCY_COUNTERS
                && (enrols || is_agency(caller) && is_sent_at_counter(call))
    }

    pub(super) fn decide(&mut self, at: Position, transaction: &Transaction) -> RuleResult {
        if transaction.not_after.is_some_and(|end| self.now > end) {
            return Err(Refusal::DeadlinePassed);
        }
        if !self.admits(&transaction.caller, &transaction.call) {
            return Err(Refusal::NotPermitted);
        }
        if self.begun.is_none() && !matches!(transaction.call, Call::Genesis(_)) {
            return Err(Refusal::NotBegun);
        }
        let (caller, call) = self.with_first_ids(transaction);
        if !self.owns_subject(at, &caller, &call) {
            return Err(Refusal::NotPermitted);
        }
        if self.reaches_foreign_account(&caller, &call) {
            return Err(Refusal::AccountElsewhere);
        }
        let caller = &caller;
        let is_refund = matches!(call, Call::Refund(_) | Call::Recover(_));
        let events = match call {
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
                self.register_institution(institution, kind, self.office(area), wallet_open)
            }
            Call::EnrolPerson(EnrolPerson { person, insurance, area, retired }) => {
                self.enrol(at, caller, person, insurance, self.office_for(person, area), retired)
            }
            Call::CreditAccount(CreditAccount { person, amount, .. }) => {
                self.credit(person, amount.get(), None)
            }
            Call::BookCredit(params) => self.book_credit(at, &params),
            Call::DebitAccount(params) => self.debit(at, &params),
            Call::SetCoverage(params) => self.set_coverage(at, &params),
            Call::SetAccountKeeping(params) => self.set_keeping(at, &params),
            Call::FundApplication(FundApplication { application, reference }) => {
                self.fund_application(at, application, reference)
            }
            Call::DeclineApplication(DeclineApplication { application, reason }) => {
                self.decline_application(application, reason)
            }
            Call::FundQuota(params) => self.fund_quota(at, &params),
            Call::ImportRelation(params) => self.import_relation(at, caller, &params),
            Call::SetInsuranceStatus(SetInsuranceStatus { person, status }) => {
                self.set_status(person, status)
            }
            Call::SetRetired(SetRetired { person, retired }) => self.set_retired(person, retired),
            Call::TerminateInsurance(TerminateInsurance { person, reason }) => self.terminate(person, reason),
            Call::RegisterDeath(RegisterDeath { person }) => self.register_death(at, person),
            Call::Payout(Payout { person, reason, amount }) => {
                self.payout(person, reason, amount.map(Fen::get))
            }
            Call::MoveWithinProvince(MoveWithinProvince { person, to }) => {
                self.move_within_province(caller, person, self.office_for(person, to))
            }
            Call::ApplyTransfer(ApplyTransfer { person, to }) => {
                self.apply_transfer(at, person, self.office_for(person, to))
            }
            Call::AcceptTransfer(AcceptTransfer { case }) => self.accept_transfer(case),
            Call::SendTransfer(SendTransfer { case }) => self.send_transfer(at, case),
            Call::ReceiveTransfer(ReceiveTransfer { case }) => self.receive_transfer(case),
            Call::CompleteTransfer(CompleteTransfer { case }) => self.complete_transfer(at, case),
            Call::AbandonTransfer(AbandonTransfer { case }) => self.abandon_transfer(at, case),
            Call::FailTransfer(FailTransfer { case }) => self.fail_transfer(at, case),
            Call::Suspend(Suspend { party, reason, file }) => self.suspend(caller, party, reason, file),
            Call::LiftSuspension(LiftSuspension { party, .. }) => self.lift_suspension(caller, party),
            Call::ActivateWallet(ActivateWallet { person }) => self.activate_wallet(person),
            Call::DeactivateWallet(DeactivateWallet { person }) => self.deactivate_wallet(person),
            Call::ProposeRelation(params) => self.propose_relation(at, caller, &params),
            Call::AcceptRelation(AcceptRelation { relation }) => self.accept_relation(caller, relation),
            Call::DeclineRelation(DeclineRelation { relation }) => self.decline_relation(caller, relation),
            Call::SetQuota(params) => self.set_quota(at, caller, &params),
            Call::AcceptOffer(AcceptOffer { offer }) => self.accept_offer(offer),
            Call::DeclineOffer(DeclineOffer { offer }) => self.decline_offer(offer),
            Call::ReduceQuota(ReduceQuota { relation, amount }) => self.reduce_quota(relation, amount.get()),
            Call::SetPriority(SetPriority { beneficiary, order }) => self.set_priority(beneficiary, order),
            Call::Settle(Settle(spend)) => self.settle(at, &spend),
            Call::AuthoriseSpend(AuthoriseSpend(spend)) => self.authorise(at, &spend),
            Call::ConfirmSpend(ConfirmSpend { hold, amount }) => self.confirm(at, hold, amount.map(Fen::get)),
            Call::VoidSpend(VoidSpend { hold }) => self.void(hold),
            Call::PayPremium(params) => self.pay_premium(at, caller, &params),
            Call::Refund(Refund { payment, amount }) => self.refund(at, payment, amount.map(Fen::get)),
            Call::Reverse(Reverse { original }) => {
                self.reverse(at, &transaction.caller, transaction.request, original)
            }
            Call::ReleaseRelation(ReleaseRelation { relation }) => self.release_relation(caller, relation),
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
            Call::ReplaceId(params) => self.replace_id(at, caller, &params),
            Call::FreeId(params) => self.free_id(at, caller, &params),
            Call::UndoJoin(params) => self.undo_join(at, &params),
            Call::DateDeath(params) => self.date_death(&params),
            Call::RevokeDeath(params) => self.revoke_death(&params),
            Call::Recover(params) => self.recover(at, caller, &params),
            Call::WithdrawRecovery(params) => self.withdraw_recovery(at, caller, &params),
            Call::MoveInstitution(params) => self.move_institution(&params),
            Call::ReplaceInstitution(params) => self.replace_institution(&params),
            Call::MergeArea(params) => self.merge_area(&params),
            Call::ReturnPayout(params) => self.return_payout(&params),
            Call::RecallClearing(params) => self.recall_clearing(&params),
            Call::ConfirmRecall(params) => self.confirm_recall(&params),
            Call::RecallPrepayment(params) => self.recall_prepayment(&params),
            Call::RecallImport(params) => self.recall_import(&params),
            Call::TrackCancellation(params) => self.track_cancellation(at, caller, &params),
            Call::ReviseBill(params) => self.revise_bill(at, caller, &params, &transaction.call),
            Call::SetRestrictions(params) => {
                self.restrictions.push((at.index, self.now, params.clone()));
                Ok(Vec::new())
            }
            Call::ReportExport(params) => self.report_export(caller, &params),
            Call::SetPersonKeys(params) => self.set_person_keys(&params),
            Call::ReportCaughtUp(params) => self.report_caught_up(at, caller, &params),
            Call::ReportRepeated(params) => self.report_repeated(caller, &params),
            Call::ReportSums(params) => self.report_sums(at, caller, &params),
            Call::OrderDisbursement(params) => self.order_disbursement(at, &params),
            Call::ReportDisbursement(params) => self.report_disbursement(&params),
            Call::AdjustDisbursement(params) => self.adjust_disbursement(at, &params),
            Call::NameInstitution(params) => self.name_institution(params),
            Call::ReportLostBill(params) => self.report_lost_bill(caller, &params),
            Call::Tick(Tick) => Ok(self.tick()),
            Call::SetTimeBack(SetTimeBack) => self.set_time_back(at),
            Call::ActivateRules(ActivateRules { level }) => {
                if level >= level::ACTIVATIONS.max(self.rule_level + 1) {
                    self.activations
                        .insert(level, ledger::state::Activation { index: at.index, at: self.now });
                }
                self.rule_level = self.rule_level.max(level);
                Ok(vec![Event::RulesActivated { level: self.rule_level }])
            }
        }?;
        // A refund that takes only a debt has no record.
        if is_refund && self.refunds.contains_key(&RefundId(at)) {
            self.retain(RefundId(at), Some(transaction.request.time_ms()));
        }
        Ok(events)
    }
}
