//! A thread pool that runs disk reads in parallel while the caller waits.

use host::Worker;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::LazyLock;
use std::sync::mpsc::channel;

/// The number of jobs that may wait for each thread.
const QUEUE_CAPACITY: usize = 64;
/// The size of the pool. It is large because the threads mostly wait for the disk.
const THREADS: usize = 32;
/// Fewer reads are not worth waking other threads.
const MIN_PARALLEL_READS: usize = 4;

type Job = Box<dyn FnOnce() + Send>;

static WORKERS: LazyLock<Vec<Worker<Job>>> = LazyLock::new(|| {
    let work = |job: Job| {
        job();
        true
    };
    (0..THREADS).filter_map(|_| Worker::start("read", QUEUE_CAPACITY, work).ok()).collect()
});

/// Reads all items, and returns the results in their order. A panic reaches the caller.
pub(crate) fn read_in_parallel<A: Clone + Send + 'static, B: Send + 'static>(
    items: &[A],
    read: impl Fn(&A) -> B + Clone + Send + 'static,
) -> Vec<B> {
    if items.len() < MIN_PARALLEL_READS || host::is_simulated() || WORKERS.is_empty() {
        return items.iter().map(read).collect();
    }

    let (sender, results) = channel();
    let shares = items.chunks(items.len().div_ceil(WORKERS.len()));
    for ((position, share), worker) in shares.enumerate().zip(WORKERS.iter()) {
        let sender = sender.clone();
        let read = read.clone();
        let share = share.to_vec();
        worker.send(Box::new(move || {
            let found = catch_unwind(AssertUnwindSafe(|| share.iter().map(read).collect::<Vec<B>>()));
            // The caller waits for all results.
            sender.send((position, found)).ok();
        }));
    }
    drop(sender);

    // The channel closes when all jobs have ended.
    let mut done: Vec<_> = results.into_iter().collect();
    done.sort_by_key(|(position, _)| *position);
    done.into_iter().flat_map(|(_, found)| found.unwrap_or_else(|panic| resume_unwind(panic))).collect()
}
