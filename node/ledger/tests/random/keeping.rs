//! Random calls about bookings, and about accounts that are kept outside.

use super::world::{amount, area, person, province};
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{Model, RelationPhase};
use ledger::rules::{
    BookCredit, DebitAccount, DeclineApplication, FundApplication, FundQuota, ImportRelation,
    SetAccountKeeping, SetCoverage,
};
use ledger::stamp::Day;
use ledger::{ApplicationId, Call, Caller, Person, Position, Reference, RelationId};

impl Sender {
    pub(super) fn keeping_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [subject_pick, _, _, _, caller_pick, reference_pick, ..] = plan.picks;
        let reference = reference(model, reference_pick);
        let (owner, call) = match plan.transaction_type {
            TransactionType::SetAccountKeeping => return self.keeping(plan),
            TransactionType::BookCredit => {
                let [_, amount_pick, kind_pick, period_pick, ..] = plan.picks;
                let person = self.pick_person(model, subject_pick);
                let kind = self.any(model, kind_pick);
                let period = (period_pick < 128).then(|| model.now.month());
                (person, BookCredit { person, amount: amount(amount_pick), kind, reference, period }.into())
            }
            TransactionType::DebitAccount => {
                let [_, amount_pick, reason_pick, person_kind_pick, ..] = plan.picks;
                let waits =
                    |model: &Model, id: Person| model.is_externally_held(id) && model.available(id) > 0;
                let waiting =
                    self.pick_person_where(model, subject_pick, waits).filter(|_| person_kind_pick < 80);
                let person = waiting.unwrap_or_else(|| self.pick_person(model, subject_pick));
                let amount = (amount_pick > 30).then(|| self.pick_part(model.available(person), amount_pick));
                (
                    person,
                    DebitAccount { person, amount, reason: self.any(model, reason_pick), reference }.into(),
                )
            }
            TransactionType::SetCoverage => {
                let [_, covered_pick, person_kind_pick, ..] = plan.picks;
                let preferred = match person_kind_pick {
                    0..100 => {
                        self.funded_externally(model, subject_pick).map(|relation| donor(model, relation))
                    }
                    100..200 => {
                        self.pick_person_where(model, subject_pick, |model, id| model.is_externally_held(id))
                    }
                    200.. => None,
                };
                let person = preferred.unwrap_or_else(|| self.pick_person(model, subject_pick));
                (person, SetCoverage { person, covered: covered_pick < 110 }.into())
            }
            TransactionType::FundQuota => {
                let [_, amount_pick, expiry_pick, variation, ..] = plan.picks;
                let relation = self.funded_externally(model, subject_pick).filter(|_| variation < 200);
                let relation = relation.unwrap_or_else(|| self.pick_relation(model, subject_pick));
                let expiry = self.expiry(expiry_pick);
                let imported = variation.is_multiple_of(4);
                let call = FundQuota { relation, amount: amount(amount_pick), reference, expiry, imported };
                (donor(model, relation), call.into())
            }
            TransactionType::FundApplication | TransactionType::DeclineApplication => {
                let [_, application_pick, reason_pick, ..] = plan.picks;
                let application = application(model, subject_pick, application_pick);
                let known = model.applications.get(&application);
                let call = match plan.transaction_type {
                    TransactionType::FundApplication => FundApplication { application, reference }.into(),
                    _ => DeclineApplication { application, reason: self.any(model, reason_pick) }.into(),
                };
                (known.map_or(person(0), |found| donor(model, found.relation)), call)
            }
            TransactionType::ImportRelation => {
                let (_, Call::ProposeRelation(proposal)) = self.propose(model, plan) else {
                    panic!("a proposal")
                };
                let since = Day((model.now.day().0 + 1).saturating_sub(u32::from(plan.picks[7] / 16).pow(2)));
                let donor = proposal.donor;
                let beneficiary = proposal.beneficiary;
                let kinship = proposal.kinship;
                let direct = proposal.direct;
                (donor, ImportRelation { donor, beneficiary, kinship, since, direct }.into())
            }
            other => panic!("{other:?} is no transaction type of a province's book"),
        };
        let home_area =
            model.persons.get(&owner).map_or(area(0), |insured| insured.account.unwrap_or(insured.area));
        (
            if caller_pick < 100 {
                Caller::Province(home_area.province())
            } else {
                Caller::Agency(home_area)
            },
            call,
        )
    }

    /// A province changes over, or back. The third one is left alone, so that every month of a long history
    /// has debts.
    fn keeping(&self, plan: &RequestPlan) -> (Caller, Call) {
        let [province_pick, moment_pick, outside_pick, seconds_pick, caller_pick, ..] = plan.picks;
        let number = if province_pick > 245 { 9 } else { [0, 0, 2, 6][usize::from(province_pick) % 4] };
        let province = province(number);
        let effective = self.pick_moment(moment_pick);
        let seconds =
            [None, None, None, Some(1), Some(3_600), Some(86_400), Some(86_400), Some(86_401), Some(0)];
        let application_seconds = seconds[usize::from(seconds_pick) % seconds.len()];
        let by = if caller_pick.is_multiple_of(2) { Caller::National } else { Caller::Province(province) };
        (
            by,
            SetAccountKeeping { province, effective, outside: outside_pick < 128, application_seconds }
                .into(),
        )
    }

    /// An active relation for quota whose donor's account is kept outside.
    pub(super) fn funded_externally(&self, model: &Model, pick: u8) -> Option<RelationId> {
        let active = model
            .relations
            .iter()
            .filter(|(_, relation)| relation.phase == RelationPhase::Active && relation.direct.is_none());
        let found: Vec<RelationId> = active
            .filter(|(_, relation)| model.is_externally_held(relation.donor))
            .map(|(id, _)| *id)
            .collect();
        found.get(usize::from(pick) % found.len().max(1)).copied()
    }
}

fn donor(model: &Model, relation: RelationId) -> Person {
    model.relations.get(&relation).map_or(person(0), |relation| relation.donor)
}

/// Usually a new reference, and otherwise one of a few that come again and again.
fn reference(model: &Model, pick: u8) -> Reference {
    let text = match pick {
        0..40 => format!("gongji:{}", model.bookings.len()),
        40..190 => format!("N-{}", model.bookings.len()),
        190.. => format!("F-{}", pick % 3),
    };
    Reference::new(&text).expect("a reference")
}

/// Usually an application that waits, or else a recent one. Sometimes one that does not exist.
fn application(model: &Model, kind: u8, pick: u8) -> ApplicationId {
    let recent: Vec<ApplicationId> = model.applications.keys().rev().take(8).copied().collect();
    let waits = |id: &ApplicationId| model.awaits_answer(&model.applications[id]);
    let waiting: Vec<ApplicationId> = recent.iter().copied().filter(waits).collect();
    match kind {
        0..190 if !waiting.is_empty() => waiting[usize::from(pick) % waiting.len()],
        0..244 if !recent.is_empty() => recent[usize::from(pick) % recent.len()],
        0..250 => ApplicationId(Position { index: u64::MAX, offset: 0 }),
        250.. => ApplicationId(Position { index: 0, offset: 0 }),
    }
}
