//! Puts a newer level of the rules into force, once the programs of all nodes know it.
//!
//! All nodes must decide alike, but they are upgraded one after the other. So a new program works by the
//! old rules at first. When the last node has it, this verb changes the rules at one log index on all nodes.
//! A rule that differs between levels asks for the one in force:
//!
//! ```text
//! let most = if state.rule_level() < 2 { 16 } else { 32 };
//! ```

use super::{RuleResult, Verb, done};
use crate::command::Caller;
use crate::decision::Event;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Puts a level of the rules into force. This has no effect if it is in force already, or a higher one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActivateRules {
    /// The level. A program that does not know it cannot go on.
    pub level: u16,
}

impl ActivateRules {
    /// The highest level that this program knows. It is raised by the first change of a rule after a release.
    pub const KNOWN: u16 = 5;
}

impl Verb for ActivateRules {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let ledger = state.ledger_mut();
        ledger.rule_level = ledger.rule_level.max(self.level);
        done(Event::RulesActivated { level: ledger.rule_level })
    }
}
