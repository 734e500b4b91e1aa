//! The facts about the log that can be read without its lock, which a disk that hangs may hold for ever.

use crate::health::fitness::WorkProgress;
use crate::raft::promises::Promise;
use parking_lot::Mutex;
use platform::SyncCallback;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The end of the log, and its syncs.
#[derive(Debug, Default)]
pub(in crate::raft) struct LogProgress {
    /// The vote and the last entry. It is set before each sync, so it has everything that was acknowledged.
    pub promise: Mutex<Promise>,
    /// The time that it took to make the last vote and its copy durable.
    pub vote_sync_time: Mutex<Duration>,
    syncs_started: AtomicU64,
    syncs_finished: AtomicU64,
}

impl LogProgress {
    /// Counts a sync that begins now. It ends when the returned callback is called.
    pub fn track_sync(self: &Arc<Self>, on_flushed: SyncCallback) -> SyncCallback {
        self.syncs_started.fetch_add(1, Relaxed);
        let progress = self.clone();
        Box::new(move |result| {
            progress.syncs_finished.fetch_add(1, Relaxed);
            on_flushed(result);
        })
    }

    /// The progress of the syncs, for detecting a disk that hangs.
    pub fn sync_progress(&self) -> WorkProgress {
        let finished = self.syncs_finished.load(Relaxed);
        WorkProgress { is_pending: self.syncs_started.load(Relaxed) > finished, finished }
    }
}
