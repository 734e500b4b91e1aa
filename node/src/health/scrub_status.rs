//! The progress of the scrubber, and the damage that it could not repair yet.

use ledger::Stamp;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Files of a node that are scrubbed together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ScrubTarget {
    /// Files of the state.
    State(state::ScrubTarget),
    /// One file of the Raft log.
    Log(PathBuf),
    /// The Merkle tree, with the node's key and its last signed head.
    Tree,
    /// `VERSION`, `VOTE` and `MEMBERS`.
    Identity,
}

/// The state of the scrubber.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScrubStatus {
    /// The bytes of this round that have been read.
    pub round_bytes_read: u64,
    /// All bytes of this round.
    pub round_bytes: u64,
    /// The end of the last whole round.
    pub finished: Option<Stamp>,
    /// The bytes that were read since the start.
    pub bytes_read: u64,
    /// Damage that is still there.
    pub damage: BTreeMap<ScrubTarget, String>,
}

impl ScrubStatus {
    /// Records how much of a round has been read.
    pub fn set_round_progress(&mut self, bytes_read: u64, bytes: u64) {
        self.round_bytes_read = bytes_read;
        self.round_bytes = bytes;
    }

    /// The percentage of this round that is done, or of the last one.
    pub fn percent(&self) -> u32 {
        (self.round_bytes_read.saturating_mul(100) / self.round_bytes.max(1)).min(100) as u32
    }
}
