//! Takes the samples of this node's progress, from which [`fitness`] makes its verdict.

use super::survey;
use crate::health::fitness::{self, Facts, SAMPLE_INTERVAL, StallDetector};
use crate::raft::consensus::Role;
use crate::raft::{NodeId, RaftStatus, clocks};
use crate::shared::{Shared, until_stop};
use proto::v1::{Fitness, Margin};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::time::sleep;

/// The pause after an answer of the leader.
const PROBE_INTERVAL: Duration = Duration::from_secs(3);
/// The pause after a question without an answer.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
/// The time in which each voter calls all others, for their clocks.
const CALL_INTERVAL: Duration = Duration::from_secs(3);

/// Runs until the node stops. It needs a task of its own, which never waits for the state.
pub(crate) async fn run(shared: Arc<Shared>) {
    let samples = async {
        loop {
            sleep(SAMPLE_INTERVAL).await;
            sample(&shared);
        }
    };
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        never = probe_leader(&shared) => match never {},
        never = survey::run(&shared) => match never {},
        () = samples => {}
    }
}

/// Asks for the committed index again and again. A node remembers a leader that it has lost, so only an answer counts.
async fn probe_leader(shared: &Shared) -> Infallible {
    let progress = &shared.progress;
    loop {
        progress.is_read_index_pending.store(true, Relaxed);
        match shared.reads.read_index().await {
            Ok(index) => {
                progress.committed.store(index, Relaxed);
                progress.is_read_index_pending.store(false, Relaxed);
                progress.stalls.lock().read_index = StallDetector::default();
                sleep(PROBE_INTERVAL).await;
            }
            Err(_) => sleep(RETRY_INTERVAL).await,
        }
    }
}

fn sample(shared: &Shared) {
    let consensus = &shared.consensus;
    let progress = &shared.progress;
    let status = consensus.status();
    let applied = *shared.applied.borrow();
    let committed = status.committed.max(progress.committed.load(Relaxed));
    let leads = status.role == Role::Leader;
    let leader = status.leader.filter(|_| !leads).map(|leader| progress.peer_verdicts.fitness(leader));
    let calls = |voter: &&NodeId| {
        **voter == status.node || consensus.last_call(**voter).is_some_and(|at| at.elapsed() < CALL_INTERVAL)
    };
    let is_called = status.voters.iter().filter(calls).count() * 2 > status.voters.len();
    let is_undecided = status.last_log > committed || clocks::is_skewed(consensus.clock_skew_ms());
    let (syncs_wait, synced) = consensus.sync_progress();
    let (survey_waits, surveyed) = shared.surveys.progress();

    let mut stalls = progress.stalls.lock();
    stalls.read_index.sample(progress.is_read_index_pending.load(Relaxed) && !status.members.is_empty(), 0);
    stalls.leader.sample(matches!(leader, Some(Fitness::NotApplying | Fitness::NotDeciding)), status.term);
    stalls.inbound_calls.sample(status.voters.contains(&status.node) && !is_called, 0);
    stalls.apply.sample(applied < committed, applied);
    stalls.commit.sample(leads && is_undecided, committed);
    stalls.sync.sample(syncs_wait, synced);
    stalls.survey.sample(survey_waits, surveyed);
    stalls.tenure.sample(leads, status.term);
}

impl Shared {
    /// The verdict of this node on itself. A node without a cluster has none.
    pub(crate) fn fitness(&self) -> Fitness {
        if self.pool.cluster().is_none() {
            return Fitness::Unspecified;
        }
        let facts = Facts {
            election_timeout: self.consensus.election_timeout(),
            is_removed: *self.consensus.removed.borrow(),
            is_barred: !*self.promises_checked.borrow() || self.consensus.is_below_vote_floor(),
            is_installing: self.snapshot_progress.is_installing(),
            is_receiving: self.snapshot_progress.describe().is_some(),
            has_lost_quorum: self.consensus.has_lost_quorum(),
        };
        fitness::verdict(facts, &self.progress.stalls.lock())
    }

    /// True if no leader has answered this node for long.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.progress.stalls.lock().is_cut_off(self.consensus.election_timeout())
    }

    /// On the leader: the voters that do not answer it, or lack much of its log.
    pub(crate) fn lagging_voters(&self, status: &RaftStatus) -> Vec<NodeId> {
        let is_settled = status.role == Role::Leader && self.progress.stalls.lock().is_settled();
        status.voters.iter().copied().filter(|voter| is_settled && !status.is_caught_up(*voter)).collect()
    }

    /// On the leader: the count of the voters that may fail, by the verdicts that they have told lately.
    pub(crate) fn margin(&self, status: &RaftStatus) -> Margin {
        let lagging = self.lagging_voters(status);
        let verdict_of = |node: &NodeId| {
            fitness::with_leader_view(self.progress.peer_verdicts.fitness(*node), lagging.contains(node))
        };
        let others = status.responsive.iter().map(|node| (*node, verdict_of(node)));
        let verdicts = others.chain([(status.node, self.fitness())]).collect();
        fitness::margin(&status.voters, &verdicts, Some(status.node))
    }

    /// True if a node runs, although calls to it fail: it has called this one since they do.
    pub(crate) fn is_link_one_way(&self, node: NodeId) -> bool {
        let times = self.consensus.last_call(node).zip(self.progress.peer_verdicts.failing_since(node));
        times.is_some_and(|(call, silence)| call > silence && call.elapsed() < CALL_INTERVAL)
    }
}
