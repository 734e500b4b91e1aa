//! Accounts for the responses that a connection has not written yet.
//!
//! HTTP/1.1 and HTTP/2 keep the frames of a response until the client reads them, also after the call has
//! ended. So each frame carries a permit for its bytes, which returns when the frame is dropped. A frame
//! exists before it is counted, and so is never refused. It makes the budget refuse the next long answer
//! instead.
//!
//! Only closing a connection frees its frames. That happens if one of them stays unread for
//! [`UNREAD_TIMEOUT`], or if the client's group has overdrawn its share.

use super::{Budget, Origin, Permit};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

/// The time after which a connection with an unread frame is closed. A long answer ends earlier, with an
/// error that its client can still read.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(300);
/// A response of up to this size is never refused, and a connection may always have this much unread.
pub(super) const SMALL_BYTES: usize = 32 << 10;

/// True for the paths at which clients send transactions, with gRPC or with JSON.
pub(super) fn is_submission(path: &str) -> bool {
    ["/gongji.v1.Ledger/Submit", "/v1/transactions", "/v2/transactions"]
        .iter()
        .any(|start| path.starts_with(start))
}

/// The budgets to which unread responses are charged, in bytes.
#[derive(Clone, Debug)]
pub(crate) struct ResponseBudgets {
    /// For the results of transactions. This budget is separate, so that stalled readers cannot block
    /// payments.
    pub(super) results: Budget,
    /// For all other responses.
    pub(super) answers: Budget,
}

impl ResponseBudgets {
    /// The budget for the response to a request with this path.
    pub(super) fn of(&self, path: &str) -> &Budget {
        if is_submission(path) { &self.results } else { &self.answers }
    }
}

/// The unread frames of one connection.
#[derive(Default)]
pub(super) struct UnreadFrames {
    queue: Mutex<Queue>,
    overdrawn: Notify,
}

#[derive(Default)]
struct Queue {
    /// The number of frames so far.
    count: u64,
    bytes: usize,
    /// The time since which each unread frame waits, by its number.
    since: BTreeMap<u64, Instant>,
}

/// A frame that counts as unread until it is dropped.
struct UnreadFrame {
    bytes: Bytes,
    number: u64,
    frames: Arc<UnreadFrames>,
    _permit: Permit,
}

impl AsRef<[u8]> for UnreadFrame {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for UnreadFrame {
    fn drop(&mut self) {
        let mut queue = self.frames.queue.lock();
        queue.bytes -= self.bytes.len();
        queue.since.remove(&self.number);
    }
}

impl UnreadFrames {
    /// Returns the same bytes, which are charged to the budget until they are dropped.
    pub(super) fn track(self: &Arc<Self>, budget: &Budget, origin: Origin, bytes: Bytes) -> Bytes {
        let mut queue = self.queue.lock();
        queue.count += 1;
        queue.bytes += bytes.len();
        let number = queue.count;
        queue.since.insert(number, Instant::now());
        let is_small = queue.bytes <= SMALL_BYTES;
        drop(queue);
        if !is_small && budget.is_overdrawn(origin) {
            self.overdrawn.notify_one();
        }
        let permit = budget.charge(origin, bytes.len());
        Bytes::from_owner(UnreadFrame { bytes, number, frames: self.clone(), _permit: permit })
    }

    /// Returns when the connection must be closed.
    pub(super) async fn until_stalled(&self) {
        loop {
            let now = Instant::now();
            let oldest = self.queue.lock().since.values().next().copied();
            let deadline = oldest.unwrap_or(now) + UNREAD_TIMEOUT;
            if deadline <= now {
                return;
            }
            tokio::select! {
                () = sleep_until(deadline) => {}
                () = self.overdrawn.notified() => return,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use tokio::time::timeout;

    fn origin(connection: u64) -> Origin {
        Origin::new([192, 0, 2, 1].into(), connection)
    }

    #[tokio::test(start_paused = true)]
    async fn a_frame_counts_until_it_is_written_and_closes_its_connection_if_it_never_is() {
        let budget = Budget::new(1 << 20);
        let frames = Arc::new(UnreadFrames::default());
        let frame = frames.track(&budget, origin(1), Bytes::from_static(b"written"));
        assert_eq!((&frame[..], budget.used()), (&b"written"[..], 7));
        drop(frame);
        assert_eq!(budget.used(), 0);
        assert!(timeout(3 * UNREAD_TIMEOUT, frames.until_stalled()).await.is_err(), "it is only idle");

        let started = Instant::now();
        let _unread = frames.track(&budget, origin(1), Bytes::from_static(b"unread"));
        frames.until_stalled().await;
        assert_eq!(started.elapsed(), UNREAD_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn an_overdrawn_budget_closes_only_connections_with_much_unread() {
        let budget = Budget::new(1 << 20);
        let is_closed_by = |connection, bytes| {
            let frames = Arc::new(UnreadFrames::default());
            let _frame = frames.track(&budget, origin(connection), vec![0; bytes].into());
            frames.until_stalled().now_or_never().is_some()
        };
        assert!(!is_closed_by(1, 2 * SMALL_BYTES));
        let _unread = budget.charge(origin(2), 900 << 10);
        assert!(!is_closed_by(3, SMALL_BYTES));
        assert!(is_closed_by(4, 2 * SMALL_BYTES));
    }
}
