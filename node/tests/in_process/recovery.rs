//! A node restarts with damaged files.

use crate::single_node::{NODE, SingleNode, settings};
use crate::support::{status_of, wait_for};
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::path::Path;

fn short_log(dir: &Path) -> Settings {
    let mut settings = settings(NODE, dir);
    settings.raft.keep_entries = 5;
    settings
}

/// The log is purged up to a snapshot, which a flipped bit then damages. The older snapshot would lead
/// followers to entries that are gone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_that_the_log_was_purged_behind_is_written_again() {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = SingleNode::with(short_log(dir.path())).await;
    let mut stub = ClusterClient::new(cluster.client.channel());
    cluster.register_areas(20).await;
    let older = stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot").into_inner().index;
    for area in 330_100..330_120 {
        cluster.done(cluster.national().register_area(area.to_string())).await;
    }
    stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
    let purged = async || {
        let status = status_of(&cluster.client).await;
        Some(status.last_log_index - status.log_entries).filter(|purged| *purged > older)
    };
    let purged = wait_for("the log is purged", purged).await;
    cluster.node.shutdown().await;

    let newest = std::fs::read_dir(dir.path().join("snap")).expect("snapshots");
    let newest = newest.map(|entry| entry.expect("a file").path()).max().expect("one at least");
    let list = newest.join("LIST");
    let mut bytes = std::fs::read(&list).expect("a list");
    bytes[20] ^= 1; // in its head
    std::fs::write(&list, bytes).expect("damaged");
    let node = Node::start(short_log(dir.path())).await.expect("its state has everything");
    assert!(node.state().recovery_notes()[0].ends_with("the snapshot was set aside"));
    let snapshot = node.state().current_snapshot().expect("a state").expect("a snapshot");
    assert!(snapshot.applied.index() >= purged, "{} and {purged}", snapshot.applied.index());
    node.shutdown().await;
}
