//! Starts, queries and stops the nodes of a test.

use crate::single_node::{SingleNode, address, form, settings};
use client::Client;
use node::Node;
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::path::Path;
use std::time::Duration;
use tempfile::TempDir;

/// The timeout for anything that must happen.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// Waits until `look` finds something.
pub async fn wait_for<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = probe().await {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, found).await.unwrap_or_else(|_| panic!("not in time: {what}"))
}

/// A cluster of one node in a folder of its own.
pub async fn single_node() -> (TempDir, SingleNode) {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = SingleNode::formed(dir.path()).await;
    (dir, cluster)
}

/// A cluster of new nodes, which have folders with their ids below this one. Gives a client of the first.
pub async fn form_cluster(dir: &Path, ids: &[u64]) -> (Vec<Node>, Client) {
    let mut nodes = Vec::new();
    for id in ids {
        nodes.push(Node::start(settings(*id, &dir.join(id.to_string()))).await.expect("it starts"));
    }
    let client = form(&nodes).await;
    (nodes, client)
}

pub async fn stop(nodes: Vec<Node>) {
    for node in nodes {
        node.shutdown().await;
    }
}

/// Flips a bit in the middle of a file.
pub fn damage(path: &Path) {
    let mut bytes = std::fs::read(path).expect("a file");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(path, bytes).expect("damaged");
}

/// A client of a node that wants no certificates.
pub fn client_of(node: &Node) -> Client {
    Client::connect_lazy([address(node)]).expect("an address")
}

/// The status of the node that a client asks, as that node sees itself.
pub async fn status_of(client: &Client) -> pb::NodeStatus {
    let request = pb::StatusRequest { local: true, ..Default::default() };
    let status = ClusterClient::new(client.channel()).status(request).await;
    status.expect("a status").into_inner().nodes.remove(0)
}

/// The header of a message to the node that a client asks.
pub async fn peer_header(client: &Client, from: u64) -> pb::PeerHeader {
    let info = ClusterClient::new(client.channel()).server_info(pb::ServerInfoRequest {}).await;
    let info = info.expect("an answer").into_inner();
    let cluster = uuid::Uuid::parse_str(&info.cluster).expect("a cluster's id").into_bytes().to_vec().into();
    pb::PeerHeader { cluster, from, to: info.node, instance: info.instance, promise: None }
}
