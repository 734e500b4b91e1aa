//! Faults that last while every process runs: disks that hang or are slow, one-way partitions, and overload.

use super::FaultInjector;
use crate::note;
use crate::sim::clients::SimClients;
use crate::sim::coverage::FaultEffect;
use crate::sim::machine::DiskPart;
use crate::sim::net::Link;
use crate::sim::random::DurationRange;
use futures::future::join_all;
use node::raft::NodeId;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::sleep;

/// The number of callers that send a batch at the same time.
const BULK_CALLERS: usize = 6;
/// The maximum number of attempts of such a caller.
const MAX_BULK_ATTEMPTS: usize = 40;

/// The time by which each sync takes longer while all disks are slow.
const SYNC_DELAY: DurationRange = DurationRange::from_millis(100, 2_000);

/// A fault that lasts until it is ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastingFault {
    /// A node's disk finishes no sync.
    Hang(DiskPart),
    /// No node can call this one, but it calls them.
    Uncallable,
    /// A node can call no other, but they call it.
    CannotCall,
    /// Many callers send a batch at once. It harms no node in particular.
    Overload,
    /// Each sync of every node's log takes so much longer.
    SlowDisks(Duration),
}

impl LastingFault {
    /// Draws how slow all disks are.
    pub fn slow_disks(rng: &mut SmallRng) -> LastingFault {
        LastingFault::SlowDisks(SYNC_DELAY.sample(rng))
    }
}

impl FaultInjector {
    /// Picks a lasting fault, and the node that it strikes.
    pub fn pick_lasting(&self, rng: &mut SmallRng) -> Option<(LastingFault, NodeId)> {
        let faults = [
            LastingFault::Hang(DiskPart::Log),
            LastingFault::Hang(DiskPart::State),
            LastingFault::Hang(DiskPart::Whole),
            LastingFault::Uncallable,
            LastingFault::CannotCall,
            LastingFault::Overload,
        ];
        Some((*faults.choose(rng)?, self.leader_or_any(rng)?))
    }

    /// Injects one lasting fault after another, beside all other faults, until the fault phase is over.
    pub async fn run_lasting(self: Arc<Self>, clients: Arc<SimClients>, mut rng: SmallRng) {
        loop {
            sleep(Duration::from_millis(rng.random_range(1_000..6_000))).await;
            if self.is_over.load(Ordering::Relaxed) {
                return;
            }
            let Some((fault, node)) = self.pick_lasting(&mut rng) else { continue };
            let fault = if rng.random_ratio(1, 5) { LastingFault::slow_disks(&mut rng) } else { fault };
            let tenths = rng.random_range(5..100);
            let duration = async {
                for _ in (0..tenths).take_while(|_| !self.is_over.load(Ordering::Relaxed)) {
                    sleep(Duration::from_millis(100)).await;
                }
            };
            self.with_fault(fault, node, &clients, &mut rng, duration).await;
        }
    }

    /// Runs `work` under a lasting fault.
    pub async fn with_fault(
        &self,
        fault: LastingFault,
        node: NodeId,
        clients: &SimClients,
        rng: &mut SmallRng,
        work: impl Future<Output = ()>,
    ) {
        note!(self.trace, "{fault:?} begins at node {node}");
        match fault {
            LastingFault::Hang(part) => {
                let Some((_, machine)) = self.nodes.node(node) else { return };
                machine.hang_during(part, work).await;
            }
            LastingFault::Uncallable | LastingFault::CannotCall => {
                let others = self.nodes.all().into_iter().filter(|other| *other != node);
                let is_inbound = fault == LastingFault::Uncallable;
                let outbound = others.map(|other| Link { from: node, to: other });
                let blocked = outbound.map(|link| if is_inbound { link.reversed() } else { link });
                let blocked: BTreeSet<Link> = blocked.collect();
                self.net.block_calls(&blocked);
                work.await;
                self.net.unblock_calls(&blocked);
            }
            LastingFault::Overload => {
                let callers = (0..BULK_CALLERS).map(|_| self.send_bulk(clients, SmallRng::from_rng(rng)));
                futures::future::join(join_all(callers), work).await;
            }
            LastingFault::SlowDisks(delay) => {
                self.delay_log_syncs(delay);
                work.await;
                self.delay_log_syncs(Duration::ZERO);
            }
        }
        note!(self.trace, "{fault:?} is over");
    }

    /// Delays the syncs of all nodes that run. A restarted node has another machine, whose disk is sound.
    fn delay_log_syncs(&self, delay: Duration) {
        for (_, machine) in self.nodes.up().into_iter().filter_map(|node| self.nodes.node(node)) {
            machine.delay_log_syncs(delay);
        }
    }

    /// Sends a batch until it is answered.
    async fn send_bulk(&self, clients: &SimClients, mut rng: SmallRng) {
        let phase = self.coverage.phase();
        let next = |_| clients.begin(clients.workload.lock().next(clients.now()));
        let ops: Vec<usize> = (0..rng.random_range(20..60)).map(next).collect();
        if clients.submit_until_known(&mut rng, &ops, MAX_BULK_ATTEMPTS).await {
            self.coverage.hit_in(FaultEffect::Overload, phase);
        }
    }
}
