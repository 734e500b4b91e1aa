//! A death that was registered by mistake is revoked.

use super::{RuleResult, TransactionType, done, ensure, is_insurer_of};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The province revokes a false death. The person is insured as before, with what is in the account.
/// Relations and a transfer stay ended (rule `correction-death`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokeDeath {
    /// The person.
    pub person: Person,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for RevokeDeath {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Province(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person)
    }

    fn level(&self) -> u16 {
        level::DEATH_DATES
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RevokeDeath { person: id, file } = self;
        let person = state.require_person(id)?;
        ensure(state.persons[person].status == InsuranceStatus::Deceased, Refusal::NotDeceased)?;

        // From here on it must succeed.
        let record = &mut state.persons[person];
        record.status = record.status_before_death();
        record.change_optional_details(|life| life.death = None);
        done(Event::DeathRevoked { person: id, status: record.status, file })
    }
}
