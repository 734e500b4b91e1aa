//! Lets the voters sync their votes while the candidate still syncs its own.
//!
//! openraft asks for votes only after the candidate's vote is durable, so an election on slow disks would
//! wait for the syncs twice. This task sends the same request earlier, and ignores the responses. When
//! openraft asks, the voters answer at once. That is safe, because only those later responses count, and a
//! voter may always move on to a higher vote.

use super::Consensus;
use crate::raft::message::VoteRequestBody;
use crate::raft::transport::TrafficClass;
use crate::raft::types::{Member, NodeId, VoteBytes};
use bytes::Bytes;
use futures::future::join_all;
use ledger::codec;
use openraft::async_runtime::WatchReceiver;
use std::convert::Infallible;
use std::time::Duration;

/// How long a candidate waits for its own sync before it asks for votes early. A healthy disk is faster.
const EARLY_REQUEST_DELAY: Duration = Duration::from_millis(20);

impl Consensus {
    /// Asks for votes whenever this node's vote for itself takes long to sync, for as long as the node runs.
    pub(super) async fn request_votes_early(&self) -> Infallible {
        let mut unsynced = self.log.progress.unsynced_vote.subscribe();
        loop {
            let own = unsynced.borrow_and_update().filter(|vote| vote.node == self.node && !vote.committed);
            let request = async {
                if let Some(vote) = own {
                    tokio::time::sleep(EARLY_REQUEST_DELAY).await;
                    self.announce_candidacy(vote).await;
                }
                std::future::pending::<()>().await;
            };
            tokio::select! {
                biased;
                _ = unsynced.changed() => {}
                () = request => {}
            }
        }
    }

    async fn announce_candidacy(&self, vote: VoteBytes) {
        let request = VoteRequestBody { vote, last: self.log.promise().last, transfer: false };
        let body = Bytes::from(codec::encode(&request));
        let membership = self.raft.server_metrics().borrow_watched().membership_config.clone();
        let others = membership.voter_ids().filter(|voter| *voter != self.node);
        let calls = others
            .filter_map(|voter| Some(self.send_vote_request(voter, membership.get_node(&voter)?, &body)));
        join_all(calls.collect::<Vec<_>>()).await;
    }

    async fn send_vote_request(&self, to: NodeId, member: &Member, body: &Bytes) {
        let Ok(mut client) = self.pool.client(to, member, TrafficClass::Control) else { return };
        let header = Some(self.pool.header(to, member));
        client.vote(proto::v1::VoteRequest { header, body: body.clone() }).await.ok();
    }
}
