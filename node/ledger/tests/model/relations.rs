//! Relations: proposals, answers, priorities, and their end.

use super::rights::as_agency;
use super::terms::account_area;
use super::{
    DirectAid, Insured, Model, Pocket, Reasons, Relation, RelationPhase, RuleResult, fen, in_force, level,
};
use ledger::command::{Insurance, Kinship, KinshipScope};
use ledger::decision::ReleaseCause;
use ledger::rules::{ImportRelation, ProposeRelation};
use ledger::stamp::DAY_MS;
use ledger::state::{Counter, OfferState};
use ledger::{Caller, Event, Person, Position, Refusal, RelationId, Stamp};

/// Relations and proposals that end in one step.
pub const MAX_RELEASES_PER_STEP: usize = 256;

/// The most proposals that wait for one beneficiary.
const MAX_PROPOSALS: usize = 256;

/// Pairs of kinships that are the same relationship seen from both sides.
const INVERSE_KINSHIPS: [(Kinship, Kinship); 5] = [
    (Kinship::Spouse, Kinship::Spouse),
    (Kinship::Sibling, Kinship::Sibling),
    (Kinship::Parent, Kinship::Child),
    (Kinship::PaternalGrandparent, Kinship::SonsChild),
    (Kinship::MaternalGrandparent, Kinship::DaughtersChild),
];

fn are_inverse(first: Kinship, second: Kinship) -> bool {
    INVERSE_KINSHIPS.contains(&(first, second)) || INVERSE_KINSHIPS.contains(&(second, first))
}

/// The ways in which two persons agree to a relation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Consent {
    /// One proposes, and the other accepts.
    Both,
    /// The donor binds alone.
    Donor,
    /// Both have agreed before, in the books of a province.
    Earlier,
}

impl Model {
    pub(super) fn is_pending(&self, relation: &Relation) -> bool {
        relation.phase == RelationPhase::Proposed && self.now < relation.lapses
    }

    /// True if the relation is active. While the relations of a party are being released, it counts as ended.
    pub fn is_active(&self, relation: &Relation) -> bool {
        let ending = |id: Person| self.insured(id).releasing.is_some();
        relation.phase == RelationPhase::Active && !ending(relation.donor) && !ending(relation.beneficiary)
    }

    fn out_of_scope(&self, donor_record: &Insured, beneficiary_record: &Insured, kinship: Kinship) -> bool {
        let province = donor_record.area.province();
        if province != beneficiary_record.area.province() {
            return false;
        }
        let scopes = self.provinces.get(&province);
        let wide = scopes.and_then(|scopes| in_force(scopes, self.now)) == Some(&KinshipScope::Wide);
        !wide && ![Kinship::Spouse, Kinship::Parent, Kinship::Child].contains(&kinship)
    }

    /// Notes all reasons against a relation. `itself` is the proposal that is being accepted.
    fn check_relation(
        &self,
        reasons: &mut Reasons,
        params: &ProposeRelation,
        consent: Consent,
        itself: Option<RelationId>,
    ) -> Result<(), Refusal> {
        let ProposeRelation { donor, beneficiary, kinship, direct, .. } = *params;
        let (Some(donor_record), Some(beneficiary_record)) =
            (self.persons.get(&donor), self.persons.get(&beneficiary))
        else {
            return reasons.refuse(Refusal::PersonUnknown);
        };
        let beneficiary_record = &self.receiving(beneficiary_record);
        if consent == Consent::Earlier {
            reasons.check_insured(donor_record);
            reasons.check_insured(beneficiary_record);
        } else if consent == Consent::Donor {
            // The wallets open by themselves, but the donor must be able to give. A wallet that the
            // beneficiary has closed stays closed.
            reasons.add_if(beneficiary_record.wallet_closed, Refusal::WalletInactive);
            reasons.check_unrestricted(donor_record);
            reasons.check_unrestricted(beneficiary_record);
            reasons.check_may_give(donor_record, &self.policy());
        } else {
            reasons.check_may_act(donor_record);
            reasons.check_may_act(beneficiary_record);
            if self.rule_level >= level::DONOR_STATUS_CHECKS {
                reasons.check_may_give(donor_record, &self.policy());
            }
        }
        let barred = direct.is_some() && !self.allows_direct_aid(donor_record, beneficiary_record);
        reasons.add_if(barred, Refusal::DirectNotAllowed);
        reasons.add_if(donor == beneficiary, Refusal::SamePerson);
        reasons.add_if(donor_record.insurance != Insurance::Employee, Refusal::DonorNotEligible);
        reasons
            .add_if(self.out_of_scope(donor_record, beneficiary_record, kinship), Refusal::KinshipOutOfScope);
        for (id, relation) in &self.relations {
            if relation.phase != RelationPhase::Active && !self.is_pending(relation) {
                continue;
            }
            if relation.donor == beneficiary && relation.beneficiary == donor {
                reasons.add_if(!are_inverse(relation.kinship, kinship), Refusal::KinshipContradicts);
            }
            if relation.donor == donor && relation.beneficiary == beneficiary && Some(*id) != itself {
                let gives_way = itself.is_none() && self.is_ended_by_changeover(relation);
                reasons.add_if(!gives_way, Refusal::RelationExists);
            }
        }
        let full = self.donors(beneficiary).len() >= usize::from(self.policy().donors_max);
        reasons.add_if(full, Refusal::DonorsFull);
        Ok(())
    }

    /// Enrols or moves the parties, and takes that back if the relation is refused (rule
    /// `relation-enrolment`).
    pub(super) fn propose_relation(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ProposeRelation,
    ) -> RuleResult {
        let by_donor = self.speaks_for_party(caller, params.donor, params.donor_enrolment);
        let parties =
            [(params.donor, params.donor_enrolment), (params.beneficiary, params.beneficiary_enrolment)];
        let mut unknown = parties.to_vec();
        unknown.retain(|(person, _)| !self.persons.contains_key(person));
        let mut enrolled = parties.to_vec();
        enrolled.retain(|party| unknown.contains(party) || self.is_moved_by(caller, party.0, party.1));
        let mut reasons = Reasons::new();
        for reason in parties.iter().filter_map(|(person, named)| self.why_not_moved(caller, *person, *named))
        {
            reasons.add_if(true, reason);
        }
        for (_, named) in &unknown {
            reasons.add_if(named.is_none(), Refusal::PersonUnknown);
            reasons.add_if(
                named.is_some_and(|named| !self.areas.contains_key(&named.area)),
                Refusal::AreaUnknown,
            );
        }
        reasons.check()?;
        reasons.add_if(!enrolled.is_empty() && params.donor == params.beneficiary, Refusal::SamePerson);
        reasons.check()?;

        let mut events = vec![];
        let newcomers: Vec<Person> = unknown.iter().map(|(person, _)| *person).collect();
        let before = (!enrolled.is_empty()).then(|| self.clone());
        for (person, named) in enrolled {
            let named = named.expect("checked");
            let left = self.persons.contains_key(&person).then(|| self.areas_of(person));
            events.extend(self.enrol(at, caller, person, named.insurance, self.office(named.area), false)?);
            left.into_iter().for_each(|left| self.follow_stop(person, left));
            self.apply_mergers();
            events.push(Event::EnrolledProvisionally { person });
            self.insured_mut(person).life.provisional = Some(at);
            // A newcomer needs no active wallet yet.
            self.insured_mut(person).wallet_active |= newcomers.contains(&person);
        }
        let binds_alone = self.policy().donor_binds_alone && by_donor;
        if let Err(reason) = self.check_proposal(params, binds_alone) {
            if let Some(before) = before {
                *self = before;
            }
            return Err(reason);
        }

        let proposer = if by_donor { params.donor } else { params.beneficiary };
        for person in newcomers {
            let consents = person == proposer && !binds_alone;
            self.insured_mut(person).wallet_active = consents;
            events.extend(consents.then_some(Event::WalletActivated { person }));
        }
        events.extend(self.add_proposal(at, caller, params));
        if binds_alone {
            self.insured_mut(params.donor).wallet_closed = false;
            events.extend(self.open_wallets([params.donor, params.beneficiary]));
            events.push(self.activate_relation(RelationId(at)));
        }
        Ok(events)
    }

    fn check_proposal(&self, params: &ProposeRelation, binds_alone: bool) -> Result<(), Refusal> {
        let mut reasons = Reasons::new();
        let consent = if binds_alone { Consent::Donor } else { Consent::Both };
        self.check_relation(&mut reasons, params, consent, None)?;
        let waiting = self
            .relations
            .values()
            .filter(|relation| relation.beneficiary == params.beneficiary && self.is_pending(relation));
        reasons.add_if(!binds_alone && waiting.count() >= MAX_PROPOSALS, Refusal::DonorsFull);
        reasons.check()
    }

    pub(super) fn import_relation(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ImportRelation,
    ) -> RuleResult {
        let ImportRelation { donor, beneficiary, kinship, since, direct } = *params;
        let params = ProposeRelation {
            donor,
            beneficiary,
            kinship,
            direct,
            donor_enrolment: None,
            beneficiary_enrolment: None,
        };
        let relation = RelationId(at);
        let mut reasons = Reasons::new();
        reasons.add_if(since > self.now.day(), Refusal::DateInFuture);
        self.check_not_suspended(&mut reasons, donor);
        if self.persons.get(&beneficiary).is_some_and(|insured| self.receiving(insured).is_suspended()) {
            self.check_not_suspended(&mut reasons, beneficiary);
        }
        self.check_relation(&mut reasons, &params, Consent::Earlier, None)?;
        reasons.check()?;
        let mut events = self.add_proposal(at, caller, &params);
        self.relation_mut(relation).counter.since = Some(since);
        events.extend(self.open_wallets([donor, beneficiary]));
        events.extend([self.activate_relation(relation), Event::RelationImported { relation, since }]);
        Ok(events)
    }

    /// Opens wallets, except those that their owners have closed.
    fn open_wallets(&mut self, owners: [Person; 2]) -> Vec<Event> {
        let mut events = vec![];
        for person in owners {
            let insured = self.insured_mut(person);
            if !insured.wallet_active && !insured.wallet_closed {
                insured.wallet_active = true;
                events.push(Event::WalletActivated { person });
            }
        }
        events
    }

    /// Adds a proposal in the place of one that has lapsed, or of direct aid that a changeover has ended.
    fn add_proposal(&mut self, at: Position, caller: &Caller, params: &ProposeRelation) -> Vec<Event> {
        let ProposeRelation { donor, beneficiary, kinship, direct, .. } = *params;
        let mut events = vec![];
        for id in self.open_relations(beneficiary) {
            if self.relations[&id].donor == donor {
                events.extend(self.end_or_lapse(id, ReleaseCause::Changeover, None));
            }
        }
        if direct.is_some() {
            self.direct_sweeps.remove(&account_area(self.insured(donor)).province());
        }
        let relation = RelationId(at);
        let record = Relation {
            donor,
            beneficiary,
            kinship,
            proposer: if self.speaks_for(caller, donor) { donor } else { beneficiary },
            lapses: self.now.plus_ms(u64::from(self.policy().proposal_days) * DAY_MS),
            phase: RelationPhase::Proposed,
            number: 0,
            expires: None,
            swept: false,
            raised: None,
            imported: None,
            historic_until: 0,
            used: 0,
            direct: direct.map(|limits| DirectAid { limits, month: self.now.month(), highest: vec![] }),
            counter: Counter { proposed: as_agency(caller), ..Counter::default() },
            months: vec![],
            reclaimable: None,
        };
        self.relations.insert(relation, record);
        events.push(Event::RelationProposed { relation, donor, beneficiary });
        events
    }

    pub(super) fn accept_relation(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        reasons.add_if(!self.is_pending(relation), Refusal::RelationNotPending);
        let donor = self.first_id(relation.donor);
        let beneficiary = self.first_id(relation.beneficiary);
        let direct = relation.direct.as_ref().map(|aid| aid.limits);
        let params = ProposeRelation {
            donor,
            beneficiary,
            kinship: relation.kinship,
            direct,
            donor_enrolment: None,
            beneficiary_enrolment: None,
        };
        self.check_relation(&mut reasons, &params, Consent::Both, Some(id))?;
        reasons.check()?;
        self.relation_mut(id).counter.accepted = as_agency(caller);
        Ok(vec![self.activate_relation(id)])
    }

    fn activate_relation(&mut self, id: RelationId) -> Event {
        self.accepted_count += 1;
        let number = self.accepted_count;
        let relation = self.relation_mut(id);
        relation.phase = RelationPhase::Active;
        relation.number = number;
        Event::RelationAccepted { relation: id, sequence: number }
    }

    pub(super) fn decline_relation(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        reasons.add_if(!self.is_pending(relation), Refusal::RelationNotPending);
        reasons.check()?;
        self.relation_mut(id).phase = RelationPhase::Closed;
        self.relation_mut(id).counter.ended = as_agency(caller);
        Ok(vec![Event::RelationDeclined { relation: id }])
    }

    pub(super) fn set_priority(&mut self, beneficiary: Person, order: Vec<RelationId>) -> RuleResult {
        let mut reasons = Reasons::new();
        if !self.persons.contains_key(&beneficiary) {
            return reasons.refuse(Refusal::PersonUnknown);
        }
        let active = self.donors(beneficiary);
        for (place, id) in order.iter().enumerate() {
            let alive = active.contains(id) && self.is_active(&self.relations[id]);
            reasons.add_if(!alive || order[..place].contains(id), Refusal::OrderInvalid);
        }
        reasons.check()?;
        self.insured_mut(beneficiary).donor_order = order;
        Ok(vec![Event::PrioritySet { beneficiary }])
    }

    pub(super) fn release_relation(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        reasons.check()?;
        let by_donor = self.speaks_for(caller, relation.donor);
        self.relation_mut(id).counter.ended = as_agency(caller);
        let cause = if by_donor { ReleaseCause::Donor } else { ReleaseCause::Beneficiary };
        Ok(self.end_relation(id, cause, None))
    }

    /// Ends a relation. Unused quota and open offers return to the donor, and held parts stay. The
    /// quota may wait until the end of the next month, unless the donor's insurance ends or moves.
    fn end_relation(&mut self, id: RelationId, cause: ReleaseCause, leaver: Option<Person>) -> Vec<Event> {
        let donor = self.relations[&id].donor;
        let account = Pocket::Available(donor);
        let insured = self.insured(donor);
        let stays = leaver != Some(donor)
            && insured.is_insured()
            && insured.transfer.is_none()
            && insured.releasing.is_none();
        let frozen = self.retained_in_quota(id).min(self.unused(id));
        let mut returned;
        let mut late = None;
        // An expired quota belongs to the donor already.
        let waits = stays && !self.is_expired(&self.relations[&id]);
        if waits && self.area_terms_in_force(account_area(self.insured(donor))).returns_late {
            let returns = self.now.month().next().next().start();
            // Retained money returns at once.
            returned = self.retained_in_quota(id).min(self.unused(id));
            let delayed = self.unused(id) - returned;
            self.move_money(delayed, Pocket::Quota(id), Pocket::Returning(returns, donor));
            self.move_unused_quota(id, account);
            late = Some((returns, delayed));
        } else {
            returned = self.move_unused_quota(id, account);
        }
        for offer in self.open_offers(id) {
            returned += self.move_all(Pocket::Offer(offer), account);
            self.offers.get_mut(&offer).expect("known").state = OfferState::Released;
        }
        self.relation_mut(id).phase = RelationPhase::Released(cause);
        let is_named =
            self.rule_level >= level::RELEASE_NAMES_RETAINED && frozen > 0 && self.is_externally_held(donor);
        let parts =
            self.retained(donor).filter(|part| is_named && part.relation == Some(id) && part.in_account > 0);
        let retained = parts.map(|part| part.until).max();
        let retained =
            retained.map(|until| Box::new(ledger::decision::Retained { amount: fen(frozen), until }));
        let returned = fen(returned - if is_named { frozen } else { 0 });
        let mut events = vec![Event::RelationReleased { relation: id, returned, cause, retained }];
        if let Some((returns, amount)) = late.filter(|(_, amount)| *amount > 0) {
            self.delays.insert(id, super::Delay { amount, returns, waits: true });
            events.push(Event::ReturnDelayed { relation: id, amount: fen(amount), returns });
        }
        events.extend(self.lapse(|application| application.relation == id));
        events
    }

    /// Ends a relation, or lets a proposal lapse.
    pub(super) fn end_or_lapse(
        &mut self,
        id: RelationId,
        cause: ReleaseCause,
        leaver: Option<Person>,
    ) -> Vec<Event> {
        if self.relations[&id].phase == RelationPhase::Active {
            return self.end_relation(id, cause, leaver);
        }
        self.relation_mut(id).phase = RelationPhase::Closed;
        vec![Event::ProposalLapsed { relation: id }]
    }

    /// Returns delayed quota to its donors, in the order of time and of enrolment.
    pub(super) fn return_delayed(&mut self, due: impl Fn(Stamp, Person) -> bool) -> Vec<Event> {
        let waiting = self.returning().filter(|(at, donor, _)| due(*at, *donor));
        let mut waiting: Vec<(Stamp, Person, u64)> = waiting.collect();
        waiting.sort_by_key(|(at, donor, _)| (*at, self.insured(*donor).number));
        let mut events = vec![];
        for (at, donor, amount) in waiting {
            self.move_all(Pocket::Returning(at, donor), Pocket::Available(donor));
            self.waiting_delays(at, donor).for_each(|delay| delay.waits = false);
            events.push(Event::QuotaReturned { donor, amount: fen(amount) });
        }
        events
    }

    /// The delays whose money returns to a donor at this moment.
    pub(super) fn waiting_delays(
        &mut self,
        at: Stamp,
        donor: Person,
    ) -> impl Iterator<Item = &mut super::Delay> {
        let relations = &self.relations;
        let own = self.delays.iter_mut().filter(move |(id, _)| relations[id].donor == donor);
        own.map(|(_, delay)| delay).filter(move |delay| delay.waits && delay.returns == at)
    }

    /// The relations and proposals of a person. Those as beneficiary come first.
    pub(super) fn open_relations(&self, person: Person) -> Vec<RelationId> {
        let is_open =
            |relation: &Relation| matches!(relation.phase, RelationPhase::Active | RelationPhase::Proposed);
        let standing: Vec<(RelationId, Person)> = self
            .relations
            .iter()
            .filter(|(_, relation)| is_open(relation))
            .map(|(id, relation)| (*id, relation.beneficiary))
            .collect();
        let received = standing.iter().filter(|(_, beneficiary)| *beneficiary == person);
        let given = standing.iter().filter(|(id, _)| self.relations[id].donor == person);
        received.chain(given).map(|(id, _)| *id).collect()
    }

    /// Ends the first relations and proposals of a person.
    fn release_some(&mut self, person: Person, cause: ReleaseCause) -> (Vec<Event>, bool) {
        let all = self.open_relations(person);
        let mut events = vec![];
        for id in all.iter().take(MAX_RELEASES_PER_STEP) {
            events.extend(self.end_or_lapse(*id, cause, Some(person)));
        }
        (events, all.len() > MAX_RELEASES_PER_STEP)
    }

    pub(super) fn release_all(&mut self, person: Person, cause: ReleaseCause) -> Vec<Event> {
        let mut events = self.return_delayed(|_, donor| donor == person);
        let (ended, more) = self.release_some(person, cause);
        events.extend(ended);
        self.insured_mut(person).releasing = more.then_some(cause);
        if more {
            events.push(Event::ReleasesUnderWay { person });
        }
        events
    }

    /// Ends the relations and proposals in which a person gives, or all if these are too many for one step.
    pub(super) fn release_given(&mut self, person: Person, cause: ReleaseCause) -> Vec<Event> {
        let mut given = self.open_relations(person);
        given.retain(|id| self.relations[id].donor == person);
        if given.len() > MAX_RELEASES_PER_STEP {
            return self.release_all(person, cause);
        }
        let mut events = self.return_delayed(|_, donor| donor == person);
        events.extend(given.into_iter().flat_map(|id| self.end_or_lapse(id, cause, Some(person))));
        events
    }

    /// Continues to release relations, in a tick.
    pub(super) fn sweep_releases(&mut self) -> Vec<Event> {
        let mut events = vec![];
        let mut ended = 0;
        let people = self.persons.iter();
        let under_way: Vec<(Person, ReleaseCause)> =
            people.filter_map(|(id, insured)| Some((*id, insured.releasing?))).collect();
        for (person, cause) in under_way {
            if ended >= MAX_RELEASES_PER_STEP {
                break;
            }
            ended += self.open_relations(person).len();
            let (some, more) = self.release_some(person, cause);
            self.insured_mut(person).releasing = more.then_some(cause);
            events.extend(some);
        }
        events
    }
}
