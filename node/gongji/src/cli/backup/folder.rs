//! Writes to the folder of the backups. It may be on a share, and other users may own its files.

use crate::cli_error::CliError;
use crate::files::{Part, failed, folder_of, with_ending};
use crate::show;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A file that is being written, and can be read back meanwhile.
pub(super) struct Unfinished {
    pub part: Part,
    /// Keeps other commands away. On SMB, a lock on the file itself would forbid reading it back.
    _lock: Part,
}

impl Unfinished {
    pub(super) fn begin(path: PathBuf) -> Result<Unfinished, CliError> {
        let lock = Part::begin(with_ending(&path, ".lock"))?;
        let part = Part::begin(path)?;
        part.unlock()?;
        Ok(Unfinished { part, _lock: lock })
    }
}

/// Renews the time of a file that is still needed. Old backups are deleted by the time of their files.
pub(super) fn renew(path: &Path) {
    // Everybody who may write a file may give it the present time. Only its owner may name a time.
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    if let Err(why) = utimensat(CWD, path, &times, AtFlags::empty()) {
        let path = path.display();
        let why = io::Error::from(why);
        show::warning(tr!("cannot renew the time of {path}, which is still needed: {why}", path, why));
    }
}

/// Gives a damaged file a name that no command takes for a backup.
pub(super) fn set_aside(path: &Path, damage: &CliError) -> Result<(), CliError> {
    let aside = with_ending(path, ".damaged");
    fs::rename(path, &aside).map_err(|why| failed("write", &aside, &why))?;
    show::warning(&damage.what);
    show::warning(tr!("a new backup takes its place, and the damaged file is now {}", aside.display()));
    Ok(())
}

/// The places for the temporary folder of a backup. A state needs folders that can be synced, and some shares have none.
pub(super) fn scratch_places(backup: &Path) -> Vec<PathBuf> {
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
        let first = Unfinished::begin(path.clone()).expect("begun");
        assert_eq!(Unfinished::begin(path.clone()).map(drop).expect_err("taken").exit, 2);
        File::open(&path).expect("still there").try_lock().expect("not locked");
        drop(first);
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0);
    }

    #[test]
    fn a_backup_is_verified_elsewhere_if_its_folder_cannot_be_synced() {
        let folder = tempfile::tempdir().expect("a folder");
        assert_eq!(scratch_places(&folder.path().join("a.backup")), [folder.path()]);
        assert_eq!(scratch_places(Path::new("/proc/a.backup"))[0], std::env::temp_dir());
    }
}
