//! Validates the Raft messages of other nodes before anything in them is stored.
//!
//! Raft trusts its peers. But a term near the largest number would leave no room for later elections, and a
//! timestamp in the future would move ledger time. Both would stay for good, so such messages are refused.

use super::Consensus;
use super::clocks::{describe_skew, time_offset_ms};
use crate::raft::types::{self, InvalidData, TypeConfig, VoteBytes, is_plausible_term};
use ledger::Stamp;
use openraft::EntryPayload;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use state::LogId;
use std::time::Duration;

/// The longest time by which an entry's timestamp may be ahead of the voters' clocks.
const MAX_STAMP_AHEAD: Duration = Duration::from_secs(60);
/// The same limit after a start, while two clocks disagree and no third breaks the tie. This node's own clock
/// may be the wrong one.
const MAX_STAMP_AHEAD_UNCERTAIN: Duration = Duration::from_secs(3_600);
/// The highest term that a node without a cluster accepts.
const MAX_TERM_WITHOUT_CLUSTER: u64 = u64::MAX / 2;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EntryStamp {
    stamp: Stamp,
    index: u64,
}

impl Consensus {
    /// Refuses an append request that no healthy leader sends: its term is far too high, its
    /// entries are not consecutive, or a timestamp is far ahead.
    pub(super) async fn check_append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), InvalidData> {
        const WHAT: &str = "an append request";
        let vote = VoteBytes::from(&request.vote);
        let log_ids = [request.prev_log_id.as_ref(), request.leader_commit.as_ref()].into_iter().flatten();
        let log_ids = log_ids.chain(request.entries.iter().map(|entry| &entry.log_id));
        let highest = log_ids.map(types::from_raft_log_id).max_by_key(|log_id| log_id.term);
        self.check_vote(WHAT, vote, highest).await?;

        // `next` is `None` if the index overflows, so that any further entry is refused.
        let mut next = request.prev_log_id.as_ref().map_or(Some(0), |previous| previous.index.checked_add(1));
        let mut stamps = Vec::new();
        for entry in &request.entries {
            if next != Some(entry.log_id.index) {
                return Err(types::invalid(WHAT, "its entries do not follow one another"));
            }
            next = entry.log_id.index.checked_add(1);
            if let EntryPayload::Normal(batch) = &entry.payload {
                let stamp = batch.stamp().ok_or_else(|| types::invalid(WHAT, "an entry without a stamp"))?;
                stamps.push(EntryStamp { stamp, index: entry.log_id.index });
            }
        }
        self.check_stamps(WHAT, &stamps).await
    }

    /// Refuses a term far above those that this node and the voters know, and a log with a higher
    /// term than the vote.
    pub(super) async fn check_vote(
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
            let receiver = self.raft.server_metrics();
            let metrics = receiver.borrow_watched();
            (metrics.vote.leader_id.term, metrics.membership_config.nodes().next().is_none())
        };
        if is_plausible_term(term, known_term)
            || (has_no_cluster && term <= MAX_TERM_WITHOUT_CLUSTER)
            || is_plausible_term(term, self.recent_comparison().await.term)
        {
            return Ok(());
        }
        Err(types::invalid(what, format!("its term {term} is far above {known_term}, the highest known one")))
    }

    /// Refuses a timestamp that is far ahead, unless the voters have already applied that entry.
    async fn check_stamps(&self, what: &'static str, stamps: &[EntryStamp]) -> Result<(), InvalidData> {
        let furthest_ahead = |max_ahead: Duration, applied: u64| {
            let latest = self.time().plus_ms(max_ahead.as_millis() as u64);
            stamps.iter().filter(|entry| entry.stamp > latest && entry.index > applied).max().copied()
        };
        if furthest_ahead(MAX_STAMP_AHEAD, 0).is_none() {
            return Ok(());
        }

        // Only a suspect timestamp is worth waiting for a recent comparison of the clocks.
        let comparison = self.recent_comparison().await;
        let max_ahead = if comparison.is_certain { MAX_STAMP_AHEAD } else { MAX_STAMP_AHEAD_UNCERTAIN };
        let Some(EntryStamp { stamp, index }) = furthest_ahead(max_ahead, comparison.applied) else {
            return Ok(());
        };

        // After several clocks were wrong together, ledger time may already be that far ahead. Then
        // the leader's log may have more such entries.
        let ledger_time = self.ledger_time();
        let is_ledger_ahead = ledger_time > self.time().plus_ms(max_ahead.as_millis() as u64);
        if is_ledger_ahead && stamp <= ledger_time.plus_ms(MAX_STAMP_AHEAD.as_millis() as u64) {
            return Ok(());
        }

        let skew = describe_skew(time_offset_ms(stamp, self.time()));
        Err(types::invalid(what, format!("entry {index} is stamped {skew} of the time")))
    }

    /// Logs a refused message.
    pub(super) fn log_refused(&self, error: &InvalidData) {
        tracing::error!(%error, "a message from another node is refused");
    }
}
