//! The check of a slow cluster: while all disks are slow, the leader stays, payments are answered, and a
//! killed leader is replaced.
//!
//! Like the liveness check, it runs when the cluster has recovered from all other faults.

use super::Simulation;
use crate::note;
use crate::sim::faults::LastingFault;
use crate::sim::machine::CrashKind;
use crate::sim::random::{rng, stream};
use node::raft::NodeId;
use rand::RngExt;
use std::time::Duration;
use tokio::time::Instant;

/// The check runs in one seed of this number.
const ONE_IN: u32 = 4;
/// The maximum time for a payment. It includes an election.
const BOUND: Duration = Duration::from_secs(30);
/// The number of payments before the leader is killed.
const PAYMENTS: usize = 6;
/// An earlier fault may still cause one change of the leader. Slow disks would cause one after another.
const MAX_LEADER_CHANGES: usize = 1;

impl Simulation {
    /// Makes payments while all disks are slow. Makes none unless the cluster could do without its leader.
    pub(super) async fn check_slow_disks(&self) {
        let mut rng = rng(self.injector.config.seed, stream::SLOW_DISKS);
        let Some(leader) = self.nodes().leader().filter(|_| rng.random_ratio(1, ONE_IN)) else { return };
        let Some(others) = self.healthy_quorum(Some(leader)) else { return };
        let fault = LastingFault::slow_disks(&mut rng);
        let checks = async {
            let result = match self.pay_under_one_leader(&others).await {
                Ok(()) => self.pay_without_leader().await,
                Err(violation) => Err(violation),
            };
            if let Err(violation) = result {
                self.report_violation(
                    "liveness",
                    &format!("{violation} under {fault:?}: {}", self.describe_nodes()),
                );
            }
        };
        self.injector.with_fault(fault, leader, &self.clients, &mut rng, checks).await;
        self.wait_for_recovery().await;
    }

    async fn pay_under_one_leader(&self, nodes: &[NodeId]) -> Result<(), &'static str> {
        let mut terms = vec![self.leader_term()];
        for first_node in 0..PAYMENTS {
            self.pay(nodes, first_node, BOUND).await.ok_or("a payment has no answer")?;
            terms.push(self.leader_term());
        }
        terms.dedup();
        if terms.len() - 1 > MAX_LEADER_CHANGES { Err("one leader follows another") } else { Ok(()) }
    }

    fn leader_term(&self) -> Option<u64> {
        self.nodes().leader_node().map(|(leader, _)| leader.consensus().term())
    }

    /// Kills the leader, and keeps it down until a payment is answered.
    async fn pay_without_leader(&self) -> Result<(), &'static str> {
        let Some(leader) = self.nodes().leader() else { return Ok(()) };
        let Some(others) = self.healthy_quorum(Some(leader)) else { return Ok(()) };
        self.nodes().with_node(leader, |sim_node| sim_node.down_until = Some(Instant::now() + BOUND));
        self.nodes().crash(leader, CrashKind::Kill).await;
        let latency = self.pay(&others, 0, BOUND).await;
        note!(self.trace(), "after node {leader} was killed, a payment took {latency:?}");
        self.nodes().with_node(leader, |sim_node| sim_node.down_until = None);
        latency.map(drop).ok_or("a payment has no answer after the leader was killed")
    }
}
