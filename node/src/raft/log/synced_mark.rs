//! Records the last synced entry in the file `SYNCED` beside the log, so that a lost end is not mistaken for
//! a torn write.
//!
//! The file is written after the log's sync, and is not synced itself. So it may be behind the log, but never
//! ahead of it. It names only entries of the leader that the node has voted for, because these are never
//! truncated while that vote stands. A missing or damaged file is ignored.

use super::StoredLogId;
use crate::raft::promises::Promise;
use host::fault::Fault;
use parking_lot::Mutex;
use raft_log::codeq::{Decode, Encode};
use state::{LogId, files};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The file `SYNCED`.
#[derive(Debug)]
pub(super) struct SyncedMark {
    path: PathBuf,
    /// Open from the first write on.
    file: Mutex<Option<File>>,
}

impl SyncedMark {
    /// Returns the mark that belongs to the log in a folder.
    pub fn next_to(log: &Path) -> SyncedMark {
        SyncedMark { path: log.with_file_name("SYNCED"), file: Mutex::default() }
    }

    /// Reads the id of a synced entry.
    pub fn read(&self) -> Result<Option<LogId>, Fault> {
        let decode = |bytes: Vec<u8>| Some(StoredLogId::decode(files::strip_checksum(&bytes).ok()?).ok()?.0);
        Ok(files::read(&self.path)?.and_then(decode))
    }

    /// Records the end of a log that has just been synced. Errors are only logged, because the older mark is
    /// still valid.
    pub fn advance(&self, synced: Promise) {
        let last = synced.last.filter(|last| (last.term, last.node) == (synced.term, synced.node));
        if let Some(Err(error)) = last.map(|last| self.write(last)) {
            tracing::debug!(%error, "the last synced entry is not noted");
        }
    }

    fn write(&self, last: LogId) -> io::Result<()> {
        let mut bytes = Vec::new();
        StoredLogId(last).encode(&mut bytes)?;
        let mut file = self.file.lock();
        let file = match &mut *file {
            Some(file) => file,
            closed => {
                closed.insert(File::options().write(true).create(true).truncate(false).open(&self.path)?)
            }
        };
        file.write_all_at(&files::with_checksum(bytes), 0)
    }
}

/// True if a log with this vote and end has lost a synced entry. Under a later vote, the entry may have been
/// truncated.
pub(super) fn has_lost_synced_entry(log: Promise, synced: LogId) -> bool {
    log < Promise { term: synced.term, node: synced.node, last: Some(synced) }
}
