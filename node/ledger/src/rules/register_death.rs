//! The death of a person is registered.

use super::{RuleResult, TransactionType, ensure, is_agency, is_insurer_of, release, transfer};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Events, Refusal, ReleaseCause};
use crate::id::Person;
use crate::level;
use crate::state::{Death, State};
use serde::{Deserialize, Serialize};

/// Registers a death (rule `death-registration`). An open transfer ends in its current state, all relations
/// end, and the account is frozen. The date of death is today, unless [`DateDeath`](super::DateDeath)
/// corrects it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterDeath {
    /// The person.
    pub person: Person,
}

impl TransactionType for RegisterDeath {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person) || super::insurer::may_decide_disputed_death(state, caller)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let person = state.require_person(self.person)?;
        ensure(state.persons[person].status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;

        // From here on the registration must succeed.
        let mut events = Events::new();
        if let Some(case) = state.persons[person].transfer {
            transfer::end(state, case, &mut events);
        }
        release::end_all_relations(state, person, ReleaseCause::Death, &mut events);
        let before = core::mem::replace(&mut state.persons[person].status, InsuranceStatus::Deceased);
        let is_dated = state.rule_level() >= level::DEATH_DATES;
        let death = if is_dated { Some(Death { day: state.now.day(), before }) } else { None };
        state.persons[person].change_optional_details(|life| life.death = death);
        state.persons[person].confirm_enrolment();
        events.push(Event::DeathRegistered { person: self.person });
        Ok(events)
    }
}
