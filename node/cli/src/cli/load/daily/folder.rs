//! The folder of the daily job. An export arrives in it, and moves through `pending` to `loaded` or `failed`.
//! Lists of rows to review move to `review`. Each step is a rename, so the next run can finish what a killed
//! run began.

use super::export::{Export, MARKER_SUFFIX, MAX_NAME_BYTES, format_time, is_complete, modified, table_of};
use crate::cli_error::CliError;
use client::v1::{ExportTable, Loss};
use node::host::clock::time_of_day;
use program::files::{io_error, with_suffix};
use std::ffi::{OsStr, OsString};
use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

const PENDING_DIR: &str = "pending";
const LOADED_DIR: &str = "loaded";
const FAILED_DIR: &str = "failed";
const REVIEW_DIR: &str = "review";
const LOCK_FILE: &str = ".lock";
/// Entries that are not exports. `lost+found` exists if the folder is a mount point.
const RESERVED_NAMES: [&str; 6] = [PENDING_DIR, LOADED_DIR, FAILED_DIR, REVIEW_DIR, LOCK_FILE, "lost+found"];

/// The mode of the job's subfolders. Their files hold identity numbers, and keep whatever mode the sender
/// gave them.
const PRIVATE_DIR_MODE: u32 = 0o700;
/// The file mode bits that give other users any access.
const OTHER_USERS_MODE_BITS: u32 = 0o007;

/// A file that needs an operator's attention.
pub struct Problem {
    /// The table whose alert it raises.
    pub table: ExportTable,
    pub text: String,
}

/// The job's folder, locked against other runs.
pub struct Folder {
    path: PathBuf,
    lock: File,
}

fn make_private(path: &Path) -> Result<(), CliError> {
    let made = DirBuilder::new().recursive(true).mode(PRIVATE_DIR_MODE).create(path);
    made.and_then(|()| fs::set_permissions(path, Permissions::from_mode(PRIVATE_DIR_MODE)))
        .map_err(|error| io_error("write", path, &error))
}

fn rename(from: &Path, to: &Path) -> Result<(), CliError> {
    fs::rename(from, to).map_err(|error| io_error("write", from, &error))
}

fn remove(folder: &Path) -> Result<(), CliError> {
    fs::remove_dir_all(folder).map_err(|error| io_error("write", folder, &error))
}

/// The sorted names in a folder.
fn names(folder: &Path) -> Result<Vec<OsString>, CliError> {
    let names =
        fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    let mut names: Vec<OsString> = names.map_err(|error| io_error("read", folder, &error))?;
    names.sort();
    Ok(names)
}

fn is_file(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|metadata| metadata.is_file())
}

/// True if a file has not changed for `time`. Uses ctime, which a sender cannot set, unlike mtime.
fn is_unchanged_for(path: &Path, time: Duration) -> bool {
    let changed = |metadata: fs::Metadata| UNIX_EPOCH + Duration::from_secs(metadata.ctime().unsigned_abs());
    path.symlink_metadata().is_ok_and(|metadata| changed(metadata) + time <= time_of_day())
}

impl Folder {
    pub fn open(path: &Path) -> Result<Folder, CliError> {
        program::require_owner(path)?;
        let path = fs::canonicalize(path).map_err(|error| io_error("read", path, &error))?;
        let place = path.display();
        if path
            .metadata()
            .is_ok_and(|metadata| metadata.is_dir() && metadata.mode() & OTHER_USERS_MODE_BITS != 0)
        {
            let error = CliError::usage(tr!("the folder {place} is open to other users", place));
            return Err(error.next(format!("chmod o= {place}")));
        }

        let lock_path = path.join(LOCK_FILE);
        let lock = File::options().read(true).append(true).create(true).mode(0o600).open(&lock_path);
        let lock = lock.map_err(|error| io_error("write", &lock_path, &error))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                CliError::usage(tr!("{place} is being loaded by another gongji load", place))
                    .next(tr!("wait for it: fuser -v {place}", lock_path.display()))
            }
            TryLockError::Error(error) => io_error("write", &lock_path, &error),
        })?;
        for name in [PENDING_DIR, LOADED_DIR, FAILED_DIR, REVIEW_DIR] {
            make_private(&path.join(name))?;
        }
        Ok(Folder { path, lock })
    }

    /// The lock, for a child process. If the job is killed, no other run begins before that child has ended.
    pub fn share_lock(&self) -> Result<File, CliError> {
        self.lock.try_clone().map_err(|error| io_error("read", &self.path.join(LOCK_FILE), &error))
    }

    fn exports(&self, stage: &str) -> Result<Vec<Export>, CliError> {
        let folder = self.path.join(stage);
        Ok(names(&folder)?.into_iter().filter_map(|name| Export::at(folder.join(name))).collect())
    }

    /// Deletes the finished exports that were picked up more than `keep` ago.
    pub fn prune(&self, keep: Duration) -> Result<(), CliError> {
        let oldest = format_time(time_of_day() - keep);
        for stage in [LOADED_DIR, FAILED_DIR, REVIEW_DIR] {
            for export in self.exports(stage)?.iter().filter(|export| export.taken < oldest) {
                remove(&export.folder)?;
            }
        }
        Ok(())
    }

    /// Moves each complete export to `pending`. Returns the files that will not be taken unless somebody
    /// acts.
    pub fn enqueue_exports(&self, max_wait: Duration) -> Result<Vec<Problem>, CliError> {
        for export in self.exports(PENDING_DIR)?.iter().filter(|export| !is_file(&export.file())) {
            self.move_file_to_marker(export)?;
        }
        let mut problems = Vec::new();
        let mut names = names(&self.path)?;
        names.retain(|name| !RESERVED_NAMES.iter().any(|own| name == own));
        for name in &names {
            let path = self.path.join(name);
            let marker = with_suffix(&path, MARKER_SUFFIX);
            let table = table_of(name);
            let shown = name.display();
            let text = if let Some(file) = name.as_bytes().strip_suffix(MARKER_SUFFIX.as_bytes()) {
                if names.iter().any(|name| name.as_bytes() == file) || !is_unchanged_for(&path, max_wait) {
                    continue;
                }
                tr!("the marker {} has no file", shown)
            } else if !is_complete(&path, &marker) {
                let text = if marker.exists() {
                    tr!("the marker {}.ok is older than its file, and must be written again", shown)
                } else {
                    tr!("{} waits for {}.ok", shown, shown)
                };
                if !is_unchanged_for(&path, max_wait) {
                    eprintln!("{text}");
                    continue;
                }
                text
            } else if table.is_some() && is_file(&path) && name.len() <= MAX_NAME_BYTES {
                self.enqueue_export(name, &marker)?;
                continue;
            } else {
                tr!(
                    "{} is no export, which is a file with a short name that begins with persons, institutions or book",
                    shown
                )
            };
            // An unknown file counts as persons, since deaths matter most.
            problems.push(Problem { table: table.unwrap_or(ExportTable::Persons), text });
        }
        Ok(problems)
    }

    /// Moves an export to `pending`, marker first, so that no marker is orphaned.
    fn enqueue_export(&self, name: &OsStr, marker: &Path) -> Result<(), CliError> {
        let mut folder = OsString::from(format_time(time_of_day()));
        folder.push(name);
        let export =
            Export::at(self.path.join(PENDING_DIR).join(folder)).expect("it has the name of an export");
        make_private(&export.folder)?;
        rename(marker, &export.marker())?;
        self.move_file_to_marker(&export)
    }

    /// Moves a file next to its marker, or discards the marker if the file is newer.
    fn move_file_to_marker(&self, export: &Export) -> Result<(), CliError> {
        let file = self.path.join(&export.name);
        if is_complete(&file, &export.marker()) {
            rename(&file, &export.file())
        } else {
            remove(&export.folder)
        }
    }

    /// Moves the exports that a restore has lost back to `pending`.
    pub fn requeue_lost(&self, losses: &[Loss]) -> Result<(), CliError> {
        let failed = self.failed()?.into_iter().filter(|export| !export.was_loaded());
        let loaded = self.exports(LOADED_DIR)?;
        if !losses.is_empty() {
            loaded.iter().try_for_each(Export::replace_missing_indexes)?;
        }
        for export in loaded.into_iter().chain(failed).filter(|export| export.is_lost(losses)) {
            rename(
                &export.folder,
                &self.path.join(PENDING_DIR).join(export.folder.file_name().unwrap_or_default()),
            )?;
        }
        Ok(())
    }

    /// True while an export that a restore has lost is neither reloaded nor superseded.
    pub fn has_lost_exports(&self, losses: &[Loss]) -> Result<bool, CliError> {
        Ok(self.exports(PENDING_DIR)?.iter().chain(&self.failed()?).any(|export| export.is_lost(losses)))
    }

    /// The exports that wait for their load, oldest first. Those of the book come last.
    pub fn pending(&self) -> Result<Vec<Export>, CliError> {
        let mut exports = self.exports(PENDING_DIR)?;
        exports.sort_by_cached_key(|export| (export.table == ExportTable::Book, modified(&export.file())));
        Ok(exports)
    }

    /// Moves an export out of `pending`. Returns the new paths of its review files.
    pub fn move_finished_export(&self, export: &Export, has_failed: bool) -> Result<Vec<PathBuf>, CliError> {
        let in_stage = |stage| self.path.join(stage).join(export.folder.file_name().unwrap_or_default());
        let mut lists = Vec::new();
        for name in names(&export.folder)?.iter().filter(|name| export.is_review_file(name)) {
            make_private(&in_stage(REVIEW_DIR))?;
            let list = in_stage(REVIEW_DIR).join(name);
            rename(&export.folder.join(name), &list)?;
            lists.push(list);
        }
        rename(&export.folder, &in_stage(if has_failed { FAILED_DIR } else { LOADED_DIR }))?;
        Ok(lists)
    }

    /// The failed exports that are neither removed nor superseded.
    fn failed(&self) -> Result<Vec<Export>, CliError> {
        let loaded = self.exports(LOADED_DIR)?;
        let mut failed = self.exports(FAILED_DIR)?;
        failed.retain(|failed| is_file(&failed.file()) && !loaded.iter().any(|later| later.replaces(failed)));
        Ok(failed)
    }

    /// Describes the failed exports.
    pub fn failures(&self) -> Result<Vec<Problem>, CliError> {
        let problem = |export: &Export| Problem {
            table: export.table,
            text: tr!("{} has failed: {} says why", export.name.display(), export.report().display()),
        };
        Ok(self.failed()?.iter().map(problem).collect())
    }
}
