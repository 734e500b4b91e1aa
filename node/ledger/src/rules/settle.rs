//! A personal share is paid (结算).

use super::{RuleResult, TransactionType, done, pay};
use crate::command::{Caller, Spend};
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The beneficiary pays a personal share at an institution. The own account pays first, then the
/// quotas in the beneficiary's order, then cash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settle(pub Spend);

impl TransactionType for Settle {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Institution(self.0.institution)
    }

    fn level(&self) -> u16 {
        self.0.invoice.as_ref().map_or(level::GENESIS, |invoice| invoice.level())
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let bill = pay::check_spend(state, &self.0)?;
        let plan = pay::plan(state, &bill)?;

        // From here on the settlement must succeed.
        done(pay::pay(state, bill, plan))
    }
}
