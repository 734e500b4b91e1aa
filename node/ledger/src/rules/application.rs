//! Applications (共济申请): requests for quota from an externally held account, which wait for the province's
//! answer (rule `outside-application`).
//!
//! An application ends exactly once: it is funded, it is declined, or it lapses. The province relies on that,
//! because the final event tells it whether the money stays frozen in its book.
//!
//! This file defines no transaction type. `SetQuota` creates an application. `FundApplication` and
//! `DeclineApplication` answer it. It lapses in a `Tick`, or when `release` ends its relation.

use super::{RuleResult, ensure, keeps_donor_account};
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Events, Refusal};
use crate::id::ApplicationId;
use crate::limits::MAX_APPLICATIONS;
use crate::money::Fen;
use crate::state::{ApplicationNo, ApplicationRecord, ApplicationState, RelationNo, State};
use alloc::vec::Vec;
use core::cmp::Reverse;

/// True if the caller keeps the account of the application's donor.
pub(super) fn may_answer(state: &State, caller: &Caller, application: ApplicationId) -> bool {
    match state.applications.get(application) {
        Some(record) => keeps_donor_account(state, caller, state.relations.key(record.relation)),
        None => state.is_in_future(application.0),
    }
}

/// Refuses another application if too many are open. Expired ones do not count.
pub(super) fn ensure_capacity(state: &State, relation: RelationNo) -> RuleResult<()> {
    let waiting = state.applications_of(relation).filter(|open| state.applications[*open].is_open(state.now));
    ensure(waiting.count() < MAX_APPLICATIONS, Refusal::ApplicationsFull)
}

/// Creates an application. Expired applications of the relation lapse first, so that it never has more than
/// [`MAX_APPLICATIONS`].
pub(super) fn create(
    state: &mut State,
    caller: &Caller,
    relation: RelationNo,
    amount: Fen,
    expiry: Expiry,
) -> Events {
    let expired =
        state.applications_of(relation).filter(|open| !state.applications[*open].is_open(state.now));
    let expired: Vec<ApplicationNo> = expired.collect();
    let mut events: Events = expired.into_iter().map(|expired| lapse(state, expired)).collect();

    let donor = state.relations[relation].donor;
    let id = ApplicationId(state.position);
    let made = state.now;
    let area = state.account_area(donor);
    let keeping = state
        .provinces
        .get(area.province())
        .expect("the province that keeps an account is registered")
        .account_keeping_at(made);
    let lapses = made.plus_ms(u64::from(keeping.application_seconds) * 1_000);
    let agency = caller.agency();
    let record =
        ApplicationRecord { relation, amount, expiry, made, lapses, state: ApplicationState::Open, agency };

    let application = state.applications.add(id, record);
    state.applications_by_deadline.add((lapses, application));
    state.applications_by_relation.add((relation, application));
    state.applications_by_donor.add((donor, Reverse(application)));

    let relation = state.relations.key(relation);
    let donor = state.current_id(donor);
    events.push(Event::ApplicationMade { application: id, relation, donor, area, amount, lapses });
    events
}

/// Ends an open application.
pub(super) fn close(state: &mut State, application: ApplicationNo, final_state: ApplicationState) {
    let record = &mut state.applications[application];
    record.state = final_state;
    state.applications_by_deadline.remove((record.lapses, application));
    state.applications_by_relation.remove((record.relation, application));
}

/// Ends an open application without an answer.
pub(super) fn lapse(state: &mut State, application: ApplicationNo) -> Event {
    close(state, application, ApplicationState::Lapsed);
    let relation = state.relations.key(state.applications[application].relation);
    Event::ApplicationLapsed { application: state.applications.key(application), relation }
}

/// Ends the open applications of a relation that has ended.
pub(super) fn lapse_all(state: &mut State, relation: RelationNo, events: &mut Events) {
    for open in state.applications_of(relation).collect::<Vec<_>>() {
        events.push(lapse(state, open));
    }
}
