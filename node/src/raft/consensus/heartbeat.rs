//! Answers heartbeats while the disk is slow.
//!
//! openraft answers a heartbeat only after all earlier entries are synced. On slow disks, the leader would hear nothing
//! within its lease, and give up, although no other voter would do better. But a heartbeat asks only about an entry that
//! was acknowledged before. So the answer need not wait, and it promises nothing that is not durable.

use super::Consensus;
use crate::raft::types::{RaftLogId, Vote};
use std::time::Duration;

/// The time for which openraft's own answer is awaited. It has taken the heartbeat by then, and renewed the lease.
const ANSWER_DELAY: Duration = Duration::from_millis(10);
/// A disk whose sync takes longer than this hangs. The leader must not count on such a node.
pub(super) const MAX_SYNC_TIME: Duration = Duration::from_secs(5);

impl Consensus {
    /// Returns when a heartbeat may be acknowledged without openraft's answer, which may be never.
    pub(super) async fn may_acknowledge_early(&self, vote: Vote, previous: Option<RaftLogId>) {
        tokio::time::sleep(ANSWER_DELAY).await;
        let is_syncing = self.log.progress.unchanged_for() < MAX_SYNC_TIME;
        if !is_syncing || !self.follows_durably(&vote, previous) {
            std::future::pending::<()>().await;
        }
    }

    /// True if this leader has the node's vote, and if that vote and its log up to `previous` are durable here.
    fn follows_durably(&self, vote: &Vote, previous: Option<RaftLogId>) -> bool {
        let Some(flushed) = self.raft.watch_log_progress().get() else { return false };
        let is_changing_vote = self.log.progress.unsynced_vote.borrow().is_some();
        !is_changing_vote && flushed.vote.leader_id == vote.leader_id && flushed.last_log_id >= previous
    }
}
