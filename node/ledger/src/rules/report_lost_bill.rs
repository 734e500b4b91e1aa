//! An institution reports a bill whose aid is in its till, but was lost from the ledger in a restore.

use super::{RuleResult, TransactionType, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Reference;
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Marks a bill as lost, so that no gateway answers its cancellation as if it had been paid in cash (rule
/// `restore-lost-bill`). No money moves, and no rule depends on it: gateways read it through
/// [`crate::query::catch_up`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportLostBill {
    /// The number of the bill.
    pub bill: Reference,
}

impl TransactionType for ReportLostBill {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn level(&self) -> u16 {
        level::RESTORE_CATCH_UP
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &Caller::Institution(institution) = caller else { return Err(Refusal::NotPermitted) };
        ensure(state.institutions.get(institution).is_some(), Refusal::InstitutionUnknown)?;

        // From here on the report must succeed.
        state.lost_bills.set((institution, self.bill), state.now);
        Ok(Events::new())
    }
}
