//! Clock skew: compares this node's clock with those of the voters, and stamps entries.
//!
//! The median of the voters' clocks is the right time. A node whose own clock is skewed by more than
//! [`MAX_CLOCK_SKEW`] stamps no entries, and hands the lead to a voter that has caught up and has a right
//! clock. Followers refuse an entry whose timestamp is far ahead of the median (see `validation`). So one
//! wrong clock moves ledger time only within these limits.
//!
//! All offsets and skews are positive for a clock that is ahead.

use super::Consensus;
use crate::raft::transport::TrafficClass;
use crate::raft::types::{Member, NodeId};
use host::clock::Clock;
use ledger::Stamp;
use parking_lot::Mutex;
use proto::{Text, text};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The largest difference between a right clock and the median.
pub const MAX_CLOCK_SKEW: Duration = Duration::from_secs(10);
const COMPARE_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest interval of the comparisons, when one is needed early.
const MIN_COMPARE_INTERVAL: Duration = Duration::from_millis(200);
/// The timeout for the leadership transfer of a leader with a skewed clock.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for a voter's response, unless half an election timeout is shorter.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum age of a clock comparison that is used to timestamp an entry.
const MAX_COMPARISON_AGE: Duration = Duration::from_secs(6);
/// A larger jump means that somebody has set the clock, and forces a new comparison.
const MAX_CLOCK_JUMP_MS: u64 = 1_000;

/// This node's clock, and its comparisons with the voters' clocks.
#[derive(Default)]
pub(super) struct Clocks {
    clock: Clock,
    last: Mutex<Option<Arc<Comparison>>>,
    /// The last time that a majority of the voters agreed on.
    agreed: Mutex<Option<ClockReading>>,
    /// Held during a comparison, so that all waiting tasks share its result.
    comparing: tokio::sync::Mutex<()>,
    /// Notified when this node could not stamp an entry, and should step down.
    skew_detected: Notify,
}

/// The time that a clock showed at a moment of the monotonic clock.
#[derive(Clone, Copy, Debug)]
struct ClockReading {
    at: Instant,
    time: Stamp,
}

impl ClockReading {
    /// The time that the clock would show now if nobody had set it since.
    fn extrapolate(self) -> Stamp {
        self.time.plus_ms(self.at.elapsed().as_millis() as u64)
    }
}

/// The result of one comparison with the voters' clocks.
#[derive(Debug)]
pub(super) struct Comparison {
    /// This node's clock at the start of the comparison.
    reading: ClockReading,
    /// The offset of this node's clock from the median, in milliseconds.
    skew_ms: i64,
    /// True if a majority of the voters has reported its time since this node started.
    has_quorum: bool,
    /// False if the two middle clocks disagree and no majority has agreed on a time since this node started.
    pub is_certain: bool,
    /// The offset of each other voter from the median, in milliseconds.
    voter_skews: BTreeMap<NodeId, i64>,
    /// The median of the other voters' terms.
    pub term: u64,
    /// The median of the other voters' last applied entries.
    pub applied: u64,
}

impl Comparison {
    /// True if nobody has set this node's clock since the comparison. `now` is the time that it shows.
    fn is_clock_unchanged(&self, now: Stamp) -> bool {
        self.reading.extrapolate().0.abs_diff(now.0) <= MAX_CLOCK_JUMP_MS
    }
}

/// True if a clock with this offset from the median is wrong.
pub fn is_skewed(skew_ms: i64) -> bool {
    u128::from(skew_ms.unsigned_abs()) > MAX_CLOCK_SKEW.as_millis()
}

/// The offset of a time from a reference, in milliseconds.
pub(super) fn time_offset_ms(time: Stamp, reference: Stamp) -> i64 {
    (i128::from(time.0) - i128::from(reference.0)).clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

/// The median. Of an even number of values, the smaller one in the middle.
fn median(mut numbers: Vec<u64>) -> Option<u64> {
    numbers.sort_unstable();
    numbers.get(numbers.len().checked_sub(1)? / 2).copied()
}

/// The median of several clocks, which is taken as the right time.
#[derive(Debug, PartialEq, Eq)]
struct MedianClock {
    /// Its offset from this node's clock, in milliseconds.
    offset_ms: i64,
    /// False if the clocks did not agree, so that the last known time was used instead or to break the tie.
    is_agreed: bool,
}

/// Finds the median of clocks, which are given by their offsets from this node's clock.
///
/// If there is an even number of clocks and the two in the middle differ, the one nearer to `reference`
/// counts. That is the last time known to be right.
fn median_clock(mut clocks: Vec<i64>, reference: i64) -> MedianClock {
    clocks.sort_unstable();
    let Some(last) = clocks.len().checked_sub(1) else {
        return MedianClock { offset_ms: 0, is_agreed: false };
    };
    let low = clocks[last / 2];
    let high = clocks[last.div_ceil(2)];
    if !is_skewed(high.saturating_sub(low)) {
        return MedianClock { offset_ms: low, is_agreed: true };
    }
    let nearer = if high.abs_diff(reference) < low.abs_diff(reference) { high } else { low };
    MedianClock { offset_ms: nearer, is_agreed: false }
}

/// A voter's response to a probe.
struct VoterTime {
    node: NodeId,
    /// The offset of the voter's clock from this node's clock, in milliseconds.
    offset_ms: i64,
    term: u64,
    applied: u64,
    /// True if the voter says that this node was removed.
    removed: bool,
}

impl Clocks {
    pub(super) fn new(clock: Clock) -> Clocks {
        Clocks { clock, ..Clocks::default() }
    }

    /// The last comparison, if it is recent and this node's clock has not been set since.
    fn current(&self) -> Option<Arc<Comparison>> {
        let last = self.last.lock().clone()?;
        let max_age = if last.has_quorum { MAX_COMPARISON_AGE } else { MIN_COMPARE_INTERVAL };
        let is_current = last.is_clock_unchanged(self.clock.now()) && last.reading.at.elapsed() < max_age;
        is_current.then_some(last)
    }

    /// The time by the voters' clocks. Before the first comparison, this node's own time.
    fn now(&self) -> Stamp {
        match &*self.last.lock() {
            Some(last) => {
                let own = last.reading.extrapolate();
                Stamp(own.0.saturating_add_signed(last.skew_ms.saturating_neg()))
            }
            None => self.clock.now(),
        }
    }
}

/// The time that the cluster agrees on.
impl Consensus {
    /// The time by the voters' clocks. Compares them first, unless the last comparison is recent.
    pub async fn now(&self) -> Stamp {
        self.recent_comparison().await;
        self.clocks.now()
    }

    /// The time by the last comparison of the voters' clocks.
    pub fn time(&self) -> Stamp {
        self.clocks.now()
    }

    /// The offset of ledger time from the voters' clocks, in milliseconds. Negative if it is behind.
    pub fn ledger_ahead_ms(&self) -> i64 {
        time_offset_ms(self.ledger_time(), self.clocks.now())
    }

    /// Ledger time. Zero before the ledger begins.
    pub(super) fn ledger_time(&self) -> Stamp {
        self.state.applied().time
    }

    /// The offset of this node's clock from the voters' clocks, in milliseconds. Negative if it is behind.
    pub fn clock_skew_ms(&self) -> i64 {
        time_offset_ms(self.clocks.clock.now(), self.clocks.now())
    }

    /// The timestamp for a new entry. None if this node's clock is wrong.
    pub async fn stamp(&self) -> Option<Stamp> {
        let comparison = self.recent_comparison().await;
        if is_skewed(comparison.skew_ms) {
            self.clocks.skew_detected.notify_one();
            return None;
        }
        // Followers would refuse an entry with a wrong timestamp, and all entries after it.
        let now = self.clocks.clock.now();
        (comparison.has_quorum && comparison.is_clock_unchanged(now)).then_some(now)
    }

    /// The skew of another voter's clock in milliseconds, if the clock is wrong.
    pub async fn voter_skew_if_wrong(&self, voter: NodeId) -> Option<i64> {
        self.recent_comparison().await.voter_skews.get(&voter).copied().filter(|skew_ms| is_skewed(*skew_ms))
    }

    /// Returns the last comparison if it is recent, and makes a new one otherwise.
    pub(super) async fn recent_comparison(&self) -> Arc<Comparison> {
        if let Some(current) = self.clocks.current() {
            return current;
        }
        let _guard = self.clocks.comparing.lock().await;
        match self.clocks.current() {
            Some(current) => current,
            None => self.compare_clocks().await,
        }
    }

    /// Compares the clocks of all voters.
    async fn compare_clocks(&self) -> Arc<Comparison> {
        let status = self.status();
        // All responses are compared with this one reading, because the clock may be set while they arrive.
        let reading = ClockReading { at: Instant::now(), time: self.clocks.clock.now() };
        let others = status.voters.iter().filter(|voter| **voter != self.node);
        let probes =
            others.filter_map(|voter| Some(self.probe_clock(*voter, status.members.get(voter)?, reading)));
        let responses: Vec<VoterTime> =
            futures::future::join_all(probes).await.into_iter().flatten().collect();

        // Most responses must say that this node was removed, because a single node could be wrong or
        // compromised.
        if responses.iter().filter(|response| response.removed).count() * 2 > responses.len() {
            self.removed.send_replace(true);
        }

        let mut offsets: Vec<i64> = responses.iter().map(|response| response.offset_ms).collect();
        if status.voters.contains(&self.node) {
            offsets.push(0);
        }
        let has_majority = offsets.len() * 2 > status.voters.len();

        let agreed = *self.clocks.agreed.lock();
        let last_known = match agreed {
            Some(agreed) => agreed.extrapolate(),
            None => self.ledger_time(),
        };
        let reference = time_offset_ms(last_known, reading.extrapolate());
        let MedianClock { offset_ms, is_agreed } = if agreed.is_some() && !has_majority {
            // Without a majority, extrapolates the last time that the voters agreed on.
            MedianClock { offset_ms: reference, is_agreed: false }
        } else {
            median_clock(offsets, reference)
        };
        if is_agreed && has_majority {
            let time = Stamp(reading.time.0.saturating_add_signed(offset_ms));
            *self.clocks.agreed.lock() = Some(ClockReading { time, ..reading });
        }

        let skew_of = |response: &VoterTime| (response.node, response.offset_ms.saturating_sub(offset_ms));
        let comparison = Arc::new(Comparison {
            reading,
            skew_ms: offset_ms.saturating_neg(),
            has_quorum: has_majority || agreed.is_some(),
            is_certain: is_agreed || agreed.is_some(),
            voter_skews: responses.iter().map(skew_of).collect(),
            term: median(responses.iter().map(|response| response.term).collect()).unwrap_or(0),
            applied: median(responses.iter().map(|response| response.applied).collect()).unwrap_or(0),
        });
        *self.clocks.last.lock() = Some(comparison.clone());
        comparison
    }

    /// Asks a voter for its time, and compares it with a reading of this node's clock.
    async fn probe_clock(&self, node: NodeId, member: &Member, reading: ClockReading) -> Option<VoterTime> {
        let timeout = PROBE_TIMEOUT.min(self.election_timeout / 2);
        let mut client = self.pool.client(node, member, TrafficClass::Control).ok()?;
        let request = self.short_status_request(node, member);
        let started = Instant::now();
        let reply = tokio::time::timeout(timeout, client.node_status(request)).await.ok()?.ok()?.into_inner();
        if let Some(promise) = &reply.promise {
            self.pool.promises.record(node, promise.into());
        }

        // The voter has read its clock about half a round trip ago.
        let half_round_trip_ms = (started.elapsed() / 2).as_millis() as u64;
        let voter_now = Stamp(reply.clock_ms).plus_ms(half_round_trip_ms);
        Some(VoterTime {
            node,
            offset_ms: time_offset_ms(voter_now, reading.extrapolate()),
            term: reply.term,
            applied: reply.digest_index,
            removed: reply.removed,
        })
    }

    /// Compares clocks for as long as the node runs. A leader with a skewed clock steps down.
    pub(crate) async fn monitor_clocks(&self) -> Infallible {
        let mut was_skewed = false;
        loop {
            let comparison = {
                let _guard = self.clocks.comparing.lock().await;
                self.compare_clocks().await
            };

            let is_now_skewed = is_skewed(comparison.skew_ms);
            if is_now_skewed && !was_skewed {
                let clock = describe_skew(comparison.skew_ms);
                tracing::warn!("this node's clock is {clock}: it does not lead until the clock is set");
            } else if was_skewed && !is_now_skewed {
                tracing::info!("this node's clock is right again");
            }
            was_skewed = is_now_skewed;

            if is_now_skewed
                && self.leads()
                && let Err(why) = self.transfer_leadership(None, TRANSFER_TIMEOUT).await
            {
                tracing::debug!(why, "leadership was not handed over");
            }

            tokio::time::sleep(MIN_COMPARE_INTERVAL).await;
            // A leader that has failed to stamp an entry ends this wait.
            tokio::time::timeout(COMPARE_INTERVAL, self.clocks.skew_detected.notified()).await.ok();
        }
    }
}

/// Describes the skew of a clock: `3 days ahead`.
pub fn describe_skew(skew_ms: i64) -> Text {
    let duration = describe_duration(skew_ms.unsigned_abs());
    if skew_ms < 0 { text!("{} behind", duration) } else { text!("{} ahead", duration) }
}

/// Describes a number of milliseconds: `3 days`.
pub fn describe_duration(ms: u64) -> Text {
    const SECOND_MS: u64 = 1_000;
    const MINUTE_MS: u64 = 60 * SECOND_MS;
    const HOUR_MS: u64 = 60 * MINUTE_MS;
    const DAY_MS: u64 = 24 * HOUR_MS;

    // The largest unit that fits at least twice is used.
    let rounded = |unit_ms: u64| (ms + unit_ms / 2) / unit_ms;
    match ms {
        _ if ms >= 2 * DAY_MS => text!("{number} days", rounded(DAY_MS)),
        _ if ms >= 2 * HOUR_MS => text!("{number} hours", rounded(HOUR_MS)),
        _ if ms >= 2 * MINUTE_MS => text!("{number} minutes", rounded(MINUTE_MS)),
        _ if rounded(SECOND_MS) == 1 => text!("1 second"),
        _ => text!("{number} seconds", rounded(SECOND_MS)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    fn agreed(offset_ms: i64) -> MedianClock {
        MedianClock { offset_ms, is_agreed: true }
    }

    fn disputed(offset_ms: i64) -> MedianClock {
        MedianClock { offset_ms, is_agreed: false }
    }

    #[test]
    fn two_clocks_of_three_decide_against_the_third() {
        assert_eq!(median_clock(vec![0, 3 * DAY, 3 * DAY + 5], 0), agreed(3 * DAY), "this one is wrong");
        assert_eq!(median_clock(vec![0, -20, -400 * DAY], 0), agreed(-20));
        assert_eq!(median_clock(vec![0], -DAY), agreed(0), "alone it trusts itself");
        assert_eq!(median_clock(vec![0, 7], 0), agreed(0));
        assert_eq!(median_clock(Vec::new(), 9), disputed(0));
    }

    #[test]
    fn of_two_clocks_the_one_nearer_to_the_known_time_counts() {
        assert_eq!(median_clock(vec![0, 3 * DAY], -5), disputed(0));
        assert_eq!(median_clock(vec![0, 3 * DAY], 3 * DAY - 60_000), disputed(3 * DAY));
        assert_eq!(median_clock(vec![i64::MIN, i64::MAX], 5), disputed(i64::MAX));
    }

    #[test]
    fn skews_are_described_in_words() {
        let texts = [90_000, -3 * 3_600_000, 3 * DAY - 20, -400 * DAY].map(describe_skew);
        assert_eq!(texts, ["90 seconds ahead", "3 hours behind", "3 days ahead", "400 days behind"]);
    }
}
