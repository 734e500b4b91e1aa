//! Random calls about relations, quotas and offers.

use super::world::{KINSHIPS, amount, area, person};
use super::{RequestPlan, Sender, Verb};
use crate::model::{Model, Relation, RelationPhase};
use ledger::command::{DirectLimits, Expiry, Insurance, Kinship};
use ledger::rules::{
    AcceptOffer, AcceptRelation, DeclineOffer, DeclineRelation, ImportQuota, ProposeRelation, ReduceQuota,
    ReleaseRelation, SetDirectLimits, SetPriority, SetQuota,
};
use ledger::stamp::{DAY_MS, HOUR_MS, MINUTE_MS};
use ledger::state::OfferState;
use ledger::{Call, Caller, OfferId, Person, Position, RelationId};

impl Sender {
    pub(super) fn relation_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, ..] = plan.picks;
        match plan.verb {
            Verb::ProposeRelation => return self.propose(model, plan),
            Verb::AcceptOffer | Verb::DeclineOffer => return self.offer(model, plan),
            Verb::SetPriority => {
                let has_several_donors = |model: &Model, id: Person| model.donors(id).len() > 1;
                let some = self.pick_person_where(model, a, has_several_donors).filter(|_| e < 200);
                let beneficiary = some.unwrap_or_else(|| self.pick_person(model, a));
                let mut order = model.donors(beneficiary);
                let turns = usize::from(b) % (order.len() + 1);
                order.rotate_left(turns);
                order.truncate(usize::from(c) % 4);
                if d > 200 {
                    order.push(self.pick_relation(model, e));
                }
                return (Caller::Person(beneficiary), Call::SetPriority(SetPriority { beneficiary, order }));
            }
            _ => {}
        }
        let waiting = model
            .relations
            .iter()
            .rev()
            .filter(|(_, relation)| relation.phase == RelationPhase::Proposed)
            .take(3);
        let waiting: Vec<RelationId> = waiting.map(|(id, _)| *id).collect();
        let answers = matches!(plan.verb, Verb::AcceptRelation | Verb::DeclineRelation);
        let direct = model
            .relations
            .iter()
            .filter(|(_, relation)| relation.phase == RelationPhase::Active && relation.direct.is_some());
        let direct: Vec<RelationId> = direct.map(|(id, _)| *id).collect();
        let relation = match plan.verb {
            _ if answers && b < 225 && !waiting.is_empty() => waiting[usize::from(b) % waiting.len()],
            Verb::SetDirectLimits if b < 225 && !direct.is_empty() => direct[usize::from(b) % direct.len()],
            Verb::SetQuota if b < 60 => {
                self.funded_outside(model, a).unwrap_or_else(|| self.pick_relation(model, a))
            }
            _ => self.pick_relation(model, a),
        };
        let (donor, beneficiary, by) = match model.relations.get(&relation) {
            Some(record) => (record.donor, record.beneficiary, record.proposer),
            None => (person(29), person(29), person(29)),
        };
        let other = if by == donor { beneficiary } else { donor };
        let by_donor = Caller::Person(donor);
        match plan.verb {
            Verb::AcceptRelation => (
                Caller::Person(if c > 248 { by } else { other }),
                Call::AcceptRelation(AcceptRelation { relation }),
            ),
            Verb::DeclineRelation => (
                Caller::Person(if c > 150 { by } else { other }),
                Call::DeclineRelation(DeclineRelation { relation }),
            ),
            Verb::SetQuota => {
                let amount = match d {
                    0..60 => self.pick_part(model.available(donor), e),
                    _ => amount(d),
                };
                (by_donor, Call::SetQuota(SetQuota { relation, amount, expiry: self.expiry(c) }))
            }
            Verb::ReduceQuota => {
                let amount = if d < 128 { self.pick_part(model.unused(relation), e) } else { amount(d) };
                (by_donor, Call::ReduceQuota(ReduceQuota { relation, amount }))
            }
            Verb::ImportQuota => {
                let keeper = model.persons.get(&donor).map_or(area(0), |insured| insured.area);
                let amount = if d < 100 { self.pick_part(model.available(donor), e) } else { amount(d) };
                let by = if c < 60 { Caller::Province(keeper.province()) } else { Caller::Agency(keeper) };
                (by, Call::ImportQuota(ImportQuota { relation, amount }))
            }
            Verb::SetDirectLimits => {
                (by_donor, Call::SetDirectLimits(SetDirectLimits { relation, limits: limits(c, d) }))
            }
            Verb::ReleaseRelation => (
                Caller::Person(if c > 150 { beneficiary } else { donor }),
                Call::ReleaseRelation(ReleaseRelation { relation }),
            ),
            other => panic!("{other:?} is no verb of relations"),
        }
    }

    pub(super) fn expiry(&self, pick: u8) -> Expiry {
        let spans = [10 * MINUTE_MS, HOUR_MS, DAY_MS, 9 * DAY_MS, 31 * DAY_MS];
        match pick {
            0..150 => Expiry::Keep,
            150..170 => Expiry::Never,
            170..250 => Expiry::At(self.pick_moment(0).plus_ms(spans[usize::from(pick) % spans.len()])),
            250.. => Expiry::At(self.pick_moment(pick % 2 * 5)),
        }
    }

    pub(super) fn propose(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, f, ..] = plan.picks;
        let gives = |model: &Model, id: Person| {
            let insured = model.insured(id);
            insured.insurance == Insurance::Employee && insured.wallet_active
        };
        // Donors open a closed wallet again with a new relation.
        let reopens = |model: &Model, id: Person| {
            let gives_still =
                |relation: &Relation| relation.phase == RelationPhase::Active && relation.donor == id;
            !model.insured(id).wallet_active && model.relations.values().any(gives_still)
        };
        let closed = self.pick_person_where(model, a, reopens).filter(|_| d < 90);
        let donor = closed.unwrap_or_else(|| match d {
            0..180 => self.pick_person_where(model, a, gives).unwrap_or(person(a)),
            _ => self.pick_person(model, a),
        });
        let beneficiary = if d > 250 { donor } else { self.pick_person(model, b) };
        // Lapsed proposals are often used again.
        let mut lapsed =
            model.relations.values().filter(|relation| relation.phase == RelationPhase::Proposed);
        let lapsed = lapsed.find(|relation| relation.lapses <= model.now).filter(|_| e < 128);
        let (donor, beneficiary) =
            lapsed.map_or((donor, beneficiary), |relation| (relation.donor, relation.beneficiary));
        let near = [Kinship::Spouse, Kinship::Parent, Kinship::Child];
        let kinship = if c < 150 { near[usize::from(c) % near.len()] } else { KINSHIPS[usize::from(c) % 8] };
        let by = if e.is_multiple_of(2) { donor } else { beneficiary };
        // Direct aid is possible inside a province only, and elsewhere it is tried rarely.
        let province = |id: Person| model.persons.get(&id).map(|insured| insured.area.province());
        let near = province(donor) == province(beneficiary);
        let direct = (f < if near { 130 } else { 12 }).then(|| limits(f, a));
        (Caller::Person(by), Call::ProposeRelation(ProposeRelation { donor, beneficiary, kinship, direct }))
    }

    fn offer(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, ..] = plan.picks;
        let open = model.offers.iter().rev().filter(|(_, offer)| offer.state == OfferState::Open);
        let open = open.filter(|(_, offer)| c < 40 || model.now < offer.returns).take(5);
        let open: Vec<OfferId> = open.map(|(id, _)| *id).collect();
        let recent: Vec<OfferId> = model.offers.keys().rev().take(8).copied().collect();
        let offer = match a {
            0..200 if !open.is_empty() => open[usize::from(b) % open.len()],
            0..246 if !recent.is_empty() => recent[usize::from(b) % recent.len()],
            0..251 => OfferId(Position { index: u64::MAX, offset: 0 }),
            251.. => OfferId(Position { index: 0, offset: 0 }),
        };
        let relation = model.offers.get(&offer).map(|offer| &model.relations[&offer.relation]);
        let (donor, beneficiary) =
            relation.map_or((person(29), person(29)), |relation| (relation.donor, relation.beneficiary));
        match plan.verb {
            Verb::AcceptOffer => (Caller::Person(beneficiary), Call::AcceptOffer(AcceptOffer { offer })),
            _ => (
                Caller::Person(if c > 150 { beneficiary } else { donor }),
                Call::DeclineOffer(DeclineOffer { offer }),
            ),
        }
    }
}

/// Limits of direct aid. Half of them are missing.
fn limits(payment: u8, month: u8) -> DirectLimits {
    let limit = |pick: u8| pick.is_multiple_of(2).then(|| amount(pick / 2));
    DirectLimits { payment_max: limit(payment), month_max: limit(month) }
}
