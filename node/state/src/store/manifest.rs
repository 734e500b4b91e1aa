//! The manifest, which identifies a checkpoint. Both the stored parts and the index keys refer to it.

use crate::Applied;
use ledger::digest::Digest;
use serde::{Deserialize, Serialize};

/// The log position of the parts in a store, and their digest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) applied: Applied,
    /// The sum of the digests of all parts.
    pub(crate) digest: Digest,
    /// The number of the newest file.
    pub(crate) file: u64,
}
