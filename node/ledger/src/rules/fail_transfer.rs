//! A transfer to another province has failed.

use super::{RuleResult, TransactionType, is_agency, transfer};
use crate::command::Caller;
use crate::decision::Events;
use crate::id::CaseId;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// Ends a transfer that failed after the balance was sent. The balance returns to the old area.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for FailTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| transfer::is_on_either_side(state, caller, case))
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Sent])?;
        let mut events = Events::new();
        transfer::end(state, case, &mut events);
        Ok(events)
    }
}
