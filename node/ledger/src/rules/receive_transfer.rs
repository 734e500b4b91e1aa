//! The new agency has received the balance of a transfer.

use super::{RuleResult, TransactionType, coverage, insures_area_or_pool, is_agency, transfer};
use crate::command::Caller;
use crate::decision::Event;
use crate::id::CaseId;
use crate::money::Fen;
use crate::state::{CaseState, State};
use serde::{Deserialize, Serialize};

/// Books the balance in the new area, which keeps the account from now on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiveTransfer {
    /// The case.
    pub case: CaseId,
}

impl TransactionType for ReceiveTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        transfer::may_handle(state, self.case, |case| insures_area_or_pool(state, caller, case.to))
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let case = transfer::require_in_state(state, self.case, &[CaseState::Sent])?;

        // From here on the transaction must succeed.
        let record = &state.cases[case];
        let person = record.person;
        let to = record.to;
        let amount = record.balance;
        let owner = &mut state.persons[person];
        let previous_areas = owner.areas();
        owner.area = to;
        let account = owner.account_mut();
        account.area = to;
        account.restore(amount);
        state.record_move(person, previous_areas);
        transfer::change(state, case, |record| {
            record.state = CaseState::Received;
            record.balance = Fen::ZERO;
        });
        let covered = coverage::clear_uncovered_after_move(state, person, previous_areas.account);
        Ok([Event::TransferReceived { case: self.case, amount }].into_iter().chain(covered).collect())
    }
}
