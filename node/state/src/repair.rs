//! Peer repair and scrubbing: the types that readers, the scrubber and the repairing code share.
//!
//! | job | file |
//! |---|---|
//! | fetch a damaged part from a peer, and write it in place | `store/parts/repair.rs` |
//! | repair the records, heads and MARK of the journal | `journal/segment/repair.rs` |
//! | read all files to find damage early | `repair/scrub.rs` |
//! | get a snapshot for a state that cannot be opened | `recovery/salvage.rs` |
//!
//! Files in which a reader has met damage that it could not repair are *suspect*. The scrubber reads them
//! next.

pub(crate) mod scrub;

use host::clock;
use host::fault::Fault;
use ledger::Stamp;
use ledger::digest::Digest;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::OnceLock;

/// The time for which a repair is reported.
const REPORT_PERIOD_MS: u64 = 24 * 3_600_000;

/// The name and the digest of a part.
pub type PartId = (Vec<u8>, Digest);

/// Fetches the stored bytes of a part from another node. It blocks its thread.
type FetchPart = Box<dyn Fn(&PartId) -> Option<Vec<u8>> + Send + Sync>;

/// Some files of a state that are scrubbed together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScrubTarget {
    /// The pages and parts of the last checkpoint.
    Checkpoint,
    /// The snapshot with this id.
    Snapshot(String),
    /// The keys of the indexes.
    Keys,
    /// The segment of the journal that begins at this index.
    Journal(u64),
    /// The backfill file of the journal that begins at this index.
    Backfill(u64),
    /// The small files that list which other files are valid: `CURRENT`, `MARK` and the list of runs.
    Marks,
}

/// The result of a step of the scrubber.
#[derive(Debug)]
pub enum ScrubStep {
    /// This number of bytes was read. More may follow.
    Read(u64),
    /// The target has been read, or is gone.
    Done,
    /// There is damage that another node can repair: see `StateScrub::repair_with`.
    NeedsPeer(RepairRequest, Fault),
    /// There is damage that only a restart repairs: see `State::stop_for_rebuild`.
    NeedsRestart(Fault),
}

/// The bytes that are needed from another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepairRequest {
    /// A part, as it is stored.
    Part(PartId),
    /// The records of the journal from this index on, as they are stored.
    JournalRecords(u64),
}

/// The repairs of a running state, and the damage that still waits for one.
#[derive(Default)]
pub(crate) struct Repairs {
    /// It is set once the node can reach its peers.
    pub(crate) fetch_part: OnceLock<FetchPart>,
    history: Mutex<RepairHistory>,
    /// The files that the scrubber must read next.
    pub(crate) suspects: Mutex<BTreeSet<ScrubTarget>>,
}

#[derive(Default)]
struct RepairHistory {
    count: u64,
    last: Option<Repair>,
}

#[derive(Clone)]
struct Repair {
    time: Stamp,
    message: String,
}

impl Repairs {
    /// Logs and counts a repair.
    pub(crate) fn record(&self, damage: &Fault, how: &str) {
        let message = format!("{}: {how}", damage.without_hint());
        tracing::warn!("{message}");
        let mut history = self.history.lock();
        history.count += 1;
        history.last = Some(Repair { time: clock::now(), message });
    }

    /// The number of repairs since the state was opened.
    pub(crate) fn count(&self) -> u64 {
        self.history.lock().count
    }

    /// The message of the last repair, unless it was long ago.
    pub(crate) fn last_repair(&self) -> Option<String> {
        let last = self.history.lock().last.clone()?;
        let age_ms = clock::now().0.saturating_sub(last.time.0);
        if age_ms < REPORT_PERIOD_MS { Some(last.message) } else { None }
    }
}
