//! Detects a leader whose log lacks an entry that this node has applied. The node is then *overruled*, and
//! stops.
//!
//! That happens only if a majority of the voters has lost an acknowledged entry. openraft assumes that its
//! log matches the leader's up to the commit index, so this check runs before openraft sees the message.

use super::Consensus;
use crate::raft::promises::Promise;
use crate::raft::types::{self, InvalidData, TypeConfig, VoteBytes};
use host::fault::Fault;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use state::LogId;

impl Consensus {
    /// Refuses a request that conflicts with an applied entry, and stops the node.
    pub(super) fn check_history(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), InvalidData> {
        let applied = self.raft.metrics().borrow_watched().last_applied;
        let Some(applied) = applied.as_ref().map(types::from_raft_log_id) else { return Ok(()) };
        // A deposed leader may lack committed entries. The log's vote is read last, and is never behind what
        // was applied.
        let own = self.log.promise();
        let leader = VoteBytes::from(&request.vote);
        if (leader.term, leader.node) < (own.term, own.node) {
            return Ok(());
        }
        let ids = request.prev_log_id.iter().chain(request.entries.iter().map(|entry| &entry.log_id));
        let Some(other) = ids.map(types::from_raft_log_id).find(|id| conflicts_with_applied(*id, applied))
        else {
            return Ok(());
        };
        self.overruled.send_replace(Some(other.index));
        Err(types::invalid("an append request", Fault::Overruled { index: other.index }.without_hint()))
    }

    /// If the cluster has a single voter, records the last applied entry as that voter's promise, since its
    /// disk has committed the entry. Promises are not stored, so a restarted learner would otherwise let that
    /// voter reuse the index.
    pub(crate) fn restore_sole_voter_promise(&self) {
        let applied = self.raft.metrics().borrow_watched().last_applied;
        let Some(last) = applied.as_ref().map(types::from_raft_log_id) else { return };
        let status = self.status();
        let is_committed = status.membership.is_some_and(|membership| membership.index <= last.index);
        if is_committed && last.node != status.node && status.voters.iter().eq([&last.node]) {
            self.pool
                .promises
                .record(last.node, Promise { term: last.term, node: last.node, last: Some(last) });
        }
    }

    /// Waits until the leader contradicts an applied entry, and tells the members.
    pub(crate) async fn overruled(&self) -> Fault {
        let mut overruled = self.overruled.subscribe();
        // The sender is in `self`, so the channel stays open.
        let index = overruled.wait_for(Option::is_some).await.ok().and_then(|index| *index).unwrap_or(0);
        self.pool.report_overruled(&self.status().members, index).await;
        Fault::Overruled { index }
    }
}

/// True if the entries cannot be in the same log: `id` is from a later leader, but its index is not higher.
fn conflicts_with_applied(id: LogId, applied: LogId) -> bool {
    id > applied && id.index <= applied.index
}
