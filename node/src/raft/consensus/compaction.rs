//! Log compaction: purges the entries that a snapshot covers, unless a peer still needs them.
//!
//! The same loop measures the rate at which this node applies entries, for its status.

use super::Consensus;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

const COMPACTION_INTERVAL: Duration = Duration::from_secs(1);
/// The number of samples of the apply rate. They span one minute.
const RATE_SAMPLES: usize = 61;
/// Entries are retained for lagging peers only while this fraction of the disk is free.
const MIN_FREE_DISK_FRACTION: f64 = 0.2;

/// The last applied entry in each second of the last minute.
#[derive(Debug, Default)]
pub(super) struct ApplyRate(VecDeque<u64>);

impl ApplyRate {
    fn add(&mut self, applied: u64) {
        self.0.push_back(applied);
        if self.0.len() > RATE_SAMPLES {
            self.0.pop_front();
        }
    }

    fn per_minute(&self) -> u64 {
        let (Some(first), Some(last)) = (self.0.front(), self.0.back()) else { return 0 };
        let seconds = (self.0.len() - 1).max(1) as u64;
        last.saturating_sub(*first) * 60 / seconds
    }
}

impl Consensus {
    /// The number of log entries that this node applies in a minute.
    pub fn applied_per_minute(&self) -> u64 {
        self.apply_rate.lock().per_minute()
    }

    /// Purges entries that are in a snapshot, for as long as the node runs. The last `keep_entries` of them
    /// stay, and so do all that a peer is receiving.
    pub(crate) async fn compact_log(&self, keep_entries: u64) -> Infallible {
        loop {
            tokio::time::sleep(COMPACTION_INTERVAL).await;
            let status = self.status();
            self.apply_rate.lock().add(status.applied);
            if !self.has_free_disk() {
                self.pool.transfers.release_all();
            }

            let limit = self.pool.transfers.purge_limit().unwrap_or(u64::MAX);
            let usual = status.snapshot.saturating_sub(keep_entries);
            let forced = self.forced_purge_index.load(Ordering::Relaxed).min(status.snapshot);
            let upto = usual.max(forced).min(limit);
            if upto > status.purged && self.raft.trigger().purge_log(upto).await.is_err() {
                // Consensus has stopped, and reports it elsewhere.
                std::future::pending::<()>().await;
            }
        }
    }

    fn has_free_disk(&self) -> bool {
        let disk = rustix::fs::statvfs(&*self.log.folder);
        disk.is_ok_and(|disk| disk.f_bavail as f64 >= disk.f_blocks as f64 * MIN_FREE_DISK_FRACTION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_apply_rate_is_that_of_the_last_minute() {
        let mut rate = ApplyRate::default();
        assert_eq!(rate.per_minute(), 0);
        rate.add(1_000_000);
        assert_eq!(rate.per_minute(), 0, "one measurement says nothing");
        (1..=5).for_each(|second| rate.add(1_000_000 + second * 10));
        assert_eq!(rate.per_minute(), 600);
        (1..=60).for_each(|_| rate.add(1_000_050));
        assert_eq!(rate.per_minute(), 0);
    }
}
