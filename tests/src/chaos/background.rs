//! Background faults while another fault is active: an election, a paused node, a membership
//! change. So every fault meets the cluster in all of its phases.

use super::fault::Fault;
use super::nemesis::Nemesis;
use crate::cluster::Cluster;
use crate::sim::coverage::Phase;
use client::v1::{HandOverRequest, Member, MoveRequest, MoveResponse, Role, StatusRequest};
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

/// The time limit for bringing the cluster into a phase. Not every fault allows every phase.
const PHASE_TIMEOUT: Duration = Duration::from_secs(8);
/// The time between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Writes an IPv4 address as an IPv6 one, or back. It stays the same address.
fn respell(address: &str) -> String {
    match address.strip_prefix("[::ffff:") {
        Some(ipv4) => ipv4.replace("]:", ":"),
        None => format!("[::ffff:{}", address.replacen(':', "]:", 1)),
    }
}

/// A paused node. Dropping this continues it.
struct PausedNode<'a> {
    cluster: &'a Cluster,
    node_index: usize,
}

impl<'a> PausedNode<'a> {
    fn new(nemesis: &'a Nemesis, node_index: usize) -> PausedNode<'a> {
        let cluster = &nemesis.scenario.cluster;
        cluster.pause(node_index);
        PausedNode { cluster, node_index }
    }
}

impl Drop for PausedNode<'_> {
    fn drop(&mut self) {
        self.cluster.resume(self.node_index);
    }
}

impl Nemesis {
    /// Makes sure that the active fault meets an election, a missing node and a membership change. Skips
    /// those that it has already met in this pass. `among` are nodes that run and reach one another.
    pub async fn background_faults(&self, fault: Fault, among: &[usize]) {
        if !self.has_met(fault, Phase::Electing) {
            self.hand_over(among).await;
            self.wait_until_met(fault, Phase::Electing, async || sleep(POLL_INTERVAL).await).await;
        }
        if !self.has_met(fault, Phase::Electing) {
            let _paused = self.leader_among(among).await.map(|leader| PausedNode::new(self, leader));
            self.wait_until_met(fault, Phase::Electing, async || sleep(POLL_INTERVAL).await).await;
        }
        if !self.has_met(fault, Phase::Recovering) {
            let leader = self.leader_among(among).await;
            let follower = among.iter().copied().find(|node_index| Some(*node_index) != leader);
            let _paused = follower.map(|node_index| PausedNode::new(self, node_index));
            self.wait_until_met(fault, Phase::Recovering, async || sleep(POLL_INTERVAL).await).await;
        }
        if !self.has_met(fault, Phase::Changing) {
            // A node may follow no leader, or one that has lost the others.
            for node_index in among.iter().copied() {
                self.wait_until_met(fault, Phase::Changing, async || self.change(node_index).await).await;
            }
        }
    }

    fn has_met(&self, fault: Fault, phase: Phase) -> bool {
        self.monitor.coverage().hit_in(fault, phase) > 0
    }

    async fn wait_until_met(&self, fault: Fault, phase: Phase, meanwhile: impl AsyncFn()) {
        let started = Instant::now();
        while !self.has_met(fault, phase) && started.elapsed() < PHASE_TIMEOUT {
            meanwhile().await;
        }
    }

    /// Waits until one of these nodes leads.
    async fn leader_among(&self, among: &[usize]) -> Option<usize> {
        let started = Instant::now();
        while started.elapsed() < PHASE_TIMEOUT {
            for node_index in among {
                let status = self.scenario.cluster.status(*node_index).await;
                if status.is_some_and(|status| status.role() == Role::Leader) {
                    return Some(*node_index);
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Has the leader transfer its leadership to another of these nodes.
    async fn hand_over(&self, among: &[usize]) {
        let Some(leader) = self.leader_among(among).await else { return };
        for node_index in among.iter().copied().filter(|node_index| *node_index != leader) {
            let node = self.scenario.cluster.nodes[node_index].id;
            let mut stub = self.scenario.cluster.stub(leader);
            let handed = timeout(PHASE_TIMEOUT, stub.hand_over(HandOverRequest { node })).await;
            if matches!(handed, Ok(Ok(_))) {
                return;
            }
        }
    }

    /// Starts a membership change.
    pub async fn begin_change(&self) -> JoinHandle<()> {
        let leader = self.scenario.cluster.leader().await;
        let moving = self.move_member(leader);
        tokio::spawn(async move {
            moving.await.ok();
        })
    }

    /// Changes the API address of a member to another spelling of the same address. It counts if
    /// the leader confirms it.
    async fn change(&self, node_index: usize) {
        timeout(PHASE_TIMEOUT, self.monitor.count_change(self.move_member(node_index))).await.ok();
        sleep(POLL_INTERVAL).await;
    }

    fn move_member(&self, node_index: usize) -> impl Future<Output = Result<MoveResponse, Status>> + use<> {
        let client = self.scenario.cluster.client_of(node_index);
        let node = self.scenario.cluster.nodes[node_index].id;
        let mut stub = self.scenario.cluster.stub(node_index);
        async move {
            let overview =
                stub.status(StatusRequest { local: true, ..Default::default() }).await?.into_inner();
            let member = overview.nodes.into_iter().find(|status| status.node == node);
            let member = member.and_then(|status| status.member).unwrap_or_default();
            let api_address = respell(&member.api_address);
            let moved = MoveRequest { member: Some(Member { api_address, ..member }) };
            client
                .operate(|mut stub| {
                    let request = moved.clone();
                    async move { stub.r#move(request).await }
                })
                .await
        }
    }
}

#[cfg(test)]
mod tests {
    use super::respell;

    #[test]
    fn an_address_is_rewritten_and_back() {
        let other = respell("127.16.3.1:4000");
        assert_eq!(other, "[::ffff:127.16.3.1]:4000");
        assert_eq!(respell(&other), "127.16.3.1:4000");
    }
}
