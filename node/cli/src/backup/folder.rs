//! Writes to the backup folder, which may be on a network share, and may hold other users' files.

use crate::show;
use program::files::{PartialFile, folder_of, io_error, with_suffix};
use program::{CliError, Exit};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A file that is being written, and can be read back meanwhile.
pub(crate) struct LockedFile {
    pub part: PartialFile,
    /// A separate lock file, which excludes other commands. On SMB, locking the file itself would prevent
    /// reading it back.
    _lock: PartialFile,
}

impl LockedFile {
    pub(crate) fn create(path: PathBuf) -> Result<LockedFile, CliError> {
        let lock = PartialFile::create(with_suffix(&path, ".lock"))?;
        let part = PartialFile::create(path)?;
        part.unlock()?;
        Ok(LockedFile { part, _lock: lock })
    }
}

/// Fails if the folder is missing, as when its disk is not mounted.
pub(crate) fn check_exists(out: &Path) -> Result<(), CliError> {
    if out.is_dir() {
        return Ok(());
    }
    let error = CliError::new(Exit::InputOutput, tr!("there is no folder {place}", out.display()));
    Err(error.next(tr!("mount its disk, or make the folder")))
}

/// Updates the modification time of a file that is still needed, so that a cleanup by file age does not
/// delete it.
pub(crate) fn touch(path: &Path) {
    // `UTIME_NOW` needs only write permission, while an explicit time needs ownership.
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    if let Err(cause) = utimensat(CWD, path, &times, AtFlags::empty()) {
        let path = path.display();
        let cause = io::Error::from(cause);
        show::warning(tr!("cannot renew the time of {path}, which is still needed: {why}", path, cause));
    }
}

/// Renames a damaged file to `*.damaged`, so that no command uses it.
pub(crate) fn quarantine(path: &Path, damage: &CliError) -> Result<(), CliError> {
    let aside = with_suffix(path, ".damaged");
    fs::rename(path, &aside).map_err(|error| io_error("write", &aside, &error))?;
    show::warning(&damage.what);
    show::warning(tr!("a new file takes its place, and the damaged file is now {}", aside.display()));
    Ok(())
}

/// Where a test restore may create its scratch folder. It must sync directories, which some network shares
/// cannot do.
pub(crate) fn scratch_parents(backup: &Path) -> Vec<PathBuf> {
    let beside = folder_of(backup);
    match File::open(beside).and_then(|folder| folder.sync_all()) {
        Ok(()) => vec![beside.to_path_buf()],
        Err(_) => vec![std::env::temp_dir(), "/var/tmp".into()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_command_writes_at_a_time_without_a_lock_on_the_file_itself() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("backup.part");
        let first = LockedFile::create(path.clone()).expect("begun");
        assert_eq!(LockedFile::create(path.clone()).map(drop).expect_err("taken").exit, 2);
        File::open(&path).expect("still there").try_lock().expect("not locked");
        drop(first);
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0);
    }

    #[test]
    fn a_backup_is_verified_elsewhere_if_its_folder_cannot_be_synced() {
        let folder = tempfile::tempdir().expect("a folder");
        assert_eq!(scratch_parents(&folder.path().join("a.backup")), [folder.path()]);
        assert_eq!(scratch_parents(Path::new("/proc/a.backup"))[0], std::env::temp_dir());
    }
}
