//! The whole country in one test: months go by, the aid must arrive, and the books of all parties must agree.
//!
//! * [`deployment`] runs the real programs, each role with its own certificate: nodes, gateways, bridges and
//!   desks.
//! * [`parties`] are those who use them, each with books of its own: provinces, clerks, platforms, hospitals
//!   and people.
//! * [`steps`] are the things that happen in the [`country`], and [`run`] draws them from a seed.
//! * [`operator`] looks after the bridges, whose books and stores fail. In [`restore`], the ledger loses its
//!   last work.
//! * In [`replacement`], each province's node hangs, and is replaced.
//! * [`integration`] is the route of the province whose platform calls the ledger itself.
//! * [`expected`] derives what each step must bring about: who is insured where, who pays, and why anything
//!   is refused.
//! * [`judge`] compares the parties' books with that, and with one another. It never asks for the ledger's
//!   audit.
//! * [`story`] keeps what has happened, for the report of a failure and for the coverage.
//! * [`damage`] is a test of its own, in which each file of a node, a bridge and a desk is lost.
//! * [`benchmark`] measures how long a settlement takes in the same deployment.

mod applications;
mod benchmark;
mod calendar;
mod country;
mod damage;
mod deployment;
mod expected;
mod integration;
mod judge;
mod money;
mod operator;
mod pages;
mod parties;
mod replacement;
mod restore;
mod run;
mod steps;
mod story;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Instant;
use story::Counts;
use tests::harness;
use tests::sim::command::PROFILE_FLAG;

/// The benchmark's load generator shares the CPU with the programs, and glibc's allocator is slower.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The number of seeds that run at once. Each waits for its processes most of the time.
const PARALLEL_SEEDS: u64 = 3;
/// From this number of seeds on, every kind of step and of trouble must have occurred.
const SEEDS_FOR_COVERAGE: u64 = 20;

#[test]
fn all_books_agree_for_a_month() {
    play_seeds(1);
}

#[test]
#[ignore = "slow"]
fn all_books_agree_for_three_months() {
    play_seeds(3);
}

/// Plays one seed, or as many as `GONGJI_TEST_COUNTRIES` says.
fn play_seeds(months: usize) {
    let test = std::thread::current().name().expect("a test's thread has its name").to_owned();
    let _lock = harness::lock_shared();
    let first = harness::seed();
    let count = harness::number_from_env("GONGJI_TEST_COUNTRIES", 1);
    let seeds = Mutex::new(first..first + count);
    let results = Mutex::new(BTreeMap::new());
    let next_seed = || seeds.lock().next();
    std::thread::scope(|scope| {
        for _ in 0..PARALLEL_SEEDS {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let counts = play(&test, seed, months);
                    results.lock().insert(seed, counts);
                }
            });
        }
    });

    let results = results.into_inner();
    let counts: Counts = results.values().flatten().sum();
    eprintln!("{counts}");
    let failed: Vec<u64> =
        results.iter().filter(|(_, counts)| counts.is_none()).map(|(seed, _)| *seed).collect();
    assert!(failed.is_empty(), "{} of {count} seeds have failed: {failed:?}", failed.len());
    assert!(counts.has(story::AIDED_SETTLEMENT), "no settlement had aid");
    if count >= SEEDS_FOR_COVERAGE {
        let missing: Vec<String> =
            run::expected_kinds().into_iter().filter(|kind| !counts.has(kind)).collect();
        assert!(missing.is_empty(), "these have never occurred: {missing:?}");
    }
}

/// Plays a seed. Returns what has occurred, or none after a failure.
fn play(test: &str, seed: u64, months: usize) -> Option<Counts> {
    let replay = format!(
        "replay: GONGJI_TEST_SEED={seed} cargo test{PROFILE_FLAG} --workspace --test whole_country {test} -- --include-ignored --nocapture"
    );
    eprintln!("seed {seed}; {replay}");
    let started = Instant::now();
    let counts = std::panic::catch_unwind(|| {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        runtime.expect("a runtime needs a thread").block_on(run::play(seed, months))
    });
    match counts {
        Ok(_) => eprintln!("seed {seed} has passed in {} s", started.elapsed().as_secs()),
        Err(_) => eprintln!("seed {seed} has FAILED\n{replay}\n"),
    }
    counts.ok()
}
