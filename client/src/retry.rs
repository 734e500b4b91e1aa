//! Repeats a call until it succeeds or its deadline passes. Each attempt goes to the next node,
//! after pauses that grow. A node with too much work names the pause itself.

use crate::connect::Client;
use crate::connector::Moment;
use crate::error::{Error, classify};
use crate::unary::unary;
use proto::status;
use proto::v1::Reason;
use std::future::Future;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::Status;
use tonic::transport::Channel;

/// The first pause after a failure.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The time without a byte from a node after which it is asked for a sign of life, and the time that it has for one.
const SILENCE: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(1));

/// Growing pauses. Each one is shortened by up to half at random, so that clients do not all come
/// back at the same time.
#[derive(Debug)]
pub(crate) struct Backoff {
    next: Duration,
}

impl Backoff {
    pub(crate) const fn new() -> Backoff {
        Backoff { next: PAUSE_MIN }
    }

    /// Returns the next pause.
    pub(crate) fn pause(&mut self) -> Duration {
        let whole = self.next;
        self.next = (whole * 2).min(PAUSE_MAX);
        whole / 2 + part_of(whole / 2)
    }

    /// Returns the next pause, which is at least the one that a node has asked for.
    pub(crate) fn pause_for(&mut self, asked: Option<Duration>) -> Duration {
        self.pause().max(asked.map_or(Duration::ZERO, |asked| asked + part_of(asked / 2)))
    }

    /// Starts again with the shortest pause, after a success.
    pub(crate) fn reset(&mut self) {
        self.next = PAUSE_MIN;
    }
}

/// A random part of a time. The standard library's random seed for hash maps is good enough here.
fn part_of(whole: Duration) -> Duration {
    let random = RandomState::new().build_hasher().finish();
    whole.mul_f64((random >> 11) as f64 / (1_u64 << 53) as f64)
}

/// The failure of all attempts.
pub(crate) struct RetryError {
    /// The status of the last attempt.
    pub status: Status,
    /// True if another attempt would get the same status. False if the deadline passed.
    pub settled: bool,
    /// True if an attempt may have reached a server that began to work on it.
    pub reached: bool,
}

impl RetryError {
    /// The error of a query.
    pub(crate) fn into_error(self) -> Error {
        if self.settled { Error::of(&self.status) } else { Error::NoAnswer { cause: describe(&self.status) } }
    }
}

/// A status in one line.
pub(crate) fn describe(status: &Status) -> String {
    format!("{:?}: {}", status.code(), status.message())
}

impl Client {
    /// Returns when a node has shown no sign of life, as a frozen or cut-off one does. A node that only waits for a new
    /// leader or for its turn answers other calls meanwhile.
    ///
    /// `silences` is the number of nodes that the caller has left for this reason. Each doubles the patience, because
    /// the client's own line may be the slow one.
    pub(crate) async fn silence(&self, channel: Channel, node: Moment, silences: u32) -> Status {
        let heard = node.heard();
        sleep(SILENCE.0).await;
        self.silence_since(heard, channel, &node, silences).await
    }

    /// Like [`silence`](Self::silence), but without the first wait. `heard` is the node's count from before that wait.
    async fn silence_since(
        &self,
        mut heard: usize,
        channel: Channel,
        node: &Moment,
        silences: u32,
    ) -> Status {
        if self.settings.is_bulk || self.endpoints.len() == 1 {
            return std::future::pending().await;
        }
        let patience = SILENCE.1 * (1 << silences.min(3));
        loop {
            if node.heard() == heard {
                let asked =
                    unary::<(), ()>(channel.clone(), "/grpc.health.v1.Health/Check", (), 2 * patience);
                if timeout(patience, Box::pin(asked)).await.is_err() && node.heard() == heard {
                    return Status::unavailable("the node shows no sign of life");
                }
            }
            heard = node.heard();
            sleep(SILENCE.0).await;
        }
    }

    /// Repeats a call until it succeeds, fails for good, or the deadline passes.
    pub(crate) async fn attempt<T, F, Fut>(&self, deadline: Instant, one: F) -> Result<T, RetryError>
    where
        F: Fn(Channel, Duration) -> Fut,
        Fut: Future<Output = Result<T, Status>>,
    {
        let mut backoff = Backoff::new();
        let mut reached = false;
        let mut failures = 0_usize;
        let mut silences = 0;
        let mut was_busy = false;
        loop {
            let (slot, channel, before) = self.endpoints.preferred();
            let begun = Instant::now();
            let sealed = self.endpoints.seals();
            let limit = deadline.saturating_duration_since(begun).min(self.settings.attempt);
            // Most calls end soon, and so need only the first timer.
            let silence = async {
                let heard = before.heard();
                sleep(limit.min(SILENCE.0)).await;
                let silence = self.silence_since(heard, self.endpoints.channel(slot), &before, silences);
                timeout_at(begun + limit, Box::pin(silence)).await
            };
            let (status, is_silent) = tokio::select! {
                biased;
                answer = one(channel, limit) => match answer {
                    Ok(answer) => return Ok(answer),
                    Err(status) => (status, false),
                },
                silence = silence => match silence {
                    Ok(status) => (status, true),
                    Err(_) => (Status::deadline_exceeded("no reply in time"), false),
                },
            };
            silences += u32::from(is_silent);
            // The connection has the same time limit, and may report it first.
            if is_silent || begun.elapsed() >= limit {
                self.endpoints.reconnect(slot);
            }
            let needs_seal = status::reason_of(&status) == Some(Reason::SealMissing);
            if needs_seal && !sealed && self.endpoints.begin_sealing() {
                continue;
            }
            let class = classify(&status);
            reached |= class.reached && before.was_connected();
            if !class.again {
                return Err(RetryError { status, settled: true, reached });
            }
            // All nodes lead to one leader, so another one is tried only if this one stays busy.
            let asked = status::pause_of(&status);
            if asked.is_none() || std::mem::replace(&mut was_busy, true) {
                self.endpoints.prefer_next(slot);
            }
            failures += 1;
            let pause = match asked.is_some() || self.endpoints.is_pause_due(failures, &status) {
                true => backoff.pause_for(asked),
                false => Duration::ZERO,
            };
            if Instant::now() + pause >= deadline {
                return Err(RetryError { status, settled: false, reached });
            }
            sleep(pause).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    /// So the client finds a node that has recovered within one pause.
    #[tokio::test(start_paused = true)]
    async fn a_round_over_the_nodes_goes_without_pauses() {
        let client = Client::connect_lazy((7701..7706).map(|port| format!("http://127.0.0.1:{port}")));
        let client = client.expect("addresses");
        let times = RefCell::new(Vec::new());
        let deadline = Instant::now() + Duration::from_secs(10);
        let failure = client.attempt::<(), _, _>(deadline, |_, _| {
            times.borrow_mut().push(Instant::now());
            std::future::ready(Err(Status::unavailable("not yet")))
        });
        assert!(failure.await.is_err());
        let times = times.into_inner();
        assert!(times.len() > 50, "{} attempts", times.len());
        for round in times.chunks(5) {
            assert!(round.iter().all(|time| *time == round[0]), "{round:?}");
        }
    }

    #[test]
    fn pauses_grow_to_a_most_and_start_over() {
        let mut backoff = Backoff::new();
        let mut whole = PAUSE_MIN;
        for _ in 0..20 {
            let pause = backoff.pause();
            assert!(pause >= whole / 2 && pause <= whole, "{pause:?} of {whole:?}");
            whole = (whole * 2).min(PAUSE_MAX);
        }
        backoff.reset();
        assert!(backoff.pause() <= PAUSE_MIN);
    }
}
