//! The progress of the scrubber, and the damage that it could not mend yet.

use ledger::Stamp;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Files of a node that are scrubbed together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ScrubTarget {
    /// Some of the state.
    State(state::ScrubTarget),
    /// One of the Raft log.
    Log(PathBuf),
    /// The tree of hashes, with the node's key and its last signed head.
    Tree,
    /// `VERSION`, `VOTE` and `MEMBERS_FILE`.
    Identity,
}

/// The state of the scrubber.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScrubStatus {
    /// The bytes of this round that were read, and all of them.
    pub round: (u64, u64),
    /// The end of the last whole round.
    pub finished: Option<Stamp>,
    /// The bytes that were read since the start.
    pub bytes_read: u64,
    /// Damage that is still there.
    pub damage: BTreeMap<ScrubTarget, String>,
}

impl ScrubStatus {
    /// The part of this round that is done, or of the last one.
    pub fn percent(&self) -> u32 {
        (self.round.0.saturating_mul(100) / self.round.1.max(1)).min(100) as u32
    }
}
