//! Keeps the ledger's record of what the cluster refuses up to date, and follows it.
//!
//! The leader adds its revocations to it, and records its setting `seals.from` and the removed nodes. A backup thus has them, and a
//! revocation has a place in the log, from which it counts for the signed history. Connections are refused as soon as a
//! node has a list, with or without a quorum.

use crate::offline::backup::first_index;
use crate::raft::removed_nodes;
use crate::shared::{Shared, until_stop};
use ledger::level;
use ledger::rules::SetRestrictions;
use ledger::state::RestrictionsRecord;
use std::sync::Arc;
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Runs until the node stops.
pub(crate) async fn run(shared: Arc<Shared>) {
    let rounds = async {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            record_changes(&shared).await;
        }
    };
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        () = rounds => {}
    }
}

/// Follows the record. The leader then replaces it if it is outdated.
pub(crate) async fn record_changes(shared: &Arc<Shared>) {
    let node = shared.clone();
    let changed = host::blocking(move || changes(&node, &follow(&node)?));
    if let Ok(Some(restrictions)) = changed.await {
        shared.submit_own(shared.consensus.time(), restrictions.into()).await;
    }
}

/// Hands the record to the checks of this node, and returns it. None below its rule level. It may block.
pub(crate) fn follow(shared: &Shared) -> Option<RestrictionsRecord> {
    let ledger = shared.state.reader().ok().filter(|ledger| ledger.rule_level() >= level::RESTRICTIONS);
    let record = ledger.map(|ledger| ledger.restrictions.get(()).cloned().unwrap_or_default());
    if let Some(certificate) = shared.pool.certificate() {
        certificate.revocations.follow(record.as_ref().map_or(&[], |record| &record.revocation_lists));
    }

    let record = record?;
    let begins = first_index(shared.pool.cluster()?, shared.state.applied().index());
    if let Some(seals) = &shared.seals {
        seals.follow(&record, begins);
    }
    Some(record)
}

/// On the leader: the restrictions, unless they are recorded already. One without a certificate keeps what it cannot judge.
fn changes(shared: &Shared, record: &RestrictionsRecord) -> Option<SetRestrictions> {
    if !shared.consensus.leads() {
        return None;
    }
    let RestrictionsRecord { seals_from, removed_nodes: recorded_nodes, revocation_lists, .. } =
        record.clone();
    let recorded = SetRestrictions { seals_from, removed_nodes: recorded_nodes, revocation_lists };
    let lists = shared
        .pool
        .certificate()
        .map(|certificate| certificate.revocations.follow(&recorded.revocation_lists));
    let present = SetRestrictions {
        seals_from: shared.seals.as_ref().map_or(seals_from, |seals| seals.demanded_from()),
        removed_nodes: removed_nodes(&shared.state.applied().membership).ok()?.into_iter().collect(),
        revocation_lists: lists.unwrap_or_else(|| recorded.revocation_lists.clone()),
    };
    (present != recorded).then_some(present)
}
