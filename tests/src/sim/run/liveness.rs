//! The check of liveness: while a sound majority of the voters can talk, each payment is answered within a bound.
//!
//! It runs when the cluster has recovered from all other faults, because only then is it certain which nodes are sound.
//! One lasting fault strikes, mostly the leader, and stays until all payments are answered. They go to sound voters only.

use super::Simulation;
use crate::note;
use crate::sim::faults::LastingFault;
use crate::sim::scheduler::rng;
use node::raft::NodeId;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The most time for a payment. It includes the time in which the cluster notices the fault, and changes its leader.
const BOUND: Duration = Duration::from_secs(15);
/// The time for which a caller waits for one node, as in the SDK.
const PATIENCE: Duration = Duration::from_secs(4);
/// The pause before each attempt.
const PAUSE: Duration = Duration::from_millis(50);
/// The number of payments. In half of the seeds, they are enough for a checkpoint, which a disk that hangs holds up.
const PAYMENTS: usize = 24;

/// The payments of the check.
#[derive(Clone, Copy, Debug, Default)]
pub struct Liveness {
    /// The number of those that were answered.
    pub payments: u64,
    /// The time of the slowest one.
    pub slowest: Duration,
}

impl Simulation {
    /// Makes payments under a lasting fault. Makes none if that would leave no sound majority.
    pub(super) async fn check_liveness(&self) -> Liveness {
        let mut random = rng(self.injector.config.seed, 15);
        let mut liveness = Liveness::default();
        let Some((fault, node)) = self.injector.pick_lasting(&mut random) else { return liveness };
        let Some(sound) = self.sound_majority((fault != LastingFault::Overload).then_some(node)) else {
            note!(self.trace(), "no sound majority would be left by {fault:?} at node {node}");
            return liveness;
        };
        let payments = async {
            for first in 0..PAYMENTS {
                let Some(took) = self.pay(&sound, first).await else {
                    let bound = BOUND.as_secs();
                    let nodes = self.describe_nodes();
                    let said = format!(
                        "a payment has no answer after {bound} s under {fault:?} at node {node}, although {sound:?} are sound: {nodes}"
                    );
                    return self.report_violation("liveness", &said);
                };
                liveness.payments += 1;
                liveness.slowest = liveness.slowest.max(took);
            }
        };
        self.injector.coverage.resume();
        self.injector.during((fault, node), &self.client_state, &mut random, payments).await;
        self.injector.coverage.end();
        self.wait_for_recovery().await;
        liveness
    }

    /// The sound voters apart from the victim, if they are a majority beyond doubt.
    fn sound_majority(&self, victim: Option<NodeId>) -> Option<Vec<NodeId>> {
        let standing = self.nodes().node(self.nodes().leader()?)?.0.consensus().status();
        let is_sound = |voter: &NodeId| {
            Some(*voter) != victim
                && self.nodes().with_node(*voter, |sim_node| sim_node.is_sound()) == Some(true)
        };
        let sound: Vec<NodeId> = standing.voters.iter().copied().filter(is_sound).collect();
        let is_settled = !standing.joint && self.injector.changing.load(Ordering::Relaxed) == 0;
        (is_settled && sound.len() * 2 > standing.voters.len()).then_some(sound)
    }

    /// Sends a payment to one of these nodes after another. Returns the time until its answer, if that is within the bound.
    async fn pay(&self, nodes: &[NodeId], first: usize) -> Option<Duration> {
        let clients = &self.client_state;
        let begun = Instant::now();
        let op = clients.begin(clients.workload.lock().payment(clients.now()));
        for node in nodes.iter().cycle().skip(first) {
            sleep(PAUSE).await;
            let left = BOUND.checked_sub(begun.elapsed())?;
            if clients.send_within(*node, &[op], PATIENCE.min(left)).await.is_some() {
                return Some(begun.elapsed());
            }
        }
        None
    }
}
