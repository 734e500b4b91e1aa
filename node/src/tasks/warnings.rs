//! Problems of a node that lead to an outage unless somebody solves them.
//!
//! `gongji status`, the console and the metrics all show these. So the limits are only here.

use crate::raft::clocks;
use crate::shared::Shared;
use platform::cause;
use proto::v1::Warning;
use std::time::Duration;

/// The part of the disk that should be free.
const MIN_FREE_DISK: f64 = 0.1;
/// The largest difference of a good clock. At twice this difference, the node stops leading.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(5);
/// The largest age of the last backup: a day, and two hours for taking the next one.
const MAX_BACKUP_AGE: Duration = Duration::from_secs(26 * 3_600);

impl Shared {
    /// The problems of this node. Each sentence ends with the next step.
    pub(super) fn warnings(&self) -> Vec<(Warning, String)> {
        let clock = self.clock_warning().map(|text| (Warning::Clock, text));
        let certificate = self.pool.certificate().into_iter().flat_map(|certificate| certificate.warnings());
        let certificate = certificate.map(|text| (Warning::Certificate, text));
        let disk = self.disk_warning().map(|text| (Warning::Disk, text));
        let checkpoint = self.state.is_checkpoint_late().then(|| {
            (Warning::Checkpoint, "checkpoints take too long: see if the disk is slow (iostat -x 5)".into())
        });
        let copy = self.copy_warning().map(|text| (Warning::Copy, text));
        let backup = self.backup_warning().map(|text| (Warning::Backup, text));
        let repairs = self.state.recovery_notes().into_iter().map(|text| (Warning::Repair, text));
        let damage = self.scrub_status.lock().damage.values().next().map(|text| {
            (
                Warning::Damage,
                format!("{text}: not mended yet; see that the other nodes run, and check the disk"),
            )
        });
        let found =
            clock.into_iter().chain(certificate).chain(disk).chain(checkpoint).chain(copy).chain(backup);
        found
            .chain(damage)
            .chain(repairs)
            .chain(self.history_warnings().map(|text| (Warning::History, text)))
            .collect()
    }

    fn history_warnings(&self) -> impl Iterator<Item = String> {
        let evidence = &self.notary.evidence;
        let dir = evidence.dir.display().to_string();
        let others = evidence.contradictions().into_iter().map(move |(node, index)| {
            format!(
                "THE HISTORY DIFFERS from the one that node {node} has signed, from log index {index} on: keep {dir}, and tell all provinces"
            )
        });
        let trouble = self.notary.error();
        others.chain(trouble.map(|trouble| format!("the history is not signed here: {trouble}")))
    }

    fn copy_warning(&self) -> Option<String> {
        let text = match self.is_copy() {
            false => return None,
            true if self.consensus.is_vote_floor_unknown() => {
                "its disk came back from a copy, so it takes no part until most other voters have answered: start them"
            }
            true => "its disk came back from a copy, so it does not vote until it has caught up",
        };
        Some(text.into())
    }

    fn clock_warning(&self) -> Option<String> {
        let skew_ms = self.consensus.clock_skew_ms();
        let is_skewed = u128::from(skew_ms.unsigned_abs()) > MAX_CLOCK_SKEW.as_millis();
        is_skewed.then(|| cause::CLOCK.hint.replace("{place}", &clocks::describe_skew(skew_ms)))
    }

    fn disk_warning(&self) -> Option<String> {
        let inodes = cause::free_inodes(self.state.dir()).filter(|free| *free < MIN_FREE_DISK);
        if let Some(free) = inodes {
            let used = 100.0 * (1.0 - free);
            return Some(format!("{used:.0} % of the files that fit on the disk exist: delete some (df -i)"));
        }
        let free = self.disk_free().filter(|free| *free < MIN_FREE_DISK)?;
        let used = 100.0 * (1.0 - free);
        Some(format!("disk is {used:.0} % full: enlarge it, or set state.journal_keep"))
    }

    /// The free part of the disk with the node's data. None if the system does not tell.
    pub(super) fn disk_free(&self) -> Option<f64> {
        let disk = rustix::fs::statvfs(self.state.dir()).ok()?;
        Some(disk.f_bavail as f64 / disk.f_blocks.max(1) as f64)
    }

    /// Only the leader warns, because all nodes know of the same backups.
    fn backup_warning(&self) -> Option<String> {
        let at = self.last_backup.at().filter(|_| self.consensus.leads())?;
        let age = Duration::from_millis(self.consensus.time().0.saturating_sub(at.0));
        let hours = age.as_secs() / 3_600;
        (age > MAX_BACKUP_AGE).then(|| format!("the last backup is {hours} hours old: gongji backup save"))
    }
}
