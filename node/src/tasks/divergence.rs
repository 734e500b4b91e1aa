//! Detects divergence: compares this node's digest with those of the other nodes, and stops the node if it is wrong.
//!
//! At the same log index, all nodes must have the same digest. So each node regularly asks the
//! others for their digest at an index that it has applied. If a majority of the answers has
//! another digest, this node is wrong.

use crate::shared::{Shared, StatusDetail};
use crate::trust::identity::province_code;
use host::fault::Fault;
use ledger::Stamp;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The interval of the comparisons.
const COMPARE_INTERVAL: Duration = Duration::from_secs(2);
/// The distance of the compared entry from the last applied one, under load. The other nodes have probably applied it.
const INDEX_LAG: u64 = 64;

/// Runs until this node differs from the others. The fault names the index.
pub(crate) async fn run(shared: Arc<Shared>) -> Fault {
    let mut previous = 0;
    loop {
        tokio::time::sleep(COMPARE_INTERVAL).await;
        let applied = *shared.applied.borrow();
        let index = comparison_index(applied, previous);
        previous = applied;
        if index > 0
            && let Some(fault) = compare(&shared, index).await
        {
            return fault;
        }
    }
}

/// Chooses the index of the next comparison. `previous` is the last entry that was applied at the previous one.
fn comparison_index(applied: u64, previous: u64) -> u64 {
    // If there are few new entries, the others have had enough time to apply the last one.
    applied.saturating_sub(INDEX_LAG).max(previous)
}

/// Compares the digests at an index. The same responses also spread revocation lists and the time of the last backup.
async fn compare(shared: &Arc<Shared>, index: u64) -> Option<Fault> {
    let ours = shared.state.digest_at(index)?;
    let replies = shared.call_members(|shared, node, member| async move {
        let reply = shared.fetch_status(node, &member, index, StatusDetail::Short).await.ok()?;
        shared.fetch_revocation_lists(node, &member, &reply.revocations);
        let now = shared.consensus.time();
        shared.confirmed.backup.learn(Stamp(reply.last_backup_ms), now);
        shared.confirmed.archive.learn(Stamp(reply.last_archive_ms), now);
        if province_code(node) == province_code(shared.pool.node()) {
            shared.confirmed.provincial_archive.learn(Stamp(reply.last_provincial_archive_ms), now);
        }
        Some(reply)
    });

    let mut nodes_by_digest: BTreeMap<Vec<u8>, usize> = BTreeMap::from([(ours.to_vec(), 1)]);
    for reply in replies.await.into_values() {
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
