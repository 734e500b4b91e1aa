//! `gongji start` as a service of systemd.

use crate::single_node::{address, member, settings};
use node::Node;
use node::offline::data_dir::ExpectedDirState;
use proto::v1 as pb;
use std::path::Path;
use std::time::Duration;
use testbed::server::{self, Server};
use tokio::net::UnixDatagram;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Starts a node under systemd, for which the socket stands. Returns its addresses.
async fn start(dir: &Path, peer: &str, api: &str, arguments: &[&str]) -> (Server, pb::Member) {
    let mut command = server::command(env!("CARGO_BIN_EXE_gongji"));
    command.args(["start", "--insecure", "--stop-with-stdin", "--node", "32000001", "--data-dir"]);
    command.arg(dir.join("32"));
    command.args(["--listen-peer", peer, "--listen-api", api]);
    command
        .args(["--listen-console", "127.0.0.1:0"])
        .args(arguments)
        .env("NOTIFY_SOCKET", dir.join("notify"));
    let mut server = Server::start(command, &dir.join("log"), None).expect("the program runs");
    let line = server.ready(TIMEOUT).await.unwrap_or_else(|exit| panic!("{exit}"));
    let value = |name: &str| line.split(' ').find_map(|word| word.strip_prefix(name)).map(str::to_owned);
    let peer = value("peers=").expect("an address");
    let api = value("clients=").expect("an address");
    (server, pb::Member { node: 32_000_001, peer_address: peer, api_address: api })
}

/// The next message to systemd, if one comes in time.
async fn receive(socket: &UnixDatagram, limit: Duration) -> Option<String> {
    let mut bytes = [0; 256];
    let length = tokio::time::timeout(limit, socket.recv(&mut bytes)).await.ok()?.expect("a message");
    Some(String::from_utf8_lossy(&bytes[..length]).into_owned())
}

/// The first message after the reports on the progress of the start, of which there is at least one.
async fn receive_after_progress(socket: &UnixDatagram) -> Option<String> {
    let first = receive(socket, TIMEOUT).await?;
    assert!(first.starts_with("STATUS=it ") && first.contains("EXTEND_TIMEOUT_USEC="), "{first}");
    loop {
        let message = receive(socket, TIMEOUT).await?;
        if !message.contains("EXTEND_TIMEOUT_USEC") {
            return Some(message);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_has_started_once_it_has_caught_up_with_its_cluster() {
    let dir = tempfile::tempdir().expect("a folder");
    let socket = UnixDatagram::bind(dir.path().join("notify")).expect("a socket");
    let catching_up = Some("STATUS=catching up with the cluster\n".to_owned());
    let ready = Some("READY=1\nSTATUS=\n".to_owned());

    // A new node has no cluster yet.
    let (server, ours) = start(dir.path(), "127.0.0.1:0", "127.0.0.1:0", &["--new"]).await;
    assert_eq!(receive_after_progress(&socket).await, catching_up);
    assert_eq!(receive(&socket, TIMEOUT).await, ready);

    let mut other = settings(11_000_001, &dir.path().join("11"));
    let node = Node::start(other.clone()).await.expect("a new node starts");
    let client = client::Client::connect([address(&node)]).await.expect("it answers");
    let voters = vec![member(&node), ours.clone()];
    let mut cluster = pb::cluster_client::ClusterClient::new(client.channel());
    cluster.init(pb::InitRequest { voters, ..Default::default() }).await.expect("a cluster forms");
    other.listen_peer = node.peer_address().to_string();
    other.listen_api = node.api_address().to_string();
    other.expected = ExpectedDirState::Existing;
    drop(server);
    node.shutdown().await;

    // Alone, the node cannot know what the cluster has committed.
    let (_server, _) = start(dir.path(), &ours.peer_address, &ours.api_address, &[]).await;
    assert_eq!(receive_after_progress(&socket).await, catching_up);
    assert_eq!(receive(&socket, Duration::from_secs(1)).await, None);
    let node = Node::start(other).await.expect("it starts again");
    assert_eq!(receive(&socket, TIMEOUT).await, ready);
    node.shutdown().await;
}
