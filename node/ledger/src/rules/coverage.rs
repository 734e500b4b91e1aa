//! The `uncovered` mark of an account, which says that the province's book has not frozen the money of its
//! quotas (rule `outside-coverage`). It applies to one province, so it ends when the account leaves that
//! province. An event reports this, because the province keeps its own copy of the mark.
//!
//! This file defines no transaction type. `SetCoverage` sets the mark. `EnrolPerson`, `ReceiveTransfer` and
//! `ReplaceId` call these functions after moving an account.

use crate::decision::Event;
use crate::id::Area;
use crate::state::{PersonNo, State};

/// Ends the mark if the account is no longer in the province of the area that it has `left`.
pub(super) fn clear_uncovered_after_move(state: &mut State, person: PersonNo, left: Area) -> Option<Event> {
    let record = &state.persons[person];
    if record.life().uncovered.is_none() || record.paying_area().province() == left.province() {
        return None;
    }
    Some(clear_uncovered(state, person, left))
}

/// Moves the mark from an absorbed record to the record that it was joined to, if one province keeps both
/// accounts. Otherwise the mark ends.
pub(super) fn pass_on(state: &mut State, absorbed: PersonNo) -> Option<Event> {
    let since = state.persons[absorbed].life().uncovered?;
    let area = state.persons[absorbed].paying_area();
    let survivor = state.owner(absorbed);
    let ended = clear_uncovered(state, absorbed, area);
    if state.persons[survivor].paying_area().province() != area.province() {
        return Some(ended);
    }
    state.persons[survivor].change_optional_details(|life| life.uncovered = life.uncovered.or(Some(since)));
    None
}

/// Removes the mark that an area has set.
fn clear_uncovered(state: &mut State, person: PersonNo, area: Area) -> Event {
    state.persons[person].change_optional_details(|life| life.uncovered = None);
    Event::CoverageSet { person: state.current_id(person), area: state.effective_area(area), covered: true }
}
