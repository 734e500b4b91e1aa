//! Deletes the files that no restore needs any more.

use crate::backup::SCRATCH_DIR_PREFIX;
use crate::backup::folder::LockedFile;
use crate::backup::integrity::{named_files, verify_or_quarantine};
use crate::fault::from_fault;
use crate::show;
use ledger::Stamp;
use node::offline::backup::{BackupFolder, Restore};
use node::state::backup::BackupHead;
use program::CliError;
use program::files::io_error;
use std::path::{Path, PathBuf};

/// A cluster that has had a backup within this time may still run.
const ACTIVE_CLUSTER_WINDOW_MS: u64 = 2 * 86_400_000;

/// What must stay restorable.
#[derive(Clone)]
pub(crate) struct RetentionPolicy {
    pub cluster: String,
    /// The id of the ledger's first cluster.
    pub ledger: String,
    pub keep_from: Stamp,
    /// The index of the last backup that has passed its test restore. Without one, nothing is deleted.
    pub tested: Option<u64>,
}

/// Deletes the temporary files that killed runs have left.
pub(crate) fn remove_leftovers(out: &Path) {
    crate::temp_dir::remove_abandoned(SCRATCH_DIR_PREFIX, out);
    for part in ["backup.part", "log.part"].map(|name| out.join(name)) {
        if part.exists() {
            // This fails while another command writes the file.
            drop(LockedFile::create(part));
        }
    }
}

/// Deletes the files before the oldest full backup that is needed, once that one has proved to be intact.
pub(crate) fn prune(out: &Path, retention: &RetentionPolicy) -> Result<(), CliError> {
    let RetentionPolicy { cluster, keep_from, tested, .. } = retention;
    loop {
        let mut folder = BackupFolder::list(out).map_err(from_fault)?;
        folder
            .backups
            .retain(|(_, head)| head.cluster != *cluster || tested.is_some_and(|index| head.index <= index));
        let Some((path, oldest)) = folder.full_backup_before(cluster, *keep_from) else { return Ok(()) };
        let former = retention.former_clusters(&folder, oldest);
        let mut outdated: Vec<PathBuf> =
            folder.outdated(cluster, *keep_from).into_iter().map(PathBuf::from).collect();
        for file in named_files(out)? {
            if former.contains(&&file.cluster)
                || file.cluster == *cluster && file.is_quarantined() && file.index <= oldest.index
            {
                outdated.push(file.path);
            }
        }
        if outdated.is_empty() || verify_or_quarantine(path)? {
            return outdated.iter().try_for_each(|path| {
                std::fs::remove_file(path).map_err(|error| io_error("write", path, &error))
            });
        }
    }
}

/// Prints the kept full backups. Warns if a missing test restore prevents pruning.
pub(crate) fn report_retention(out: &Path, retention: &RetentionPolicy) -> Result<(), CliError> {
    let folder = BackupFolder::list(out).map_err(from_fault)?;
    let is_full = |head: &&BackupHead| head.cluster == retention.cluster && head.base.is_none();
    let full: Vec<&BackupHead> = folder.backups.iter().map(|(_, head)| head).filter(is_full).collect();
    let Some(oldest) = full.first() else { return Ok(()) };
    let since = show::format_stamp(Stamp(oldest.written));
    let needed = folder.full_backup_before(&retention.cluster, retention.keep_from);
    if needed.is_some_and(|(_, head)| head.index > oldest.index && Some(head.index) > retention.tested) {
        show::warning(tr!(
            "{} full backups since {} are kept, more than --keep asks for, because the later ones have not passed a test restore: gongji backup test --out {} --scratch DIR",
            full.len(),
            since,
            out.display()
        ));
    } else {
        show::line(tr!("full backups that are kept for --keep: {}, since {}", full.len(), since));
    }
    Ok(())
}

impl RetentionPolicy {
    /// The clusters from before a restore, whose last backups are outdated.
    fn former_clusters<'a>(&self, folder: &'a BackupFolder, oldest: &BackupHead) -> Vec<&'a String> {
        let is_former = |newest: &&BackupHead| {
            (newest.cluster == self.ledger || Restore::of(&newest.cluster).is_some())
                && newest.index < oldest.index
                && newest.written.max(newest.ledger_time) + ACTIVE_CLUSTER_WINDOW_MS < self.keep_from.0
        };
        folder.newest_backups().into_iter().filter(is_former).map(|head| &head.cluster).collect()
    }
}
