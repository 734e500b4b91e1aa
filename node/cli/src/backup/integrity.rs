//! Finds and quarantines damaged files in a backup folder, so that they are fetched again like missing ones.
//!
//! The record `CLUSTER.checked` lists the files needed to restore the latest state, each with its size and
//! modification time when last verified.

use crate::backup::folder::quarantine;
use crate::fault::from_fault;
use ledger::Stamp;
use node::host::clock;
use node::host::fault::Fault;
use node::offline::backup::{
    ARCHIVE_EXTENSION, BACKUP_EXTENSION, BackupFolder, CHANGES_EXTENSION, archive_name, parse_archive_name,
};
use node::state::backup;
use program::{CliError, Exit};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const RECORD_EXTENSION: &str = ".checked";
/// The interval for verifying unchanged archives. Full backups are verified by the daily backup.
const RECHECK_INTERVAL_MS: u64 = 3_600_000;

/// A backup or an archive, as described by its file name alone. It may be quarantined.
pub(crate) struct NamedFile {
    pub path: PathBuf,
    pub cluster: String,
    /// Its last log index.
    pub index: u64,
    extension: String,
}

impl NamedFile {
    fn parse(path: PathBuf) -> Option<NamedFile> {
        let name = path.file_name()?.to_str()?;
        let (stem, extension) = name.split_at(name.find('.')?);
        let (cluster, indexes) = stem.split_at_checked(36)?;
        uuid::Uuid::try_parse(cluster).ok()?;
        let index = indexes.rsplit_once('-')?.1.parse().ok()?;
        let is_ours = [ARCHIVE_EXTENSION, BACKUP_EXTENSION, CHANGES_EXTENSION]
            .contains(&extension.trim_end_matches(".damaged"));
        is_ours.then(|| NamedFile {
            cluster: cluster.into(),
            index,
            extension: extension.into(),
            path: path.clone(),
        })
    }

    pub(crate) fn is_archive(&self) -> bool {
        self.extension.starts_with(ARCHIVE_EXTENSION)
    }

    pub(crate) fn is_quarantined(&self) -> bool {
        self.extension.ends_with(".damaged")
    }
}

/// The backups and archives in a folder, recognized by their names.
pub(crate) fn named_files(folder: &Path) -> Result<Vec<NamedFile>, CliError> {
    let all = node::state::files::list(folder).map_err(from_fault)?;
    Ok(all.into_iter().filter_map(|(_, path)| NamedFile::parse(path)).collect())
}

/// Like `named_files`, plus the files in the `.checked` records, even if they are gone.
pub(crate) fn known_files(folder: &Path) -> Result<Vec<NamedFile>, CliError> {
    let mut files = named_files(folder)?;
    for (name, path) in node::state::files::list(folder).map_err(from_fault)? {
        if name.ends_with(RECORD_EXTENSION) {
            files.extend(
                read_record(&path).into_keys().filter_map(|name| NamedFile::parse(folder.join(name))),
            );
        }
    }
    Ok(files)
}

/// The files that are named like backups or archives, but could not be loaded into `read`. Quarantined files
/// are left out.
fn unusable_files(path: &Path, read: &BackupFolder) -> Result<Vec<NamedFile>, CliError> {
    let backups = read.backups.iter().map(|(path, _)| path);
    let usable: BTreeSet<&PathBuf> = backups.chain(read.archives.iter().map(|(path, _)| path)).collect();
    let mut files = named_files(path)?;
    files.retain(|file| !file.is_quarantined() && !usable.contains(&file.path));
    Ok(files)
}

/// Fails if this user may not read a backup or an archive, which would otherwise be skipped as damaged.
pub(crate) fn check_readable(path: &Path, read: &BackupFolder) -> Result<(), CliError> {
    let is_denied = |file: &NamedFile| {
        fs::File::open(&file.path).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    };
    let Some(file) = unusable_files(path, read)?.into_iter().find(is_denied) else { return Ok(()) };
    let user = rustix::process::geteuid().as_raw();
    Err(CliError::new(Exit::NotAllowed, tr!("this user may not read {file}", file.path.display())).next(tr!(
        "run the command as the owner of the backups; or, if this folder is a copy for a restore: sudo chown -R {user} {folder}",
        user,
        path.display()
    )))
}

/// Fails if the head of a backup or an archive of a cluster, or of any cluster, is damaged.
pub(crate) fn check_heads(path: &Path, read: &BackupFolder, cluster: Option<&str>) -> Result<(), CliError> {
    let is_damaged = |file: &NamedFile| {
        // The service may have added the file since the folder was read.
        read.damaged.iter().any(|fault| fault.to_string().contains(&*file.path.to_string_lossy()))
            && cluster.is_none_or(|cluster| cluster == file.cluster)
    };
    let Some(file) = unusable_files(path, read)?.into_iter().find(is_damaged) else { return Ok(()) };
    Err(CliError::new(Exit::Differs, tr!("{file} is damaged, or lacks its full backup", file.path.display()))
        .next(tr!("take the file from another copy of the folder; or move it away, and gongji backup run fetches what a node still has")))
}

/// The size and modification time of a file, and when it was found intact.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct VerifiedFile {
    bytes: u64,
    modified: (i64, i64),
    at_ms: u64,
}

type Record = BTreeMap<String, VerifiedFile>;

/// A missing record counts as empty, so all files are verified.
fn read_record(path: &Path) -> Record {
    fs::read(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

/// Verifies the files needed to restore the latest state, except those in `just_read`, which are known to be
/// intact. Returns the log index that the intact files reach, or none if there is no intact backup.
pub(crate) fn verify_latest_files(
    out: &Path,
    cluster: &str,
    just_read: &[PathBuf],
) -> Result<Option<u64>, CliError> {
    let record_path = out.join(format!("{cluster}{RECORD_EXTENSION}"));
    let stored = read_record(&record_path);
    let mut record = stored.clone();
    let Stamp(now) = clock::now();
    'plan: loop {
        let mut folder = BackupFolder::list(out).map_err(from_fault)?;
        folder.backups.retain(|(_, head)| head.cluster == cluster);
        if !folder.damaged.is_empty() {
            quarantine_unusable(out, cluster, &folder)?;
        }
        let Some(plan) = folder.plan_restore(None) else { return Ok(None) };
        let base = folder.backups.iter().filter(|(_, head)| head.is_base_of(&plan.backup));
        let archives = plan.archives.iter().map(|(path, _)| path);
        let needed: Vec<&PathBuf> = base.map(|(path, _)| path).chain([&plan.path]).chain(archives).collect();
        for &path in &needed {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let file = fs::metadata(path).map_err(|error| program::files::io_error("read", path, &error))?;
            let seen =
                VerifiedFile { bytes: file.len(), modified: (file.mtime(), file.mtime_nsec()), at_ms: now };
            let is_recent =
                |known: &VerifiedFile| !is_archive(path) || now.abs_diff(known.at_ms) < RECHECK_INTERVAL_MS;
            if record
                .get(&name)
                .is_some_and(|known| seen == VerifiedFile { at_ms: now, ..*known } && is_recent(known))
            {
                continue;
            }
            if !just_read.contains(path) && !verify_or_quarantine(path)? {
                continue 'plan;
            }
            record.insert(name, seen);
        }

        // A lost file stays in the record until its entries are back.
        let is_lost = |path| NamedFile::parse(path).is_some_and(|file| file.index > plan.until);
        record.retain(|name, _| needed.contains(&&out.join(name)) || is_lost(out.join(name)));
        if record != stored {
            program::files::replace(
                &record_path,
                &serde_json::to_string(&record).expect("it is plain data"),
            )?;
        }
        return Ok(Some(plan.until));
    }
}

/// Quarantines backups with damaged headers, and differential backups whose full backup is lost.
fn quarantine_unusable(out: &Path, cluster: &str, folder: &BackupFolder) -> Result<(), CliError> {
    let mut files = named_files(out)?;
    files.retain(|file| file.cluster == cluster && !file.is_archive() && !file.is_quarantined());
    files.retain(|file| folder.backups.iter().all(|(path, _)| *path != file.path));
    files.iter().try_for_each(|file| verify_or_quarantine(&file.path).map(drop))
}

/// Verifies the files from before a log index.
pub(crate) fn verify_older_files(out: &Path, cluster: &str, before: u64) -> Result<(), CliError> {
    for file in named_files(out)? {
        let is_older = file.index < before || file.index == before && file.is_archive();
        if file.cluster == cluster && is_older && !file.is_quarantined() {
            verify_or_quarantine(&file.path)?;
        }
    }
    Ok(())
}

/// Verifies a whole file. If it is damaged, quarantines it and returns false.
pub(crate) fn verify_or_quarantine(path: &Path) -> Result<bool, CliError> {
    let read = if is_archive(path) { verify_archive(path) } else { backup::verify_backup(path).map(drop) };
    match read {
        Err(damage @ Fault::Corrupt { .. }) => quarantine(path, &from_fault(damage)).map(|()| false),
        read => read.map(|()| true).map_err(from_fault),
    }
}

fn is_archive(path: &Path) -> bool {
    path.to_string_lossy().ends_with(ARCHIVE_EXTENSION)
}

fn verify_archive(path: &Path) -> Result<(), Fault> {
    let content = archive_name(&backup::archive_head(path)?);
    if parse_archive_name(path).is_some_and(|named| archive_name(&named) != content) {
        return Err(Fault::corrupt(path.display(), format!("it is a copy of {content}"), ""));
    }
    backup::read_archive(path, |_, _| Ok(()))
}
