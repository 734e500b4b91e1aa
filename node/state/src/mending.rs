//! The meeting place of those who find damage and those who mend it.
//!
//! Damage that was mended is a *repair*. Damage that a reader has met, and could not mend, is a *doubt*: the scrubber
//! looks there next.

use ledger::Stamp;
use ledger::digest::Digest;
use parking_lot::Mutex;
use platform::clock;
use platform::fault::Fault;
use std::collections::BTreeSet;
use std::sync::OnceLock;

/// The time for which a repair is reported.
const REPORT_PERIOD_MS: u64 = 24 * 3_600_000;

/// The name and the digest of a part.
pub type PartId = (Vec<u8>, Digest);

/// Waits for the stored bytes of a part from another node.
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
    /// The small files that say which of the others count.
    Marks,
}

/// The result of a step of the scrubber.
#[derive(Debug)]
pub enum ScrubStep {
    /// So many bytes were read. More may follow.
    Read(u64),
    /// The piece has been read, or is gone.
    Done,
    /// There is damage that another node can mend: see `StateScrub::supply`.
    NeedsPeer(RepairRequest, Fault),
    /// There is damage that only a new start mends: see `State::stop_for_rebuild`.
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

#[derive(Default)]
pub(crate) struct Repairs {
    pub(crate) fetch_part: OnceLock<FetchPart>,
    /// The number of repairs, and the last one with its time.
    history: Mutex<(u64, Option<(Stamp, String)>)>,
    pub(crate) suspects: Mutex<BTreeSet<ScrubTarget>>,
}

impl Repairs {
    /// Notes that some damage is gone, and how.
    pub(crate) fn record(&self, damage: &Fault, how: &str) {
        let text = format!("{}: {how}", damage.without_hint());
        tracing::warn!("{text}");
        let mut history = self.history.lock();
        *history = (history.0 + 1, Some((clock::now(), text)));
    }

    pub(crate) fn count(&self) -> u64 {
        self.history.lock().0
    }

    /// The last repair, unless it is long ago.
    pub(crate) fn last_repair(&self) -> Option<String> {
        let (at, text) = self.history.lock().1.clone()?;
        (clock::now().0.saturating_sub(at.0) < REPORT_PERIOD_MS).then_some(text)
    }
}
