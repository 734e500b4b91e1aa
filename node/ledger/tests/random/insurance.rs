//! Random calls about insured persons.

use super::world::{PERSON_COUNT, amount, area, person};
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{Insured, Model};
use ledger::command::{Insurance, InsuranceStatus, PayoutReason};
use ledger::rules::*;
use ledger::state::CaseState;
use ledger::{Area, Call, Caller, CaseId, Person, Position, Stamp};

/// Another area of the same province. Such areas are neighbours in the list.
pub(super) fn area_in_same_province(home_area: Area, pick: u8) -> Area {
    let found: Vec<u8> = (0..10).filter(|number| area(*number).province() == home_area.province()).collect();
    if found.is_empty() { area(pick) } else { area(found[usize::from(pick) % found.len()]) }
}

/// True if the account is in another area than the insurance, and no transfer is open.
pub(super) fn has_left_account(insured: &Insured) -> bool {
    insured.account.is_some_and(|area| area != insured.area)
        && insured.transfer.is_none()
        && insured.life.joined_to.is_none()
        && insured.status != InsuranceStatus::Deceased
}

impl Sender {
    pub(super) fn insurance_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [person_pick, variation, value_pick, caller_pick, ..] = plan.picks;
        match plan.transaction_type {
            TransactionType::EnrolPerson => return self.enrol(model, plan),
            TransactionType::AcceptTransfer => return self.transfer_step(model, plan, CaseState::Applied),
            TransactionType::SendTransfer => return self.transfer_step(model, plan, CaseState::Accepted),
            TransactionType::ReceiveTransfer => return self.transfer_step(model, plan, CaseState::Sent),
            TransactionType::CompleteTransfer => return self.transfer_step(model, plan, CaseState::Received),
            TransactionType::AbandonTransfer => return self.transfer_step(model, plan, CaseState::Applied),
            TransactionType::FailTransfer => return self.transfer_step(model, plan, CaseState::Sent),
            _ => {}
        }
        let mut person = self.pick_person(model, person_pick);
        let fetches_account = value_pick.is_multiple_of(2) && model.persons.values().any(has_left_account);
        let mut prefer = |pick: u8, condition: &dyn Fn(&Insured) -> bool| {
            if let (0..190, Some(found)) =
                (pick, self.pick_person_where(model, person_pick, |model, id| condition(model.insured(id))))
            {
                person = found;
            }
        };
        match plan.transaction_type {
            TransactionType::ActivateWallet => prefer(variation, &|insured| !insured.wallet_active),
            TransactionType::SetInsuranceStatus => prefer(variation, &|insured| {
                let waits = [InsuranceStatus::Stopped, InsuranceStatus::Arrears, InsuranceStatus::Frozen];
                waits.contains(&insured.status) && insured.transfer.is_none()
                    || variation > 100 && insured.is_insured()
            }),
            TransactionType::ApplyTransfer if fetches_account => prefer(0, &has_left_account),
            TransactionType::ApplyTransfer => prefer(variation, &|insured| {
                insured.status == InsuranceStatus::Stopped
                    && insured.insurance == Insurance::Employee
                    && insured.transfer.is_none()
                    && !insured.retired
            }),
            TransactionType::Payout => prefer(variation, &|insured| {
                insured.retired
                    || insured.failed_transfer.is_some()
                    || matches!(insured.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased)
            }),
            _ => {}
        }
        let insured = model.persons.get(&person);
        let home_area = insured.map_or(area(0), |insured| insured.area);
        let agency = match caller_pick {
            0..40 => Caller::Province(home_area.province()),
            _ => Caller::Agency(home_area),
        };
        let call = match plan.transaction_type {
            TransactionType::CreditAccount => Call::CreditAccount(CreditAccount {
                person,
                amount: amount(variation),
                period: Stamp(self.stamp).month(),
            }),
            TransactionType::ActivateWallet => {
                return (Caller::Person(person), Call::ActivateWallet(ActivateWallet { person }));
            }
            TransactionType::DeactivateWallet => {
                return (Caller::Person(person), Call::DeactivateWallet(DeactivateWallet { person }));
            }
            TransactionType::SetInsuranceStatus => {
                let status = match value_pick {
                    0..90 => InsuranceStatus::Normal,
                    90..180 => InsuranceStatus::Stopped,
                    180..210 => InsuranceStatus::Arrears,
                    210..248 => InsuranceStatus::Frozen,
                    248..252 => InsuranceStatus::Terminated,
                    252.. => InsuranceStatus::Deceased,
                };
                Call::SetInsuranceStatus(SetInsuranceStatus { person, status })
            }
            TransactionType::Payout => self.payout(model, person, plan),
            TransactionType::MoveWithinProvince => {
                let to = if variation < 200 {
                    area_in_same_province(home_area, value_pick)
                } else {
                    area(value_pick)
                };
                let is_stopped = insured.is_some_and(|insured| insured.status == InsuranceStatus::Stopped);
                let by =
                    if caller_pick < if is_stopped { 180 } else { 20 } { Caller::Agency(to) } else { agency };
                return (by, Call::MoveWithinProvince(MoveWithinProvince { person, to }));
            }
            TransactionType::ApplyTransfer => {
                let to = if value_pick < 235 { area(value_pick % 8) } else { area(value_pick) };
                let to = if fetches_account && variation < 230 { home_area } else { to };
                let by = match (caller_pick, insured.and_then(|insured| insured.account)) {
                    (0..128, _) => Caller::Person(person),
                    (200.., Some(keeper)) => Caller::Agency(keeper),
                    _ => agency,
                };
                return (by, Call::ApplyTransfer(ApplyTransfer { person, to }));
            }
            other => panic!("{other:?} is no transaction type of persons"),
        };
        (agency, call)
    }

    fn enrol(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [person_pick, insurance_pick, area_pick, person_kind_pick, variation, ..] = plan.picks;
        let strangers: Vec<Person> =
            (0..PERSON_COUNT).map(person).filter(|id| !model.persons.contains_key(id)).collect();
        let may_enrol_again = |model: &Model, id: Person| {
            let insured = model.insured(id);
            matches!(insured.status, InsuranceStatus::Terminated | InsuranceStatus::Stopped)
                || insured.insurance == Insurance::Resident
                || insured.life.provisional.is_some()
        };
        let person = match person_kind_pick {
            0..60 if !strangers.is_empty() => strangers[usize::from(person_pick) % strangers.len()],
            60..170 => {
                self.pick_person_where(model, person_pick, may_enrol_again).unwrap_or(person(person_pick))
            }
            _ => self.pick_person(model, person_pick),
        };
        let known = model.persons.get(&person);
        let home_area = match known {
            Some(insured) if area_pick < 140 => insured.area,
            _ if variation < 245 => area(area_pick % 8),
            _ => area(area_pick),
        };
        let insurance = if insurance_pick < 150 { Insurance::Employee } else { Insurance::Resident };
        // A resident who is employed in the same area may keep the relations, if the policy says so.
        let employed = |model: &Model, id: Person| {
            let insured = model.insured(id);
            insured.insurance == Insurance::Resident && !model.donors(id).is_empty()
        };
        if person_kind_pick >= 200
            && let Some(person) = self.pick_person_where(model, person_pick, employed)
        {
            let area = model.insured(person).area;
            let insurance = Insurance::Employee;
            return (
                Caller::Agency(area),
                Call::EnrolPerson(EnrolPerson { person, insurance, area, retired: false }),
            );
        }
        (
            Caller::Agency(home_area),
            Call::EnrolPerson(EnrolPerson {
                person,
                insurance,
                area: home_area,
                retired: variation.is_multiple_of(6),
            }),
        )
    }

    fn payout(&self, model: &Model, person: Person, plan: &RequestPlan) -> Call {
        let [_, _, reason_pick, _, partial_pick, amount_pick, ..] = plan.picks;
        let status =
            model.persons.get(&person).map(|insured| (insured.status, insured.failed_transfer.is_some()));
        let fitting = match status {
            Some((InsuranceStatus::Deceased, _)) => PayoutReason::Estate,
            Some((InsuranceStatus::Terminated, _)) => PayoutReason::Emigration,
            Some((_, true)) => PayoutReason::TransferImpossible,
            Some(_) | None => PayoutReason::Resettled,
        };
        let any = [
            PayoutReason::Estate,
            PayoutReason::Emigration,
            PayoutReason::Resettled,
            PayoutReason::TransferImpossible,
        ];
        let reason = if reason_pick < 190 { fitting } else { any[usize::from(reason_pick) % 4] };
        let amount = (partial_pick > 100).then(|| self.pick_part(model.available(person), amount_pick));
        Call::Payout(Payout { person, reason, amount })
    }

    /// A step of a transfer, usually of one that is ready for it.
    fn transfer_step(&mut self, model: &Model, plan: &RequestPlan, state: CaseState) -> (Caller, Call) {
        let [case_kind_pick, case_pick, caller_pick, ..] = plan.picks;
        let states = match plan.transaction_type {
            TransactionType::AbandonTransfer => [CaseState::Applied, CaseState::Accepted],
            _ => [state, state],
        };
        let waiting = model.cases.iter().filter(|(_, case)| states.contains(&case.state));
        let waiting: Vec<CaseId> = waiting.map(|(id, _)| *id).collect();
        let recent: Vec<CaseId> = model.cases.keys().rev().take(6).copied().collect();
        let case = match case_kind_pick {
            0..215 if !waiting.is_empty() => waiting[usize::from(case_pick) % waiting.len()],
            0..248 if !recent.is_empty() => recent[usize::from(case_pick) % recent.len()],
            0..252 => CaseId(Position { index: u64::MAX, offset: 0 }),
            252.. => CaseId(Position { index: 0, offset: 0 }),
        };
        let known = model.cases.get(&case);
        let (from, to) = known.map_or((area(0), area(4)), |case| (case.from, case.to));
        let who = known.map_or(person(0), |case| case.person);
        let agency_of = |home_area: Area| match caller_pick {
            0..60 => Caller::Province(home_area.province()),
            _ => Caller::Agency(home_area),
        };
        match plan.transaction_type {
            TransactionType::AcceptTransfer => (agency_of(to), Call::AcceptTransfer(AcceptTransfer { case })),
            TransactionType::SendTransfer => (agency_of(from), Call::SendTransfer(SendTransfer { case })),
            TransactionType::ReceiveTransfer => {
                (agency_of(to), Call::ReceiveTransfer(ReceiveTransfer { case }))
            }
            TransactionType::CompleteTransfer => {
                (agency_of(to), Call::CompleteTransfer(CompleteTransfer { case }))
            }
            TransactionType::AbandonTransfer if caller_pick > 150 => {
                (Caller::Person(who), Call::AbandonTransfer(AbandonTransfer { case }))
            }
            TransactionType::AbandonTransfer => {
                (agency_of(from), Call::AbandonTransfer(AbandonTransfer { case }))
            }
            TransactionType::FailTransfer => (
                agency_of(if caller_pick > 150 { from } else { to }),
                Call::FailTransfer(FailTransfer { case }),
            ),
            other => panic!("{other:?} is no step of a case"),
        }
    }
}
