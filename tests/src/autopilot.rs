//! Sets and observes the autopilot of a cluster of real nodes.

use crate::cluster::Cluster;
use crate::harness::wait_for;
use crate::program;
use client::v1::Role;
use std::collections::BTreeSet;
use testbed::cluster::CONVERGE_TIMEOUT;

impl Cluster {
    /// Runs `gongji cluster autopilot` with these arguments until it succeeds.
    pub async fn set_autopilot(&self, arguments: &[&str]) {
        wait_for(CONVERGE_TIMEOUT, format!("gongji cluster autopilot {arguments:?}"), async || {
            let address = self.address(self.leader().await);
            let words = [&["cluster", "autopilot", "--addr", &address], arguments].concat();
            let words: Vec<String> = words.into_iter().map(str::to_owned).collect();
            let output =
                tokio::task::spawn_blocking(move || program::run(words, b"")).await.expect("a command ends");
            (output.code == Some(0)).then_some(())
        })
        .await;
    }

    /// The ids of these nodes, as the command line takes them.
    pub fn id_list(&self, node_indexes: &[usize]) -> String {
        let ids = node_indexes.iter().map(|node_index| self.nodes[*node_index].id.to_string());
        ids.collect::<Vec<_>>().join(",")
    }

    /// Waits until all running nodes agree on who votes and no change is under way, and returns the voters.
    pub async fn voters(&self) -> BTreeSet<usize> {
        wait_for(CONVERGE_TIMEOUT, "all nodes to agree on the voters", async || {
            let overview = self.overview(self.leader().await).await?;
            let voters = overview.nodes.iter().filter(|status| status.voter).map(|status| status.node);
            let voters: BTreeSet<usize> =
                voters.filter_map(|id| self.nodes.iter().position(|node| node.id == id)).collect();
            let is_down = |id| self.running().iter().all(|node_index| self.nodes[*node_index].id != id);
            let is_agreed = overview.margin?.voters as usize == voters.len()
                && overview.nodes.iter().all(|status| match status.role() {
                    Role::Unreachable => is_down(status.node),
                    _ => !status.changing,
                });
            is_agreed.then_some(voters)
        })
        .await
    }

    /// Waits until a node no longer votes, and returns the voters.
    pub async fn wait_until_replaced(&self, voter: usize) -> BTreeSet<usize> {
        wait_for(CONVERGE_TIMEOUT, format!("node {voter} to be replaced"), async || {
            Some(self.voters().await).filter(|voters| !voters.contains(&voter))
        })
        .await
    }
}
