//! Temporary directories on a real disk.

use program::{CliError, Exit, is_in_memory};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// A directory that is deleted when this is dropped, unless it should be kept.
#[derive(Debug)]
pub struct TempDir {
    path: PathBuf,
    /// The deletion guard and the in-use lock. None for a kept directory.
    _scratch: Option<(tempfile::TempDir, File)>,
}

impl TempDir {
    /// Creates a directory in the first place that is on a real disk and writable. Also deletes
    /// directories that killed processes have left there.
    pub fn new(name: &str, parents: &[PathBuf]) -> Result<TempDir, CliError> {
        let mut errors = Vec::new();
        for parent in parents {
            if is_in_memory(parent) {
                errors.push(tr!("{} is in memory, where syncs have no effect", parent.display()));
                continue;
            }
            remove_abandoned(name, parent);
            match create_locked(name, parent) {
                Ok(scratch) => return Ok(TempDir { path: scratch.0.path().into(), _scratch: Some(scratch) }),
                Err(error) => errors.push(format!("{}: {error}", parent.display())),
            }
        }
        let mut error = CliError::new(Exit::Usage, tr!("no place for a temporary directory"))
            .next(tr!("--dir with a directory on a disk"));
        error.why = errors;
        Err(error)
    }

    /// Uses a directory that is kept. It must be empty or missing.
    pub fn persistent(path: &Path) -> Result<TempDir, CliError> {
        let place = path.display();
        let failed = |error: std::io::Error| {
            CliError::usage(tr!("cannot use the directory {place}", place))
                .because(error)
                .next(format!("ls -ld {place}"))
        };
        fs::create_dir_all(path).map_err(failed)?;
        if fs::read_dir(path).map_err(failed)?.next().is_some() {
            return Err(CliError::usage(tr!("the directory {place} is not empty", place))
                .next(tr!("--dir with a new or empty directory")));
        }
        Ok(TempDir { path: path.to_path_buf(), _scratch: None })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// Creates a directory that only this user may read, because it may have people's accounts.
fn create_locked(name: &str, parent: &Path) -> io::Result<(tempfile::TempDir, File)> {
    let prefix = format!("{name}-");
    let dir = tempfile::Builder::new()
        .prefix(&prefix)
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(parent)?;
    let lock = File::open(dir.path())?;
    // Without locks, old directories are never deleted.
    lock.lock().ok();
    // Another process may have deleted the directory before it was locked.
    if dir.path().exists() { Ok((dir, lock)) } else { create_locked(name, parent) }
}

/// Deletes the directories that killed processes have left.
pub fn remove_abandoned(name: &str, parent: &Path) {
    let prefix = format!("{name}-");
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_ours = entry.file_name().to_string_lossy().starts_with(&prefix)
            && entry.file_type().is_ok_and(|metadata| metadata.is_dir());
        if is_ours && File::open(entry.path()).is_ok_and(|lock| lock.try_lock().is_ok()) {
            // The next run deletes the remaining files.
            fs::remove_dir_all(entry.path()).ok();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scratch_directory_goes_and_a_kept_one_stays() {
        let root = tempfile::tempdir_in(".").expect("a temporary directory");
        let scratch = TempDir::new("x", &[root.path().join("missing"), root.path().into()])
            .expect("the second will do");
        let path = scratch.path().to_path_buf();
        fs::write(path.join("file"), "x").expect("written");
        let mode = fs::metadata(&path).expect("it is there").permissions().mode();
        assert_eq!(mode & 0o777, 0o700, "others could read it");
        let left_over = root.path().join("x-1-2");
        fs::create_dir_all(left_over.join("sm")).expect("made");
        drop(TempDir::new("x", &[root.path().into()]).expect("another"));
        assert!(path.exists() && !left_over.exists(), "only what nobody uses is removed");
        drop(scratch);
        assert!(!path.exists());
        let kept = root.path().join("kept");
        drop(TempDir::persistent(&kept).expect("it is new"));
        fs::write(kept.join("file"), "x").expect("it stays");
        assert_eq!(TempDir::persistent(&kept).unwrap_err().exit, 2);
    }
}
