//! A person moves within one province. Everything stays, and the new area pays from then on (rule
//! 5b.8).

use super::resolve::{none_open, sweep};
use super::{RuleResult, Verb, ensure, ensure_none, insured_by, is_agency, release};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Area, Person};
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Moves an insurance to another area of the same province. The account moves too, if it was in the
/// old area. Relations and quotas stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveWithinProvince {
    /// The person.
    pub person: Person,
    /// The new area.
    pub to: Area,
}

impl Verb for MoveWithinProvince {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        insured_by(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &MoveWithinProvince { person: id, to } = self;
        ensure(state.areas.get(to).is_some(), Refusal::AreaUnknown)?;
        let person = state.person(id)?;
        let record = &state.persons[person];
        let from = state.home(person);
        let to = state.area_now(to);
        ensure_none(&[record.not_insured()])?;
        let over = none_open(state, person)?;
        ensure(from != to, Refusal::SameArea)?;
        ensure(from.province() == to.province(), Refusal::OtherProvince)?;

        // From here on the move must succeed.
        let left = record.areas();
        let takes_account = state.keeper(person) == from;
        let mut events = sweep(state, over);
        release::give_all_late(state, person, &mut events);
        let record = &mut state.persons[person];
        record.area = to;
        if let Some(account) = record.account.as_mut().filter(|_| takes_account) {
            account.area = to;
        }
        state.note_move(person, left);
        events.push(Event::PersonMoved { person: id, from, to });
        Ok(events)
    }
}
