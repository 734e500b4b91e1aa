//! The agency marks a person as retired or as working.

use super::set_insurance_status::require_insured;
use super::{RuleResult, TransactionType, done, ensure, is_agency, is_insurer_of};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Marks a person as retired or as working.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRetired {
    /// The person.
    pub person: Person,
    /// True for retired persons.
    pub retired: bool,
}

impl TransactionType for SetRetired {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetRetired { person: id, retired } = self;
        let person = require_insured(state, id)?;
        let record = &state.persons[person];
        ensure(record.retired != retired || record.is_provisional(), Refusal::StatusUnchanged)?;

        // From here on the setting must succeed.
        state.persons[person].confirm_enrolment();
        state.persons[person].retired = retired;
        done(Event::RetiredSet { person: id, retired })
    }
}
