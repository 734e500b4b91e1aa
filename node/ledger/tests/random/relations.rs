//! Random calls about relations, quotas and offers.

use super::world::{KINSHIPS, PERSON_COUNT, amount, area, person};
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{Model, Relation, RelationPhase};
use ledger::command::{DirectLimits, Enrolment, Expiry, Insurance, InsuranceStatus, Kinship};
use ledger::rules::{
    AcceptOffer, AcceptRelation, DeclineOffer, DeclineRelation, ImportQuota, ProposeRelation, ReduceQuota,
    ReleaseRelation, SetDirectLimits, SetPriority, SetQuota,
};
use ledger::stamp::{DAY_MS, HOUR_MS, MINUTE_MS};
use ledger::state::OfferState;
use ledger::{Call, Caller, OfferId, Person, Position, RelationId};

impl Sender {
    pub(super) fn relation_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        match plan.transaction_type {
            TransactionType::ProposeRelation if model.rule_level >= 6 && plan.picks[7] < 80 => {
                return self.propose_with_enrolments(model, plan);
            }
            TransactionType::ProposeRelation => return self.propose(model, plan),
            TransactionType::AcceptOffer | TransactionType::DeclineOffer => return self.offer(model, plan),
            TransactionType::SetPriority => {
                let [person_pick, rotation_pick, length_pick, stranger_pick, variation, ..] = plan.picks;
                let has_several_donors = |model: &Model, id: Person| model.donors(id).len() > 1;
                let preferred = self
                    .pick_person_where(model, person_pick, has_several_donors)
                    .filter(|_| variation < 200);
                let beneficiary = preferred.unwrap_or_else(|| self.pick_person(model, person_pick));
                let mut order = model.donors(beneficiary);
                let turns = usize::from(rotation_pick) % (order.len() + 1);
                order.rotate_left(turns);
                order.truncate(usize::from(length_pick) % 4);
                if stranger_pick > 200 {
                    order.push(self.pick_relation(model, variation));
                }
                return (Caller::Person(beneficiary), Call::SetPriority(SetPriority { beneficiary, order }));
            }
            _ => {}
        }
        let [relation_pick, relation_kind_pick, variation, amount_pick, part_pick, ..] = plan.picks;
        let waiting = model
            .relations
            .iter()
            .rev()
            .filter(|(_, relation)| relation.phase == RelationPhase::Proposed)
            .take(3);
        let waiting: Vec<RelationId> = waiting.map(|(id, _)| *id).collect();
        let answers = matches!(
            plan.transaction_type,
            TransactionType::AcceptRelation | TransactionType::DeclineRelation
        );
        let direct = model
            .relations
            .iter()
            .filter(|(_, relation)| relation.phase == RelationPhase::Active && relation.direct.is_some());
        let direct: Vec<RelationId> = direct.map(|(id, _)| *id).collect();
        let relation = match plan.transaction_type {
            _ if answers && relation_kind_pick < 225 && !waiting.is_empty() => {
                waiting[usize::from(relation_kind_pick) % waiting.len()]
            }
            TransactionType::SetDirectLimits if relation_kind_pick < 225 && !direct.is_empty() => {
                direct[usize::from(relation_kind_pick) % direct.len()]
            }
            TransactionType::SetQuota if relation_kind_pick < 60 => self
                .funded_externally(model, relation_pick)
                .unwrap_or_else(|| self.pick_relation(model, relation_pick)),
            _ => self.pick_relation(model, relation_pick),
        };
        let (donor, beneficiary, by) = match model.relations.get(&relation) {
            Some(record) => (record.donor, record.beneficiary, record.proposer),
            None => (person(29), person(29), person(29)),
        };
        let other = if by == donor { beneficiary } else { donor };
        let by_donor = Caller::Person(donor);
        match plan.transaction_type {
            TransactionType::AcceptRelation => (
                Caller::Person(if variation > 248 { by } else { other }),
                Call::AcceptRelation(AcceptRelation { relation }),
            ),
            TransactionType::DeclineRelation => (
                Caller::Person(if variation > 150 { by } else { other }),
                Call::DeclineRelation(DeclineRelation { relation }),
            ),
            TransactionType::SetQuota => {
                let amount = match amount_pick {
                    0..60 => self.pick_part(model.available(donor), part_pick),
                    _ => amount(amount_pick),
                };
                (by_donor, Call::SetQuota(SetQuota { relation, amount, expiry: self.expiry(variation) }))
            }
            TransactionType::ReduceQuota => {
                let amount = if amount_pick < 128 {
                    self.pick_part(model.unused(relation), part_pick)
                } else {
                    amount(amount_pick)
                };
                (by_donor, Call::ReduceQuota(ReduceQuota { relation, amount }))
            }
            TransactionType::ImportQuota => {
                let keeper = model.persons.get(&donor).map_or(area(0), |insured| insured.area);
                let amount = if amount_pick < 100 {
                    self.pick_part(model.available(donor), part_pick)
                } else {
                    amount(amount_pick)
                };
                let by =
                    if variation < 60 { Caller::Province(keeper.province()) } else { Caller::Agency(keeper) };
                (by, Call::ImportQuota(ImportQuota { relation, amount }))
            }
            TransactionType::SetDirectLimits => (
                by_donor,
                Call::SetDirectLimits(SetDirectLimits { relation, limits: limits(variation, amount_pick) }),
            ),
            TransactionType::ReleaseRelation => (
                Caller::Person(if variation > 150 { beneficiary } else { donor }),
                Call::ReleaseRelation(ReleaseRelation { relation }),
            ),
            other => panic!("{other:?} is no transaction type of relations"),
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
        let [donor_pick, beneficiary_pick, kinship_pick, donor_kind_pick, variation, direct_pick, ..] =
            plan.picks;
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
        let closed = self.pick_person_where(model, donor_pick, reopens).filter(|_| donor_kind_pick < 90);
        let donor = closed.unwrap_or_else(|| match donor_kind_pick {
            0..180 => self.pick_person_where(model, donor_pick, gives).unwrap_or(person(donor_pick)),
            _ => self.pick_person(model, donor_pick),
        });
        let beneficiary =
            if donor_kind_pick > 250 { donor } else { self.pick_person(model, beneficiary_pick) };
        // Lapsed proposals are often used again.
        let mut lapsed =
            model.relations.values().filter(|relation| relation.phase == RelationPhase::Proposed);
        let lapsed = lapsed.find(|relation| relation.lapses <= model.now).filter(|_| variation < 128);
        let (donor, beneficiary) =
            lapsed.map_or((donor, beneficiary), |relation| (relation.donor, relation.beneficiary));
        let close_kin = [Kinship::Spouse, Kinship::Parent, Kinship::Child];
        let kinship = if kinship_pick < 150 {
            close_kin[usize::from(kinship_pick) % close_kin.len()]
        } else {
            KINSHIPS[usize::from(kinship_pick) % 8]
        };
        let by = if variation.is_multiple_of(2) { donor } else { beneficiary };
        // Direct aid is possible inside a province only, and elsewhere it is tried rarely.
        let province = |id: Person| model.persons.get(&id).map(|insured| insured.area.province());
        let is_one_province = province(donor) == province(beneficiary);
        let direct =
            (direct_pick < if is_one_province { 130 } else { 12 }).then(|| limits(direct_pick, donor_pick));
        (
            Caller::Person(by),
            ProposeRelation {
                donor,
                beneficiary,
                kinship,
                direct,
                donor_enrolment: None,
                beneficiary_enrolment: None,
            }
            .into(),
        )
    }

    /// A proposal that names insurances. One party or both are often unknown.
    fn propose_with_enrolments(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let (_, Call::ProposeRelation(mut proposal)) = self.propose(model, plan) else {
            panic!("a proposal")
        };
        let [
            donor_pick,
            beneficiary_pick,
            donor_area_pick,
            beneficiary_area_pick,
            variation,
            ..,
            unknown_pick,
        ] = plan.picks;
        // The request may also move those who have no insurance in force.
        let prefers_leavers = model.rule_level >= 7 && unknown_pick < 50;
        let fits = |id: &Person| match model.persons.get(&model.leads_to(*id)) {
            Some(insured) => {
                prefers_leavers
                    && matches!(insured.status, InsuranceStatus::Stopped | InsuranceStatus::Terminated)
            }
            None => !prefers_leavers,
        };
        let strangers: Vec<Person> = (0..PERSON_COUNT).map(person).filter(fits).collect();
        let stranger = |pick: u8| strangers.get(usize::from(pick) % strangers.len().max(1)).copied();
        if unknown_pick.is_multiple_of(2) {
            proposal.donor = stranger(donor_pick).unwrap_or(proposal.donor);
        }
        if !unknown_pick.is_multiple_of(3) {
            proposal.beneficiary = stranger(beneficiary_pick).unwrap_or(proposal.beneficiary);
        }
        let named = |insurance, pick: u8| (pick > 25).then(|| Enrolment { insurance, area: area(pick) });
        let insurance = |is_employee| if is_employee { Insurance::Employee } else { Insurance::Resident };
        proposal.donor_enrolment = named(insurance(variation < 240), donor_area_pick);
        proposal.beneficiary_enrolment = named(insurance(variation < 80), beneficiary_area_pick);
        let by = match variation % 4 {
            0 => Caller::Person(proposal.beneficiary),
            1 => Caller::Agency(area(donor_area_pick)),
            _ => Caller::Person(proposal.donor),
        };
        (by, proposal.into())
    }

    fn offer(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [offer_kind_pick, offer_pick, variation, ..] = plan.picks;
        let open = model.offers.iter().rev().filter(|(_, offer)| offer.state == OfferState::Open);
        let open = open.filter(|(_, offer)| variation < 40 || model.now < offer.returns).take(5);
        let open: Vec<OfferId> = open.map(|(id, _)| *id).collect();
        let recent: Vec<OfferId> = model.offers.keys().rev().take(8).copied().collect();
        let offer = match offer_kind_pick {
            0..200 if !open.is_empty() => open[usize::from(offer_pick) % open.len()],
            0..246 if !recent.is_empty() => recent[usize::from(offer_pick) % recent.len()],
            0..251 => OfferId(Position { index: u64::MAX, offset: 0 }),
            251.. => OfferId(Position { index: 0, offset: 0 }),
        };
        let relation = model.offers.get(&offer).map(|offer| &model.relations[&offer.relation]);
        let (donor, beneficiary) =
            relation.map_or((person(29), person(29)), |relation| (relation.donor, relation.beneficiary));
        match plan.transaction_type {
            TransactionType::AcceptOffer => {
                (Caller::Person(beneficiary), Call::AcceptOffer(AcceptOffer { offer }))
            }
            _ => (
                Caller::Person(if variation > 150 { beneficiary } else { donor }),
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
