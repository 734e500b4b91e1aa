//! The harness of every test: a printed seed, a lock against other tests, a timeout, and waiting for
//! conditions.

use crate::sim::command::PROFILE_FLAG;
use futures::FutureExt;
use futures::future::LocalBoxFuture;
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::fmt::Display;
use std::fs::File;
use std::future::Future;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::pin::pin;
use std::time::{Duration, Instant};
use testbed::checker::Violations;

/// The time limit of a test. A test that takes longer hangs.
const TEST_TIMEOUT: Duration = Duration::from_secs(1_200);

/// Tests by the beginning of their names, each with a seed with which it has once failed.
const FAILED_SEEDS: &[(&str, u64)] = &[
    // A refund could not be undone once the bridge had debited it.
    ("all_books_agree_for_a_month", 13),
    // A cancellation at a hospital with a new code paid the aid out in cash.
    ("all_books_agree_for_three_months", 20),
    // After a restore, a node that had just joined refused a transaction for its rule level.
    ("http_chaos::", 1_885_935_197_801_859),
    // A crash image was taken while the log was being written.
    ("storage::", 1_882_586_223_994_569),
    // A changeover lay ahead at the end of the history.
    ("year::", 117_336_973_531_462),
];

/// Runs a test beside others. Prints its seed and the command that replays it.
pub fn run<Fut: Future<Output = ()>>(test: impl FnOnce(u64) -> Fut) {
    let _lock = lock_shared();
    run_now(TEST_TIMEOUT, Box::new(|seed| Box::pin(test(seed))));
}

/// Runs a test that judges timing, while no other test runs of this build.
pub fn run_alone<Fut: Future<Output = ()>>(test: impl FnOnce(u64) -> Fut) {
    run_alone_within(TEST_TIMEOUT, test);
}

/// The same with another time limit.
pub fn run_alone_within<Fut: Future<Output = ()>>(limit: Duration, test: impl FnOnce(u64) -> Fut) {
    let _lock = lock_exclusive();
    run_now(limit, Box::new(|seed| Box::pin(test(seed))));
}

fn run_now<'a>(limit: Duration, test: Box<dyn FnOnce(u64) -> LocalBoxFuture<'a, ()> + 'a>) {
    let seed = seed();
    let name = test_name();
    eprintln!("seed {seed}; {}", replay_command(seed));
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    let runtime = runtime.expect("a runtime needs two threads");
    let started = Instant::now();
    let test = within(limit, format!("{name} (seed {seed})"), test(seed));
    let result = runtime.block_on(AssertUnwindSafe(test).catch_unwind());
    // A task that hangs is not waited for.
    runtime.shutdown_timeout(Duration::from_secs(1));
    result.unwrap_or_else(|panic| resume_unwind(panic));
    eprintln!("{name} took {:.1} s", started.elapsed().as_secs_f64());
}

/// The name of the running test, which its thread has.
fn test_name() -> String {
    std::thread::current().name().unwrap_or_default().to_owned()
}

/// The command that runs this test again with a seed, and with the same settings.
pub fn replay_command(seed: u64) -> String {
    let settings = other_settings();
    let name = test_name();
    let runs_ignored =
        std::env::args().any(|argument| argument == "--ignored" || argument == "--include-ignored");
    let ignored = if runs_ignored { " --include-ignored" } else { "" };
    // Cargo names the file of a test program PROGRAM-HASH.
    let file = std::env::args().next().unwrap_or_default();
    let program = file.rsplit('/').next().and_then(|name| name.split('-').next()).unwrap_or_default();
    format!(
        "replay: GONGJI_TEST_SEED={seed} {settings}cargo test{PROFILE_FLAG} --workspace --test {program} {name} -- --nocapture{ignored}"
    )
}

/// Runs `work` with a time limit. On a timeout it panics before `work` is dropped, so that
/// everything a failed test leaves behind is kept; see [`Cluster`](crate::cluster::Cluster).
pub async fn within<T>(limit: Duration, what: impl Display, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    let result = tokio::time::timeout(limit, &mut work).await;
    result.unwrap_or_else(|_| panic!("{what} did not end within {} s", limit.as_secs()))
}

/// Reads a number from an environment variable, or returns the default.
pub fn number_from_env(name: &str, default: u64) -> u64 {
    match std::env::var(name) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")),
        Err(_) => default,
    }
}

/// The other test settings in the environment, as they stand in a command line.
fn other_settings() -> String {
    let mut settings = String::new();
    for (name, value) in std::env::vars_os() {
        let Some(name) = name.to_str() else { continue };
        let Some(value) = value.to_str() else { continue };
        if name.starts_with("GONGJI_TEST_") && name != "GONGJI_TEST_SEED" {
            settings += &format!("{name}={value} ");
        }
    }
    settings
}

/// Returns `GONGJI_TEST_SEED`, or else the fixed seed of this test. Only the nightly script draws new ones.
pub fn seed() -> u64 {
    let failed = FAILED_SEEDS.iter().find(|(test, _)| test_name().starts_with(test));
    number_from_env("GONGJI_TEST_SEED", failed.map_or(1, |(_, seed)| *seed))
}

/// Random numbers for one part of a test, independent of those of other parts.
pub fn rng(seed: u64, stream: u64) -> StdRng {
    StdRng::seed_from_u64(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_add(stream))
}

/// Waits until no test of this build runs alone. The lock is released when the file is dropped.
pub fn lock_shared() -> File {
    lock_tests(File::lock_shared)
}

/// Waits until no other test of this build runs. Others then wait until the file is dropped.
pub fn lock_exclusive() -> File {
    lock_tests(File::lock)
}

fn lock_tests(lock: fn(&File) -> std::io::Result<()>) -> File {
    let locked = |name: &str, lock: fn(&File) -> std::io::Result<()>| {
        // In the temporary folder, the files of one user would lock out all others.
        let path = crate::program::profile_folder().join(name);
        let file = File::options().create(true).append(true).open(&path);
        let file = file.and_then(|file| lock(&file).map(|()| file));
        file.unwrap_or_else(|error| panic!("lock {}: {error}", path.display()))
    };
    // A waiting test holds the queue's lock, so that later tests cannot starve one that must run alone.
    let _queue = locked("gongji-tests.queue", File::lock);
    locked("gongji-tests.lock", lock)
}

/// Calls `probe` until it returns a value. Panics with `what` when the limit has passed.
pub async fn wait_for<T, F, Fut>(limit: Duration, what: impl Display, probe: F) -> T
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Option<T>>,
{
    let result = testbed::poll(limit, probe).await;
    result.unwrap_or_else(|| panic!("waited {} s for {what}", limit.as_secs()))
}

/// Panics if there are violations.
pub fn assert_clean(violations: &Violations) {
    const MAX_SHOWN: usize = 20;
    if violations.is_empty() {
        return;
    }
    let shown: Vec<String> =
        violations.iter().take(MAX_SHOWN).map(|violation| violation.chars().take(2_000).collect()).collect();
    panic!("{} violations:\n- {}", violations.len(), shown.join("\n- "));
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering};

    /// Records whether it was dropped during a panic, as a cluster does.
    struct DropProbe<'a>(&'a AtomicBool);

    impl Drop for DropProbe<'_> {
        fn drop(&mut self) {
            self.0.store(std::thread::panicking(), Ordering::Relaxed);
        }
    }

    #[test]
    #[should_panic(expected = "1 violations")]
    fn violations_end_a_test() {
        assert_clean(&Violations::new());
        assert_clean(&vec!["something".into()]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_timeout_panics_before_the_work_is_dropped() {
        for ends in [true, false] {
            let dropped_in_panic = AtomicBool::new(false);
            let work = async {
                let _probe = DropProbe(&dropped_in_panic);
                if !ends {
                    std::future::pending::<()>().await;
                }
                7
            };
            let done = AssertUnwindSafe(within(TEST_TIMEOUT, "it", work)).catch_unwind().await;
            assert_eq!((done.ok(), dropped_in_panic.load(Ordering::Relaxed)), (ends.then_some(7), !ends));
        }
    }
}
