//! Problems of a node that lead to an outage unless somebody solves them.
//!
//! `gongji status`, the console and the metrics all show these, so their thresholds are only here.

use super::autopilot::Autopilot;
use super::scrub::ScrubTask;
use crate::health::audit_log::AuditLog;
use crate::health::last_backup::BackupConfirmations;
use crate::health::last_survey::RaisedWarning;
use crate::notary::Notary;
use crate::offline::backup::{Restore, founded_at};
use crate::offline::held_dir::SharedDataDir;
use crate::propose::Proposer;
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, NodeId, clocks};
use host::cause;
use ledger::Stamp;
use parking_lot::Mutex;
use proto::v1::Warning;
use proto::{Text, text};
use state::State;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The fraction of the disk that should be free.
const MIN_FREE_DISK_FRACTION: f64 = 0.1;
/// The clock skew above which a node warns. At twice this skew, it stops leading.
const WARNING_CLOCK_SKEW: Duration = Duration::from_secs(5);
/// The median sync time from which a disk counts as slow. A healthy disk needs a few milliseconds.
const SLOW_SYNC_TIME: Duration = Duration::from_millis(250);
/// The largest age of the last backup: a day, and two hours for taking the next one.
const MAX_BACKUP_AGE: Duration = Duration::from_secs(26 * 3_600);
/// The longest time without a successful run of a backup service.
const MAX_ARCHIVE_MINUTES: u64 = 10;
/// A province may stop its own backups, so that warning ends after a week.
const ABANDONED_ARCHIVE_MINUTES: u64 = 7 * 24 * 60;

/// Everything about a node that can be a reason for a warning.
pub(crate) struct Warnings {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub proposer: Proposer,
    pub notary: Arc<Notary>,
    pub data_dir: SharedDataDir,
    pub confirmed: Arc<BackupConfirmations>,
    pub scrub: Arc<ScrubTask>,
    pub autopilot: Arc<Autopilot>,
    pub audit_log: Option<Arc<AuditLog>>,
    /// The nodes that have reported an applied entry that the leader lacks, each with that entry's index.
    pub overruled_peers: Mutex<BTreeMap<NodeId, u64>>,
}

impl Warnings {
    /// Records that a peer has applied an entry that the leader lacks. The audit log keeps this across
    /// restarts.
    pub fn note_overruled_peer(&self, node: NodeId, index: u64) {
        if self.overruled_peers.lock().insert(node, index).is_some() {
            return;
        }
        tracing::error!(
            node,
            index,
            "acknowledged payments may be lost: the node has entries that the cluster lacks"
        );
        if let Some(audit_log) = &self.audit_log {
            audit_log.record(&format!("node/{node}"), "overruled", &format!("at log index {index}"));
        }
    }

    /// The problems of this node. Each sentence ends with the next step.
    pub(super) fn of_node(&self) -> Vec<RaisedWarning> {
        let certificate = self.pool.certificate().map(|certificate| certificate.warnings());
        let by_kind = [
            (Warning::Clock, Vec::from_iter(self.clock_warning())),
            (Warning::Certificate, certificate.unwrap_or_default()),
            (Warning::Disk, Vec::from_iter(self.low_disk_space_warning())),
            (Warning::SlowDisk, Vec::from_iter(self.slow_disk_warning())),
            (Warning::Checkpoint, Vec::from_iter(self.checkpoint_warning())),
            (Warning::Copy, Vec::from_iter(self.copied_disk_warning())),
            (Warning::Archive, Vec::from_iter(self.provincial_archive_warning())),
            (Warning::Damage, Vec::from_iter(self.damage_warning())),
            (Warning::Repair, self.state.recovery_notes().into_iter().map(Text::from).collect()),
            (Warning::Repair, Vec::from_iter(self.forced_dry_run_warning())),
            (Warning::History, self.diverged_history_warnings()),
            (Warning::NoCandidate, self.no_replacement_warnings()),
        ];
        let mut warnings = Vec::new();
        for (kind, texts) in by_kind {
            warnings.extend(texts.into_iter().map(|text| RaisedWarning { kind, text }));
        }
        if self.consensus.leads() {
            warnings.extend(self.of_cluster());
        }
        warnings
    }

    /// The warnings about the whole cluster. Every node has them in its metrics, but only the leader in its
    /// status.
    pub fn of_cluster(&self) -> Vec<RaisedWarning> {
        let by_kind = [
            (Warning::Backup, self.backup_warning()),
            (Warning::Archive, self.archive_warning()),
            (Warning::UntestedBackup, self.untested_backup_warning()),
        ];
        by_kind.into_iter().filter_map(|(kind, text)| Some(RaisedWarning { kind, text: text? })).collect()
    }

    fn slow_disk_warning(&self) -> Option<Text> {
        let sync_time = self.consensus.usual_sync_time();
        let ms = sync_time.as_millis();
        (sync_time >= SLOW_SYNC_TIME)
            .then(|| text!("its disk is slow, a sync takes {ms} ms: check the disk (iostat -x 5)", ms))
    }

    fn forced_dry_run_warning(&self) -> Option<Text> {
        let text = "a bug in this version has stopped the ledger once, so each transaction gets a dry run first: upgrade (see docs/operator/restore.md)";
        self.proposer.screening().map(|_| text.into())
    }

    fn checkpoint_warning(&self) -> Option<Text> {
        let is_late = self.state.is_checkpoint_late();
        is_late.then(|| "checkpoints take too long: see if the disk is slow (iostat -x 5)".into())
    }

    fn damage_warning(&self) -> Option<Text> {
        let status = self.scrub.status.lock();
        let text = status.damage.values().next()?;
        Some(format!("{text}: not mended yet; see that the other nodes run, and check the disk").into())
    }

    fn diverged_history_warnings(&self) -> Vec<Text> {
        let evidence = &self.notary.evidence;
        let dir = evidence.dir.display();
        let mut warnings = Vec::new();
        for (node, index) in evidence.contradictions() {
            warnings.push(text!(
                "THE HISTORY DIFFERS from the one that node {node} has signed, from log index {index} on: keep {dir}, and tell all provinces",
                node,
                index,
                dir
            ));
        }
        for (node, index) in self.overruled_peers.lock().iter() {
            warnings.push(text!(
                "ACKNOWLEDGED PAYMENTS MAY BE LOST: node {node} has applied another entry {index} than the cluster: keep its directory, and see docs/operator/replace-node.md",
                node,
                index
            ));
        }
        if let Some(error) = self.notary.error() {
            warnings.push(text!("the history is not signed here: {trouble}", error));
        }
        warnings
    }

    fn no_replacement_warnings(&self) -> Vec<Text> {
        let describe = |voter: &NodeId| {
            text!(
                "voter {voter} is absent, and no learner can replace it: start it, or name a sound learner (gongji cluster autopilot)",
                voter
            )
        };
        self.autopilot.status.lock().without_candidate.iter().map(describe).collect()
    }

    fn copied_disk_warning(&self) -> Option<Text> {
        if !self.data_dir.is_copy() {
            return None;
        }
        let Some(silent) = self.consensus.vote_floor_pending_peers() else {
            return Some("its disk came back from a copy, so it does not vote until it has caught up".into());
        };
        let nodes = silent.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        Some(text!(
            "its disk came back from a copy, so it takes no part until more nodes have answered: start {nodes}",
            nodes
        ))
    }

    fn clock_warning(&self) -> Option<Text> {
        let skew_ms = self.consensus.clock_skew_ms();
        let is_skewed = u128::from(skew_ms.unsigned_abs()) > WARNING_CLOCK_SKEW.as_millis();
        is_skewed.then(|| text!("clock is {}: set it (chronyc makestep)", clocks::describe_skew(skew_ms)))
    }

    fn low_disk_space_warning(&self) -> Option<Text> {
        let inodes = cause::free_inodes(self.state.dir()).filter(|free| *free < MIN_FREE_DISK_FRACTION);
        if let Some(free) = inodes {
            let used = format!("{:.0}", 100.0 * (1.0 - free));
            return Some(text!(
                "{used} % of the files that fit on the disk exist: delete some (df -i)",
                used
            ));
        }
        let free = self.free_disk_fraction().filter(|free| *free < MIN_FREE_DISK_FRACTION)?;
        let used = format!("{:.0}", 100.0 * (1.0 - free));
        Some(text!("disk is {used} % full: enlarge it, or set state.journal_keep", used))
    }

    /// The free fraction of the disk with the node's data. None if the system does not report it.
    pub(super) fn free_disk_fraction(&self) -> Option<f64> {
        let disk = rustix::fs::statvfs(self.state.dir()).ok()?;
        Some(disk.f_bavail as f64 / disk.f_blocks.max(1) as f64)
    }

    /// A future time comes from a wrong clock, and counts as old, too.
    fn age_of(&self, time: Stamp) -> Duration {
        Duration::from_millis(self.consensus.time().0.abs_diff(time.0))
    }

    fn cluster_founded_at(&self) -> Option<Stamp> {
        Some(founded_at(self.pool.cluster()?).min(self.consensus.time()))
    }

    fn archive_warning(&self) -> Option<Text> {
        // The old cluster's backup service may never find a restored cluster.
        let cluster = self.pool.cluster().map(wire::cluster_to_proto).unwrap_or_default();
        let awaits_service = Restore::of(&cluster).is_some() && self.confirmed.backup.at().is_none();
        let restored = self.cluster_founded_at().filter(|_| awaits_service);
        let minutes = self.age_of(self.confirmed.archive.at().or(restored)?).as_secs() / 60;
        (minutes >= MAX_ARCHIVE_MINUTES).then(|| text!(
            "the national backup service has had no successful run for {minutes} minutes: journalctl -u gongji-backup",
            minutes
        ))
    }

    /// The warning lasts until a later backup run reports no overdue test.
    fn untested_backup_warning(&self) -> Option<Text> {
        (Some(self.confirmed.overdue_test.at()?) >= self.confirmed.archive.at()).then(|| {
            "the last full backup has not passed a test restore: journalctl -u gongji-backup-test".into()
        })
    }

    fn provincial_archive_warning(&self) -> Option<Text> {
        let minutes = self.age_of(self.confirmed.provincial_archive.at()?).as_secs() / 60;
        (MAX_ARCHIVE_MINUTES..ABANDONED_ARCHIVE_MINUTES).contains(&minutes).then(|| text!(
            "the backup service of its province has had no successful run for {minutes} minutes: journalctl -u gongji-backup",
            minutes
        ))
    }

    fn backup_warning(&self) -> Option<Text> {
        let last = self.confirmed.backup.at();
        let age = self.age_of(last.or(self.cluster_founded_at())?);
        let hours = age.as_secs() / 3_600;
        (age > MAX_BACKUP_AGE).then(|| match last {
            Some(_) => text!(
                "the last backup is {hours} hours old: gongji backup save, with the version of the nodes",
                hours
            ),
            None => text!(
                "the cluster has had no backup for {hours} hours: gongji backup save, with the version of the nodes",
                hours
            ),
        })
    }
}
