//! Ends relations: a single one at a party's request, or all of a person's when the insurance ends, moves or
//! changes. A person may have many relations, so they end in batches, and ticks continue with the rest.
//!
//! `ReleaseRelation` ends one relation. `ApplyTransfer`, `EnrolPerson`, `RegisterDeath`, `ReplaceId` and
//! `TerminateInsurance` end all of a person's, and `Tick` continues their work. The transactions for
//! proposals use this module to find and close them.

use super::delayed_return::{delay_return, return_all_delayed_money};
use super::{application, offer, retention};
use crate::decision::{Event, Events, ReleaseCause};
use crate::level;
use crate::limits::RELEASES_PER_STEP;
use crate::money::Fen;
use crate::state::{End, OfferState, PersonNo, RecordNo, RelationNo, RelationRecord, RelationState, State};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::cmp::Reverse;

/// True for the donor and the beneficiary.
pub(super) fn is_party(relation: &RelationRecord, person: PersonNo) -> bool {
    relation.donor == person || relation.beneficiary == person
}

/// Closes a proposal that was not accepted.
pub(super) fn close_proposal(state: &mut State, relation: RelationNo) {
    let record = &mut state.relations[relation];
    if let RelationState::Proposed { lapses, .. } = record.state {
        record.state = RelationState::Closed;
        state.relations_by_donor.remove((record.donor, relation));
        state.proposals_by_beneficiary.remove((record.beneficiary, relation));
        state.proposals_by_deadline.remove((lapses, relation));
        record_end(state, relation, Fen::ZERO);
    }
}

/// Records the end of a relation, and adds it to the history of its parties.
fn record_end(state: &mut State, relation: RelationNo, delayed: Fen) {
    if state.rule_level() >= level::RELATION_HISTORY {
        let delayed = (state.rule_level() >= level::RELATION_MONEY).then_some(delayed);
        let end = End { position: state.position, at: state.now, delayed };
        let record = &mut state.relations[relation];
        record.end = Some(Box::new(end));
        state.ended_by_donor.add((record.donor, Reverse(relation)));
        state.ended_by_beneficiary.add((record.beneficiary, Reverse(relation)));
    }
}

/// Ends an active relation. Unused quota and open offers return to the donor now, and held parts when their
/// holds end.
///
/// The terms of the donor's area may delay the return of the quota, unless it has expired or the donor is the
/// `leaver`: the person whose insurance ends, moves or changes.
pub(super) fn end_relation(
    state: &mut State,
    relation: RelationNo,
    cause: ReleaseCause,
    leaver: Option<PersonNo>,
    events: &mut Events,
) {
    let record = &state.relations[relation];
    let donor = record.donor;
    let beneficiary = record.beneficiary;
    let expires = record.expires;
    let is_delayed = leaver != Some(donor)
        && state.persons[donor].why_not_insured().is_none()
        && !record.is_expired(state.now)
        && state.area_terms(state.persons[donor].paying_area()).returns_late;

    let mut returned = Fen::ZERO;
    for offer in record.offers.clone() {
        let amount = offer::return_to_donor(state, offer, OfferState::Released);
        returned =
            returned.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }
    let record = &mut state.relations[relation];
    record.state = RelationState::Released { cause };
    let unused = record.release_unused();
    state.add_reclaimable(relation, unused);
    // Retained money returns without delay, so that its refund can still be undone.
    let retained = retention::move_retained_to_account(state, relation, unused);
    let at_once = if is_delayed { retained } else { unused };
    let delayed = unused.checked_sub(at_once).expect("no more is retained than was unused");
    // Unfreezing zero changes no figure, but it puts the donor's record into the digest.
    if delayed.is_zero() || state.rule_level() >= level::RELEASE_MARKS_DONOR_CHANGED || state.replays_0_4_0 {
        state.persons[donor].account_mut().unfreeze(at_once);
    }
    let returned =
        returned.checked_add(at_once).expect("no part of an account exceeds the sum of its credits");

    state.persons[beneficiary].donors.retain(|other| *other != relation);
    state.relations_by_donor.remove((donor, relation));
    record_end(state, relation, delayed);
    if let Some(at) = expires {
        state.quotas_by_expiry.remove((at, relation));
    }

    let id = state.relations.key(relation);
    let retained = retention::retained_part_of_release(state, relation, retained);
    let frozen = retained.as_ref().map_or(Fen::ZERO, |retained| retained.amount);
    let returned = returned.checked_sub(frozen).expect("retained money returns to the account at once");
    events.push(Event::RelationReleased { relation: id, returned, cause, retained });
    if !delayed.is_zero() {
        let returns = delay_return(state, donor, delayed);
        events.push(Event::ReturnDelayed { relation: id, amount: delayed, returns });
    }
    application::lapse_all(state, relation, events);
}

/// Ends an active relation as [`end_relation`] does, or lets a proposal lapse.
pub(super) fn end_relation_or_proposal(
    state: &mut State,
    relation: RelationNo,
    cause: ReleaseCause,
    leaver: Option<PersonNo>,
    events: &mut Events,
) {
    if state.relations[relation].is_active() {
        end_relation(state, relation, cause, leaver, events);
    } else {
        close_proposal(state, relation);
        events.push(Event::ProposalLapsed { relation: state.relations.key(relation) });
    }
}

/// Ends all relations and proposals of a person, both as donor and as beneficiary. If there are too
/// many for one step, the person's record is marked as `releasing`, and ticks end the rest.
pub(super) fn end_all_relations(
    state: &mut State,
    person: PersonNo,
    cause: ReleaseCause,
    events: &mut Events,
) {
    return_all_delayed_money(state, person, events);
    let BatchResult { has_more, .. } = end_next_relation_batch(state, person, cause, events);
    if has_more {
        state.persons[person].releasing = Some(cause);
        state.persons_releasing.add(state.persons.key(person));
        events.push(Event::ReleasesUnderWay { person: state.current_id(person) });
    } else if state.persons[person].releasing.is_some() {
        finish_releasing(state, person);
    }
}

/// Ends the relations and proposals in which a person is the donor. If there are too many for one step, all
/// of the person's relations end, because ticks cannot end only some.
pub(super) fn end_given(state: &mut State, donor: PersonNo, cause: ReleaseCause, events: &mut Events) {
    let given = state.relations_by_donor.range((donor, RecordNo::MIN)..=(donor, RecordNo::MAX));
    let given: Vec<RelationNo> = given.map(|(_, relation)| relation).take(RELEASES_PER_STEP + 1).collect();
    if given.len() > RELEASES_PER_STEP {
        return end_all_relations(state, donor, cause, events);
    }
    return_all_delayed_money(state, donor, events);
    for relation in given {
        end_relation_or_proposal(state, relation, cause, Some(donor), events);
    }
}

/// Continues with a person whose relations are being released, and returns the number of relations
/// that ended. Ticks call this.
pub(super) fn continue_ending_relations(state: &mut State, person: PersonNo, events: &mut Events) -> usize {
    let Some(cause) = state.persons[person].releasing else { return 0 };
    let BatchResult { ended, has_more } = end_next_relation_batch(state, person, cause, events);
    if !has_more {
        finish_releasing(state, person);
    }
    ended
}

/// The result of ending one batch.
struct BatchResult {
    ended: usize,
    /// True if there are more for the next step.
    has_more: bool,
}

/// The next batch of relations and proposals of a person, and one more if others are left. Those in which the
/// person is the beneficiary come first.
fn next_relations_to_end(state: &State, person: PersonNo) -> Vec<RelationNo> {
    let range = (person, RecordNo::MIN)..=(person, RecordNo::MAX);
    let proposed = state.proposals_by_beneficiary.range(range.clone()).map(|(_, relation)| relation);
    let mut relations: Vec<RelationNo> =
        state.persons[person].donors.iter().copied().chain(proposed).collect();
    relations.sort_unstable();
    relations.extend(
        state.relations_by_donor.range(range).map(|(_, relation)| relation).take(RELEASES_PER_STEP + 1),
    );
    relations.truncate(RELEASES_PER_STEP + 1);
    relations
}

/// True if one step ends all relations and proposals of a person.
pub(super) fn relations_fit_one_batch(state: &State, person: PersonNo) -> bool {
    next_relations_to_end(state, person).len() <= RELEASES_PER_STEP
}

/// True if the person has no active relation and no pending proposal, and if one batch can close the lapsed
/// proposals.
pub(super) fn has_no_live_relation(state: &State, person: PersonNo) -> bool {
    let relations = next_relations_to_end(state, person);
    let is_live = |relation: &RelationNo| state.relations[*relation].is_live(state.now);
    relations.len() <= RELEASES_PER_STEP && !relations.iter().any(is_live)
}

/// True if the person is the donor of an active relation or a proposal.
pub(crate) fn is_donor(state: &State, person: PersonNo) -> bool {
    state.relations_by_donor.range((person, RecordNo::MIN)..=(person, RecordNo::MAX)).next().is_some()
}

/// Ends the next batch of a person's relations and proposals.
fn end_next_relation_batch(
    state: &mut State,
    person: PersonNo,
    cause: ReleaseCause,
    events: &mut Events,
) -> BatchResult {
    let relations = next_relations_to_end(state, person);
    let ended = relations.len().min(RELEASES_PER_STEP);
    for relation in &relations[..ended] {
        end_relation_or_proposal(state, *relation, cause, Some(person), events);
    }
    BatchResult { ended, has_more: relations.len() > ended }
}

fn finish_releasing(state: &mut State, person: PersonNo) {
    state.persons[person].releasing = None;
    let id = state.persons.key(person);
    state.persons_releasing.remove(id);
}

/// The relation between these two persons that is active or proposed. It may be a proposal that has
/// lapsed and was not removed by a tick yet.
pub(super) fn find_relation_between(
    state: &State,
    donor: PersonNo,
    beneficiary: PersonNo,
) -> Option<RelationNo> {
    let range = (beneficiary, RecordNo::MIN)..=(beneficiary, RecordNo::MAX);
    let proposed = state.proposals_by_beneficiary.range(range).map(|(_, relation)| relation);
    let mut relations = state.persons[beneficiary].donors.iter().copied().chain(proposed);
    relations.find(|relation| state.relations[*relation].donor == donor)
}
