//! The suspension of a party is lifted.

use super::suspend::supervises;
use super::{RuleResult, Verb, done, ensure};
use crate::command::{Caller, Party};
use crate::decision::{Event, Refusal};
use crate::id::FileNumber;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Lifts a suspension. The journal keeps the file number of the decision. One that was imposed from
/// `level::SUSPENSION_BLOCKS_MONEY` on is lifted only by the caller who imposed it, or by the nation
/// (rule `suspension-authority`).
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

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        matches!((caller, self.party), (Caller::Agency(_), Party::Person(_)))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let suspension = match self.party {
            Party::Person(person) => {
                state.find_person(person).and_then(|person| state.persons[person].suspended.as_deref())
            }
            Party::Institution(code) => {
                state.institutions.get(code).and_then(|record| record.suspended.as_ref())
            }
        };
        match suspension.and_then(|suspension| suspension.by) {
            Some(Caller::Agency(area)) => {
                *caller == Caller::National || super::insures_now(state, caller, area)
            }
            Some(by) => *caller == by || *caller == Caller::National,
            None => supervises(state, caller, &self.party),
        }
    }

    fn level(&self) -> u16 {
        self.file.level()
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let party = self.party;
        match party {
            Party::Person(person) => {
                let person = state.require_person(person)?;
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
