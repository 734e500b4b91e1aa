//! Keeps queries from waiting for the disk while they hold the ledger's lock.
//!
//! Inside [`retry`] or [`retry_blocking`], a read that needs the disk unwinds the query, and so releases the lock. The missing
//! blocks are read on other threads, and the query runs again. It keeps those blocks until it ends, so each attempt gets
//! further, however small the cache is. Rules and queries know nothing of this, but must be safe to repeat.

use crate::store::block_id::HeldBlocks;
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
const READS_PER_QUERY: usize = 32;
/// The same for all queries together. Each takes one of the runtime's blocking threads, which others need too.
static READS: Semaphore = Semaphore::const_new(128);

thread_local! {
    /// The blocks of the query that this thread is running, if that will be retried.
    static HELD: RefCell<Option<HeldBlocks>> = const { RefCell::new(None) };
    static ON_MISS: Cell<OnMiss> = const { Cell::new(OnMiss::Wait) };
}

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

    /// What this thread does now, with its query's blocks if it unwinds.
    pub(crate) fn current() -> (OnMiss, Option<HeldBlocks>) {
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
        let shares = self.0.chunks(self.0.len().div_ceil(READS_PER_QUERY)).map(<[Fetch]>::to_vec);
        let reads: Vec<_> = shares.map(fetch_in_turn).collect();
        join_all(reads).await;
    }
}

async fn fetch_in_turn(fetches: Vec<Fetch>) {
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

/// Runs some work with a query's blocks.
fn attempt<T>(held: &HeldBlocks, work: impl FnOnce() -> T) -> Result<T, Miss> {
    struct Restore(Option<HeldBlocks>);
    impl Drop for Restore {
        fn drop(&mut self) {
            HELD.set(self.0.take());
        }
    }
    let _outer = Restore(HELD.replace(Some(held.clone())));
    Miss::catch(work)
}

/// Runs a query until it finds all its records in memory. A long one retries each of its steps, so that it does not begin anew.
pub async fn retry<F: Future>(mut query: impl FnMut() -> F) -> F::Output {
    let held = HeldBlocks::default();
    loop {
        let result = {
            let mut running = pin!(async { query().await });
            poll_fn(|context| match attempt(&held, || running.as_mut().poll(context)) {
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
pub fn retry_blocking<T>(mut query: impl FnMut() -> T) -> T {
    let held = HeldBlocks::default();
    loop {
        match attempt(&held, &mut query) {
            Ok(answer) => return answer,
            Err(Miss(fetches)) => _ = read_in_parallel(&fetches, |fetch| fetch()),
        }
    }
}

/// Maps independent items. It goes on after the miss of one, so that the reads of several overlap.
pub fn overlap<I: IntoIterator, T>(items: I, mut read: impl FnMut(I::Item) -> T) -> Vec<T> {
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for item in items {
        match Miss::catch(|| read(item)) {
            Ok(value) => found.push(value),
            Err(Miss(fetches)) => missing.extend(fetches),
        }
        if missing.len() >= READS_PER_QUERY {
            break;
        }
    }
    if missing.is_empty() { found } else { Miss(missing).unwind() }
}
