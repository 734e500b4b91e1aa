//! Damage to a node's disk: the faults that it explains, and the operator's reaction.

use super::{SimNode, SimNodes};
use crate::corruption::copy_folder;
use crate::note;
use crate::sim::coverage::{self, Phase};
use crate::sim::machine::Machine;
use node::host::fault::Fault;
use node::raft::NodeId;
use node::state::{Reader, State};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

impl SimNode {
    /// Returns true if there is an older copy of its files.
    pub fn has_copy(&self) -> bool {
        self.old_copy.is_some()
    }

    /// Copies the files of a stopped node.
    pub fn make_copy(&mut self) {
        let copy = self.folder.with_extension("copy");
        copy_folder(&self.folder, &copy);
        self.old_copy = Some(copy);
    }

    /// Puts the copy back, as an operator does who then adds `--copied`.
    pub fn restore_copy(&mut self) {
        self.replace_disk();
        self.is_declared_copy = true;
    }

    /// Replaces the disk by the copy, or by an empty one if there is none.
    fn replace_disk(&mut self) {
        std::fs::remove_dir_all(&self.folder).expect("the disk is deleted");
        match self.old_copy.take() {
            Some(copy) => std::fs::rename(copy, &self.folder).expect("the copy is put back"),
            None => std::fs::create_dir(&self.folder).expect("an empty disk"),
        }
        self.disk_id += 1;
    }

    /// Returns true if the node runs, and is [intact](Self::is_intact).
    pub fn is_healthy(&self) -> bool {
        self.node.is_some() && self.is_intact()
    }

    /// Returns true if the node is not leaving, and has no damage that could still stop it or keep it from
    /// voting.
    pub fn is_intact(&self) -> bool {
        !(self.lost || self.leaving || self.lost_data || self.damaged) && self.flips.is_empty()
    }

    /// Returns true if its log has a flipped bit now.
    pub fn has_damaged_log(&self) -> bool {
        self.flips.iter().any(|flip| flip.file.starts_with("log") && flip.is_in(&self.folder))
    }

    /// Returns true if this folder had a flipped bit at the last start.
    pub fn has_flip_in(&self, folder: &str) -> bool {
        self.flips.iter().any(|flip| flip.file.starts_with(folder))
    }
}

/// A flipped bit.
#[derive(Clone, Debug)]
pub struct FlippedBit {
    /// The path within the node's folder.
    pub file: PathBuf,
    /// The offset of the byte.
    pub offset: usize,
    /// The changed byte.
    pub byte: u8,
}

impl FlippedBit {
    /// Returns true if the byte is still there.
    pub(super) fn is_in(&self, folder: &Path) -> bool {
        std::fs::read(folder.join(&self.file)).is_ok_and(|bytes| bytes.get(self.offset) == Some(&self.byte))
    }
}

/// Reads from the ledger of a node. A reader that meets corrupt data unwinds, and this returns the
/// fault that has stopped the state.
pub fn read_state<T>(state: &State, read: impl FnOnce(&Reader<'_>) -> T) -> Result<T, Fault> {
    let reader = state.offline_reader()?;
    catch_unwind(AssertUnwindSafe(|| read(&reader)))
        .map_err(|panic| state.fault().borrow().clone().unwrap_or_else(|| resume_unwind(panic)))
}

/// The damage to a node's disk.
#[derive(Clone, Copy, Default)]
struct Damage<'a> {
    /// True if a sync has failed because the disk was full.
    was_full: bool,
    /// True if a call has failed in a blink of the disk.
    has_blinked: bool,
    /// The flipped bits at the last start. Each explains corruption in its own folder only.
    flips: &'a [FlippedBit],
    /// True if the disk was lost or replaced by an older copy.
    lost_data: bool,
}

/// Returns true if the damage to its disk explains that a node stops or does not start.
fn is_explained(fault: &Fault, damage: Damage<'_>) -> bool {
    let Damage { was_full, has_blinked, flips, lost_data } = damage;
    let message = fault.to_string();
    let is_out_of_space = message.contains("no storage space") || message.contains("StorageFull");
    let damaged = |place: &str| {
        // A snapshot consists of hard links to the checkpoint's files.
        let mut parts =
            place.split(['/', ' ', ',']).flat_map(|part| [part, if part == "sm" { "snap" } else { part }]);
        parts.any(|part| flips.iter().any(|flip| flip.file.iter().next() == Some(part.as_ref())))
    };
    match fault {
        Fault::Corrupt { place, .. } => damaged(place),
        // A flipped bit can cut off the end of the log.
        Fault::WrongDirectory { .. } => lost_data || damaged("log"),
        _ => was_full && is_out_of_space || has_blinked && message.contains("Input/output error"),
    }
}

impl SimNodes {
    /// Records a violation if a node stops, or does not start, without damage that explains it.
    pub fn check_fault(&self, id: NodeId, machine: &Machine, fault: &Fault, what: &str) {
        let message = self.strip_folder(&fault.to_string());
        let was_full = machine.was_full();
        let has_blinked = machine.has_blinked();
        self.with_node(id, |sim_node| {
            let damage =
                Damage { was_full, has_blinked, flips: &sim_node.flips, lost_data: sim_node.lost_data };
            if !is_explained(fault, damage) {
                sim_node.unexplained.push(format!("node {id} {what} without damage to its disk: {message}"));
            }
        });
    }

    /// Deletes the disk of a stopped node, or replaces it by an older copy. The first call for a
    /// copy only makes it. Returns false if the node has forgotten nothing.
    pub fn lose_data(&self, id: NodeId, fault: coverage::FaultEffect, phase: Phase) -> bool {
        let mut inner = self.inner.lock();
        let Some(sim_node) = inner.nodes.get_mut(&id).filter(|sim_node| sim_node.machine.is_none()) else {
            return false;
        };
        if fault != coverage::FaultEffect::OldCopy {
            sim_node.old_copy = None;
        } else if sim_node.old_copy.is_none() {
            sim_node.make_copy();
            return false;
        }
        sim_node.replace_disk();
        sim_node.lost_data = true;
        sim_node.damaged = true;
        sim_node.pending_damage.push((fault, phase));
        true
    }

    /// Does what the fault's message tells the operator.
    pub fn follow_advice(&self, id: NodeId, fault: &Fault) {
        let mut inner = self.inner.lock();
        let Some(sim_node) = inner.nodes.get_mut(&id) else { return };
        if matches!(fault, Fault::WrongDirectory { .. }) {
            sim_node.lost = true;
            note!(self.trace, "node {id} is lost, because it has forgotten its promises");
        }
        if matches!(fault, Fault::Corrupt { .. }) && !fault.is_repaired_by_restart() {
            sim_node.lost = true;
            note!(self.trace, "node {id} is lost");
            // A node repairs a flipped bit by itself, unless the end of its log was cut off with its vote,
            // or it has only just joined.
            let is_new = sim_node.joining || !sim_node.folder.join("MEMBERS").exists();
            let has_lost_log_end = fault.to_string().contains("the end of the log is lost");
            if !(is_new || sim_node.leaving || sim_node.lost_data || has_lost_log_end) {
                sim_node
                    .unexplained
                    .push(format!("node {id} needs a person: {}", self.strip_folder(&fault.to_string())));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io;

    #[test]
    fn only_damage_to_the_disk_explains_a_fault() {
        let io = |kind: io::ErrorKind| Fault::io("sync file", Path::new("/d/sm/CURRENT"), kind.into());
        let corrupt = |place: &str| Fault::Corrupt {
            place: place.into(),
            what: "cut".into(),
            hint: "replace it".into(),
        };
        let stopped = |reason: &str| Fault::Stopped { reason: reason.into() };
        let out_of_space = stopped(&io(io::ErrorKind::StorageFull).to_string());
        let none = Damage::default();
        let full = Damage { was_full: true, ..none };
        let flips = &[FlippedBit { file: "log/r-1.wal".into(), offset: 1, byte: b'x' }][..];
        let flipped = Damage { flips, ..none };
        let full_and_flipped = Damage { flips, ..full };
        for (fault, damage) in [
            (io(io::ErrorKind::StorageFull), full),
            (out_of_space.clone(), full_and_flipped),
            (corrupt("/d/1-2/log"), flipped),
            (corrupt("log entry 5"), flipped),
        ] {
            assert!(is_explained(&fault, damage), "{fault}");
        }
        for (fault, damage) in [
            (io(io::ErrorKind::StorageFull), flipped),
            (out_of_space, none),
            (corrupt("/d/1-2/log"), full),
            (corrupt("/d/1-2/sm, page 07"), full_and_flipped),
            (corrupt("/d/1-2/snap/5.snap at byte 7"), full_and_flipped),
            (io(io::ErrorKind::NotFound), full_and_flipped),
            (stopped("the ticks: it panicked: index out of range"), full_and_flipped),
            (Fault::Diverged { index: 1, ours: [1; 32], theirs: [2; 32] }, full_and_flipped),
        ] {
            assert!(!is_explained(&fault, damage), "{fault}");
        }
        let path = "/d".into();
        let what = "it is a copy".into();
        let hint = "".into();
        let copy = Fault::WrongDirectory { path, what, hint };
        let lost = Damage { lost_data: true, ..none };
        assert!(is_explained(&copy, lost) && is_explained(&copy, flipped));
        assert!(!is_explained(&copy, none));
    }

    #[test]
    fn a_flipped_bit_is_there_until_its_file_is_rewritten() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("log");
        let flip = FlippedBit { file: "log".into(), offset: 1, byte: b'x' };
        assert!(!flip.is_in(folder.path()));
        for (bytes, there) in [("axc", true), ("abc", false), ("a", false)] {
            std::fs::write(&path, bytes).expect("written");
            assert_eq!(flip.is_in(folder.path()), there, "{bytes}");
        }
    }
}
