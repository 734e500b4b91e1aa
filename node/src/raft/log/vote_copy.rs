//! Stores a second copy of the vote (Raft's hard state), in the file `VOTE` beside the log.
//!
//! raft-log removes a torn record at the end of the log. A flipped bit in the last record can look the
//! same, and so can a missing last file. Lost log entries do no harm if a majority has them. But a node
//! that has lost its vote could help to elect a second leader.
//!
//! So the vote is also written here, after it is synced in the log and before it counts. If the log has
//! an older vote than this file, the log is damaged. The copy is not written again when the candidate wins.

use crate::raft::types::VoteBytes;
use host::fault::Fault;
use ledger::codec;
use parking_lot::Mutex;
use state::files;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The file `VOTE`.
#[derive(Clone, Debug)]
pub(in crate::raft) struct VoteCopy {
    path: PathBuf,
    /// The vote in the file, unless another one is staged. The lock is held during a repair.
    written: Arc<Mutex<Option<VoteBytes>>>,
}

impl VoteCopy {
    /// Returns the copy that belongs to the log in a folder.
    pub(super) fn next_to(log: &Path) -> VoteCopy {
        VoteCopy { path: log.with_file_name("VOTE"), written: Arc::default() }
    }

    /// Updates the copy from the log's vote. Fails if the copy is newer, because the log has then lost its
    /// end.
    pub(super) fn reconcile(&self, log: &Path, in_log: Option<VoteBytes>) -> Result<(), Fault> {
        let in_copy = self.read()?;
        // None is less than any vote.
        if in_copy > in_log {
            let place = log.display();
            let copy = self.path.display();
            let what = format!(
                "the vote in the Raft log is older than the one in {copy}: the end of the log is lost"
            );
            let hint = format!(
                "mount or restore {place}; if it is lost, replace this node under a new node id: it may have voted"
            );
            return Err(Fault::corrupt(place, what, hint));
        }
        match in_log {
            Some(in_log) if in_copy != Some(in_log) => self.write(in_log),
            _ => {
                *self.written.lock() = in_log;
                Ok(())
            }
        }
    }

    /// Writes a vote, durably.
    pub(super) fn write(&self, vote: VoteBytes) -> Result<(), Fault> {
        self.stage(vote)?.commit()
    }

    /// Syncs a vote into a temporary file. The copy itself stays as it is.
    pub(super) fn stage(&self, vote: VoteBytes) -> Result<StagedVote, Fault> {
        // A repair would use the same temporary file, and the copy is about to be replaced anyway.
        *self.written.lock() = None;
        let temporary = files::stage(&self.path, |_| Ok(encode(vote)))?;
        Ok(StagedVote { copy: self.clone(), temporary, vote })
    }

    /// Rewrites the file if it is damaged. Returns the damage that was found.
    pub(in crate::raft) fn repair(&self) -> Result<Option<Fault>, Fault> {
        let written = self.written.lock();
        let (Some(vote), Some(damage)) = (*written, files::damage_of(self.read())?) else { return Ok(None) };
        files::replace(&self.path, &encode(vote))?;
        Ok(Some(damage))
    }

    /// Reads the vote. None if there is no file.
    pub(super) fn read(&self) -> Result<Option<VoteBytes>, Fault> {
        let Some(bytes) = files::read(&self.path)? else { return Ok(None) };
        decode(&bytes).map(Some).map_err(|what| {
            let place = self.path.display();
            let quarantine = self.path.with_file_name("quarantine");
            let hint =
                format!("mv {place} {}/; start again: the log has the vote, too", quarantine.display());
            Fault::corrupt(place, what, hint)
        })
    }
}

/// A vote that is durable in a temporary file.
pub(super) struct StagedVote {
    copy: VoteCopy,
    temporary: PathBuf,
    vote: VoteBytes,
}

impl StagedVote {
    /// Makes the temporary file the copy, durably.
    pub(super) fn commit(self) -> Result<(), Fault> {
        files::rename(&self.temporary, &self.copy.path)?;
        *self.copy.written.lock() = Some(self.vote);
        Ok(())
    }
}

pub(in crate::raft) fn encode(vote: VoteBytes) -> Vec<u8> {
    files::with_checksum(codec::encode(&vote))
}

pub(in crate::raft) fn decode(bytes: &[u8]) -> Result<VoteBytes, &'static str> {
    codec::decode(files::strip_checksum(bytes)?).map_err(|_| "it is not a vote")
}
