//! Periodic housekeeping. Expired records are released, and work that takes several steps
//! continues.

use super::hold::resolve;
use super::{RuleResult, Verb, application, close_period, offer, quota, release, transfer};
use crate::command::Caller;
use crate::decision::{Event, Events};
use crate::limits::{
    APPLICATIONS_PER_TICK, CASES_PER_TICK, HELD_LEGS_PER_TICK, HOLDS_PER_TICK, OFFERS_PER_TICK,
    PROPOSALS_PER_TICK, QUOTAS_PER_TICK, RELEASES_PER_STEP, REQUESTS_PER_TICK,
};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{HoldState, KeySet, OfferState, RecordNo, State, policy_at};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Forgets expired request ids, the oldest first. Then it releases expired proposals, quotas,
/// offers, applications and holds, and reports overdue transfers. Finally it continues to release relations and
/// to close a month.
///
/// All of this is limited for each tick. The exact time of a tick does not matter, because rules
/// treat a record as expired from its own time on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tick;

impl Verb for Tick {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Node
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let mut events = Events::new();
        let forgotten = forget_requests(state);
        let due_before = state.now.plus_ms(1);
        for (_, relation) in state.proposals_by_deadline.due((due_before, RecordNo::MIN), PROPOSALS_PER_TICK)
        {
            release::close_proposal(state, relation);
            events.push(Event::ProposalLapsed { relation: state.relations.key(relation) });
        }
        for (_, relation) in state.quotas_by_expiry.due((due_before, RecordNo::MIN), QUOTAS_PER_TICK) {
            quota::expire(state, relation, &mut events);
        }
        for (returns, donor) in
            release::returns_beyond_delay(state, state.now).take(QUOTAS_PER_TICK).collect::<Vec<_>>()
        {
            release::reschedule_return(state, returns, donor);
        }
        let due = state.returns.range(..(due_before, RecordNo::MIN)).map(|(key, _)| *key);
        for (returns, donor) in due.take(QUOTAS_PER_TICK).collect::<Vec<_>>() {
            release::return_delayed(state, returns, donor, &mut events);
        }
        for (_, offer) in state.offers_by_return.due((due_before, RecordNo::MIN), OFFERS_PER_TICK) {
            let amount = offer::return_to_donor(state, offer, OfferState::Returned);
            let relation = state.relations.key(state.offers[offer].relation);
            events.push(Event::OfferReturned { offer: state.offers.key(offer), relation, amount });
        }
        for (_, due) in state.applications_by_deadline.due((due_before, RecordNo::MIN), APPLICATIONS_PER_TICK)
        {
            events.push(application::lapse(state, due));
        }
        // A hold may have as many legs as the beneficiary has donors, so legs are limited, too.
        let mut legs = 0;
        for (_, hold) in state.holds_by_expiry.due((due_before, RecordNo::MIN), HOLDS_PER_TICK) {
            if legs >= HELD_LEGS_PER_TICK {
                break;
            }
            legs += state.holds[hold].legs.len();
            events.extend(resolve(state, hold, Fen::ZERO, HoldState::TimedOut).released);
        }
        for (at, case) in state.transfers_by_deadline.due((due_before, RecordNo::MIN), CASES_PER_TICK) {
            transfer::report_overdue(state, at, case, &mut events);
        }
        continue_releases(state, &mut events);
        close_period::continue_closing(state, &mut events);
        events.push(Event::Ticked { forgotten });
        Ok(events)
    }
}

/// True if the time of a record in this schedule has come.
fn is_due<R>(schedule: &KeySet<(Stamp, RecordNo<R>)>, now: Stamp) -> bool {
    schedule.range(..(now.plus_ms(1), RecordNo::MIN)).next().is_some()
}

fn forget_requests(state: &mut State) -> u32 {
    let cutoff = state.ledger_mut().forgotten_before_ms;
    let (forgotten, last) = state.requests.forget_expired(cutoff, REQUESTS_PER_TICK);
    if let Some(newest) = last {
        state.past.forgotten_until_ms = state.past.forgotten_until_ms.max(newest.time_ms() + 1);
    }
    forgotten as u32 // REQUESTS_PER_TICK at most
}

/// Releases a full step of one person, or smaller steps of several persons. The last one may exceed
/// the limit.
fn continue_releases(state: &mut State, events: &mut Events) {
    let under_way: Vec<_> = state.persons_releasing.range(..).take(RELEASES_PER_STEP).collect();
    let mut released = 0;
    for person in under_way {
        if released >= RELEASES_PER_STEP {
            break;
        }
        let person = state.persons.find(person).expect("the index names persons");
        released += release::continue_ending(state, person, events);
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
        || state.returns.range(..(now.plus_ms(1), RecordNo::MIN)).next().is_some()
        || release::returns_beyond_delay(state, now).next().is_some()
        || is_due(&state.offers_by_return, now)
        || is_due(&state.applications_by_deadline, now)
        || is_due(&state.holds_by_expiry, now)
        || is_due(&state.transfers_by_deadline, now)
        || !state.persons_releasing.is_empty()
        || state.periods.get(ledger.clearing).is_some_and(|period| period.closed.is_none())
}
