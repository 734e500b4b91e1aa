//! Tests of the bridge, with real nodes and real databases.
//!
//! [`databases`] starts PostgreSQL and MariaDB, [`nation`] a cluster with families, [`province`] puts a
//! database and a bridge together, and [`example`] runs the book in Java. [`either`] has a province with
//! either kind of book. The other modules are the tests.

mod advice;
mod booking;
mod changeover;
mod crashes;
mod databases;
mod either;
mod example;
mod go_live;
mod http;
mod http_chaos;
mod http_check;
mod http_speed;
mod ids;
mod imports;
mod isolation;
mod keeper;
mod memory_book;
mod mistakes;
mod mysql_transactions;
mod names;
mod nation;
mod owners;
mod plan;
mod procedures_check;
mod province;
mod refunds;
mod releases;
mod restores;
mod rights;
mod service;
mod setups;
mod slow;
mod speed;
mod upgrade;

use std::time::Duration;
use tests::harness;

/// The longest wait for anything. It only ends a test that hangs.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs a test. Prints its seed and the command that replays it.
fn run<F: Future<Output = ()>>(test: impl FnOnce(u64) -> F) {
    let _turn = harness::lock_shared();
    let seed = harness::seed();
    eprintln!("seed {seed}; {}", harness::replay_command(seed).replace("--test system", "--test bridge"));
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    runtime.expect("a runtime needs two threads").block_on(test(seed));
}

/// Waits until a condition holds.
async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let started = std::time::Instant::now();
    while !holds().await {
        assert!(started.elapsed() < WAIT_TIMEOUT, "waited {} s for {what}", WAIT_TIMEOUT.as_secs());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
