//! The new agency accepts a transfer.

use super::{RuleResult, TransactionType, calendar, done, insures_area_or_pool, is_agency, transfer};
use crate::command::Caller;
use crate::decision::Event;
use crate::id::CaseId;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// The new agency accepts the transfer. The deadlines count working days from the next day on (rule
/// `transfer-deadlines`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for AcceptTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| insures_area_or_pool(state, caller, case.to))
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Applied])?;

        // From here on the acceptance must succeed.
        let now = state.now;
        let today = state.now.day();
        let source_due = calendar::working_day_after(state, today, state.policy.source_days);
        let due = calendar::working_day_after(state, today, state.policy.transfer_days);
        transfer::change(state, case, |record| {
            record.state = CaseState::Accepted;
            record.accepted = Some(now);
            record.source_due = Some(source_due);
            record.due = Some(due);
        });
        done(Event::TransferAccepted { case: self.case, source_due, due })
    }
}
