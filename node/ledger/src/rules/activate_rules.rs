//! A newer rule level is put into force, once the programs of all nodes know it.
//!
//! A new program decides by the old rules at first. After the last node has been upgraded, this transaction
//! changes the rules at the same log index on all nodes. [`crate::level`] lists what each level brings.

use super::{RuleResult, TransactionType, done};
use crate::command::Caller;
use crate::decision::Event;
use crate::level;
use crate::state::{Activation, State};
use serde::{Deserialize, Serialize};

/// Puts a rule level into force. This has no effect if it is in force already, or a higher one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActivateRules {
    /// The level. A program that does not know it cannot go on.
    pub level: u16,
}

impl TransactionType for ActivateRules {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        if self.level > state.rule_level() && self.level >= level::ACTIVATIONS {
            state.activations.set(self.level, Activation { index: state.position.index, at: state.now });
        }
        let ledger = state.ledger_mut();
        ledger.rule_level = ledger.rule_level.max(self.level);
        done(Event::RulesActivated { level: ledger.rule_level })
    }
}
