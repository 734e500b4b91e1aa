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
const CLEANER: &str = r#"read -r _; until rm -rf "$0" && sleep 1 && [ ! -e "$0" ]; do sleep 0.1; done"#;

/// The type of an in-memory file system, as `statfs` reports it.
const TMPFS: i64 = 0x0102_1994;

/// A directory that is deleted when this is dropped or the process is killed, unless it should be kept.
#[derive(Debug)]
pub struct TempDir {
    path: PathBuf,
    kept: bool,
    /// A shell that runs [`CLEANER`]. Without it, a killed process leaves the directory behind.
    cleaner: Option<Child>,
    /// Locked while the directory is in use.
    _lock: Option<File>,
}

impl TempDir {
    /// Creates a directory in the first place that is on a real disk and writable. Also deletes
    /// directories that killed processes have left there.
    pub fn new(name: &str, places: &[PathBuf]) -> Result<TempDir, CliError> {
        let mut failures = Vec::new();
        for place in places {
            if in_memory(place) {
                failures.push(tr!("{} is in memory, where syncs have no effect", place.display()));
                continue;
            }
            remove_left_over(name, place);
            let path = place.join(format!("{name}-{}-{}", std::process::id(), random()));
            match make_locked(&path) {
                Ok(lock) => {
                    let cleaner = clean_after_kill(&path);
                    return Ok(TempDir { path, kept: false, cleaner, _lock: Some(lock) });
                }
                Err(problem) => failures.push(format!("{}: {problem}", place.display())),
            }
        }
        let mut problem = CliError::new(Exit::Usage, tr!("no place for a temporary directory"))
            .next(tr!("--dir with a directory on a disk"));
        problem.why = failures;
        Err(problem)
    }

    /// Uses a directory that is kept. It must be empty or missing.
    pub fn kept(path: &Path) -> Result<TempDir, CliError> {
        let place = path.display();
        let failed = |problem: std::io::Error| {
            CliError::usage(tr!("cannot use the directory {place}", place))
                .because(problem)
                .next(format!("ls -ld {place}"))
        };
        fs::create_dir_all(path).map_err(failed)?;
        if fs::read_dir(path).map_err(failed)?.next().is_some() {
            return Err(CliError::usage(tr!("the directory {place} is not empty", place))
                .next(tr!("--dir with a new or empty directory")));
        }
        Ok(TempDir { path: path.to_path_buf(), kept: true, cleaner: None, _lock: None })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        if !self.kept {
            // A node that is still stopping may write while files are deleted, so this is tried twice.
            if fs::remove_dir_all(&self.path).is_err() {
                fs::remove_dir_all(&self.path).ok();
            }
        }
        // Its work is done. If it has ended already, these calls fail.
        if let Some(cleaner) = &mut self.cleaner {
            cleaner.kill().ok();
            cleaner.wait().ok();
        }
    }
}

fn clean_after_kill(path: &Path) -> Option<Child> {
    let mut shell = Command::new("sh");
    // A group of its own, so that Ctrl-C does not end it.
    shell.args(["-c", CLEANER]).arg(path).process_group(0);
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}

/// Creates a directory that only this user may read, because it may have people's accounts.
fn make_locked(path: &Path) -> io::Result<File> {
    DirBuilder::new().mode(0o700).create(path)?;
    let lock = File::open(path)?;
    // Without locks, old directories are never deleted.
    lock.lock().ok();
    // Another process may have deleted the directory before it was locked.
    if path.exists() { Ok(lock) } else { make_locked(path) }
}

fn remove_left_over(name: &str, place: &Path) {
    let begins = format!("{name}-");
    for entry in fs::read_dir(place).into_iter().flatten().flatten() {
        let is_ours = entry.file_name().to_string_lossy().starts_with(&begins)
            && entry.file_type().is_ok_and(|found| found.is_dir());
        if is_ours && File::open(entry.path()).is_ok_and(|lock| lock.try_lock().is_ok()) {
            // The next run deletes the remaining files.
            fs::remove_dir_all(entry.path()).ok();
        }
    }
}

fn in_memory(place: &Path) -> bool {
    rustix::fs::statfs(place).is_ok_and(|found| found.f_type == TMPFS)
}

fn random() -> String {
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
        drop(TempDir::kept(&kept).expect("it is new"));
        fs::write(kept.join("file"), "x").expect("it stays");
        assert_eq!(TempDir::kept(&kept).unwrap_err().exit, 2);
    }
}
