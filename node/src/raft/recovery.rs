//! Reads the log of a lost cluster, and creates the log of a new one.

use super::log::{LogSettings, LogStore, StoredEntry, StoredLogId, StoredVote};
use super::types::{NodeId, VoteBytes};
use openraft::EntryPayload;
use platform::fault::Fault;
use raft_log::api::raft_log_writer::RaftLogWriter;
use state::LogId;
use state::batch::Batch;
use std::io;
use std::path::Path;

impl LogStore {
    /// The id of the last entry, which may already be purged.
    pub fn last_log_id(&self) -> Option<LogId> {
        self.log.read().log_state().last().map(|id| id.0)
    }

    /// The index of the last entry that is known to be committed.
    pub fn committed(&self) -> u64 {
        self.log.read().log_state().committed().map_or(0, |id| id.0.index)
    }

    /// Calls `take` for each entry from an index on, in order, with its log id and its transactions, if any.
    /// Fails if an entry cannot be read, or `take` fails.
    pub fn for_each_entry(
        &self,
        from: u64,
        mut take: impl FnMut(LogId, Option<&Batch>) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        for read in self.log.read().read(from, u64::MAX) {
            let (id, StoredEntry(entry)) =
                read.map_err(|e| Fault::io("read the Raft log", &self.folder, e))?;
            match &entry.payload {
                EntryPayload::Normal(batch) => take(id.0, Some(batch))?,
                EntryPayload::Blank | EntryPayload::Membership(_) => take(id.0, None)?,
            }
        }
        Ok(())
    }

    /// Creates a log that continues after an entry that is only in the state. Fails if the log cannot be
    /// written.
    pub fn create_behind(
        dir: &Path,
        node: NodeId,
        behind: LogId,
        settings: LogSettings,
    ) -> Result<(), Fault> {
        let store = LogStore::open(dir, node, settings)?;
        let vote = VoteBytes { term: behind.term, node: behind.node, committed: false };
        let write = || -> io::Result<()> {
            let mut log = store.log.write();
            log.save_vote(StoredVote(vote))?;
            log.purge(StoredLogId(behind))?;
            log.commit(StoredLogId(behind))?;
            store.durable(log)?.blocking_recv().map_err(io::Error::other)?
        };
        write().map_err(|e| Fault::io("write the Raft log", dir, e))?;
        store.vote.write(vote)
    }
}
