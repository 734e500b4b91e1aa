//! Sends entries in batches to the followers that no commit waits for.
//!
//! A message costs both ends much the same with one entry as with ten, and a commit needs only the quickest
//! majority. A follower is *needed* if it has acknowledged its last entry before the leader applied it. Any
//! other follower gets at most one message per [`BATCH_INTERVAL`], which adds no delay under light load.
//!
//! The followers that formed the quorum for the last entry are always needed, so a quorum always gets the
//! next entry at once. If one of them fails, the commit waits for the next batch to another follower, which
//! is needed from then on.

use super::entry_format::entry_size;
use super::types::{NodeId, TypeConfig};
use futures::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// The maximum number of entries that openraft puts into one append request, or one write to the log.
pub(super) const MAX_ENTRIES_PER_APPEND: u64 = 64;
/// The longest time for which a follower's entries are held back.
const BATCH_INTERVAL: Duration = Duration::from_millis(10);
/// After a message of this size, the next one is sent at once. Otherwise a lagging follower would never catch
/// up.
const FULL_BATCH_BYTES: usize = 64 << 10;

/// Which followers get entries without delay.
#[derive(Debug, Default)]
pub(super) struct FollowerPacers(Mutex<BTreeMap<NodeId, watch::Sender<bool>>>);

impl FollowerPacers {
    /// Starts pacing a new stream to a follower, which at first gets entries without delay. `applied` is this
    /// node's last applied index.
    pub fn begin(&self, follower: NodeId, applied: watch::Receiver<u64>) -> Pacer {
        let is_needed = watch::Sender::new(true);
        self.0.lock().insert(follower, is_needed.clone());
        Pacer { is_needed, applied, matched: 0 }
    }

    /// Sends a follower its delayed entries at once, because a request on that node waits for them.
    pub fn send_without_delay(&self, follower: NodeId) {
        if let Some(is_needed) = self.0.lock().get(&follower) {
            is_needed.send_if_modified(|is_needed| !std::mem::replace(is_needed, true));
        }
    }
}

/// Throttles the entries for one follower.
pub(super) struct Pacer {
    is_needed: watch::Sender<bool>,
    applied: watch::Receiver<u64>,
    /// The last index that the follower has acknowledged.
    matched: u64,
}

impl Pacer {
    /// Records an acknowledgement. Only that of a new entry changes whether the follower is needed.
    pub fn acknowledge(&mut self, index: u64) {
        if index > self.matched {
            self.matched = index;
            let is_in_time = index > *self.applied.borrow();
            self.is_needed
                .send_if_modified(|is_needed| std::mem::replace(is_needed, is_in_time) != is_in_time);
        }
    }

    /// Throttles openraft's append requests. openraft puts the entries that accumulate during a delay into
    /// the next request.
    pub fn throttle_requests<S>(&self, requests: S) -> impl Stream<Item = S::Item> + Send + use<S>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin + Send,
    {
        let start = (requests, self.is_needed.subscribe(), None);
        futures::stream::unfold(start, |(mut requests, mut is_needed, due)| async move {
            let is_held = !*is_needed.borrow();
            if is_held && let Some(due) = due {
                // A timeout ends the delay, too.
                timeout_at(due, is_needed.wait_for(|is_needed| *is_needed)).await.ok();
            }
            let request = requests.next().await?;
            let is_full = request.entries.len() as u64 >= MAX_ENTRIES_PER_APPEND
                || request.entries.iter().map(entry_size).sum::<usize>() >= FULL_BATCH_BYTES;
            let due = (!is_full).then(|| Instant::now() + BATCH_INTERVAL);
            Some((request, (requests, is_needed, due)))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::{Entry, VoteBytes, to_raft_log_id};
    use futures::stream::BoxStream;
    use openraft::EntryPayload;
    use state::LogId;
    use state::batch::Batch;

    const FOLLOWER: NodeId = 2;
    const APPLIED: u64 = 5;

    type Requests = BoxStream<'static, AppendEntriesRequest<TypeConfig>>;

    /// A follower for which requests with so many entries of this size are always ready. It has got the first
    /// one.
    async fn follower(paces: &FollowerPacers, entries: u64, bytes: usize) -> (Pacer, Requests) {
        let entry = move |index| Entry {
            log_id: to_raft_log_id(LogId { term: 1, node: 1, index }),
            payload: EntryPayload::Normal(Batch::from_bytes(vec![0; bytes].into())),
        };
        let request = move || AppendEntriesRequest {
            vote: VoteBytes { term: 1, node: 1, committed: true }.into(),
            prev_log_id: None,
            leader_commit: None,
            entries: (0..entries).map(entry).collect(),
        };
        let pace = paces.begin(FOLLOWER, watch::channel(APPLIED).1);
        let mut requests = pace.throttle_requests(futures::stream::repeat_with(request)).boxed();
        requests.next().await;
        (pace, requests)
    }

    async fn delay(requests: &mut Requests) -> Duration {
        let started = Instant::now();
        requests.next().await;
        started.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_follower_that_came_too_late_gets_batches() {
        let (mut pace, mut requests) = follower(&FollowerPacers::default(), 1, 100).await;
        assert_eq!(delay(&mut requests).await, Duration::ZERO);
        pace.acknowledge(APPLIED);
        assert_eq!(delay(&mut requests).await, BATCH_INTERVAL);
        tokio::time::advance(BATCH_INTERVAL).await;
        assert_eq!(delay(&mut requests).await, Duration::ZERO, "after a quiet time");
        pace.acknowledge(APPLIED + 1);
        assert_eq!(delay(&mut requests).await, Duration::ZERO, "a commit waits for it");
    }

    #[tokio::test(start_paused = true)]
    async fn the_answer_to_a_commit_index_does_not_make_a_follower_late() {
        let (applied, receiver) = watch::channel(APPLIED);
        let mut pace = FollowerPacers::default().begin(FOLLOWER, receiver);
        pace.acknowledge(APPLIED + 1);
        applied.send_replace(APPLIED + 1);
        pace.acknowledge(APPLIED + 1);
        assert!(*pace.is_needed.borrow());
    }

    #[tokio::test(start_paused = true)]
    async fn a_reader_does_not_wait_for_a_batch() {
        let paces = FollowerPacers::default();
        let (mut pace, mut requests) = follower(&paces, 1, 100).await;
        pace.acknowledge(APPLIED);
        let read = async {
            tokio::time::sleep(BATCH_INTERVAL / 5).await;
            paces.send_without_delay(FOLLOWER);
        };
        assert_eq!(tokio::join!(delay(&mut requests), read).0, BATCH_INTERVAL / 5);
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_lags_catches_up_at_full_speed() {
        for (entries, bytes) in [(MAX_ENTRIES_PER_APPEND, 100), (1, FULL_BATCH_BYTES)] {
            let (mut pace, mut requests) = follower(&FollowerPacers::default(), entries, bytes).await;
            pace.acknowledge(APPLIED);
            assert_eq!(delay(&mut requests).await, Duration::ZERO);
        }
    }
}
