//! Samples this node's progress for its health check. [`fitness`] makes the verdict from the samples.

use crate::health::fitness::{self, FitnessFacts, Progress, SAMPLE_INTERVAL, StallDetector};
use crate::health::last_survey::Surveys;
use crate::peers::{CLOCK_CHECK_INTERVAL, Peers};
use crate::raft::consensus::Role;
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, NodeId, RaftStatus, SnapshotProgress, clocks};
use crate::read::Reads;
use proto::v1::{Fitness, Margin};
use state::State;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The interval at which the leader is asked for a read index.
const PROBE_INTERVAL: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The health check of this node.
pub(crate) struct Health {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub reads: Reads,
    pub applied: watch::Receiver<u64>,
    pub promises_checked: watch::Receiver<bool>,
    /// The progress of an incoming snapshot.
    pub snapshot_progress: SnapshotProgress,
    pub surveys: Surveys,
    /// The samples.
    pub progress: Progress,
}

impl Health {
    /// Takes samples for ever. It needs a task of its own, which never waits for the state.
    pub async fn run(self: Arc<Self>) {
        let samples = async {
            loop {
                sleep(SAMPLE_INTERVAL).await;
                self.sample();
            }
        };
        tokio::select! {
            biased;
            never = self.probe_leader() => match never {},
            () = samples => {}
        }
    }

    /// Asks the leader for a read index at intervals. A node remembers a leader that it has lost, so only a
    /// response proves that there is one.
    async fn probe_leader(&self) -> Infallible {
        let progress = &self.progress;
        loop {
            progress.is_read_index_pending.store(true, Relaxed);
            match self.reads.read_index().await {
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

    fn sample(&self) {
        let consensus = &self.consensus;
        let progress = &self.progress;
        let status = consensus.status();
        let applied = *self.applied.borrow();
        let committed = status.committed.max(progress.committed.load(Relaxed));
        let leads = status.role == Role::Leader;

        let leader_verdict = match status.leader {
            Some(leader) if !leads => Some(self.peers.verdicts.fitness(leader)),
            _ => None,
        };
        let is_leader_stalled = matches!(leader_verdict, Some(Fitness::NotApplying | Fitness::NotDeciding));

        let has_called =
            |voter: NodeId| consensus.last_call(voter).is_some_and(|at| at.elapsed() < CLOCK_CHECK_INTERVAL);
        let callers = status.voters.iter().filter(|voter| **voter == status.node || has_called(**voter));
        let is_called = callers.count() * 2 > status.voters.len();

        let is_undecided = status.last_log > committed || clocks::is_skewed(consensus.clock_skew_ms());
        let syncs = consensus.sync_progress();
        let reads = self.state.read_metrics();
        let surveys = self.surveys.progress();

        let mut stalls = progress.stalls.lock();
        stalls
            .read_index
            .sample(progress.is_read_index_pending.load(Relaxed) && !status.members.is_empty(), 0);
        stalls.leader.sample(is_leader_stalled, status.term);
        stalls.inbound_calls.sample(status.voters.contains(&status.node) && !is_called, 0);
        stalls.apply.sample(applied < committed, applied);
        stalls.commit.sample(leads && is_undecided, committed);
        stalls.sync.sample(syncs.is_pending, syncs.finished);
        stalls.read.sample(reads.is_reading(), reads.ended());
        stalls.survey.sample(surveys.is_pending, surveys.finished);
        stalls.tenure.sample(leads, status.term);
    }

    /// The verdict of this node on itself. A node without a cluster has none.
    pub fn fitness(&self) -> Fitness {
        if self.pool.cluster().is_none() {
            return Fitness::Unspecified;
        }
        let facts = FitnessFacts {
            election_timeout: self.election_time(),
            is_removed: *self.consensus.removed.borrow(),
            is_barred: !*self.promises_checked.borrow() || self.consensus.is_below_vote_floor(),
            is_installing: self.snapshot_progress.is_installing(),
            is_receiving: self.snapshot_progress.describe().is_some(),
            has_lost_quorum: self.consensus.has_lost_quorum(),
        };
        fitness::verdict(facts, &self.progress.stalls.lock())
    }

    /// True if no leader has answered this node for long.
    pub fn is_cut_off(&self) -> bool {
        self.progress.stalls.lock().is_cut_off(self.election_time())
    }

    /// The election timeout, extended by a sync. A node that waits for an election on slow disks is not cut
    /// off.
    fn election_time(&self) -> Duration {
        self.consensus.election_timeout() + self.consensus.usual_sync_time()
    }

    /// On the leader: the voters that are unresponsive, or lack much of its log.
    pub fn lagging_voters(&self, status: &RaftStatus) -> Vec<NodeId> {
        let is_settled = status.role == Role::Leader && self.progress.stalls.lock().has_led_long_enough();
        if !is_settled {
            return Vec::new();
        }
        status.voters.iter().copied().filter(|voter| !status.is_caught_up(*voter)).collect()
    }

    /// The number of voters that may still fail, based on the fitness that they have recently reported.
    pub fn margin(&self, status: &RaftStatus) -> Margin {
        let lagging = self.lagging_voters(status);
        let verdict_of = |node: &NodeId| {
            fitness::with_leader_view(self.peers.verdicts.fitness(*node), lagging.contains(node))
        };
        let responds = |node: &&NodeId| match status.role {
            Role::Leader => status.responsive.contains(node),
            _ => self.peers.verdicts.failing_since(**node).is_none(),
        };
        let others = status.voters.iter().filter(responds).map(|node| (*node, verdict_of(node)));
        let verdicts = others.chain([(status.node, self.fitness())]).collect();
        fitness::margin(&status.voters, &verdicts, status.leader)
    }
}
