//! The queue of a lane, and the batcher that gathers its messages into log entries (group commit).

use super::admission::AdmissionControl;
use super::lanes::Lane;
use super::{BATCH_MAX, Decision, Forwarder, LEADER_TIMEOUT, MAX_ENTRY_BYTES, ProposeError, Submitter};
use crate::pipeline::Pipeline;
use ledger::rules::SetPriority;
use ledger::{Call, Transaction};
use state::batch::SignedTransactions;
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

/// The number of a lane's entries that may always be in flight. Measured with 256 callers on two cores: 29.2,
/// 31.1, 29.7 and 29.2 thousand transactions a second with 1, 2, 4 and 8.
const BASE_ENTRIES_IN_FLIGHT: usize = 2;
/// The maximum number of bytes of transactions in one log entry, roughly.
const MAX_GROUP_BYTES: usize = 512 << 10;
/// The maximum number of submissions that may wait. Further ones are refused with
/// [`ProposeError::Overloaded`].
const MAX_QUEUED_SUBMISSIONS: usize = 16_384;
/// The maximum number of KiB of transactions that may wait.
const MAX_QUEUED_KIB: usize = 64 << 10;
/// The approximate size of an encoded transaction without its signature and lists.
const TRANSACTION_BYTES: usize = 192;
/// The size of one relation's id in the order of a `SetPriority`.
const RELATION_ID_BYTES: usize = 10;

/// The sending end of a lane's queue.
#[derive(Clone)]
pub(super) struct Queue {
    submissions: mpsc::Sender<Submission>,
    /// One permit for each KiB that may still be queued.
    capacity: Arc<Semaphore>,
}

impl Queue {
    /// Creates a queue, and the batcher at its receiving end.
    pub(super) fn new(lane: Lane) -> (Queue, Batcher) {
        let (submissions, receiver) = mpsc::channel(MAX_QUEUED_SUBMISSIONS);
        let batcher = Batcher { lane, submissions: receiver, deferred: VecDeque::new() };
        (Queue { submissions, capacity: Arc::new(Semaphore::new(MAX_QUEUED_KIB)) }, batcher)
    }

    /// The size of all transactions that wait, rounded up for each caller.
    pub(super) fn waiting_bytes(&self) -> usize {
        (MAX_QUEUED_KIB - self.capacity.available_permits()) << 10
    }

    /// Gets transactions decided in one log entry.
    pub(super) async fn decide(&self, content: SignedTransactions, submitter: Submitter) -> Decision {
        self.push(content, submitter)?.await.unwrap_or(Err(ProposeError::Unknown))
    }

    fn push(
        &self,
        content: SignedTransactions,
        submitter: Submitter,
    ) -> Result<oneshot::Receiver<Decision>, ProposeError> {
        let count = content.transactions.len();
        let bytes =
            content.transactions.iter().map(estimated_size).sum::<usize>() + content.signature_bytes();
        if bytes > MAX_ENTRY_BYTES / 2 {
            // The services check this for clients. A peer of another version might not.
            return Err(ProposeError::Overloaded);
        }

        let kib = (bytes / 1_024 + 1) as u32;
        let permit =
            self.capacity.clone().try_acquire_many_owned(kib).map_err(|_| ProposeError::Overloaded)?;
        let (reply, decision) = oneshot::channel();
        let waiter = Waiter { count, reply, _permit: permit };
        match self.submissions.try_send(Submission { content, bytes, submitter, waiter }) {
            Ok(()) => Ok(decision),
            Err(mpsc::error::TrySendError::Full(_)) => Err(ProposeError::Overloaded),
            Err(mpsc::error::TrySendError::Closed(_)) => Err(ProposeError::NoLeader),
        }
    }
}

/// The size of a transaction in a log entry. It is a rough lower bound.
fn estimated_size(transaction: &Transaction) -> usize {
    let order_bytes = match &transaction.call {
        Call::SetPriority(SetPriority { order, .. }) => order.len() * RELATION_ID_BYTES,
        _ => 0,
    };
    TRANSACTION_BYTES + transaction.signature.len() + order_bytes
}

/// The transactions of one caller, in the queue.
struct Submission {
    content: SignedTransactions,
    bytes: usize,
    submitter: Submitter,
    waiter: Waiter,
}

/// A caller that waits for the answers to its transactions.
pub(super) struct Waiter {
    /// The number of its transactions.
    count: usize,
    reply: oneshot::Sender<Decision>,
    /// The caller's share of the queue.
    _permit: OwnedSemaphorePermit,
}

/// Hands each caller the answers to its own transactions.
pub(super) fn answer_waiters(waiters: Vec<Waiter>, mut decision: Decision) {
    for waiter in waiters {
        let own = match &mut decision {
            Ok(answers) => Ok(answers.split_to(waiter.count)),
            Err(error) => Err(error.clone()),
        };
        // A caller that no longer waits will retry with the same request ids.
        waiter.reply.send(own).ok();
    }
}

/// Transactions that become one log entry.
pub(super) struct EntryGroup {
    pub(super) lane: Lane,
    pub(super) content: SignedTransactions,
    pub(super) submitter: Submitter,
    /// The callers, in the order of their transactions.
    pub(super) waiters: Vec<Waiter>,
}

/// Gathers everything that waits in the queue into groups.
pub(super) struct Batcher {
    lane: Lane,
    submissions: mpsc::Receiver<Submission>,
    /// Submissions that did not fit into the last group, in their order. They come before those in the queue.
    deferred: VecDeque<Submission>,
}

impl Batcher {
    /// Runs until the node stops.
    pub(super) async fn run(mut self, forwarder: Arc<Forwarder>, control: AdmissionControl) {
        let lane = self.lane;
        // Payments wait for all bulk entries in flight, so keep those few.
        let pipeline = if lane == Lane::Bulk {
            Pipeline::fixed(BASE_ENTRIES_IN_FLIGHT)
        } else {
            Pipeline::adaptive(BASE_ENTRIES_IN_FLIGHT)
        };
        // A follower forwards groups of the maximum size, because the leader splits them.
        let max_len = || if forwarder.consensus.leads() { control.max_entry_len(lane) } else { BATCH_MAX };
        loop {
            let slot = match tokio::time::timeout(LEADER_TIMEOUT, pipeline.reserve()).await {
                Ok(slot) => slot,
                Err(_) => {
                    // Nothing has been decided for a while, as under a leader that has lost its
                    // quorum. The transactions in the queue have not been proposed, so their
                    // callers may be told that there is no leader.
                    let queued = std::iter::from_fn(|| self.take_waiting());
                    let waiters = queued.map(|submission| submission.waiter).collect();
                    answer_waiters(waiters, Err(ProposeError::NoLeader));
                    continue;
                }
            };
            let Some(group) = self.next_group(&max_len).await else { return };
            forwarder.clone().decide(group, slot).await;
        }
    }

    /// Takes the oldest submission whose caller still waits, and drops abandoned ones before it. Their
    /// callers retry, and an overloaded cluster would never catch up if it decided both copies.
    fn take_waiting(&mut self) -> Option<Submission> {
        loop {
            let submission = match self.deferred.pop_front() {
                Some(deferred) => deferred,
                None => self.submissions.try_recv().ok()?,
            };
            if !submission.waiter.reply.is_closed() {
                return Some(submission);
            }
        }
    }

    /// Waits for a submission, and adds what else is in the queue, up to `max_len` transactions.
    /// Returns none when the node stops.
    ///
    /// Forwarded submissions share no group with those of this node's clients. A leader gets the two kinds
    /// mixed, so a group skips the other kind, which makes the next group. Otherwise, each change of kind
    /// would cost a round trip.
    async fn next_group(&mut self, max_len: impl Fn() -> usize) -> Option<EntryGroup> {
        let first = match self.take_waiting() {
            Some(submission) => submission,
            None => self.submissions.recv().await?,
        };
        // Callers that were just answered get a chance to submit again.
        tokio::task::yield_now().await;

        let Submission { content, mut bytes, submitter, waiter } = first;
        let mut group = EntryGroup { lane: self.lane, content, submitter, waiters: vec![waiter] };
        let max_len = max_len();
        let mut skipped = Vec::new();
        while skipped.len() < BATCH_MAX
            && let Some(next) = self.take_waiting()
        {
            if next.submitter != submitter {
                skipped.push(next);
                continue;
            }
            bytes += next.bytes;
            let count = group.content.transactions.len() + next.content.transactions.len();
            if count > max_len || bytes > MAX_GROUP_BYTES {
                skipped.push(next);
                break;
            }
            group.content.append(next.content);
            group.waiters.push(next.waiter);
        }

        for submission in skipped.into_iter().rev() {
            self.deferred.push_front(submission);
        }
        Some(group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Submitter::{Local, Peer};
    use host::clock;
    use ledger::rules::Tick;
    use ledger::{Caller, Stamp};

    /// Queues submissions, each given as `(submitter, number of transactions)`, and returns the resulting
    /// groups. The callers whose numbers are in `abandoned` have given up.
    async fn groups(waiting: &[(Submitter, usize)], abandoned: &[usize]) -> Vec<(Submitter, Vec<usize>)> {
        let mut callers = Vec::new();
        let (queue, mut batcher) = Queue::new(Lane::Bulk);
        for (submitter, count) in waiting.iter().copied() {
            let content =
                vec![clock::unsigned_transaction(Stamp(1), Caller::Node, Call::Tick(Tick)); count].into();
            let caller = queue.push(content, submitter).expect("room");
            if !abandoned.contains(&count) {
                callers.push(caller);
            }
        }
        drop(queue);
        let mut groups = Vec::new();
        while let Some(group) = batcher.next_group(|| 100).await {
            groups.push((group.submitter, group.waiters.iter().map(|waiter| waiter.count).collect()));
        }
        groups
    }

    #[tokio::test]
    async fn mixed_submissions_make_one_group_of_each_kind() {
        let mixed = [(Peer, 1), (Local, 2), (Peer, 3), (Local, 4), (Peer, 5)];
        assert_eq!(groups(&mixed, &[]).await, [(Peer, vec![1, 3, 5]), (Local, vec![2, 4])]);
        // Each kind keeps its order when a group is full.
        let full = [(Peer, 1), (Local, 2), (Peer, 100), (Peer, 3), (Local, 4)];
        let wanted = [(Peer, vec![1]), (Local, vec![2, 4]), (Peer, vec![100]), (Peer, vec![3])];
        assert_eq!(groups(&full, &[]).await, wanted);
    }

    #[tokio::test]
    async fn what_nobody_waits_for_stays_out_of_the_log() {
        let waiting = [(Local, 1), (Local, 2), (Peer, 3), (Local, 4), (Peer, 5)];
        assert_eq!(groups(&waiting, &[2, 3]).await, [(Local, vec![1, 4]), (Peer, vec![5])]);
    }
}
