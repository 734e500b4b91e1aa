//! A node behind a thin line catches up, with log entries and with a snapshot.

use crate::cluster::{client_of, status_of, stop, until};
use crate::one::{One, member, settings};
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

/// The bytes that the line passes on in a second.
const RATE: f64 = 150e3;

/// Passes on bytes at the speed of the line, which all connections share.
async fn pass(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, line: Arc<Mutex<Instant>>) {
    let mut bytes = vec![0; 8 << 10];
    while let Ok(read @ 1..) = from.read(&mut bytes).await {
        let free = {
            let mut free = line.lock().await;
            *free = (*free).max(Instant::now()) + Duration::from_secs_f64(read as f64 / RATE);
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

/// Opens a thin line to an address. Returns the address at its beginning.
async fn thin_line(to: String) -> String {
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
            tokio::spawn(pass(near_in, far_out, there.clone()));
            tokio::spawn(pass(far_in, near_out, back.clone()));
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
    let mut first = settings(crate::one::NODE, dirs[0].path());
    first.raft.keep_entries = 5;
    let one = One::with(first).await;
    fill(&one.client, 12).await;
    let mut door = ClusterClient::new(one.client.channel());
    if snapshot {
        door.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
        let purged = async || (status_of(&one.client).await.log_entries < 10).then_some(());
        until("the log is purged", purged).await;
    }
    let joined = Node::start(settings(41_000_001, dirs[1].path())).await.expect("it starts");
    let peer_address = thin_line(joined.peer_address().to_string()).await;
    let member = Some(pb::Member { peer_address, ..member(&joined) });
    door.add_learner(pb::AddLearnerRequest { member, wait: false }).await.expect("it joins");
    let last = one.index();
    let theirs = client_of(&joined);
    until("it has caught up", async || (status_of(&theirs).await.applied_index >= last).then_some(())).await;
    stop(vec![joined, one.node]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_entries_arrive_over_a_thin_line() {
    joins(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_arrives_over_a_thin_line() {
    joins(true).await;
}
