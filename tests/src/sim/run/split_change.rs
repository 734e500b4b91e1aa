//! The check of a membership change during a partition: a voter that loses data afterwards must wait for
//! those that have it.
//!
//! A bare quorum, the *witnesses*, acknowledges a payment. Only one side of the partition knows of the
//! change. Then all nodes lose their power, and one witness loses the payment. It starts together with the
//! other side, long before the remaining witnesses. The usual checkers notice if the payment is gone.
//!
//! Random faults hardly ever meet in this order, so the check runs when the cluster has recovered from those.

use super::{RECOVERY_TIMEOUT, SUPERVISE_INTERVAL, Simulation};
use crate::log_damage::{damage_end, entry_records};
use crate::note;
use crate::sim::machine::CrashKind;
use crate::sim::net::Link;
use crate::sim::nodes::SimNode;
use crate::sim::random::{rng, stream};
use node::raft::{NodeId, RaftStatus};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The time for which the remaining witnesses stay down. It is enough for a repair and an election.
const WITNESS_DOWNTIME: Duration = Duration::from_secs(10);
/// The time in which the leader must have written the change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);

/// A history that the check has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SplitChange {
    pub fate: Fate,
    pub change: Change,
    pub loss: DataLoss,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// The witnesses never hear of the change, and elect another leader.
    Uncommitted,
    /// The witnesses commit the change, and nobody else hears of it.
    Committed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    Demotion,
    Promotion,
    /// Both at once, as the autopilot makes them.
    Replacement,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DataLoss {
    /// The log is damaged from the payment on, and `SYNCED` is from before it.
    DamagedLog,
    /// The directory is a copy from before the change, and is started with `--copied`.
    OldCopy,
}

struct Plan {
    history: SplitChange,
    leader: NodeId,
    new_voters: BTreeSet<NodeId>,
    witnesses: Vec<NodeId>,
}

impl Simulation {
    /// Returns the history, if it was reached. That needs a cluster whose voters are all healthy.
    pub(super) async fn check_split_change(&self) -> Option<SplitChange> {
        let mut rng = rng(self.injector.config.seed, stream::SPLIT_CHANGE);
        let victim = *self.healthy_quorum(None)?.choose(&mut rng)?;
        let loss = if rng.random() { DataLoss::DamagedLog } else { DataLoss::OldCopy };
        if loss == DataLoss::OldCopy {
            self.keep_down(victim, CrashKind::Kill).await;
            self.nodes().with_node(victim, SimNode::make_copy);
            self.heal();
        }
        self.wait_for_catch_up().await;

        let plan = self.plan_split(victim, loss, &mut rng)?;
        note!(
            self.trace(),
            "{:?} to {:?}, with the witnesses {:?}",
            plan.history,
            plan.new_voters,
            plan.witnesses
        );
        let reached = self.lose_payment(victim, &plan).await;
        self.heal();
        self.wait_for_catch_up().await;
        reached.map(|()| plan.history)
    }

    fn plan_split(&self, victim: NodeId, loss: DataLoss, rng: &mut SmallRng) -> Option<Plan> {
        let RaftStatus { node: leader, voters, members, .. } = self.leader_status()?;
        if voters.len() < 3
            || !voters.contains(&leader)
            || !voters.iter().all(|voter| self.is_healthy(*voter))
        {
            return None;
        }
        let learners =
            members.keys().copied().filter(|node| !voters.contains(node) && self.is_healthy(*node));
        let promoted = learners.choose(rng).filter(|_| rng.random());
        let others = voters.iter().copied().filter(|voter| ![leader, victim].contains(voter));
        let demoted = others.choose(rng).filter(|_| promoted.is_none() || rng.random());
        let change = match (promoted, demoted) {
            (None, _) => Change::Demotion,
            (Some(_), None) => Change::Promotion,
            (Some(_), Some(_)) => Change::Replacement,
        };
        let new_voters: BTreeSet<NodeId> =
            voters.iter().copied().filter(|voter| Some(*voter) != demoted).chain(promoted).collect();

        let fate =
            if victim == leader || rng.random_ratio(1, 4) { Fate::Committed } else { Fate::Uncommitted };
        let witnesses = match fate {
            Fate::Uncommitted => {
                let mut others = voters.clone();
                others.remove(&leader);
                pick(&others, voters.len() / 2 + 1, [victim].into_iter().chain(demoted), rng)
            }
            // One of two voters rightly waits for every learner, even for one that never comes back.
            Fate::Committed if new_voters.len() < 3 && !members.keys().all(|node| self.is_healthy(*node)) => {
                return None;
            }
            // Joint consensus needs a quorum of the old voters, too.
            Fate::Committed if change == Change::Replacement => {
                pick(&(&voters & &new_voters), voters.len() / 2 + 1, [victim, leader], rng)
            }
            Fate::Committed => {
                pick(&new_voters, new_voters.len() / 2 + 1, [victim, leader].into_iter().chain(promoted), rng)
            }
        };
        Some(Plan { history: SplitChange { fate, change, loss }, leader, new_voters, witnesses })
    }

    /// Returns none if an election or a snapshot has come in between.
    async fn lose_payment(&self, victim: NodeId, plan: &Plan) -> Option<()> {
        let mut others = self.nodes().up();
        others.retain(|node| !plan.witnesses.contains(node));
        let links = plan.witnesses.iter().flat_map(|&from| others.iter().map(move |&to| Link { from, to }));
        self.injector.net.set_cut_links(links.flat_map(|link| [link, link.reversed()]).collect());
        self.begin_change(plan).await?;

        // The first payment waits for the election or for the change.
        self.pay(&plan.witnesses, 0, RECOVERY_TIMEOUT).await?;
        let synced = std::fs::read(self.folder_of(victim)?.join("SYNCED")).ok()?;
        let last_kept = entry_records(&self.folder_of(victim)?).last()?.index;
        self.pay(&plan.witnesses, 0, RECOVERY_TIMEOUT).await?;
        let is_changed = self.leader_status()?.voters == plan.new_voters;
        if is_changed != (plan.history.fate == Fate::Committed) {
            return None;
        }

        for node in self.nodes().up() {
            self.keep_down(node, CrashKind::PowerCut).await;
        }
        match plan.history.loss {
            DataLoss::OldCopy => self.nodes().with_node(victim, SimNode::restore_copy)?,
            DataLoss::DamagedLog => {
                let folder = self.folder_of(victim)?;
                damage_end(&folder, last_kept + 1)?;
                std::fs::write(folder.join("SYNCED"), synced).expect("written");
            }
        }
        note!(self.trace(), "node {victim} has lost the entries after {last_kept}");

        self.injector.net.set_cut_links(BTreeSet::new());
        others.push(victim);
        for node in &others {
            self.nodes().with_node(*node, |sim_node| sim_node.down_until = None);
        }
        self.pay(&others, 0, WITNESS_DOWNTIME).await;
        Some(())
    }

    /// Returns when the change is in the leader's log.
    async fn begin_change(&self, plan: &Plan) -> Option<()> {
        let (leader, machine) = self.nodes().node(plan.leader)?;
        let consensus = leader.consensus().clone();
        let voters = plan.new_voters.clone();
        self.replaces_voters.store(true, Ordering::Relaxed);
        // An uncommitted change never has a result.
        machine.spawn(async move { _ = consensus.set_voters(voters, &consensus.status()).await });
        let written = async {
            while leader.consensus().status().voters != plan.new_voters {
                sleep(SUPERVISE_INTERVAL).await;
            }
        };
        timeout(CHANGE_TIMEOUT, written).await.ok()
    }

    async fn keep_down(&self, node: NodeId, kind: CrashKind) {
        self.nodes()
            .with_node(node, |sim_node| sim_node.down_until = Some(Instant::now() + RECOVERY_TIMEOUT));
        self.nodes().crash(node, kind).await;
    }

    fn folder_of(&self, node: NodeId) -> Option<PathBuf> {
        self.nodes().with_node(node, |sim_node| sim_node.folder.clone())
    }
}

/// Picks so many of the candidates: the preferred ones, and random others.
fn pick(
    candidates: &BTreeSet<NodeId>,
    count: usize,
    preferred: impl IntoIterator<Item = NodeId>,
    rng: &mut SmallRng,
) -> Vec<NodeId> {
    let preferred = BTreeSet::from_iter(preferred);
    let mut picked = Vec::from_iter(candidates.iter().copied());
    picked.shuffle(rng);
    picked.sort_by_key(|node| !preferred.contains(node));
    picked.truncate(count);
    picked
}
