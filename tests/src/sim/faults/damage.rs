//! Damages and deletes the data of nodes.

use super::FaultInjector;
use crate::note;
use crate::sim::config::SCRUB_ROUND;
use crate::sim::coverage::FaultEffect;
use crate::sim::nodes::FlippedBit;
use node::raft::NodeId;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::os::unix::fs::FileExt;
use std::time::Duration;

/// The absence of nodes that remember what another node has forgotten. It is longer than an
/// election.
const QUORUM_DOWNTIME: Duration = Duration::from_secs(8);

impl FaultInjector {
    pub(super) fn lose_checkpoint(&self, node: NodeId, rng: &mut SmallRng) {
        let Some(folder) = self.nodes.with_node(node, |sim_node| sim_node.folder.join("sm")) else { return };
        // Deletes everything, CURRENT, or any file.
        let files = self.nodes.files(node, "sm");
        let lost = match (rng.random_range(0..4), files.choose(rng)) {
            (0, _) => std::fs::remove_dir_all(folder).is_ok(),
            (1, _) => std::fs::remove_file(folder.join("CURRENT")).is_ok(),
            (_, Some(file)) => std::fs::remove_file(file).is_ok(),
            (_, None) => false,
        };
        if lost {
            note!(self.trace, "node {node} has lost its checkpoint");
            let phase = self.coverage.phase();
            self.nodes.with_node(node, |sim_node| {
                sim_node.pending_damage.push((FaultEffect::LostCheckpoint, phase))
            });
        }
    }

    /// Picks a node that the cluster can lose for good. Returns none while an earlier one has not
    /// caught up.
    fn pick_expendable(&self, preferred: Option<NodeId>, rng: &mut SmallRng) -> Option<NodeId> {
        let is_damaged = |node: &NodeId| {
            self.nodes
                .with_node(*node, |sim_node| sim_node.damaged || sim_node.lost || sim_node.has_damaged_log())
                == Some(true)
        };
        if self.nodes.all().iter().any(is_damaged) || !self.can_lose_voter() {
            return None;
        }
        preferred.or_else(|| self.random_node(rng))
    }

    /// Makes a voter forget all of its promises, or the latest.
    pub(super) async fn lose_data(&self, fault: FaultEffect, rng: &mut SmallRng) {
        // The first time makes the copy. The second time puts it back.
        let has_copy =
            |node: &NodeId| self.nodes.with_node(*node, |sim_node| sim_node.has_copy()) == Some(true);
        let preferred =
            self.nodes.up().into_iter().find(|node| fault == FaultEffect::OldCopy && has_copy(node));
        let Some(node) = self.pick_expendable(preferred, rng) else { return };
        let phase = self.coverage.phase();
        if (fault == FaultEffect::LostDisk || preferred.is_some()) && rng.random() {
            self.take_down_quorum(node, rng).await;
        } else {
            self.take_down(node, true, Duration::from_millis(rng.random_range(50..500))).await;
        }
        if self.nodes.lose_data(node, fault, phase) {
            note!(self.trace, "node {node}: {fault:?}");
        }
    }

    /// Takes a node down in a way that makes its memory matter. It decides entries with a bare
    /// majority, and the rest of that majority is still away when the others return.
    async fn take_down_quorum(&self, node: NodeId, rng: &mut SmallRng) {
        let leader = self.nodes.leader();
        let voters = leader
            .and_then(|leader| self.nodes.node(leader))
            .map(|(leader, _)| leader.consensus().status().voters);
        let voters = voters.unwrap_or_default();
        let others = voters.iter().copied().filter(|voter| *voter != node && Some(*voter) != leader);
        let absent: Vec<NodeId> = others.take(voters.len().saturating_sub(1) / 2).collect();
        for voter in &absent {
            self.take_down(*voter, true, QUORUM_DOWNTIME).await;
        }
        tokio::time::sleep(Duration::from_millis(rng.random_range(500..2_000))).await;
        let rest = voters.iter().filter(|voter| !absent.contains(voter) && **voter != node);
        for voter in rest.chain([&node]) {
            self.take_down(*voter, true, QUORUM_DOWNTIME).await;
        }
        for back in absent.iter().chain([&node]) {
            self.nodes.with_node(*back, |sim_node| sim_node.down_until = None);
        }
    }

    /// Flips a bit in a file of one node. The node may go on running if it scrubs its files.
    pub(super) async fn flip_bit(&self, rng: &mut SmallRng) {
        let Some(node) = self.pick_expendable(None, rng) else { return };
        if self.config.state.scrub_interval != SCRUB_ROUND || rng.random_ratio(1, 3) {
            self.take_down(node, true, Duration::from_millis(rng.random_range(50..500))).await;
        }
        let folder = ["log", "journal", "snap", "sm"][rng.random_range(0..4)];
        let files = self.nodes.files(node, folder);
        let Some(path) = files.choose(rng) else { return };
        let Ok(mut bytes) = std::fs::read(path) else { return };
        let offset = rng.random_range(0..bytes.len());
        bytes[offset] ^= 1 << rng.random_range(0..8);
        let byte = bytes[offset];
        if std::fs::File::options()
            .write(true)
            .open(path)
            .and_then(|file| file.write_all_at(&[byte], offset as u64))
            .is_ok()
        {
            note!(
                self.trace,
                "node {node}: a bit is flipped at byte {offset} of {}",
                self.nodes.strip_folder(&path.display().to_string())
            );
            let phase = self.coverage.phase();
            self.nodes.with_node(node, |sim_node| {
                let file = path.strip_prefix(&sim_node.folder).unwrap_or(path).to_path_buf();
                sim_node.damaged = true;
                sim_node.flips.push(FlippedBit { file, offset, byte });
                sim_node.pending_damage.push((FaultEffect::BitFlip, phase));
            });
        }
    }

    /// Returns true if the cluster can lose one more voter for good.
    fn can_lose_voter(&self) -> bool {
        let Some((node, _)) = self.nodes.leader().and_then(|leader| self.nodes.node(leader)) else {
            return false;
        };
        let voters = node.consensus().status().voters;
        let lost = |voter: &&NodeId| self.nodes.with_node(**voter, |sim_node| sim_node.lost) != Some(false);
        voters.len() >= 3 && voters.iter().filter(lost).count() == 0
    }
}
