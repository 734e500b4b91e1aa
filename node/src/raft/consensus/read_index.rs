//! The read index: the leader's part of a linearizable read. `crate::read` has the reader's part.
//!
//! The leader takes the index that the read must wait for, and then confirms that it still leads. It sends
//! each voter a pre-vote, which changes nothing, and whose response names the voter's vote. If a quorum has
//! no higher vote than the leader's, no other leader was elected before the read began.
//!
//! The lease alone is not safe for this, because `election` ends leases early.

use super::{Consensus, NotLeader};
use crate::raft::message::{VoteRequestBody, VoteResponseBody};
use crate::raft::transport::TrafficClass;
use crate::raft::types::{self, Member, NodeId, VoteBytes};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ledger::codec;
use openraft::ReadPolicy;
use openraft::errors::{LinearizableReadError, RaftError};
use std::collections::BTreeSet;
use std::time::Duration;

const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);

impl Consensus {
    /// On the leader: returns the index that a read must have applied to see everything acknowledged so far.
    pub async fn read_index(&self) -> Result<u64, NotLeader> {
        // The index must be taken before leadership is confirmed.
        let linearizer = match self.raft.get_read_linearizer(ReadPolicy::LeaseRead).await {
            Ok(linearizer) => linearizer,
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                return Err(NotLeader {
                    leader: forward.leader_id.zip(forward.leader_node),
                    discarded: false,
                });
            }
            Err(_) => return Err(NotLeader::default()),
        };
        if !self.confirm_leadership().await {
            return Err(NotLeader::default());
        }
        Ok(linearizer.read_log_id().index())
    }

    /// On the leader: returns the read index for a follower, and sends it the entries that it must apply for
    /// that.
    pub(crate) async fn read_index_for(&self, follower: NodeId) -> Result<u64, NotLeader> {
        self.pool.paces.send_without_delay(follower);
        self.read_index().await.inspect(|_| self.pool.paces.send_without_delay(follower))
    }

    /// Returns true if no other node can have been elected before this call.
    async fn confirm_leadership(&self) -> bool {
        let query = self.raft.with_raft_state(|state| {
            (VoteBytes::from(state.vote_ref()), state.membership_state.effective().membership().clone())
        });
        let Ok((vote, membership)) = query.await else { return false };
        let is_elected = vote.node == self.node && vote.committed;
        if !is_elected {
            return false;
        }

        let configs = membership.get_joint_config();
        let voters: BTreeSet<NodeId> =
            configs.iter().flatten().copied().filter(|voter| *voter != self.node).collect();
        let mut responses = FuturesUnordered::new();
        for voter in voters {
            if let Some(member) = membership.get_node(&voter) {
                responses.push(async move { (voter, self.vote_of(voter, member, vote).await) });
            }
        }

        // During joint consensus, both sets of voters must confirm.
        let mut confirmed = BTreeSet::from([self.node]);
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

    /// Returns a voter's vote, or none if it does not respond in time.
    async fn vote_of(&self, to: NodeId, member: &Member, ours: VoteBytes) -> Option<VoteBytes> {
        let body = Bytes::from(codec::encode(&VoteRequestBody { vote: ours, last: None, transfer: false }));
        let mut client = self.pool.client(to, member, TrafficClass::Control).ok()?;
        let header = Some(self.pool.header(to, member));
        let call = client.pre_vote(proto::v1::PreVoteRequest { header, body });
        let response = tokio::time::timeout(CONFIRM_TIMEOUT, call).await.ok()?.ok()?.into_inner();
        let decoded: VoteResponseBody = types::decode("a vote", &response.body).ok()?;
        Some(decoded.vote)
    }
}
