//! A party is suspended.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, Party, SuspensionReason};
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::state::{State, Suspension};
use serde::{Deserialize, Serialize};

/// Suspends a person or an institution, who can spend and offer nothing new. Refunds and releases stay
/// possible. From `level::SUSPENSION_BLOCKS_MONEY` on, no money leaves for the party either (rules
/// `suspension-person` and `suspension-institution`). An agency that keeps a person's account without
/// insuring the person suspends only the account (rule `suspension-account`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspend {
    /// The person or institution.
    pub party: Party,
    /// The reason.
    pub reason: SuspensionReason,
    /// The file number of the decision.
    pub file: FileNumber,
}

impl TransactionType for Suspend {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::National | Caller::Province(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        matches!((caller, self.party), (Caller::Agency(_), Party::Person(_)))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        supervises(state, caller, &self.party)
    }

    fn level(&self) -> u16 {
        self.file.level()
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &Suspend { party, reason, file } = self;
        let by = if state.rule_level() >= level::SUSPENSION_BLOCKS_MONEY { Some(*caller) } else { None };
        let suspension = Suspension { reason, file, since: state.now, by };
        let mut account = None;
        match party {
            Party::Person(id) => {
                let person = state.require_person(id)?;
                let is_stop = state.rule_level() >= level::KEEPER_STOPS_ACCOUNT
                    && keeps_account_only(state, caller, id);
                let mut suspensions = state.suspensions(&state.persons[person]);
                let slot = if is_stop { &mut suspensions.account } else { &mut suspensions.person };
                ensure(slot.replace(suspension).is_none(), Refusal::AlreadySuspended)?;

                // From here on the suspension must succeed.
                state.persons[person].set_suspensions(suspensions);
                account = is_stop.then(|| state.account_area(person));
            }
            Party::Institution(institution) => {
                let institution = state.institutions.find(institution).ok_or(Refusal::InstitutionUnknown)?;
                ensure(state.institutions[institution].suspended.is_none(), Refusal::AlreadySuspended)?;

                // From here on the suspension must succeed.
                state.institutions[institution].suspended = Some(suspension);
            }
        }
        done(Event::Suspended { party, account })
    }
}

/// The national agency may suspend anybody, and a province those insured or designated in it. So may an
/// office that only keeps a person's account, having no other way to stop it (rule `rights-keeper`).
pub(super) fn supervises(state: &State, caller: &Caller, party: &Party) -> bool {
    if let Party::Person(person) = *party
        && state.rule_level() >= level::ONLY_KEEPERS_GIVE
        && keeps_account_only(state, caller, person)
    {
        return true;
    }
    let area = match *party {
        Party::Person(person) => state.find_person(person).map(|person| state.home_area(person)),
        Party::Institution(institution) => state.institutions.get(institution).map(|record| record.area),
    };
    *caller == Caller::National || area.is_some_and(|area| *caller == Caller::Province(area.province()))
}

fn keeps_account_only(state: &State, caller: &Caller, person: Person) -> bool {
    super::keeps_account_of(state, caller, person) && !super::is_insurer_of(state, caller, person)
}
