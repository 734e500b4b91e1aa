//! What the cluster refuses, beside the rules.

use crate::stamp::Stamp;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The restrictions, as the leader has last recorded them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestrictionsRecord {
    /// The log index from which transactions need seals.
    pub seals_from: Option<u64>,
    /// The log index at which that has last changed.
    pub seals_set_in: u64,
    /// The ids of the nodes that were removed.
    pub removed_nodes: Vec<u64>,
    /// The revocation lists in DER, one after the other.
    pub revocation_lists: Vec<u8>,
    /// The time at which they have last changed.
    pub lists_set_at: Stamp,
}
