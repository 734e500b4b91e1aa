//! Retries and failover: repeats a call until it succeeds or its deadline passes.
//!
//! Each attempt goes to the next node, with exponential backoff and jitter. An overloaded node says itself
//! when to retry. While an attempt waits, a liveness probe detects a node that is frozen or partitioned.

use crate::connect::Client;
use crate::connector::ConnectionSnapshot;
use crate::error::{Error, classify};
use crate::unary::{unary, with_timeout};
use proto::Text;
use proto::status;
use proto::v1::Reason;
use std::collections::BTreeSet;
use std::future::Future;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::Status;
use tonic::transport::Channel;

/// The first delay after a failure.
const MIN_BACKOFF: Duration = Duration::from_millis(10);
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// A node that has sent no byte for this long gets a liveness probe.
const PROBE_AFTER: Duration = Duration::from_millis(500);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout of a probe is doubled at most this often.
const MAX_PROBE_DOUBLINGS: u32 = 3;

/// Exponential backoff. Jitter shortens each delay by up to half, so that clients do not all retry at the
/// same time.
#[derive(Debug)]
pub(crate) struct Backoff {
    next: Duration,
}

impl Backoff {
    pub(crate) const fn new() -> Backoff {
        Backoff { next: MIN_BACKOFF }
    }

    /// Returns the next delay.
    pub(crate) fn next_delay(&mut self) -> Duration {
        let ceiling = self.next;
        self.next = (ceiling * 2).min(MAX_BACKOFF);
        ceiling / 2 + jitter(ceiling / 2)
    }

    /// Returns the next delay, which is at least the one that an overloaded node has asked for.
    pub(crate) fn next_delay_at_least(&mut self, retry_after: Option<Duration>) -> Duration {
        let delay = self.next_delay();
        match retry_after {
            Some(retry_after) => delay.max(retry_after + jitter(retry_after / 2)),
            None => delay,
        }
    }

    /// Starts again with the shortest delay, after a success.
    pub(crate) fn reset(&mut self) {
        self.next = MIN_BACKOFF;
    }
}

/// A random duration up to `ceiling`. The standard library's random seed for hash maps is good enough here.
fn jitter(ceiling: Duration) -> Duration {
    let random = RandomState::new().build_hasher().finish();
    ceiling.mul_f64((random >> 11) as f64 / (1_u64 << 53) as f64)
}

/// The failure of all attempts.
pub(crate) struct RetryError {
    /// The status of the last attempt.
    pub status: Status,
    /// True if another attempt would get the same status. False if the deadline passed.
    pub is_permanent: bool,
    /// True if an attempt may have reached a server that began to work on it.
    pub may_have_reached: bool,
}

impl RetryError {
    /// The error of a query.
    pub(crate) fn into_error(self) -> Error {
        if self.is_permanent {
            Error::of(&self.status)
        } else {
            Error::NoAnswer { cause: describe(&self.status) }
        }
    }
}

/// A status in one line.
pub(crate) fn describe(status: &Status) -> Text {
    format!("{:?}: {}", status.code(), status.message()).into()
}

impl Client {
    /// Returns when a node is unresponsive, as a frozen or partitioned one is. A node that only waits for a
    /// new leader or for its queue still answers the liveness probe.
    ///
    /// `unresponsive_count` is the number of nodes that the caller has already left for this reason. Each
    /// doubles the probe's timeout, because the client's own link may be the slow one.
    pub(crate) async fn wait_until_unresponsive(
        &self,
        channel: Channel,
        mark: ConnectionSnapshot,
        unresponsive_count: u32,
    ) -> Status {
        let reads = mark.reads();
        sleep(PROBE_AFTER).await;
        self.probe_until_unresponsive(reads, channel, &mark, unresponsive_count).await
    }

    /// Like [`wait_until_unresponsive`](Self::wait_until_unresponsive), but without the first wait. `reads`
    /// is the connection's count from before that wait.
    async fn probe_until_unresponsive(
        &self,
        mut reads: usize,
        channel: Channel,
        mark: &ConnectionSnapshot,
        unresponsive_count: u32,
    ) -> Status {
        if self.settings.is_bulk || self.endpoints.len() == 1 {
            return std::future::pending().await;
        }
        let probe_timeout = PROBE_TIMEOUT * (1 << unresponsive_count.min(MAX_PROBE_DOUBLINGS));
        loop {
            if mark.reads() == reads {
                let probe = unary::<(), ()>(
                    channel.clone(),
                    "/grpc.health.v1.Health/Check",
                    with_timeout((), 2 * probe_timeout),
                );
                if timeout(probe_timeout, Box::pin(probe)).await.is_err() && mark.reads() == reads {
                    return Status::unavailable("the node shows no sign of life");
                }
            }
            reads = mark.reads();
            sleep(PROBE_AFTER).await;
        }
    }

    /// Repeats a call until it succeeds, fails permanently, or the deadline passes.
    pub(crate) async fn call_with_retries<T, F, Fut>(
        &self,
        deadline: Instant,
        call: F,
    ) -> Result<T, RetryError>
    where
        F: Fn(Channel, Duration) -> Fut,
        Fut: Future<Output = Result<T, Status>>,
    {
        let mut backoff = Backoff::new();
        let mut may_have_reached = false;
        let mut failures = 0_usize;
        let mut unresponsive_count = 0;
        let mut was_overloaded = false;
        let mut nodes_without_history = BTreeSet::new();
        loop {
            let target = self.endpoints.preferred();
            let slot = target.slot;
            let mark = &target.mark;
            let started = Instant::now();
            let was_signed = self.endpoints.is_signing();
            let attempt_timeout =
                deadline.saturating_duration_since(started).min(self.settings.attempt_timeout);

            // The call races against a watchdog. Most calls end soon, and so start only its first timer.
            let watchdog = async {
                let reads = mark.reads();
                sleep(attempt_timeout.min(PROBE_AFTER)).await;
                let channel = self.endpoints.channel(slot);
                let probing = self.probe_until_unresponsive(reads, channel, mark, unresponsive_count);
                timeout_at(started + attempt_timeout, Box::pin(probing)).await
            };
            let mut was_admitted = false;
            let attempt = async {
                self.nodes.succession.admit(&self.nodes.addresses[slot], &target).await?;
                was_admitted = true;
                call(target.channel.clone(), attempt_timeout).await
            };
            let (status, is_unresponsive) = tokio::select! {
                biased;
                response = attempt => match response {
                    Ok(response) => return Ok(response),
                    Err(status) => (status, false),
                },
                verdict = watchdog => match verdict {
                    Ok(status) => (status, true),
                    Err(_) => (Status::deadline_exceeded("no reply in time"), false),
                },
            };

            unresponsive_count += u32::from(is_unresponsive);
            // The connection has the same timeout, and may report it first.
            if is_unresponsive || started.elapsed() >= attempt_timeout {
                self.endpoints.reconnect(slot);
            }
            let needs_signature = status::reason_of(&status) == Some(Reason::SealMissing);
            if needs_signature && !was_signed && self.endpoints.begin_signing() {
                continue;
            }

            let class = classify(&status);
            may_have_reached |= class.may_have_reached && was_admitted && mark.was_connected();
            // Another node may keep the entries that this one lacks.
            let lacks_history = status::reason_of(&status) == Some(Reason::IndexCompacted);
            if lacks_history {
                nodes_without_history.insert(slot);
            }
            let may_ask_another = lacks_history && nodes_without_history.len() < self.endpoints.len();
            if !class.is_retryable && !may_ask_another {
                return Err(RetryError { status, is_permanent: true, may_have_reached });
            }

            // All nodes forward to one leader, so on overload, fail over only at the second refusal.
            let retry_after = status::pause_of(&status);
            if retry_after.is_none() || was_overloaded {
                self.endpoints.prefer_next(slot);
            }
            was_overloaded |= retry_after.is_some();

            failures += 1;
            let delay = if retry_after.is_some() || self.endpoints.should_back_off(failures, &status) {
                backoff.next_delay_at_least(retry_after)
            } else {
                Duration::ZERO
            };
            if Instant::now() + delay >= deadline {
                return Err(RetryError { status, is_permanent: false, may_have_reached });
            }
            sleep(delay).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    /// A client that takes its nodes as known, and so makes no connection.
    fn client_of(count: usize) -> Client {
        let client = Client::connect_lazy(vec!["http://127.0.0.1:1"; count]).expect("addresses");
        for slot in (0..count).rev() {
            client.endpoints.prefer(slot);
            client.endpoints.preferred().set_cluster(Default::default());
        }
        client
    }

    /// So the client finds a node that has recovered within one delay.
    #[tokio::test(start_paused = true)]
    async fn a_round_over_the_nodes_has_no_backoff() {
        let client = client_of(5);
        let times = RefCell::new(Vec::new());
        let deadline = Instant::now() + Duration::from_secs(10);
        let failure = client.call_with_retries::<(), _, _>(deadline, |_, _| {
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

    #[tokio::test(start_paused = true)]
    async fn a_call_for_old_entries_fails_only_if_no_node_has_them() {
        let client = client_of(3);
        let ask = async |keeper: Option<usize>| {
            let deadline = Instant::now() + Duration::from_secs(10);
            let call = |_, _| {
                let has_them = keeper == Some(client.endpoints.preferred_slot());
                std::future::ready(has_them.then_some(()).ok_or(status::status(Reason::IndexCompacted, "")))
            };
            client.call_with_retries(deadline, call).await.map_err(|error| error.is_permanent)
        };
        for keeper in [2, 1, 0] {
            assert_eq!(ask(Some(keeper)).await, Ok(()));
        }
        assert_eq!(ask(None).await, Err(true));
    }

    #[test]
    fn backoff_grows_to_its_limit_and_resets() {
        let mut backoff = Backoff::new();
        let mut ceiling = MIN_BACKOFF;
        for _ in 0..20 {
            let delay = backoff.next_delay();
            assert!(delay >= ceiling / 2 && delay <= ceiling, "{delay:?} of {ceiling:?}");
            ceiling = (ceiling * 2).min(MAX_BACKOFF);
        }
        backoff.reset();
        assert!(backoff.next_delay() <= MIN_BACKOFF);
    }
}
