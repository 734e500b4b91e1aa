//! Group commit: on a slow disk, all entries that arrive during a sync share the next one.
//!
//! raft-log gives each append a sync of its own, which is quickest on a healthy disk. On a slow disk, an
//! entry would wait for the syncs of all entries before it. With group commit, it waits only for the current
//! sync and for its own.

use super::progress::LogProgress;
use super::{LogGuard, StoredTypes, promise_of, write};
use host::DiskLock;
use host::SyncCallback;
use parking_lot::Mutex;
use raft_log::RaftLog;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fmt, io, mem};

/// The sync time from which entries share their syncs.
const MIN_SYNC_TIME: Duration = Duration::from_millis(50);
/// The pause between two shared syncs is the sync time divided by this. Clients that got their answers after
/// the first sync send their next transactions in this pause. Otherwise, they would just miss each sync, and
/// wait twice as long.
const PAUSE_DIVISOR: u32 = 10;
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// The appends that wait for a shared sync.
pub(super) struct GroupCommit {
    /// Weak, so that the task that waits for the sync does not keep the log open.
    log: Weak<DiskLock<RaftLog<StoredTypes>>>,
    folder: Arc<Path>,
    progress: Arc<LogProgress>,
    waiting: Mutex<Vec<SyncCallback>>,
}

impl GroupCommit {
    pub(super) fn new(store: &super::LogStore) -> GroupCommit {
        GroupCommit {
            log: Arc::downgrade(&store.log),
            folder: store.folder.clone(),
            progress: store.progress.clone(),
            waiting: Mutex::default(),
        }
    }

    /// True if an append should wait for a shared sync.
    pub(super) fn is_needed(&self) -> bool {
        self.progress.sync_time() >= MIN_SYNC_TIME || !self.waiting.lock().is_empty()
    }

    /// Calls `on_flushed` after the next shared sync.
    pub(super) fn join(self: &Arc<Self>, log: &LogGuard<'_>, on_flushed: SyncCallback) {
        *self.progress.promise.lock() = promise_of(log);
        let mut waiting = self.waiting.lock();
        waiting.push(on_flushed);
        if waiting.len() == 1 {
            host::spawn(self.clone().sync_after_pause());
        }
    }

    /// Wraps the callback of an unrelated sync that begins now, so that this sync also completes the waiting
    /// appends, first.
    pub(super) fn attach_waiters_to_sync(&self, on_flushed: SyncCallback) -> SyncCallback {
        let Some(complete_waiting) = self.take() else { return on_flushed };
        Box::new(move |result| {
            complete_waiting(clone_sync_result(&result));
            on_flushed(result);
        })
    }

    /// Takes the waiting appends, for a sync that begins now. The returned callback completes them.
    fn take(&self) -> Option<SyncCallback> {
        let waiting = mem::take(&mut *self.waiting.lock());
        if waiting.is_empty() {
            return None;
        }
        Some(Box::new(move |result| {
            waiting.into_iter().for_each(|on_flushed| on_flushed(clone_sync_result(&result)))
        }))
    }

    async fn sync_after_pause(self: Arc<Self>) {
        self.progress.wait_until_synced().await;
        let pause = (self.progress.sync_time() / PAUSE_DIVISOR).min(MAX_PAUSE);
        tokio::time::sleep(pause.saturating_sub(self.progress.unchanged_for())).await;

        let Some(log) = self.log.upgrade() else { return };
        let log = log.write();
        let Some(on_flushed) = self.take() else { return };
        // If the sync cannot begin, its callback is dropped. It is shared so that the appends still get the
        // error.
        let shared = Arc::new(Mutex::new(Some(self.progress.track_sync(on_flushed))));
        let complete = move |result| {
            let on_flushed = shared.lock().take();
            if let Some(on_flushed) = on_flushed {
                on_flushed(result);
            }
        };
        let done = Box::new(complete.clone());
        if let Err(error) = host::sync_log(&self.folder, |synced| write(log, synced), || Ok(()), done) {
            complete(Err(error));
        }
    }
}

impl fmt::Debug for GroupCommit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GroupCommit")
    }
}

/// Clones the result of a sync, since `io::Error` is not `Clone`.
fn clone_sync_result(result: &io::Result<()>) -> io::Result<()> {
    result.as_ref().copied().map_err(|error| io::Error::new(error.kind(), error.to_string()))
}
