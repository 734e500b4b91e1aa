//! Finds damage in the log of a running node, and gets rid of it.
//!
//! The node has applied its entries, or has them in memory. So it closes the damaged file, takes a snapshot behind it, and
//! purges it like any old one.

use super::Consensus;
use crate::raft::salvage::{Record, log_files, records_at};
use platform::fault::Fault;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::codeq::Decode;
use std::io::{self, BufRead, Seek};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::sleep;

/// The bytes that are read in one step.
const STEP_BYTES: u64 = 256 << 10;
/// Records that fill a file before entries are appended again.
const FILLER_RECORDS: usize = 500;
/// The pause between two looks at the progress.
const PURGE_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The number of such looks.
const MAX_PURGE_POLLS: usize = 50;

impl Consensus {
    /// The files of the log, with their sizes.
    pub(crate) fn log_files(&self) -> Vec<(PathBuf, u64)> {
        let log_error = |fault: &Fault| tracing::error!(%fault, "the Raft log cannot be scrubbed");
        let found = log_files(&self.log.folder).inspect_err(log_error).unwrap_or_default().into_iter();
        found.filter_map(|(_, path)| path.metadata().ok().map(|metadata| (path, metadata.len()))).collect()
    }

    /// Checks some records from a position on. Returns the next position, or none at the end.
    pub(crate) fn check_log(&self, path: &Path, from: u64) -> Result<Option<u64>, Fault> {
        let mut offset = from;
        let mut read = || {
            let mut file = records_at(path, from)?;
            while offset < from + STEP_BYTES && !file.fill_buf()?.is_empty() {
                Record::decode(&mut file)?;
                offset = file.stream_position()?;
            }
            Ok::<(), io::Error>(())
        };
        let is_being_written = || self.log_files().iter().rev().take(2).any(|(other, _)| other == path);
        match read().map_err(|error| (error.kind(), error)) {
            Ok(()) => Ok((offset > from).then_some(offset)),
            Err((io::ErrorKind::NotFound, _)) => Ok(None),
            Err((io::ErrorKind::UnexpectedEof, _)) if is_being_written() => Ok(None),
            Err((io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof, _)) => {
                Err(Fault::corrupt(format!("{} at byte {offset}", path.display()), "a record is damaged", ""))
            }
            Err((_, error)) => Err(Fault::io("read the Raft log", path, error)),
        }
    }

    /// Purges the log up to the end of a file. Returns false if the file is still there after some seconds.
    pub(crate) async fn purge_file(&self, path: &Path) -> Result<bool, Fault> {
        let this = self.clone();
        let file = path.to_path_buf();
        platform::blocking(move || this.close_file(&file))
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

    /// Repeats the vote until raft-log begins another file. It has no other way to ask for that.
    fn close_file(&self, path: &Path) -> io::Result<()> {
        let is_last = || self.log_files().last().is_some_and(|(last, _)| last == path);
        while is_last() {
            let mut log = self.log.log.write();
            let Some(vote) = log.log_state().vote().cloned() else { break };
            (0..FILLER_RECORDS).try_for_each(|_| log.save_vote(vote.clone()).map(drop))?;
            log.flush(false, None)?;
            log.wait_worker_idle()?;
        }
        Ok(())
    }

    /// Writes the copy of the vote again if it is damaged. Returns that damage.
    pub(crate) fn repair_vote_copy(&self) -> Result<Option<Fault>, Fault> {
        self.log.vote_copy.repair()
    }
}
