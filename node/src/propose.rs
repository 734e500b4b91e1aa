//! Gets transactions decided: by this node's log if it leads, otherwise by the leader.
//!
//! A transaction passes these steps, in the order of this file:
//!
//! 1. [`Proposer::submit`] puts it into a queue, unless too much is waiting there already.
//! 2. The `Batcher` takes it out, together with everything else that waits. All of that becomes
//!    one log entry.
//! 3. `Forwarder::decide` appends the entry to the log and waits until it is applied. If this
//!    node does not lead, `Forwarder::forward` sends the transactions to the leader instead.
//! 4. `answer` hands each caller the answers to its own transactions.
//!
//! At most `IN_FLIGHT_MAX` entries are in flight. Transactions that arrive meanwhile go into the next entry.
//! So a lone caller is served at once, and many callers share an entry, its sync and its messages. One
//! refused transaction never affects the others.

use crate::health::durations::CommitTimes;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::{Consensus, Member, NodeId};
use bytes::Bytes;
use ledger::rules::SetPriority;
use ledger::{Answer, Call, Transaction, codec};
use platform::fatal::FatalSignal;
use proto::status;
use proto::v1::Reason;
use state::batch::SealedTransactions;
use state::batch::{Answers, Batch};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::Instant;
use tonic::Status;

/// The most transactions of one log entry, and of one message.
pub const BATCH_MAX: usize = proto::counted::BATCH_MAX;
/// The most bytes of transactions in one log entry, roughly.
const BATCH_BYTES_MAX: usize = 512 << 10;
/// The most bytes of one log entry. Followers cannot decode a larger one.
const ENTRY_BYTES_MAX: usize = codec::VALUE_MAX;
/// The most log entries in flight. Measured with 256 callers on two cores: 29.2, 31.1, 29.7 and
/// 29.2 thousand transactions a second with 1, 2, 4 and 8.
const IN_FLIGHT_MAX: usize = 2;
/// The most submissions that may wait. Further ones are refused with [`ProposeError::Busy`].
const QUEUE_MAX: usize = 16_384;
/// The most KiB of transactions that may wait.
const QUEUE_KIB_MAX: usize = 64 << 10;
/// The time for finding a leader. Clients wait a little longer, so they hear that there is none.
const LEADER_TIMEOUT: Duration = Duration::from_millis(3_500);
/// The time for one leader's answer. It is also the time for finding a second leader after the
/// first one has failed.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two attempts to find a leader.
const LEADER_POLL: Duration = Duration::from_millis(20);

/// The reason why transactions were not decided.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The queue is full. Nothing was proposed.
    #[error("too many transactions are waiting here")]
    Busy,
    /// Their senders must sign them. Nothing was proposed.
    #[error("the message is not signed by its sender")]
    NotSealed,
    /// No leader was found in time. Nothing was proposed.
    #[error("the cluster has no leader now")]
    NoLeader,
    /// Another node forwarded the transactions to this node, which does not lead. Nothing was proposed.
    #[error("this node does not lead")]
    NotLeader(Option<NodeId>),
    /// The transactions may have been decided or not. Ask again with the same request ids.
    #[error("the outcome is unknown")]
    Unknown,
}

impl ProposeError {
    /// The reason in the catalogue.
    pub(crate) fn reason(&self) -> Reason {
        match self {
            ProposeError::Busy => Reason::Overloaded,
            ProposeError::NotSealed => Reason::SealMissing,
            ProposeError::NoLeader | ProposeError::NotLeader(_) => Reason::NoLeader,
            ProposeError::Unknown => Reason::OutcomeUnknown,
        }
    }

    /// The error in a leader's answer to forwarded transactions.
    fn of_leader(status: &Status) -> ProposeError {
        match status::reason_of(status) {
            Some(Reason::Overloaded) => ProposeError::Busy,
            Some(Reason::SealMissing) => ProposeError::NotSealed,
            // This node was removed from the cluster.
            Some(Reason::MemberUnknown) => ProposeError::NoLeader,
            _ if status::never_connected(status) => ProposeError::NoLeader,
            // The connection may have broken before or after the leader received the transactions.
            _ => ProposeError::Unknown,
        }
    }
}

/// One answer for each transaction, in order.
type Decision = Result<Answers, ProposeError>;

/// Accepts transactions and returns their answers.
#[derive(Clone)]
pub struct Proposer {
    queue: mpsc::Sender<Submission>,
    room: Arc<Semaphore>,
    /// The times of the entries that this node has proposed.
    commit_times: Arc<CommitTimes>,
}

impl Proposer {
    /// Starts the task that proposes.
    pub fn start(consensus: Consensus, pool: Arc<ConnectionPool>, fatal: &FatalSignal) -> Proposer {
        let (queue, submissions) = mpsc::channel(QUEUE_MAX);
        let commit_times = Arc::<CommitTimes>::default();
        let forwarder = Arc::new(Forwarder { consensus, pool, commit_times: commit_times.clone() });
        let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
        let batcher = Batcher { submissions, left_over: VecDeque::new() };
        fatal.guard("the proposer", batcher.run(forwarder, in_flight));
        Proposer { queue, room: Arc::new(Semaphore::new(QUEUE_KIB_MAX)), commit_times }
    }

    /// The size of all transactions that wait, rounded up for each caller.
    pub(crate) fn waiting_bytes(&self) -> usize {
        (QUEUE_KIB_MAX - self.room.available_permits()) << 10
    }

    /// The times of the entries that this node has proposed.
    pub(crate) fn commit_times(&self) -> &CommitTimes {
        &self.commit_times
    }

    /// Decides up to [`BATCH_MAX`] transactions in order. Returns their answers in the same order.
    pub async fn submit(&self, transactions: impl Into<SealedTransactions>) -> Decision {
        self.enqueue(transactions.into(), false).await
    }

    /// Decides transactions that another node forwarded, if this node leads.
    pub async fn submit_forwarded(&self, transactions: SealedTransactions) -> Decision {
        self.enqueue(transactions, true).await
    }

    async fn enqueue(&self, content: SealedTransactions, forwarded: bool) -> Decision {
        let count = content.transactions.len();
        if count == 0 {
            return Ok(Answers::default());
        }
        let bytes = content.transactions.iter().map(size_of).sum::<usize>() + content.seal_bytes();
        if count > BATCH_MAX || bytes > ENTRY_BYTES_MAX / 2 {
            // The services check this for clients. A peer of another version might not.
            return Err(ProposeError::Busy);
        }
        let kib = (bytes / 1_024 + 1) as u32;
        let room = self.room.clone().try_acquire_many_owned(kib).map_err(|_| ProposeError::Busy)?;
        let (reply, decision) = oneshot::channel();
        let waiter = Waiter { count, reply, _room: room };
        self.queue.try_send(Submission { content, bytes, forwarded, waiter }).map_err(|full| match full {
            mpsc::error::TrySendError::Full(_) => ProposeError::Busy,
            mpsc::error::TrySendError::Closed(_) => ProposeError::NoLeader,
        })?;
        decision.await.unwrap_or(Err(ProposeError::Unknown))
    }
}

/// The size of a transaction in a log entry. It is a rough lower bound.
fn size_of(transaction: &Transaction) -> usize {
    let order = match &transaction.call {
        Call::SetPriority(SetPriority { order, .. }) => order.len() * 10,
        _ => 0,
    };
    192 + transaction.signature.len() + order
}

/// The transactions of one caller, in the queue.
struct Submission {
    content: SealedTransactions,
    bytes: usize,
    /// True if another node forwarded the transactions. They are not forwarded a second time.
    forwarded: bool,
    waiter: Waiter,
}

/// A caller that waits for the answers to its transactions.
struct Waiter {
    /// The number of its transactions.
    count: usize,
    reply: oneshot::Sender<Decision>,
    /// The caller's share of the queue.
    _room: OwnedSemaphorePermit,
}

/// Hands each caller the answers to its own transactions.
fn answer(waiters: Vec<Waiter>, mut decision: Decision) {
    for waiter in waiters {
        let own = match &mut decision {
            Ok(answers) => Ok(answers.split_to(waiter.count)),
            Err(why) => Err(why.clone()),
        };
        // A caller that no longer waits will ask again with the same request ids.
        waiter.reply.send(own).ok();
    }
}

/// Transactions that become one log entry.
struct Group {
    content: SealedTransactions,
    forwarded: bool,
    /// The callers, in the order of their transactions.
    waiters: Vec<Waiter>,
}

/// Gathers everything that waits in the queue into groups.
struct Batcher {
    submissions: mpsc::Receiver<Submission>,
    /// Submissions that did not fit into the last group, in their order. They come before those in the queue.
    left_over: VecDeque<Submission>,
}

impl Batcher {
    /// Runs until the node stops. `in_flight` has a permit for each log entry that may be in flight.
    async fn run(mut self, forwarder: Arc<Forwarder>, in_flight: Arc<Semaphore>) {
        loop {
            let permit = in_flight.clone().acquire_owned();
            let permit = match tokio::time::timeout(LEADER_TIMEOUT, permit).await {
                Ok(Ok(permit)) => permit,
                Ok(Err(_)) => return,
                Err(_) => {
                    // Nothing has been decided for a while, as under a leader that has lost its
                    // quorum. The transactions in the queue have not been proposed, so their
                    // callers may be told that there is no leader.
                    let all = std::iter::from_fn(|| self.take_waiting());
                    answer(all.map(|submission| submission.waiter).collect(), Err(ProposeError::NoLeader));
                    continue;
                }
            };
            let Some(group) = self.next_group().await else { return };
            forwarder.clone().decide(group, permit).await;
        }
    }

    /// Takes the oldest submission whose caller still waits. The others ask again, and an overloaded cluster would never
    /// catch up if it decided both.
    fn take_waiting(&mut self) -> Option<Submission> {
        let mut all =
            std::iter::from_fn(|| self.left_over.pop_front().or_else(|| self.submissions.try_recv().ok()));
        all.find(|submission| !submission.waiter.reply.is_closed())
    }

    /// Waits for a submission, and adds what else is in the queue, up to the limits of a log entry.
    /// Returns none when the node stops.
    ///
    /// Forwarded submissions share no group with those of this node's clients. A leader gets the two kinds mixed, so a
    /// group passes over the other kind, which makes the next group. Otherwise each change would cost a round trip.
    async fn next_group(&mut self) -> Option<Group> {
        let first = match self.left_over.pop_front() {
            Some(submission) => submission,
            None => {
                let first = self.submissions.recv().await?;
                // Callers that were just answered get a chance to submit again.
                tokio::task::yield_now().await;
                first
            }
        };
        let Submission { content, mut bytes, forwarded, waiter } = first;
        let mut group = Group { content, forwarded, waiters: vec![waiter] };
        let mut passed = Vec::new();
        while passed.len() < BATCH_MAX
            && let Some(next) = self.take_waiting()
        {
            if next.forwarded != forwarded {
                passed.push(next);
                continue;
            }
            bytes += next.bytes;
            let count = group.content.transactions.len() + next.content.transactions.len();
            if count > BATCH_MAX || bytes > BATCH_BYTES_MAX {
                passed.push(next);
                break;
            }
            group.content.append(next.content);
            group.waiters.push(next.waiter);
        }
        passed.into_iter().rev().for_each(|submission| self.left_over.push_front(submission));
        Some(group)
    }
}

/// Gets groups decided, by this node or by the leader.
struct Forwarder {
    consensus: Consensus,
    pool: Arc<ConnectionPool>,
    commit_times: Arc<CommitTimes>,
}

impl Forwarder {
    /// Gets a group decided and answers its callers.
    ///
    /// Returns as soon as the group has its place in the log, so that groups keep their order. A
    /// task waits for the answers. The permit is released once the group is decided.
    async fn decide(self: Arc<Self>, group: Group, permit: OwnedSemaphorePermit) {
        let Group { content, forwarded, waiters } = group;
        let stamp = if self.consensus.leads() { self.consensus.stamp().await } else { None };
        let Some(stamp) = stamp else {
            platform::spawn(async move {
                answer(waiters, self.forward(&content, forwarded, false).await);
                drop(permit);
            });
            return;
        };
        let batch = Batch::new(stamp, content);
        if batch.bytes().len() > ENTRY_BYTES_MAX {
            // The limits of the services keep submissions far below.
            tracing::error!(bytes = batch.bytes().len(), "an entry would be too large and was not proposed");
            answer(waiters, Err(ProposeError::Busy));
            return;
        }
        let proposed = Instant::now();
        let proposal = match self.consensus.propose(batch.clone()).await {
            Ok(proposal) => proposal,
            Err(fault) => {
                tracing::error!(%fault, "a batch could not be proposed");
                answer(waiters, Err(ProposeError::Unknown));
                return;
            }
        };
        platform::spawn(async move {
            let decision = match proposal.await {
                Ok(Ok(answers)) => {
                    self.commit_times.add(proposed);
                    Ok(answers)
                }
                // This node has lost leadership. The next leader decides, by the same request ids.
                Ok(Err(not_leader)) => match batch.sealed() {
                    Ok((_, content)) => self.forward(content, forwarded, not_leader.discarded).await,
                    Err(_) => Err(ProposeError::Unknown),
                },
                Err(_stopped) => Err(ProposeError::Unknown),
            };
            drop(permit);
            answer(waiters, decision);
        });
    }

    /// Gets transactions decided by the leader, which may be this node by now.
    ///
    /// Transactions that another node forwarded go back to it. `proposed` says that they were in
    /// this node's log for a while. Then another leader may have kept them, and their outcome is
    /// unknown until a leader has answered.
    async fn forward(&self, content: &SealedTransactions, forwarded: bool, proposed: bool) -> Decision {
        if forwarded {
            let leader = self.consensus.leader().map(|(node, _)| node);
            let other = leader.filter(|node| *node != self.pool.node());
            return Err(if proposed { ProposeError::Unknown } else { ProposeError::NotLeader(other) });
        }
        let begun = Instant::now();
        let encoded = Bytes::from(codec::encode(content));
        let mut unknown = proposed;
        loop {
            let mut asked = None;
            if let Some((leader, member)) = self.consensus.leader() {
                asked = Some(leader);
                let attempt = if leader == self.pool.node() {
                    self.propose_here(content).await
                } else {
                    self.ask_leader(leader, &member, &encoded, content.transactions.len()).await
                };
                match attempt {
                    Err(ProposeError::Unknown) => unknown = true,
                    Err(why @ (ProposeError::Busy | ProposeError::NotSealed)) if !unknown => return Err(why),
                    Err(_) => {}
                    decided => return decided,
                }
            }
            // A new leader gets more time, because it has not been asked yet.
            let leader = self.consensus.leader().map(|(node, _)| node);
            let is_new = leader.is_some_and(|leader| asked.is_some_and(|asked| asked != leader));
            if begun.elapsed() >= if is_new { FORWARD_TIMEOUT } else { LEADER_TIMEOUT } {
                return Err(if unknown { ProposeError::Unknown } else { ProposeError::NoLeader });
            }
            tokio::time::sleep(LEADER_POLL).await;
        }
    }

    /// Proposes transactions to this node's own log, and waits for the answers.
    async fn propose_here(&self, content: &SealedTransactions) -> Decision {
        let Some(stamp) = self.consensus.stamp().await else { return Err(ProposeError::NoLeader) };
        let batch = Batch::new(stamp, content.clone());
        let proposal = self.consensus.propose(batch).await.map_err(|_| ProposeError::Unknown)?;
        proposal.await.map_err(|_| ProposeError::Unknown)?.map_err(|_| ProposeError::Unknown)
    }

    /// Sends transactions to the leader, and waits for the answers.
    async fn ask_leader(&self, leader: NodeId, member: &Member, encoded: &Bytes, count: usize) -> Decision {
        let client = self.pool.client(leader, member, TrafficClass::Control);
        let mut client = client.map_err(|_| ProposeError::NoLeader)?;
        let request = proto::v1::ProposeRequest {
            header: Some(self.pool.header(leader, member)),
            hops: 1,
            transactions: encoded.clone(),
        };
        let reply = tokio::select! {
            biased;
            reply = tokio::time::timeout(FORWARD_TIMEOUT, client.propose(request)) => reply,
            // The old leader may hang. The new one knows what was decided.
            _ = self.consensus.led_by_another(leader) => return Err(ProposeError::Unknown),
        };
        let reply = reply.map_err(|_| ProposeError::Unknown)?;
        let reply = reply.map_err(|status| ProposeError::of_leader(&status))?.into_inner();
        if reply.unknown {
            return Err(ProposeError::Unknown);
        }
        if reply.answers.is_empty() {
            return Err(ProposeError::NotLeader(Some(reply.leader).filter(|leader| *leader != 0)));
        }
        match codec::decode::<Vec<Answer>>(&reply.answers) {
            Ok(answers) if answers.len() == count => Ok(answers.into()),
            Ok(_) | Err(_) => Err(ProposeError::Unknown),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::rules::Tick;
    use ledger::{Caller, Stamp};
    use platform::clock;

    /// The groups that a queue gives. Submissions and groups are written as their kind and their transactions. The
    /// callers with these numbers of transactions have given up.
    async fn groups(waiting: &[(bool, usize)], gone: &[usize]) -> Vec<(bool, Vec<usize>)> {
        let mut callers = Vec::new();
        let (queue, submissions) = mpsc::channel(QUEUE_MAX);
        let room = Arc::new(Semaphore::new(QUEUE_KIB_MAX));
        for (forwarded, count) in waiting.iter().copied() {
            let content = vec![clock::unsigned(Stamp(1), Caller::Node, Call::Tick(Tick)); count].into();
            let _room = room.clone().try_acquire_owned().expect("room");
            let (reply, caller) = oneshot::channel();
            callers.extend((!gone.contains(&count)).then_some(caller));
            let waiter = Waiter { count, reply, _room };
            assert!(queue.try_send(Submission { content, bytes: 1, forwarded, waiter }).is_ok());
        }
        drop(queue);
        let (mut batcher, mut groups) = (Batcher { submissions, left_over: VecDeque::new() }, Vec::new());
        while let Some(group) = batcher.next_group().await {
            groups.push((group.forwarded, group.waiters.iter().map(|waiter| waiter.count).collect()));
        }
        groups
    }

    #[tokio::test]
    async fn mixed_submissions_make_one_group_of_each_kind() {
        let mixed = [(true, 1), (false, 2), (true, 3), (false, 4), (true, 5)];
        assert_eq!(groups(&mixed, &[]).await, [(true, vec![1, 3, 5]), (false, vec![2, 4])]);
        // Each kind keeps its order when a group is full.
        let full = [(true, 1), (false, 2), (true, BATCH_MAX), (true, 3), (false, 4)];
        let wanted = [(true, vec![1]), (false, vec![2, 4]), (true, vec![BATCH_MAX]), (true, vec![3])];
        assert_eq!(groups(&full, &[]).await, wanted);
    }

    #[tokio::test]
    async fn what_nobody_waits_for_stays_out_of_the_log() {
        let waiting = [(false, 1), (false, 2), (true, 3), (false, 4), (true, 5)];
        assert_eq!(groups(&waiting, &[2, 3]).await, [(false, vec![1, 4]), (true, vec![5])]);
    }
}
