//! Proposals: gets transactions decided, by this node's log if it leads, and otherwise by forwarding them.
//!
//! A transaction passes these steps:
//!
//! 1. [`Proposer::submit`] puts it into the queue of its lane (`lanes`), unless admission control refuses it
//!    because that lane is overloaded (`admission`).
//! 2. The `Batcher` takes it out, together with everything else that waits there. All of that becomes
//!    one log entry (`queue`).
//! 3. `Forwarder::decide` appends the entry to the log and waits until it is applied. If this
//!    node does not lead, `Forwarder::forward` sends the transactions to the leader instead.
//! 4. `answer_waiters` hands each caller the answers to its own transactions.
//!
//! Each lane has few entries in flight (`crate::pipeline`). Transactions that arrive meanwhile go into the
//! next entry. So a lone caller is served at once, and many callers share an entry, its sync and its messages
//! (group commit). One refused transaction never affects the others.

mod admission;
mod lanes;
mod queue;
pub(crate) mod screening;

pub(crate) use admission::AdmissionPermit;
pub use admission::RETRY_AFTER;

use crate::health::durations::CommitTimes;
use crate::pipeline::Slot;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::{Consensus, Member, NodeId};
use admission::AdmissionControl;
use bytes::Bytes;
use host::fatal::FatalSignal;
use lanes::Lane;
use ledger::{Answer, Senders, Stamp, codec, level};
use proto::counted::SHORT_MAX;
use proto::status;
use proto::v1::Reason;
use queue::{EntryGroup, Queue, answer_waiters};
use screening::PanicScreening;
use state::State;
use state::batch::{Answers, Batch, SignedTransactions};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// The maximum number of transactions of one log entry, and of one message.
pub const BATCH_MAX: usize = proto::counted::BATCH_MAX;
/// The maximum number of bytes of one log entry. Followers cannot decode a larger one.
const MAX_ENTRY_BYTES: usize = codec::MAX_VALUE_BYTES;
/// The timeout for finding a leader. Clients wait a little longer, so they hear that there is none.
const LEADER_TIMEOUT: Duration = Duration::from_millis(3_500);
/// The timeout for one leader's response. It is also the timeout for finding a second leader after the
/// first one has failed.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between two attempts to find a leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The reason why transactions were not decided.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The lane is full. Nothing was proposed. Retry after [`RETRY_AFTER`].
    #[error("too many transactions are waiting here")]
    Overloaded,
    /// Sender signatures are required, but missing. Nothing was proposed.
    #[error("the message is not signed by its sender")]
    NotSigned,
    /// No leader was found in time. Nothing was proposed.
    #[error("the cluster has no leader now")]
    NoLeader,
    /// Another node forwarded the transactions to this node, which does not lead. Nothing was proposed.
    #[error("this node does not lead")]
    NotLeader(Option<NodeId>),
    /// The transactions may have been decided or not. Retry with the same request ids.
    #[error("the outcome is unknown")]
    Unknown,
}

impl ProposeError {
    /// The reason in the catalogue.
    pub(crate) fn reason(&self) -> Reason {
        match self {
            ProposeError::Overloaded => Reason::Overloaded,
            ProposeError::NotSigned => Reason::SealMissing,
            ProposeError::NoLeader | ProposeError::NotLeader(_) => Reason::NoLeader,
            ProposeError::Unknown => Reason::OutcomeUnknown,
        }
    }

    /// The error in a leader's response to forwarded transactions.
    fn from_leader_status(status: &Status) -> ProposeError {
        match status::reason_of(status) {
            Some(Reason::Overloaded) => ProposeError::Overloaded,
            Some(Reason::SealMissing) => ProposeError::NotSigned,
            // This node was removed from the cluster.
            Some(Reason::MemberUnknown) => ProposeError::NoLeader,
            _ if status::never_connected(status) => ProposeError::NoLeader,
            // The connection may have broken before or after the leader received the transactions.
            _ => ProposeError::Unknown,
        }
    }
}

/// Where transactions come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Submitter {
    /// A client or a task of this node.
    Local,
    /// Another node has forwarded them. They are not forwarded a second time.
    Peer,
}

/// One answer for each transaction, in order.
type Decision = Result<Answers, ProposeError>;

/// Accepts transactions and returns their answers.
#[derive(Clone)]
pub struct Proposer {
    admission: AdmissionControl,
    /// The queue of each lane.
    queues: [Queue; Lane::COUNT],
    forwarder: Arc<Forwarder>,
}

impl Proposer {
    /// Starts the tasks that propose.
    pub fn start(
        consensus: Consensus,
        pool: Arc<ConnectionPool>,
        state: State,
        fatal: &FatalSignal,
    ) -> Proposer {
        let commit_times = CommitTimes::default();
        let screening = PanicScreening::new(state.clone());
        let forwarder = Arc::new(Forwarder { consensus, pool, commit_times, state, screening });
        let admission = AdmissionControl::new();
        let queues = Lane::ALL.map(|lane| {
            let (queue, batcher) = Queue::new(lane);
            fatal.spawn_critical("the proposer", batcher.run(forwarder.clone(), admission.clone()));
            queue
        });
        Proposer { admission, queues, forwarder }
    }

    /// The size of all transactions that wait, rounded up for each caller.
    pub(crate) fn waiting_bytes(&self) -> usize {
        self.queues.iter().map(Queue::waiting_bytes).sum()
    }

    /// The commit latencies of the entries that this node has proposed.
    pub(crate) fn commit_times(&self) -> &CommitTimes {
        &self.forwarder.commit_times
    }

    /// The check for transactions that would panic, if it is on.
    pub(crate) fn screening(&self) -> Option<&PanicScreening> {
        Some(&self.forwarder.screening).filter(|screening| screening.is_on())
    }

    /// Decides up to [`BATCH_MAX`] transactions in order. Returns their answers in the same order.
    pub async fn submit(&self, transactions: impl Into<SignedTransactions>) -> Decision {
        self.submit_admitted(transactions.into(), None).await
    }

    /// Admits a long message before it is decoded, so that shedding it costs little. Returns none for a short
    /// message, whose lane is not known yet.
    pub(crate) fn admit_early(&self, count: usize) -> Result<Option<AdmissionPermit>, ProposeError> {
        if count <= SHORT_MAX {
            return Ok(None);
        }
        let admission = self.admission.admit(Lane::Bulk, count).ok_or(ProposeError::Overloaded)?;
        Ok(Some(admission))
    }

    /// Decides transactions like [`submit`](Self::submit), with the result of
    /// [`admit_early`](Self::admit_early).
    pub(crate) async fn submit_admitted(
        &self,
        content: SignedTransactions,
        admission: Option<AdmissionPermit>,
    ) -> Decision {
        let admission = match admission {
            Some(admission) => admission,
            None => self.admit(&content, Lane::of(&content.transactions))?,
        };
        self.decide(content, admission, Submitter::Local).await
    }

    /// Decides transactions that another node has forwarded, if this node leads. Transactions that the other
    /// node has batched from short messages never use the bulk lane, however many they are.
    pub async fn submit_forwarded(
        &self,
        content: SignedTransactions,
        is_from_short_messages: bool,
    ) -> Decision {
        let lane = if is_from_short_messages {
            Lane::of_short_messages(&content.transactions)
        } else {
            Lane::of(&content.transactions)
        };
        let admission = self.admit(&content, lane)?;
        self.decide(content, admission, Submitter::Peer).await
    }

    fn admit(&self, content: &SignedTransactions, lane: Lane) -> Result<AdmissionPermit, ProposeError> {
        self.admission.admit(lane, content.transactions.len()).ok_or(ProposeError::Overloaded)
    }

    /// Decides a message in one log entry, or in several if it is too long.
    async fn decide(
        &self,
        content: SignedTransactions,
        admission: AdmissionPermit,
        submitter: Submitter,
    ) -> Decision {
        // A follower keeps the lanes apart, because the leader infers a group's lane from its transactions.
        let leads = self.forwarder.consensus.leads();
        let lane = if leads { admission.queue() } else { admission.lane };
        let count = content.transactions.len();
        if count == 0 {
            return Ok(Answers::default());
        }
        if count > BATCH_MAX {
            // The services check this for clients. A peer of another version might not.
            return Err(ProposeError::Overloaded);
        }

        // A follower screens a peer's message, too, because it may become the leader before the message is
        // proposed.
        if let Some(screening) = self.screening().filter(|_| leads || submitter == Submitter::Peer) {
            let panics = screening.find_panics(self.forwarder.consensus.time(), &content.transactions).await;
            if !panics.is_ok_and(|panics| panics.is_empty()) {
                // Every version understands this as "not proposed, try later".
                return Err(ProposeError::Overloaded);
            }
        }

        // Only the leader splits a message. A sender signature covers its whole message, which must stay in
        // one entry.
        let may_split = leads && content.seals.is_empty();
        let answers = if may_split && count > self.admission.max_entry_len(lane) {
            self.decide_in_parts(content, lane, submitter).await?
        } else {
            self.queues[lane as usize].decide(content, submitter).await?
        };
        admission.record_decided();
        Ok(answers)
    }

    /// Proposes each part only after the previous one is decided. Otherwise, a change of the leader could
    /// lose the enrolment in one part, and the credit in the next one would be refused for good.
    async fn decide_in_parts(
        &self,
        content: SignedTransactions,
        lane: Lane,
        submitter: Submitter,
    ) -> Decision {
        let mut answers = Vec::with_capacity(content.transactions.len());
        let mut remaining = content.transactions.into_iter();
        while remaining.len() > 0 {
            let transactions: Vec<_> = remaining.by_ref().take(self.admission.max_entry_len(lane)).collect();
            let senders = content.senders.slice(answers.len(), transactions.len());
            let part = SignedTransactions { transactions, seals: Vec::new(), senders };
            match self.queues[lane as usize].decide(part, submitter).await {
                Ok(more) => answers.extend_from_slice(&more),
                Err(error) if answers.is_empty() => return Err(error),
                // Earlier parts are decided, so an error that says "nothing was proposed" would be false.
                Err(_) => return Err(ProposeError::Unknown),
            }
        }
        Ok(answers.into())
    }
}

/// Gets groups of transactions decided, by this node or by the leader.
struct Forwarder {
    consensus: Consensus,
    pool: Arc<ConnectionPool>,
    /// The commit latencies of the entries that this node has proposed.
    commit_times: CommitTimes,
    state: State,
    screening: PanicScreening,
}

/// Transactions as they are sent to the leader.
struct EncodedTransactions {
    transactions: Bytes,
    senders: Bytes,
    count: usize,
}

impl Forwarder {
    /// Builds a log entry. Below `level::SENDERS` it drops the senders, because an older member could not
    /// read them. Only the leader decides this: a lagging follower would drop senders that are required.
    fn batch(&self, stamp: Stamp, mut content: SignedTransactions) -> Batch {
        if self.state.rule_level() < level::SENDERS {
            content.senders = Senders::default();
        }
        Batch::new(stamp, content)
    }

    /// Gets a group decided and answers its callers.
    ///
    /// Returns as soon as the group has its index in the log, so that groups keep their order. A
    /// task waits for the answers. The slot is released once the group is decided.
    async fn decide(self: Arc<Self>, group: EntryGroup, slot: Slot) {
        let begun_at = Instant::now();
        let EntryGroup { lane, content, submitter, waiters } = group;
        let stamp = if self.consensus.leads() { self.consensus.stamp().await } else { None };
        let Some(stamp) = stamp else {
            host::spawn(async move {
                let was_in_log = false;
                answer_waiters(waiters, self.forward(&content, lane, submitter, was_in_log).await);
                slot.release(begun_at);
            });
            return;
        };

        let batch = self.batch(stamp, content);
        if batch.bytes().len() > MAX_ENTRY_BYTES {
            // The limits of the services keep submissions far below this size.
            tracing::error!(bytes = batch.bytes().len(), "an entry would be too large and was not proposed");
            answer_waiters(waiters, Err(ProposeError::Overloaded));
            return;
        }

        let proposed_at = Instant::now();
        let proposal = match self.consensus.propose(batch.clone()).await {
            Ok(proposal) => proposal,
            Err(fault) => {
                tracing::error!(%fault, "a batch could not be proposed");
                answer_waiters(waiters, Err(ProposeError::Unknown));
                return;
            }
        };

        host::spawn(async move {
            let decision = match proposal.await {
                Ok(Ok(answers)) => {
                    self.commit_times.add(proposed_at);
                    Ok(answers)
                }
                // This node has lost leadership. The next leader decides, by the same request ids.
                Ok(Err(not_leader)) => match batch.signed() {
                    Ok((_, content)) => self.forward(content, lane, submitter, not_leader.discarded).await,
                    Err(_) => Err(ProposeError::Unknown),
                },
                Err(_stopped) => Err(ProposeError::Unknown),
            };
            slot.release(begun_at);
            answer_waiters(waiters, decision);
        });
    }

    /// Gets transactions decided by the leader, which may be this node by now.
    ///
    /// Transactions that another node has forwarded go back to it. `was_in_log` says that they were in
    /// this node's log for a while. Then another leader may have kept them, and their outcome is
    /// unknown until a leader has answered.
    async fn forward(
        &self,
        content: &SignedTransactions,
        lane: Lane,
        submitter: Submitter,
        was_in_log: bool,
    ) -> Decision {
        if submitter == Submitter::Peer {
            let leader = self.consensus.leader_id();
            let other = leader.filter(|node| *node != self.pool.node());
            return Err(if was_in_log { ProposeError::Unknown } else { ProposeError::NotLeader(other) });
        }

        let started = Instant::now();
        let encoded = EncodedTransactions {
            transactions: codec::encode(content).into(),
            senders: codec::encode(&content.senders).into(),
            count: content.transactions.len(),
        };
        let mut is_outcome_unknown = was_in_log;
        loop {
            let mut tried_leader = None;
            if let Some((leader, member)) = self.consensus.leader() {
                tried_leader = Some(leader);
                let attempt = if leader == self.pool.node() {
                    self.propose_locally(content).await
                } else {
                    self.send_to_leader(leader, &member, lane, &encoded).await
                };
                match attempt {
                    Err(ProposeError::Unknown) => is_outcome_unknown = true,
                    Err(error @ (ProposeError::Overloaded | ProposeError::NotSigned)) => {
                        // After an unknown outcome, the caller must not hear that nothing was proposed.
                        if !is_outcome_unknown {
                            return Err(error);
                        }
                    }
                    Err(ProposeError::NoLeader | ProposeError::NotLeader(_)) => {}
                    decided => return decided,
                }
            }

            // A new leader gets more time, because it has not been asked yet.
            let timeout = match (tried_leader, self.consensus.leader_id()) {
                (Some(tried), Some(leader)) if tried != leader => FORWARD_TIMEOUT,
                _ => LEADER_TIMEOUT,
            };
            if started.elapsed() >= timeout {
                return Err(if is_outcome_unknown { ProposeError::Unknown } else { ProposeError::NoLeader });
            }
            tokio::time::sleep(LEADER_POLL_INTERVAL).await;
        }
    }

    /// Proposes transactions to this node's own log, and waits for the answers.
    async fn propose_locally(&self, content: &SignedTransactions) -> Decision {
        let Some(stamp) = self.consensus.stamp().await else { return Err(ProposeError::NoLeader) };
        let batch = self.batch(stamp, content.clone());
        let proposal = self.consensus.propose(batch).await.map_err(|_| ProposeError::Unknown)?;
        match proposal.await {
            Ok(Ok(answers)) => Ok(answers),
            Ok(Err(_)) | Err(_) => Err(ProposeError::Unknown),
        }
    }

    /// Sends transactions to the leader, and waits for the answers.
    async fn send_to_leader(
        &self,
        leader: NodeId,
        member: &Member,
        lane: Lane,
        encoded: &EncodedTransactions,
    ) -> Decision {
        let class = if lane == Lane::Bulk { TrafficClass::Entries } else { TrafficClass::Control };
        let client = self.pool.client(leader, member, class);
        let mut client = client.map_err(|_| ProposeError::NoLeader)?;
        let request = proto::v1::ProposeRequest {
            header: Some(self.pool.header(leader, member)),
            hops: 1,
            transactions: encoded.transactions.clone(),
            senders: encoded.senders.clone(),
            were_short: lane != Lane::Bulk,
        };

        let reply = tokio::select! {
            biased;
            reply = tokio::time::timeout(FORWARD_TIMEOUT, client.propose(request)) => reply,
            // The old leader may hang. The new one knows what was decided.
            _ = self.consensus.wait_for_other_leader(leader) => return Err(ProposeError::Unknown),
        };

        let reply = reply.map_err(|_| ProposeError::Unknown)?;
        let reply = reply.map_err(|status| ProposeError::from_leader_status(&status))?.into_inner();
        if reply.unknown {
            return Err(ProposeError::Unknown);
        }
        if reply.answers.is_empty() {
            return Err(ProposeError::NotLeader(Some(reply.leader).filter(|leader| *leader != 0)));
        }
        match codec::decode::<Vec<Answer>>(&reply.answers) {
            Ok(answers) if answers.len() == encoded.count => Ok(answers.into()),
            Ok(_) | Err(_) => Err(ProposeError::Unknown),
        }
    }
}
