//! Lets a voter stand for election as soon as its leader is gone.
//!
//! A voter refuses other candidates for the time of a *lease* after each message of its leader. openraft waits for the
//! lease and then for a whole election timeout, although the leader stops serving when the lease ends. So this task asks
//! for pre-votes at the end of the lease. It gives the lease up at once if the leader's process has ended.
//!
//! This is safe, because no read relies on the lease (see `read_index`), and a pre-vote changes nothing. A term grows only
//! after a majority has lost the leader, each voter by itself.

use super::Consensus;
use crate::raft::types::VoteBytes;
use openraft::async_runtime::{Instant, WatchReceiver};
use openraft::raft::TransferLeaderRequest;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The longest random wait before a pre-vote, so that voters do not all stand at once. It is also the first pause between
/// two pre-votes.
const STEP: Duration = Duration::from_millis(150);
/// The time for the first election. Each further one gets more, so that slow disks and lines still elect a leader.
const ELECTION: Duration = Duration::from_millis(400);
/// The number of failed calls after which a leader counts as gone. The first one may have used a dead connection.
const FAILURES: usize = 3;

impl Consensus {
    /// Stands for election whenever this node has no leader, for as long as the node runs.
    pub(super) async fn stand_when_needed(&self) -> Infallible {
        let step = STEP.min(self.election / 5);
        let mut changes = self.raft.server_metrics();
        // The pre-votes since a leader was last heard, and the last message of a leader that is gone.
        let (mut attempts, mut given_up) = (0, None);
        loop {
            let asked = self
                .raft
                .with_raft_state(|state| (VoteBytes::from(state.vote_ref()), state.vote_last_modified()));
            // Consensus has stopped, and reports it elsewhere.
            let Ok((vote, heard)) = asked.await else { return std::future::pending().await };
            let patience = match vote.committed {
                true if given_up == Some((vote, heard)) => Duration::ZERO,
                true => self.lease(),
                false => (ELECTION.min(self.election / 2) * attempts.max(1)).min(self.lease()),
            };
            let left = heard.map_or(patience, |at| patience.saturating_sub(at.elapsed()));
            if left.is_zero() && self.may_stand() {
                sleep(step * (platform::random() % 101) as u32 / 100).await;
                if VoteBytes::from(&changes.borrow_watched().vote) == vote {
                    self.raft.trigger().elect(true).await.ok();
                    attempts = attempts.saturating_add(1);
                    sleep(step.saturating_mul(attempts).min(self.lease())).await;
                }
                continue;
            }
            let has_leader = vote.committed && !left.is_zero();
            if has_leader {
                attempts = 0;
            }
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = self.stream_ended.notified() => {
                    if has_leader && self.is_gone(vote).await {
                        // This only ends the lease on this node, and only if its vote is still the same.
                        self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote.into(), vote.node, None)).await.ok();
                        let last = self.raft.with_raft_state(|state| state.vote_last_modified()).await;
                        given_up = last.ok().map(|heard| (vote, heard));
                    }
                }
                () = sleep(if left.is_zero() { self.election } else { left }) => {}
            }
        }
    }

    /// True if this node is a voter that may stand for election, and does not lead.
    fn may_stand(&self) -> bool {
        let is_voter = self
            .raft
            .server_metrics()
            .borrow_watched()
            .membership_config
            .voter_ids()
            .any(|voter| voter == self.node);
        is_voter && self.elects.load(Ordering::Relaxed) && !self.raft.is_leader()
    }

    /// True if calls to the leader of this vote fail at once, or if it is in a later term. Silence proves nothing.
    async fn is_gone(&self, vote: VoteBytes) -> bool {
        let Some(member) = self.pool.member(vote.node).filter(|_| vote.node != self.node && self.may_stand())
        else {
            return false;
        };
        let asked = async {
            for _ in 0..FAILURES {
                if let Some(answer) = self.ask_briefly(vote.node, &member).await {
                    return answer.term > vote.term;
                }
            }
            true
        };
        timeout(self.election, asked).await.unwrap_or(false)
    }
}
