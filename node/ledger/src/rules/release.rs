//! Ends relations: one of them at the request of a party, or all of a person when the insurance
//! ends, moves or changes. A person may have many, so ticks continue with the rest.
//!
//! In some areas, the unused quota returns to the donor at the end of the next month (rule 5c.7). It
//! stays frozen until then, and belongs to nobody's quota.

use super::{application, offer};
use crate::decision::{Event, Events, ReleaseCause};
use crate::limits::RELEASES_PER_STEP;
use crate::money::Fen;
use crate::stamp::{Month, Stamp};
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
        record_end(state, relation);
    }
}

/// Keeps the moment at which a relation ends, so that it can be found in the history of its parties.
fn record_end(state: &mut State, relation: RelationNo) {
    if state.rule_level() >= 5 {
        let end = End { position: state.position, at: state.now };
        let record = &mut state.relations[relation];
        record.end = Some(Box::new(end));
        state.ended_by_donor.add((record.donor, Reverse(relation)));
        state.ended_by_beneficiary.add((record.beneficiary, Reverse(relation)));
    }
}

/// Ends an active relation. Unused quota and open offers return to the donor now, and held parts
/// when their holds end. The donor's area may delay the quota, unless it has expired or the donor is the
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
        && !record.unused.is_zero()
        && !record.is_expired(state.now)
        && state.area_terms(state.persons[donor].paying_area()).returns_late;
    let mut returned = if is_delayed { Fen::ZERO } else { record.unused };
    for offer in record.offers.clone() {
        let amount = offer::return_to_donor(state, offer, OfferState::Released);
        returned = returned.checked_add(amount).expect("no more than was credited");
    }
    let record = &mut state.relations[relation];
    record.state = RelationState::Released { cause };
    let unused = record.release_unused();
    if !is_delayed {
        state.persons[donor].account_mut().unfreeze(unused);
    }
    state.persons[beneficiary].donors.retain(|held| *held != relation);
    state.relations_by_donor.remove((donor, relation));
    record_end(state, relation);
    if let Some(at) = expires {
        state.quotas_by_expiry.remove((at, relation));
    }
    let number = relation;
    let relation = state.relations.key(relation);
    events.push(Event::RelationReleased { relation, returned, cause });
    if is_delayed {
        let returns = delay_return(state, donor, unused);
        events.push(Event::ReturnDelayed { relation, amount: unused, returns });
    }
    application::lapse_all(state, number, events);
}

/// The end of the next month, as the beginning of the month after it.
fn end_of_next_month(month: Month) -> Stamp {
    month.next().next().start()
}

/// Lets a donor's frozen money wait until the end of the next month. Returns that time.
fn delay_return(state: &mut State, donor: PersonNo, amount: Fen) -> Stamp {
    let returns = end_of_next_month(state.month);
    let waiting = state.returns.get_or_default((returns, donor));
    *waiting = waiting.checked_add(amount).expect("no more than was credited");
    returns
}

/// Delayed money that would return later than if its relation ended now. There is some after ledger time
/// was set back.
pub(super) fn returns_beyond_delay(state: &State, now: Stamp) -> impl Iterator<Item = (Stamp, PersonNo)> {
    let latest = end_of_next_month(now.month());
    state.returns.range((latest.plus_ms(1), RecordNo::MIN)..).map(|(key, _)| *key)
}

/// Lets delayed money wait no longer than if its relation ended now. Ticks call this.
pub(super) fn reschedule_return(state: &mut State, returns: Stamp, donor: PersonNo) {
    let Some(amount) = state.returns.get((returns, donor)).copied() else { return };
    state.returns.remove((returns, donor));
    delay_return(state, donor, amount);
}

/// Returns delayed money to its donor. Ticks call this when its time has come.
pub(super) fn return_delayed(state: &mut State, returns: Stamp, donor: PersonNo, events: &mut Events) {
    let Some(amount) = state.returns.get((returns, donor)).copied() else { return };
    state.returns.remove((returns, donor));
    state.persons[donor].account_mut().unfreeze(amount);
    events.push(Event::QuotaReturned { donor: state.persons.key(donor), amount });
}

/// Returns all delayed money of a donor now, because the insurance ends, moves or changes.
pub(super) fn return_all_delayed(state: &mut State, donor: PersonNo, events: &mut Events) {
    // There are two times, or a few more after ledger time was set back.
    let mut from = Stamp(0);
    loop {
        let next = state.returns.range((from, RecordNo::MIN)..).next().map(|((returns, _), _)| *returns);
        let Some(returns) = next else { return };
        return_delayed(state, returns, donor, events);
        from = returns.plus_ms(1);
    }
}

/// Ends all relations and proposals of a person, both as donor and as beneficiary. If there are too
/// many for one step, the person's record is marked as `releasing`, and ticks end the rest.
pub(super) fn end_all(state: &mut State, person: PersonNo, cause: ReleaseCause, events: &mut Events) {
    return_all_delayed(state, person, events);
    let BatchResult { has_more, .. } = end_batch(state, person, cause, events);
    match (has_more, state.persons[person].releasing) {
        (false, None) => {}
        (false, Some(_)) => finish_releasing(state, person),
        (true, _) => {
            state.persons[person].releasing = Some(cause);
            let id = state.persons.key(person);
            state.persons_releasing.add(id);
            events.push(Event::ReleasesUnderWay { person: id });
        }
    }
}

/// Continues with a person whose relations are being released, and returns the number of relations
/// that ended. Ticks call this.
pub(super) fn continue_ending(state: &mut State, person: PersonNo, events: &mut Events) -> usize {
    let Some(cause) = state.persons[person].releasing else { return 0 };
    let BatchResult { ended, has_more } = end_batch(state, person, cause, events);
    if !has_more {
        finish_releasing(state, person);
    }
    ended
}

struct BatchResult {
    ended: usize,
    /// True if there are more for the next step.
    has_more: bool,
}

/// The relations and proposals of a person that one step ends, and one more if others are left. Those that the person
/// receives money from come first.
fn next_to_end(state: &State, person: PersonNo) -> Vec<RelationNo> {
    let all = (person, RecordNo::MIN)..=(person, RecordNo::MAX);
    let proposed = state.proposals_by_beneficiary.range(all.clone()).map(|(_, relation)| relation);
    let mut relations: Vec<RelationNo> =
        state.persons[person].donors.iter().copied().chain(proposed).collect();
    relations.sort_unstable();
    relations.extend(
        state.relations_by_donor.range(all).map(|(_, relation)| relation).take(RELEASES_PER_STEP + 1),
    );
    relations.truncate(RELEASES_PER_STEP + 1);
    relations
}

/// True if one step ends all relations and proposals of a person.
pub(super) fn all_end_at_once(state: &State, person: PersonNo) -> bool {
    next_to_end(state, person).len() <= RELEASES_PER_STEP
}

/// True if the person has no relation, and no proposals but a few that have lapsed.
pub(super) fn has_no_live_relation(state: &State, person: PersonNo) -> bool {
    let relations = next_to_end(state, person);
    let is_live = |relation: &RelationNo| {
        let record = &state.relations[*relation];
        record.is_active() || record.is_pending(state.now)
    };
    relations.len() <= RELEASES_PER_STEP && !relations.iter().any(is_live)
}

/// Ends the first relations and proposals.
fn end_batch(state: &mut State, person: PersonNo, cause: ReleaseCause, events: &mut Events) -> BatchResult {
    let relations = next_to_end(state, person);
    let ended = relations.len().min(RELEASES_PER_STEP);
    for relation in &relations[..ended] {
        if state.relations[*relation].is_active() {
            end_relation(state, *relation, cause, Some(person), events);
        } else {
            close_proposal(state, *relation);
            events.push(Event::ProposalLapsed { relation: state.relations.key(*relation) });
        }
    }
    BatchResult { ended, has_more: relations.len() > ended }
}

/// Clears the mark: all relations of the person have ended.
fn finish_releasing(state: &mut State, person: PersonNo) {
    state.persons[person].releasing = None;
    let id = state.persons.key(person);
    state.persons_releasing.remove(id);
}

/// The relation between these two persons that is active or proposed. It may be a proposal that has
/// lapsed and was not removed by a tick yet.
pub(super) fn find_between(state: &State, donor: PersonNo, beneficiary: PersonNo) -> Option<RelationNo> {
    let all = (beneficiary, RecordNo::MIN)..=(beneficiary, RecordNo::MAX);
    let proposed = state.proposals_by_beneficiary.range(all).map(|(_, relation)| relation);
    let mut relations = state.persons[beneficiary].donors.iter().copied().chain(proposed);
    relations.find(|relation| state.relations[*relation].donor == donor)
}
