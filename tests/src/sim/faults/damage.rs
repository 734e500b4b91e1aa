//! Faults that corrupt or delete the data of nodes: flipped bits, damaged logs, lost checkpoints, and disks
//! that are lost or reverted.

use super::FaultInjector;
use crate::bad_sector;
use crate::log_damage::{EntryDamage, ScatteredDamage, tear_last_write};
use crate::note;
use crate::sim::config::SCRUB_INTERVAL;
use crate::sim::coverage::FaultEffect;
use crate::sim::machine::CrashKind;
use crate::sim::nodes::FlippedBit;
use node::raft::NodeId;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

/// The downtime of the nodes that still have the entries which another node has lost. It is longer
/// than an election.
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

    /// Picks a node that the cluster can lose for good. Returns none while an earlier one has not caught up.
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

    /// Deletes a voter's disk, or reverts it to an older copy.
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
            self.take_down(node, CrashKind::Kill, Duration::from_millis(rng.random_range(50..500))).await;
        }
        if self.nodes.lose_data(node, fault, phase) {
            note!(self.trace, "node {node}: {fault:?}");
        }
    }

    /// Takes a node down in a way that makes its data matter. It commits entries with a bare quorum,
    /// and the rest of that quorum is still down when the other voters return.
    async fn take_down_quorum(&self, node: NodeId, rng: &mut SmallRng) {
        let leader = self.nodes.leader();
        let voters = self.nodes.leader_node().map(|(leader, _)| leader.consensus().status().voters);
        let voters = voters.unwrap_or_default();
        let others = voters.iter().copied().filter(|voter| *voter != node && Some(*voter) != leader);
        let absent: Vec<NodeId> = others.take(voters.len().saturating_sub(1) / 2).collect();
        for voter in &absent {
            self.take_down(*voter, CrashKind::Kill, QUORUM_DOWNTIME).await;
        }
        tokio::time::sleep(Duration::from_millis(rng.random_range(500..2_000))).await;
        let remaining_voters = voters.iter().filter(|voter| !absent.contains(voter) && **voter != node);
        for voter in remaining_voters.chain([&node]) {
            self.take_down(*voter, CrashKind::Kill, QUORUM_DOWNTIME).await;
        }
        for returning in absent.iter().chain([&node]) {
            self.nodes.with_node(*returning, |sim_node| sim_node.down_until = None);
        }
    }

    /// Flips a bit in a file of one node, or makes a bad sector there. The node may go on running if it
    /// scrubs its files.
    pub(super) async fn flip_bit(&self, rng: &mut SmallRng) {
        let Some(node) = self.pick_expendable(None, rng) else { return };
        if self.config.state.scrub_interval != SCRUB_INTERVAL || rng.random_ratio(1, 3) {
            self.take_down(node, CrashKind::Kill, Duration::from_millis(rng.random_range(50..500))).await;
        }

        let folder = ["log", "journal", "snap", "sm"][rng.random_range(0..4)];
        let mut files = self.nodes.files(node, folder);
        if folder == "journal" {
            files.extend(self.nodes.files(node, "backfill"));
        }
        let Some(path) = files.choose(rng) else { return };
        let Ok(bytes) = std::fs::read(path) else { return };
        let offset = rng.random_range(0..bytes.len());
        // Bad sectors in logs are a fault of their own.
        if folder != "log" && offset + bad_sector::MARKER.len() <= bytes.len() && rng.random() {
            bad_sector::make(path, offset as u64);
            if let Some((_, machine)) = self.nodes.node(node) {
                machine.expect_bad_sectors();
            }
            return self.record_damage(node, path, offset, FaultEffect::BadSector);
        }
        let byte = bytes[offset] ^ (1 << rng.random_range(0..8));
        let Ok(file) = std::fs::File::options().write(true).open(path) else { return };
        if file.write_all_at(&[byte], offset as u64).is_err() {
            return;
        }
        self.record_damage(node, path, offset, FaultEffect::BitFlip);
    }

    /// Cuts the power of all nodes, and damages most of their logs. Each committed entry stays intact on some
    /// node.
    pub(super) async fn damage_logs(&self, rng: &mut SmallRng) {
        let Some((leader, _)) = self.nodes.leader_node() else { return };
        let committed = leader.state().applied().index();
        drop(leader);
        if self.pick_expendable(None, rng).is_none() {
            return;
        }
        for node in self.nodes.up() {
            self.take_down(node, CrashKind::PowerCut, Duration::from_millis(rng.random_range(50..1_000)))
                .await;
        }

        let mut damage =
            ScatteredDamage::among(committed.saturating_sub(rng.random_range(20..200))..=committed);
        for node in self.nodes.down() {
            let Some(folder) = self.nodes.with_node(node, |sim_node| sim_node.folder.clone()) else {
                continue;
            };
            // A node that has only just joined knows nobody to ask.
            if !folder.join("MEMBERS").exists() || !folder.join("VOTE").exists() {
                continue;
            }
            let (kind, effect) = match rng.random() {
                true => (EntryDamage::FlippedBit, FaultEffect::BitFlip),
                false => (EntryDamage::BadSector, FaultEffect::BadSector),
            };
            if rng.random_ratio(3, 4)
                && let Some((path, offset)) = damage.strike(&folder, kind, rng)
            {
                self.record_damage(node, &path, offset as usize, effect);
            }
            if rng.random()
                && let Some((path, offset)) = tear_last_write(&folder, rng)
            {
                self.record_damage(node, &path, offset as usize, FaultEffect::TornWrite);
            }
        }
    }

    /// Records that a byte of a node's file is wrong.
    fn record_damage(&self, node: NodeId, path: &Path, offset: usize, effect: FaultEffect) {
        let byte = std::fs::read(path).expect("the damaged file")[offset];
        let name = self.nodes.strip_folder(&path.display().to_string());
        note!(self.trace, "node {node}: {effect:?} at byte {offset} of {name}");
        let phase = self.coverage.phase();
        self.nodes.with_node(node, |sim_node| {
            let file = path.strip_prefix(&sim_node.folder).unwrap_or(path).to_path_buf();
            sim_node.damaged = true;
            sim_node.flips.push(FlippedBit { file, offset, byte });
            sim_node.pending_damage.push((effect, phase));
        });
    }

    /// Returns true if the cluster can lose one more voter for good.
    fn can_lose_voter(&self) -> bool {
        let Some((node, _)) = self.nodes.leader_node() else {
            return false;
        };
        let voters = node.consensus().status().voters;
        voters.len() >= 3 && !voters.iter().any(|voter| self.nodes.is_lost(*voter))
    }
}
