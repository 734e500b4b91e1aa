//! Seven voters at their distances from the leader. A relay in front of each node delays what other nodes
//! send to it, and its responses. Platforms, gateways and bridges stand beside the node of their province,
//! and reach it without delay.
//!
//! A relay cannot tell who calls, so the leader's has one delay for all. The two provinces with hospitals are
//! that far away, which makes the delay right on every link that a settlement uses. Neither of them leads,
//! like most provinces.

use client::v1::{HandOverRequest, Role};
use rustix::time::{ClockId, clock_gettime};
use std::net::SocketAddr;
use std::time::Duration;
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster, ProxyAddresses};
use testbed::delay::Relays;
use tests::harness::wait_for;
use tokio::runtime::Runtime;

/// The delay between the leader and a province with hospitals, one way.
pub const PROVINCE_DELAY: Duration = Duration::from_millis(18);
const LEADER: u64 = 11_000_001;
/// The leader's index in the cluster.
const LEADER_INDEX: usize = 0;
/// The other voters with their delays to the leader, one way. The nearest comes first.
pub const FOLLOWERS: [(u64, Duration); 6] = [
    (12_000_001, Duration::from_millis(2)),
    (13_000_001, Duration::from_millis(6)),
    (37_000_001, Duration::from_millis(12)),
    (32_000_001, PROVINCE_DELAY),
    (41_000_001, PROVINCE_DELAY),
    (44_000_001, Duration::from_millis(30)),
];
/// The delay to the farthest of the nearest followers that make a majority with the leader.
pub const MAJORITY_DELAY: Duration = FOLLOWERS[FOLLOWERS.len() / 2 - 1].1;
/// A node's id, divided by this, is its province.
const NODES_PER_PROVINCE: u64 = 1_000_000;

/// The ids of all nodes, in the order of the cluster.
pub fn voters() -> Vec<u64> {
    [LEADER].into_iter().chain(FOLLOWERS.map(|(node, _)| node)).collect()
}

/// The index of a province's node.
pub fn node_of(province: &str) -> usize {
    voters()
        .iter()
        .position(|node| (node / NODES_PER_PROVINCE).to_string() == province)
        .expect("it has a node")
}

pub struct Network {
    relays: Vec<Relays>,
    /// The relays have a thread of their own, so that the parties' work does not hold them up.
    runtime: Runtime,
}

impl Network {
    pub fn new() -> Network {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        Network { relays: Vec::new(), runtime: runtime.expect("a runtime needs a thread") }
    }

    /// Returns an address that leads to the target, with a delay in each direction.
    pub async fn line_to(&mut self, target: SocketAddr, delay: Duration) -> SocketAddr {
        let listen = self.runtime.spawn(async move {
            let mut relays = Relays::default();
            let address = relays.listen_for(target, delay).await.expect("a port");
            (relays, address)
        });
        let (relays, address) = listen.await.expect("the relay starts");
        self.relays.push(relays);
        address
    }

    /// The processor time of the relays so far.
    pub async fn cpu_time(&self) -> Duration {
        let time = self.runtime.spawn(async { clock_gettime(ClockId::ThreadCPUTime) }).await;
        time.expect("the clock is read").try_into().expect("it is not below zero")
    }

    /// Lets the nodes reach one another through their lines.
    pub async fn connect(&mut self, cluster: &mut Cluster) {
        let delays = [PROVINCE_DELAY].into_iter().chain(FOLLOWERS.map(|(_, delay)| delay));
        for (node, delay) in cluster.nodes.iter_mut().zip(delays) {
            let line = self.line_to(node.peers.parse().expect("an address"), delay).await;
            node.proxy_addresses =
                Some(ProxyAddresses { peers: line.to_string(), clients: node.clients.clone() });
        }
    }
}

/// The last log index that the intended leader has committed.
pub async fn committed_index(cluster: &Cluster) -> u64 {
    cluster.status(LEADER_INDEX).await.map_or(0, |status| status.committed_index)
}

/// The term in which the intended leader leads, if it does.
pub async fn leading_term(cluster: &Cluster) -> Option<u64> {
    cluster
        .status(LEADER_INDEX)
        .await
        .filter(|status| status.role() == Role::Leader)
        .map(|status| status.term)
}

/// Hands the lead to the intended leader, unless it has it. Returns its term.
pub async fn place_leader(cluster: &Cluster) -> u64 {
    let attempt = async || {
        let leader = cluster.leader().await?;
        if leader != LEADER_INDEX {
            cluster.stub(leader).hand_over(HandOverRequest { node: LEADER }).await.ok()?;
        }
        leading_term(cluster).await
    };
    wait_for(CONVERGE_TIMEOUT, format!("node {LEADER} to lead"), attempt).await
}
