//! Compares this node's clock with the clocks of the voters, and refuses entries with wrong timestamps.
//!
//! The median of the voters' clocks is the right time. A node whose own clock differs by more than
//! [`MAX_CLOCK_SKEW`] stamps no entries, and hands over leadership. Followers refuse an entry whose timestamp is far
//! ahead of the median, before they store it. So one wrong clock never changes ledger time.

use super::Consensus;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::types::{self, InvalidData, Member, NodeId, TypeConfig, VoteBytes, is_plausible_term};
use ledger::Stamp;
use openraft::EntryPayload;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use platform::clock::Clock;
use state::LogId;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The largest difference between a right clock and the median.
pub const MAX_CLOCK_SKEW: Duration = Duration::from_secs(10);
/// The largest lead of an entry's timestamp. Entries that are further ahead are refused.
const MAX_STAMP_LEAD: Duration = Duration::from_secs(60);
/// The largest lead after a start, while two clocks differ and no third one decides. This node's
/// own clock may be the wrong one.
const MAX_STAMP_LEAD_UNCERTAIN: Duration = Duration::from_secs(3_600);
/// The highest term that a node without a cluster accepts.
const MAX_FIRST_TERM: u64 = u64::MAX / 2;
/// The shortest time between two log lines about refused messages.
const REFUSAL_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The interval of the comparisons.
const COMPARE_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest pause between two comparisons.
const MIN_COMPARE_INTERVAL: Duration = Duration::from_millis(200);
/// The longest time for handing over leadership.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest time for a voter's answer. Half an election timeout counts if it is shorter.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The largest age of a comparison when an entry is stamped.
const MAX_COMPARISON_AGE: Duration = Duration::from_secs(6);
/// A clock that jumps by more than this was set, and is compared again.
const MAX_CLOCK_JUMP_MS: u64 = 1_000;

/// This node's clock, and its comparisons with the voters' clocks.
#[derive(Default)]
pub(in crate::raft) struct Clocks {
    clock: Clock,
    last: Mutex<Option<Arc<Comparison>>>,
    /// The last time that a majority of voters agreed on, and the moment of that comparison.
    agreed: Mutex<Option<(Instant, Stamp)>>,
    /// Held during a comparison, so that all waiting tasks share its result.
    comparing: tokio::sync::Mutex<()>,
    /// Notified when this node should give up leadership.
    skew_detected: Notify,
    /// The time of the last log line about a refused message.
    last_refusal_logged: Mutex<Option<Instant>>,
}

#[derive(Debug)]
struct Comparison {
    at: Instant,
    /// This node's clock at that time.
    clock: Stamp,
    /// The lead of this node's clock over the median, in milliseconds.
    skew_ms: i64,
    /// True if a majority of the voters has told its time since this node started.
    has_quorum: bool,
    /// False if two clocks differ and no majority has agreed since this node started.
    is_certain: bool,
    /// The lead of each other voter over the median, in milliseconds.
    voter_skews: BTreeMap<NodeId, i64>,
    /// The medians of the terms and of the last applied entries of the other voters. Of two values,
    /// the smaller one.
    term: u64,
    applied: u64,
}

impl Comparison {
    /// The time that this node's clock should show now.
    fn expected(&self) -> Stamp {
        extrapolate(self.clock, self.at)
    }

    /// True if nobody has set this node's clock since. `now` is the time that it shows.
    fn is_continuous(&self, now: Stamp) -> bool {
        self.expected().0.abs_diff(now.0) <= MAX_CLOCK_JUMP_MS
    }
}

/// True if a clock with this lead is wrong.
pub fn is_skewed(skew_ms: i64) -> bool {
    u128::from(skew_ms.unsigned_abs()) > MAX_CLOCK_SKEW.as_millis()
}

/// The time after a moment at which a clock showed `clock`, even if the clock was set since.
fn extrapolate(clock: Stamp, at: Instant) -> Stamp {
    clock.plus_ms(at.elapsed().as_millis() as u64)
}

fn difference(one: Stamp, other: Stamp) -> i64 {
    (i128::from(one.0) - i128::from(other.0)).clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

/// The median. Of an even number of values, the smaller one in the middle.
fn median(mut numbers: Vec<u64>) -> Option<u64> {
    numbers.sort_unstable();
    numbers.get(numbers.len().checked_sub(1)? / 2).copied()
}

/// Returns the median of the clocks, relative to this node's clock, and true if the clocks agree.
///
/// If there is an even number of clocks and the two in the middle differ, the one nearer to `has_quorum`
/// counts. That is the last time known to be right.
fn median_clock(mut clocks: Vec<i64>, reference: i64) -> (i64, bool) {
    clocks.sort_unstable();
    let Some(last) = clocks.len().checked_sub(1) else { return (0, false) };
    let low = clocks[last / 2];
    let high = clocks[last.div_ceil(2)];
    if !is_skewed(high.saturating_sub(low)) {
        return (low, true);
    }
    (if high.abs_diff(reference) < low.abs_diff(reference) { high } else { low }, false)
}

/// A voter's answer.
struct VoterTime {
    node: NodeId,
    /// The lead of the voter's clock over this node's clock, in milliseconds.
    skew_ms: i64,
    term: u64,
    applied: u64,
    /// True if it says that this node was removed.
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
        (last.is_continuous(self.clock.now()) && last.at.elapsed() < max_age).then_some(last)
    }

    /// The time by the voters' clocks. Before the first comparison, this node's own time.
    fn now(&self) -> Stamp {
        self.last.lock().as_ref().map_or_else(
            || self.clock.now(),
            |last| Stamp(last.expected().0.saturating_add_signed(last.skew_ms.saturating_neg())),
        )
    }

    /// Asks a node for its time, and compares it with this node's clock at the start of the comparison.
    async fn probe(
        &self,
        pool: &ConnectionPool,
        (node, member): (NodeId, &Member),
        timeout: Duration,
        (at, clock): (Instant, Stamp),
    ) -> Option<VoterTime> {
        let mut client = pool.client(node, member, TrafficClass::Control).ok()?;
        let header = Some(pool.header(node, member));
        let request = proto::v1::NodeStatusRequest { header, digest_index: 0, digest_only: true };
        let started = Instant::now();
        let reply = tokio::time::timeout(timeout, client.node_status(request)).await.ok()?.ok()?.into_inner();
        if let Some(promise) = &reply.promise {
            pool.promises.record(node, promise.into());
        }
        let halfway = (started.elapsed() / 2).as_millis() as u64;
        let skew_ms = difference(Stamp(reply.clock_ms).plus_ms(halfway), extrapolate(clock, at));
        let term = reply.term;
        let applied = reply.digest_index;
        let removed = reply.removed;
        Some(VoterTime { node, skew_ms, term, applied, removed })
    }
}

/// The time that the cluster agrees on.
impl Consensus {
    /// The time by the voters' clocks.
    pub async fn now(&self) -> Stamp {
        self.recent_comparison().await;
        self.clocks.now()
    }

    /// The time by the last comparison of the voters' clocks.
    pub fn time(&self) -> Stamp {
        self.clocks.now()
    }

    /// The lead of ledger time over the voters' clocks, in milliseconds. Negative if it is behind.
    pub fn ledger_ahead_ms(&self) -> i64 {
        difference(self.ledger_time(), self.clocks.now())
    }

    /// Ledger time. Zero before the ledger begins.
    fn ledger_time(&self) -> Stamp {
        self.state.applied().time
    }

    /// The lead of this node's clock over the voters' clocks, in milliseconds. Negative if it is behind.
    pub fn clock_skew_ms(&self) -> i64 {
        difference(self.clocks.clock.now(), self.clocks.now())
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
        (comparison.has_quorum && comparison.is_continuous(now)).then_some(now)
    }

    /// The lead of another voter's clock in milliseconds, if the clock is wrong.
    pub async fn excess_skew_of(&self, voter: NodeId) -> Option<i64> {
        self.recent_comparison().await.voter_skews.get(&voter).copied().filter(|skew_ms| is_skewed(*skew_ms))
    }

    /// Returns a recent comparison.
    async fn recent_comparison(&self) -> Arc<Comparison> {
        if let Some(current) = self.clocks.current() {
            return current;
        }
        let _guard = self.clocks.comparing.lock().await;
        match self.clocks.current() {
            Some(current) => current,
            None => self.compare().await,
        }
    }

    /// Compares the clocks of all voters.
    async fn compare(&self) -> Arc<Comparison> {
        let raft_status = self.status();
        // All answers are compared with this one reading, because the clock may be set while they arrive.
        let at = Instant::now();
        let clock = self.clocks.clock.now();
        let others = raft_status.voters.iter().filter(|voter| **voter != self.node);
        let probes = others.filter_map(|voter| {
            let member = raft_status.members.get(voter)?;
            let timeout = PROBE_TIMEOUT.min(self.election_timeout / 2);
            Some(self.clocks.probe(&self.pool, (*voter, member), timeout, (at, clock)))
        });
        let answers: Vec<VoterTime> = futures::future::join_all(probes).await.into_iter().flatten().collect();
        // A single node could be wrong, or stolen.
        if answers.iter().filter(|answer| answer.removed).count() * 2 > answers.len() {
            self.removed.send_replace(true);
        }
        let mut clocks: Vec<i64> = answers.iter().map(|answer| answer.skew_ms).collect();
        if raft_status.voters.contains(&self.node) {
            clocks.push(0);
        }
        let agreed = *self.clocks.agreed.lock();
        let reference = match agreed {
            Some((since, time)) => extrapolate(time, since),
            None => self.ledger_time(),
        };
        let reference = difference(reference, extrapolate(clock, at));
        let majority = clocks.len() * 2 > raft_status.voters.len();
        let (time, is_agreed) = match agreed {
            // Without a majority, the last time that the voters agreed on counts.
            Some(_) if !majority => (reference, false),
            _ => median_clock(clocks, reference),
        };
        if is_agreed && majority {
            *self.clocks.agreed.lock() = Some((at, Stamp(clock.0.saturating_add_signed(time))));
        }
        let ahead = answers.iter().map(|answer| (answer.node, answer.skew_ms.saturating_sub(time)));
        let comparison = Arc::new(Comparison {
            at,
            clock,
            skew_ms: time.saturating_neg(),
            has_quorum: majority || agreed.is_some(),
            is_certain: is_agreed || agreed.is_some(),
            voter_skews: ahead.collect(),
            term: median(answers.iter().map(|answer| answer.term).collect()).unwrap_or(0),
            applied: median(answers.iter().map(|answer| answer.applied).collect()).unwrap_or(0),
        });
        *self.clocks.last.lock() = Some(comparison.clone());
        comparison
    }

    /// Compares clocks for as long as the node runs. A leader with a wrong clock hands over to a
    /// voter with a right one.
    pub(crate) async fn monitor_clocks(&self) -> Infallible {
        let mut was_skewed = false;
        loop {
            let comparison = {
                let _guard = self.clocks.comparing.lock().await;
                self.compare().await
            };
            if was_skewed != is_skewed(comparison.skew_ms) {
                was_skewed = !was_skewed;
                if was_skewed {
                    let clock = describe_skew(comparison.skew_ms);
                    tracing::warn!("this node's clock is {clock}: it does not lead until the clock is set");
                } else {
                    tracing::info!("this node's clock is right again");
                }
            }
            if was_skewed && self.leads() {
                self.step_down_for_skew(&comparison).await;
            }
            tokio::time::sleep(MIN_COMPARE_INTERVAL).await;
            // A leader that may not stamp entries is woken at once.
            tokio::time::timeout(COMPARE_INTERVAL, self.clocks.skew_detected.notified()).await.ok();
        }
    }

    async fn step_down_for_skew(&self, comparison: &Comparison) {
        let raft_status = self.status();
        let right =
            comparison.voter_skews.iter().filter(|(_, ahead)| !is_skewed(**ahead)).map(|(voter, _)| *voter);
        let fit = right.filter(|voter| raft_status.is_caught_up(*voter));
        let Some(next) = fit.max_by_key(|voter| raft_status.matched.get(voter).copied()) else { return };
        if let Err(why) = self.transfer_leadership(Some(next), TRANSFER_TIMEOUT).await {
            tracing::info!(why, "leadership was not handed over");
        }
    }
}

/// Checks messages of other nodes before anything in them is stored.
impl Consensus {
    /// Refuses an append request that no healthy leader sends: its term is far too high, its
    /// entries are not consecutive, or a timestamp is far ahead.
    pub(in crate::raft) async fn check_append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), InvalidData> {
        const WHAT: &str = "an append request";
        let vote = VoteBytes::from(&request.vote);
        let log_ids = [request.prev_log_id.as_ref(), request.leader_commit.as_ref()].into_iter().flatten();
        let log_ids = log_ids.chain(request.entries.iter().map(|entry| &entry.log_id));
        self.check_vote(WHAT, vote, log_ids.map(types::from_raft_log_id).max_by_key(|log_id| log_id.term))
            .await?;
        let mut next = request.prev_log_id.as_ref().map_or(Some(0), |previous| previous.index.checked_add(1));
        let mut stamps = Vec::new();
        for entry in &request.entries {
            if next != Some(entry.log_id.index) {
                return Err(types::invalid(WHAT, "its entries do not follow one another"));
            }
            next = entry.log_id.index.checked_add(1);
            if let EntryPayload::Normal(batch) = &entry.payload {
                let stamp = batch.stamp().ok_or_else(|| types::invalid(WHAT, "an entry without a stamp"))?;
                stamps.push((stamp, entry.log_id.index));
            }
        }
        self.check_stamps(WHAT, &stamps).await
    }

    /// Refuses a term far above those that this node and the voters know, and a log with a higher
    /// term than the vote.
    pub(in crate::raft) async fn check_vote(
        &self,
        what: &'static str,
        vote: VoteBytes,
        log: Option<LogId>,
    ) -> Result<(), InvalidData> {
        let term = vote.term;
        if log.is_some_and(|log| log.term > term) {
            return Err(types::invalid(what, "its log is of a later term than its vote"));
        }
        let (known_term, has_no_cluster) = {
            let watched = self.raft.server_metrics();
            let metrics = watched.borrow_watched();
            (metrics.vote.leader_id.term, metrics.membership_config.nodes().next().is_none())
        };
        if is_plausible_term(term, known_term)
            || has_no_cluster && term <= MAX_FIRST_TERM
            || is_plausible_term(term, self.recent_comparison().await.term)
        {
            return Ok(());
        }
        Err(types::invalid(what, format!("its term {term} is far above {known_term}, the highest known one")))
    }

    /// Refuses a timestamp that is far ahead, unless the voters have already applied that entry.
    async fn check_stamps(&self, what: &'static str, stamps: &[(Stamp, u64)]) -> Result<(), InvalidData> {
        let ahead = |max_lead: Duration, applied: u64| {
            let latest = self.clocks.now().plus_ms(max_lead.as_millis() as u64);
            stamps.iter().filter(|(stamp, index)| *stamp > latest && *index > applied).max()
        };
        if ahead(MAX_STAMP_LEAD, 0).is_none() {
            return Ok(());
        }
        let comparison = self.recent_comparison().await;
        let max_lead = if comparison.is_certain { MAX_STAMP_LEAD } else { MAX_STAMP_LEAD_UNCERTAIN };
        let Some((stamp, index)) = ahead(max_lead, comparison.applied) else { return Ok(()) };
        // After several clocks were wrong together, ledger time may already be that far ahead. Then
        // the leader's log may have more such entries.
        let ledger = self.ledger_time();
        if ledger > self.clocks.now().plus_ms(max_lead.as_millis() as u64)
            && *stamp <= ledger.plus_ms(MAX_STAMP_LEAD.as_millis() as u64)
        {
            return Ok(());
        }
        let ahead = describe_skew(difference(*stamp, self.clocks.now()));
        Err(types::invalid(what, format!("entry {index} is stamped {ahead} of the time")))
    }

    /// Logs a refused message, at most once a minute, because its sender will send it again.
    pub(in crate::raft) fn log_refused(&self, error: &InvalidData) {
        let mut last_logged = self.clocks.last_refusal_logged.lock();
        if last_logged.is_none_or(|at| at.elapsed() > REFUSAL_LOG_INTERVAL) {
            *last_logged = Some(Instant::now());
            tracing::error!(%error, "a message from another node is refused");
        }
    }
}

/// Describes the lead of a clock: `3 days ahead`.
pub fn describe_skew(skew_ms: i64) -> String {
    format!("{} {}", describe_duration(skew_ms.unsigned_abs()), if skew_ms < 0 { "behind" } else { "ahead" })
}

/// Describes a number of milliseconds: `3 days`.
pub fn describe_duration(ms: u64) -> String {
    let (unit_ms, unit) = match ms {
        0..120_000 => (1_000, "second"),
        120_000..7_200_000 => (60_000, "minute"),
        7_200_000..172_800_000 => (3_600_000, "hour"),
        _ => (86_400_000, "day"),
    };
    let number = (ms + unit_ms / 2) / unit_ms;
    format!("{number} {unit}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    #[test]
    fn two_clocks_of_three_decide_against_the_third() {
        assert_eq!(median_clock(vec![0, 3 * DAY, 3 * DAY + 5], 0), (3 * DAY, true), "this one is wrong");
        assert_eq!(median_clock(vec![0, -20, -400 * DAY], 0), (-20, true));
        assert_eq!(median_clock(vec![0], -DAY), (0, true), "alone it trusts itself");
        assert_eq!(median_clock(vec![0, 7], 0), (0, true));
        assert_eq!(median_clock(Vec::new(), 9), (0, false));
    }

    #[test]
    fn of_two_clocks_the_one_nearer_to_the_known_time_counts() {
        assert_eq!(median_clock(vec![0, 3 * DAY], -5), (0, false));
        assert_eq!(median_clock(vec![0, 3 * DAY], 3 * DAY - 60_000), (3 * DAY, false));
        assert_eq!(median_clock(vec![i64::MIN, i64::MAX], 5), (i64::MAX, false));
    }

    #[test]
    fn clocks_are_told_in_words() {
        let texts = [90_000, -3 * 3_600_000, 3 * DAY - 20, -400 * DAY].map(describe_skew);
        assert_eq!(texts, ["90 seconds ahead", "3 hours behind", "3 days ahead", "400 days behind"]);
    }
}
