//! Step-down: makes a leader step down if it is stalled or unreachable, although its heartbeats go on.
//!
//! The leader judges its own progress, whatever the cause is: a disk that hangs, a stuck thread, a firewall.
//! It transfers leadership if it applies nothing while another voter has applied more, or if a majority of
//! the voters does not call it while one of them could lead. Neither happens under full load or on a slow
//! link. Nothing here reads the state, whose lock may be stuck, too.
//!
//! A leader also steps down if its clock is skewed (`clocks`), and when the node stops (`crate::server`).

use super::{Consensus, RaftStatus, Role};
use crate::raft::types::NodeId;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The shortest time without progress after which a leader steps down. The largest entries take over a
/// second.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);
/// The number of syncs for which a checkpoint keeps the journal busy. Their time is added to the stall
/// timeout.
const SYNCS_PER_CHECKPOINT: u32 = 3;
/// The minimum time without a call from a voter after which the voter counts as unable to reach this node.
/// Each voter asks all others for their clocks at least twice in this time.
const INBOUND_TIMEOUT: Duration = Duration::from_secs(7);

/// The observations of a leader about its own progress.
struct LeaderProgress {
    /// The last applied entry.
    applied: u64,
    /// The last time at which the leader had applied a new entry, or had no committed one to apply.
    last_progress: Instant,
    /// For each other voter: whether it acknowledges heartbeats, and when that last changed.
    responsive: BTreeMap<NodeId, (bool, Instant)>,
}

impl LeaderProgress {
    fn new() -> LeaderProgress {
        LeaderProgress { applied: 0, last_progress: Instant::now(), responsive: BTreeMap::new() }
    }

    fn observe(&mut self, status: &RaftStatus) {
        if status.applied != self.applied || status.applied >= status.committed {
            self.applied = status.applied;
            self.last_progress = Instant::now();
        }

        let is_responsive = |voter: &NodeId| status.responsive.contains(voter);
        self.responsive
            .retain(|voter, (was, _)| status.voters.contains(voter) && *was == is_responsive(voter));
        for voter in status.voters.iter().filter(|voter| **voter != status.node) {
            self.responsive.entry(*voter).or_insert_with(|| (is_responsive(voter), Instant::now()));
        }
    }
}

impl Consensus {
    /// Records that a peer has called this node.
    pub(crate) fn record_call(&self, node: NodeId) {
        self.last_calls.lock().insert(node, Instant::now());
    }

    /// The time of a peer's last call.
    pub(crate) fn last_call(&self, node: NodeId) -> Option<Instant> {
        self.last_calls.lock().get(&node).copied()
    }

    /// Steps down whenever this node leads and is stalled or unreachable, for as long as the node runs.
    pub(super) async fn step_down_when_stalled(&self) -> Infallible {
        let mut progress = LeaderProgress::new();
        loop {
            sleep(CHECK_INTERVAL).await;
            if !self.raft.is_leader() {
                progress = LeaderProgress::new();
                continue;
            }
            let status = self.status();
            progress.observe(&status);

            let (next, why) = if let Some(next) = self.successor_if_stalled(&status, &progress).await {
                (next, "it applies no log entries, although other voters do: check its disks")
            } else if self.is_unreachable(&status, &progress)
                && let Some(next) = self.choose_successor(&status, None).await
            {
                (next.node, "most voters cannot call it: check the way to its port for other nodes")
            } else {
                continue;
            };

            let next = self.transfer_leadership(Some(next), self.lease()).await;
            // Logs last, because the process log may be on the hung disk.
            tracing::warn!(?next, "this node gives up the lead, because {why}");
            progress = LeaderProgress::new();
        }
    }

    /// Returns the best successor, if this leader is stalled and that voter is ahead of it.
    async fn successor_if_stalled(&self, status: &RaftStatus, progress: &LeaderProgress) -> Option<NodeId> {
        let syncs = self.usual_sync_time() * SYNCS_PER_CHECKPOINT;
        if progress.last_progress.elapsed() < STALL_TIMEOUT.max(self.lease()) + syncs {
            return None;
        }

        let next = self.choose_successor(status, None).await?;

        // The stall may have ended while the voters were asked.
        let now = self.status();
        let is_still_stalled = now.role == Role::Leader && now.applied == status.applied;
        (is_still_stalled && next.applied > now.applied).then_some(next.node)
    }

    /// True if a majority of the voters has not called this leader for a long time. The leader may still have
    /// a quorum, if its outgoing calls work.
    fn is_unreachable(&self, status: &RaftStatus, progress: &LeaderProgress) -> bool {
        let last_calls = self.last_calls.lock();
        let max_silence = INBOUND_TIMEOUT.max(self.lease() * 2);
        let mut unable_to_call = 0;
        for (voter, (_, since)) in &progress.responsive {
            let silent_since = last_calls.get(voter).map_or(since, |call| call.max(since));
            if silent_since.elapsed() >= max_silence {
                unable_to_call += 1;
            }
        }
        unable_to_call * 2 > status.voters.len()
    }
}
