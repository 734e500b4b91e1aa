//! The settings that a seed determines before the start.

use crate::sim::actions::FaultAction;
use crate::sim::machine::DiskFaults;
use crate::sim::net::NetworkConfig;
use crate::sim::random::{DurationRange, rng, stream};
use clap::ValueEnum;
use ledger::Policy;
use node::raft::consensus::RaftSettings;
use node::raft::log::LogSettings;
use node::state::StateSettings;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::time::Duration;

/// The scrub interval in those seeds that scrub.
pub const SCRUB_INTERVAL: Duration = Duration::from_secs(3);
/// The defaults of `raft.heartbeat` and `raft.election`.
const DEFAULT_HEARTBEAT_MS: u64 = 250;
const DEFAULT_ELECTION_MS: u64 = 750;
const FAULT_INTERVALS: [DurationRange; 3] = [
    DurationRange::from_millis(200, 1_500),
    DurationRange::from_millis(500, 4_000),
    DurationRange::from_millis(100, 700),
];
const THINK_TIMES: [DurationRange; 3] = [
    DurationRange::from_millis(5, 40),
    DurationRange::from_millis(20, 150),
    DurationRange::from_millis(1, 10),
];

/// Settings of a simulation.
#[derive(Clone, Debug)]
pub struct SimConfig {
    pub seed: u64,
    /// The number of voters at the start.
    pub voters: usize,
    /// The number of learners at the start.
    pub learners: usize,
    pub clients: usize,
    /// The duration of the fault phase.
    pub fault_duration: Duration,
    pub raft: RaftSettings,
    pub log: LogSettings,
    pub state: StateSettings,
    /// The network during the fault phase.
    pub network: NetworkConfig,
    /// The disks during the fault phase.
    pub disk: DiskFaults,
    /// The time between two faults.
    pub fault_interval: DurationRange,
    /// The weights of the faults. Those with weight 0 never occur in this seed.
    pub weights: Vec<(FaultAction, u32)>,
    /// True if lasting faults, such as a disk that hangs, occur beside the weighted ones.
    pub has_lasting_faults: bool,
    /// True if disks blink beside the weighted faults.
    pub has_blinks: bool,
    /// The times of the autopilot, in those seeds that turn it on.
    pub autopilot: Option<AutopilotTimes>,
    /// True if bills are sent as revisions, and accounts are held externally. The other seeds pay with
    /// `settle` from accounts in the ledger.
    pub has_revisions: bool,
    /// The time between two calls of a client.
    pub think_time: DurationRange,
    /// The parameters of the ledger's rules.
    pub policy: Policy,
}

/// The times in the settings of the autopilot. They are so short that it acts in the midst of the faults.
#[derive(Clone, Copy, Debug)]
pub struct AutopilotTimes {
    pub replace_after: Duration,
    pub steady_for: Duration,
}

impl SimConfig {
    /// Draws the settings. The order of the draws is part of what a seed means.
    pub fn from_seed(seed: u64) -> SimConfig {
        let has_lasting_faults = rng(seed, stream::HAS_LASTING_FAULTS).random_ratio(1, 4);
        let has_revisions = rng(seed, stream::HAS_REVISIONS).random_ratio(4, 5);
        let autopilot = autopilot_times(&mut rng(seed, stream::AUTOPILOT_CONFIG));
        let disk_rng = &mut rng(seed, stream::DISK_CONFIG);
        let has_blinks = disk_rng.random_ratio(1, 4);
        // A ledger that keeps nothing in memory reads its disk all the time.
        let memory_bytes = disk_rng.random_ratio(1, 4).then_some(1);
        let rng = &mut rng(seed, stream::CONFIG);

        let voters = one_of(rng, [3, 3, 3, 4, 5, 5, 5, 6, 7]);
        let learners = rng.random_range(0..=2usize.min(9 - voters));
        let learners = if autopilot.is_some() { 2 } else { learners };
        let max_delay_ms = one_of(rng, [2, 5, 10, 20, 40]);
        let raft = raft_settings(rng, seed, max_delay_ms);
        let log = LogSettings {
            cache_bytes: one_of(rng, [4 << 10, 64 << 10, 1 << 20]),
            chunk_bytes: one_of(rng, [8 << 10, 32 << 10, 256 << 10]),
        };
        let state = StateSettings { memory_bytes, ..state_settings(rng, seed) };

        let network = NetworkConfig {
            // Never zero, because simulated time would stop if nodes could talk without delay.
            delay: DurationRange::from_millis(rng.random_range(1..=max_delay_ms / 2), max_delay_ms),
            loss_per_mille: one_of(rng, [0, 2, 10, 40, 100]),
            duplicates_per_mille: one_of(rng, [0, 5, 20, 50]),
            late_per_mille: one_of(rng, [0, 2, 10, 30]),
        };
        let disk = DiskFaults {
            sync_time: DurationRange::from_millis(0, one_of(rng, [1, 3, 8])),
            slow_one_in: one_of(rng, [0, 400, 100]),
            power_cut_one_in: one_of(rng, [0, 300, 60]),
        };
        let fault_interval = one_of(rng, FAULT_INTERVALS);
        let weights = fault_weights(rng);

        let policy = Policy {
            proposal_days: 1,
            hold_ms: one_of(rng, [2_000, 20_000, 1_800_000]),
            offers: rng.random_ratio(1, 4),
            own_account_first: rng.random(),
            hard_stop: rng.random_ratio(1, 4),
            ..Policy::NATIONAL_2026
        };
        let think_time = one_of(rng, THINK_TIMES);
        let clients = rng.random_range(3..=8);
        let fault_duration = Duration::from_millis(rng.random_range(8_000..=25_000));

        SimConfig {
            seed,
            voters,
            learners,
            clients,
            fault_duration,
            raft,
            log,
            state,
            network,
            disk,
            fault_interval,
            weights,
            has_lasting_faults,
            has_blinks,
            autopilot,
            has_revisions,
            think_time,
            policy,
        }
    }
}

fn one_of<T: Copy, const N: usize>(rng: &mut SmallRng, choices: [T; N]) -> T {
    choices[rng.random_range(0..N)]
}

/// Turns the autopilot on in a quarter of the seeds.
fn autopilot_times(rng: &mut SmallRng) -> Option<AutopilotTimes> {
    let replace_after = Duration::from_millis(one_of(rng, [1_000, 1_000, 2_000, 4_000]));
    let steady_for = Duration::from_millis(one_of(rng, [1_000, 1_000, 1_500]));
    rng.random_ratio(1, 4).then_some(AutopilotTimes { replace_after, steady_for })
}

fn raft_settings(rng: &mut SmallRng, seed: u64, max_delay_ms: u64) -> RaftSettings {
    let mut heartbeat_ms = rng.random_range(60..=150).max(max_delay_ms * 3);
    let mut election_ms = heartbeat_ms * rng.random_range(3..=6);
    // Every third seed has the defaults. The others mostly have shorter times, and so more elections.
    if seed.is_multiple_of(3) {
        heartbeat_ms = DEFAULT_HEARTBEAT_MS;
        election_ms = DEFAULT_ELECTION_MS;
    }

    let snapshot_entries = one_of(rng, [20, 40, 80, 150, 300]);
    RaftSettings {
        heartbeat: Duration::from_millis(heartbeat_ms),
        election: Duration::from_millis(election_ms),
        snapshot_entries,
        keep_entries: if rng.random_ratio(1, 5) { 0 } else { rng.random_range(1..=snapshot_entries) },
    }
}

fn state_settings(rng: &mut SmallRng, seed: u64) -> StateSettings {
    let defaults = StateSettings::default();
    StateSettings {
        checkpoint_transactions: one_of(rng, [5, 20, 100, 500]),
        journal_segment_bytes: one_of(rng, [4 << 10, 32 << 10, 1 << 20]),
        journal_recent_bytes: one_of(rng, [1 << 10, 64 << 10]),
        // Scrubbing takes time, so only every third seed has it.
        scrub_interval: if seed.is_multiple_of(3) { SCRUB_INTERVAL } else { defaults.scrub_interval },
        ..defaults
    }
}

/// Draws the weight of each fault. Each is left out in a third of the seeds (swarm testing), because
/// a frequent fault can hide the effects of others.
fn fault_weights(rng: &mut SmallRng) -> Vec<(FaultAction, u32)> {
    let mut weights = Vec::new();
    for fault in FaultAction::value_variants() {
        let weight = if rng.random_ratio(1, 3) { 0 } else { rng.random_range(1..=10) };
        weights.push((*fault, weight));
    }
    weights
}
