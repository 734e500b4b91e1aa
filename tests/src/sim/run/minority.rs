//! Liveness mode: when the random faults end, only a majority of the voters is healed, with the links among
//! them. The others keep what has happened to them, and each gets a fault for good. Payments at the healed
//! voters must be decided all the same.

use super::Simulation;
use super::liveness::{LIVENESS_BOUND, Liveness};
use crate::note;
use crate::sim::faults::NodeFault;
use crate::sim::random::{rng, stream};
use futures::future::{join, join_all};
use node::raft::{NodeId, RaftStatus};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time for which payments are made. The slowest fault takes seven seconds to be noticed.
const DURATION: Duration = Duration::from_secs(10);
/// The time in which the lasting faults of the random phase end.
const WIND_DOWN: Duration = Duration::from_millis(200);
const PAYMENT_INTERVAL: Duration = Duration::from_millis(200);

impl Simulation {
    /// Makes no payments if the voters are changing, or if no majority has intact data.
    pub(super) async fn check_faulty_minority(&self) -> Liveness {
        let mut rng = rng(self.injector.config.seed, stream::FAULTY_MINORITY);
        let mut liveness = Liveness::default();
        sleep(WIND_DOWN).await;
        let Some((core, faulty)) = self.pick_majority(&mut rng) else { return liveness };
        note!(self.trace(), "only {core:?} are healed");
        self.heal_only(&core);

        let faults: Vec<(NodeId, NodeFault)> =
            faulty.iter().map(|node| (*node, NodeFault::pick(&mut rng))).collect();
        let is_over = AtomicBool::new(false);
        let keepers = faults.iter().map(|&(node, fault)| {
            self.injector.keep_faulty(node, fault, &self.clients, SmallRng::from_rng(&mut rng), &is_over)
        });
        let keepers = join_all(keepers);
        let payments = async {
            let started = Instant::now();
            let mut faulty_leaders = BTreeSet::new();
            while started.elapsed() < DURATION {
                faulty_leaders.extend(self.nodes().leader().filter(|leader| faulty.contains(leader)));
                let Some(latency) = self.pay(&core, liveness.payments as usize, LIVENESS_BOUND).await else {
                    self.report_standstill(&core, &faults);
                    break;
                };
                liveness.payments += 1;
                liveness.slowest = liveness.slowest.max(latency);
                sleep(PAYMENT_INTERVAL).await;
            }
            liveness.voters = core.len() + faulty.len();
            liveness.faulty_leaders = faulty_leaders.len() as u64;
            is_over.store(true, Ordering::Relaxed);
        };
        join(keepers, payments).await;
        liveness
    }

    fn statuses(&self) -> Vec<RaftStatus> {
        let nodes = self.nodes().up().into_iter().filter_map(|node| self.nodes().node(node));
        nodes.map(|(node, _)| node.consensus().status()).collect()
    }

    /// Divides the voters into the smallest majority and the others.
    fn pick_majority(&self, rng: &mut SmallRng) -> Option<(Vec<NodeId>, Vec<NodeId>)> {
        let newest = self.statuses().into_iter().max_by_key(|status| (status.applied, status.last_log))?;
        if newest.joint || self.injector.running_changes.load(Ordering::Relaxed) > 0 {
            return None;
        }
        // The last ones are left out. Among equals, a leader hands over to the highest id.
        let mut voters: Vec<NodeId> = newest.voters.into_iter().collect();
        if rng.random() {
            voters.shuffle(rng);
        }
        let leader = self.nodes().leader().filter(|_| rng.random_ratio(4, 5));
        let is_intact =
            |node: NodeId| self.nodes().with_node(node, |sim_node| sim_node.is_intact()) == Some(true);
        voters.sort_by_key(|voter| (!is_intact(*voter), Some(*voter) == leader));
        let faulty = voters.split_off(voters.len().min(voters.len() / 2 + 1));
        (!faulty.is_empty() && voters.iter().all(|voter| is_intact(*voter))).then_some((voters, faulty))
    }

    fn heal_only(&self, core: &[NodeId]) {
        let net = &self.injector.net;
        let mut cut = net.cut_links();
        cut.retain(|link| !(core.contains(&link.from) && core.contains(&link.to)));
        net.set_cut_links(cut);
        self.disable_random_faults();
        core.iter().for_each(|node| self.nodes().heal(*node));
    }

    /// Reports that nothing is decided, unless an earlier change of the voters has taken effect, and has cost
    /// the majority.
    fn report_standstill(&self, core: &[NodeId], faults: &[(NodeId, NodeFault)]) {
        let has_majority = |status: &RaftStatus| {
            !status.joint
                && core.iter().filter(|node| status.voters.contains(node)).count() * 2 > status.voters.len()
        };
        if self.statuses().iter().filter(|status| core.contains(&status.node)).all(has_majority) {
            let bound = LIVENESS_BOUND.as_secs();
            let nodes = self.describe_nodes();
            let violation = format!(
                "a payment has no answer after {bound} s under {faults:?}, although {core:?} are healed: {nodes}"
            );
            self.report_violation("minority", &violation);
        }
    }
}
