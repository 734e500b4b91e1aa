//! Purges the log, and measures how fast entries are applied.

use super::Consensus;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The interval of the checks.
const COMPACTION_INTERVAL: Duration = Duration::from_secs(1);
/// The number of measurements that are kept.
const RATE_SAMPLES: usize = 61;
/// Nodes that need old entries get them for as long as this part of the disk is free.
const MIN_FREE_DISK: f64 = 0.2;

/// The last applied entry in each round of the last minute.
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
        let rounds = self.0.len().saturating_sub(1).max(1) as u64;
        let applied =
            self.0.back().zip(self.0.front()).map_or(0, |(last, first)| last.saturating_sub(*first));
        applied * 60 / rounds
    }
}

impl Consensus {
    /// The number of log entries that this node applies in a minute.
    pub fn applied_per_minute(&self) -> u64 {
        self.apply_rate.lock().per_minute()
    }

    /// Purges entries that are in a snapshot, for as long as the node runs. The last `keep` of them stay, and all
    /// that another node is receiving.
    pub(crate) async fn compact_log(&self, keep_entries: u64) -> Infallible {
        loop {
            tokio::time::sleep(COMPACTION_INTERVAL).await;
            let raft_status = self.status();
            self.apply_rate.lock().add(raft_status.applied);
            if !self.has_free_disk() {
                self.pool.transfers.release_all();
            }
            let needed = self.pool.transfers.purge_limit();
            let early = self.forced_purge_index.load(Ordering::Relaxed).min(raft_status.snapshot);
            let upto =
                raft_status.snapshot.saturating_sub(keep_entries).max(early).min(needed.unwrap_or(u64::MAX));
            if upto > raft_status.purged && self.raft.trigger().purge_log(upto).await.is_err() {
                // Consensus has stopped, and reports it elsewhere.
                std::future::pending::<()>().await;
            }
        }
    }

    fn has_free_disk(&self) -> bool {
        let disk = rustix::fs::statvfs(&*self.log.folder);
        disk.is_ok_and(|disk| disk.f_bavail as f64 >= disk.f_blocks as f64 * MIN_FREE_DISK)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pace_is_that_of_the_last_minute() {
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
