//! A peer claims that a node has forgotten a promise (a vote or an acknowledged entry).

use crate::support::{peer_header, single_node};
use ledger::codec;
use node::state::LogId;
use proto::v1 as pb;
use proto::v1::peer_client::PeerClient;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_suspected_of_a_forgotten_promise_takes_no_part_until_nobody_repeats_the_claim() {
    let (_dir, cluster) = single_node().await;
    let known = peer_header(&cluster.client, 12_000_001).await;
    let header = |promise| Some(pb::PeerHeader { promise, ..known.clone() });
    let address = format!("http://{}", cluster.node.peer_address());
    let peer = PeerClient::connect(address).await.expect("it listens");
    let pre_vote = || {
        let vote = (cluster.node.consensus().term(), 12_000_001_u64, false);
        let body = codec::encode(&(vote, None::<LogId>, false)).into();
        let mut peer = peer.clone();
        let request = pb::PreVoteRequest { header: header(None), body };
        async move { peer.pre_vote(request).await }
    };
    let accuse = || {
        let promise = Some(pb::Promise { term: 1_000, ..Default::default() });
        let request = pb::NodeStatusRequest { header: header(promise), digest_index: 0, digest_only: true };
        let mut peer = peer.clone();
        async move { peer.node_status(request).await }
    };
    pre_vote().await.expect("it remembers all that it promised");
    loop {
        let status = accuse().await.expect_err("it remembers no such promise");
        assert_eq!(proto::status::reason_of(&status), Some(pb::Reason::WrongInstance), "{status}");
        if tokio::time::timeout(Duration::from_secs(1), pre_vote()).await.is_err() {
            break;
        }
    }
    pre_vote().await.expect("nobody repeats it");
    cluster.node.shutdown().await;
}
