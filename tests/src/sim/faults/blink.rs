//! Disks that blink: they fail reads or writes for a few seconds, as when a storage path fails over. No
//! stored byte changes.

use super::{FaultInjector, millis};
use crate::note;
use crate::sim::machine::{Blink, CrashKind};
use node::raft::NodeId;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::sleep;

const KINDS: [Blink; 5] =
    [Blink::StateReads, Blink::Reads, Blink::Writes, Blink::ReadsAndWrites, Blink::Stall];

impl FaultInjector {
    /// Lets disks blink now and then, beside all other faults, until the fault phase is over.
    pub async fn run_blinks(self: Arc<Self>, mut rng: SmallRng) {
        loop {
            sleep(millis(&mut rng, 1_000..=6_000)).await;
            if self.is_over.load(Ordering::Relaxed) {
                return;
            }
            self.blink(&mut rng).await;
        }
    }

    /// Lets the disk of one node blink, or all disks at once. Returns when they work again.
    pub async fn blink(&self, rng: &mut SmallRng) {
        let kind = *KINDS.choose(rng).expect("there are kinds");
        let nodes: Vec<NodeId> =
            if rng.random() { self.nodes.all() } else { self.leader_or_any(rng).into_iter().collect() };
        note!(self.trace, "the disks of {nodes:?} blink: {kind:?}");
        for node in &nodes {
            self.nodes.set_blink(*node, Some(kind));
        }
        // A node reads most of its files only at a start.
        if rng.random() {
            for node in &nodes {
                self.nodes.crash(*node, CrashKind::Kill).await;
            }
        }
        sleep(millis(rng, 100..=3_000)).await;
        for node in &nodes {
            self.nodes.set_blink(*node, None);
        }
        note!(self.trace, "the disks work again");
    }
}
