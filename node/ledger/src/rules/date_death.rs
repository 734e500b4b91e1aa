//! The day of a death is set.

use super::{RuleResult, TransactionType, done, ensure, is_agency, is_insurer_of};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::stamp::Day;
use crate::state::{Death, State};
use serde::{Deserialize, Serialize};

/// Corrects the day of a death that [`RegisterDeath`](super::RegisterDeath) has registered. The last bills
/// are those of treatment up to that day (rule `death-last-bills`). Payments that were made since then stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DateDeath {
    /// The person.
    pub person: Person,
    /// The day on which the person died.
    pub day: Day,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for DateDeath {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person) || super::insurer::may_decide_disputed_death(state, caller)
    }

    fn level(&self) -> u16 {
        level::DEATH_DATES
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &DateDeath { person: id, day, file } = self;
        ensure(day <= state.now.day(), Refusal::DateInFuture)?;
        let person = state.require_person(id)?;
        ensure(state.persons[person].status == InsuranceStatus::Deceased, Refusal::NotDeceased)?;

        // From here on it must succeed.
        let record = &mut state.persons[person];
        let before = record.status_before_death();
        record.change_optional_details(|life| life.death = Some(Death { day, before }));
        done(Event::DeathDated { person: id, day, file })
    }
}
