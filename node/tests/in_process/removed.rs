//! A node that was removed from its cluster, but still runs.

use crate::single_node::{address, settings};
use crate::support::{client_of, form_cluster, stop, wait_for};
use client::{Caller, Client, Consistency};
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::Reason;
use proto::v1::cluster_client::ClusterClient;
use std::time::Duration;

const NODES: [u64; 4] = [11_000_001, 32_000_001, 41_000_001, 44_000_001];

/// The reason for which a node answers nothing.
async fn refusal(node: &Node) -> Option<Reason> {
    let mut ledger = pb::ledger_client::LedgerClient::new(client_of(node).channel());
    let refused = ledger.get_head(pb::GetHeadRequest::default()).await.err()?;
    proto::status::reason_of(&refused)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_says_so_and_the_others_are_asked() {
    let dir = tempfile::tempdir().expect("a folder");
    let (mut nodes, client) = form_cluster(dir.path(), &NODES).await;
    let removed = nodes.pop().expect("four nodes");
    let mut stub = ClusterClient::new(client.channel());
    let leads = async || (!removed.consensus().leads()).then_some(());
    if removed.consensus().leads() {
        stub.hand_over(pb::HandOverRequest::default()).await.expect("another node leads");
        wait_for("another node leads", leads).await;
    }
    let change = client.operate(async |mut stub| stub.demote(pb::DemoteRequest { node: NODES[3] }).await);
    change.await.expect("it does not vote any more");
    let change = client.operate(async |mut stub| stub.remove(pb::RemoveRequest { node: NODES[3] }).await);
    change.await.expect("it is removed");
    let registered = client.acting_as(Caller::National).register_area("320500").send().await;
    registered.expect("decided").done().expect("done");

    let says_so = async |node: &Node| (refusal(node).await == Some(Reason::NodeRemoved)).then_some(());
    wait_for("it learns that it was removed", async || says_so(&removed).await).await;
    let both = Client::connect_lazy([address(&removed), address(&nodes[0])]).expect("addresses");
    let area = both.reading(Consistency::Local).within(Duration::from_secs(20)).policy().await;
    assert_eq!(area.expect("the next node answers").node, NODES[0]);
    let paid = both.acting_as(Caller::National).register_area("320600").send().await;
    paid.expect("decided").done().expect("the next node takes transactions, too");

    // Nobody is there to tell it again.
    removed.shutdown().await;
    stop(nodes).await;
    let settings = settings(NODES[3], &dir.path().join(NODES[3].to_string()));
    let removed =
        Node::start(Settings { expected: Default::default(), ..settings }).await.expect("it starts");
    assert_eq!(refusal(&removed).await, Some(Reason::NodeRemoved));
    removed.shutdown().await;
}
