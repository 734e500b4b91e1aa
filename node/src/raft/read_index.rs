//! Confirms that this node still leads, by asking a quorum.
//!
//! openraft 0.10.0-alpha.37 can do this by the leader's clock, but that is not safe. It takes the response to
//! an older append request for one to a later request that ends at the same entry. So a partitioned leader
//! counted late responses as a current quorum, and served stale reads (simulation, seed 2011).
//!
//! Here, the leader asks each voter for its vote by a pre-vote, which changes nothing. If a quorum
//! has no higher vote than the leader's, no other leader was elected before the question.

use super::message::{VoteRequestBody, VoteResponseBody};
use super::state_machine::Raft;
use super::transport::{ConnectionPool, TrafficClass};
use super::types::{self, Member, NodeId, VoteBytes};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ledger::codec;
use std::collections::BTreeSet;
use std::time::Duration;

/// The longest time for a voter's answer.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns true if no other node can have been elected before this call.
pub(super) async fn confirm_leadership(raft: &Raft, pool: &ConnectionPool) -> bool {
    let query = raft.with_raft_state(|state| {
        (VoteBytes::from(state.vote_ref()), state.membership_state.effective().membership().clone())
    });
    let Ok((vote, membership)) = query.await else { return false };
    let own_id = pool.node();
    if (vote.node, vote.committed) != (own_id, true) {
        return false;
    }
    let configs = membership.get_joint_config();
    let voters: BTreeSet<NodeId> =
        configs.iter().flatten().copied().filter(|voter| *voter != own_id).collect();
    let mut responses: FuturesUnordered<_> = voters
        .into_iter()
        .filter_map(|voter| Some((voter, membership.get_node(&voter)?.clone())))
        .map(|(voter, member)| async move { (voter, vote_of(pool, voter, &member, vote).await) })
        .collect();
    let mut confirmed = BTreeSet::from([own_id]);
    loop {
        if configs.iter().all(|config| config.intersection(&confirmed).count() * 2 > config.len()) {
            return true;
        }
        match responses.next().await {
            Some((voter, Some(theirs))) if (theirs.term, theirs.node) <= (vote.term, vote.node) => {
                confirmed.insert(voter);
            }
            Some(_) => {}
            None => return false,
        }
    }
}

/// Returns a voter's vote, or none if it does not answer in time.
async fn vote_of(pool: &ConnectionPool, to: NodeId, member: &Member, ours: VoteBytes) -> Option<VoteBytes> {
    let body = Bytes::from(codec::encode(&VoteRequestBody { vote: ours, last: None, transfer: false }));
    let mut client = pool.client(to, member, TrafficClass::Control).ok()?;
    let call = client.pre_vote(proto::v1::PreVoteRequest { header: Some(pool.header(to, member)), body });
    let response = tokio::time::timeout(CONFIRM_TIMEOUT, call).await.ok()?.ok()?.into_inner();
    let decoded: VoteResponseBody = types::decode("a vote", &response.body).ok()?;
    Some(decoded.vote)
}
