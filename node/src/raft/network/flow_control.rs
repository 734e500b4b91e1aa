//! Flow control for log replication: a send window that adapts to the bandwidth of the link to a follower.
//!
//! A link of 1 Mbit/s needs eight seconds for a megabyte. If so much were sent at once, no acknowledgement
//! would come in time, and heartbeats would wait behind it. The leader therefore limits the bytes in flight
//! to what the link has lately acknowledged within [`TARGET_LATENCY`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The time within which messages should be acknowledged.
const TARGET_LATENCY: Duration = Duration::from_millis(500);
/// The timeout for the acknowledgement of messages that fit into the window.
const ACK_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest wait of an entry for a follower's disk, in sync times: the sync before its own, a pause, and
/// its own.
const SYNCS_PER_ACK: f64 = 2.2;
const INITIAL_WINDOW_BYTES: usize = 256 << 10;
const MIN_WINDOW_BYTES: usize = 8 << 10;
const MAX_WINDOW_BYTES: usize = 8 << 20;
/// The lower bound of a measured latency, which avoids a division by zero.
const MIN_LATENCY_SECONDS: f64 = 1e-6;

/// The error if a message is not acknowledged in time.
#[derive(Debug, thiserror::Error)]
#[error("no answer to log entries in time")]
pub(super) struct AckTimeout;

/// The messages in flight to one follower, and the limit on their bytes.
#[derive(Debug)]
pub(super) struct SendWindow(watch::Sender<WindowState>);

#[derive(Debug)]
struct WindowState {
    /// The maximum number of bytes in flight.
    size: usize,
    /// The unacknowledged messages, the oldest first.
    in_flight: VecDeque<SentMessage>,
    last_ack: Option<Instant>,
}

#[derive(Debug)]
struct SentMessage {
    bytes: usize,
    /// All bytes that were in flight once it was sent, including its own.
    bytes_in_flight: usize,
    sent_at: Instant,
}

impl WindowState {
    fn bytes_in_flight(&self) -> usize {
        self.in_flight.iter().map(|message| message.bytes).sum()
    }

    fn has_capacity(&self, bytes: usize) -> bool {
        self.in_flight.is_empty() || self.bytes_in_flight() + bytes <= self.size
    }

    /// The deadline for the next acknowledgement. None if no message is in flight.
    fn deadline(&self) -> Option<Instant> {
        let oldest = self.in_flight.front()?;
        let since = self.last_ack.map_or(oldest.sent_at, |last_ack| last_ack.max(oldest.sent_at));
        // A single log entry can be larger than the window, and gets one timeout for each window that it
        // fills.
        let windows = oldest.bytes_in_flight.div_ceil(self.size) as u32;
        Some(since + ACK_TIMEOUT * windows)
    }
}

impl Default for SendWindow {
    fn default() -> SendWindow {
        let state = WindowState { size: INITIAL_WINDOW_BYTES, in_flight: VecDeque::new(), last_ack: None };
        SendWindow(watch::Sender::new(state))
    }
}

impl SendWindow {
    /// The maximum number of bytes that should be sent in one message.
    pub fn max_message_bytes(&self) -> usize {
        self.0.borrow().size / 2
    }

    /// Forgets the messages in flight, for a new stream. The size of the window stays.
    pub fn reset(&self) {
        self.0.send_modify(|state| state.in_flight.clear());
    }

    /// Waits until the window has capacity for a message, and counts it as sent. One message may always be in
    /// flight.
    pub async fn reserve(&self, bytes: usize) {
        let mut changes = self.0.subscribe();
        while !changes.borrow_and_update().has_capacity(bytes) {
            // The sender is in `self`, so the channel stays open.
            changes.changed().await.ok();
        }
        self.0.send_modify(|state| {
            let bytes_in_flight = state.bytes_in_flight() + bytes;
            state.in_flight.push_back(SentMessage { bytes, bytes_in_flight, sent_at: Instant::now() });
        });
    }

    /// Counts the end of a stream as a message in flight, which times out unless the follower ends the
    /// stream, too.
    pub async fn reserve_stream_end(self: Arc<Self>) {
        self.reserve(1).await;
    }

    /// Counts the oldest message as acknowledged, and adapts the window to its latency. The wait for the
    /// follower's disk, whose syncs take `sync_time`, says nothing about the link, and does not count.
    pub fn acknowledge(&self, sync_time: Duration) {
        self.0.send_modify(|state| {
            let Some(message) = state.in_flight.pop_front() else { return };
            state.last_ack = Some(Instant::now());

            let latency = message.sent_at.elapsed().saturating_sub(sync_time.mul_f64(SYNCS_PER_ACK));
            let latency = latency.as_secs_f64().max(MIN_LATENCY_SECONDS);
            let scale = TARGET_LATENCY.as_secs_f64() / latency;
            let estimate = (message.bytes_in_flight as f64 * scale) as usize;
            state.size = if scale < 1.0 {
                estimate.min(state.size).max(MIN_WINDOW_BYTES)
            } else {
                // A few bytes say little about a fast link, so a timely acknowledgement never shrinks the
                // window.
                estimate.clamp(state.size, (state.size * 2).min(MAX_WINDOW_BYTES))
            };
        });
    }

    /// Returns when an acknowledgement is overdue, and shrinks the window. It never returns while nothing is
    /// in flight.
    pub async fn wait_for_ack_timeout(&self) -> AckTimeout {
        loop {
            let deadline = self.0.borrow().deadline();
            if deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                break;
            }
            tokio::time::sleep_until(deadline.unwrap_or_else(|| Instant::now() + ACK_TIMEOUT)).await;
        }
        self.0.send_modify(|state| state.size = (state.size / 4).max(MIN_WINDOW_BYTES));
        AckTimeout
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends this many bytes over a link that carries `rate` bytes a second. Returns the longest latency in
    /// the second half, when the window has adapted.
    async fn slowest_ack(rate: f64, mut remaining: usize) -> Duration {
        let window = SendWindow::default();
        let mut slowest = Duration::ZERO;
        let mut free = Instant::now();
        let total = remaining;
        let mut due = VecDeque::new();
        while remaining > 0 {
            let bytes = window.max_message_bytes().min(remaining);
            let started = Instant::now();
            tokio::select! {
                biased;
                () = window.reserve(bytes) => {
                    free = free.max(started) + Duration::from_secs_f64(bytes as f64 / rate);
                    due.push_back((started, free));
                    remaining -= bytes;
                }
                () = tokio::time::sleep_until(due.front().map_or(started, |(_, at)| *at)) => {
                    let (at, _) = due.pop_front().expect("it was sent");
                    let late = window.0.borrow().deadline().is_none_or(|due| due < Instant::now());
                    assert!(!late, "the stream would end");
                    window.acknowledge(Duration::ZERO);
                    if remaining < total / 2 {
                        slowest = slowest.max(at.elapsed());
                    }
                }
            }
        }
        slowest
    }

    #[tokio::test(start_paused = true)]
    async fn a_link_of_any_speed_acknowledges_in_time() {
        for rate in [60e3, 125e3, 1e6, 100e6] {
            let slowest = slowest_ack(rate, (rate * 60.0) as usize).await;
            assert!(slowest <= TARGET_LATENCY * 2, "{rate} bytes a second: {slowest:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_disk_does_not_shrink_the_window() {
        let window = SendWindow::default();
        let sync_time = Duration::from_secs(2);
        window.reserve(100).await;
        tokio::time::advance(sync_time * 2).await;
        window.acknowledge(sync_time);
        assert!(window.0.borrow().size >= INITIAL_WINDOW_BYTES);
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_that_is_never_answered_gets_more_time_with_each_attempt() {
        let window = SendWindow::default();
        let attempt = async || {
            window.reset();
            window.reserve(4 << 20).await;
            let started = Instant::now();
            window.wait_for_ack_timeout().await;
            started.elapsed()
        };
        let first = attempt().await;
        assert!(attempt().await >= first * 3);
        window.reset();
        let silence = tokio::time::timeout(ACK_TIMEOUT * 100, window.wait_for_ack_timeout()).await;
        assert!(silence.is_err(), "nothing is on its way");
    }
}
