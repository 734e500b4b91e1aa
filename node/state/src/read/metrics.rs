//! Metrics that show whether the disk or the ledger's lock slows a node down.

use crate::Steps;
use crate::miss::OnMiss;
use crate::store::block_id::BlockKind;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use std::time::Instant;

/// The read metrics of a state. All clones share the same counters.
#[derive(Clone, Debug)]
pub struct ReadMetrics {
    /// The reads from disk, by the kind of block.
    pub misses: Family<[(&'static str, &'static str); 1], Counter>,
    /// The disk reads during which the ledger was locked.
    pub locked_reads: Counter,
    /// The times to read and verify a block.
    pub read_times: Histogram,
    /// The times that queries, dry runs and entries have waited for the ledger's lock.
    pub lock_waits: Histogram,
    /// Called before each disk read. Tests use it to delay a read.
    pub before_read: Steps,
    begun: Counter,
    ended: Counter,
}

impl Default for ReadMetrics {
    fn default() -> ReadMetrics {
        let histogram = || Histogram::new(exponential_buckets(0.000_062_5, 2.0, 16));
        ReadMetrics {
            misses: Family::default(),
            locked_reads: Counter::default(),
            read_times: histogram(),
            lock_waits: histogram(),
            before_read: Steps::default(),
            begun: Counter::default(),
            ended: Counter::default(),
        }
    }
}

impl ReadMetrics {
    /// The number of finished reads, including failed ones.
    pub fn ended(&self) -> u64 {
        self.ended.get()
    }

    /// True while a read waits for the disk.
    pub fn is_reading(&self) -> bool {
        self.ended() < self.begun.get()
    }

    /// Runs a disk read, and records its metrics.
    pub(crate) fn time_read<T>(&self, kind: BlockKind, on_miss: OnMiss, read: impl FnOnce() -> T) -> T {
        let kind = match kind {
            BlockKind::Keys => "keys",
            BlockKind::Page => "pages",
            BlockKind::Record | BlockKind::Chunk => "records",
        };
        self.misses.get_or_create(&[("kind", kind)]).inc();
        if on_miss == OnMiss::Stall {
            self.locked_reads.inc();
        }
        let started = Instant::now();
        self.begun.inc();
        self.before_read.at(kind);
        let result = read();
        self.ended.inc();
        self.read_times.observe(started.elapsed().as_secs_f64());
        result
    }

    /// Takes the ledger's lock, and notes the wait.
    pub(crate) fn time_lock<G>(&self, lock: impl FnOnce() -> G) -> G {
        let started = Instant::now();
        let guard = lock();
        self.lock_waits.observe(started.elapsed().as_secs_f64());
        guard
    }
}
