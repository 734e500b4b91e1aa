//! Keeps the ledger's record of restrictions up to date, and applies it on this node.
//!
//! The leader records its revocation lists, its setting `seals.from` and the removed nodes. A backup thus has
//! them, and a revocation has a log index from which it counts for the signed history. Connections are
//! refused as soon as a node has a revocation list, with or without a quorum.

use super::own_transaction;
use crate::offline::backup::first_index;
use crate::propose::Proposer;
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, removed_nodes};
use crate::trust::sender_signature::SignatureVerifier;
use ledger::level;
use ledger::rules::SetRestrictions;
use ledger::state::RestrictionsRecord;
use state::State;
use std::sync::Arc;
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The task that records the restrictions.
pub(crate) struct RestrictionsRecorder {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub proposer: Proposer,
    pub seals: Option<Arc<SignatureVerifier>>,
}

impl RestrictionsRecorder {
    pub async fn run(self: Arc<Self>) {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            self.record_changes().await;
        }
    }

    /// Applies the record on this node. The leader then updates it if outdated.
    pub async fn record_changes(self: &Arc<Self>) {
        let task = self.clone();
        let changed = host::blocking(move || task.changes(&task.follow()?));
        if let Ok(Some(restrictions)) = changed.await {
            own_transaction::submit(
                &self.proposer,
                self.pool.node(),
                self.consensus.time(),
                restrictions.into(),
            )
            .await;
        }
    }

    /// Applies the record to this node's checks, and returns it. None if the rule level is too low. It may
    /// block.
    pub fn follow(&self) -> Option<RestrictionsRecord> {
        let read = self.state.read_blocking(|ledger| {
            let is_recorded = ledger.rule_level() >= level::ACCESS_RESTRICTIONS;
            is_recorded.then(|| ledger.restrictions.get(()).cloned().unwrap_or_default())
        });
        let record = read.ok().flatten();
        if let Some(certificate) = self.pool.certificate() {
            certificate.revocations.follow(record.as_ref().map_or(&[], |record| &record.revocation_lists));
        }

        let record = record?;
        let begins = first_index(self.pool.cluster()?, self.state.applied().index());
        if let Some(seals) = &self.seals {
            seals.follow(&record, begins);
        }
        Some(record)
    }

    /// On the leader: the restrictions, if they differ from `record`. Without a certificate, it changes only
    /// the removed nodes.
    fn changes(&self, record: &RestrictionsRecord) -> Option<SetRestrictions> {
        if !self.consensus.leads() {
            return None;
        }
        let RestrictionsRecord { seals_from, removed_nodes: recorded_nodes, revocation_lists, .. } =
            record.clone();
        let recorded = SetRestrictions { seals_from, removed_nodes: recorded_nodes, revocation_lists };
        let lists = self
            .pool
            .certificate()
            .map(|certificate| certificate.revocations.follow(&recorded.revocation_lists));
        let present = SetRestrictions {
            seals_from: self.seals.as_ref().map_or(seals_from, |seals| seals.enforced_from_index()),
            removed_nodes: removed_nodes(&self.state.applied().membership).ok()?.into_iter().collect(),
            revocation_lists: lists.unwrap_or_else(|| recorded.revocation_lists.clone()),
        };
        (present != recorded).then_some(present)
    }
}
