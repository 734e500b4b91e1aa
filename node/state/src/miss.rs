//! Cache misses: how the ledger reads from disk without anybody waiting under its lock.
//!
//! Most records of a large ledger are on disk, but rules and queries are written as if all were in memory:
//! `state.payments[number]` just returns the payment. They hold the ledger's lock meanwhile. If they waited
//! for the disk there, one clerk who looks at an old payment would stop all payments of the country.
//!
//! So a read that needs the disk *unwinds* its work, which releases the lock. [`retry`] catches that, reads
//! the missing blocks on other threads, and begins the work again. It keeps those blocks until the work ends,
//! so each attempt gets further, however small the cache is.
//!
//! # A query
//!
//! A clerk asks for a payment of last year by its reference. Nothing of it is in memory:
//!
//! ```text
//!             under the lock                                without the lock
//! attempt 1   look up the reference in the index: miss  ->  read a block of keys
//! attempt 2   the index names payment 7,312.
//!             Read its record: miss                     ->  read the page with its chunk
//! attempt 3   index and record are there: answer
//! ```
//!
//! 1. [`retry`] sets `HELD` for its thread, and hands an [`Attempt`] to the query.
//! 2. With that, [`State::reader`](crate::State::reader) takes the lock, and sets `ON_MISS` to `Unwind`.
//! 3. The table finds that the chunk is evicted, and asks its storage, which is `store/reader.rs`.
//! 4. The storage does not find the block in memory. It unwinds with a `Miss`, which says what to read. That
//!    is no panic: no hook runs, and nothing is logged.
//! 5. [`retry`] catches the `Miss`, reads the block into `HELD`, and goes back to step 1.
//!
//! The work must therefore be safe to repeat. [`overlap`] collects the misses of independent items, so that a
//! list of 100 payments takes a few attempts, not 200.
//!
//! # A log entry
//!
//! An entry must be applied exactly once, so it never unwinds: on a miss it *stalls*, and the metrics count
//! that. To make stalls rare, its records are fetched while it is being replicated:
//!
//! 1. `raft/prefetch.rs` of the node starts a task for each entry that reaches the log.
//! 2. `apply/prefetch.rs` of the ledger names the records that a payment needs, step by step: patient,
//!    relations, donors. Those of each step are read and decoded together, without the lock.
//! 3. Dry runs find the records of the transaction types that have no such list. Their misses are retried as
//!    above.
//!
//! When the entry's turn comes, all that it needs is in memory.
//!
//! Prefetching decides nothing, so a wrong guess costs only time. The ledger's `cpu_prefetch.rs` has no part
//! in this: it loads records that are in memory into the processor's cache.

#[cfg(panic = "abort")]
compile_error!("a cache miss unwinds the stack, so this crate needs `panic = \"unwind\"`");

use crate::store::block_id::PinnedBlocks;
use crate::store::parallel::read_in_parallel;
use futures::future::join_all;
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use tokio::sync::Semaphore;

/// The reads of one query that are in flight at most.
const MAX_READS_PER_QUERY: usize = 32;
/// The maximum number of reads in flight for all queries together. Each takes one of the runtime's blocking
/// threads, which other tasks need too.
static READS: Semaphore = Semaphore::const_new(128);

thread_local! {
    /// The blocks already fetched for the query that this thread is running. None outside of a retry loop.
    static HELD: RefCell<Option<PinnedBlocks>> = const { RefCell::new(None) };
    static ON_MISS: Cell<OnMiss> = const { Cell::new(OnMiss::Wait) };
}

/// A token proving that the code runs inside [`retry`] or [`retry_blocking`], which alone create it. Every
/// function that may unwind on a miss requires it. Do not pass it to another task or thread.
#[derive(Clone, Copy)]
pub struct Attempt(());

/// What a thread does if it needs a block from disk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnMiss {
    Wait,
    /// It waits, although it holds the ledger's lock.
    Stall,
    /// It unwinds. Outside of a retry, it stalls.
    Unwind,
}

/// Ends the effect of [`OnMiss::enter`] when it is dropped. It must stay on its thread.
pub(crate) struct OnMissGuard(OnMiss, PhantomData<*const ()>);

impl OnMiss {
    pub(crate) fn enter(self) -> OnMissGuard {
        OnMissGuard(ON_MISS.replace(self), PhantomData)
    }

    /// This thread's current mode. For `Unwind`, also the blocks already fetched for its query.
    pub(crate) fn current() -> (OnMiss, Option<PinnedBlocks>) {
        match (ON_MISS.get(), HELD.with_borrow(Clone::clone)) {
            (OnMiss::Unwind, None) => (OnMiss::Stall, None),
            (OnMiss::Unwind, held) => (OnMiss::Unwind, held),
            (other, _) => (other, None),
        }
    }
}

impl Drop for OnMissGuard {
    fn drop(&mut self) {
        ON_MISS.set(self.0);
    }
}

/// Reads some blocks for a query. A failure poisons the state, and the next attempt reports it.
pub(crate) type Fetch = Arc<dyn Fn() + Send + Sync>;

/// The reads without which a query cannot go on.
pub(crate) struct Miss(pub(crate) Vec<Fetch>);

impl Miss {
    pub(crate) fn unwind(self) -> ! {
        resume_unwind(Box::new(self))
    }

    /// Runs some work, and catches its miss. A panic passes through.
    pub(crate) fn catch<T>(work: impl FnOnce() -> T) -> Result<T, Miss> {
        catch_unwind(AssertUnwindSafe(work))
            .map_err(|payload| *payload.downcast().unwrap_or_else(|panic| resume_unwind(panic)))
    }

    async fn fetch(self) {
        let shares = self.0.chunks(self.0.len().div_ceil(MAX_READS_PER_QUERY)).map(<[Fetch]>::to_vec);
        let reads: Vec<_> = shares.map(fetch_sequentially).collect();
        join_all(reads).await;
    }
}

async fn fetch_sequentially(fetches: Vec<Fetch>) {
    let permit = READS.acquire().await;
    let read = host::blocking(move || {
        // The thread stays busy even if the query's caller has gone.
        let _permit = permit;
        fetches.iter().for_each(|fetch| fetch());
    });
    if read.await.is_err() {
        // The runtime is stopping, and is about to drop this task.
        std::future::pending::<()>().await;
    }
}

/// Runs one attempt of a query, with the blocks in `held` available to it.
fn run_attempt<T>(held: &PinnedBlocks, work: impl FnOnce() -> T) -> Result<T, Miss> {
    struct PinnedBlocksGuard(Option<PinnedBlocks>);
    impl Drop for PinnedBlocksGuard {
        fn drop(&mut self) {
            HELD.set(self.0.take());
        }
    }
    let _outer = PinnedBlocksGuard(HELD.replace(Some(held.clone())));
    Miss::catch(work)
}

/// Reruns a query until it finds all its records in memory. A long query should retry each step separately,
/// so that a miss does not restart all of it.
pub async fn retry<F: Future>(mut query: impl FnMut(Attempt) -> F) -> F::Output {
    let held = PinnedBlocks::default();
    loop {
        let result = {
            let mut running = pin!(async { query(Attempt(())).await });
            poll_fn(|context| match run_attempt(&held, || running.as_mut().poll(context)) {
                Ok(poll) => poll.map(Ok),
                Err(miss) => Poll::Ready(Err(miss)),
            })
            .await
        };
        let miss = match result {
            Ok(answer) => return answer,
            Err(miss) => miss,
        };
        miss.fetch().await;
    }
}

/// Like [`retry`], for a thread that may block.
pub fn retry_blocking<T>(mut query: impl FnMut(Attempt) -> T) -> T {
    let held = PinnedBlocks::default();
    loop {
        match run_attempt(&held, || query(Attempt(()))) {
            Ok(answer) => return answer,
            Err(Miss(fetches)) => read_in_parallel(&fetches, |fetch| fetch(), drop),
        }
    }
}

/// Applies `read` to independent items. It continues after a miss, so that the disk reads of several items
/// run in parallel.
pub fn overlap<I: IntoIterator, T>(items: I, mut read: impl FnMut(I::Item) -> T) -> Vec<T> {
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for item in items {
        match Miss::catch(|| read(item)) {
            Ok(value) => found.push(value),
            Err(Miss(fetches)) => missing.extend(fetches),
        }
        if missing.len() >= MAX_READS_PER_QUERY {
            break;
        }
    }
    if missing.is_empty() { found } else { Miss(missing).unwind() }
}
