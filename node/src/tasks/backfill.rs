//! Fills the gaps of the journal with the records of other nodes, within this node's retention limit.
//!
//! The newest gap comes first. The gaps are found in the journal itself, so the work resumes after a restart.
//! A gap that no node can fill is tried again with a backoff, because a node that has it may come back.

mod sources;

use super::heads::TreeHeadTask;
use crate::notary::Notary;
use crate::peers::Peers;
use crate::raft::Consensus;
use crate::raft::transport::ConnectionPool;
use host::fault::Fault;
use proto::{Text, text};
use sources::Sources;
use state::{BackfillGap, Gap, State};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The interval at which gaps are looked for, and the first backoff.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(300);
/// The stored bytes that are asked for at once.
const PAGE_BYTES: u64 = 256 << 10;
/// The highest rate, in bytes a second. It leaves most of a link between provinces to the log.
const MAX_BYTES_PER_SECOND: f64 = 4e6;
/// After a page, the task rests this many times as long as the page took. So it yields to a busy disk, link
/// or processor.
const REST_FACTOR: u32 = 2;
/// Backfill leaves this much of the disk free, or a tenth of a smaller disk.
const MIN_FREE_DISK_BYTES: u64 = 16 << 30;
/// The number of entries in the first window, if the journal has a size limit.
const FIRST_WINDOW_ENTRIES: u64 = 16;
/// The maximum factor by which a window's number of entries grows.
const MAX_WINDOW_GROWTH: u64 = 16;

/// The task that fills the gaps.
pub(crate) struct Backfill {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub notary: Arc<Notary>,
    pub heads: Arc<TreeHeadTask>,
    /// The bytes that other nodes have sent since the start.
    pub received_bytes: AtomicU64,
}

impl Backfill {
    /// Runs until a write fails, which stops the node.
    pub async fn run(self: Arc<Self>) {
        let fault = GapFiller { task: &self, window: Window::FIRST }.run().await;
        self.state.poison(fault);
    }

    /// The newest gap that this node still wants to fill, for its status. A restored ledger is not expected
    /// to have the entries before its backup.
    pub fn describe(&self) -> Option<Text> {
        let Gap { first, last } = self.state.journal_gaps_to_backfill().first()?.gap;
        self.notary.leaf_position(last)?;
        Some(text!(
            "its journal lacks entries {first} to {last}, and asks the other nodes for them",
            first,
            last
        ))
    }
}

struct GapFiller<'a> {
    task: &'a Backfill,
    /// The last range that was filled.
    window: Window,
}

/// The size of a range of entries. A size-limited journal fills a gap from its end, and sizes each window by
/// the previous one, since missing entries have unknown sizes.
#[derive(Clone, Copy)]
struct Window {
    entries: u64,
    bytes: u64,
}

impl Window {
    const FIRST: Window = Window { entries: FIRST_WINDOW_ENTRIES / MAX_WINDOW_GROWTH, bytes: 0 };

    /// The last entries of a gap that are likely to fit on disk.
    fn next(self, BackfillGap { gap, room }: BackfillGap) -> Gap {
        let Some(room) = room else { return gap };
        let fitting = room / (self.bytes / self.entries).max(1);
        let entries = fitting.clamp(1, self.entries.saturating_mul(MAX_WINDOW_GROWTH));
        Gap { first: gap.first.max((gap.last + 1).saturating_sub(entries)), ..gap }
    }
}

impl GapFiller<'_> {
    async fn run(mut self) -> Fault {
        let mut backoff = POLL_INTERVAL;
        let mut next_attempt = Instant::now();
        let mut unfilled = Vec::new();
        loop {
            sleep(POLL_INTERVAL).await;
            let gaps = self.wanted_ranges();
            if gaps != unfilled {
                backoff = POLL_INTERVAL;
            } else if gaps.is_empty() || Instant::now() < next_attempt {
                continue;
            }
            if let Err(fault) = self.fill_gaps().await {
                return fault;
            }
            unfilled = self.wanted_ranges();
            next_attempt = Instant::now() + backoff;
            backoff = MAX_BACKOFF.min(backoff * 2);
        }
    }

    fn wanted_ranges(&self) -> Vec<Gap> {
        self.task.state.journal_gaps_to_backfill().iter().map(|wanted| wanted.gap).collect()
    }

    /// Fills the gaps until no node can help with any of them.
    async fn fill_gaps(&mut self) -> Result<(), Fault> {
        let mut sources = Sources::find(self.task).await;
        let mut before = u64::MAX;
        while has_free_space(&self.task.state) {
            let gaps = self.task.state.journal_gaps_to_backfill();
            let Some(wanted) = gaps.into_iter().find(|wanted| wanted.gap.last < before) else { break };
            let range = self.window.next(wanted);
            match sources.first_available_index(range).await? {
                Some(first) if self.write_gap_file(&mut sources, Gap { first, ..range }).await? => {}
                _ => before = wanted.gap.first,
            }
        }
        Ok(())
    }

    /// Writes one file with the first entries of a range. Returns false if no node has sent any.
    async fn write_gap_file(&mut self, sources: &mut Sources<'_>, range: Gap) -> Result<bool, Fault> {
        let state = self.task.state.clone();
        let mut writer = host::blocking(move || state.begin_backfill(range.first)).await??;
        let mut bytes = 0;
        loop {
            let started = Instant::now();
            let rest = Gap { first: writer.next_index(), ..range };
            let Some(records) = sources.fetch(rest, writer.room().clamp(1, PAGE_BYTES)).await? else { break };
            let page_bytes = records.stored_bytes();
            writer = host::blocking(move || writer.append(&records).map(|()| writer)).await??;
            bytes += page_bytes;
            self.task.received_bytes.fetch_add(page_bytes, Ordering::Relaxed);
            sleep(rest_after(page_bytes, started.elapsed())).await;
            if writer.room() == 0 || writer.next_index() > range.last {
                break;
            }
        }

        let next = writer.next_index();
        host::blocking(move || writer.finish()).await??;
        if next == range.first {
            return Ok(false);
        }
        tracing::info!(first = range.first, last = next - 1, bytes, "the journal is backfilled");
        self.window = Window { entries: next - range.first, bytes };
        Ok(true)
    }
}

/// The pause after a page of this size that took this long.
fn rest_after(bytes: u64, took: Duration) -> Duration {
    Duration::from_secs_f64(bytes as f64 / MAX_BYTES_PER_SECOND).max(took * REST_FACTOR)
}

/// False if more history would endanger the node, which stops when its disk is full.
fn has_free_space(state: &State) -> bool {
    let is_short = |disk: rustix::fs::StatVfs| {
        disk.f_bavail < (MIN_FREE_DISK_BYTES / disk.f_frsize.max(1)).min(disk.f_blocks / 10)
    };
    host::is_simulated() || !rustix::fs::statvfs(state.dir()).is_ok_and(is_short)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_is_the_end_of_a_gap_that_fits_into_the_limit() {
        let gap = Gap { first: 10, last: 10_000 };
        let first = |window: Window, room| window.next(BackfillGap { gap, room }).first;
        assert_eq!(first(Window::FIRST, None), 10);
        assert_eq!(first(Window::FIRST, Some(1 << 30)), 10_001 - FIRST_WINDOW_ENTRIES);
        let measured = Window { entries: 1_000, bytes: 200_000 };
        assert_eq!(first(measured, Some(20_000)), 9_901);
        assert_eq!(first(measured, Some(1)), 10_000);
        assert_eq!(first(measured, Some(1 << 30)), 10);
    }

    #[test]
    fn the_pace_yields_to_a_busy_machine() {
        assert_eq!(rest_after(4_000_000, Duration::from_millis(1)), Duration::from_secs(1));
        assert_eq!(rest_after(4_000, Duration::from_secs(1)), Duration::from_secs(2));
    }
}
