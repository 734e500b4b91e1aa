//! The progress of a snapshot that arrives from the leader.

use crate::raft::clocks::describe_duration;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The time after which a snapshot does not arrive any more.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The snapshot that arrives, if one does.
#[derive(Debug, Default)]
pub(crate) struct SnapshotProgress {
    transfer: Mutex<Option<Transfer>>,
    /// The number of [`InstallGuard`]s.
    installs: AtomicUsize,
}

/// A snapshot is being verified or installed for as long as this lives. With a large ledger, that takes hours.
pub(crate) struct InstallGuard<'a>(&'a SnapshotProgress);

impl Drop for InstallGuard<'_> {
    fn drop(&mut self) {
        self.0.installs.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Clone, Copy, Debug)]
struct Transfer {
    total: u64,
    /// The bytes that had arrived when this part of the transfer began, and when that was.
    first: (u64, Instant),
    /// The bytes that have arrived, and when the last ones came.
    last: (u64, Instant),
}

impl SnapshotProgress {
    /// Records that so many of all bytes have arrived.
    pub fn record_received(&self, received: u64, total: u64) {
        let now = (received, Instant::now());
        let mut transfer = self.transfer.lock();
        let goes_on = transfer.filter(|known| known.total == total && known.last.1.elapsed() < IDLE_TIMEOUT);
        *transfer = Some(Transfer { total, first: goes_on.map_or(now, |known| known.first), last: now });
    }

    /// Records that the snapshot is being read.
    pub fn begin_install(&self) -> InstallGuard<'_> {
        self.installs.fetch_add(1, Ordering::Relaxed);
        InstallGuard(self)
    }

    /// True while a snapshot is being verified or installed.
    pub fn is_installing(&self) -> bool {
        self.installs.load(Ordering::Relaxed) > 0
    }

    /// Records that the snapshot is installed, or of no use.
    pub fn clear(&self) {
        *self.transfer.lock() = None;
    }

    /// Describes the progress. None if no snapshot arrives.
    pub fn describe(&self) -> Option<String> {
        const INSTALLING: &str = "a copy of the ledger has arrived and is being read";
        if self.is_installing() {
            return Some(INSTALLING.into());
        }
        let Transfer { total, first, last } =
            (*self.transfer.lock()).filter(|known| known.last.1.elapsed() < IDLE_TIMEOUT)?;
        let percent = last.0 * 100 / total.max(1);
        let came = last.0 - first.0;
        let took = last.1.duration_since(first.1);
        Some(match came {
            _ if last.0 == total => INSTALLING.into(),
            0 => format!("a copy of the ledger arrives: {percent} %"),
            _ => {
                let left_ms = took.as_millis() * u128::from(total - last.0) / u128::from(came);
                format!(
                    "a copy of the ledger arrives: {percent} %, {} left",
                    describe_duration(left_ms as u64)
                )
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_rest_takes_as_long_as_the_bytes_so_far_let_expect() {
        let progress = SnapshotProgress::default();
        let description = || progress.describe().unwrap_or_default();
        assert_eq!(description(), "");
        progress.record_received(500, 1_000);
        assert_eq!(description(), "a copy of the ledger arrives: 50 %");
        tokio::time::advance(Duration::from_secs(30)).await;
        progress.record_received(600, 1_000);
        assert_eq!(description(), "a copy of the ledger arrives: 60 %, 2 minutes left");
        tokio::time::advance(IDLE_TIMEOUT).await;
        assert_eq!(description(), "", "the line is broken");
        progress.record_received(1_000, 1_000);
        assert_eq!(description(), "a copy of the ledger has arrived and is being read");
        let guard = progress.begin_install();
        tokio::time::advance(100 * IDLE_TIMEOUT).await;
        assert_eq!(description(), "a copy of the ledger has arrived and is being read");
        drop(guard);
        progress.clear();
        assert_eq!(description(), "");
    }
}
