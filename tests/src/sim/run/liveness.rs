//! The liveness check: while a quorum of healthy voters can talk, each payment is answered within a bound.
//!
//! It runs when the cluster has recovered from all other faults, because only then is it certain which
//! nodes are healthy. One lasting fault strikes, mostly the leader, and stays until all payments are
//! answered. The payments go to healthy voters only.

use super::Simulation;
use crate::note;
use crate::sim::faults::LastingFault;
use crate::sim::random::{rng, stream};
use node::raft::NodeId;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The maximum time for a payment. It includes the time in which the cluster notices the fault, and
/// changes its leader.
pub(super) const LIVENESS_BOUND: Duration = Duration::from_secs(15);
/// The timeout of one attempt at one node, as in the SDK.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(4);
/// The pause before each attempt.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// The number of payments. In half of the seeds they are enough to start a checkpoint, which a
/// hanging disk then blocks.
const PAYMENTS: usize = 24;

/// The payments of the check.
#[derive(Clone, Copy, Debug, Default)]
pub struct Liveness {
    /// The number of those that were answered.
    pub payments: u64,
    /// The time of the slowest one.
    pub slowest: Duration,
    /// Under a faulty minority: the number of voters, and of the faulty ones that have led.
    pub voters: usize,
    pub faulty_leaders: u64,
}

impl Simulation {
    /// Makes payments under a lasting fault. Makes none if the fault would leave no healthy quorum.
    pub(super) async fn check_liveness(&self) -> Liveness {
        let mut rng = rng(self.injector.config.seed, stream::LIVENESS);
        let mut liveness = Liveness::default();
        let Some((fault, node)) = self.injector.pick_lasting(&mut rng) else { return liveness };
        let victim = if fault == LastingFault::Overload { None } else { Some(node) };
        let Some(healthy) = self.healthy_quorum(victim) else {
            note!(self.trace(), "no sound majority would be left by {fault:?} at node {node}");
            return liveness;
        };

        let payments = async {
            for first_node in 0..PAYMENTS {
                let Some(latency) = self.pay(&healthy, first_node, LIVENESS_BOUND).await else {
                    let bound = LIVENESS_BOUND.as_secs();
                    let nodes = self.describe_nodes();
                    let violation = format!(
                        "a payment has no answer after {bound} s under {fault:?} at node {node}, although {healthy:?} are sound: {nodes}"
                    );
                    return self.report_violation("liveness", &violation);
                };
                liveness.payments += 1;
                liveness.slowest = liveness.slowest.max(latency);
            }
        };

        self.injector.coverage.resume();
        self.injector.with_fault(fault, node, &self.clients, &mut rng, payments).await;
        self.injector.coverage.pause();
        self.wait_for_catch_up().await;
        liveness
    }

    /// Returns the healthy voters apart from the victim, if they are a quorum and no membership change
    /// is running.
    pub(super) fn healthy_quorum(&self, victim: Option<NodeId>) -> Option<Vec<NodeId>> {
        let (leader, _) = self.nodes().leader_node()?;
        let status = leader.consensus().status();
        let is_healthy = |voter: &NodeId| {
            Some(*voter) != victim
                && self.nodes().with_node(*voter, |sim_node| sim_node.is_healthy()) == Some(true)
        };
        let healthy: Vec<NodeId> = status.voters.iter().copied().filter(is_healthy).collect();
        let is_settled = !status.joint && self.injector.running_changes.load(Ordering::Relaxed) == 0;
        (is_settled && healthy.len() * 2 > status.voters.len()).then_some(healthy)
    }

    /// Sends a payment to one of these nodes after another. Returns the time until its answer, if that is
    /// within the bound.
    pub(super) async fn pay(&self, nodes: &[NodeId], first_node: usize, bound: Duration) -> Option<Duration> {
        let clients = &self.clients;
        let started = Instant::now();
        let op = clients.begin(clients.workload.lock().payment(clients.now()));
        for node in nodes.iter().cycle().skip(first_node) {
            sleep(RETRY_BACKOFF).await;
            let remaining = bound.checked_sub(started.elapsed())?;
            if clients.send_within(*node, &[op], ATTEMPT_TIMEOUT.min(remaining)).await.is_some() {
                return Some(started.elapsed());
            }
        }
        None
    }
}
