//! The failover drill: while the demo stays up, a visitor can ask it to kill the leader.

use super::narrator::Narrator;
use client::v1::HandOverRequest;
use proto::provinces::node_label;
use std::path::Path;
use std::time::Duration;
use testbed::cluster::Cluster;
use tokio::sync::{mpsc, oneshot};

const DRILL_DOWNTIME: Duration = Duration::from_secs(15);
const DRILL_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A request to kill the leader. The reply is the id of the killed node.
pub type KillRequest = oneshot::Sender<u64>;

/// Transfers the leadership away from the first node, because a drill kills the leader and the first
/// node's console is the one that is open.
pub async fn move_leadership_away(cluster: &Cluster) {
    if cluster.leader().await == Some(0) {
        // If this fails, the console is unavailable during the drill.
        cluster.stub(0).hand_over(HandOverRequest::default()).await.ok();
    }
}

/// Kills the leader whenever somebody asks for it in the console or on the story's page, and brings it back.
pub async fn run(
    cluster: &mut Cluster,
    file: &Path,
    mut kill_requests: mpsc::Receiver<KillRequest>,
    narrator: &Narrator,
) {
    loop {
        let kill_request =
            tokio::time::timeout(DRILL_POLL_INTERVAL, kill_requests.recv()).await.ok().flatten();
        // A node creates this file when somebody starts a drill in its console.
        if kill_request.is_none() && std::fs::remove_file(file).is_err() {
            continue;
        }
        move_leadership_away(cluster).await;
        let Some(leader) = cluster.leader().await else { continue };
        let label = node_label(cluster.nodes[leader].id);
        cluster.kill(leader);
        if let Some(kill_request) = kill_request {
            // The visitor may have closed the page.
            kill_request.send(cluster.nodes[leader].id).ok();
        }
        narrator.line(tr!(
            "drill: {label} leads and is killed; it comes back in {} s",
            label,
            DRILL_DOWNTIME.as_secs()
        ));
        tokio::time::sleep(DRILL_DOWNTIME).await;
        if let Err(exit) = cluster.restart(leader).await {
            narrator.line(tr!("{label} does not start again: {exit}", label, exit));
        }
        // Requests that came meanwhile are dropped without a reply.
        while kill_requests.try_recv().is_ok() {}
    }
}
