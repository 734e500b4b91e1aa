//! A transfer to another province is abandoned.

use super::{RuleResult, TransactionType, caller_is_person, is_agency, transfer};
use crate::command::Caller;
use crate::decision::Events;
use crate::id::CaseId;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// Abandons a transfer before the balance was sent. The insurance stays stopped in the old area.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbandonTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for AbandonTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_)) || is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| {
            let person = state.current_id(case.person);
            transfer::is_on_either_side(state, caller, case) || caller_is_person(state, caller, person)
        })
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Applied, CaseState::Accepted])?;
        let mut events = Events::new();
        transfer::end(state, case, &mut events);
        Ok(events)
    }
}
