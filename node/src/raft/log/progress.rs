//! The log's status that can be read without its lock, which may be held for ever if the disk hangs.

use crate::health::fitness::WorkProgress;
use crate::raft::promises::Promise;
use crate::raft::types::VoteBytes;
use host::SyncCallback;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The number of the last syncs whose median is the usual sync time.
const RECENT_SYNCS: usize = 5;
/// The idle time after which the recorded sync times are stale.
const MAX_SAMPLE_AGE: Duration = Duration::from_secs(60);

/// The log's end, and statistics about its syncs.
#[derive(Debug, Default)]
pub(in crate::raft) struct LogProgress {
    /// The vote and the last entry. It is set before each sync, so it has everything that was acknowledged.
    pub promise: Mutex<Promise>,
    /// The time that it took to make the last vote and its copy durable.
    pub vote_sync_time: Mutex<Duration>,
    /// The vote that is being made durable. openraft does nothing else meanwhile.
    pub unsynced_vote: watch::Sender<Option<VoteBytes>>,
    syncs: watch::Sender<Syncs>,
}

/// The syncs of the log, which the disk makes one after another.
#[derive(Debug, Default)]
struct Syncs {
    started: u64,
    finished: u64,
    /// The moment at which the present sync began, or else the last one ended.
    changed_at: Option<Instant>,
    /// The durations of the last syncs, the newest first.
    recent: [Duration; RECENT_SYNCS],
}

impl Syncs {
    fn is_pending(&self) -> bool {
        self.started > self.finished
    }

    fn start(&mut self) {
        if !self.is_pending() {
            self.changed_at = Some(Instant::now());
        }
        self.started += 1;
    }

    fn finish(&mut self) {
        self.finished += 1;
        self.recent.rotate_right(1);
        self.recent[0] = self.unchanged_for();
        self.changed_at = Some(Instant::now());
    }

    fn unchanged_for(&self) -> Duration {
        self.changed_at.map_or(Duration::MAX, |at| at.elapsed())
    }
}

impl LogProgress {
    /// Counts a sync that begins now. It ends when the returned callback is called.
    pub fn track_sync(self: &Arc<Self>, on_flushed: SyncCallback) -> SyncCallback {
        self.syncs.send_modify(Syncs::start);
        let progress = self.clone();
        Box::new(move |result| {
            progress.syncs.send_modify(Syncs::finish);
            on_flushed(result);
        })
    }

    /// The progress of the syncs, for detecting a disk that hangs.
    pub fn sync_progress(&self) -> WorkProgress {
        let syncs = self.syncs.borrow();
        WorkProgress { is_pending: syncs.is_pending(), finished: syncs.finished }
    }

    /// The duration of the last sync, or of the present one if that is longer already.
    pub fn sync_time(&self) -> Duration {
        let syncs = self.syncs.borrow();
        let present = if syncs.is_pending() { syncs.unchanged_for() } else { Duration::ZERO };
        present.max(syncs.recent[0])
    }

    /// The median of the last syncs, which a single stall does not change. Zero if there was none lately.
    pub fn usual_sync_time(&self) -> Duration {
        let syncs = self.syncs.borrow();
        if syncs.unchanged_for() > MAX_SAMPLE_AGE {
            return Duration::ZERO;
        }
        let mut recent = syncs.recent;
        recent.sort_unstable();
        recent[RECENT_SYNCS / 2]
    }

    /// The time since the present sync began, or else since the last one ended.
    pub fn unchanged_for(&self) -> Duration {
        self.syncs.borrow().unchanged_for()
    }

    /// Returns when no sync is pending.
    pub async fn wait_until_synced(&self) {
        // The sender is in `self`, so the channel stays open.
        self.syncs.subscribe().wait_for(|syncs| !syncs.is_pending()).await.ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn the_sync_time_leaves_out_the_wait_behind_other_syncs() {
        let progress = Arc::new(LogProgress::default());
        let queued = [(); 3].map(|()| progress.track_sync(Box::new(drop)));
        for finish in queued {
            assert_eq!(progress.usual_sync_time(), Duration::ZERO, "one or two slow syncs are not usual");
            advance(SECOND).await;
            assert_eq!(progress.sync_time(), SECOND);
            finish(Ok(()));
        }
        assert_eq!(progress.usual_sync_time(), SECOND);
        advance(MAX_SAMPLE_AGE + SECOND).await;
        assert_eq!(progress.usual_sync_time(), Duration::ZERO);
    }
}
