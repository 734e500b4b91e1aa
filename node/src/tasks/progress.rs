//! Takes the samples of this node's progress, from which [`fitness`] makes its verdict.

use super::survey;
use crate::health::fitness::{self, Facts, ROUND, Wait};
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
const ASK_PAUSE: Duration = Duration::from_secs(3);
/// The pause after a question without an answer.
const RETRY: Duration = Duration::from_millis(20);
/// The time in which each voter calls all others, for their clocks.
const CALL_INTERVAL: Duration = Duration::from_secs(3);

/// Runs until the node stops. It needs a task of its own, which never waits for the state.
pub(crate) async fn run(shared: Arc<Shared>) {
    let samples = async {
        loop {
            sleep(ROUND).await;
            sample(&shared);
        }
    };
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        never = ask_the_leader(&shared) => match never {},
        never = survey::repeat(&shared) => match never {},
        () = samples => {}
    }
}

/// Asks for the committed index again and again. A node remembers a leader that it has lost, so only an answer counts.
async fn ask_the_leader(shared: &Shared) -> Infallible {
    let progress = &shared.progress;
    loop {
        progress.asks.store(true, Relaxed);
        match shared.reads.committed().await {
            Ok(index) => {
                progress.committed.store(index, Relaxed);
                progress.asks.store(false, Relaxed);
                progress.waits.lock().answer = Wait::default();
                sleep(ASK_PAUSE).await;
            }
            Err(_) => sleep(RETRY).await,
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
    let leader = status.leader.filter(|_| !leads).map(|leader| progress.told.fitness(leader));
    let calls = |voter: &&NodeId| {
        **voter == status.node || consensus.last_call(**voter).is_some_and(|at| at.elapsed() < CALL_INTERVAL)
    };
    let is_called = status.voters.iter().filter(calls).count() * 2 > status.voters.len();
    let is_undecided = status.last_log > committed || clocks::is_off(consensus.clock_ahead_ms());
    let (syncs_wait, synced) = consensus.syncs();
    let (survey_waits, surveyed) = shared.surveys.progress();

    let mut waits = progress.waits.lock();
    waits.answer.note(progress.asks.load(Relaxed) && !status.members.is_empty(), 0);
    waits.leader.note(matches!(leader, Some(Fitness::NotApplying | Fitness::NotDeciding)), status.term);
    waits.calls.note(status.voters.contains(&status.node) && !is_called, 0);
    waits.apply.note(applied < committed, applied);
    waits.commit.note(leads && is_undecided, committed);
    waits.sync.note(syncs_wait, synced);
    waits.survey.note(survey_waits, surveyed);
    waits.office.note(leads, status.term);
}

impl Shared {
    /// The verdict of this node on itself. A node without a cluster has none.
    pub(crate) fn fitness(&self) -> Fitness {
        if self.pool.cluster().is_none() {
            return Fitness::Unspecified;
        }
        let facts = Facts {
            election: self.consensus.election(),
            is_removed: *self.consensus.removed.borrow(),
            is_barred: !*self.promises_checked.borrow() || self.consensus.is_below_floor(),
            is_installing: self.arrival.is_read(),
            is_receiving: self.arrival.describe().is_some(),
            is_unheard: self.consensus.has_lost_its_quorum(),
        };
        fitness::verdict(facts, &self.progress.waits.lock())
    }

    /// True if no leader has answered this node for long.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.progress.waits.lock().is_cut_off(self.consensus.election())
    }

    /// On the leader: the voters that do not answer it, or lack much of its log.
    pub(crate) fn left_behind(&self, status: &RaftStatus) -> Vec<NodeId> {
        let is_settled = status.role == Role::Leader && self.progress.waits.lock().is_settled();
        status.voters.iter().copied().filter(|voter| is_settled && !status.keeps_up(*voter)).collect()
    }

    /// On the leader: the count of the voters that may fail, by the verdicts that they have told lately.
    pub(crate) fn margin(&self, status: &RaftStatus) -> Margin {
        let behind = self.left_behind(status);
        let told =
            |node: &NodeId| fitness::with_leaders(self.progress.told.fitness(*node), behind.contains(node));
        let others = status.heard.iter().map(|node| (*node, told(node)));
        let answers = others.chain([(status.node, self.fitness())]).collect();
        fitness::margin(&status.voters, &answers, Some(status.node))
    }

    /// True if a node runs, although calls to it fail: it has called this one since they do.
    pub(crate) fn cannot_call(&self, node: NodeId) -> bool {
        let times = self.consensus.last_call(node).zip(self.progress.told.silent_since(node));
        times.is_some_and(|(call, silence)| call > silence && call.elapsed() < CALL_INTERVAL)
    }
}
