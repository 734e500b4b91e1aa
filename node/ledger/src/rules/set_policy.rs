//! The parameters of the scheme change.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, Policy};
use crate::decision::{Event, Refusal};
use crate::limits::MAX_SETTING_VERSIONS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Sets the parameters from a date on. Versions for later dates stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPolicy {
    /// The parameters apply from this moment, which is not in the past.
    pub effective: Stamp,
    /// All parameters.
    pub policy: Policy,
}

impl TransactionType for SetPolicy {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn level(&self) -> u16 {
        self.policy.rule_level()
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetPolicy { effective, policy } = self;
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        ensure(policy.is_in_range(), Refusal::PolicyOutOfRange)?;
        ensure(state.policies.len() < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;

        // From here on the setting must succeed.
        add_version(&mut state.policies, effective, policy);
        state.refresh_policy();
        done(Event::PolicySet { effective })
    }
}
