//! Fits messages to the speed of the line to another node.
//!
//! A line of 1 Mbit/s needs eight seconds for a megabyte. If so much were sent at once, no answer would come in time, and
//! heartbeats would wait behind it. So each node limits the bytes that are on their way to another one to what
//! the line has lately answered within [`TARGET_LATENCY`].

use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The time within which messages should be answered.
const TARGET_LATENCY: Duration = Duration::from_millis(500);
/// The longest time for the answer to messages that fit into the window.
const ACK_TIMEOUT: Duration = Duration::from_secs(5);
/// The limits of the window, in bytes, and its first size.
const SIZES: (usize, usize, usize) = (8 << 10, 8 << 20, 256 << 10);

/// The error if a message has no answer in time.
#[derive(Debug, thiserror::Error)]
#[error("no answer to log entries in time")]
pub(super) struct AckTimeout;

/// The messages on their way to another node.
#[derive(Debug)]
pub(super) struct SendWindow(watch::Sender<WindowState>);

#[derive(Debug)]
struct WindowState {
    /// The most bytes on their way.
    size: usize,
    /// For each message without an answer: its bytes, all bytes that were on their way with it, and when it was sent.
    in_flight: VecDeque<(usize, usize, Instant)>,
    /// The time of the last answer.
    last_ack: Option<Instant>,
}

impl WindowState {
    fn bytes_in_flight(&self) -> usize {
        self.in_flight.iter().map(|(bytes, ..)| bytes).sum()
    }

    fn has_capacity(&self, bytes: usize) -> bool {
        self.in_flight.is_empty() || self.bytes_in_flight() + bytes <= self.size
    }

    /// The time by which the next answer must be there. None if no message waits for one.
    fn deadline(&self) -> Option<Instant> {
        let (_, all, at) = self.in_flight.front()?;
        let since = self.last_ack.map_or(*at, |answered| answered.max(*at));
        // A single log entry can be larger than the window.
        Some(since + ACK_TIMEOUT * (all.div_ceil(self.size) as u32))
    }
}

impl Default for SendWindow {
    fn default() -> SendWindow {
        SendWindow(watch::Sender::new(WindowState {
            size: SIZES.2,
            in_flight: VecDeque::new(),
            last_ack: None,
        }))
    }
}

impl SendWindow {
    /// The most bytes that should be sent in one message.
    pub fn max_message_bytes(&self) -> usize {
        self.0.borrow().size / 2
    }

    /// Begins a new stream. Nothing is on its way there.
    pub fn reset(&self) {
        self.0.send_modify(|state| state.in_flight.clear());
    }

    /// Waits until there is room for a message, and counts it as sent. One message may always be on its way.
    pub async fn reserve(&self, bytes: usize) {
        let mut changes = self.0.subscribe();
        while !changes.borrow_and_update().has_capacity(bytes) {
            // The sender is in `self`, so the channel stays open.
            changes.changed().await.ok();
        }
        self.0.send_modify(|state| {
            let all = state.bytes_in_flight() + bytes;
            state.in_flight.push_back((bytes, all, Instant::now()));
        });
    }

    /// Counts the oldest message as answered, and fits the window to the time that it took.
    pub fn acknowledge(&self) {
        self.0.send_modify(|state| {
            let Some((_, all, at)) = state.in_flight.pop_front() else { return };
            state.last_ack = Some(Instant::now());
            let part = TARGET_LATENCY.as_secs_f64() / at.elapsed().as_secs_f64().max(1e-6);
            let fitting = (all as f64 * part) as usize;
            state.size = match part < 1.0 {
                true => fitting.min(state.size).max(SIZES.0),
                // Few bytes say little about a fast line.
                false => fitting.clamp(state.size, (state.size * 2).min(SIZES.1)),
            };
        });
    }

    /// Returns when an answer is too late, and makes the window smaller. Without a message, silence is normal.
    pub async fn ack_timeout(&self) -> AckTimeout {
        loop {
            let deadline = self.0.borrow().deadline();
            if deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                break;
            }
            tokio::time::sleep_until(deadline.unwrap_or_else(|| Instant::now() + ACK_TIMEOUT)).await;
        }
        self.0.send_modify(|state| state.size = (state.size / 4).max(SIZES.0));
        AckTimeout
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends this many bytes in messages over a line, which passes on so many bytes a second. Returns the longest
    /// time for an answer, once the window had its time to fit.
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
                    window.acknowledge();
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
    async fn a_message_that_is_never_answered_gets_more_time_with_each_attempt() {
        let window = SendWindow::default();
        let attempt = async || {
            window.reset();
            window.reserve(4 << 20).await;
            let started = Instant::now();
            window.ack_timeout().await;
            started.elapsed()
        };
        let first = attempt().await;
        assert!(attempt().await >= first * 3);
        window.reset();
        let silence = tokio::time::timeout(ACK_TIMEOUT * 100, window.ack_timeout()).await;
        assert!(silence.is_err(), "nothing is on its way");
    }
}
