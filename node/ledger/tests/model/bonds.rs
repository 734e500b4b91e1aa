//! Relations: proposals, answers, priorities, and their end.

use super::rights::office;
use super::terms::kept_in;
use super::{Aid, Bond, Human, Model, Phase, Pocket, Reasons, RuleResult, fen, in_force};
use ledger::command::{Insurance, Kinship, KinshipScope};
use ledger::decision::ReleaseCause;
use ledger::rules::{ImportRelation, ProposeRelation};
use ledger::stamp::DAY_MS;
use ledger::state::{Counter, OfferState};
use ledger::{Caller, Event, Person, Position, Refusal, RelationId, Stamp};

/// Relations and proposals that end in one step.
pub const RELEASES: usize = 256;

/// The most proposals that wait for one beneficiary.
const PROPOSALS: usize = 256;

/// Pairs of kinships that are the same relationship seen from both sides.
const MIRROR: [(Kinship, Kinship); 5] = [
    (Kinship::Spouse, Kinship::Spouse),
    (Kinship::Sibling, Kinship::Sibling),
    (Kinship::Parent, Kinship::Child),
    (Kinship::PaternalGrandparent, Kinship::SonsChild),
    (Kinship::MaternalGrandparent, Kinship::DaughtersChild),
];

fn mirrored(one: Kinship, other: Kinship) -> bool {
    MIRROR.contains(&(one, other)) || MIRROR.contains(&(other, one))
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
    pub(super) fn waits(&self, bond: &Bond) -> bool {
        bond.phase == Phase::Waiting && self.now < bond.lapses
    }

    /// True if the relation is active. While the relations of a party are being released, it
    /// counts as ended.
    pub fn is_alive(&self, bond: &Bond) -> bool {
        let ending = |id: Person| self.human(id).releasing.is_some();
        bond.phase == Phase::Living && !ending(bond.donor) && !ending(bond.beneficiary)
    }

    fn out_of_scope(&self, donor_record: &Human, beneficiary_record: &Human, kin: Kinship) -> bool {
        let province = donor_record.area.province();
        if province != beneficiary_record.area.province() {
            return false;
        }
        let scopes = self.provinces.get(&province);
        let wide = scopes.and_then(|scopes| in_force(scopes, self.now)) == Some(&KinshipScope::Wide);
        !wide && ![Kinship::Spouse, Kinship::Parent, Kinship::Child].contains(&kin)
    }

    /// Notes all reasons against a relation. `itself` is the proposal that is being accepted.
    fn suits(
        &self,
        reasons: &mut Reasons,
        wish: &ProposeRelation,
        consent: Consent,
        itself: Option<RelationId>,
    ) -> Result<(), Refusal> {
        let ProposeRelation { donor, beneficiary, kinship: kin, direct } = *wish;
        let (Some(donor_record), Some(beneficiary_record)) =
            (self.people.get(&donor), self.people.get(&beneficiary))
        else {
            return reasons.stop(Refusal::PersonUnknown);
        };
        if consent == Consent::Earlier {
            reasons.insured(donor_record);
            reasons.insured(beneficiary_record);
        } else if consent == Consent::Donor {
            // The wallets open by themselves, but the donor must be able to give. Nobody opens what
            // somebody else has closed.
            reasons.when(beneficiary_record.shut, Refusal::WalletInactive);
            reasons.free(donor_record);
            reasons.free(beneficiary_record);
            reasons.giving(donor_record, &self.policy());
        } else {
            reasons.acting(donor_record);
            reasons.acting(beneficiary_record);
            if self.rule_level >= 5 {
                reasons.giving(donor_record, &self.policy());
            }
        }
        let barred = direct.is_some() && !self.may_draw(donor_record, beneficiary_record);
        reasons.when(barred, Refusal::DirectNotAllowed);
        reasons.when(donor == beneficiary, Refusal::SamePerson);
        reasons.when(donor_record.insurance != Insurance::Employee, Refusal::DonorNotEligible);
        reasons.when(self.out_of_scope(donor_record, beneficiary_record, kin), Refusal::KinshipOutOfScope);
        for (id, bond) in &self.bonds {
            if bond.phase != Phase::Living && !self.waits(bond) {
                continue;
            }
            if bond.donor == beneficiary && bond.beneficiary == donor {
                reasons.when(!mirrored(bond.kin, kin), Refusal::KinshipContradicts);
            }
            if bond.donor == donor && bond.beneficiary == beneficiary && Some(*id) != itself {
                reasons.when(true, Refusal::RelationExists);
            }
        }
        let full = self.donors(beneficiary).len() >= usize::from(self.policy().donors_max);
        reasons.when(full, Refusal::DonorsFull);
        Ok(())
    }

    pub(super) fn propose(&mut self, at: Position, caller: &Caller, wish: &ProposeRelation) -> RuleResult {
        let ProposeRelation { donor, beneficiary, .. } = *wish;
        let alone = self.policy().donor_binds_alone && self.speaks_for(caller, donor);
        let mut reasons = Reasons::new();
        self.suits(&mut reasons, wish, if alone { Consent::Donor } else { Consent::Both }, None)?;
        let waiting = self.bonds.values().filter(|bond| bond.beneficiary == beneficiary && self.waits(bond));
        reasons.when(!alone && waiting.count() >= PROPOSALS, Refusal::DonorsFull);
        reasons.end()?;
        let mut events = self.add_bond(at, caller, wish);
        if alone {
            self.human_mut(donor).shut = false;
            events.extend(self.open_wallets([donor, beneficiary]));
            events.push(self.begin(RelationId(at)));
        }
        Ok(events)
    }

    pub(super) fn import_bond(&mut self, at: Position, caller: &Caller, wish: &ImportRelation) -> RuleResult {
        let ImportRelation { donor, beneficiary, kinship, since, direct } = *wish;
        let wish = ProposeRelation { donor, beneficiary, kinship, direct };
        let relation = RelationId(at);
        let mut reasons = Reasons::new();
        reasons.when(since > self.now.day(), Refusal::DateInFuture);
        self.suits(&mut reasons, &wish, Consent::Earlier, None)?;
        reasons.end()?;
        let mut events = self.add_bond(at, caller, &wish);
        self.bond_mut(relation).counter.since = Some(since);
        events.extend(self.open_wallets([donor, beneficiary]));
        events.extend([self.begin(relation), Event::RelationImported { relation, since }]);
        Ok(events)
    }

    /// Opens wallets, except those that their owners have closed.
    fn open_wallets(&mut self, owners: [Person; 2]) -> Vec<Event> {
        let mut events = vec![];
        for person in owners {
            let human = self.human_mut(person);
            if !human.wallet && !human.shut {
                human.wallet = true;
                events.push(Event::WalletActivated { person });
            }
        }
        events
    }

    /// Adds a proposal in the place of one that has lapsed.
    fn add_bond(&mut self, at: Position, caller: &Caller, wish: &ProposeRelation) -> Vec<Event> {
        let ProposeRelation { donor, beneficiary, kinship: kin, direct } = *wish;
        let mut events = vec![];
        for (id, bond) in &mut self.bonds {
            if bond.donor == donor && bond.beneficiary == beneficiary && bond.phase == Phase::Waiting {
                bond.phase = Phase::Dropped;
                events.push(Event::ProposalLapsed { relation: *id });
            }
        }
        let relation = RelationId(at);
        let bond = Bond {
            donor,
            beneficiary,
            kin,
            by: if self.speaks_for(caller, donor) { donor } else { beneficiary },
            lapses: self.now.plus_ms(u64::from(self.policy().proposal_days) * DAY_MS),
            phase: Phase::Waiting,
            number: 0,
            expires: None,
            swept: false,
            raised: None,
            imported: None,
            historic_until: 0,
            used: 0,
            aid: direct.map(|limits| Aid { limits, month: self.now.month() }),
            counter: Counter { proposed: office(caller), ..Counter::default() },
            months: vec![],
        };
        self.bonds.insert(relation, bond);
        events.push(Event::RelationProposed { relation, donor, beneficiary });
        events
    }

    pub(super) fn accept(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        reasons.when(!self.waits(bond), Refusal::RelationNotPending);
        let donor = self.whole(bond.donor);
        let beneficiary = self.whole(bond.beneficiary);
        let direct = bond.aid.map(|aid| aid.limits);
        let wish = ProposeRelation { donor, beneficiary, kinship: bond.kin, direct };
        self.suits(&mut reasons, &wish, Consent::Both, Some(id))?;
        reasons.end()?;
        self.bond_mut(id).counter.accepted = office(caller);
        Ok(vec![self.begin(id)])
    }

    fn begin(&mut self, id: RelationId) -> Event {
        self.accepted += 1;
        let number = self.accepted;
        let bond = self.bond_mut(id);
        bond.phase = Phase::Living;
        bond.number = number;
        Event::RelationAccepted { relation: id, sequence: number }
    }

    pub(super) fn decline(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        reasons.when(!self.waits(bond), Refusal::RelationNotPending);
        reasons.end()?;
        self.bond_mut(id).phase = Phase::Dropped;
        self.bond_mut(id).counter.ended = office(caller);
        Ok(vec![Event::RelationDeclined { relation: id }])
    }

    pub(super) fn set_priority(&mut self, beneficiary: Person, order: Vec<RelationId>) -> RuleResult {
        let mut reasons = Reasons::new();
        if !self.people.contains_key(&beneficiary) {
            return reasons.stop(Refusal::PersonUnknown);
        }
        let living = self.donors(beneficiary);
        for (place, id) in order.iter().enumerate() {
            let alive = living.contains(id) && self.is_alive(&self.bonds[id]);
            reasons.when(!alive || order[..place].contains(id), Refusal::OrderInvalid);
        }
        reasons.end()?;
        self.human_mut(beneficiary).preferred = order;
        Ok(vec![Event::PrioritySet { beneficiary }])
    }

    pub(super) fn release(&mut self, caller: &Caller, id: RelationId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.end()?;
        let by_donor = self.speaks_for(caller, bond.donor);
        self.bond_mut(id).counter.ended = office(caller);
        let cause = if by_donor { ReleaseCause::Donor } else { ReleaseCause::Beneficiary };
        Ok(self.end_bond(id, cause, None))
    }

    /// Ends a relation. Unused quota and open offers return to the donor, and held parts stay. The
    /// quota may wait until the end of the next month, unless the donor's insurance ends or moves.
    fn end_bond(&mut self, id: RelationId, cause: ReleaseCause, leaver: Option<Person>) -> Vec<Event> {
        let donor = self.bonds[&id].donor;
        let account = Pocket::Available(donor);
        let human = self.human(donor);
        let stays =
            leaver != Some(donor) && human.lasts() && human.transfer.is_none() && human.releasing.is_none();
        let mut returned = 0;
        let mut late = None;
        // An expired quota belongs to the donor already.
        let waits = stays && !self.is_expired(&self.bonds[&id]);
        if waits && self.terms_in(kept_in(self.human(donor))).returns_late {
            let returns = self.now.month().next().next().start();
            late = Some((returns, self.pour_quota(id, Pocket::Returning(returns, donor))));
        } else {
            returned = self.pour_quota(id, account);
        }
        for offer in self.open_offers(id) {
            returned += self.pour(Pocket::Offer(offer), account);
            self.offers.get_mut(&offer).expect("known").state = OfferState::Released;
        }
        self.bond_mut(id).phase = Phase::Over(cause);
        let mut events = vec![Event::RelationReleased { relation: id, returned: fen(returned), cause }];
        if let Some((returns, amount)) = late.filter(|(_, amount)| *amount > 0) {
            events.push(Event::ReturnDelayed { relation: id, amount: fen(amount), returns });
        }
        events.extend(self.lapse(|application| application.relation == id));
        events
    }

    /// Returns money that has waited, in the order of time and of enrolment.
    pub(super) fn give_late(&mut self, due: impl Fn(Stamp, Person) -> bool) -> Vec<Event> {
        let waiting = self.returning().filter(|(at, donor, _)| due(*at, *donor));
        let mut waiting: Vec<(Stamp, Person, u64)> = waiting.collect();
        waiting.sort_by_key(|(at, donor, _)| (*at, self.human(*donor).number));
        let mut events = vec![];
        for (at, donor, amount) in waiting {
            self.pour(Pocket::Returning(at, donor), Pocket::Available(donor));
            events.push(Event::QuotaReturned { donor, amount: fen(amount) });
        }
        events
    }

    /// The relations and proposals of a person. Those as beneficiary come first.
    pub(super) fn standing(&self, person: Person) -> Vec<RelationId> {
        let stands = |bond: &Bond| matches!(bond.phase, Phase::Living | Phase::Waiting);
        let standing: Vec<(RelationId, Person)> = self
            .bonds
            .iter()
            .filter(|(_, bond)| stands(bond))
            .map(|(id, bond)| (*id, bond.beneficiary))
            .collect();
        let received = standing.iter().filter(|(_, beneficiary)| *beneficiary == person);
        let given = standing.iter().filter(|(id, _)| self.bonds[id].donor == person);
        received.chain(given).map(|(id, _)| *id).collect()
    }

    /// Ends the first relations and proposals of a person.
    fn release_some(&mut self, person: Person, cause: ReleaseCause) -> (Vec<Event>, bool) {
        let all = self.standing(person);
        let mut events = vec![];
        for id in all.iter().take(RELEASES) {
            if self.bonds[id].phase == Phase::Living {
                events.extend(self.end_bond(*id, cause, Some(person)));
            } else {
                self.bond_mut(*id).phase = Phase::Dropped;
                events.push(Event::ProposalLapsed { relation: *id });
            }
        }
        (events, all.len() > RELEASES)
    }

    pub(super) fn release_all(&mut self, person: Person, cause: ReleaseCause) -> Vec<Event> {
        let mut events = self.give_late(|_, donor| donor == person);
        let (ended, more) = self.release_some(person, cause);
        events.extend(ended);
        self.human_mut(person).releasing = more.then_some(cause);
        if more {
            events.push(Event::ReleasesUnderWay { person });
        }
        events
    }

    /// Continues to release relations, in a tick.
    pub(super) fn sweep_releases(&mut self) -> Vec<Event> {
        let mut events = vec![];
        let mut ended = 0;
        let people = self.people.iter();
        let under_way: Vec<(Person, ReleaseCause)> =
            people.filter_map(|(id, human)| Some((*id, human.releasing?))).collect();
        for (person, cause) in under_way {
            if ended >= RELEASES {
                break;
            }
            ended += self.standing(person).len();
            let (some, more) = self.release_some(person, cause);
            self.human_mut(person).releasing = more.then_some(cause);
            events.extend(some);
        }
        events
    }
}
