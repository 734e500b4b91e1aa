//! Temporary directories on a real disk.

use crate::cli_error::{CliError, Exit};
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// Waits until this process has ended, and deletes the directory `$0`. Nodes that are still stopping
/// may write there, so it looks again after a while.
const CLEANUP_SCRIPT: &str =
    r#"read -r _; until rm -rf "$0" && sleep 1 && [ ! -e "$0" ]; do sleep 0.1; done"#;

/// The type of an in-memory file system, as `statfs` reports it.
const TMPFS_MAGIC: i64 = 0x0102_1994;

/// A directory that is deleted when this is dropped or the process is killed, unless it should be kept.
#[derive(Debug)]
pub struct TempDir {
    path: PathBuf,
    is_kept: bool,
    /// A shell that runs [`CLEANUP_SCRIPT`]. Without it, a killed process leaves the directory behind.
    cleaner: Option<Child>,
    /// Locked while the directory is in use.
    _lock: Option<File>,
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
            let path = parent.join(format!("{name}-{}-{}", std::process::id(), random_suffix()));
            match create_locked(&path) {
                Ok(lock) => {
                    let cleaner = spawn_cleaner(&path);
                    return Ok(TempDir { path, is_kept: false, cleaner, _lock: Some(lock) });
                }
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
        Ok(TempDir { path: path.to_path_buf(), is_kept: true, cleaner: None, _lock: None })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        if !self.is_kept {
            // A node that is still stopping may write while files are deleted, so this is tried twice.
            if fs::remove_dir_all(&self.path).is_err() {
                fs::remove_dir_all(&self.path).ok();
            }
        }
        // The cleaner is no longer needed. If it has ended already, these calls fail.
        if let Some(cleaner) = &mut self.cleaner {
            cleaner.kill().ok();
            cleaner.wait().ok();
        }
    }
}

fn spawn_cleaner(path: &Path) -> Option<Child> {
    let mut shell = Command::new("sh");
    // A group of its own, so that Ctrl-C does not end it.
    shell.args(["-c", CLEANUP_SCRIPT]).arg(path).process_group(0);
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}

/// Creates a directory that only this user may read, because it may have people's accounts.
fn create_locked(path: &Path) -> io::Result<File> {
    DirBuilder::new().mode(0o700).create(path)?;
    let lock = File::open(path)?;
    // Without locks, old directories are never deleted.
    lock.lock().ok();
    // Another process may have deleted the directory before it was locked.
    if path.exists() { Ok(lock) } else { create_locked(path) }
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

fn is_in_memory(path: &Path) -> bool {
    rustix::fs::statfs(path).is_ok_and(|metadata| metadata.f_type == TMPFS_MAGIC)
}

fn random_suffix() -> String {
    uuid::Uuid::now_v7().simple().to_string()[24..].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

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
