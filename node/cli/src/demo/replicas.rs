//! The voters as the story's page shows them: each with its role, and with a figure from its own
//! replica of the ledger.

use client::v1::cluster_client::ClusterClient;
use client::v1::{Role, StatusRequest};
use client::{Client, Consistency};
use futures::future::join_all;
use proto::provinces::province;
use serde_json::{Value, json};
use std::time::Duration;
use testbed::cluster::Cluster;
use tonic::transport::Channel;

/// The timeout of a query. A killed node refuses the connection at once.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// A voter, with clients that connect only to that node.
struct Voter {
    id: u64,
    cluster: ClusterClient<Channel>,
    ledger: Client,
}

/// The voters of a demo.
pub struct Replicas(Vec<Voter>);

impl Replicas {
    /// The first nodes of a cluster, which vote.
    pub fn of(cluster: &Cluster) -> Replicas {
        let voter = |node_index: usize| Voter {
            id: cluster.nodes[node_index].id,
            cluster: cluster.stub(node_index),
            ledger: cluster.client_of(node_index).reading(Consistency::Local).within(QUERY_TIMEOUT),
        };
        Replicas((0..cluster.settings.voters).map(voter).collect())
    }

    /// Asks each voter for its role, and for the unused quota of a beneficiary.
    pub async fn describe(&self, beneficiary: &str) -> Value {
        join_all(self.0.iter().map(|voter| voter.describe(beneficiary))).await.into()
    }
}

impl Voter {
    async fn describe(&self, beneficiary: &str) -> Value {
        let role = self.role().await;
        // A node that has just come back may not know the person yet.
        let unused = match role {
            Some(_) => self.ledger.balances(beneficiary).await.ok().map(|read| read.value.received_unused),
            None => None,
        };
        let state = match role {
            Some(Role::Leader) => "leader",
            Some(_) => "voter",
            None => "down",
        };
        json!({"name": name(self.id), "state": state, "unused": unused})
    }

    /// None if the node does not answer.
    async fn role(&self) -> Option<Role> {
        let mut cluster = self.cluster.clone();
        let call = cluster.status(StatusRequest { local: true, ..Default::default() });
        let status = tokio::time::timeout(QUERY_TIMEOUT, call).await.ok()?.ok()?.into_inner();
        status.nodes.iter().find(|node| node.node == self.id).map(|node| node.role())
    }
}

/// The name of a node's province in both languages.
pub fn name(node: u64) -> Value {
    let found = province(node / 1_000_000);
    json!({"zh": found.map_or("", |found| found.zh), "en": found.map_or("", |found| found.name)})
}
