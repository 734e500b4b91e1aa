//! Leader election: the election timer, pre-votes, and the backoff between elections.
//!
//! A voter refuses other candidates for the time of a *lease* after each message of its leader. openraft's
//! own timer waits for the lease and then for a whole election timeout, although the leader stops serving
//! when the lease ends. That timer is off. This task asks for pre-votes at the end of the lease, and ends the
//! lease at once if the leader's process has ended.
//!
//! This is safe, because no read relies on the lease (see `read_index`), and a pre-vote changes nothing. The
//! term grows only after a majority of the voters has lost the leader.
//!
//! A new election ends the one in progress. If each were ended before its votes are on disk, nobody would
//! ever be elected. The time for an election therefore follows from the node's own sync time, and doubles
//! after each failed one. The wait ends early if the election is known to have failed.

use super::{Consensus, MAX_SYNC_TIME};
use crate::raft::network::VOTE_TIMEOUT;
use crate::raft::types::{TypeConfig, VoteBytes};
use openraft::alias::InstantOf;
use openraft::async_runtime::{Instant, WatchReceiver};
use openraft::raft::TransferLeaderRequest;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The longest random wait before a pre-vote, so that voters do not all campaign at once. The backoff between
/// two pre-votes grows by the same time.
const PRE_VOTE_JITTER: Duration = Duration::from_millis(150);
/// The time for the messages of an election.
const ELECTION_MESSAGE_TIME: Duration = Duration::from_millis(400);
/// The number of failed calls after which a leader counts as down. The first call may have used a dead
/// connection.
const MAX_FAILED_PROBES: usize = 3;

/// A node's vote, and the moment at which it was cast or the leader's last message renewed it.
#[derive(Clone, Copy, PartialEq, Eq)]
struct DatedVote {
    vote: VoteBytes,
    at: Option<InstantOf<TypeConfig>>,
}

impl Consensus {
    /// Campaigns whenever this node has no leader, for as long as the node runs.
    pub(super) async fn run_election_timer(&self) -> Infallible {
        let jitter = PRE_VOTE_JITTER.min(self.election_timeout / 5);
        let mut changes = self.raft.server_metrics();
        let mut elections_allowed = self.elections_allowed.subscribe();
        let mut new_votes = self.log.progress.unsynced_vote.subscribe();
        let stored = self.dated_vote().await.vote;
        if stored.committed && stored.node != self.node {
            // openraft renews the lease at a restart, which would hold up an election that needs this node.
            self.end_lease(stored).await;
        }
        let mut term = stored.term;
        // The number of new terms that this node has seen since it last had a leader.
        let mut elections = 0u32;
        // The number of its pre-votes since it last had a leader or a new term.
        let mut pre_votes = 0u32;
        // The vote for a leader that is known to be down, or in an election that is known to have failed.
        let mut abandoned = None;

        loop {
            let current = self.dated_vote().await;
            if current.vote.term != term {
                term = current.vote.term;
                elections = elections.saturating_add(1);
                pre_votes = 0;
            }

            // A committed vote names an elected leader. Any other vote belongs to an election in progress.
            let wait = if abandoned == Some(current) {
                Duration::ZERO
            } else if current.vote.committed {
                self.leader_silence_timeout()
            } else {
                self.election_duration(elections)
            };
            let remaining = current.at.map_or(Duration::ZERO, |at| wait.saturating_sub(at.elapsed()));

            if remaining.is_zero() && self.may_campaign() {
                let percent = (host::random() % 101) as u32;
                sleep(jitter * percent / 100).await;
                // Another candidate or a leader may have been heard meanwhile.
                if self.dated_vote().await == current {
                    let with_pre_vote = true;
                    self.raft.trigger().elect(with_pre_vote).await.ok();
                    pre_votes = pre_votes.saturating_add(1);
                    sleep(jitter.saturating_mul(pre_votes).min(self.lease())).await;
                }
                continue;
            }

            let has_leader = current.vote.committed && !remaining.is_zero();
            let is_electing = !current.vote.committed && !remaining.is_zero();
            if has_leader {
                elections = 0;
                pre_votes = 0;
            }

            // Waits until the timer runs out, or something happens that may reset it.
            tokio::select! {
                biased;
                // These metrics change with each message of a leader.
                _ = changes.changed(), if !has_leader => {}
                _ = new_votes.changed(), if has_leader => {}
                _ = elections_allowed.changed() => {}
                () = self.stream_ended.notified() => {
                    if has_leader && self.is_voted_node_down(current.vote).await {
                        self.end_lease(current.vote).await;
                        abandoned = Some(DatedVote { at: self.dated_vote().await.at, ..current });
                    }
                }
                () = self.wait_for_failed_election(current.vote), if is_electing => abandoned = Some(current),
                () = sleep(if remaining.is_zero() { self.election_timeout } else { remaining }) => {}
            }
        }
    }

    /// How long the leader may be silent before this node campaigns. A leader sends nothing while it syncs
    /// the folder for a new log file. If such a sync could outlast the lease on this node's own disk, this
    /// node would lead no better, so it waits longer.
    fn leader_silence_timeout(&self) -> Duration {
        let sync_time = self.usual_sync_time().min(MAX_SYNC_TIME);
        if sync_time < self.election_timeout { self.lease() } else { self.lease() + sync_time * 2 }
    }

    /// The time after its last vote in which this node starts no other election.
    ///
    /// `elections` counts those since the node last had a leader, including the present one. It is 0 if the
    /// vote is from before the node's start, and such an election is not worth waiting for.
    fn election_duration(&self, elections: u32) -> Duration {
        let Some(failed) = elections.checked_sub(1) else { return Duration::ZERO };
        // At worst, the candidate syncs its own vote, and then the voters sync theirs.
        let syncs = *self.log.progress.vote_sync_time.lock() * 2;
        let first = self.message_time() + syncs;
        first.saturating_mul(2u32.saturating_pow(failed)).min(VOTE_TIMEOUT.max(self.lease()))
    }

    fn message_time(&self) -> Duration {
        ELECTION_MESSAGE_TIME.min(self.election_timeout / 2)
    }

    /// Returns when the candidate of this vote cannot win any more. If it is this node, no vote request is
    /// still open. If it is another node, that node is down.
    async fn wait_for_failed_election(&self, vote: VoteBytes) {
        loop {
            sleep(self.message_time()).await;
            let has_failed = if vote.node == self.node {
                !self.pool.vote_calls.any_open()
            } else {
                self.is_voted_node_down(vote).await
            };
            if has_failed {
                return;
            }
        }
    }

    /// Returns the node's vote. If a new vote is being synced, the call waits for the end of the sync.
    async fn dated_vote(&self) -> DatedVote {
        let query = self.raft.with_raft_state(|state| DatedVote {
            vote: VoteBytes::from(state.vote_ref()),
            at: state.vote_last_modified(),
        });
        match query.await {
            Ok(vote) => vote,
            // Consensus has stopped, and reports it elsewhere.
            Err(_) => std::future::pending().await,
        }
    }

    /// Ends the leader's lease on this node, if the node's vote is still the same.
    async fn end_lease(&self, vote: VoteBytes) {
        // openraft drops the lease of a leader that transfers leadership. This request names that leader as
        // its own successor, so nothing else happens.
        let request = TransferLeaderRequest::new(vote.into(), vote.node, None);
        self.raft.handle_transfer_leader(request).await.ok();
    }

    /// True if elections are allowed, and this node does not lead. The check for learners is left to
    /// openraft, because a demoted voter may still have to campaign until its demotion is committed.
    fn may_campaign(&self) -> bool {
        *self.elections_allowed.borrow() && !self.raft.is_leader()
    }

    fn is_voter(&self) -> bool {
        let metrics = self.raft.server_metrics();
        metrics.borrow_watched().membership_config.voter_ids().any(|voter| voter == self.node)
    }

    /// True if calls to the leader or candidate of this vote fail at once, or if it has moved on to a later
    /// term. A timeout proves nothing, because the node may only be slow.
    async fn is_voted_node_down(&self, vote: VoteBytes) -> bool {
        if vote.node == self.node || !self.is_voter() || !self.may_campaign() {
            return false;
        }
        let Some(member) = self.pool.member(vote.node) else { return false };
        let probe = async {
            for _ in 0..MAX_FAILED_PROBES {
                if let Some(response) = self.peer_status(vote.node, &member).await {
                    return response.term > vote.term;
                }
            }
            true
        };
        timeout(self.election_timeout, probe).await.unwrap_or(false)
    }
}
