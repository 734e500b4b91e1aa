//! Money that was held is given back.

use super::hold::{require_open, resolve};
use super::{RuleResult, TransactionType, owns_hold_or_payment};
use crate::command::Caller;
use crate::id::HoldId;
use crate::money::Fen;
use crate::state::{HoldState, State};
use serde::{Deserialize, Serialize};

/// Releases money that was held.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoidSpend {
    /// The hold.
    pub hold: HoldId,
}

impl TransactionType for VoidSpend {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        owns_hold_or_payment(state, caller, self.hold.0)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let hold = require_open(state, self.hold)?;

        // From here on the voiding must succeed.
        Ok(resolve(state, hold, Fen::ZERO, HoldState::Voided).released.into_iter().collect())
    }
}
