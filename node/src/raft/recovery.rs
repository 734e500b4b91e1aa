//! Creates the log of a new cluster.

use super::log::{LogSettings, LogStore, StoredLogId, StoredVote};
use super::types::{NodeId, VoteBytes};
use platform::fault::Fault;
use raft_log::api::raft_log_writer::RaftLogWriter;
use state::LogId;
use std::io;
use std::path::Path;

impl LogStore {
    /// Creates a log that continues after an entry that is only in the state. Fails if the log cannot be
    /// written.
    pub fn create_after(
        dir: &Path,
        node: NodeId,
        last_applied: LogId,
        settings: LogSettings,
    ) -> Result<(), Fault> {
        let store = LogStore::open(dir, node, settings)?;
        let vote = VoteBytes { term: last_applied.term, node: last_applied.node, committed: false };
        let write = || -> io::Result<()> {
            let mut log = store.log.write();
            log.save_vote(StoredVote(vote))?;
            log.purge(StoredLogId(last_applied))?;
            log.commit(StoredLogId(last_applied))?;
            store.sync(log)?.blocking_recv().map_err(io::Error::other)?
        };
        write().map_err(|e| Fault::io("write the Raft log", dir, e))?;
        store.vote_copy.write(vote)
    }
}
