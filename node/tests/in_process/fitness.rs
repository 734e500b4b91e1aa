//! The status, `/readyz` and the metrics agree on the voters that cannot be counted on.

use crate::cluster::{alone, client_of, formed, status_of, stop, until};
use crate::console::get;
use crate::one::{address, member, sent, settings};
use client::Caller;
use node::Node;
use node::state::Steps;
use proto::v1::cluster_client::ClusterClient;
use proto::v1::ledger_client::LedgerClient;
use proto::v1::{self as pb, Fitness};
use std::sync::{Mutex, mpsc};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

const IDS: [u64; 3] = [11_000_001, 32_000_001, 41_000_001];

/// Waits until the status at a node has this verdict on another one, and so many voters to spare. Returns the notes on it.
async fn told(asked: &Node, about: &Node, fitness: Fitness, spare: i32) -> String {
    let mut door = ClusterClient::new(client_of(asked).channel());
    until(&format!("{fitness:?}, and {spare} to spare"), async || {
        let status = door.status(pb::StatusRequest::default()).await.expect("a status").into_inner();
        let node = status.nodes.into_iter().find(|node| node.node == about.id())?;
        (node.fitness() == fitness && status.margin?.spare == spare).then_some(node.trouble)
    })
    .await
}

/// Waits until the metrics of a node have this line.
async fn measured(node: &Node, line: &str) {
    until(line, async || get(node, "/metrics").await.body.lines().any(|found| found == line).then_some(()))
        .await;
}

/// Holds the lock of a node's ledger until the result is dropped.
fn hold_the_ledger(node: &Node) -> mpsc::Sender<()> {
    let state = node.state().clone();
    let (release, released) = mpsc::channel();
    let (tell, held) = mpsc::channel();
    std::thread::spawn(move || {
        state.invent(|_| {
            tell.send(()).expect("the test waits");
            released.recv().ok();
        });
    });
    held.recv().expect("it is held");
    release
}

/// An address that leads to another one while the switch is on.
async fn relay(to: String) -> (String, watch::Sender<bool>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let (switch, is_on) = watch::channel(true);
    tokio::spawn(async move {
        let mut connections = JoinSet::new();
        while let (Ok((mut from, _)), Ok(mut to)) = (listener.accept().await, TcpStream::connect(&to).await) {
            let mut is_on = is_on.clone();
            connections.spawn(async move {
                tokio::select! {
                    biased;
                    _ = is_on.wait_for(|is_on| !is_on) => {}
                    _ = tokio::io::copy_bidirectional(&mut from, &mut to) => {}
                }
            });
        }
    });
    (address.to_string(), switch)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_voter_that_cannot_be_called_or_installs_a_snapshot_is_not_spare() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut nodes = Vec::new();
    let (release, released) = mpsc::channel::<()>();
    let released = Mutex::new(released);
    let steps = Steps::new(move |step| {
        if step == "install loaded" {
            released.lock().expect("a lock").recv().ok();
        }
    });
    for id in IDS {
        let mut settings = settings(id, &dir.path().join(id.to_string()));
        settings.raft.keep_entries = 1;
        settings.state.steps = steps.clone();
        nodes.push(Node::start(settings).await.expect("it starts"));
    }
    let leader = &nodes[0];
    let late = &nodes[2];
    let (peer_address, switch) = relay(late.peer_address().to_string()).await;
    let voters = vec![member(leader), member(&nodes[1]), pb::Member { peer_address, ..member(late) }];
    let mut door = ClusterClient::connect(address(leader)).await.expect("it listens");
    door.init(pb::InitRequest { voters, ..Default::default() }).await.expect("a cluster forms");
    told(leader, late, Fitness::Fit, 1).await;
    measured(leader, "gongji_quorum_spare 1.0").await;

    switch.send_replace(false);
    assert!(told(leader, late, Fitness::Uncalled, 0).await.starts_with("it runs, but cannot be called"));
    measured(late, "gongji_unfit{why=\"uncalled\"} 1").await;
    let client = client_of(leader);
    for area in 320_100..320_110 {
        sent(client.acting_as(Caller::National).register_area(area.to_string())).await.done().expect("done");
    }
    door.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
    until("the log is purged", async || (status_of(&client).await.log_entries < 5).then_some(())).await;

    switch.send_replace(true);
    let reason = "it does not vote until it has installed the ledger";
    assert!(told(leader, late, Fitness::Installing, 0).await.starts_with(reason));
    measured(leader, "gongji_quorum_spare 0.0").await;
    measured(late, "gongji_unfit{why=\"installing\"} 1").await;
    let ready = get(late, "/readyz").await;
    assert_eq!((ready.code, ready.body.trim()), (503, reason));

    drop(release);
    told(leader, late, Fitness::Fit, 1).await;
    measured(leader, "gongji_quorum_spare 1.0").await;
    measured(late, "gongji_ready 1.0").await;
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_follower_whose_ledger_hangs_answers_and_is_not_spare() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, client) = formed(dir.path(), &IDS).await;
    let leader = &nodes[0];
    let stuck = &nodes[1];
    told(leader, stuck, Fitness::Fit, 1).await;
    let held = hold_the_ledger(stuck);
    sent(client.acting_as(Caller::National).register_area("320500")).await.done().expect("done");
    for asked in [leader, stuck] {
        assert!(told(asked, stuck, Fitness::NotApplying, 0).await.starts_with("it applies no log entries"));
    }
    measured(leader, "gongji_quorum_spare 0.0").await;
    measured(stuck, "gongji_unfit{why=\"not_applying\"} 1").await;
    drop(held);
    told(leader, stuck, Fitness::Fit, 1).await;
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_leader_that_hangs_without_work_is_not_ready() {
    let (_dir, one) = alone().await;
    told(&one.node, &one.node, Fitness::Fit, 0).await;
    let held = hold_the_ledger(&one.node);
    told(&one.node, &one.node, Fitness::DiskHangs, 0).await;
    assert_eq!(get(&one.node, "/readyz").await.code, 503);
    drop(held);
    measured(&one.node, "gongji_ready 1.0").await;
    one.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_long_had_no_leader_refuses_to_wait_for_news() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut nodes = Vec::new();
    for id in &IDS[..2] {
        let mut settings = settings(*id, &dir.path().join(id.to_string()));
        settings.raft.election = Duration::from_secs(1);
        nodes.push(Node::start(settings).await.expect("it starts"));
    }
    crate::one::form(&nodes).await;
    let leader = nodes.iter().position(|node| node.consensus().leads()).unwrap_or(0);
    let leader = nodes.remove(leader);
    let left = nodes.remove(0);
    client_of(&left).policy().await.expect("it has caught up");
    leader.kill().await;
    assert!(told(&left, &left, Fitness::CutOff, -1).await.starts_with("it reaches no leader"));

    let mut door = LedgerClient::connect(address(&left)).await.expect("it listens");
    let watch = door.watch(pb::WatchRequest::default()).await.expect_err("no watch");
    let feed = door.feed(pb::FeedRequest::default()).await.expect_err("no feed");
    assert_eq!(
        [watch, feed].map(|status| proto::status::reason_of(&status)),
        [Some(pb::Reason::NoLeader); 2]
    );
    door.feed(pb::FeedRequest { from_index: Some(1) }).await.expect("it sends what it has");
    left.kill().await;
}
