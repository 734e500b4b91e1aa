//! The progress of a node's start, for its status, its metrics and systemd.

use host::NodeId;
use parking_lot::Mutex;
use proto::{Text, text};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tokio::sync::watch;

/// The names of the phases in the metrics.
pub(crate) const PHASE_NAMES: [&str; 6] =
    ["reading", "indexing", "repairing", "waiting", "snapshot", "replaying"];

/// The step at which a start is.
#[derive(Clone, Debug, Default)]
pub(crate) enum Phase {
    /// The node opens its log and its state, or writes them again.
    #[default]
    Reading,
    Indexing {
        percent: u64,
    },
    FetchingEntries {
        missing: usize,
    },
    /// The node needs a leader, or the answers of these voters, to repair its log.
    AwaitingVoters(Vec<NodeId>),
    /// An entry up to this index was synced, and no voter can read it.
    EntriesLost {
        upto: u64,
    },
    FetchingSnapshot,
    /// The node applies these committed entries again.
    Replaying {
        indexes: RangeInclusive<u64>,
        applied: watch::Receiver<u64>,
    },
}

impl Phase {
    /// One of [`PHASE_NAMES`].
    pub fn name(&self) -> &'static str {
        match self {
            Phase::Reading => "reading",
            Phase::Indexing { .. } => "indexing",
            Phase::FetchingEntries { .. } => "repairing",
            Phase::AwaitingVoters(_) | Phase::EntriesLost { .. } => "waiting",
            Phase::FetchingSnapshot => "snapshot",
            Phase::Replaying { .. } => "replaying",
        }
    }

    /// The finished part of the phase. 0 if its length is not known.
    pub fn percent(&self) -> u64 {
        match self {
            Phase::Indexing { percent } => *percent,
            Phase::Replaying { indexes, applied } => {
                let done = applied.borrow().saturating_sub(*indexes.start());
                (done * 100 / indexes.end().saturating_sub(*indexes.start()).max(1)).min(100)
            }
            _ => 0,
        }
    }

    fn describe(&self) -> Text {
        match self {
            Phase::Reading => "it reads its files".into(),
            Phase::Indexing { percent } => text!("it builds its indexes: {percent} %", percent),
            Phase::FetchingEntries { missing } => {
                text!("it repairs its log, entries missing: {missing}", missing)
            }
            Phase::AwaitingVoters(voters) if voters.is_empty() => {
                "it knows no other voter that could repair its log: see docs/operator/restore.md".into()
            }
            Phase::AwaitingVoters(voters) => {
                let voters = voters.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
                text!("its log is damaged, and it waits for a leader or for these voters: {voters}", voters)
            }
            Phase::EntriesLost { upto } => text!(
                "no voter can read all entries up to {upto}, which may be committed: keep all directories, and see docs/operator/restore.md",
                upto
            ),
            Phase::FetchingSnapshot => "it waits for the snapshot of another node, or receives it".into(),
            Phase::Replaying { .. } => text!("it applies its log: {} %", self.percent()),
        }
    }
}

/// The progress of a start. Clones show the same one.
#[derive(Clone, Debug, Default)]
pub struct StartProgress {
    phase: Arc<Mutex<Phase>>,
    /// The state sets this while it builds its indexes.
    pub(crate) index_percent: watch::Sender<Option<u64>>,
}

impl StartProgress {
    pub(crate) fn enter(&self, phase: Phase) {
        *self.phase.lock() = phase;
    }

    pub(crate) fn phase(&self) -> Phase {
        let percent = *self.index_percent.borrow();
        percent.map_or_else(|| self.phase.lock().clone(), |percent| Phase::Indexing { percent })
    }

    /// Says what the node does now, and how far it is.
    pub fn describe(&self) -> Text {
        self.phase().describe()
    }
}
