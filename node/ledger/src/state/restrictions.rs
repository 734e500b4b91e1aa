//! The cluster's access restrictions, which apply in addition to the rules.

use crate::stamp::Stamp;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The restrictions, as the leader has last recorded them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestrictionsRecord {
    /// The log index from which transactions need sender signatures.
    pub seals_from: Option<u64>,
    /// The log index at which `seals_from` last changed.
    pub seals_set_in: u64,
    /// The ids of the nodes that were removed.
    pub removed_nodes: Vec<u64>,
    /// The revocation lists in DER, one after the other.
    pub revocation_lists: Vec<u8>,
    /// The time at which the revocation lists last changed.
    pub lists_set_at: Stamp,
}
