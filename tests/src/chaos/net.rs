//! Faults of the links between nodes.

use super::fault::Fault;
use super::pass::{FULL_JOURNAL, FaultResult, KEEP, Pass, SERVE_MAX};
use super::proxy::{LinkEnd, Rule};
use crate::harness::wait_for;
use client::Error;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::time::Duration;
use tokio::time::sleep;

/// The duration of a fault.
pub(super) const SPAN: Duration = Duration::from_secs(3);
/// The number of times that a link is cut and restored.
const FLAPS: usize = 6;

/// All directions from one group of nodes to another.
pub(super) fn from_to(these: &[usize], those: &[usize]) -> Vec<(LinkEnd, LinkEnd)> {
    let ways =
        these.iter().flat_map(|from| those.iter().map(move |to| (LinkEnd::Node(*from), LinkEnd::Node(*to))));
    ways.filter(|(from, to)| from != to).collect()
}

pub(super) fn between(these: &[usize], those: &[usize]) -> Vec<(LinkEnd, LinkEnd)> {
    [from_to(these, those), from_to(those, these)].concat()
}

impl Pass {
    /// The leader and the other running nodes.
    pub async fn leader_and_others(&self) -> (usize, Vec<usize>) {
        let leader = self.scenario.cluster.leader().await;
        (leader, self.scenario.cluster.others(leader))
    }

    /// A random follower whose journal may get a gap.
    pub async fn random_follower(&mut self) -> usize {
        let (_, mut others) = self.leader_and_others().await;
        others.retain(|place| *place != FULL_JOURNAL);
        *others.choose(&mut self.rng).expect("five nodes or more")
    }

    /// The voters among these nodes.
    async fn voters_of(&self, places: &[usize]) -> Vec<usize> {
        let mut voters = Vec::new();
        for place in places.iter().copied() {
            let status =
                wait_for(SERVE_MAX, format!("node {place} to report whether it votes"), async || {
                    self.scenario.cluster.status(place).await
                });
            if status.await.voter {
                voters.push(place);
            }
        }
        voters
    }

    fn random_cut(&mut self) -> Rule {
        if self.rng.random_bool(0.5) { Rule::Refuse } else { Rule::Hold }
    }

    /// Waits until one of these nodes leads, according to the first of them.
    pub async fn wait_for_leader_among(&self, these: &[usize]) {
        let cluster = &self.scenario.cluster;
        let ids: Vec<u64> = these.iter().map(|place| cluster.nodes[*place].id).collect();
        wait_for(SERVE_MAX, "another leader", async || {
            let status = cluster.status(these[0]).await?;
            ids.contains(&status.leader).then_some(())
        })
        .await;
    }

    pub(super) async fn leader_alone(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let rule = self.random_cut();
        self.proxy.set(&between(&[leader], &others), rule);
        self.majority_serves(Fault::LeaderAlone, &others).await
    }

    pub(super) async fn split(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let with_leader = self.rng.random_bool(0.5);
        let mut few = vec![if with_leader { leader } else { others[0] }, others[1]];
        // In a cluster of six, neither side may be half of the nodes.
        few.truncate((self.scenario.cluster.nodes.len() - 1) / 2);
        let many: Vec<usize> =
            self.scenario.cluster.running().into_iter().filter(|place| !few.contains(place)).collect();
        let rule = self.random_cut();
        self.proxy.set(&between(&few, &many), rule);
        self.majority_serves(Fault::Split, &many).await
    }

    /// Waits until the majority has elected a leader and serves, and then for the background
    /// faults.
    async fn majority_serves(&mut self, fault: Fault, many: &[usize]) -> FaultResult {
        self.while_disturbed(fault, async {
            self.paying(fault, many, self.wait_for_leader_among(many)).await;
            self.wait_for_answers(50, "from the majority").await;
            self.background_faults(fault, many).await;
        })
        .await;
        Ok(())
    }

    /// Keeps the fault active for a while, and then for the background faults.
    async fn hold_fault(&self, fault: Fault, among: &[usize]) {
        self.while_disturbed(fault, async {
            sleep(SPAN).await;
            self.background_faults(fault, among).await;
        })
        .await;
    }

    pub(super) async fn one_way(&mut self) -> FaultResult {
        let first = self.rng.random_bool(0.5);
        for heard in [first, !first] {
            let (leader, others) = self.leader_and_others().await;
            let ways = if heard { from_to(&others, &[leader]) } else { from_to(&[leader], &others) };
            self.proxy.set(&ways, Rule::Hold);
            self.while_disturbed(Fault::OneWay, async {
                sleep(SPAN).await;
                // A leader that reaches the others but does not hear them decides nothing.
                if !heard {
                    self.background_faults(Fault::OneWay, &others).await;
                }
            })
            .await;
            self.proxy.clear_rules();
        }
        Ok(())
    }

    pub(super) async fn barred_calls(&mut self) -> FaultResult {
        for inward in [true, false] {
            let (leader, others) = self.leader_and_others().await;
            self.proxy.bar(&if inward { from_to(&others, &[leader]) } else { from_to(&[leader], &others) });
            self.majority_serves(Fault::BarredCalls, &others).await?;
            self.proxy.clear_rules();
            self.wait_until_caught_up(leader).await;
        }
        Ok(())
    }

    pub(super) async fn flapping(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        // If the leader kept a voter because a learner is cut off instead, it would keep its
        // majority.
        let voters = self.voters_of(&others).await;
        for time in 1..=FLAPS {
            let rule = self.random_cut();
            let away: Vec<usize> = voters.sample(&mut self.rng, 3).copied().collect();
            self.proxy.set(&between(&[leader], &away), rule);
            let cut = self.rng.random_range(100..900);
            let whole = self.rng.random_range(50..300);
            self.while_disturbed(Fault::Flapping, async {
                sleep(Duration::from_millis(cut)).await;
                if time == FLAPS {
                    self.background_faults(Fault::Flapping, &others).await;
                }
            })
            .await;
            self.proxy.clear_rules();
            sleep(Duration::from_millis(whole)).await;
        }
        Ok(())
    }

    pub(super) async fn delay(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        let late = Duration::from_millis(self.rng.random_range(20..120));
        self.proxy.set(&from_to(&all, &all), Rule::Late(late));
        self.hold_fault(Fault::Delay, &all).await;
        Ok(())
    }

    pub(super) async fn slow_link(&mut self) -> FaultResult {
        let (leader, others) = self.leader_and_others().await;
        let rate = self.rng.random_range(4_000..40_000);
        self.proxy.set(&between(&[leader], &others), Rule::Slow(rate));
        self.hold_fault(Fault::SlowLink, &self.scenario.cluster.running()).await;
        Ok(())
    }

    pub(super) async fn half_open(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let others = self.scenario.cluster.others(victim);
        let mut ways = between(&[victim], &others);
        ways.extend([(LinkEnd::Outside, LinkEnd::Node(victim)), (LinkEnd::Node(victim), LinkEnd::Outside)]);
        // Either new connections open too but transfer nothing, or the existing ones hang.
        let lose = self.rng.random_bool(0.5);
        self.proxy.set(&ways, if lose { Rule::Lose } else { Rule::Hold });
        if !lose {
            assert!(self.proxy.close_connections(&ways) > 0, "no connection leads to node {victim}");
        }
        self.while_disturbed(Fault::HalfOpen, async {
            sleep(SPAN).await;
            self.wait_for_answers(50, "while a node is half open").await;
            self.background_faults(Fault::HalfOpen, &others).await;
        })
        .await;
        Ok(())
    }

    pub(super) async fn broken_frame(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        let mut ways = from_to(&all, &all);
        ways.extend(all.iter().map(|place| (LinkEnd::Outside, LinkEnd::Node(*place))));
        ways.extend(all.iter().map(|place| (LinkEnd::Node(*place), LinkEnd::Outside)));
        self.proxy.set(&ways, Rule::Break(200));
        self.hold_fault(Fault::BrokenFrame, &all).await;
        Ok(())
    }

    pub(super) async fn wire_flip(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        self.proxy.set(&from_to(&all, &all), Rule::Flip(50));
        self.hold_fault(Fault::WireFlip, &all).await;
        Ok(())
    }

    /// Cuts a node off until all logs are purged beyond its last entry. Then only a snapshot can
    /// bring it back.
    pub(super) async fn long_absence(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let others = self.scenario.cluster.others(victim);
        self.wait_until_serving().await;
        let activity = self.monitor.activity();
        // An open connection would keep the log entries that are being sent.
        self.proxy.set(&between(&[victim], &others), Rule::Refuse);
        let had = wait_for(SERVE_MAX, format!("node {victim} to report its last entry"), async || {
            self.scenario.cluster.status(victim).await.map(|status| status.last_log_index)
        })
        .await;
        for place in others.iter().copied() {
            wait_for(SERVE_MAX, "a log that is purged beyond the node's last entry", async || {
                let status = self.scenario.cluster.status(place).await?;
                if status.last_log_index - status.log_entries > had + KEEP {
                    return Some(());
                }
                // A leader purges more only after it has failed to reach the node again.
                if status.last_log_index > status.snapshot_index + KEEP {
                    self.scenario.cluster.snapshot(place).await;
                }
                None
            })
            .await;
        }
        let active = self.monitor.activate(Fault::LongAbsence, activity);
        self.background_faults(Fault::LongAbsence, &others).await;
        drop(active);
        self.proxy.clear_rules();
        self.wait_until_caught_up(victim).await;
        // The node never received the entries in between, because it got a snapshot. Allow for a
        // few entries that arrived before it was cut off.
        let mut watch = self.scenario.cluster.client_of(victim).watch(had + KEEP);
        let told = tokio::time::timeout(SERVE_MAX, watch.next()).await;
        match told {
            Ok(Err(Error::Compacted { .. })) => {}
            other => {
                panic!("node {victim} was away since entry {had} and came back without a snapshot: {other:?}")
            }
        }
        Ok(())
    }
}
