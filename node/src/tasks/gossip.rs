//! Gossip: asks all other members for their status every two seconds, and handles each fact in their
//! responses.
//!
//! * A revocation list that an operator gives to one node reaches all.
//! * The time of a backup that was confirmed to one node reaches all.
//! * At the same log index, all nodes must have the same digest. If a majority of the responses has another
//!   one, this node has diverged, and stops.

use crate::health::audit_log::AuditLog;
use crate::health::last_backup::BackupConfirmations;
use crate::peers::{Peers, StatusDetail};
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, Member, NodeId};
use crate::trust::certificate::Certificate;
use crate::trust::identity::province_code;
use bytes::Bytes;
use host::fault::Fault;
use ledger::Stamp;
use proto::v1::NodeStatusResponse;
use state::State;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const ROUND_INTERVAL: Duration = Duration::from_secs(2);
/// The distance of the compared entry from the last applied one, under load. The other nodes have probably
/// applied it.
const COMPARISON_LAG_ENTRIES: u64 = 64;

/// The task that gossips.
pub(crate) struct Gossip {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub applied: watch::Receiver<u64>,
    pub confirmed: Arc<BackupConfirmations>,
    pub audit_log: Option<Arc<AuditLog>>,
}

impl Gossip {
    /// Runs until this node differs from the others. The fault names the index.
    pub async fn run(self: Arc<Self>) -> Fault {
        let mut previous = 0;
        loop {
            tokio::time::sleep(ROUND_INTERVAL).await;
            let applied = *self.applied.borrow();
            let index = comparison_index(applied, previous);
            previous = applied;
            if index > 0
                && let Some(fault) = self.run_round(index).await
            {
                return fault;
            }
        }
    }

    async fn run_round(self: &Arc<Self>, index: u64) -> Option<Fault> {
        let ours = self.state.digest_at(index)?;
        let replies = self.peers.call_all(|node, member| async move {
            let reply = self.peers.fetch_status(node, &member, index, StatusDetail::Short).await.ok()?;
            self.spawn_revocation_fetch(node, &member, &reply.revocations);
            self.adopt_backup_times(node, &reply);
            Some(reply)
        });
        compare_digests(index, ours, &replies.await)
    }

    fn adopt_backup_times(&self, node: NodeId, reply: &NodeStatusResponse) {
        let now = self.consensus.time();
        self.confirmed.backup.advance_to(Stamp(reply.last_backup_ms), now);
        self.confirmed.overdue_test.advance_to(Stamp(reply.last_overdue_test_ms), now);
        self.confirmed.archive.advance_to(Stamp(reply.last_archive_ms), now);
        if province_code(node) == province_code(self.pool.node()) {
            self.confirmed.provincial_archive.advance_to(Stamp(reply.last_provincial_archive_ms), now);
        }
    }

    /// Fetches the revocation lists of another node in the background, if their hash is new.
    fn spawn_revocation_fetch(self: &Arc<Self>, node: NodeId, member: &Member, hash: &Bytes) {
        let Some(certificate) = self.pool.certificate().cloned() else { return };
        if !certificate.revocations.should_fetch(node, hash) {
            return;
        }
        let gossip = self.clone();
        let member = self.pool.resolve(node, member);
        host::spawn(async move {
            match gossip.fetch_revocations(node, &member, certificate.clone()).await {
                Ok(false) => {}
                Ok(true) => {
                    if let Some(log) = &gossip.audit_log {
                        log.record(
                            &format!("node/{node}"),
                            "give a newer revocation list to this node",
                            "taken",
                        );
                    }
                }
                Err(error) => {
                    tracing::warn!(node, error, "revocation lists cannot be fetched from another node");
                    certificate.revocations.allow_refetch(node);
                }
            }
        });
    }

    /// Adds the lists of another node to this node's. Returns true if one of them is newer.
    async fn fetch_revocations(
        &self,
        node: NodeId,
        member: &Member,
        certificate: Arc<Certificate>,
    ) -> Result<bool, String> {
        let lists = self.peers.exchange_revocation_lists(node, member, Bytes::new()).await;
        let lists = lists.map_err(|status| status.message().to_owned())?;
        let stored = host::blocking(move || certificate.revocations.add(&lists)).await;
        stored.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }
}

/// Chooses the index of the next comparison. `previous` is the last entry that was applied at the previous
/// one.
fn comparison_index(applied: u64, previous: u64) -> u64 {
    // If there are few new entries, the others have had enough time to apply the last one.
    applied.saturating_sub(COMPARISON_LAG_ENTRIES).max(previous)
}

/// Returns a fault if most nodes that know their digest at an index agree on another one than ours.
fn compare_digests(
    index: u64,
    ours: [u8; 32],
    replies: &BTreeMap<NodeId, NodeStatusResponse>,
) -> Option<Fault> {
    let mut nodes_by_digest: BTreeMap<Vec<u8>, usize> = BTreeMap::from([(ours.to_vec(), 1)]);
    for reply in replies.values() {
        if reply.digest_index == index && !reply.digest.is_empty() {
            *nodes_by_digest.entry(reply.digest.to_vec()).or_default() += 1;
        }
    }

    let answered: usize = nodes_by_digest.values().sum();
    let (theirs, count) =
        nodes_by_digest.iter().filter(|(digest, _)| **digest != ours).max_by_key(|(_, count)| **count)?;
    if count * 2 > answered {
        let theirs: [u8; 32] = theirs.as_slice().try_into().ok()?;
        return Some(Fault::Diverged { index, ours, theirs });
    }
    tracing::error!(index, nodes = count, answered, "other nodes have another state than this one");
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_entry_is_compared_once_the_ledger_rests() {
        assert_eq!(comparison_index(5, 5), 5);
        assert_eq!(comparison_index(1_000, 10), 936);
    }
}
