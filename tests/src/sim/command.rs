//! The command `tests sim`, which `scripts/sim.sh` runs. It runs many seeds in parallel, and prints
//! their violations and the coverage of faults.

use crate::sim::coverage::{FaultEffect, empty_cells, format_table};
use crate::sim::reduction::Reduction;
use crate::sim::run::{Fate, SimReport, SplitChange, run_reduced};
use crate::sim::shrink::shrink;
use crate::sim::trace::TraceMode;
use clap::Args;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// The lines of a failing seed that are printed when many seeds run.
const MAX_TRACE_LINES_SHOWN: usize = 12;
/// From this many seeds on, a run fails if a check hardly ever applies.
const MIN_SEEDS_FOR_COVERAGE: u64 = 50;
/// The time limit of one seed, in real time. Most seeds take a second, so a longer one never ends.
const SEED_TIMEOUT: Duration = Duration::from_secs(1_200);

/// The cargo flag that builds this profile again. Some assertions exist in debug builds only.
pub const PROFILE_FLAG: &str = if cfg!(debug_assertions) { "" } else { " --release" };

/// Run seeds of the simulation
#[derive(Args, Debug)]
pub struct Sim {
    /// Number of seeds to run
    #[arg(long, default_value_t = 100)]
    seeds: u64,
    /// First seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Stop after this number of minutes
    #[arg(long)]
    minutes: Option<u64>,
    /// Number of seeds to run at once, each in its own thread [default: number of processors]
    #[arg(long)]
    jobs: Option<usize>,
    #[command(flatten)]
    reduction: Reduction,
    /// Reduce a failing seed: leave out everything that is not needed for the same failure
    #[arg(long)]
    shrink: bool,
    /// Print the whole trace
    #[arg(long)]
    all: bool,
    /// Go on after a failing seed
    #[arg(long)]
    go_on: bool,
    /// Fail if a fault never took effect in one of the cluster's phases, even with twice the number of seeds
    #[arg(long)]
    strict: bool,
}

/// The results of all seeds.
#[derive(Default)]
struct Totals {
    seeds: u64,
    failed: Vec<u64>,
    /// The number of seeds in which payments were answered under a lasting fault.
    liveness_seeds: u64,
    /// The seed with the slowest of those payments.
    slowest_seed: u64,
    /// The number of seeds in which a faulty minority has stayed, by their numbers of voters.
    minority_seeds: BTreeMap<usize, u64>,
    /// The seed with the slowest payment under such a minority.
    slowest_minority_seed: u64,
    /// The number of seeds that have reached each of these histories.
    split_changes: BTreeMap<SplitChange, u64>,
    /// The sums of their numbers.
    sum: SimReport,
}

impl Sim {
    pub fn run(&self) -> ExitCode {
        // A panic in a task is a fault of its node. It is printed, and checked later.
        std::panic::set_hook(Box::new(|panic| {
            eprintln!("{panic}\n{}", std::backtrace::Backtrace::capture())
        }));
        let started = Instant::now();
        let cpu_before = cpu_time();
        let deadline = self.minutes.map(|minutes| started + Duration::from_secs(minutes * 60));
        let trace_mode = if self.all { TraceMode::Print } else { TraceMode::Last };
        let jobs = if self.all { 1 } else { self.jobs.unwrap_or_else(processors) };

        let next_seed = AtomicU64::new(self.seed);
        let stopped = AtomicBool::new(false);
        let max_seeds = AtomicU64::new(if self.strict { 2 * self.seeds } else { self.seeds });
        let (sender, reports) = mpsc::channel();
        let mut totals = Totals::default();
        let (done, all_done) = mpsc::channel::<()>();
        let running = Mutex::new(BTreeMap::new());

        thread::scope(|scope| {
            let running = &running;
            scope.spawn(move || self.watchdog(running, &all_done));
            for sender in vec![sender; jobs.max(1)] {
                scope.spawn(|| {
                    let sender = sender;
                    while !stopped.load(Ordering::Relaxed)
                        && deadline.is_none_or(|deadline| Instant::now() < deadline)
                    {
                        let seed = next_seed.fetch_add(1, Ordering::Relaxed);
                        if seed - self.seed >= max_seeds.load(Ordering::Relaxed) {
                            break;
                        }
                        running.lock().insert(seed, Instant::now());
                        let report = run_reduced(seed, trace_mode, &self.reduction);
                        running.lock().remove(&seed);
                        // This job must not begin another seed: with the same bug, that one might never end.
                        stopped.fetch_or(!self.go_on && !report.violations.is_empty(), Ordering::Relaxed);
                        if sender.send(report).is_err() {
                            break;
                        }
                    }
                });
            }

            for report in reports {
                totals.add(&report);
                if self.strict && empty_cells(&totals.sum.faults) == 0 {
                    max_seeds.store(self.seeds, Ordering::Relaxed);
                }
                if self.seeds == 1 {
                    println!("seed {}: {} lines, hash {}", report.seed, report.lines, report.hash);
                }
                if !report.violations.is_empty() {
                    self.print(&report);
                }
            }
            drop(done);
        });

        totals.print(started.elapsed(), cpu_time().saturating_sub(cpu_before));
        let vacuous = totals.vacuous_check();
        if let Some(check) = vacuous {
            println!("{check}");
        }
        let passed = totals.failed.is_empty()
            && vacuous.is_none()
            && (empty_cells(&totals.sum.faults) == 0 || !self.strict);
        if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }

    /// Ends the process if a seed never ends, for example because of a deadlock or an endless loop.
    fn watchdog(&self, running: &Mutex<BTreeMap<u64, Instant>>, all_done: &mpsc::Receiver<()>) {
        while all_done.recv_timeout(Duration::from_secs(1)) == Err(mpsc::RecvTimeoutError::Timeout) {
            let endless = running
                .lock()
                .iter()
                .find(|(_, started)| started.elapsed() > SEED_TIMEOUT)
                .map(|(seed, _)| *seed);
            if let Some(seed) = endless {
                println!("\nseed {seed} fails:\n- [end] no end after {} s", SEED_TIMEOUT.as_secs());
                println!("{}{}", replay_command(seed), self.reduction);
                std::process::exit(1);
            }
        }
    }

    /// Prints the violations, and the command that replays the seed.
    fn print(&self, report: &SimReport) {
        println!("\nseed {} fails:", report.seed);
        // A single seed is run in order to read its trace.
        let shown = if self.seeds == 1 { report.last_lines.len() } else { MAX_TRACE_LINES_SHOWN };
        for line in &report.last_lines[report.last_lines.len().saturating_sub(shown)..] {
            println!("  {line}");
        }
        for violation in &report.violations {
            println!("- {violation}");
        }
        let replay = replay_command(report.seed);
        println!("{replay}{}", self.reduction);
        if self.shrink {
            let (smallest, runs) = shrink(report, self.reduction.clone());
            println!("reduced, after {runs} more runs; {replay}{smallest}");
        }
        println!();
    }
}

/// The command that runs a seed again.
pub fn replay_command(seed: u64) -> String {
    let sim = if cfg!(debug_assertions) { "scripts/sim.sh" } else { "cargo run --release -p tests -- sim" };
    format!("replay: {sim} --seeds 1 --seed {seed}")
}

fn processors() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

fn cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

impl Totals {
    fn add(&mut self, report: &SimReport) {
        self.seeds += 1;
        if !report.violations.is_empty() {
            self.failed.push(report.seed);
        }
        if let Some(history) = report.split_change {
            *self.split_changes.entry(history).or_default() += 1;
        }
        let sum = &mut self.sum;
        self.liveness_seeds += u64::from(report.liveness.payments > 0);
        sum.liveness.payments += report.liveness.payments;
        if report.liveness.slowest > sum.liveness.slowest {
            self.slowest_seed = report.seed;
            sum.liveness.slowest = report.liveness.slowest;
        }
        if report.minority.payments > 0 {
            *self.minority_seeds.entry(report.minority.voters).or_default() += 1;
        }
        sum.minority.payments += report.minority.payments;
        sum.minority.faulty_leaders += report.minority.faulty_leaders;
        if report.minority.slowest > sum.minority.slowest {
            self.slowest_minority_seed = report.seed;
            sum.minority.slowest = report.minority.slowest;
        }
        sum.autopilot.replacements += report.autopilot.replacements;
        sum.autopilot.timed += report.autopilot.timed;
        sum.autopilot.slowest = sum.autopilot.slowest.max(report.autopilot.slowest);
        sum.transactions += report.transactions;
        sum.reads += report.reads;
        sum.unknown += report.unknown;
        sum.messages += report.messages;
        sum.digests += report.digests;
        sum.simulated += report.simulated;
        sum.polls += report.polls;
        for (case, count) in &report.cases {
            *sum.cases.entry(*case).or_default() += count;
        }
        for (cell, count) in &report.faults {
            *sum.faults.entry(*cell).or_default() += count;
        }
    }

    /// Names a check that has hardly ever applied, although many seeds have run.
    fn vacuous_check(&self) -> Option<&'static str> {
        if self.seeds < MIN_SEEDS_FOR_COVERAGE {
            None
        } else if self.liveness_seeds * 4 < self.seeds {
            Some("the check of liveness applied to less than a quarter of the seeds")
        } else if self.sum.minority.faulty_leaders * 8 < self.seeds {
            Some("a voter that stays faulty has led in less than an eighth of the seeds")
        } else if self.count(FaultEffect::ReadError) == 0 || self.count(FaultEffect::WriteError) == 0 {
            Some("no read, or no write, has failed in a blink")
        } else if !self.split_changes.keys().any(|history| history.fate == Fate::Uncommitted) {
            Some("no voter has lost data after an uncommitted membership change")
        } else {
            None
        }
    }

    fn count(&self, effect: FaultEffect) -> u64 {
        self.sum.faults.iter().filter(|((other, _), _)| *other == effect).map(|(_, count)| count).sum()
    }

    fn print(&self, elapsed: Duration, cpu: Duration) {
        let table = format_table(&self.sum.faults);
        let empty_cells = empty_cells(&self.sum.faults);
        let faults: u64 = self.sum.faults.values().sum();
        let per_cpu_second = |count: u64| count as f64 / cpu.as_secs_f64().max(0.001);
        println!("{table}");
        println!(
            "{} seeds, {} failed {:?}; {:.1} seeds a minute; {:.0} s simulated in {:.1} s, {:.1} s of CPU",
            self.seeds,
            self.failed.len(),
            self.failed,
            self.seeds as f64 * 60.0 / elapsed.as_secs_f64(),
            self.sum.simulated.as_secs_f64(),
            elapsed.as_secs_f64(),
            cpu.as_secs_f64(),
        );
        println!(
            "{} transactions ({:.0} a second of CPU), {} reads, {} unknown at first; {faults} faults took effect ({:.0} a second of CPU)",
            self.sum.transactions,
            per_cpu_second(self.sum.transactions),
            self.sum.reads,
            self.sum.unknown,
            per_cpu_second(faults),
        );
        println!("payments: {:?}", self.sum.cases);
        println!(
            "{} messages carried, {} digests compared, {} polls; {empty_cells} cells of the table are empty",
            self.sum.messages, self.sum.digests, self.sum.polls
        );
        println!(
            "liveness: {} payments in {} seeds, the slowest in {:.1} s (seed {})",
            self.sum.liveness.payments,
            self.liveness_seeds,
            self.sum.liveness.slowest.as_secs_f64(),
            self.slowest_seed
        );
        println!(
            "faulty minority: {} payments, the slowest in {:.1} s (seed {}); {} faulty leaders; seeds by voters: {:?}",
            self.sum.minority.payments,
            self.sum.minority.slowest.as_secs_f64(),
            self.slowest_minority_seed,
            self.sum.minority.faulty_leaders,
            self.minority_seeds
        );
        println!(
            "autopilot: {} replacements; the slowest payment around {} timed ones took {:.1} s",
            self.sum.autopilot.replacements,
            self.sum.autopilot.timed,
            self.sum.autopilot.slowest.as_secs_f64()
        );
        let seeds: u64 = self.split_changes.values().sum();
        println!("membership changes in a partition, followed by a loss of data: {seeds} seeds");
        for (SplitChange { fate, change, loss }, count) in &self.split_changes {
            println!("{count:>6} {fate:?} {change:?}, {loss:?}");
        }
    }
}
