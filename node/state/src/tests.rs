//! Tests of the state as a whole: a random log, a model ledger that decides the same, crashes, faults and
//! corruption.

mod backfill;
mod books;
mod copies;
mod crash;
mod damage;
mod faults;
mod feed_index;
mod fuzz;
mod history;
mod journal;
mod log;
mod model;
mod prefetch;
mod repair;

use super::*;
use crate::journal::segment;
use ledger::{At, Outcome, Transaction, codec};
use log::{EntryBuilder, Shape, TestLog};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Settings with tiny limits, so that evictions and new segments come soon. Checkpoints are only written on
/// request.
fn small_settings() -> StateSettings {
    StateSettings {
        cluster: Some([9; 16]),
        checkpoint_transactions: u64::MAX,
        store_cache_bytes: 4 << 20,
        memory_bytes: Some(20_000),
        journal_segment_bytes: 10_000,
        journal_recent_bytes: 6_000,
        open_timeout: Duration::from_secs(4),
        ..StateSettings::default()
    }
}

/// Copies a directory as it is on disk now: what is left after kill -9 at this moment.
pub(super) fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a folder");
    for entry in std::fs::read_dir(from).expect("a folder") {
        let entry = entry.expect("an entry");
        let target = to.join(entry.file_name());
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => copy_dir(&entry.path(), &target),
            // sled removes files of its own at any time.
            _ => drop(std::fs::copy(entry.path(), target)),
        }
    }
}

fn temp_dir() -> tempfile::TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

/// A folder in memory, if there is such a place: for thousands of files that need not last.
pub(super) fn memory_dir() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap_or_else(|_| temp_dir())
}

/// Waits until something holds.
fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < Duration::from_secs(60), "not in time: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// The files in a folder with this end of their names.
fn files_named(dir: &Path, suffix: &str) -> Vec<(String, PathBuf)> {
    let mut found = files::list(dir).expect("a folder");
    found.retain(|(name, _)| name.ends_with(suffix));
    found
}

/// A new state with the first entries of a log, and its directory.
fn replayed(log: &TestLog, upto: u64) -> (tempfile::TempDir, State) {
    let root = temp_dir();
    let state = State::open(root.path(), small_settings()).expect("open");
    log.replay(&state, upto).expect("apply");
    (root, state)
}

/// Simulates a restart with a copy of the directory. The state must then replay the log to its end.
fn assert_recovers_after_restart(log: &TestLog, dir: &Path, what: &str) {
    let next = temp_dir();
    copy_dir(dir, next.path());
    log.assert_replays_to_end(&State::open(next.path(), small_settings()).expect("open"), what);
}

/// Writes a snapshot as one file beside it, as a restored node or one of an earlier release has it.
fn single_file(snapshot: &Snapshot) -> Result<PathBuf, Fault> {
    let path = snapshot.path.with_extension("snap");
    if !path.exists() {
        snapshot.write_single_file(&path)?;
    }
    Ok(path)
}
