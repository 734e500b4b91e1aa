//! A relation (共济关系) between a donor and a beneficiary is proposed.

use super::candidate::{CandidateParty, enrol_provisionally};
use super::{
    RuleResult, TransactionType, acts_for, changeover, ensure, ensure_no_refusal, insures_area_or_pool,
    is_agency, release,
};
use crate::codec;
use crate::command::{Caller, DirectLimits, Enrolment, Insurance, Kinship, KinshipScope};
use crate::decision::{Event, Events, Refusal, ReleaseCause};
use crate::id::{Person, RelationId};
use crate::level;
use crate::limits::MAX_PROPOSALS;
use crate::money::{Fen, Sum};
use crate::stamp::DAY_MS;
use crate::state::{
    Direct, PersonNo, PersonRecord, RecordNo, RelationNo, RelationRecord, RelationState, State,
};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};
use thin_vec::ThinVec;

/// One party proposes a relation, which the other one accepts or declines. The proposal must already meet all
/// conditions of an acceptance. If the policy lets donors bind alone, a donor's proposal begins the relation
/// at once and opens both wallets (rule `relation-binding`). If the request names a party's insurance, the
/// party is provisionally enrolled in it when the ledger does not know the party, or has only a stopped or
/// terminated insurance (rule `relation-enrolment`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposeRelation {
    /// The donor (共济人).
    pub donor: Person,
    /// The beneficiary (被共济人).
    pub beneficiary: Person,
    /// Kinship of the beneficiary to the donor.
    pub kinship: Kinship,
    /// Set for direct aid (家庭共济): the beneficiary draws on the donor's account within these limits,
    /// and there is no quota.
    pub direct: Option<DirectLimits>,
    /// The donor's insurance, in case the ledger has none in force.
    #[serde(with = "codec::later")]
    pub donor_enrolment: Option<Enrolment>,
    /// The same for the beneficiary.
    #[serde(with = "codec::later")]
    pub beneficiary_enrolment: Option<Enrolment>,
}

impl TransactionType for ProposeRelation {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Person(self.donor) || *caller == Caller::Person(self.beneficiary)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for_candidate(state, caller, self.donor, self.donor_enrolment)
            || acts_for_candidate(state, caller, self.beneficiary, self.beneficiary_enrolment)
    }

    fn level(&self) -> u16 {
        let enrols = self.donor_enrolment.is_some() || self.beneficiary_enrolment.is_some();
        if enrols { level::PROVISIONAL_ENROLMENT } else { level::GENESIS }
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        // An agency that insures both parties acts for the donor.
        let by_donor = acts_for_candidate(state, caller, self.donor, self.donor_enrolment);
        let binds_alone = by_donor && state.policy.donor_binds_alone;
        let donor = CandidateParty::find(state, caller, self.donor, self.donor_enrolment);
        let beneficiary = CandidateParty::find(state, caller, self.beneficiary, self.beneficiary_enrolment);
        ensure_no_refusal(&[donor.as_ref().err().copied(), beneficiary.as_ref().err().copied()])?;
        let donor = donor?;
        let beneficiary = beneficiary?;
        let enrols = donor.enrolment.is_some() || beneficiary.enrolment.is_some();
        ensure(!enrols || donor.id != beneficiary.id, Refusal::SamePerson)?;
        check_parties(state, &donor, &beneficiary, self.kinship, binds_alone)?;
        self.check_can_add(state, &donor, &beneficiary)?;
        if !binds_alone && let Some(number) = beneficiary.number {
            ensure_proposal_capacity(state, number, relation_ended_by_move(state, &donor, &beneficiary))?;
        }

        // From here on the proposal must succeed.
        let proposer_is_new =
            state.find_person(if by_donor { self.donor } else { self.beneficiary }).is_none();
        let mut events = Events::new();
        for enrolment in [donor.enrolment, beneficiary.enrolment].iter().flatten() {
            enrol_provisionally(state, caller, enrolment, &mut events);
        }
        let [donor, beneficiary] =
            [self.donor, self.beneficiary].map(|id| state.find_person(id).expect("both are enrolled now"));
        if proposer_is_new && !binds_alone {
            // The request is the proposer's consent. The other party gives it before the acceptance.
            open_wallet(state, if by_donor { donor } else { beneficiary }, &mut events);
        }
        let relation = self.add(state, caller, Parties { donor, beneficiary }, &mut events);
        if binds_alone {
            open_wallet(state, donor, &mut events);
            open_wallet(state, beneficiary, &mut events);
            events.push(activate(state, relation));
        }
        Ok(events)
    }
}

/// True if the caller is this person, or the agency that insures the person or is named as the insurer.
fn acts_for_candidate(state: &State, caller: &Caller, person: Person, enrolment: Option<Enrolment>) -> bool {
    let is_named = enrolment.is_some_and(|enrolment| insures_area_or_pool(state, caller, enrolment.area));
    acts_for(state, caller, person) || is_named && state.find_person(person).is_none()
}

/// Opens a wallet, unless it is active.
pub(super) fn open_wallet(state: &mut State, person: PersonNo, events: &mut Events) {
    if state.persons[person].open_wallet() {
        events.push(Event::WalletActivated { person: state.current_id(person) });
    }
}

impl ProposeRelation {
    /// Refuses if the two parties already have a relation, or cannot have another one of this kind.
    pub(super) fn check_can_add(
        &self,
        state: &State,
        donor: &CandidateParty,
        beneficiary: &CandidateParty,
    ) -> RuleResult<()> {
        let exists = relation_between(state, donor, beneficiary).is_some_and(|existing| {
            state.relations[existing].is_live(state.now) && !changeover::has_ended(state, existing)
        });
        ensure(!exists, Refusal::RelationExists)?;
        let is_allowed = self.direct.is_none() || state.allows_direct_aid(&donor.record, &beneficiary.record);
        ensure(is_allowed, Refusal::DirectNotAllowed)?;
        ensure_donor_capacity(state, &beneficiary.record, relation_ended_by_move(state, donor, beneficiary))
    }

    /// Adds the relation as a proposal. It replaces one that has lapsed, and direct aid that a changeover has
    /// ended.
    pub(super) fn add(
        &self,
        state: &mut State,
        caller: &Caller,
        Parties { donor, beneficiary }: Parties,
        events: &mut Events,
    ) -> RelationNo {
        let by_donor = acts_for(state, caller, self.donor);
        if let Some(ended) = release::find_relation_between(state, donor, beneficiary) {
            release::end_relation_or_proposal(state, ended, ReleaseCause::Changeover, None, events);
        }
        if self.direct.is_some() {
            changeover::reset_direct_aid_sweep(state, donor);
        }

        let id = RelationId(state.position);
        let lapses = state.now.plus_ms(u64::from(state.policy.proposal_days) * DAY_MS);
        let record = RelationRecord {
            donor,
            beneficiary,
            kinship: self.kinship,
            state: RelationState::Proposed { by_donor, lapses },
            sequence: 0,
            limit: Fen::ZERO,
            used: Fen::ZERO,
            held: Fen::ZERO,
            unused: Fen::ZERO,
            imported: None,
            historic_until: Fen::ZERO,
            returned: Sum::ZERO,
            expires: None,
            swept: false,
            offers: ThinVec::new(),
            raised: None,
            direct: self.direct.map(|limits| {
                Box::new(Direct { limits, month: state.month, spent: Fen::ZERO, others: None, bounds: None })
            }),
            counter: None,
            end: None,
            reclaimable: None,
        };

        let relation = state.relations.add(id, record);
        state.relations[relation].record_agency(caller, |counter| &mut counter.proposed);
        state.relations_by_donor.add((donor, relation));
        state.proposals_by_beneficiary.add((beneficiary, relation));
        state.proposals_by_deadline.add((lapses, relation));
        events.push(Event::RelationProposed {
            relation: id,
            donor: self.donor,
            beneficiary: self.beneficiary,
        });
        relation
    }
}

/// The records of the two persons of a relation.
#[derive(Clone, Copy)]
pub(super) struct Parties {
    pub donor: PersonNo,
    pub beneficiary: PersonNo,
}

/// The relation of two parties that is active or proposed. A new person has none.
fn relation_between(
    state: &State,
    donor: &CandidateParty,
    beneficiary: &CandidateParty,
) -> Option<RelationNo> {
    release::find_relation_between(state, donor.number?, beneficiary.number?)
}

/// The relation or proposal of two parties that will end because the request moves the donor.
fn relation_ended_by_move(
    state: &State,
    donor: &CandidateParty,
    beneficiary: &CandidateParty,
) -> Option<RelationNo> {
    let moved = state.find_person(donor.enrolment.as_ref()?.person)?;
    release::find_relation_between(state, moved, beneficiary.number?)
}

/// Checks that these two persons may have a relation. Other relations between them are not checked here.
///
/// If the donor binds alone, the wallets need not be active, because the binding opens them. But it does not
/// open a wallet that the beneficiary has closed.
pub(super) fn check_parties(
    state: &State,
    donor: &CandidateParty,
    beneficiary: &CandidateParty,
    kinship: Kinship,
    binds_alone: bool,
) -> RuleResult<()> {
    let why_barred = if binds_alone { PersonRecord::why_barred } else { PersonRecord::why_cannot_act };
    // At early rule levels, the donor's ability to give is checked only if the donor binds alone (rule
    // `relation-conditions`).
    let must_give = binds_alone || state.rule_level() >= level::DONOR_STATUS_CHECKS;
    let cannot_give = if must_give { donor.record.why_cannot_give(&state.policy) } else { None };
    let wallet_closed = beneficiary.record.wallet_closed.then_some(Refusal::WalletInactive);
    ensure_no_refusal(&[
        why_barred(&donor.record),
        cannot_give,
        why_barred(&state.as_beneficiary(&beneficiary.record)),
        wallet_closed,
    ])?;

    check_kinship(state, donor, beneficiary, kinship)
}

/// Checks the insurance of the donor and the kinship of the two persons, whatever their status is.
pub(super) fn check_kinship(
    state: &State,
    donor: &CandidateParty,
    beneficiary: &CandidateParty,
    kinship: Kinship,
) -> RuleResult<()> {
    ensure(donor.id != beneficiary.id, Refusal::SamePerson)?;
    ensure(donor.record.insurance == Insurance::Employee, Refusal::DonorNotEligible)?;
    ensure(
        kinship_scope(state, &donor.record, &beneficiary.record)?.includes(kinship),
        Refusal::KinshipOutOfScope,
    )?;
    // Only an active relation or a pending proposal can contradict (rule `relation-pair`).
    let reverse = relation_between(state, beneficiary, donor).map(|reverse| &state.relations[reverse]);
    let contradicts =
        reverse.is_some_and(|reverse| reverse.is_live(state.now) && reverse.kinship != kinship.reversed());
    ensure(!contradicts, Refusal::KinshipContradicts)
}

/// The scope of relatives: the province's own one inside a province, and the national one otherwise
/// (rule `relation-kinship`).
fn kinship_scope(
    state: &State,
    donor: &PersonRecord,
    beneficiary: &PersonRecord,
) -> RuleResult<KinshipScope> {
    let province = donor.area.province();
    if province != beneficiary.area.province() {
        return Ok(KinshipScope::Wide);
    }
    Ok(state.provinces.get(province).ok_or(Refusal::ProvinceUnknown)?.kinship_scope_at(state.now))
}

/// Refuses another donor if the beneficiary has as many as the policy allows, apart from the relation that is
/// `ending`.
pub(super) fn ensure_donor_capacity(
    state: &State,
    beneficiary: &PersonRecord,
    ending: Option<RelationNo>,
) -> RuleResult<()> {
    let staying = beneficiary.donors.iter().filter(|relation| Some(**relation) != ending);
    ensure(staying.count() < usize::from(state.policy.donors_max), Refusal::DonorsFull)
}

/// Refuses another proposal if too many wait for an answer, apart from the one that is `ending`.
fn ensure_proposal_capacity(
    state: &State,
    beneficiary: PersonNo,
    ending: Option<RelationNo>,
) -> RuleResult<()> {
    let range = (beneficiary, RecordNo::MIN)..=(beneficiary, RecordNo::MAX);
    let proposed = state.proposals_by_beneficiary.range(range).map(|(_, relation)| relation);
    let staying = proposed.filter(|relation| Some(*relation) != ending);
    let waiting = staying.filter(|relation| state.relations[*relation].is_pending(state.now));
    ensure(waiting.count() < MAX_PROPOSALS, Refusal::DonorsFull)
}

/// Begins a relation that was proposed.
pub(super) fn activate(state: &mut State, relation: RelationNo) -> Event {
    let ledger = state.ledger_mut();
    ledger.accepted += 1;
    let sequence = ledger.accepted;
    let record = &mut state.relations[relation];
    let beneficiary = record.beneficiary;
    let previous_state = record.state;
    record.state = RelationState::Active;
    record.sequence = sequence;
    if let RelationState::Proposed { lapses, .. } = previous_state {
        state.proposals_by_deadline.remove((lapses, relation));
        state.proposals_by_beneficiary.remove((beneficiary, relation));
    }
    state.persons[beneficiary].donors.push(relation);
    Event::RelationAccepted { relation: state.relations.key(relation), sequence }
}
