//! Spreads work over threads while the caller waits: disk reads over a large pool, and computing over the
//! cores.

use host::Worker;
use host::fault::Fault;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

/// The number of jobs that may wait for each thread.
const QUEUE_CAPACITY: usize = 64;
/// The size of the pool. It is large because the threads mostly wait for the disk.
const THREADS: usize = 32;
/// Fewer reads are not worth waking other threads.
const MIN_PARALLEL_READS: usize = 4;
/// Reads that take longer on average wait for the disk. A quicker one costs less than waking a thread for it.
const QUICK_READ: Duration = Duration::from_micros(100);
/// The time that reads may take beyond that, because the processor's caches are cold, or it has other work.
const SLACK: Duration = Duration::from_micros(300);

type Job = Box<dyn FnOnce() + Send>;

static WORKERS: LazyLock<Vec<Worker<Job>>> = LazyLock::new(|| {
    let work = |job: Job| {
        job();
        true
    };
    (0..THREADS).filter_map(|_| Worker::start("read", QUEUE_CAPACITY, work).ok()).collect()
});

/// Reads all items, and passes the results to `take` in their order. A panic reaches the caller.
///
/// This thread reads by itself as long as the page cache has the bytes.
pub(crate) fn read_in_parallel<A: Clone + Send + 'static, B: Send + 'static>(
    items: &[A],
    read: impl Fn(&A) -> B + Clone + Send + 'static,
    mut take: impl FnMut(B),
) {
    let mut allowed = SLACK;
    let mut spent = Duration::ZERO;
    let mut rest = items;
    while let Some(item) = rest.split_off_first() {
        let started = Instant::now();
        let found = read(item);
        spent += started.elapsed();
        allowed += QUICK_READ;
        take(found);
        if spent > allowed && rest.len() >= MIN_PARALLEL_READS && !host::is_simulated() && !WORKERS.is_empty()
        {
            return read_in_pool(rest, read).into_iter().for_each(take);
        }
    }
}

fn read_in_pool<A: Clone + Send + 'static, B: Send + 'static>(
    items: &[A],
    read: impl Fn(&A) -> B + Clone + Send + 'static,
) -> Vec<B> {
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

/// The number of threads that can compute at a time.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Runs the jobs with the numbers below `count` on up to this many threads, of which the caller's is one. No
/// job begins after a fault. A panic reaches the caller.
pub(crate) fn run_jobs(
    count: usize,
    threads: usize,
    job: impl Fn(usize) -> Result<(), Fault> + Sync,
) -> Result<(), Fault> {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed))
            .take_while(|number| *number < count);
        numbers.try_for_each(&job).inspect_err(|_| next.store(count, Ordering::Relaxed))
    };
    let threads = if host::is_simulated() { 1 } else { threads };
    std::thread::scope(|scope| {
        let helpers: Vec<_> = (1..threads.min(count)).map(|_| scope.spawn(work)).collect();
        let own = work();
        let joined =
            helpers.into_iter().map(|helper| helper.join().unwrap_or_else(|panic| resume_unwind(panic)));
        joined.fold(own, Result::and)
    })
}
