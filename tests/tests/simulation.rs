//! Checks that the simulation is deterministic, and runs some seeds.

use std::process::Command;
use tests::harness::{lock_shared, number_from_env, seed};
use tests::sim::command::replay_command;
use tests::sim::run::run_seed;
use tests::sim::trace::TraceMode;

/// The number of seeds that each test of determinism plays twice.
fn seed_count() -> u64 {
    number_from_env("GONGJI_TEST_SEEDS", 1)
}

#[test]
fn a_seed_gives_the_same_trace_twice() {
    let _lock = lock_shared();
    for seed in 1..=seed_count() {
        let first = run_seed(seed, TraceMode::All);
        let second = run_seed(seed, TraceMode::All);
        let lines =
            |report: &tests::sim::run::SimReport| report.full_trace.clone().expect("all lines are kept");
        let first_lines = lines(&first);
        let second_lines = lines(&second);
        let differ = first_lines.lines().zip(second_lines.lines()).find(|(first, second)| first != second);
        assert_eq!(differ, None, "seed {seed} is not deterministic");
        assert_eq!(
            (first.hash, first.lines, first.polls),
            (second.hash, second.lines, second.polls),
            "seed {seed}"
        );
        assert!(first.lines > 100, "seed {seed} did nothing: {} lines", first.lines);
    }
}

#[test]
fn a_seed_gives_the_same_trace_in_another_process() {
    let _lock = lock_shared();
    for seed in 1..=seed_count() {
        let here = run_seed(seed, TraceMode::Last);
        let there = Command::new(env!("CARGO_BIN_EXE_tests"))
            .args(["sim", "--seeds", "1", "--seed", &seed.to_string()])
            .output()
            .expect("it starts");
        let stdout = String::from_utf8_lossy(&there.stdout);
        let wanted = format!("seed {seed}: {} lines, hash {}", here.lines, here.hash);
        assert!(stdout.contains(&wanted), "wanted {wanted:?}, the other process says:\n{stdout}");
    }
}

#[test]
fn seeds_have_no_violations() {
    let _lock = lock_shared();
    let first = seed();
    for seed in (0..2 * seed_count()).map(|next| first.wrapping_add(next)) {
        let report = run_seed(seed, TraceMode::Last);
        assert!(
            report.violations.is_empty(),
            "seed {seed}: {:#?}\n{}",
            report.violations,
            replay_command(seed)
        );
    }
}
