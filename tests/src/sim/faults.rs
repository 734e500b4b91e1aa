//! The nemesis of the simulation. It injects one random fault after another: crashes, partitions,
//! full disks and clock skew.
//!
//! `damage` has the corruption and loss of disks, `membership` the membership changes, `lasting` the faults
//! that last while every process runs, `blink` the passing errors of disks, and `minority` the faults that
//! never end.

mod blink;
mod damage;
mod lasting;
mod membership;
mod minority;

pub use lasting::LastingFault;
pub use minority::NodeFault;

use crate::note;
use crate::sim::actions::{FaultAction, MEMBERSHIP_CHANGES};
use crate::sim::config::SimConfig;
use crate::sim::coverage::{Coverage, FaultEffect, Phase};
use crate::sim::machine::CrashKind;
use crate::sim::net::{Link, Net};
use crate::sim::nodes::SimNodes;
use crate::sim::scheduler;
use crate::sim::trace::Trace;
use clap::ValueEnum;
use node::raft::NodeId;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Clock jumps in milliseconds.
const CLOCK_JUMPS_MS: [i64; 8] =
    [-259_200_000, -3_600_000, -60_000, -2_000, 2_000, 60_000, 600_000, 259_200_000];
/// The maximum number of scheduler rounds that a crash waits for. Handling a message takes fewer.
const MAX_CRASH_ROUNDS: u32 = 40;
/// The time between two steps of a drifting clock.
const DRIFT_INTERVAL: Duration = Duration::from_millis(100);

/// Injects faults into a running cluster.
pub struct FaultInjector {
    pub nodes: Arc<SimNodes>,
    pub net: Arc<Net>,
    pub trace: Trace,
    pub coverage: Coverage,
    pub config: Arc<SimConfig>,
    /// The number of running membership changes.
    pub running_changes: AtomicUsize,
    /// Set when the fault phase is over.
    pub is_over: AtomicBool,
    /// Changed clocks of leaders. They take effect when the leader stamps an entry.
    pub clock_changes: Mutex<Vec<ClockChange>>,
}

/// A changed clock of a leader.
#[derive(Clone, Copy, Debug)]
pub struct ClockChange {
    pub node: NodeId,
    /// The leader's term.
    pub term: u64,
    /// The last index of its log at the time of the change. The leader stamps all later entries of this term.
    pub last_log: u64,
    pub fault: FaultEffect,
    /// The phase of the cluster at the time of the change.
    pub phase: Phase,
}

impl FaultInjector {
    /// Injects faults until the deadline.
    pub async fn run(self: Arc<Self>, mut rng: SmallRng, deadline: Instant) {
        while Instant::now() < deadline {
            tokio::time::sleep(self.config.fault_interval.sample(&mut rng)).await;
            let Some(action) = self.pick(FaultAction::value_variants(), &mut rng) else { continue };
            self.inject(action, &mut rng).await;
        }
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Picks one of these faults by its weight, if any has one.
    fn pick(&self, candidates: &[FaultAction], rng: &mut SmallRng) -> Option<FaultAction> {
        let candidates: Vec<_> =
            self.config.weights.iter().filter(|(fault, _)| candidates.contains(fault)).collect();
        candidates.choose_weighted(rng, |(_, weight)| *weight).ok().map(|(fault, _)| *fault)
    }

    fn random_node(&self, rng: &mut SmallRng) -> Option<NodeId> {
        self.nodes.up().choose(rng).copied()
    }

    /// Picks the leader four times out of five, else any node.
    fn leader_or_any(&self, rng: &mut SmallRng) -> Option<NodeId> {
        match self.nodes.leader() {
            Some(leader) if rng.random_ratio(4, 5) => Some(leader),
            _ => self.random_node(rng),
        }
    }

    async fn inject(self: &Arc<Self>, action: FaultAction, rng: &mut SmallRng) {
        if matches!(action, FaultAction::Kill | FaultAction::KillLeader | FaultAction::PowerCut) {
            // Timers fire in the first round of an instant. Work that messages cause happens in later rounds.
            for _ in 0..rng.random_range(0..MAX_CRASH_ROUNDS) {
                scheduler::yield_round().await;
            }
        }

        // Membership changes are short, so rare faults would hardly ever hit one by chance.
        if !MEMBERSHIP_CHANGES.contains(&action)
            && rng.random_ratio(1, 10)
            && let Some(change) = self.pick(&MEMBERSHIP_CHANGES, rng)
        {
            self.change_membership(change, rng);
        }

        match action {
            FaultAction::Kill => {
                let Some(node) = self.random_node(rng) else { return };
                self.take_down(node, CrashKind::Kill, millis(rng, 0..=3_000)).await;
            }
            FaultAction::KillLeader => {
                let Some(node) = self.nodes.leader() else { return };
                // Half of the time the leader is back before another node stands for election.
                let downtime = if rng.random() { millis(rng, 0..=5) } else { millis(rng, 100..=4_000) };
                self.take_down(node, CrashKind::Kill, downtime).await;
            }
            FaultAction::PowerCut => {
                let Some(node) = self.leader_or_any(rng) else { return };
                self.take_down(node, CrashKind::PowerCut, millis(rng, 0..=3_000)).await;
            }
            FaultAction::PowerCutAll => {
                note!(self.trace, "all nodes lose their power");
                for node in self.nodes.up() {
                    self.take_down(node, CrashKind::PowerCut, millis(rng, 0..=1_000)).await;
                }
            }
            FaultAction::Split | FaultAction::OneWay | FaultAction::Isolate => self.partition(action, rng),
            FaultAction::Mend => {
                note!(self.trace, "all links are restored");
                self.net.set_cut_links(BTreeSet::new());
            }
            FaultAction::Absence => {
                let Some(node) = self.random_node(rng) else { return };
                let kind = if rng.random() { CrashKind::Kill } else { CrashKind::PowerCut };
                self.take_down(node, kind, millis(rng, 4_000..=9_000)).await;
            }
            FaultAction::LoseCheckpoint => {
                let Some(node) = self.random_node(rng) else { return };
                self.take_down(node, CrashKind::Kill, millis(rng, 50..=500)).await;
                self.lose_checkpoint(node, rng);
            }
            FaultAction::Flip => self.flip_bit(rng).await,
            FaultAction::DamageLogs => self.damage_logs(rng).await,
            FaultAction::LoseDisk => self.lose_data(FaultEffect::LostDisk, rng).await,
            FaultAction::PutBack => self.lose_data(FaultEffect::OldCopy, rng).await,
            FaultAction::Fill => {
                let Some(node) = self.leader_or_any(rng) else { return };
                note!(self.trace, "the disk of node {node} is full");
                self.nodes.fill_disk(node, Instant::now() + millis(rng, 300..=3_000));
            }
            FaultAction::Jump => self.jump_clock(rng),
            FaultAction::Drift => self.drift_clock(rng),
            FaultAction::Add
            | FaultAction::Promote
            | FaultAction::Demote
            | FaultAction::Remove
            | FaultAction::HandOver => {
                self.change_membership(action, rng);
                // A second operator makes a change at the same time.
                if rng.random_ratio(1, 3)
                    && let Some(second) = self.pick(&MEMBERSHIP_CHANGES, rng)
                {
                    tokio::time::sleep(millis(rng, 0..=20)).await;
                    self.change_membership(second, rng);
                }
            }
        }
    }

    /// Crashes a node, and keeps it down for so long.
    async fn take_down(&self, node: NodeId, kind: CrashKind, downtime: Duration) {
        let how = match kind {
            CrashKind::Kill => "killed",
            CrashKind::PowerCut => "without power",
        };
        note!(self.trace, "node {node} is {how}, and stays down for {} ms", downtime.as_millis());
        self.nodes.with_node(node, |sim_node| sim_node.down_until = Some(Instant::now() + downtime));

        let phase = self.coverage.phase();
        if self.nodes.crash(node, kind).await.is_some() && kind == CrashKind::Kill {
            self.coverage.hit_in(FaultEffect::Kill, phase);
        }
    }

    /// Partitions the network into one side and the rest. This replaces an earlier partition.
    fn partition(&self, action: FaultAction, rng: &mut SmallRng) {
        let all = self.nodes.all();
        let side: BTreeSet<NodeId> = match action {
            FaultAction::Isolate => self.nodes.leader().into_iter().collect(),
            _ => all.iter().copied().filter(|_| rng.random_ratio(2, 5)).collect(),
        };
        // True cuts only the links out of the side, and false only those into it.
        let one_way: Option<bool> = match action {
            FaultAction::OneWay => Some(rng.random()),
            FaultAction::Isolate if rng.random_ratio(1, 3) => Some(rng.random()),
            _ => None,
        };

        let mut links = BTreeSet::new();
        for &from in &all {
            for &to in &all {
                let is_outbound = side.contains(&from) && !side.contains(&to);
                let is_inbound = !side.contains(&from) && side.contains(&to);
                let is_cut = match one_way {
                    None => is_outbound || is_inbound,
                    Some(true) => is_outbound,
                    Some(false) => is_inbound,
                };
                if is_cut {
                    links.insert(Link { from, to });
                }
            }
        }
        note!(self.trace, "cut off: {side:?}, one way: {one_way:?}");
        self.net.set_cut_links(links);
    }

    fn jump_clock(&self, rng: &mut SmallRng) {
        let Some(node) = self.leader_or_any(rng) else { return };
        let offset_ms = CLOCK_JUMPS_MS[rng.random_range(0..CLOCK_JUMPS_MS.len())];
        note!(self.trace, "the clock of node {node} jumps to {offset_ms} ms ahead");
        if !node::raft::clocks::is_skewed(offset_ms) {
            self.set_clock(node, offset_ms, FaultEffect::ClockJump);
            return;
        }

        // A cluster tolerates one skewed clock. With two, nobody can tell which clock is right.
        for other in self.nodes.all() {
            self.nodes.with_node(other, |sim_node| sim_node.clock.set_offset_ms(0));
        }
        self.set_clock(node, offset_ms, FaultEffect::ClockOff);
    }

    /// Lets a clock drift in the background.
    fn drift_clock(self: &Arc<Self>, rng: &mut SmallRng) {
        let Some(node) = self.leader_or_any(rng) else { return };
        let ms_per_step = rng.random_range(-40..=40) * 5;
        let steps = rng.random_range(5..40);
        note!(self.trace, "the clock of node {node} drifts by {ms_per_step} ms in 100");

        let this = self.clone();
        node::host::spawn(async move {
            for step in 1..=steps {
                if this.is_over.load(Ordering::Relaxed) {
                    return;
                }
                this.set_clock(node, ms_per_step * step, FaultEffect::ClockDrift);
                tokio::time::sleep(DRIFT_INTERVAL).await;
            }
        });
    }

    /// Sets a clock's offset. The change of a leader's clock is recorded, so that its effect can be
    /// counted later.
    fn set_clock(&self, node: NodeId, offset_ms: i64, fault: FaultEffect) {
        self.nodes.with_node(node, |sim_node| sim_node.clock.set_offset_ms(offset_ms));
        if self.nodes.leader() == Some(node)
            && let Some((leader, _)) = self.nodes.node(node)
        {
            let status = leader.consensus().status();
            let phase = self.coverage.phase();
            let term = status.term;
            let last_log = status.last_log;
            self.clock_changes.lock().push(ClockChange { node, term, last_log, fault, phase });
        }
    }
}

/// Draws a duration in whole milliseconds.
fn millis(rng: &mut SmallRng, range: RangeInclusive<u64>) -> Duration {
    Duration::from_millis(rng.random_range(range))
}
