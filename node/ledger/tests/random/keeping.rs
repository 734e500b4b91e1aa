//! Random calls about bookings, and about accounts that are kept outside.

use super::world::{amount, area, person, province};
use super::{RequestPlan, Sender, Verb};
use crate::model::{Model, RelationPhase};
use ledger::rules::{
    BookCredit, DebitAccount, DeclineApplication, FundApplication, FundQuota, ImportRelation,
    SetAccountKeeping,
};
use ledger::stamp::Day;
use ledger::{ApplicationId, Call, Caller, Person, Position, Reference, RelationId};

impl Sender {
    pub(super) fn keeping_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, f, ..] = plan.picks;
        let reference = reference(model, f);
        let (owner, call) = match plan.verb {
            Verb::SetAccountKeeping => return self.keeping(plan),
            Verb::BookCredit => {
                let person = self.pick_person(model, a);
                let kind = self.any(model, c);
                let period = (d < 128).then(|| model.now.month());
                (person, BookCredit { person, amount: amount(b), kind, reference, period }.into())
            }
            Verb::DebitAccount => {
                let waits = |model: &Model, id: Person| model.is_outside(id) && model.available(id) > 0;
                let waiting = self.pick_person_where(model, a, waits).filter(|_| d < 80);
                let person = waiting.unwrap_or_else(|| self.pick_person(model, a));
                let amount = (b > 30).then(|| self.pick_part(model.available(person), b));
                (person, DebitAccount { person, amount, reason: self.any(model, c), reference }.into())
            }
            Verb::FundQuota => {
                let relation = self.funded_outside(model, a).filter(|_| d < 200);
                let relation = relation.unwrap_or_else(|| self.pick_relation(model, a));
                let expiry = self.expiry(c);
                let imported = d.is_multiple_of(4);
                let call = FundQuota { relation, amount: amount(b), reference, expiry, imported };
                (donor(model, relation), call.into())
            }
            Verb::FundApplication | Verb::DeclineApplication => {
                let application = application(model, a, b);
                let known = model.applications.get(&application);
                let call = match plan.verb {
                    Verb::FundApplication => FundApplication { application, reference }.into(),
                    _ => DeclineApplication { application, reason: self.any(model, c) }.into(),
                };
                (known.map_or(person(0), |found| donor(model, found.relation)), call)
            }
            Verb::ImportRelation => {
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
            other => panic!("{other:?} is no verb of a province's book"),
        };
        let home_area =
            model.persons.get(&owner).map_or(area(0), |insured| insured.account.unwrap_or(insured.area));
        (if e < 100 { Caller::Province(home_area.province()) } else { Caller::Agency(home_area) }, call)
    }

    /// A province changes over, or back. The third one is left alone, so that every month of a long history has debts.
    fn keeping(&self, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, ..] = plan.picks;
        let number = if a > 245 { 9 } else { [0, 0, 2, 6][usize::from(a) % 4] };
        let province = province(number);
        let effective = self.pick_moment(b);
        let seconds =
            [None, None, None, Some(1), Some(3_600), Some(86_400), Some(86_400), Some(86_401), Some(0)];
        let application_seconds = seconds[usize::from(d) % seconds.len()];
        let by = if e.is_multiple_of(2) { Caller::National } else { Caller::Province(province) };
        (by, SetAccountKeeping { province, effective, outside: c < 128, application_seconds }.into())
    }

    /// An active relation for quota whose donor's account is kept outside.
    pub(super) fn funded_outside(&self, model: &Model, pick: u8) -> Option<RelationId> {
        let active = model
            .relations
            .iter()
            .filter(|(_, relation)| relation.phase == RelationPhase::Active && relation.direct.is_none());
        let found: Vec<RelationId> =
            active.filter(|(_, relation)| model.is_outside(relation.donor)).map(|(id, _)| *id).collect();
        found.get(usize::from(pick) % found.len().max(1)).copied()
    }
}

fn donor(model: &Model, relation: RelationId) -> Person {
    model.relations.get(&relation).map_or(person(0), |relation| relation.donor)
}

/// Usually a new reference, and otherwise one of a few that come again and again.
fn reference(model: &Model, pick: u8) -> Reference {
    let text = if pick < 190 { format!("N-{}", model.bookings.len()) } else { format!("F-{}", pick % 3) };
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
