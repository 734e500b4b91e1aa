//! The callers who may send each transaction type (rule `rights-table`).

use super::terms::account_area;
use super::{Model, Relation, RelationPhase, level};
use ledger::command::{Enrolment, InsuranceStatus};
use ledger::rules::*;
use ledger::state::Payee;
use ledger::{Area, Call, Caller, CaseId, HoldId, OfferId, PaymentId, Person, Position, RelationId};

/// A party to a transfer.
enum CaseParty {
    OldArea,
    NewArea,
    Person,
}

/// An agency acts for its area, a province for its areas.
pub(super) fn acts_for(caller: &Caller, area: Area) -> bool {
    match caller {
        Caller::Agency(own) => *own == area,
        Caller::Province(own) => area.province() == *own,
        _ => false,
    }
}

pub(super) fn is_agency(caller: &Caller) -> bool {
    matches!(caller, Caller::Agency(_) | Caller::Province(_))
}

/// The caller, if it is an agency or a province.
pub(super) fn as_agency(caller: &Caller) -> Option<Caller> {
    is_agency(caller).then_some(*caller)
}

/// True for the requests of persons about wallets, relations and quotas. Agencies take them at their
/// counters.
pub fn is_sent_at_counter(call: &Call) -> bool {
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
pub(super) fn kind_may_send(caller: &Caller, call: &Call) -> bool {
    let is_person = matches!(caller, Caller::Person(_));
    let is_institution = matches!(caller, Caller::Institution(_));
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
        | Call::SetPersonKeys(_)
        | Call::SetTimeBack(SetTimeBack) => *caller == Caller::National,
        Call::RegisterInstitution(RegisterInstitution { institution, area, .. })
        | Call::MoveInstitution(MoveInstitution { institution, area, .. }) => {
            let own_code = institution.as_str()[1..].starts_with(&area.province().to_string());
            own_code && *caller == Caller::Province(area.province())
        }
        Call::ReplaceInstitution(ReplaceInstitution { institution, successor, .. }) => {
            let Caller::Province(own) = caller else { return false };
            [institution, successor].iter().all(|code| code.as_str()[1..].starts_with(&own.to_string()))
        }
        Call::ReplaceId(_) | Call::FreeId(_) | Call::UndoJoin(_) => {
            is_agency(caller) || *caller == Caller::National
        }
        Call::RevokeDeath(_) => matches!(caller, Caller::Province(_)),
        Call::ConfirmRecall(ConfirmRecall { payee, .. }) => *caller == Caller::Province(payee.province()),
        Call::RecallPrepayment(RecallPrepayment { province, .. })
        | Call::FundPrepayment(FundPrepayment { province, .. }) => *caller == Caller::Province(*province),
        Call::SetAreaTerms(SetAreaTerms { area, .. }) | Call::MergeArea(MergeArea { area, .. }) => {
            [Caller::National, Caller::Province(area.province())].contains(caller)
        }
        Call::SetProvinceTerms(SetProvinceTerms { province, .. })
        | Call::ReportCaughtUp(ReportCaughtUp { province, .. })
        | Call::SetAccountKeeping(SetAccountKeeping { province, .. }) => {
            [Caller::National, Caller::Province(*province)].contains(caller)
        }
        Call::EnrolPerson(EnrolPerson { area, .. }) => acts_for(caller, *area),
        Call::SetInsuranceStatus(SetInsuranceStatus { status, .. }) => {
            is_agency(caller) && !matches!(status, InsuranceStatus::Terminated | InsuranceStatus::Deceased)
        }
        Call::CreditAccount(_)
        | Call::ReportExport(_)
        | Call::BookCredit(_)
        | Call::DebitAccount(_)
        | Call::SetCoverage(_)
        | Call::FundApplication(_)
        | Call::DeclineApplication(_)
        | Call::FundQuota(_)
        | Call::ImportRelation(_)
        | Call::ImportQuota(_)
        | Call::DateDeath(_)
        | Call::Recover(_)
        | Call::WithdrawRecovery(_)
        | Call::ReturnPayout(_)
        | Call::RecallImport(_)
        | Call::SetRetired(_)
        | Call::TerminateInsurance(_)
        | Call::RegisterDeath(_)
        | Call::Payout(_)
        | Call::MoveWithinProvince(_)
        | Call::AcceptTransfer(_)
        | Call::SendTransfer(_)
        | Call::ReceiveTransfer(_)
        | Call::CompleteTransfer(_)
        | Call::FailTransfer(_) => is_agency(caller),
        Call::ApplyTransfer(ApplyTransfer { person, .. }) => {
            is_agency(caller) || *caller == Caller::Person(*person)
        }
        Call::ReportLostBill(_) | Call::ReportSums(_) => is_institution,
        Call::ReportRepeated(_) => is_agency(caller),
        Call::OrderDisbursement(OrderDisbursement { area, .. })
        | Call::ReportDisbursement(ReportDisbursement { area, .. })
        | Call::AdjustDisbursement(AdjustDisbursement { area, .. }) => acts_for(caller, *area),
        Call::NameInstitution(params) => params.institution.province().map(Caller::Province) == Some(*caller),
        Call::AbandonTransfer(_) => is_agency(caller) || is_person,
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
        Call::ConfirmSpend(_) | Call::VoidSpend(_) | Call::ReversePayment(_) | Call::TrackCancellation(_) => {
            is_institution
        }
        Call::ReviseBill(params) if params.premium.is_some() => matches!(caller, Caller::Agency(_)),
        Call::ReviseBill(_) => is_institution,
        Call::Refund(_) => is_institution || is_person,
        Call::Reverse(_) => !matches!(caller, Caller::Auditor | Caller::Node),
        Call::ConfirmClearing(ConfirmClearing { payer, payee, .. })
        | Call::DisputeClearing(DisputeClearing { payer, payee, .. }) => {
            [Caller::Province(payer.province()), Caller::Province(payee.province())].contains(caller)
        }
        Call::PayClearing(PayClearing { payer, .. }) | Call::RecallClearing(RecallClearing { payer, .. }) => {
            *caller == Caller::Province(payer.province())
        }
        Call::Tick(Tick) | Call::SetRestrictions(_) => *caller == Caller::Node,
    }
}

impl Model {
    /// True if the person, relation, payment or case belongs to the caller. Ids that the log
    /// has not reached belong to anybody.
    pub(super) fn owns_subject(&self, at: Position, caller: &Caller, call: &Call) -> bool {
        match call {
            Call::CreditAccount(CreditAccount { person, .. })
            | Call::BookCredit(BookCredit { person, .. })
            | Call::DebitAccount(DebitAccount { person, .. })
            | Call::SetCoverage(SetCoverage { person, .. })
            | Call::ReturnPayout(ReturnPayout { person, .. })
            | Call::Payout(Payout { person, .. }) => self.keeps(caller, *person),
            Call::RegisterDeath(_) | Call::DateDeath(_) if *caller == Caller::National => true,
            Call::SetInsuranceStatus(SetInsuranceStatus { person, .. })
            | Call::SetRetired(SetRetired { person, .. })
            | Call::TerminateInsurance(TerminateInsurance { person, .. })
            | Call::RegisterDeath(RegisterDeath { person })
            | Call::DateDeath(DateDeath { person, .. })
            | Call::RevokeDeath(RevokeDeath { person, .. })
            | Call::ImportRelation(ImportRelation { donor: person, .. }) => self.insures(caller, *person),
            Call::MoveWithinProvince(MoveWithinProvince { person, to }) => {
                self.insures(caller, *person)
                    || *caller == Caller::Agency(*to) && self.would_move(*person, *to)
            }
            Call::ActivateWallet(ActivateWallet { person })
            | Call::DeactivateWallet(DeactivateWallet { person })
            | Call::SetPriority(SetPriority { beneficiary: person, .. }) => self.speaks_for(caller, *person),
            Call::ProposeRelation(params) => {
                self.speaks_for_party(caller, params.donor, params.donor_enrolment)
                    || self.speaks_for_party(caller, params.beneficiary, params.beneficiary_enrolment)
            }
            Call::ApplyTransfer(ApplyTransfer { person, .. }) => {
                let keeps = self.keeps(caller, *person);
                matches!(caller, Caller::Person(_))
                    || self.insures(caller, *person)
                    || keeps && self.rule_level >= level::LEFT_ACCOUNTS
            }
            Call::PayPremium(PayPremium { beneficiary, .. }) => {
                let gives = |id: &RelationId| *caller == Caller::Person(self.relations[id].donor);
                self.speaks_for(caller, *beneficiary) || self.donors(*beneficiary).iter().any(gives)
            }
            Call::AcceptTransfer(AcceptTransfer { case })
            | Call::ReceiveTransfer(ReceiveTransfer { case })
            | Call::CompleteTransfer(CompleteTransfer { case }) => {
                self.acts_in_case(at, *case, caller, &[CaseParty::NewArea])
            }
            Call::SendTransfer(SendTransfer { case }) => {
                self.acts_in_case(at, *case, caller, &[CaseParty::OldArea])
            }
            Call::FailTransfer(FailTransfer { case }) => {
                self.acts_in_case(at, *case, caller, &[CaseParty::OldArea, CaseParty::NewArea])
            }
            Call::AbandonTransfer(AbandonTransfer { case }) => self.acts_in_case(
                at,
                *case,
                caller,
                &[CaseParty::OldArea, CaseParty::NewArea, CaseParty::Person],
            ),
            Call::EnrolPerson(EnrolPerson { area, .. }) => {
                *caller == Caller::National || self.serves(caller, *area)
            }
            Call::ReplaceId(ReplaceId { person, .. }) => {
                *caller == Caller::National || self.insures(caller, *person)
            }
            Call::FreeId(FreeId { id, .. }) => {
                *caller == Caller::National || self.insures(caller, self.leads_to(*id))
            }
            Call::UndoJoin(UndoJoin { person, .. }) => {
                let mut both = self.last_joined(*person).into_iter().map(|(_, other)| other).chain([*person]);
                *caller == Caller::National || both.all(|record| self.insures(caller, record))
            }
            Call::Recover(Recover { payment, .. }) => self
                .payments
                .get(payment)
                .map_or(payment.0 >= at, |payment| self.serves(caller, payment.area)),
            Call::WithdrawRecovery(WithdrawRecovery { recovery, .. }) => {
                let payment =
                    self.refunds.get(recovery).map_or(ledger::PaymentId(recovery.0), |refund| refund.payment);
                self.payments
                    .get(&payment)
                    .map_or(recovery.0 >= at, |payment| self.serves(caller, payment.area))
            }
            Call::LiftSuspension(LiftSuspension { party, .. }) if !self.suspensions_of(*party).is_empty() => {
                self.suspensions_of(*party).iter().any(|suspension| self.may_lift(caller, *party, suspension))
            }
            Call::Suspend(Suspend { party, .. }) | Call::LiftSuspension(LiftSuspension { party, .. }) => {
                self.supervises(caller, *party)
            }
            Call::ReportCaughtUp(report) if matches!(caller, Caller::Institution(_)) => {
                let mut own =
                    self.institutions.iter().filter(|(code, _)| Caller::Institution(**code) == *caller);
                own.any(|(_, institution)| institution.area.province() == report.province)
            }
            Call::AcceptRelation(AcceptRelation { relation }) => {
                self.acts_in_relation(at, *relation, caller, |relation, who| {
                    let answers = relation.phase != RelationPhase::Proposed || relation.proposer != who;
                    answers && (relation.donor == who || relation.beneficiary == who)
                })
            }
            Call::DeclineRelation(DeclineRelation { relation })
            | Call::ReleaseRelation(ReleaseRelation { relation }) => {
                self.acts_in_relation(at, *relation, caller, |relation, who| {
                    relation.donor == who || relation.beneficiary == who
                })
            }
            Call::ImportQuota(ImportQuota { relation, .. })
            | Call::FundQuota(FundQuota { relation, .. })
            | Call::RecallImport(RecallImport { relation, .. }) => self.keeps_donor(at, *relation, caller),
            Call::FundApplication(FundApplication { application, .. })
            | Call::DeclineApplication(DeclineApplication { application, .. }) => {
                match self.applications.get(application) {
                    Some(found) => self.keeps_donor(at, found.relation, caller),
                    None => application.0 >= at,
                }
            }
            Call::SetQuota(SetQuota { relation, .. })
            | Call::SetDirectLimits(SetDirectLimits { relation, .. })
            | Call::ReduceQuota(ReduceQuota { relation, .. }) => {
                self.acts_in_relation(at, *relation, caller, |relation, who| relation.donor == who)
            }
            Call::AcceptOffer(AcceptOffer { offer }) => {
                self.acts_in_offer(at, *offer, caller, |relation, who| relation.beneficiary == who)
            }
            Call::DeclineOffer(DeclineOffer { offer }) => {
                self.acts_in_offer(at, *offer, caller, |relation, who| {
                    relation.donor == who || relation.beneficiary == who
                })
            }
            // A position cannot be both a hold and a payment, and either may be meant.
            Call::ConfirmSpend(ConfirmSpend { hold: HoldId(position), .. })
            | Call::VoidSpend(VoidSpend { hold: HoldId(position) })
            | Call::TrackCancellation(TrackCancellation { payment: PaymentId(position), .. })
            | Call::Refund(Refund { payment: PaymentId(position), .. }) => {
                let held = self
                    .holds
                    .get(&HoldId(*position))
                    .map(|hold| *caller == Caller::Institution(hold.institution));
                let paid = self.payments.get(&PaymentId(*position)).map(|payment| match payment.payee {
                    Payee::Institution(institution, _) => {
                        matches!(*caller, Caller::Institution(successor) if self.succeeds(successor, institution))
                    }
                    Payee::Premium(..) if self.revisions.values().any(|(_, last)| *last == Some(PaymentId(*position))) => false,
                    Payee::Premium(..) => *caller == Caller::Person(self.first_id(payment.beneficiary)),
                });
                held.or(paid).unwrap_or(*position >= at)
            }
            _ => true,
        }
    }

    pub(super) fn insures(&self, caller: &Caller, person: Person) -> bool {
        self.persons.get(&person).is_some_and(|insured| self.serves(caller, insured.recorded_areas.insurance))
    }

    pub(super) fn serves(&self, caller: &Caller, area: Area) -> bool {
        acts_for(caller, self.office(area)) || acts_for(caller, self.counts_as(area))
    }

    pub(super) fn keeps(&self, caller: &Caller, person: Person) -> bool {
        self.at_offices(person).is_some_and(|insured| self.serves(caller, account_area(&insured)))
    }

    /// True for an office that insures a person, and may not touch the account.
    pub(super) fn is_foreign_office(&self, caller: &Caller, person: Person) -> bool {
        self.rule_level >= level::ONLY_KEEPERS_GIVE
            && self.insures(caller, person)
            && !self.keeps(caller, person)
    }

    pub(super) fn reaches_foreign_account(&self, caller: &Caller, call: &Call) -> bool {
        let gives = |person| self.is_foreign_office(caller, self.first_id(person));
        let renames = |person| self.is_foreign_office(caller, person) && self.has_money(person);
        match call {
            Call::SetQuota(SetQuota { relation, .. })
            | Call::SetDirectLimits(SetDirectLimits { relation, .. }) => {
                self.relations.get(relation).is_some_and(|relation| gives(relation.donor))
            }
            Call::AcceptRelation(AcceptRelation { relation }) => {
                self.relations.get(relation).is_some_and(|relation| {
                    let awaits_donor =
                        relation.phase == RelationPhase::Proposed && relation.proposer != relation.donor;
                    relation.direct.is_some() && awaits_donor && gives(relation.donor)
                })
            }
            Call::ProposeRelation(ProposeRelation { donor, direct, .. })
            | Call::ImportRelation(ImportRelation { donor, direct, .. }) => direct.is_some() && gives(*donor),
            Call::ReplaceId(ReplaceId { person, new_id, .. }) => {
                renames(*person) || renames(self.leads_to(*new_id))
            }
            Call::FreeId(FreeId { id, new_id, .. }) => {
                new_id.iter().chain([id]).any(|id| renames(self.leads_to(*id)))
            }
            Call::UndoJoin(UndoJoin { person, .. }) => renames(*person),
            _ => false,
        }
    }

    /// True for the person, and for the agencies that insure the person.
    pub(super) fn speaks_for(&self, caller: &Caller, person: Person) -> bool {
        let person = self.first_id(person);
        *caller == Caller::Person(person) || self.insures(caller, person)
    }

    /// The same for a party to a new relation. The request names the insurer of an unknown one.
    pub(super) fn speaks_for_party(&self, caller: &Caller, person: Person, named: Option<Enrolment>) -> bool {
        let named = named.filter(|_| !self.persons.contains_key(&person));
        self.speaks_for(caller, person) || named.is_some_and(|named| self.serves(caller, named.area))
    }

    fn keeps_donor(&self, at: Position, id: RelationId, caller: &Caller) -> bool {
        self.relations
            .get(&id)
            .map_or(id.0 >= at, |relation| self.keeps(caller, self.first_id(relation.donor)))
    }

    /// True if the caller is one of these parties to the transfer.
    fn acts_in_case(&self, at: Position, id: CaseId, caller: &Caller, parties: &[CaseParty]) -> bool {
        let Some(case) = self.cases.get(&id) else { return id.0 >= at };
        parties.iter().any(|party| match party {
            CaseParty::OldArea => self.serves(caller, case.from),
            CaseParty::NewArea => self.serves(caller, case.to),
            CaseParty::Person => *caller == Caller::Person(self.first_id(case.person)),
        })
    }

    fn acts_in_relation(
        &self,
        at: Position,
        id: RelationId,
        caller: &Caller,
        may: impl Fn(&Relation, Person) -> bool,
    ) -> bool {
        let Some(relation) = self.relations.get(&id) else { return id.0 >= at };
        [relation.donor, relation.beneficiary]
            .into_iter()
            .any(|who| self.speaks_for(caller, who) && may(relation, who))
    }

    fn acts_in_offer(
        &self,
        at: Position,
        id: OfferId,
        caller: &Caller,
        may: impl Fn(&Relation, Person) -> bool,
    ) -> bool {
        match self.offers.get(&id) {
            Some(offer) => self.acts_in_relation(at, offer.relation, caller, may),
            None => id.0 >= at,
        }
    }
}
