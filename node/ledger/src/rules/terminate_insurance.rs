//! An insurance is terminated.

use super::set_insurance_status::require_insured;
use super::{RuleResult, TransactionType, ensure, is_agency, is_insurer_of, release};
use crate::command::{Caller, InsuranceStatus, Termination};
use crate::decision::{Event, Events, Refusal, ReleaseCause};
use crate::id::Person;
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Terminates an insurance, and all relations with it. Held money does not prevent this, and
/// returns when its holds end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TerminateInsurance {
    /// The person.
    pub person: Person,
    /// The reason.
    pub reason: Termination,
}

impl TransactionType for TerminateInsurance {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let person = require_insured(state, self.person)?;
        if state.rule_level() >= level::FREEZE_BLOCKS_TERMINATION {
            ensure(state.persons[person].status != InsuranceStatus::Frozen, Refusal::AccountFrozen)?;
        }

        // From here on the termination must succeed.
        let mut events = Events::new();
        release::end_all_relations(state, person, ReleaseCause::Termination, &mut events);
        state.persons[person].status = InsuranceStatus::Terminated;
        let reason = if state.rule_level() >= level::TERMINATION_REASONS { Some(self.reason) } else { None };
        state.persons[person].change_optional_details(|life| life.termination = reason);
        state.persons[person].confirm_enrolment();
        events.push(Event::InsuranceTerminated { person: self.person });
        Ok(events)
    }
}
