//! The restore that has created the cluster of a running node.

use super::backup::{Restore, founded_at};
use crate::raft::transport::ConnectionPool;
use ledger::query::catch_up::LastRestore;
use state::Reader;
use std::sync::{Arc, OnceLock};

/// Caches the restore that created this cluster, because every answer names it.
pub(crate) struct LastRestoreCache {
    pool: Arc<ConnectionPool>,
    known: OnceLock<Option<LastRestore>>,
}

impl LastRestoreCache {
    pub fn new(pool: Arc<ConnectionPool>) -> LastRestoreCache {
        LastRestoreCache { pool, known: OnceLock::new() }
    }

    /// The restore. None if there was none, or while the node has not caught up to the restored state.
    pub fn get(&self, state: &Reader<'_>) -> Option<LastRestore> {
        if let Some(known) = self.known.get() {
            return *known;
        }
        let cluster = self.pool.cluster()?;
        let found = match Restore::of(&wire::cluster_to_proto(cluster)) {
            Some(restore) if state.applied().index() < restore.to => return None,
            Some(restore) => Some(LastRestore::new(state, founded_at(cluster), restore.to, restore.begins)),
            None => None,
        };
        *self.known.get_or_init(|| found)
    }
}
