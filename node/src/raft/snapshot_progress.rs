//! The progress of an incoming snapshot transfer, for the node's status.

use crate::raft::clocks::describe_duration;
use parking_lot::Mutex;
use proto::{Text, text};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The time without new bytes after which a transfer counts as ended.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The incoming snapshot, if there is one.
#[derive(Debug, Default)]
pub(crate) struct SnapshotProgress {
    transfer: Mutex<Option<Transfer>>,
    /// The number of [`InstallGuard`]s.
    installs: AtomicUsize,
}

/// A snapshot is being verified or installed for as long as this lives. With a large ledger, that takes
/// hours.
pub(crate) struct InstallGuard<'a>(&'a SnapshotProgress);

impl Drop for InstallGuard<'_> {
    fn drop(&mut self) {
        self.0.installs.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The bytes that had been received at some time.
#[derive(Clone, Copy, Debug)]
struct Sample {
    received: u64,
    at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Transfer {
    total: u64,
    /// The first sample since the transfer began or resumed.
    first: Sample,
    last: Sample,
}

impl Transfer {
    fn is_active(&self) -> bool {
        self.last.at.elapsed() < IDLE_TIMEOUT
    }
}

impl SnapshotProgress {
    /// Records that `received` of `total` bytes have arrived.
    pub fn record_received(&self, received: u64, total: u64) {
        let last = Sample { received, at: Instant::now() };
        let mut transfer = self.transfer.lock();
        let first = match *transfer {
            Some(known) if known.total == total && known.is_active() => known.first,
            _ => last,
        };
        *transfer = Some(Transfer { total, first, last });
    }

    /// Records that the snapshot is being verified or installed, until the guard is dropped.
    pub fn begin_install(&self) -> InstallGuard<'_> {
        self.installs.fetch_add(1, Ordering::Relaxed);
        InstallGuard(self)
    }

    /// True while a snapshot is being verified or installed.
    pub fn is_installing(&self) -> bool {
        self.installs.load(Ordering::Relaxed) > 0
    }

    /// Records that the snapshot is installed or discarded.
    pub fn clear(&self) {
        *self.transfer.lock() = None;
    }

    /// Describes the progress. None if no snapshot arrives.
    pub fn describe(&self) -> Option<Text> {
        const INSTALLING_TEXT: &str = "a copy of the ledger has arrived and is being read";
        if self.is_installing() {
            return Some(INSTALLING_TEXT.into());
        }
        let Transfer { total, first, last } = self.transfer.lock().filter(Transfer::is_active)?;
        if last.received == total {
            return Some(INSTALLING_TEXT.into());
        }

        let percent = last.received * 100 / total.max(1);
        let measured_bytes = last.received - first.received;
        if measured_bytes == 0 {
            return Some(text!("a copy of the ledger arrives: {percent} %", percent));
        }

        let measured_ms = last.at.duration_since(first.at).as_millis();
        let remaining_ms = measured_ms * u128::from(total - last.received) / u128::from(measured_bytes);
        let remaining = describe_duration(remaining_ms as u64);
        Some(text!("a copy of the ledger arrives: {percent} %, {} left", percent, remaining))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_remaining_time_follows_from_the_rate_so_far() {
        let progress = SnapshotProgress::default();
        let description = || progress.describe().unwrap_or_default();
        assert_eq!(description(), "");
        progress.record_received(500, 1_000);
        assert_eq!(description(), "a copy of the ledger arrives: 50 %");
        tokio::time::advance(Duration::from_secs(30)).await;
        progress.record_received(600, 1_000);
        assert_eq!(description(), "a copy of the ledger arrives: 60 %, 2 minutes left");
        tokio::time::advance(IDLE_TIMEOUT).await;
        assert_eq!(description(), "", "the link is broken");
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
