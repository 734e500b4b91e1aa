//! Serves Merkle proofs of decisions to clients that may see them, and of the history to everybody. Peers get
//! signatures and hashes for their proofs.

use super::authorization::Viewer;
use super::fault_status;
use super::redaction::{BillParties, Disclosure};
use crate::notary::{DecidedEntry, DecidedTransaction, Inclusion};
use crate::service::shared::NodeContext;
use ::ledger::{Position, State};
use bytes::Bytes;
use client::proof::tree::TreeHash;
use client::proof::{Continuation, Proof};
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use std::sync::Arc;
use tonic::Status;

/// Makes the proof of a decision. Collects signatures first if there are none for it yet.
pub(super) async fn prove(
    shared: &Arc<NodeContext>,
    viewer: &Viewer,
    request: &pb::ProveRequest,
) -> Result<pb::ProveResponse, Status> {
    let pb::ProveRequest { index, place } = *request;
    // The decision may have been made a moment ago, and this node may lag.
    if index > *shared.applied.borrow() {
        shared.wait_until_fresh(None).await?;
    }

    let unknown = || {
        let message =
            text!("there is no decision {index}-{place}, or this certificate may not see it", index, place);
        status::status(Reason::RecordUnknown, message)
    };
    // An entry without transactions is not in the journal.
    let read = shared.read_journal(index, 1, None, move |_, page| {
        let record = page.entries.first().filter(|record| record.index == index);
        record.map(DecidedEntry::of).transpose().map_err(fault_status)
    });
    let entry = read.await?.ok_or_else(unknown)?;
    let position =
        entry.decisions.iter().position(|decision| decision.position == place).ok_or_else(unknown)?;
    let disclosure =
        shared.read(|state| disclosure(state, viewer, index, &entry.decisions[position])).await?;
    // The nodes have signed the hash of the whole decision, so a part of it cannot be proved.
    if let Disclosure::Parts(_) = disclosure.ok_or_else(unknown)? {
        let message =
            "a receipt shows the whole bill, and this certificate may see only a donor's part of it";
        return Err(status::status(Reason::CallerNotYours, message));
    }
    viewer.write_access_now(shared, &format!("decision {index}-{place}"));

    if shared.notary.precedes_tree(index) {
        let message = "this decision is older than the ledger's restore, so it has no receipt";
        return Err(status::status(Reason::IndexCompacted, message));
    }
    let not_proved_yet = || status::status(Reason::NotProvedYet, "");
    let size = shared.notary.leaf_position(index).ok_or_else(not_proved_yet)? + 1;
    let signed = shared.tasks.heads.signed_head(size).await.ok_or_else(not_proved_yet)?;
    let path = match shared.notary.prove(&entry.leaf(), &signed.head).await.map_err(fault_status)? {
        Inclusion::Proved { leaf, path } => (leaf, path),
        Inclusion::NotYet => return Err(not_proved_yet()),
        Inclusion::InHole => return Err(missing_hashes_error()),
    };
    let decision = (position, entry.decisions[position].message.clone());
    let proof = Proof::new(&entry.leaf(), &entry.decision_hashes(), decision, path, signed);
    Ok(pb::ProveResponse { proof: proof.to_string() })
}

/// Returns the newest signed tree head, and a consistency proof from the head with `since` log entries.
pub(super) async fn get_head(
    shared: &Arc<NodeContext>,
    request: &pb::GetHeadRequest,
) -> Result<pb::GetHeadResponse, Status> {
    let not_proved_yet = || status::status(Reason::NotProvedYet, "");
    let pb::GetHeadRequest { since } = *request;
    let size = shared.notary.size();
    if size == 0 || since > size {
        return Err(not_proved_yet());
    }
    let signed = shared.tasks.heads.signed_head(size).await.ok_or_else(not_proved_yet)?;
    let path = shared.notary.consistency_proof(since, signed.head.size).await.map_err(fault_status)?;
    let path = path.ok_or_else(missing_hashes_error)?;
    Ok(pb::GetHeadResponse { head: Continuation::new(since, path, signed).to_string() })
}

/// The status for a proof that needs hashes which this node lacks.
fn missing_hashes_error() -> Status {
    status::status(Reason::IndexCompacted, "this node does not have the oldest log entries: ask another node")
}

/// Signs the tree head over `size` log entries, and returns it with this node's key. Both are empty if this
/// node lacks the entries, and the peer then retries.
pub(super) async fn sign_own_head(shared: &NodeContext, size: u64) -> Result<pb::SignHeadResponse, Status> {
    shared.notary.wait_for_size(size).await;
    let Some(ours) = shared.notary.sign(size).await.map_err(fault_status)? else {
        return Ok(pb::SignHeadResponse::default());
    };
    Ok(pb::SignHeadResponse { header: None, head: ours.signed.to_string(), key: ours.key })
}

/// Returns the hashes that a peer needs to extend the Merkle tree, if this node has them.
pub(super) async fn tree_frontier(
    shared: &NodeContext,
    size: u64,
    signed: u64,
) -> Result<pb::GetTreeResponse, Status> {
    shared.notary.wait_for_size(size).await;
    let ends = shared.notary.ends(size, signed).await.map_err(fault_status)?;
    let (levels, consistency) = ends.map(|ends| (ends.levels, ends.consistency)).unwrap_or_default();
    let bytes = |hashes: &[TreeHash]| Bytes::copy_from_slice(hashes.as_flattened());
    Ok(pb::GetTreeResponse {
        header: None,
        levels: levels.iter().map(|level| bytes(level)).collect(),
        consistency: consistency.iter().map(|hash| bytes(&[*hash])).collect(),
    })
}

/// How much the viewer sees of a decision. None unless it may watch the decisions of this caller, or see the
/// payment that was made.
fn disclosure(
    state: &State,
    viewer: &Viewer,
    index: u64,
    decision: &DecidedTransaction,
) -> Option<Disclosure> {
    if viewer.may_watch(state, &decision.caller, Position::first_of(index)) {
        return Some(Disclosure::Whole);
    }
    let payment = wire::payment_from_proto("payment", &format!("{index}-{}", decision.position)).ok()?;
    let payment = state.payments.find(payment).filter(|payment| viewer.may_see(state, *payment))?;
    Some(BillParties::of_payment(state, payment).disclosure(state, viewer))
}
