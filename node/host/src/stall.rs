//! Keeps the runtime's threads free while a disk hangs.
//!
//! The runtime has few threads. If all of them waited for a read, or for a lock whose holder waits for one,
//! the node would answer nothing. So a thread that may wait long first hands its other tasks to a new thread.

use parking_lot::{RwLockReadGuard, RwLockWriteGuard};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};

/// Nearly all waits for a lock are shorter, and not worth another thread.
const SHORT_WAIT: Duration = Duration::from_millis(2);
/// The runtime starts 512 further threads at most, and other work needs them, too.
const MAX_WAITING_THREADS: usize = 64;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

static WAITING_THREADS: AtomicUsize = AtomicUsize::new(0);

/// Runs work that may block, after moving this thread's tasks to another.
pub fn run_blocking_in_place<T>(work: impl FnOnce() -> T) -> T {
    struct WaitingThreadGuard;
    impl Drop for WaitingThreadGuard {
        fn drop(&mut self) {
            WAITING_THREADS.fetch_sub(1, Ordering::Relaxed);
        }
    }
    if !Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread) {
        return work();
    }
    WAITING_THREADS.fetch_add(1, Ordering::Relaxed);
    let _waiting = WaitingThreadGuard;
    tokio::task::block_in_place(work)
}

/// Waits until few threads are blocked. A call that may block awaits this first, and so queues without a
/// thread.
pub async fn wait_for_free_threads() {
    while WAITING_THREADS.load(Ordering::Relaxed) >= MAX_WAITING_THREADS {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A lock whose holder may wait for the disk.
#[derive(Debug)]
pub struct DiskLock<T>(parking_lot::RwLock<T>);

impl<T> DiskLock<T> {
    pub fn new(value: T) -> DiskLock<T> {
        DiskLock(parking_lot::RwLock::new(value))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        self.0.try_read_for(SHORT_WAIT).unwrap_or_else(|| run_blocking_in_place(|| self.0.read()))
    }

    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        self.0.try_write_for(SHORT_WAIT).unwrap_or_else(|| run_blocking_in_place(|| self.0.write()))
    }
}
