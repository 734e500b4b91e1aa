//! An id that was wrong is freed for its true owner.

use super::replace_id::may_change_id;
use super::{ReplaceId, RuleResult, TransactionType, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::limits::MAX_ID_CHANGES;
use crate::state::{LostId, State};
use serde::{Deserialize, Serialize};

/// Takes a wrongly assigned id away from the person who has it. All records stay with that person, and
/// somebody else can be enrolled under the id (rule `correction-wrong-id`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreeId {
    /// The wrong id.
    pub id: Person,
    /// The person's id from now on, as in [`ReplaceId`]. It is required if the wrong id is the current one.
    pub new_id: Option<Person>,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for FreeId {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller) || *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        may_change_id(state, caller, self.id)
    }

    fn level(&self) -> u16 {
        level::ID_CORRECTIONS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &FreeId { id, new_id, file } = self;
        let current = state.current_id(state.require_person(id)?);
        let new_id = new_id.unwrap_or(current);
        let holders = state.aliases.get(id).and_then(|alias| alias.holders.as_ref());
        ensure(holders.is_none_or(|holders| holders.len() < MAX_ID_CHANGES), Refusal::IdsFull)?;
        ensure(new_id != id, Refusal::IdInUse)?;

        // The replacement may refuse, but only before its first change.
        let mut events = if new_id == current {
            Events::new()
        } else {
            ReplaceId { person: id, new_id, file }.decide(state, caller)?
        };

        // From here on the change must succeed.
        let person = state.find_person(new_id).expect("the new id leads to the person");
        for event in &mut events {
            event.map_persons(|named| if named == id { new_id } else { named });
        }
        state.unassign_id(id);
        let lost = LostId { position: state.position, id, join_undone: false };
        state.persons[person].change_id_history(|history| history.lost.push(lost));
        state.corrected_persons.add(person);
        // A `CoverageSet` event is only a consequence, so it stays last.
        let place = events.iter().take_while(|event| !matches!(event, Event::CoverageSet { .. })).count();
        events.insert(place, Event::IdFreed { person: new_id, id, file });
        Ok(events)
    }
}
