//! `tests chaos`: passes over all faults, each on a new cluster.

use super::fault::{Fault, FaultCoverage};
use super::nemesis::Nemesis;
use crate::harness;
use clap::Args;
use futures::FutureExt;
use std::panic::AssertUnwindSafe;
use std::process::ExitCode;
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};

/// The number of further passes for faults that have not met all phases. That depends on chance and
/// on the speed of the machine.
const MAX_EXTRA_PASSES: u32 = 2;

/// Test real processes under every fault
#[derive(Args)]
pub struct Chaos {
    /// Seed of all random choices [default: GONGJI_TEST_SEED, or 1]
    seed: Option<u64>,
    /// Start new passes until this number of minutes is over, each with its own seed
    #[arg(long, default_value_t = 0)]
    minutes: u64,
    /// Fail if a fault never met the cluster in one of its phases (serving, electing, recovering,
    /// changing its members), even in two more passes
    #[arg(long)]
    strict: bool,
    /// Run only these faults, and never fail for missing phases
    #[arg(long, value_delimiter = ',')]
    only: Vec<Fault>,
}

impl Chaos {
    pub fn run(self) -> ExitCode {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let runtime = runtime.expect("a runtime needs two threads");
        let passed = runtime.block_on(async {
            let mut terminate = signal(SignalKind::terminate()).expect("signals can be waited for");
            tokio::select! {
                passed = self.passes() => passed,
                _ = tokio::signal::ctrl_c() => { eprintln!("stopped by hand"); false }
                _ = terminate.recv() => { eprintln!("stopped by SIGTERM"); false }
            }
        });
        runtime.shutdown_timeout(Duration::from_secs(1));
        if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }

    async fn passes(&self) -> bool {
        let mut seed = self.seed.unwrap_or_else(harness::seed);
        let started = Instant::now();
        let mut coverage = FaultCoverage::default();
        let mut passes = 0;
        let mut transactions = 0;
        let mut reads = 0;
        let mut elapsed = Duration::ZERO;
        let mut leaderless = Duration::ZERO;
        let mut faults = self.only.clone();
        let mut extra_passes = 0;
        loop {
            let names: Vec<String> = faults.iter().map(|fault| format!("{fault:?}")).collect();
            let only_flag =
                if faults.is_empty() { String::new() } else { format!(" --only {}", names.join(",")) };
            let replay = format!("seed {seed}; replay: scripts/chaos.sh {seed}{only_flag}");
            eprintln!("{replay}");

            // A timeout ends in a panic, so that the nodes' files are kept.
            let report = match AssertUnwindSafe(Nemesis::run(seed, &faults)).catch_unwind().await {
                Ok(report) => report,
                // The panic has printed the reason.
                Err(_) => {
                    println!("FAILED; {replay}");
                    return false;
                }
            };

            passes += 1;
            transactions += report.report.transactions;
            reads += report.reads;
            elapsed += report.elapsed;
            leaderless = leaderless.max(report.leaderless);
            coverage.add(&report.coverage);

            if started.elapsed() >= Duration::from_secs(60 * self.minutes) {
                let missed = coverage.missed();
                if !self.strict
                    || !self.only.is_empty()
                    || missed.is_empty()
                    || extra_passes == MAX_EXTRA_PASSES
                {
                    break;
                }
                extra_passes += 1;
                println!("not seen so far, tried once more: {missed:?}");
                faults = missed.into_iter().map(|(fault, _)| fault).collect();
                faults.dedup();
            }
            seed = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_add(1);
        }

        println!("{coverage}");
        let minutes = elapsed.as_secs_f64() / 60.0;
        println!(
            "{passes} passes in {:.0} s: {transactions} transactions, {:.0}/s under faults; {reads} reads; {} faults, {:.1} a minute; without a leader for at most {leaderless:.1?}; no violation",
            started.elapsed().as_secs_f64(),
            transactions as f64 / elapsed.as_secs_f64(),
            coverage.faults(),
            coverage.faults() as f64 / minutes,
        );
        if !coverage.skipped().is_empty() {
            println!("{} faults skipped: {:?}", coverage.skipped().len(), coverage.skipped());
            if std::env::var_os("CI").is_some() {
                println!("under CI, every fault must be played");
                return false;
            }
        }
        let missed = coverage.missed();
        if self.only.is_empty() && !missed.is_empty() {
            println!("{} cells of the table are empty: {missed:?}", missed.len());
        }
        let needs_full_coverage = self.strict && self.only.is_empty();
        !needs_full_coverage || missed.is_empty()
    }
}
