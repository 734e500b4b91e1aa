//! The national agency records which pseudonymisation keys are in use.

use super::{RuleResult, TransactionType, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::KeyFingerprint;
use crate::level;
use crate::state::State;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Replaces the fingerprints of the keys. No rule reads them: programs that hold a key compare it with them
/// (rule `person-key`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPersonKeys {
    /// One fingerprint, or two while the key is changed.
    pub fingerprints: Vec<KeyFingerprint>,
}

impl TransactionType for SetPersonKeys {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn level(&self) -> u16 {
        level::PERSON_KEYS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        ensure(matches!(self.fingerprints.len(), 1 | 2), Refusal::PolicyOutOfRange)?;

        // From here on the setting must succeed.
        state.person_keys.set((), self.fingerprints.clone());
        Ok(Events::new())
    }
}
