//! The old agency sends the balance of a transfer.

use super::{
    RuleResult, TransactionType, booking, ensure, ensure_money_may_leave, insures_area_or_pool, is_agency,
    retention, transfer,
};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::CaseId;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// The old agency sends the balance. No part of it may still be frozen. A province with externally held
/// accounts sends no money through the ledger (rule `outside-leaving`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SendTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for SendTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| insures_area_or_pool(state, caller, case.from))
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Accepted])?;
        let person = state.cases[case].person;
        ensure(state.persons[person].releasing.is_none(), Refusal::ReleaseUnderWay)?;
        ensure(!state.lacks_account_keeping(state.cases[case].to.province()), Refusal::KeepingNotChosen)?;
        ensure_money_may_leave(state, person)?;
        retention::ensure_none_retained(state, person)?;

        // From here on the sending must succeed.
        let left_behind = booking::return_to_province(state, person);
        let account = state.persons[person].account_mut();
        let amount = account.take_all();
        debug_assert!(account.is_empty(), "nothing is frozen or held once the relations are released");
        transfer::change(state, case, |record| {
            record.state = CaseState::Sent;
            record.balance = amount;
        });
        Ok(left_behind.into_iter().chain([Event::TransferSent { case: self.case, amount }]).collect())
    }
}
