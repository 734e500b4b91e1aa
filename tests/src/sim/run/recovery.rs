//! The phase after the last fault: the cluster must recover, and every unknown outcome is resolved.

use super::{READ_TIMEOUT, RECOVERY_TIMEOUT, Simulation};
use crate::note;
use crate::sim::machine::CrashKind;
use crate::sim::random::{rng, stream};
use node::raft::{Member, NodeId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A follower has recovered when it lags by at most so many entries.
const MAX_LAG_ENTRIES: u64 = 50;
/// The time between two steps of the operator who settles the membership.
const MEMBERSHIP_POLL_INTERVAL: Duration = Duration::from_millis(200);

impl Simulation {
    /// Waits until all nodes that are not lost are up and follow one leader.
    pub(super) async fn wait_for_recovery(&self) {
        let started = Instant::now();
        loop {
            if self.is_recovered() {
                note!(self.trace(), "recovered after {} ms", started.elapsed().as_millis());
                return;
            }
            if started.elapsed() > RECOVERY_TIMEOUT {
                self.report_violation(
                    "recovery",
                    &format!(
                        "not recovered after {} s: {}",
                        RECOVERY_TIMEOUT.as_secs(),
                        self.describe_nodes()
                    ),
                );
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Settles the membership as an operator does. Adds nodes that should have joined, and switches
    /// off those that should have left.
    pub(super) async fn settle_membership(&self) {
        let started = Instant::now();
        loop {
            if started.elapsed() > RECOVERY_TIMEOUT {
                self.report_violation(
                    "recovery",
                    &format!(
                        "the membership is not settled after {} s: {}",
                        RECOVERY_TIMEOUT.as_secs(),
                        self.describe_nodes()
                    ),
                );
                return;
            }

            // A deposed leader may still be known. Wait for the new one.
            let Some((leader, machine)) = self.nodes().leader_node() else {
                tokio::time::sleep(MEMBERSHIP_POLL_INTERVAL).await;
                continue;
            };
            let consensus = leader.consensus().clone();
            let members = consensus.status().members;
            let Some(outsider) = self.nodes().up().into_iter().find(|node| !members.contains_key(node))
            else {
                // A deposed leader may know of members that were never committed.
                let agrees = |id: NodeId| self.members_of(id).is_some_and(|known| known == members);
                if self.nodes().up().into_iter().all(agrees) {
                    return;
                }
                tokio::time::sleep(MEMBERSHIP_POLL_INTERVAL).await;
                continue;
            };
            if self.nodes().with_node(outsider, |sim_node| sim_node.leaving) == Some(true) {
                note!(self.trace(), "node {outsider} has left");
                self.nodes().with_node(outsider, |sim_node| sim_node.lost = true);
                self.nodes().crash(outsider, CrashKind::Kill).await;
                continue;
            }

            let member = self.nodes().member(outsider);
            let added = machine
                .run(async move { consensus.add_learner(outsider, member, &consensus.status()).await })
                .await;
            note!(self.trace(), "node {outsider} is added again: {added:?}");
            tokio::time::sleep(MEMBERSHIP_POLL_INTERVAL).await;
        }
    }

    /// Checks that every node answers a linearizable read. Other checks look at the answers.
    pub(super) async fn check_reads(self: &Arc<Self>) {
        let is_alive = |node: &NodeId| !self.nodes().is_lost(*node);
        let nodes: Vec<NodeId> = self.nodes().all().into_iter().filter(is_alive).collect();
        let reader = nodes.into_iter().map(|node| {
            let this = self.clone();
            node::host::spawn(async move {
                let started = Instant::now();
                loop {
                    let record = this.clients.workload.lock().pick_record();
                    if this.clients.read(node, record).await {
                        return;
                    }
                    if started.elapsed() > READ_TIMEOUT {
                        let seconds = READ_TIMEOUT.as_secs();
                        let nodes = this.describe_nodes();
                        let violation =
                            format!("node {node} answers no linearizable read within {seconds} s: {nodes}");
                        this.report_violation("reads", &violation);
                        return;
                    }
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            })
        });
        for reader in reader.collect::<Vec<_>>() {
            reader.await.unwrap_or_else(|error| panic!("a reader: {error}"));
        }
    }

    fn members_of(&self, id: NodeId) -> Option<BTreeMap<NodeId, Member>> {
        let (node, _) = self.nodes().node(id)?;
        Some(node.consensus().status().members)
    }

    pub(super) fn is_recovered(&self) -> bool {
        // A node that is no member any more may still be starting, until it gives up the repair of its files.
        let is_missing = |id: NodeId| self.nodes().node(id).is_none() && !self.nodes().is_lost(id);
        if self.nodes().all().into_iter().any(is_missing) {
            return false;
        }
        let Some((leader, _)) = self.nodes().leader_node() else {
            return false;
        };
        let leader_status = leader.consensus().status();
        leader_status.members.keys().all(|member| {
            let lost = self.nodes().is_lost(*member);
            let follows = self.nodes().node(*member).is_some_and(|(node, _)| {
                let status = node.consensus().status();
                status.leader == Some(leader_status.node)
                    && status.applied + MAX_LAG_ENTRIES >= leader_status.applied
            });
            lost || follows
        })
    }

    pub(super) fn describe_nodes(&self) -> String {
        let descriptions = self.nodes().all().into_iter().map(|id| match self.nodes().node(id) {
            None => format!("{id} is not up"),
            Some((node, _)) => {
                let status = node.consensus().status();
                format!(
                    "{id} {:?} term {} leader {:?} log {} applied {} voters {:?}",
                    status.role, status.term, status.leader, status.last_log, status.applied, status.voters
                )
            }
        });
        descriptions.collect::<Vec<_>>().join("; ")
    }

    /// Retries transactions until their outcome is known, and waits until all nodes have applied all
    /// entries. Returns the last index.
    pub(super) async fn resolve_transactions(&self) -> u64 {
        let mut rng = rng(self.injector.config.seed, stream::RESOLUTION);
        let unresolved: Vec<usize> = self.trace().history(|history| {
            let ops = history.ops.iter().enumerate();
            ops.filter(|(_, op)| op.answers().next().is_none()).map(|(number, _)| number).collect()
        });
        note!(self.trace(), "{} transactions are open", unresolved.len());

        // A cluster that has not recovered gives no answers.
        let recovered = !self.violations.lock().iter().any(|violation| violation.starts_with("[recovery]"));
        let max_attempts = if recovered { 40 } else { 3 };
        for op in unresolved {
            if !self.clients.submit_until_known(&mut rng, &[op], max_attempts).await {
                self.report_violation(
                    "recovery",
                    &format!("the outcome of op {op} is unknown although all faults are over"),
                );
                break;
            }
        }
        self.wait_for_catch_up().await
    }

    /// Waits until the cluster has recovered and all nodes have applied all entries. Returns the last index.
    ///
    /// A node can follow the leader and still get no entries: if a fault has swallowed the first call of a
    /// snapshot, the leader sends nothing until that call has failed.
    pub(super) async fn wait_for_catch_up(&self) -> u64 {
        let started = Instant::now();
        loop {
            tokio::time::sleep(Duration::from_millis(150)).await;
            let applied = self.applied_indexes();
            let last = applied.iter().copied().max().unwrap_or(0);
            let watched = self.streams.lock().iter().all(|stream| stream.next > last);
            if watched && applied.iter().all(|index| *index == last) && self.is_recovered() {
                note!(self.trace(), "{} nodes are at {last}", applied.len());
                return last;
            }
            if started.elapsed() > RECOVERY_TIMEOUT {
                let nodes = self.describe_nodes();
                self.report_violation(
                    "recovery",
                    &format!(
                        "not all nodes have all entries after {} s: {nodes}",
                        RECOVERY_TIMEOUT.as_secs()
                    ),
                );
                return last;
            }
        }
    }

    /// The applied index of each node that is up.
    fn applied_indexes(&self) -> Vec<u64> {
        let nodes = self.nodes().up().into_iter().filter_map(|id| self.nodes().node(id));
        nodes.map(|(node, _)| node.state().applied().index()).collect()
    }
}
