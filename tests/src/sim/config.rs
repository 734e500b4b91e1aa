//! The settings that a seed determines before the start.

use crate::sim::actions::FaultAction;
use crate::sim::machine::DiskFaults;
use crate::sim::net::NetworkConfig;
use crate::sim::scheduler::rng;
use clap::ValueEnum;
use ledger::Policy;
use node::raft::consensus::RaftSettings;
use node::raft::log::LogSettings;
use node::state::StateSettings;
use rand::RngExt;
use std::time::Duration;

/// The time in which nodes read all their files, in seeds in which they do.
pub const SCRUB_ROUND: Duration = Duration::from_secs(3);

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
    /// The shortest and the longest pause between two faults.
    pub fault_interval: (Duration, Duration),
    /// The weights of the faults. Those with weight 0 never occur in this seed.
    pub weights: Vec<(FaultAction, u32)>,
    /// True if lasting faults occur beside those.
    pub has_lasting_faults: bool,
    /// The shortest and the longest pause of a client between two calls.
    pub think_time: (Duration, Duration),
    /// The parameters of the ledger's rules.
    pub policy: Policy,
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

impl SimConfig {
    pub fn from_seed(seed: u64) -> SimConfig {
        let has_lasting_faults = rng(seed, 4).random_ratio(1, 4);
        let mut rng = rng(seed, 0);
        let voters = [3, 3, 3, 4, 5, 5, 5, 6, 7][rng.random_range(0..9)];
        let learners = rng.random_range(0..=2usize.min(9 - voters));
        let max_delay = [2, 5, 10, 20, 40][rng.random_range(0..5)];
        let heartbeat = rng.random_range(60..=150).max(max_delay * 3);
        let election = heartbeat * rng.random_range(3..=6);
        // Every third seed has the defaults. The others try other times, mostly shorter ones, which bring more elections.
        let (heartbeat, election) = if seed.is_multiple_of(3) { (250, 750) } else { (heartbeat, election) };
        let snapshot_entries = [20, 40, 80, 150, 300][rng.random_range(0..5)];
        let raft = RaftSettings {
            heartbeat: ms(heartbeat),
            election: ms(election),
            snapshot_entries,
            keep_entries: if rng.random_ratio(1, 5) { 0 } else { rng.random_range(1..=snapshot_entries) },
        };
        let log = LogSettings {
            cache_bytes: [4 << 10, 64 << 10, 1 << 20][rng.random_range(0..3)],
            chunk_bytes: [8 << 10, 32 << 10, 256 << 10][rng.random_range(0..3)],
        };
        let state = StateSettings {
            checkpoint_transactions: [5, 20, 100, 500][rng.random_range(0..4)],
            journal_segment_bytes: [4 << 10, 32 << 10, 1 << 20][rng.random_range(0..3)],
            journal_recent_bytes: [1 << 10, 64 << 10][rng.random_range(0..2)],
            // Scrubbing takes time, so only every third seed has it.
            scrub_interval: if seed.is_multiple_of(3) {
                SCRUB_ROUND
            } else {
                StateSettings::default().scrub_interval
            },
            ..StateSettings::default()
        };
        let network = NetworkConfig {
            // Never zero, because simulated time would stop if nodes could talk without delay.
            delay: (ms(rng.random_range(1..=max_delay / 2)), ms(max_delay)),
            loss_per_mille: [0, 2, 10, 40, 100][rng.random_range(0..5)],
            duplicates_per_mille: [0, 5, 20, 50][rng.random_range(0..4)],
            late_per_mille: [0, 2, 10, 30][rng.random_range(0..4)],
        };
        let disk = DiskFaults {
            sync_time: (ms(0), ms([1, 3, 8][rng.random_range(0..3)])),
            slow_one_in: [0, 400, 100][rng.random_range(0..3)],
            power_cut_one_in: [0, 300, 60][rng.random_range(0..3)],
        };
        let fault_interval = [(200, 1_500), (500, 4_000), (100, 700)][rng.random_range(0..3)];
        // A third of the seeds leave out a kind of fault, because a frequent fault can hide the
        // effects of others.
        let mut weight = || if rng.random_ratio(1, 3) { 0 } else { rng.random_range(1..=10) };
        let weights = FaultAction::value_variants().iter().map(|fault| (*fault, weight())).collect();
        let policy = Policy {
            proposal_days: 1,
            hold_ms: [2_000, 20_000, 1_800_000][rng.random_range(0..3)],
            offers: rng.random_ratio(1, 4),
            own_account_first: rng.random(),
            hard_stop: rng.random_ratio(1, 4),
            ..Policy::NATIONAL_2026
        };
        let think_time = [(5, 40), (20, 150), (1, 10)][rng.random_range(0..3)];
        SimConfig {
            seed,
            voters,
            learners,
            clients: rng.random_range(3..=8),
            fault_duration: ms(rng.random_range(8_000..=25_000)),
            raft,
            log,
            state,
            network,
            disk,
            fault_interval: (ms(fault_interval.0), ms(fault_interval.1)),
            weights,
            has_lasting_faults,
            think_time: (ms(think_time.0), ms(think_time.1)),
            policy,
        }
    }
}
