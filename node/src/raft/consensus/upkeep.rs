//! Purges the log, and measures how fast entries are applied.

use super::Consensus;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The interval of the checks.
const ROUND: Duration = Duration::from_secs(1);
/// The number of measurements that are kept.
const ROUNDS_KEPT: usize = 61;
/// Nodes that need old entries get them for as long as this part of the disk is free.
const FREE_MIN: f64 = 0.2;

/// The last applied entry in each round of the last minute.
#[derive(Debug, Default)]
pub(super) struct Pace(VecDeque<u64>);

impl Pace {
    fn add(&mut self, applied: u64) {
        self.0.push_back(applied);
        if self.0.len() > ROUNDS_KEPT {
            self.0.pop_front();
        }
    }

    fn a_minute(&self) -> u64 {
        let rounds = self.0.len().saturating_sub(1).max(1) as u64;
        let applied =
            self.0.back().zip(self.0.front()).map_or(0, |(last, first)| last.saturating_sub(*first));
        applied * 60 / rounds
    }
}

impl Consensus {
    /// The number of log entries that this node applies in a minute.
    pub fn applied_a_minute(&self) -> u64 {
        self.pace.lock().a_minute()
    }

    /// Purges entries that are in a snapshot, for as long as the node runs. The last `keep` of them stay, and all
    /// that another node is receiving.
    pub(crate) async fn keep_log(&self, keep: u64) -> Infallible {
        loop {
            tokio::time::sleep(ROUND).await;
            let raft_status = self.status();
            self.pace.lock().add(raft_status.applied);
            if !self.has_room() {
                self.pool.deliveries.give_up();
            }
            let needed = self.pool.deliveries.unneeded();
            let early = self.purge_early.load(Ordering::Relaxed).min(raft_status.snapshot);
            let upto = raft_status.snapshot.saturating_sub(keep).max(early).min(needed.unwrap_or(u64::MAX));
            if upto > raft_status.purged && self.raft.trigger().purge_log(upto).await.is_err() {
                // Consensus has stopped, and reports it elsewhere.
                std::future::pending::<()>().await;
            }
        }
    }

    fn has_room(&self) -> bool {
        let disk = rustix::fs::statvfs(&*self.log.folder);
        disk.is_ok_and(|disk| disk.f_bavail as f64 >= disk.f_blocks as f64 * FREE_MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pace_is_that_of_the_last_minute() {
        let mut pace = Pace::default();
        assert_eq!(pace.a_minute(), 0);
        pace.add(1_000_000);
        assert_eq!(pace.a_minute(), 0, "one measurement says nothing");
        (1..=5).for_each(|second| pace.add(1_000_000 + second * 10));
        assert_eq!(pace.a_minute(), 600);
        (1..=60).for_each(|_| pace.add(1_000_050));
        assert_eq!(pace.a_minute(), 0);
    }
}
