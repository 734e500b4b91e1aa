//! The suspension of a party is lifted.

use super::suspend::supervises;
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, Party};
use crate::decision::{Event, Refusal};
use crate::id::FileNumber;
use crate::state::{State, Suspension};
use serde::{Deserialize, Serialize};

/// Lifts a suspension. The journal keeps the file number of the decision. A suspension imposed from
/// `level::SUSPENSION_BLOCKS_MONEY` on can be lifted only by the caller who imposed it, or by the national
/// agency (rule `suspension-authority`). If the caller may lift both a person's and the account's suspension,
/// the person's is lifted first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiftSuspension {
    /// The person or institution.
    pub party: Party,
    /// The file number of the decision.
    pub file: FileNumber,
}

impl TransactionType for LiftSuspension {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::National | Caller::Province(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        matches!((caller, self.party), (Caller::Agency(_), Party::Person(_)))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let standing = match self.party {
            Party::Person(person) => state.find_person(person).map_or([None; 2], |person| {
                let suspensions = state.suspensions(&state.persons[person]);
                [suspensions.person, suspensions.account]
            }),
            Party::Institution(code) => {
                [state.institutions.get(code).and_then(|record| record.suspended), None]
            }
        };
        match standing {
            [None, None] => supervises(state, caller, &self.party),
            _ => standing.iter().flatten().any(|suspension| self.may_lift(state, caller, suspension)),
        }
    }

    fn level(&self) -> u16 {
        self.file.level()
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let party = self.party;
        let mut account = None;
        match party {
            Party::Person(person) => {
                let person = state.require_person(person)?;
                let mut suspensions = state.suspensions(&state.persons[person]);
                if suspensions.person.take_if(|suspension| self.may_lift(state, caller, suspension)).is_none()
                {
                    ensure(suspensions.account.take().is_some(), Refusal::NotSuspended)?;
                    account = Some(state.account_area(person));
                }

                // From here on the lifting must succeed.
                state.persons[person].set_suspensions(suspensions);
            }
            Party::Institution(institution) => {
                let institution = state.institutions.find(institution).ok_or(Refusal::InstitutionUnknown)?;
                ensure(state.institutions[institution].suspended.is_some(), Refusal::NotSuspended)?;

                // From here on the lifting must succeed.
                state.institutions[institution].suspended = None;
            }
        }
        done(Event::SuspensionLifted { party, account })
    }
}

impl LiftSuspension {
    fn may_lift(&self, state: &State, caller: &Caller, suspension: &Suspension) -> bool {
        match suspension.by {
            Some(Caller::Agency(area)) => {
                *caller == Caller::National || super::insures_area_or_pool(state, caller, area)
            }
            Some(by) => *caller == by || *caller == Caller::National,
            None => supervises(state, caller, &self.party),
        }
    }
}
