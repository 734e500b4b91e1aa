//! The phase after the last fault: the cluster recovers, and open transactions are settled.

use super::{ANSWER_MAX, RECOVERY_MAX, Simulation};
use crate::note;
use crate::sim::scheduler::rng;
use node::raft::{Member, NodeId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

impl Simulation {
    /// Waits until all nodes that are not lost are up and follow one leader.
    pub(super) async fn wait_for_recovery(&self) {
        let begun = Instant::now();
        loop {
            if self.is_recovered() {
                note!(self.trace(), "recovered after {} ms", begun.elapsed().as_millis());
                return;
            }
            if begun.elapsed() > RECOVERY_MAX {
                self.report_violation(
                    "recovery",
                    &format!("not recovered after {} s: {}", RECOVERY_MAX.as_secs(), self.describe_nodes()),
                );
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Settles the membership as an operator does. Adds nodes that should have joined, and switches
    /// off those that should have left.
    pub(super) async fn settle_membership(&self) {
        let begun = Instant::now();
        loop {
            if begun.elapsed() > RECOVERY_MAX {
                self.report_violation(
                    "recovery",
                    &format!(
                        "the membership is not settled after {} s: {}",
                        RECOVERY_MAX.as_secs(),
                        self.describe_nodes()
                    ),
                );
                return;
            }
            // A deposed leader may still be known. Wait for the new one.
            let Some((leader, machine)) = self.nodes().leader().and_then(|leader| self.nodes().node(leader))
            else {
                tokio::time::sleep(Duration::from_millis(200)).await;
                continue;
            };
            let consensus = leader.consensus().clone();
            let members = consensus.status().members;
            let Some(who) = self.nodes().up().into_iter().find(|node| !members.contains_key(node)) else {
                // A deposed leader may know of members that were never committed.
                if self
                    .nodes()
                    .up()
                    .into_iter()
                    .all(|id| self.members_of(id).is_some_and(|known| known == members))
                {
                    return;
                }
                tokio::time::sleep(Duration::from_millis(200)).await;
                continue;
            };
            if self.nodes().with_node(who, |sim_node| sim_node.leaving) == Some(true) {
                note!(self.trace(), "node {who} has left");
                self.nodes().with_node(who, |sim_node| sim_node.lost = true);
                self.nodes().crash(who, true).await;
                continue;
            }
            let member = self.nodes().member(who);
            let added = machine
                .run(async move { consensus.add_learner(who, member, &consensus.status()).await })
                .await;
            note!(self.trace(), "node {who} is added again: {added:?}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Checks that every node answers a linearizable read. Other checks look at the answers.
    pub(super) async fn check_reads(self: &Arc<Self>) {
        let there = |node: &NodeId| self.nodes().with_node(*node, |sim_node| !sim_node.lost) == Some(true);
        let nodes: Vec<NodeId> = self.nodes().all().into_iter().filter(there).collect();
        let asked = nodes.into_iter().map(|node| {
            let this = self.clone();
            node::platform::spawn(async move {
                let begun = Instant::now();
                loop {
                    let record = this.client_state.workload.lock().pick_record();
                    if this.client_state.read(node, record).await {
                        return;
                    }
                    if begun.elapsed() > ANSWER_MAX {
                        let most = ANSWER_MAX.as_secs();
                        let at = this.describe_nodes();
                        let said = format!("node {node} answers no linearizable read within {most} s: {at}");
                        this.report_violation("reads", &said);
                        return;
                    }
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            })
        });
        for asked in asked.collect::<Vec<_>>() {
            asked.await.unwrap_or_else(|problem| panic!("a reader: {problem}"));
        }
    }

    fn members_of(&self, id: NodeId) -> Option<BTreeMap<NodeId, Member>> {
        Some(self.nodes().node(id)?.0.consensus().status().members)
    }

    pub(super) fn is_recovered(&self) -> bool {
        if !self.nodes().down().is_empty() {
            return false;
        }
        let Some((leader, _)) = self.nodes().leader().and_then(|leader| self.nodes().node(leader)) else {
            return false;
        };
        let standing = leader.consensus().status();
        standing.members.keys().all(|member| {
            let lost = self.nodes().with_node(*member, |sim_node| sim_node.lost) != Some(false);
            let follows = self.nodes().node(*member).is_some_and(|(node, _)| {
                let theirs = node.consensus().status();
                theirs.leader == Some(standing.node) && theirs.applied + 50 >= standing.applied
            });
            lost || follows
        })
    }

    pub(super) fn describe_nodes(&self) -> String {
        let each = self.nodes().all().into_iter().map(|id| match self.nodes().node(id) {
            None => format!("{id} is not up"),
            Some((node, _)) => {
                let at = node.consensus().status();
                format!(
                    "{id} {:?} term {} leader {:?} log {} applied {} voters {:?}",
                    at.role, at.term, at.leader, at.last_log, at.applied, at.voters
                )
            }
        });
        each.collect::<Vec<_>>().join("; ")
    }

    /// Sends open transactions until their outcome is known, and waits until all nodes have applied
    /// all entries. Returns the last index.
    pub(super) async fn settle_transactions(&self) -> u64 {
        let mut random = rng(self.injector.config.seed, 13);
        let open: Vec<usize> = self.trace().history(|history| {
            let ops = history.ops.iter().enumerate();
            ops.filter(|(_, op)| op.answers().next().is_none()).map(|(number, _)| number).collect()
        });
        note!(self.trace(), "{} transactions are open", open.len());
        // A cluster that has not recovered gives no answers.
        let recovered = !self.violations.lock().iter().any(|said| said.starts_with("[recovery]"));
        let asks = if recovered { 40 } else { 3 };
        for op in open {
            if !self.client_state.submit_until_known(&mut random, &[op], asks).await {
                self.report_violation(
                    "recovery",
                    &format!("the outcome of op {op} is unknown although all faults are over"),
                );
                break;
            }
        }
        let begun = Instant::now();
        loop {
            tokio::time::sleep(Duration::from_millis(150)).await;
            let (up, applied) = self.applied();
            let last = applied.iter().copied().max().unwrap_or(0);
            let watched = self.streams.lock().iter().all(|stream| stream.next > last);
            if watched && applied.iter().all(|index| *index == last) && self.is_recovered() {
                note!(self.trace(), "{up} nodes are at {last}");
                return last;
            }
            if begun.elapsed() > RECOVERY_MAX {
                let nodes = self.describe_nodes();
                self.report_violation(
                    "recovery",
                    &format!("not all nodes have all entries after {} s: {nodes}", RECOVERY_MAX.as_secs()),
                );
                return last;
            }
        }
    }

    pub(super) fn applied(&self) -> (usize, Vec<u64>) {
        let up = self.nodes().up();
        let applied =
            up.iter().filter_map(|id| self.nodes().node(*id)).map(|(node, _)| node.state().applied().index());
        (up.len(), applied.collect())
    }
}
