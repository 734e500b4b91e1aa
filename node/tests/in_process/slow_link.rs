//! A node on a slow link catches up, with log entries and with a snapshot.

use crate::single_node::{SingleNode, member, settings};
use crate::support::{client_of, status_of, stop, wait_for};
use client::{Caller, Client};
use node::Node;
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

/// The bandwidth of the link.
const BYTES_PER_SECOND: f64 = 150e3;

/// Forwards bytes at the bandwidth of the link, which all connections share.
async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    link_free_at: Arc<Mutex<Instant>>,
) {
    let mut bytes = vec![0; 8 << 10];
    while let Ok(read @ 1..) = from.read(&mut bytes).await {
        let free = {
            let mut free = link_free_at.lock().await;
            *free = (*free).max(Instant::now()) + Duration::from_secs_f64(read as f64 / BYTES_PER_SECOND);
            *free
        };
        sleep_until(free).await;
        if to.write_all(&bytes[..read]).await.is_err() {
            break;
        }
    }
    // The other end may have closed it first.
    to.shutdown().await.ok();
}

/// Starts a throttled proxy for an address, and returns the proxy's address.
async fn slow_link(to: String) -> String {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(32 << 10).expect("a small buffer");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let listener: TcpListener = socket.listen(64).expect("it listens");
    let address = listener.local_addr().expect("an address").to_string();
    let there = Arc::new(Mutex::new(Instant::now()));
    let back = Arc::new(Mutex::new(Instant::now()));
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let Ok(far) = TcpStream::connect(&to).await else { continue };
            let (near_in, near_out) = near.into_split();
            let (far_in, far_out) = far.into_split();
            tokio::spawn(forward(near_in, far_out, there.clone()));
            tokio::spawn(forward(far_in, near_out, back.clone()));
        }
    });
    address
}

/// Fills the log with large entries.
async fn fill(client: &Client, entries: usize) {
    for _ in 0..entries {
        let calls: Vec<_> = (0..100)
            .map(|_| {
                let person = uuid::Uuid::now_v7().to_string();
                let order = (0..100).map(|number| format!("{}-{number}", 1_000_000_000 + number));
                let caller = client.acting_as(Caller::person(person.clone()));
                caller.set_priority(person, order).prepare()
            })
            .collect();
        let outcomes = client.submit_batch(&calls).await;
        assert!(outcomes.iter().all(Result::is_ok), "they are decided, and refused");
    }
}

async fn joins(snapshot: bool) {
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let mut first = settings(crate::single_node::NODE, dirs[0].path());
    first.raft.keep_entries = 5;
    let cluster = SingleNode::with(first).await;
    fill(&cluster.client, 12).await;
    let mut stub = ClusterClient::new(cluster.client.channel());
    if snapshot {
        stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
        let purged = async || (status_of(&cluster.client).await.log_entries < 10).then_some(());
        wait_for("the log is purged", purged).await;
    }
    let joined = Node::start(settings(41_000_001, dirs[1].path())).await.expect("it starts");
    let peer_address = slow_link(joined.peer_address().to_string()).await;
    let member = Some(pb::Member { peer_address, ..member(&joined) });
    stub.add_learner(pb::AddLearnerRequest { member, wait: false }).await.expect("it joins");
    let last = cluster.index();
    let theirs = client_of(&joined);
    wait_for("it has caught up", async || (status_of(&theirs).await.applied_index >= last).then_some(()))
        .await;
    stop(vec![joined, cluster.node]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_entries_arrive_over_a_slow_link() {
    joins(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_arrives_over_a_slow_link() {
    joins(true).await;
}
