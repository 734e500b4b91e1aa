//! Network faults: partitions, latency, low bandwidth, broken connections and corrupt bytes.

use super::fault::Fault;
use super::nemesis::{FULL_JOURNAL_NODE, FaultResult, KEEP_ENTRIES, Nemesis, SERVE_TIMEOUT};
use super::proxy::{Link, LinkEnd, Rule};
use crate::harness::wait_for;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::time::Duration;
use tokio::time::sleep;

/// The duration of a fault.
pub(super) const FAULT_DURATION: Duration = Duration::from_secs(3);
/// The number of times that a link is cut and restored.
const FLAPS: usize = 6;

/// All links from one group of nodes to another.
pub(super) fn from_to(senders: &[usize], receivers: &[usize]) -> Vec<Link> {
    let mut links = Vec::new();
    for &from in senders {
        for &to in receivers.iter().filter(|to| **to != from) {
            links.push(Link { from: LinkEnd::Node(from), to: LinkEnd::Node(to) });
        }
    }
    links
}

/// All links between two groups of nodes, in both directions.
pub(super) fn between(left: &[usize], right: &[usize]) -> Vec<Link> {
    [from_to(left, right), from_to(right, left)].concat()
}

impl Nemesis {
    /// The leader and the other running nodes.
    pub async fn leader_and_others(&self) -> (usize, Vec<usize>) {
        let leader = self.scenario.cluster.leader().await;
        (leader, self.scenario.cluster.others(leader))
    }

    /// A random follower whose journal may get a gap.
    pub async fn random_follower(&mut self) -> usize {
        let (_, mut others) = self.leader_and_others().await;
        others.retain(|node_index| *node_index != FULL_JOURNAL_NODE);
        *others.choose(&mut self.rng).expect("five nodes or more")
    }

    /// The voters among these nodes.
    async fn voters_of(&self, node_indexes: &[usize]) -> Vec<usize> {
        let mut voters = Vec::new();
        for node_index in node_indexes.iter().copied() {
            let status = wait_for(
                SERVE_TIMEOUT,
                format!("node {node_index} to report whether it votes"),
                async || self.scenario.cluster.status(node_index).await,
            );
            if status.await.voter {
                voters.push(node_index);
            }
        }
        voters
    }

    fn random_partition_rule(&mut self) -> Rule {
        if self.rng.random_bool(0.5) { Rule::Refuse } else { Rule::Hold }
    }

    /// Waits until one of these nodes leads, according to the first of them.
    pub async fn wait_for_leader_among(&self, candidates: &[usize]) {
        let cluster = &self.scenario.cluster;
        let ids: Vec<u64> = candidates.iter().map(|node_index| cluster.nodes[*node_index].id).collect();
        wait_for(SERVE_TIMEOUT, "another leader", async || {
            let status = cluster.status(candidates[0]).await?;
            ids.contains(&status.leader).then_some(())
        })
        .await;
    }

    pub(super) async fn leader_alone(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let rule = self.random_partition_rule();
        self.proxy.set(&between(&[leader], &others), rule);
        self.majority_serves(Fault::LeaderAlone, &others).await
    }

    pub(super) async fn split(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let with_leader = self.rng.random_bool(0.5);
        let mut minority = vec![if with_leader { leader } else { others[0] }, others[1]];
        // In a cluster of six, neither side may be half of the nodes.
        minority.truncate((self.scenario.cluster.nodes.len() - 1) / 2);
        let majority: Vec<usize> = self
            .scenario
            .cluster
            .running()
            .into_iter()
            .filter(|node_index| !minority.contains(node_index))
            .collect();
        let rule = self.random_partition_rule();
        self.proxy.set(&between(&minority, &majority), rule);
        self.majority_serves(Fault::Split, &majority).await
    }

    /// Waits until the majority has elected a leader and serves, and then for the background faults.
    async fn majority_serves(&mut self, fault: Fault, majority: &[usize]) -> FaultResult {
        self.with_network_fault(fault, async {
            self.check_liveness(fault, majority, self.wait_for_leader_among(majority)).await;
            self.wait_for_answers(50, "from the majority").await;
            self.background_faults(fault, majority).await;
        })
        .await;
        Ok(())
    }

    /// Keeps the fault active for a while, and then for the background faults.
    async fn hold_fault(&self, fault: Fault, among: &[usize]) {
        self.with_network_fault(fault, async {
            sleep(FAULT_DURATION).await;
            self.background_faults(fault, among).await;
        })
        .await;
    }

    pub(super) async fn one_way(&mut self) -> FaultResult {
        let first = self.rng.random_bool(0.5);
        for is_inbound in [first, !first] {
            let (leader, others) = self.leader_and_others().await;
            let links = if is_inbound { from_to(&others, &[leader]) } else { from_to(&[leader], &others) };
            self.proxy.set(&links, Rule::Hold);
            self.with_network_fault(Fault::OneWay, async {
                sleep(FAULT_DURATION).await;
                // A leader that reaches the others but gets no responses commits nothing.
                if !is_inbound {
                    self.background_faults(Fault::OneWay, &others).await;
                }
            })
            .await;
            self.proxy.clear_rules();
        }
        Ok(())
    }

    pub(super) async fn barred_calls(&mut self) -> FaultResult {
        for is_inbound in [true, false] {
            let (leader, others) = self.leader_and_others().await;
            self.proxy.block(&if is_inbound {
                from_to(&others, &[leader])
            } else {
                from_to(&[leader], &others)
            });
            self.majority_serves(Fault::BarredCalls, &others).await?;
            self.proxy.clear_rules();
            self.wait_until_caught_up(leader).await;
        }
        Ok(())
    }

    pub(super) async fn flapping(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        // Only voters are cut off. With a learner in place of one, the leader would keep its quorum.
        let voters = self.voters_of(&others).await;
        for flap in 1..=FLAPS {
            let rule = self.random_partition_rule();
            let cut_off: Vec<usize> = voters.sample(&mut self.rng, 3).copied().collect();
            self.proxy.set(&between(&[leader], &cut_off), rule);
            let cut_ms = self.rng.random_range(100..900);
            let healed_ms = self.rng.random_range(50..300);
            self.with_network_fault(Fault::Flapping, async {
                sleep(Duration::from_millis(cut_ms)).await;
                if flap == FLAPS {
                    self.background_faults(Fault::Flapping, &others).await;
                }
            })
            .await;
            self.proxy.clear_rules();
            sleep(Duration::from_millis(healed_ms)).await;
        }
        Ok(())
    }

    pub(super) async fn delay(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        let delay = Duration::from_millis(self.rng.random_range(20..120));
        self.proxy.set(&from_to(&all, &all), Rule::Delay(delay));
        self.hold_fault(Fault::Delay, &all).await;
        Ok(())
    }

    pub(super) async fn slow_link(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let rate = self.rng.random_range(4_000..40_000);
        self.proxy.set(&between(&[leader], &others), Rule::Throttle(rate));
        self.hold_fault(Fault::SlowLink, &self.scenario.cluster.running()).await;
        Ok(())
    }

    pub(super) async fn half_open(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let others = self.scenario.cluster.others(victim);
        let mut links = between(&[victim], &others);
        links.extend([Link::from_outside(victim), Link::from_outside(victim).reversed()]);
        // Either new connections open too but transfer nothing, or the existing ones hang.
        let lose = self.rng.random_bool(0.5);
        self.proxy.set(&links, if lose { Rule::Drop } else { Rule::Hold });
        if !lose {
            assert!(self.proxy.close_connections(&links) > 0, "no connection leads to node {victim}");
        }
        self.with_network_fault(Fault::HalfOpen, async {
            sleep(FAULT_DURATION).await;
            self.wait_for_answers(50, "while a node is half open").await;
            self.background_faults(Fault::HalfOpen, &others).await;
        })
        .await;
        Ok(())
    }

    pub(super) async fn broken_frame(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        let mut links = from_to(&all, &all);
        links.extend(all.iter().map(|node_index| Link::from_outside(*node_index)));
        links.extend(all.iter().map(|node_index| Link::from_outside(*node_index).reversed()));
        self.proxy.set(&links, Rule::Truncate(200));
        self.hold_fault(Fault::BrokenFrame, &all).await;
        Ok(())
    }

    pub(super) async fn wire_flip(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        self.proxy.set(&from_to(&all, &all), Rule::Corrupt(50));
        self.hold_fault(Fault::WireFlip, &all).await;
        Ok(())
    }

    /// Cuts a node off until all logs are purged beyond its last entry. Then only a snapshot can
    /// bring it back.
    pub(super) async fn long_absence(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let others = self.scenario.cluster.others(victim);
        self.wait_until_serving().await;
        let phases = self.monitor.phases();

        // An open connection would keep the log entries that are being sent.
        self.proxy.set(&between(&[victim], &others), Rule::Refuse);
        let last_index =
            wait_for(SERVE_TIMEOUT, format!("node {victim} to report its last entry"), async || {
                self.scenario.cluster.status(victim).await.map(|status| status.last_log_index)
            })
            .await;
        for node_index in others.iter().copied() {
            wait_for(SERVE_TIMEOUT, "a log that is purged beyond the node's last entry", async || {
                let status = self.scenario.cluster.status(node_index).await?;
                if status.last_log_index - status.log_entries > last_index + KEEP_ENTRIES {
                    return Some(());
                }
                // A leader purges more only after it has failed to reach the node again.
                if status.last_log_index > status.snapshot_index + KEEP_ENTRIES {
                    self.scenario.cluster.snapshot(node_index).await;
                }
                None
            })
            .await;
        }

        let active = self.monitor.activate(Fault::LongAbsence, phases);
        self.background_faults(Fault::LongAbsence, &others).await;
        drop(active);
        self.proxy.clear_rules();
        self.wait_until_caught_up(victim).await;

        // The node got a snapshot, and fetches the entries in between afterwards. Allow for a
        // few entries that arrived before it was cut off.
        let client = self.scenario.cluster.client_of(victim);
        let backfill = self.scenario.cluster.nodes[victim].data.join("backfill");
        wait_for(
            2 * SERVE_TIMEOUT,
            format!("node {victim} to fill the gap after entry {last_index}"),
            async || {
                let entry = client.watch(last_index + KEEP_ENTRIES).next().await;
                (entry.is_ok() && backfill.exists()).then_some(())
            },
        )
        .await;
        Ok(())
    }
}
