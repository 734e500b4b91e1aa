//! The check of a blink: after disks have failed for a few seconds, payments go on, and no node has given up
//! any data.
//!
//! It runs when the cluster has recovered from all other faults, because only then is every repair a wrong
//! one.

use super::Simulation;
use super::liveness::LIVENESS_BOUND;
use crate::sim::random::{rng, stream};
use futures::future::join;
use node::raft::NodeId;
use rand::RngExt;
use std::collections::BTreeSet;
use std::ffi::OsString;

/// The check runs in one seed of this number.
const ONE_IN: u32 = 3;

impl Simulation {
    pub(super) async fn check_blink(&self) {
        let mut rng = rng(self.injector.config.seed, stream::BLINK_CHECK);
        let Some(healthy) = self.healthy_quorum(None).filter(|_| rng.random_ratio(1, ONE_IN)) else { return };
        let quarantines = || healthy.iter().map(|node| self.quarantine(*node)).collect::<Vec<_>>();
        let before = quarantines();

        self.injector.coverage.resume();
        join(self.injector.blink(&mut rng), self.pay(&healthy, 0, LIVENESS_BOUND)).await;
        self.injector.coverage.pause();
        if self.pay(&healthy, 0, LIVENESS_BOUND).await.is_none() {
            let nodes = self.describe_nodes();
            self.report_violation(
                "blink",
                &format!("a payment has no answer although the disks work again: {nodes}"),
            );
        }
        self.wait_for_catch_up().await;
        let after = quarantines();
        if after != before {
            self.report_violation("blink", &format!("{healthy:?} have set intact data aside: {after:?}"));
        }
    }

    fn quarantine(&self, node: NodeId) -> BTreeSet<OsString> {
        let folder = self.nodes().with_node(node, |sim_node| sim_node.folder.join("quarantine"));
        let entries = folder.into_iter().flat_map(|folder| folder.read_dir()).flatten().flatten();
        entries.map(|entry| entry.file_name()).collect()
    }
}
