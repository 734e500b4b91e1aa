//! A transfer to another province is completed.

use super::{RuleResult, TransactionType, insures_area_or_pool, is_agency, transfer};
use crate::command::Caller;
use crate::decision::Events;
use crate::id::CaseId;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// The new agency opens the account again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompleteTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for CompleteTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| insures_area_or_pool(state, caller, case.to))
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Received])?;
        let mut events = Events::new();
        transfer::end(state, case, &mut events);
        Ok(events)
    }
}
