//! A province says whether its book covers the quotas of an account.

use super::{RuleResult, TransactionType, done, ensure, is_agency, keeps_account_of};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Reports whether the province's book has frozen enough money for an account's quotas. While it has not, new
/// payments and holds skip these quotas. Nothing else is affected (rule `outside-coverage`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCoverage {
    /// The account's owner.
    pub person: Person,
    /// False stops the quotas, and true lets them pay again.
    pub covered: bool,
}

impl TransactionType for SetCoverage {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_account_of(state, caller, self.person)
    }

    fn level(&self) -> u16 {
        level::UNCOVERED_QUOTAS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetCoverage { person: id, covered } = self;
        let person = state.require_person(id)?;
        let record = &state.persons[person];
        let was_covered = record.life().uncovered.is_none();
        ensure(covered != was_covered, Refusal::StatusUnchanged)?;
        ensure(record.account.is_some(), Refusal::AccountMissing)?;
        ensure(state.is_externally_held(person), Refusal::AccountInside)?;

        // From here on the setting must succeed.
        let uncovered = (!covered).then_some(state.position);
        state.persons[person].change_optional_details(|life| life.uncovered = uncovered);
        done(Event::CoverageSet { person: id, area: state.account_area(person), covered })
    }
}
