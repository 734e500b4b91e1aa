//! Membership changes: a leader transfers its leadership before it leaves, a voter is demoted before it is
//! removed, and no change may cost the cluster its quorum.

use crate::program::{CommandOutput, HANG_TIMEOUT, gongji, shutdown, wait_until};
use crate::single_node::{address, form, member, settings};
use node::Node;
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tonic::transport::Channel;

/// Runs `gongji cluster` at a node.
async fn cluster(node: &Node, words: &[&str]) -> CommandOutput {
    let address = address(node);
    gongji([&["cluster"], words, &["--addr", &address]].concat()).await
}

async fn status(stub: &mut ClusterClient<Channel>) -> pb::StatusResponse {
    stub.status(pb::StatusRequest::default()).await.expect("a status").into_inner()
}

async fn started(id: u64, dir: &Path) -> Node {
    Node::start(settings(id, &dir.join(id.to_string()))).await.expect("a fresh node starts")
}

async fn three(dir: &Path) -> [Node; 3] {
    [started(11_000_001, dir).await, started(12_000_001, dir).await, started(13_000_001, dir).await]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_hands_over_and_who_leaves_is_demoted_first() {
    let dir = tempfile::tempdir().expect("a folder");
    let nodes = three(dir.path()).await;
    let mut stub = ClusterClient::new(form(&nodes).await.channel());
    let [first, _, third] = &nodes;

    cluster(third, &["hand-over", "12000001"]).await.done("12000001");
    wait_until("all know who leads", async || status(&mut stub).await.leader == 12_000_001).await;
    cluster(third, &["hand-over", "44000001"]).await.failed(3, "44000001 does not vote");
    cluster(third, &["remove", "12000001"]).await.failed(3, "gongji cluster demote 12000001");

    // The leader itself is demoted, so it transfers its leadership first.
    cluster(third, &["demote", "12000001"]).await.done("has not been a voter since");
    let overview = status(&mut stub).await;
    assert_eq!(overview.margin.as_ref().map(|margin| (margin.voters, margin.needed)), Some((2, 2)));
    assert!(
        overview.leader != 12_000_001 && overview.nodes.iter().all(|node| !node.changing),
        "{overview:?}"
    );
    // The commands are idempotent. A node that is no member is an error.
    cluster(first, &["demote", "12000001"]).await.done("");
    cluster(first, &["remove", "12000001", "-o", "json"]).await.done("index");
    assert_eq!(status(&mut stub).await.nodes.len(), 2);
    cluster(first, &["demote", "12000001"]).await.failed(3, "is not a member");
    shutdown(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_asked_who_it_is_before_it_is_added() {
    let dir = tempfile::tempdir().expect("a folder");
    let first = started(11_000_001, dir.path()).await;
    // Even the node that gets the command is checked, because the others must reach it.
    let wrong = format!("11000001=127.0.0.1:1,{}", first.api_address());
    cluster(&first, &["init", "--voter", &wrong]).await.failed(3, "address for other nodes");
    form(std::slice::from_ref(&first)).await;
    cluster(&first, &["move", &wrong]).await.failed(3, "address for other nodes");
    let learner = started(44_000_001, dir.path()).await;
    let peers = learner.peer_address();
    let clients = learner.api_address();
    let good = format!("44000001={peers},{clients}");
    for (member, expected) in [
        (format!("44000001=127.0.0.1:1,{clients}"), "address for other nodes"),
        (format!("44000001={peers},127.0.0.1:1"), "address for clients"),
        (format!("45000001={peers},{clients}"), "node 44000001 answers there"),
    ] {
        cluster(&first, &["add-learner", &member]).await.failed(3, expected);
    }
    cluster(&first, &["add-learner", &good]).await.done("");
    let elsewhere = format!("44000001={peers},127.0.0.1:1");
    cluster(&first, &["add-learner", &elsewhere]).await.failed(3, "gongji cluster move");
    cluster(&first, &["remove", "44000001"]).await.done("");
    cluster(&first, &["add-learner", &good]).await.failed(3, "was removed");
    shutdown([first, learner]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_goes_without_whom_nothing_can_be_decided() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut nodes = Vec::from(three(dir.path()).await);
    form(&nodes).await;
    // The third machine votes, and is gone.
    nodes.pop().expect("three").kill().await;
    let misses = |node: &Node| {
        let status = node.consensus().status();
        status.leader.is_some() && !status.responsive.contains(&13_000_001)
    };
    wait_until("the leader misses it", async || nodes.iter().all(misses)).await;

    for node in ["11000001", "12000001"] {
        cluster(&nodes[1], &["demote", node]).await.failed(3, "only 1 of the 2 remaining voters");
    }
    cluster(&nodes[1], &["hand-over", "13000001"]).await.failed(3, "does not answer");
    cluster(&nodes[1], &["promote", "13000001"]).await.failed(3, " entries");
    // The quorum does not need the node that is down.
    cluster(&nodes[1], &["demote", "13000001"]).await.done("has not been a voter since");
    shutdown(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_member_is_replaced_and_only_by_another_node() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut nodes = Vec::from(three(dir.path()).await);
    let mut stub = ClusterClient::new(form(&nodes).await.channel());
    let new = started(13_000_002, dir.path()).await;
    let words = |node: &Node| format!("{}={},{}", node.id(), node.peer_address(), node.api_address());
    let itself = cluster(&nodes[0], &["replace", "13000001", &words(&nodes[2])]).await;
    itself.failed(2, "cannot take its own place");
    let nobody = cluster(&nodes[0], &["replace", "31000001", &words(&new)]).await;
    nobody.failed(3, "31000001 is not a member");
    let overview = status(&mut stub).await;
    assert_eq!((overview.nodes.len(), overview.margin.map(|margin| margin.voters)), (3, Some(3)));

    nodes.pop().expect("three").kill().await;
    // A first run was interrupted, and the second one names the wrong node.
    cluster(&nodes[0], &["add-learner", "--wait", &words(&new)]).await.done("");
    let mistyped = cluster(&nodes[0], &["replace", "13000007", &words(&new)]).await;
    mistyped.failed(3, "13000007 is not a member");
    // The command is idempotent.
    for _ in 0..2 {
        let output = cluster(&nodes[0], &["replace", "13000001", &words(&new)]).await;
        assert_eq!(output.done("is no longer a member").err, "");
    }
    cluster(&nodes[0], &["replace", "13000007", &words(&new)]).await.failed(3, "13000007 is not a member");
    let voters = status(&mut stub).await.nodes.into_iter().filter(|node| node.voter);
    assert_eq!(voters.map(|node| node.node).collect::<Vec<_>>(), [11_000_001, 12_000_001, 13_000_002]);
    shutdown(nodes.into_iter().chain([new])).await;
}

/// A TCP relay that forwards to a node, or to nobody.
struct Relay {
    text: String,
    target: watch::Sender<Option<SocketAddr>>,
}

impl Relay {
    async fn to(node: Option<SocketAddr>) -> Relay {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let text = listener.local_addr().expect("an address").to_string();
        let (target, changes) = watch::channel(node);
        tokio::spawn(async move {
            while let Ok((mut from, _)) = listener.accept().await {
                let mut changes = changes.clone();
                let Some(node) = *changes.borrow_and_update() else { continue };
                tokio::spawn(async move {
                    let Ok(mut to) = TcpStream::connect(node).await else { return };
                    tokio::select! {
                        _ = tokio::io::copy_bidirectional(&mut from, &mut to) => {}
                        _ = changes.changed() => {}
                    }
                });
            }
        });
        Relay { text, target }
    }

    /// Forwards to another node from now on, and closes the open connections.
    fn redirect(&self, node: Option<SocketAddr>) {
        self.target.send_replace(node);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_moves_again_and_back_under_one_leader() {
    let dir = tempfile::tempdir().expect("a folder");
    let nodes = three(dir.path()).await;
    let leader = &nodes[0];
    let mover = &nodes[2];
    let here = Some(mover.peer_address());
    let relays = [Relay::to(here).await, Relay::to(None).await, Relay::to(None).await];
    let mut voters: Vec<pb::Member> = nodes.iter().map(member).collect();
    voters[2].peer_address = relays[0].text.clone();
    let client = client::Client::connect([address(leader)]).await.expect("the node listens");
    let mut stub = ClusterClient::new(client.channel());
    stub.init(pb::InitRequest { voters, ..Default::default() }).await.expect("a cluster forms");
    let term = leader.consensus().term();

    for (from, to) in [(0, 1), (1, 2), (2, 0)] {
        relays[from].redirect(None);
        relays[to].redirect(here);
        let words = format!("13000001={},{}", relays[to].text, mover.api_address());
        cluster(leader, &["move", &words]).await.done("");
        let last = leader.consensus().status().last_log;
        let hears = async || mover.state().applied().index() >= last;
        wait_until(&format!("anything reaches it after its move from {from} to {to}"), hears).await;
    }
    let is_same = leader.consensus().leads() && leader.consensus().term() == term;
    assert!(is_same, "another leader knows its place");
    shutdown(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_with_another_directory_is_not_taken_for_the_one_that_is_known() {
    let dir = tempfile::tempdir().expect("a folder");
    let first = started(11_000_001, dir.path()).await;
    form(std::slice::from_ref(&first)).await;
    let learner = started(44_000_001, dir.path()).await;
    let peers = Relay::to(Some(learner.peer_address())).await;
    let clients = Relay::to(Some(learner.api_address())).await;
    let words = format!("44000001={},{}", peers.text, clients.text);
    for _ in 0..2 {
        cluster(&first, &["add-learner", &words]).await.done("");
    }
    learner.kill().await;
    let empty = started(44_000_001, &dir.path().join("empty")).await;
    peers.redirect(Some(empty.peer_address()));
    clients.redirect(Some(empty.api_address()));
    cluster(&first, &["add-learner", &words]).await.failed(3, "has another data directory");
    empty.kill().await;
    first.shutdown().await;
}

/// A relay in front of a node. It forwards the first connection at once, and the others once it is open.
async fn gate(node: &Node, mut open: watch::Receiver<bool>) -> String {
    let gate = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = gate.local_addr().expect("an address").to_string();
    let target = node.peer_address();
    tokio::spawn(async move {
        let mut first = true;
        while let Ok((mut from, _)) = gate.accept().await {
            if !std::mem::take(&mut first) {
                open.wait_for(|open| *open).await.ok();
            }
            tokio::spawn(async move {
                let mut to = TcpStream::connect(target).await?;
                tokio::io::copy_bidirectional(&mut from, &mut to).await
            });
        }
    });
    address
}

/// Only the leader knows a learner's progress. A command that waits for it must still end if it was sent to
/// another node, or if the leader changes meanwhile.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_learner_is_waited_for_while_the_leader_hands_over() {
    let dir = tempfile::tempdir().expect("a folder");
    let nodes = three(dir.path()).await;
    let mut stub = ClusterClient::new(form(&nodes).await.channel());
    let learner = started(44_000_001, dir.path()).await;
    let (open, opened) = watch::channel(false);
    let peer_address = gate(&learner, opened).await;
    let words = format!("44000001={peer_address},{}", learner.api_address());
    let contact = address(&nodes[2]);
    let old_leader = status(&mut stub).await.leader;
    let adding =
        async move { gongji(["cluster", "add-learner", &words, "--wait", "--addr", &contact]).await };
    let adding = tokio::spawn(adding);
    let is_member = async || status(&mut stub).await.nodes.iter().any(|known| known.node == 44_000_001);
    wait_until("it is added", is_member).await;
    // The call itself ends when another leads.
    let request =
        pb::AddLearnerRequest { member: Some(pb::Member { peer_address, ..member(&learner) }), wait: true };
    let mut direct = stub.clone();
    let waiting = tokio::spawn(async move { direct.add_learner(request).await });
    cluster(&nodes[1], &["hand-over"]).await.done("");
    let response =
        tokio::time::timeout(Duration::from_secs(5), waiting).await.expect("not at the end of its time");
    let response = response.expect("it ends").expect_err("nobody has heard of it");
    assert!(response.message().contains("still catching up"), "{response:?}");
    assert_ne!(status(&mut stub).await.leader, old_leader);
    assert!(!adding.is_finished(), "nobody has heard of it");

    open.send(true).expect("the gate stands");
    let output = tokio::time::timeout(HANG_TIMEOUT, adding).await.expect("it is answered").expect("it ends");
    output.done("44000001");
    shutdown(nodes.into_iter().chain([learner])).await;
}
