//! Promises that a node is said to have forgotten.

use crate::cluster::{alone, header};
use ledger::codec;
use node::state::LogId;
use proto::v1 as pb;
use proto::v1::peer_client::PeerClient;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_in_doubt_takes_no_part_until_nobody_repeats_the_doubt() {
    let (_dir, one) = alone().await;
    let known = header(&one.client, 12_000_001).await;
    let header = |promise| Some(pb::PeerHeader { promise, ..known.clone() });
    let address = format!("http://{}", one.node.peer_address());
    let peer = PeerClient::connect(address).await.expect("the door is open");
    let ask = || {
        let vote = (one.node.consensus().term(), 12_000_001_u64, false);
        let body = codec::encode(&(vote, None::<LogId>, false)).into();
        let mut peer = peer.clone();
        let asked = pb::PreVoteRequest { header: header(None), body };
        async move { peer.pre_vote(asked).await }
    };
    let doubt = || {
        let promise = Some(pb::Promise { term: 1_000, ..Default::default() });
        let asked = pb::NodeStatusRequest { header: header(promise), digest_index: 0, digest_only: true };
        let mut peer = peer.clone();
        async move { peer.node_status(asked).await }
    };
    ask().await.expect("it remembers all that it promised");
    loop {
        let status = doubt().await.expect_err("it remembers no such promise");
        assert_eq!(proto::status::reason_of(&status), Some(pb::Reason::WrongInstance), "{status}");
        if tokio::time::timeout(Duration::from_secs(1), ask()).await.is_err() {
            break;
        }
    }
    ask().await.expect("nobody repeats it");
    one.node.shutdown().await;
}
