//! Scrubs the Raft log of a running node, and repairs it by purging a damaged file.
//!
//! The node has applied the file's entries, or has them in memory. So it closes the file, takes a snapshot
//! that covers it, and purges it like any old one. `log::salvage` repairs the log of a node that is starting.

use super::Consensus;
use crate::raft::log::WITHOUT_SYNC;
use crate::raft::log::salvage::{Record, log_files, open_records_at};
use host::fault::Fault;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::codeq::Decode;
use std::io::{self, BufRead, Seek};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::sleep;

/// The bytes that are read in one step.
const STEP_BYTES: u64 = 256 << 10;
/// The number of filler records that are written under one lock. Entries can be appended between such
/// batches.
const FILLER_RECORDS: usize = 500;
const PURGE_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The number of checks after which a purge counts as failed.
const MAX_PURGE_POLLS: usize = 50;

impl Consensus {
    /// The files of the log, with their sizes.
    pub(crate) fn log_files(&self) -> Vec<(PathBuf, u64)> {
        let files = log_files(&self.log.folder).unwrap_or_else(|fault| {
            tracing::error!(%fault, "the Raft log cannot be scrubbed");
            Vec::new()
        });
        let with_size = |path: PathBuf| {
            let bytes = path.metadata().ok()?.len();
            Some((path, bytes))
        };
        files.into_iter().filter_map(|file| with_size(file.path)).collect()
    }

    /// Verifies some records of a file, from an offset on. Returns the next offset, or none at the end.
    pub(crate) fn verify_log_file_step(&self, path: &Path, from: u64) -> Result<Option<u64>, Fault> {
        let mut offset = from;
        let Err(error) = verify_records(path, &mut offset) else {
            return Ok((offset > from).then_some(offset));
        };

        let is_being_written = || self.log_files().iter().rev().take(2).any(|(other, _)| other == path);
        let damage = |what| Err(Fault::corrupt(format!("{} at byte {offset}", path.display()), what, ""));
        match error.kind() {
            _ if host::is_unreadable(&error) => damage("the disk cannot read it"),
            // The file has been purged meanwhile.
            io::ErrorKind::NotFound => Ok(None),
            io::ErrorKind::UnexpectedEof if is_being_written() => Ok(None),
            io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => damage("a record is damaged"),
            _ => Err(Fault::io("read the Raft log", path, error)),
        }
    }

    /// Purges the log up to the end of a file. Returns false if the file is still there after some seconds.
    pub(crate) async fn purge_file(&self, path: &Path) -> Result<bool, Fault> {
        let this = self.clone();
        let file = path.to_path_buf();
        host::blocking(move || this.rotate_log_file(&file))
            .await?
            .map_err(|e| Fault::io("write the Raft log", path, e))?;

        let last = self.log.last_index();
        self.forced_purge_index.fetch_max(last, Ordering::Relaxed);
        for _ in 0..MAX_PURGE_POLLS {
            let status = self.status();
            if status.applied >= last && status.snapshot < last {
                self.trigger_snapshot().await?;
            }
            sleep(PURGE_POLL_INTERVAL).await;
            if !path.exists() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Makes raft-log start a new file, by filling this one with copies of the vote. raft-log has no API to
    /// rotate files.
    fn rotate_log_file(&self, path: &Path) -> io::Result<()> {
        let is_last = || self.log_files().last().is_some_and(|(last, _)| last == path);
        while is_last() {
            let mut log = self.log.log.write();
            let Some(vote) = log.log_state().vote().cloned() else { break };
            for _ in 0..FILLER_RECORDS {
                log.save_vote(vote.clone())?;
            }
            log.flush(WITHOUT_SYNC, None)?;
            log.wait_worker_idle()?;
        }
        Ok(())
    }

    /// Rewrites the copy of the vote if it is damaged. Returns the damage that was found.
    pub(crate) fn repair_vote_copy(&self) -> Result<Option<Fault>, Fault> {
        self.log.vote_copy.repair()
    }
}

/// Decodes about [`STEP_BYTES`] of records, and moves the offset past each intact one.
fn verify_records(path: &Path, offset: &mut u64) -> io::Result<()> {
    let from = *offset;
    let mut file = open_records_at(path, from)?;
    while *offset < from + STEP_BYTES && !file.fill_buf()?.is_empty() {
        Record::decode(&mut file)?;
        *offset = file.stream_position()?;
    }
    Ok(())
}
