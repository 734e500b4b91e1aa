//! The mark of an account whose quotas the province's book does not cover (rule `outside-coverage`). It is the
//! word of one province, so it ends when the account leaves that province. An event says so, because the
//! province keeps its own copy of the mark.
//!
//! This file has no verb. `SetCoverage` sets the mark. `EnrolPerson`, `ReceiveTransfer` and `ReplaceId` move
//! accounts, and take these steps afterwards.

use crate::decision::Event;
use crate::id::Area;
use crate::state::{PersonNo, State};

/// Ends the mark if the account is no longer in the province of the area that it has `left`.
pub(super) fn end_after_move(state: &mut State, person: PersonNo, left: Area) -> Option<Event> {
    let record = &state.persons[person];
    if record.life().uncovered.is_none() || record.paying_area().province() == left.province() {
        return None;
    }
    Some(end(state, person, left))
}

/// Passes the mark of a record on to the one to which it was joined, if one province keeps both accounts.
/// Otherwise it ends.
pub(super) fn pass_on(state: &mut State, absorbed: PersonNo) -> Option<Event> {
    let since = state.persons[absorbed].life().uncovered?;
    let area = state.persons[absorbed].paying_area();
    let survivor = state.owner(absorbed);
    let ended = end(state, absorbed, area);
    if state.persons[survivor].paying_area().province() != area.province() {
        return Some(ended);
    }
    state.persons[survivor].change_life(|life| life.uncovered = life.uncovered.or(Some(since)));
    None
}

/// Removes the mark that an area has set.
fn end(state: &mut State, person: PersonNo, area: Area) -> Event {
    state.persons[person].change_life(|life| life.uncovered = None);
    Event::CoverageSet { person: state.current_id(person), area: state.effective_area(area), covered: true }
}
