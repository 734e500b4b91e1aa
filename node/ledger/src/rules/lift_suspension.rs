//! The suspension of a party is lifted.

use super::suspend::supervises;
use super::{RuleResult, Verb, done, ensure};
use crate::command::{Caller, Party};
use crate::decision::{Event, Refusal};
use crate::id::FileNumber;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Lifts a suspension. The journal keeps the file number of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiftSuspension {
    /// The person or institution.
    pub party: Party,
    /// The file number of the decision.
    pub file: FileNumber,
}

impl Verb for LiftSuspension {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::National | Caller::Province(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        supervises(state, caller, &self.party)
    }

    fn level(&self) -> u16 {
        self.file.level()
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let party = self.party;
        match party {
            Party::Person(person) => {
                let person = state.person(person)?;
                ensure(state.persons[person].suspended.is_some(), Refusal::NotSuspended)?;

                // From here on the lifting must succeed.
                state.persons[person].suspended = None;
            }
            Party::Institution(institution) => {
                let institution = state.institutions.find(institution).ok_or(Refusal::InstitutionUnknown)?;
                ensure(state.institutions[institution].suspended.is_some(), Refusal::NotSuspended)?;

                // From here on the lifting must succeed.
                state.institutions[institution].suspended = None;
            }
        }
        done(Event::SuspensionLifted { party })
    }
}
