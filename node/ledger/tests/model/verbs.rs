//! Each verb, as the model knows it: who may send it (rule 5b.26), and the function that decides it.

use super::terms::kept_in;
use super::{Bond, Model, Phase, RuleResult};
use ledger::command::{InsuranceStatus, Party};
use ledger::rules::*;
use ledger::stamp::Month;
use ledger::state::Payee;
use ledger::{
    Area, Call, Caller, CaseId, Event, Fen, HoldId, OfferId, PaymentId, Person, Position, Refusal,
    RelationId, Transaction,
};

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
        if !self.concerns(at, &asked.caller, &asked.call) {
            return Err(Refusal::NotPermitted);
        }
        let caller = &asked.caller;
        match asked.call.clone() {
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
                self.register_shop(institution, kind, area, wallet_open)
            }
            Call::EnrolPerson(EnrolPerson { person, insurance, area, retired }) => {
                self.enrol(at, person, insurance, area, retired)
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
            Call::TerminateInsurance(TerminateInsurance { person, .. }) => self.terminate(person),
            Call::RegisterDeath(RegisterDeath { person }) => self.death(at, person),
            Call::Payout(Payout { person, reason, amount }) => {
                self.payout(person, reason, amount.map(Fen::get))
            }
            Call::MoveWithinProvince(MoveWithinProvince { person, to }) => self.relocate(person, to),
            Call::ApplyTransfer(ApplyTransfer { person, to }) => self.apply_transfer(at, person, to),
            Call::AcceptTransfer(AcceptTransfer { case }) => self.accept_transfer(case),
            Call::SendTransfer(SendTransfer { case }) => self.send_transfer(at, case),
            Call::ReceiveTransfer(ReceiveTransfer { case }) => self.receive_transfer(case),
            Call::CompleteTransfer(CompleteTransfer { case }) => self.complete_transfer(at, case),
            Call::AbandonTransfer(AbandonTransfer { case }) => self.abandon_transfer(at, case),
            Call::FailTransfer(FailTransfer { case }) => self.fail_transfer(at, case),
            Call::Suspend(Suspend { party, reason, file }) => self.suspend(party, reason, file),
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
            Call::Reverse(Reverse { original }) => self.reverse(at, caller, asked.request, original),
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
            Call::Tick(Tick) => Ok(self.tick()),
            Call::SetTimeBack(SetTimeBack) => self.set_time_back(at),
            Call::ActivateRules(ActivateRules { level }) => {
                self.rule_level = self.rule_level.max(level);
                Ok(vec![Event::RulesActivated { level: self.rule_level }])
            }
        }
    }
}

/// An agency acts for its area, a province for its areas.
fn acts_for(caller: &Caller, area: Area) -> bool {
    match caller {
        Caller::Agency(own) => *own == area,
        Caller::Province(own) => area.province() == *own,
        _ => false,
    }
}

fn is_office(caller: &Caller) -> bool {
    matches!(caller, Caller::Agency(_) | Caller::Province(_))
}

/// The caller, if it is an agency or a province.
pub(super) fn office(caller: &Caller) -> Option<Caller> {
    is_office(caller).then_some(*caller)
}

/// True for the requests of persons about wallets, relations and quotas. Agencies take them at their counters.
pub fn at_counter(call: &Call) -> bool {
    matches!(
        call,
        Call::ActivateWallet(_)
            | Call::DeactivateWallet(_)
            | Call::ProposeRelation(_)
            | Call::AcceptRelation(_)
            | Call::DeclineRelation(_)
            | Call::ReleaseRelation(_)
            | Call::SetPriority(_)
            | Call::SetQuota(_)
            | Call::ReduceQuota(_)
            | Call::SetDirectLimits(_)
            | Call::AcceptOffer(_)
            | Call::DeclineOffer(_)
    )
}

/// True if this kind of caller may send the call, as far as the call itself shows.
fn kind_may(caller: &Caller, call: &Call) -> bool {
    let is_person = matches!(caller, Caller::Person(_));
    let is_shop = matches!(caller, Caller::Institution(_));
    match call {
        Call::Genesis(_)
        | Call::RegisterProvince(_)
        | Call::RegisterArea(_)
        | Call::SetAreaOpen(_)
        | Call::SetPolicy(_)
        | Call::SetTariff(_)
        | Call::SetCalendar(_)
        | Call::ClosePeriod(_)
        | Call::AdjustPrepayment(_)
        | Call::ActivateRules(_)
        | Call::SetTimeBack(SetTimeBack) => *caller == Caller::National,
        Call::RegisterInstitution(RegisterInstitution { institution, area, .. }) => {
            let own_code = institution.as_str()[1..].starts_with(&area.province().to_string());
            own_code && *caller == Caller::Province(area.province())
        }
        Call::FundPrepayment(FundPrepayment { province, .. }) => *caller == Caller::Province(*province),
        Call::SetAreaTerms(SetAreaTerms { area, .. }) => {
            [Caller::National, Caller::Province(area.province())].contains(caller)
        }
        Call::SetProvinceTerms(SetProvinceTerms { province, .. })
        | Call::SetAccountKeeping(SetAccountKeeping { province, .. }) => {
            [Caller::National, Caller::Province(*province)].contains(caller)
        }
        Call::EnrolPerson(EnrolPerson { area, .. }) => acts_for(caller, *area),
        Call::SetInsuranceStatus(SetInsuranceStatus { status, .. }) => {
            is_office(caller) && !matches!(status, InsuranceStatus::Terminated | InsuranceStatus::Deceased)
        }
        Call::CreditAccount(_)
        | Call::BookCredit(_)
        | Call::DebitAccount(_)
        | Call::FundApplication(_)
        | Call::DeclineApplication(_)
        | Call::FundQuota(_)
        | Call::ImportRelation(_)
        | Call::ImportQuota(_)
        | Call::SetRetired(_)
        | Call::TerminateInsurance(_)
        | Call::RegisterDeath(_)
        | Call::Payout(_)
        | Call::MoveWithinProvince(_)
        | Call::AcceptTransfer(_)
        | Call::SendTransfer(_)
        | Call::ReceiveTransfer(_)
        | Call::CompleteTransfer(_)
        | Call::FailTransfer(_) => is_office(caller),
        Call::ApplyTransfer(ApplyTransfer { person, .. }) => {
            is_office(caller) || *caller == Caller::Person(*person)
        }
        Call::AbandonTransfer(_) => is_office(caller) || is_person,
        Call::Suspend(_) | Call::LiftSuspension(_) => {
            matches!(caller, Caller::National | Caller::Province(_))
        }
        Call::ActivateWallet(ActivateWallet { person })
        | Call::DeactivateWallet(DeactivateWallet { person }) => *caller == Caller::Person(*person),
        Call::SetPriority(SetPriority { beneficiary, .. })
        | Call::PayPremium(PayPremium { beneficiary, .. }) => *caller == Caller::Person(*beneficiary),
        Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. }) => {
            [Caller::Person(*donor), Caller::Person(*beneficiary)].contains(caller)
        }
        Call::AcceptRelation(_)
        | Call::DeclineRelation(_)
        | Call::SetQuota(_)
        | Call::ReduceQuota(_)
        | Call::SetDirectLimits(_)
        | Call::AcceptOffer(_)
        | Call::DeclineOffer(_)
        | Call::ReleaseRelation(_) => is_person,
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => {
            *caller == Caller::Institution(spend.institution)
        }
        Call::ConfirmSpend(_) | Call::VoidSpend(_) | Call::ReversePayment(_) => is_shop,
        Call::Refund(_) => is_shop || is_person,
        Call::Reverse(_) => !matches!(caller, Caller::Auditor | Caller::Node),
        Call::ConfirmClearing(ConfirmClearing { payer, payee, .. })
        | Call::DisputeClearing(DisputeClearing { payer, payee, .. }) => {
            [Caller::Province(payer.province()), Caller::Province(payee.province())].contains(caller)
        }
        Call::PayClearing(PayClearing { payer, .. }) => *caller == Caller::Province(payer.province()),
        Call::Tick(Tick) => *caller == Caller::Node,
    }
}

impl Model {
    /// True if the person, relation, payment or case belongs to the caller. Ids that the log
    /// has not reached belong to anybody.
    fn concerns(&self, at: Position, caller: &Caller, call: &Call) -> bool {
        match call {
            Call::CreditAccount(CreditAccount { person, .. })
            | Call::BookCredit(BookCredit { person, .. })
            | Call::DebitAccount(DebitAccount { person, .. })
            | Call::Payout(Payout { person, .. }) => {
                self.people.get(person).is_some_and(|human| acts_for(caller, kept_in(human)))
            }
            Call::SetInsuranceStatus(SetInsuranceStatus { person, .. })
            | Call::SetRetired(SetRetired { person, .. })
            | Call::TerminateInsurance(TerminateInsurance { person, .. })
            | Call::RegisterDeath(RegisterDeath { person })
            | Call::ImportRelation(ImportRelation { donor: person, .. })
            | Call::MoveWithinProvince(MoveWithinProvince { person, .. }) => self.insures(caller, *person),
            Call::ActivateWallet(ActivateWallet { person })
            | Call::DeactivateWallet(DeactivateWallet { person })
            | Call::SetPriority(SetPriority { beneficiary: person, .. }) => self.speaks_for(caller, *person),
            Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. }) => {
                self.speaks_for(caller, *donor) || self.speaks_for(caller, *beneficiary)
            }
            Call::ApplyTransfer(ApplyTransfer { person, .. }) => {
                matches!(caller, Caller::Person(_)) || self.insures(caller, *person)
            }
            Call::AcceptTransfer(AcceptTransfer { case })
            | Call::ReceiveTransfer(ReceiveTransfer { case })
            | Call::CompleteTransfer(CompleteTransfer { case }) => {
                self.of_case(at, *case, caller, false, true, false)
            }
            Call::SendTransfer(SendTransfer { case }) => self.of_case(at, *case, caller, true, false, false),
            Call::FailTransfer(FailTransfer { case }) => self.of_case(at, *case, caller, true, true, false),
            Call::AbandonTransfer(AbandonTransfer { case }) => {
                self.of_case(at, *case, caller, true, true, true)
            }
            Call::Suspend(Suspend { party, .. }) | Call::LiftSuspension(LiftSuspension { party, .. }) => {
                let area = match party {
                    Party::Person(person) => self.people.get(person).map(|human| human.area),
                    Party::Institution(shop) => self.shops.get(shop).map(|shop| shop.area),
                };
                *caller == Caller::National || area.is_some_and(|area| acts_for(caller, area))
            }
            Call::AcceptRelation(AcceptRelation { relation }) => {
                self.of_bond(at, *relation, caller, |bond, who| {
                    let answers = bond.phase != Phase::Waiting || bond.by != who;
                    answers && (bond.donor == who || bond.beneficiary == who)
                })
            }
            Call::DeclineRelation(DeclineRelation { relation })
            | Call::ReleaseRelation(ReleaseRelation { relation }) => {
                self.of_bond(at, *relation, caller, |bond, who| bond.donor == who || bond.beneficiary == who)
            }
            Call::ImportQuota(ImportQuota { relation, .. }) | Call::FundQuota(FundQuota { relation, .. }) => {
                self.keeps_donor(at, *relation, caller)
            }
            Call::FundApplication(FundApplication { application, .. })
            | Call::DeclineApplication(DeclineApplication { application, .. }) => {
                match self.applications.get(application) {
                    Some(one) => self.keeps_donor(at, one.relation, caller),
                    None => application.0 >= at,
                }
            }
            Call::SetQuota(SetQuota { relation, .. })
            | Call::SetDirectLimits(SetDirectLimits { relation, .. })
            | Call::ReduceQuota(ReduceQuota { relation, .. }) => {
                self.of_bond(at, *relation, caller, |bond, who| bond.donor == who)
            }
            Call::AcceptOffer(AcceptOffer { offer }) => {
                self.of_offer(at, *offer, caller, |bond, who| bond.beneficiary == who)
            }
            Call::DeclineOffer(DeclineOffer { offer }) => {
                self.of_offer(at, *offer, caller, |bond, who| bond.donor == who || bond.beneficiary == who)
            }
            // A position cannot be both a hold and a payment, and either may be meant.
            Call::ConfirmSpend(ConfirmSpend { hold: HoldId(place), .. })
            | Call::VoidSpend(VoidSpend { hold: HoldId(place) })
            | Call::Refund(Refund { payment: PaymentId(place), .. }) => {
                let held = self.holds.get(&HoldId(*place)).map(|hold| Caller::Institution(hold.institution));
                let paid = self.bills.get(&PaymentId(*place)).map(|bill| match bill.payee {
                    Payee::Institution(shop, _) => Caller::Institution(shop),
                    Payee::Premium(..) => Caller::Person(bill.beneficiary),
                });
                held.or(paid).map_or(*place >= at, |owner| owner == *caller)
            }
            _ => true,
        }
    }

    fn insures(&self, caller: &Caller, person: Person) -> bool {
        self.people.get(&person).is_some_and(|human| acts_for(caller, human.area))
    }

    /// True for the person, and for the agencies that insure the person.
    pub(super) fn speaks_for(&self, caller: &Caller, person: Person) -> bool {
        *caller == Caller::Person(person) || self.insures(caller, person)
    }

    fn keeps_donor(&self, at: Position, id: RelationId, caller: &Caller) -> bool {
        self.bonds.get(&id).map_or(id.0 >= at, |bond| acts_for(caller, kept_in(self.human(bond.donor))))
    }

    fn of_case(&self, at: Position, id: CaseId, caller: &Caller, old: bool, new: bool, own: bool) -> bool {
        let Some(case) = self.cases.get(&id) else { return id.0 >= at };
        old && acts_for(caller, case.from)
            || new && acts_for(caller, case.to)
            || own && *caller == Caller::Person(case.person)
    }

    fn of_bond(
        &self,
        at: Position,
        id: RelationId,
        caller: &Caller,
        may: impl Fn(&Bond, Person) -> bool,
    ) -> bool {
        let Some(bond) = self.bonds.get(&id) else { return id.0 >= at };
        [bond.donor, bond.beneficiary].into_iter().any(|who| self.speaks_for(caller, who) && may(bond, who))
    }

    fn of_offer(
        &self,
        at: Position,
        id: OfferId,
        caller: &Caller,
        may: impl Fn(&Bond, Person) -> bool,
    ) -> bool {
        match self.offers.get(&id) {
            Some(offer) => self.of_bond(at, offer.relation, caller, may),
            None => id.0 >= at,
        }
    }
}
