//! Shows that code does not wait, with tokio's paused clock. Whatever finishes while the clock
//! stands still did not wait for a certain time, however slow the machine is.
//!
//! This is for tests with `start_paused`. Without these functions, their clock jumps to the next
//! time that a task waits for.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};
use tokio::task::{spawn_blocking, yield_now};

/// Only code that hangs takes this long.
const HANG_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a future while the clock stands still.
pub async fn with_frozen_clock<T>(work: impl Future<Output = T>) -> T {
    let (hold, held) = mpsc::channel::<()>();
    // The clock does not jump while a blocking task runs. After the timeout, tasks that wait for
    // the clock continue.
    let holding = spawn_blocking(move || held.recv_timeout(HANG_TIMEOUT) == Err(RecvTimeoutError::Timeout));
    let done = work.await;
    drop(hold);
    assert!(!holding.await.expect("it only waits"), "it waited for the clock");
    done
}

/// Lets all other tasks run until a condition is true.
pub async fn yield_until(condition: impl Fn() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < HANG_TIMEOUT, "it never came to that");
        yield_now().await;
    }
}
