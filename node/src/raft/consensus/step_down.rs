//! Makes a leader hand over if it is of no use, although its heartbeats go on.
//!
//! The leader judges by progress, whatever the cause is: a disk that hangs, a thread that is stuck, a firewall. It goes if
//! it applies nothing while another voter is ahead of it, or if a majority of the voters hears it and cannot call it. Under
//! full load or behind a slow line, neither is the case. Nothing here looks at the state, whose lock may be stuck, too.

use super::{Consensus, RaftStatus, Role};
use crate::raft::types::NodeId;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The interval of the checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The shortest time without progress after which a leader goes. The largest entries take over a second.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);
/// The shortest time without a call of a voter after which it counts as unable to call. Each voter asks all others for
/// their clocks at least twice in this time.
const INBOUND_TIMEOUT: Duration = Duration::from_secs(7);

/// The moments from which a leader has seen no progress.
struct LeaderProgress {
    /// The last applied entry, and the moment at which it was last the end of the log or new.
    applied: (u64, Instant),
    /// For each voter, the moment from which it has answered the heartbeats without a break.
    responsive_since: BTreeMap<NodeId, Instant>,
}

impl Consensus {
    /// Notes that another node has called this one.
    pub(crate) fn record_call(&self, node: NodeId) {
        self.last_calls.lock().insert(node, Instant::now());
    }

    /// The moment of another node's last call.
    pub(crate) fn last_call(&self, node: NodeId) -> Option<Instant> {
        self.last_calls.lock().get(&node).copied()
    }

    /// Hands over whenever this node leads and is of no use, for as long as the node runs.
    pub(super) async fn step_down_when_stalled(&self) -> Infallible {
        let begin = || LeaderProgress { applied: (0, Instant::now()), responsive_since: BTreeMap::new() };
        let mut progress = begin();
        loop {
            sleep(CHECK_INTERVAL).await;
            if !self.raft.is_leader() {
                progress = begin();
                continue;
            }
            let status = self.status();
            if status.applied != progress.applied.0 || status.applied >= status.last_log {
                progress.applied = (status.applied, Instant::now());
            }
            progress.responsive_since.retain(|voter, _| status.responsive.contains(voter));
            for voter in status.responsive.intersection(&status.voters).filter(|voter| **voter != self.node) {
                progress.responsive_since.entry(*voter).or_insert_with(Instant::now);
            }
            let (next, why) = if let Some(next) = self.successor_if_stalled(&status, &progress).await {
                (Some(next), "it applies no log entries, although other voters do: check its disks")
            } else if self.is_unreachable(&status, &progress) {
                (None, "most voters cannot call it: check the way to its port for other nodes")
            } else {
                continue;
            };
            let next = self.transfer_leadership(next, self.lease()).await;
            // Logging comes last, because the log may lie on the disk that hangs.
            tracing::warn!(?next, "this node gives up the lead, because {why}");
            progress = begin();
        }
    }

    /// The voter that has applied most, if it is ahead of this node, which has applied nothing for long.
    async fn successor_if_stalled(&self, status: &RaftStatus, progress: &LeaderProgress) -> Option<NodeId> {
        if progress.applied.1.elapsed() < STALL_TIMEOUT.max(self.lease()) {
            return None;
        }
        let asked = progress.responsive_since.keys().filter(|voter| status.is_caught_up(**voter)).map(
            async |voter| {
                let answer =
                    timeout(self.election_timeout, self.peer_status(*voter, status.members.get(voter)?))
                        .await;
                Some((answer.ok()??.digest_index, *voter))
            },
        );
        let (applied, voter) = futures::future::join_all(asked).await.into_iter().flatten().max()?;
        let now = self.status();
        (now.role == Role::Leader && now.applied == status.applied && applied > now.applied).then_some(voter)
    }

    /// True if the voters that hear this node and have not called it for long could elect a leader without it.
    fn is_unreachable(&self, status: &RaftStatus, progress: &LeaderProgress) -> bool {
        let calls = self.last_calls.lock();
        let long = INBOUND_TIMEOUT.max(self.lease() * 2);
        let last =
            |(voter, heard): (&NodeId, &Instant)| calls.get(voter).map_or(*heard, |call| *call.max(heard));
        progress.responsive_since.iter().map(last).filter(|last| last.elapsed() >= long).count() * 2
            > status.voters.len()
    }
}
