//! Fits messages to the speed of the line to another node.
//!
//! A line of 1 Mbit/s needs eight seconds for a megabyte. If so much were sent at once, no answer would come in time, and
//! heartbeats would wait behind it. So each node limits the bytes that are on their way to another one to what
//! the line has lately answered within [`ANSWER_TIME`].

use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The time within which messages should be answered.
const ANSWER_TIME: Duration = Duration::from_millis(500);
/// The longest time for the answer to messages that fit into the window.
const PATIENCE: Duration = Duration::from_secs(5);
/// The limits of the window, in bytes, and its first size.
const SIZES: (usize, usize, usize) = (8 << 10, 8 << 20, 256 << 10);

/// The error if a message has no answer in time.
#[derive(Debug, thiserror::Error)]
#[error("no answer to log entries in time")]
pub(super) struct NoAnswer;

/// The messages on their way to another node.
#[derive(Debug)]
pub(super) struct Window(watch::Sender<Sent>);

#[derive(Debug)]
struct Sent {
    /// The most bytes on their way.
    size: usize,
    /// For each message without an answer: its bytes, all bytes that were on their way with it, and when it was sent.
    messages: VecDeque<(usize, usize, Instant)>,
    /// The time of the last answer.
    answered_at: Option<Instant>,
}

impl Sent {
    fn bytes(&self) -> usize {
        self.messages.iter().map(|(bytes, ..)| bytes).sum()
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.messages.is_empty() || self.bytes() + bytes <= self.size
    }

    /// The time by which the next answer must be there. None if no message waits for one.
    fn due(&self) -> Option<Instant> {
        let (_, all, at) = self.messages.front()?;
        let since = self.answered_at.map_or(*at, |answered| answered.max(*at));
        // A single log entry can be larger than the window.
        Some(since + PATIENCE * (all.div_ceil(self.size) as u32))
    }
}

impl Default for Window {
    fn default() -> Window {
        Window(watch::Sender::new(Sent { size: SIZES.2, messages: VecDeque::new(), answered_at: None }))
    }
}

impl Window {
    /// The most bytes that should be sent in one message.
    pub fn message_bytes(&self) -> usize {
        self.0.borrow().size / 2
    }

    /// Begins a new stream. Nothing is on its way there.
    pub fn begin(&self) {
        self.0.send_modify(|sent| sent.messages.clear());
    }

    /// Waits until there is room for a message, and counts it as sent. One message may always be on its way.
    pub async fn send(&self, bytes: usize) {
        let mut changes = self.0.subscribe();
        while !changes.borrow_and_update().has_room(bytes) {
            // The sender is in `self`, so the channel stays open.
            changes.changed().await.ok();
        }
        self.0.send_modify(|sent| {
            let all = sent.bytes() + bytes;
            sent.messages.push_back((bytes, all, Instant::now()));
        });
    }

    /// Counts the oldest message as answered, and fits the window to the time that it took.
    pub fn answered(&self) {
        self.0.send_modify(|sent| {
            let Some((_, all, at)) = sent.messages.pop_front() else { return };
            sent.answered_at = Some(Instant::now());
            let part = ANSWER_TIME.as_secs_f64() / at.elapsed().as_secs_f64().max(1e-6);
            let fitting = (all as f64 * part) as usize;
            sent.size = match part < 1.0 {
                true => fitting.min(sent.size).max(SIZES.0),
                // Few bytes say little about a fast line.
                false => fitting.clamp(sent.size, (sent.size * 2).min(SIZES.1)),
            };
        });
    }

    /// Returns when an answer is too late, and makes the window smaller. Without a message, silence is normal.
    pub async fn too_late(&self) -> NoAnswer {
        loop {
            let due = self.0.borrow().due();
            if due.is_some_and(|due| due <= Instant::now()) {
                break;
            }
            tokio::time::sleep_until(due.unwrap_or_else(|| Instant::now() + PATIENCE)).await;
        }
        self.0.send_modify(|sent| sent.size = (sent.size / 4).max(SIZES.0));
        NoAnswer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends this many bytes in messages over a line, which passes on so many bytes a second. Returns the longest
    /// time for an answer, once the window had its time to fit.
    async fn slowest_answer(rate: f64, mut left: usize) -> Duration {
        let window = Window::default();
        let mut slowest = Duration::ZERO;
        let mut free = Instant::now();
        let whole = left;
        let mut due = VecDeque::new();
        while left > 0 {
            let bytes = window.message_bytes().min(left);
            let begun = Instant::now();
            tokio::select! {
                biased;
                () = window.send(bytes) => {
                    free = free.max(begun) + Duration::from_secs_f64(bytes as f64 / rate);
                    due.push_back((begun, free));
                    left -= bytes;
                }
                () = tokio::time::sleep_until(due.front().map_or(begun, |(_, at)| *at)) => {
                    let (at, _) = due.pop_front().expect("it was sent");
                    let late = window.0.borrow().due().is_none_or(|due| due < Instant::now());
                    assert!(!late, "the stream would end");
                    window.answered();
                    if left < whole / 2 {
                        slowest = slowest.max(at.elapsed());
                    }
                }
            }
        }
        slowest
    }

    #[tokio::test(start_paused = true)]
    async fn a_line_of_any_speed_answers_in_time() {
        for rate in [60e3, 125e3, 1e6, 100e6] {
            let slowest = slowest_answer(rate, (rate * 60.0) as usize).await;
            assert!(slowest <= ANSWER_TIME * 2, "{rate} bytes a second: {slowest:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_that_is_never_answered_gets_more_time_with_each_attempt() {
        let window = Window::default();
        let attempt = async || {
            window.begin();
            window.send(4 << 20).await;
            let begun = Instant::now();
            window.too_late().await;
            begun.elapsed()
        };
        let first = attempt().await;
        assert!(attempt().await >= first * 3);
        window.begin();
        let silence = tokio::time::timeout(PATIENCE * 100, window.too_late()).await;
        assert!(silence.is_err(), "nothing is on its way");
    }
}
