//! The facts about the log that can be read without its lock. A disk that hangs may hold that for ever.

use super::promises::Promise;
use parking_lot::Mutex;
use platform::Synced;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The end of the log, and its syncs.
#[derive(Debug, Default)]
pub(super) struct LogProgress {
    /// The vote and the last entry. It is set before each sync, so it has everything that was acknowledged.
    pub promise: Mutex<Promise>,
    /// The time that it took to make the last vote and its copy durable.
    pub vote_sync_time: Mutex<Duration>,
    begun: AtomicU64,
    ended: AtomicU64,
}

impl LogProgress {
    /// Counts a sync that begins now. It ends when the returned callback is called.
    pub fn begin(self: &Arc<Self>, on_flushed: Synced) -> Synced {
        self.begun.fetch_add(1, Relaxed);
        let progress = self.clone();
        Box::new(move |result| {
            progress.ended.fetch_add(1, Relaxed);
            on_flushed(result);
        })
    }

    /// True while a sync is under way, and the number of those that have ended.
    pub fn syncs(&self) -> (bool, u64) {
        let ended = self.ended.load(Relaxed);
        (self.begun.load(Relaxed) > ended, ended)
    }
}
