//! Records the cluster's access restrictions (rule `request-restrictions`).
//!
//! No rule reads them. They are in the ledger to be ordered in the log and included in every backup.

use super::{RuleResult, TransactionType};
use crate::command::Caller;
use crate::decision::Events;
use crate::level;
use crate::state::State;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Replaces the restrictions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRestrictions {
    /// The log index from which transactions need sender signatures.
    pub seals_from: Option<u64>,
    /// The ids of the nodes that were removed.
    pub removed_nodes: Vec<u64>,
    /// The revocation lists in DER, one after the other.
    pub revocation_lists: Vec<u8>,
}

impl TransactionType for SetRestrictions {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Node
    }

    fn level(&self) -> u16 {
        level::ACCESS_RESTRICTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let record = state.restrictions.get_or_default(());
        if record.seals_from != self.seals_from {
            record.seals_from = self.seals_from;
            record.seals_set_in = state.position.index;
        }
        if record.revocation_lists != self.revocation_lists {
            record.revocation_lists.clone_from(&self.revocation_lists);
            record.lists_set_at = state.now;
        }
        record.removed_nodes.clone_from(&self.removed_nodes);
        Ok(Events::new())
    }
}
