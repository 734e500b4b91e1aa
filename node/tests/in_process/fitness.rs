//! The status, `/readyz` and the metrics agree on the voters that cannot be counted on.

use crate::console::get;
use crate::single_node::{address, member, sent, settings};
use crate::support::{client_of, form_cluster, single_node, status_of, stop, wait_for};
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

/// Waits until the status at a node has this verdict on another one, and this many spare voters. Returns the
/// notes on it.
async fn wait_for_fitness(observer: &Node, subject: &Node, fitness: Fitness, spare: i32) -> String {
    let mut stub = ClusterClient::new(client_of(observer).channel());
    wait_for(&format!("{fitness:?}, and {spare} to spare"), async || {
        let status = stub.status(pb::StatusRequest::default()).await.expect("a status").into_inner();
        let node = status.nodes.into_iter().find(|node| node.node == subject.id())?;
        (node.fitness() == fitness && status.margin?.spare == spare).then_some(node.trouble)
    })
    .await
}

/// Waits until the metrics of a node have this line.
pub(crate) async fn wait_for_metric(node: &Node, line: &str) {
    wait_for(line, async || {
        get(node, "/metrics").await.body.lines().any(|found| found == line).then_some(())
    })
    .await;
}

/// Holds the lock of a node's ledger until the result is dropped.
fn hold_the_ledger(node: &Node) -> mpsc::Sender<()> {
    let state = node.state().clone();
    let (release, released) = mpsc::channel();
    let (notify, held) = mpsc::channel();
    std::thread::spawn(move || {
        state.modify_unlogged(|_| {
            notify.send(()).expect("the test waits");
            released.recv().ok();
        });
    });
    held.recv().expect("it is held");
    release
}

/// Starts a proxy that forwards connections while the switch is on. Returns its address and the switch.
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
    let mut stub = ClusterClient::connect(address(leader)).await.expect("it listens");
    stub.init(pb::InitRequest { voters, ..Default::default() }).await.expect("a cluster forms");
    wait_for_fitness(leader, late, Fitness::Fit, 1).await;
    wait_for_metric(leader, "gongji_quorum_spare 1.0").await;
    // A node that lacks the first log entry knows no members, so it would call nobody.
    wait_for_fitness(late, leader, Fitness::Fit, 1).await;

    switch.send_replace(false);
    assert!(
        wait_for_fitness(leader, late, Fitness::Uncalled, 0)
            .await
            .starts_with("it runs, but cannot be called")
    );
    wait_for_metric(late, "gongji_unfit{why=\"uncalled\"} 1").await;
    let client = client_of(leader);
    for area in 320_100..320_110 {
        sent(client.acting_as(Caller::National).register_area(area.to_string())).await.done().expect("done");
    }
    stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
    wait_for("the log is purged", async || (status_of(&client).await.log_entries < 5).then_some(())).await;

    switch.send_replace(true);
    let reason = "it does not vote until it has installed the ledger";
    assert!(wait_for_fitness(leader, late, Fitness::Installing, 0).await.starts_with(reason));
    wait_for_metric(leader, "gongji_quorum_spare 0.0").await;
    wait_for_metric(&nodes[1], "gongji_quorum_spare 0.0").await;
    wait_for_metric(late, "gongji_unfit{why=\"installing\"} 1").await;
    let ready = get(late, "/readyz").await;
    assert_eq!((ready.code, ready.body.trim()), (503, reason));

    drop(release);
    wait_for_fitness(leader, late, Fitness::Fit, 1).await;
    wait_for_metric(leader, "gongji_quorum_spare 1.0").await;
    wait_for_metric(late, "gongji_ready 1.0").await;
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_follower_whose_ledger_hangs_answers_and_is_not_spare() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, client) = form_cluster(dir.path(), &IDS).await;
    let leader = &nodes[0];
    let stuck = &nodes[1];
    wait_for_fitness(leader, stuck, Fitness::Fit, 1).await;
    let held = hold_the_ledger(stuck);
    sent(client.acting_as(Caller::National).register_area("320500")).await.done().expect("done");
    for observer in [leader, stuck] {
        assert!(
            wait_for_fitness(observer, stuck, Fitness::NotApplying, 0)
                .await
                .starts_with("it applies no log entries")
        );
    }
    wait_for_metric(leader, "gongji_quorum_spare 0.0").await;
    wait_for_metric(stuck, "gongji_unfit{why=\"not_applying\"} 1").await;
    drop(held);
    wait_for_fitness(leader, stuck, Fitness::Fit, 1).await;
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_leader_that_hangs_without_work_is_not_ready() {
    let (_dir, cluster) = single_node().await;
    wait_for_fitness(&cluster.node, &cluster.node, Fitness::Fit, 0).await;
    let held = hold_the_ledger(&cluster.node);
    wait_for_fitness(&cluster.node, &cluster.node, Fitness::DiskHangs, 0).await;
    assert_eq!(get(&cluster.node, "/readyz").await.code, 503);
    drop(held);
    wait_for_metric(&cluster.node, "gongji_ready 1.0").await;
    cluster.node.shutdown().await;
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
    crate::single_node::form(&nodes).await;
    let leader = nodes.iter().position(|node| node.consensus().leads()).unwrap_or(0);
    let leader = nodes.remove(leader);
    let left = nodes.remove(0);
    client_of(&left).policy().await.expect("it has caught up");
    leader.kill().await;
    assert!(wait_for_fitness(&left, &left, Fitness::CutOff, -1).await.starts_with("it reaches no leader"));

    let mut stub = LedgerClient::connect(address(&left)).await.expect("it listens");
    let watch = stub.watch(pb::WatchRequest::default()).await.expect_err("no watch");
    let feed = stub.feed(pb::FeedRequest::default()).await.expect_err("no feed");
    assert_eq!(
        [watch, feed].map(|status| proto::status::reason_of(&status)),
        [Some(pb::Reason::NoLeader); 2]
    );
    stub.feed(pb::FeedRequest { from_index: Some(1), ..Default::default() })
        .await
        .expect("it sends what it has");
    left.kill().await;
}
