//! `gongji backup verify`: test restores, which change nothing.

use crate::audit_report;
use crate::backup::SCRATCH_DIR_PREFIX;
use crate::backup::choice::{Choice, no_intact_backup};
use crate::backup::folder::scratch_parents;
use crate::backup::inspect::describe;
use crate::backup::integrity::{check_heads, named_files};
use crate::fault::from_fault;
use crate::show;
use crate::temp_dir::TempDir;
use node::offline::audit::AuditProgress;
use node::offline::backup::{BackupFolder, RestorePlan, rebuild};
use program::files::{folder_of, io_error};
use program::{CliError, Exit};
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The bytes that a restore writes for each byte of its files: about four, and a margin.
const RESTORED_PER_BACKUP_BYTE: u64 = 5;
/// The room that the files of an empty state take, at most.
const EMPTY_STATE_BYTES: u64 = 4 << 20;

/// Restores the chosen backup as a test. Of a folder, that is the newest one of each cluster.
pub fn verify(choice: &Choice, scratch: Option<&Path>) -> Result<(), CliError> {
    let verify = |choice: &Choice| {
        let plan = choice.source()?;
        test_restore(&plan, scratch).map(|()| plan)
    };
    if !choice.from.is_dir() || choice.until.is_some() {
        return verify(choice).map(drop);
    }
    let folder = choice.read_folders()?;
    choice.check_newest_cluster(&folder)?;
    if folder.backups.is_empty() || choice.cluster.is_some() {
        print_unchecked(&folder, &[verify(choice)?]);
        return check_heads(&choice.from, &folder, choice.cluster.as_deref());
    }

    // Verify every cluster, because a restore rehearsal cannot be told from the real cluster's successor.
    let mut clusters: BTreeSet<String> =
        named_files(&choice.from)?.into_iter().map(|file| file.cluster).collect();
    clusters.extend(folder.backups.iter().map(|(_, head)| head.cluster.clone()));
    let mut checked = Vec::new();
    for cluster in &clusters {
        let has_backup = folder.backups.iter().any(|(_, head)| head.cluster == *cluster);
        let verified =
            if has_backup { verify(&choice.of_cluster(cluster)) } else { Err(no_intact_backup(cluster)) };
        checked.push(verified.map_err(|error| {
            clusters.iter().filter(|other| *other > cluster).fold(error, |error, other| {
                error.because(tr!("not checked: cluster {cluster}, which --cluster chooses", other))
            })
        })?);
    }
    print_unchecked(&folder, &checked);
    check_heads(&choice.from, &folder, None)
}

/// Restores into a temporary folder, and audits the ledger.
pub(crate) fn test_restore(plan: &RestorePlan, scratch: Option<&Path>) -> Result<(), CliError> {
    let without_room = &tr!("--scratch with a folder on a disk that has room");
    let parents = scratch.map_or_else(|| scratch_parents(&plan.path), |parent| vec![parent.into()]);
    let scratch = TempDir::new(SCRATCH_DIR_PREFIX, &parents).map_err(|error| error.next(without_room))?;
    check_disk_space(plan, scratch.path()).map_err(|error| error.next(without_room))?;
    let state = rebuild(plan, scratch.path()).map_err(from_fault)?;
    let report = node::offline::audit::audit(&state, plan.backup.node, &AuditProgress::default());
    state.close();
    let report = report.map_err(|error| CliError::new(Exit::InputOutput, error.to_string()).next("df -h"))?;
    show::line(describe(&plan.backup));
    if !plan.archives.is_empty() {
        show::line(tr!("  and the log to index {}", plan.until));
    }
    show::line(audit_report::render(&report));
    if report.findings.is_empty() {
        return Ok(());
    }
    Err(CliError::new(Exit::Differs, tr!("the audit of the backup has findings")).next("gongji audit"))
}

/// Refuses a test restore that could fill its disk. On the disk of the backups, it also leaves room for the
/// next full one.
fn check_disk_space(plan: &RestorePlan, scratch: &Path) -> Result<(), CliError> {
    let folder = BackupFolder::list(folder_of(&plan.path)).map_err(from_fault)?;
    let base = folder.backups.iter().find(|(_, head)| head.is_base_of(&plan.backup)).map(|(path, _)| path);
    let mut bytes = 0;
    for path in [&plan.path].into_iter().chain(base).chain(plan.archives.iter().map(|(path, _)| path)) {
        bytes += path.metadata().map_err(|error| io_error("read", path, &error))?.len();
    }
    let device = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
    let shares_disk = device(scratch) == device(&plan.path);
    let needed = bytes * (RESTORED_PER_BACKUP_BYTE + u64::from(shares_disk)) + EMPTY_STATE_BYTES;
    let disk = rustix::fs::statvfs(scratch).map_err(|error| io_error("read", scratch, &error.into()))?;
    let free = disk.f_bavail * disk.f_frsize;
    if free >= needed {
        return Ok(());
    }
    let place = folder_of(scratch).display();
    let message = tr!(
        "a test restore needs {} MiB in {}, and {} MiB are free",
        needed.div_ceil(1 << 20),
        place,
        free >> 20
    );
    Err(CliError::new(Exit::InputOutput, message))
}

/// Prints the backups of a folder that these plans have not read.
fn print_unchecked(folder: &BackupFolder, checked: &[RestorePlan]) {
    for newest in folder.newest_backups() {
        let Some(plan) = checked.iter().find(|plan| plan.backup.cluster == newest.cluster) else {
            show::line(tr!("not checked: cluster {cluster}, which --cluster chooses", newest.cluster));
            continue;
        };
        let older = folder.backups.iter().filter(|(path, head)| {
            head.cluster == newest.cluster && *path != plan.path && !head.is_base_of(&plan.backup)
        });
        if let count @ 1.. = older.count() {
            show::line(tr!(
                "not checked: the older backups of cluster {cluster} ({count}), and the log between them; --from takes each file",
                newest.cluster,
                count
            ));
        }
    }
}
