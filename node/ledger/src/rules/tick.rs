//! Periodic housekeeping. Expired records are released, and work that takes several steps continues.

use super::hold::resolve;
use super::{
    RuleResult, TransactionType, application, changeover, close_period, delayed_return, offer, quota,
    release, retention, transfer,
};
use crate::command::Caller;
use crate::decision::{Event, Events};
use crate::limits::{
    APPLICATIONS_PER_TICK, HELD_LEGS_PER_TICK, HOLDS_PER_TICK, OFFERS_PER_TICK, OVERDUE_STEPS_PER_TICK,
    PROPOSALS_PER_TICK, QUOTAS_PER_TICK, RELEASES_PER_STEP, REQUESTS_PER_TICK, RETENTIONS_PER_TICK,
};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{ForgottenAnswers, HoldState, KeySet, OfferState, RecordNo, State, policy_at};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Forgets expired request ids, the oldest first. Then it releases expired proposals, quotas, offers,
/// applications, holds and retentions, and reports overdue transfers. Finally it continues to release
/// relations, to end direct aid after a changeover, and to close a month.
///
/// All of this is limited for each tick. The exact time of a tick does not matter, because rules
/// treat a record as expired from its own time on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tick;

impl TransactionType for Tick {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Node
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let mut events = Events::new();
        let forgotten = forget_requests(state);
        lapse_proposals(state, &mut events);
        expire_quotas(state, &mut events);
        return_delayed_quotas(state, &mut events);
        return_offers(state, &mut events);
        lapse_applications(state, &mut events);
        time_out_holds(state, &mut events);
        retention::end_expired_retentions(state, &mut events);
        report_overdue_transfers(state, &mut events);
        continue_releases(state, &mut events);
        changeover::continue_direct_aid_sweep(state, &mut events);
        close_period::continue_closing(state, &mut events);
        events.push(Event::Ticked { forgotten });
        Ok(events)
    }
}

/// The first key of a schedule that is not due at this moment. A schedule is an index that is sorted by time.
fn first_not_due<R>(now: Stamp) -> (Stamp, RecordNo<R>) {
    (now.plus_ms(1), RecordNo::MIN)
}

/// True if a record in this schedule is due.
fn is_due<R>(schedule: &KeySet<(Stamp, RecordNo<R>)>, now: Stamp) -> bool {
    schedule.range(..first_not_due(now)).next().is_some()
}

/// Forgets expired request ids, and returns their number.
fn forget_requests(state: &mut State) -> u32 {
    let cutoff = state.ledger_mut().forgotten_before_ms;
    let ForgottenAnswers { count, newest } = state.requests.forget_expired(cutoff, REQUESTS_PER_TICK);
    if let Some(newest) = newest {
        state.past.forgotten_until_ms = state.past.forgotten_until_ms.max(newest.time_ms() + 1);
    }
    count as u32 // REQUESTS_PER_TICK at most
}

fn lapse_proposals(state: &mut State, events: &mut Events) {
    for (_, relation) in state.proposals_by_deadline.due(first_not_due(state.now), PROPOSALS_PER_TICK) {
        release::close_proposal(state, relation);
        events.push(Event::ProposalLapsed { relation: state.relations.key(relation) });
    }
}

fn expire_quotas(state: &mut State, events: &mut Events) {
    for (_, relation) in state.quotas_by_expiry.due(first_not_due(state.now), QUOTAS_PER_TICK) {
        quota::expire(state, relation, events);
    }
}

/// Reschedules the returns that lie too far in the future, and carries out those that are due.
fn return_delayed_quotas(state: &mut State, events: &mut Events) {
    let too_late: Vec<_> =
        delayed_return::returns_to_reschedule(state, state.now).take(QUOTAS_PER_TICK).collect();
    for (returns, donor) in too_late {
        delayed_return::reschedule_return(state, returns, donor);
    }

    let due = state.returns.range(..first_not_due(state.now)).map(|(key, _)| *key);
    let due: Vec<_> = due.take(QUOTAS_PER_TICK).collect();
    for (returns, donor) in due {
        delayed_return::return_delayed(state, returns, donor, events);
    }
}

fn return_offers(state: &mut State, events: &mut Events) {
    for (_, offer) in state.offers_by_return.due(first_not_due(state.now), OFFERS_PER_TICK) {
        let amount = offer::return_to_donor(state, offer, OfferState::Returned);
        let relation = state.relations.key(state.offers[offer].relation);
        events.push(Event::OfferReturned { offer: state.offers.key(offer), relation, amount });
    }
}

fn lapse_applications(state: &mut State, events: &mut Events) {
    for (_, due) in state.applications_by_deadline.due(first_not_due(state.now), APPLICATIONS_PER_TICK) {
        events.push(application::lapse(state, due));
    }
}

fn time_out_holds(state: &mut State, events: &mut Events) {
    // A hold may have as many legs as the beneficiary has donors, so legs are limited, too.
    let mut legs = 0;
    for (_, hold) in state.holds_by_expiry.due(first_not_due(state.now), HOLDS_PER_TICK) {
        if legs >= HELD_LEGS_PER_TICK {
            break;
        }
        legs += state.holds[hold].legs.len();
        events.extend(resolve(state, hold, Fen::ZERO, HoldState::TimedOut).released);
    }
}

fn report_overdue_transfers(state: &mut State, events: &mut Events) {
    for (at, case) in state.transfers_by_deadline.due(first_not_due(state.now), OVERDUE_STEPS_PER_TICK) {
        transfer::report_overdue(state, at, case, events);
    }
}

/// Ends a full batch of relations of one person, or smaller batches of several persons. The last batch may
/// exceed the limit.
fn continue_releases(state: &mut State, events: &mut Events) {
    let under_way: Vec<_> = state.persons_releasing.range(..).take(RELEASES_PER_STEP).collect();
    let mut released = 0;
    for person in under_way {
        if released >= RELEASES_PER_STEP {
            break;
        }
        let person = state.persons.find(person).expect("every person in the index has a record");
        released += release::continue_ending_relations(state, person, events);
    }
}

/// True if a tick at this moment would do something. The leader checks this before it proposes one.
pub fn tick_due(state: &State, now: Stamp) -> bool {
    let Some(ledger) = &state.ledger else { return false };
    let now = now.max(ledger.now);
    let window = policy_at(&state.policies, now).request_window_ms;
    let cutoff = ledger.forgotten_before_ms.max(now.0.saturating_sub(window));
    state.requests.oldest_expired(cutoff).is_some()
        || is_due(&state.proposals_by_deadline, now)
        || is_due(&state.quotas_by_expiry, now)
        || state.returns.range(..first_not_due(now)).next().is_some()
        || delayed_return::returns_to_reschedule(state, now).next().is_some()
        || is_due(&state.offers_by_return, now)
        || is_due(&state.applications_by_deadline, now)
        || is_due(&state.holds_by_expiry, now)
        || retention::due(state, now).next().is_some()
        || is_due(&state.transfers_by_deadline, now)
        || !state.persons_releasing.is_empty()
        || changeover::changeover_due(state, now)
        || changeover::is_direct_aid_sweep_due(state, now)
        || state.periods.get(ledger.clearing).is_some_and(|period| period.closed.is_none())
}

/// Reads from disk, in parallel, what has expired at this moment, with its relations and their persons.
pub(crate) fn prefetch_expired(state: &State, now: Stamp) {
    fn due<R>(schedule: &KeySet<(Stamp, RecordNo<R>)>, now: Stamp, limit: usize) -> Vec<RecordNo<R>> {
        schedule.range(..first_not_due(now)).take(limit).map(|(_, record)| record).collect()
    }
    let now = now.max(state.time());
    state.requests.prefetch_expired(now.0.saturating_sub(state.policy.request_window_ms), REQUESTS_PER_TICK);

    let offers = state.offers.fetch(due(&state.offers_by_return, now, OFFERS_PER_TICK));
    let applications =
        state.applications.fetch(due(&state.applications_by_deadline, now, APPLICATIONS_PER_TICK));
    let holds = state.holds.fetch(due(&state.holds_by_expiry, now, HOLDS_PER_TICK));
    let mut relations = due(&state.proposals_by_deadline, now, PROPOSALS_PER_TICK);
    relations.extend(due(&state.quotas_by_expiry, now, QUOTAS_PER_TICK));
    relations.extend(offers.iter().map(|offer| offer.relation));
    relations.extend(applications.iter().map(|application| application.relation));
    relations
        .extend(holds.iter().flat_map(|hold| &hold.legs).take(HELD_LEGS_PER_TICK).map(|leg| leg.relation));

    let mut persons: Vec<_> = retention::due(state, now).take(RETENTIONS_PER_TICK).collect();
    let returns = state.returns.range(..first_not_due(now)).take(QUOTAS_PER_TICK);
    persons.extend(returns.map(|((_, donor), _)| *donor));
    for relation in state.relations.fetch(relations) {
        persons.extend([relation.donor, relation.beneficiary]);
    }
    state.persons.fetch(persons);
}
