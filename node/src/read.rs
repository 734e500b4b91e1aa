//! Linearizable and weaker reads: makes sure that a query sees data that is new enough.
//!
//! A node may lag behind the leader. Before a linearizable read, it therefore asks the leader for a *read
//! index*, and waits until it has applied that entry. `node/src/raft/consensus/read_index.rs` has the
//! leader's part.

use crate::pipeline::{Pipeline, Slot};
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::{Consensus, Member, NodeId};
use host::fatal::FatalSignal;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

/// The required freshness of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Sees everything that was acknowledged before the read.
    Linearizable,
    /// Sees at least this log index. With the index of a result, clients read their own writes.
    AtLeast(u64),
    /// Sees whatever this node has applied.
    Local,
}

/// The reason why a read failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No node could confirm that it leads.
    #[error("the cluster has no leader now")]
    NoLeader,
    /// This node has not applied the index in time.
    #[error("this node has applied up to {applied}, not yet {wanted}")]
    Lagging {
        /// The requested index.
        wanted: u64,
        /// The last applied index.
        applied: u64,
    },
}

/// The timeout for getting a read index, and again for applying up to it.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for one request to the leader.
const READ_INDEX_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval between two attempts to find a leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum number of reads that may wait for the leader.
const MAX_WAITING_READS: usize = 65_536;

type ReadIndexSender = oneshot::Sender<Result<u64, ReadError>>;

/// Delays reads until this node's state is fresh enough.
#[derive(Clone)]
pub struct Reads {
    requests: mpsc::Sender<ReadIndexSender>,
    applied: watch::Receiver<u64>,
}

impl Reads {
    /// Starts the task that asks the leader.
    pub fn start(
        consensus: Consensus,
        pool: Arc<ConnectionPool>,
        applied: watch::Receiver<u64>,
        fatal: &FatalSignal,
    ) -> Reads {
        let (requests, receiver) = mpsc::channel(MAX_WAITING_READS);
        fatal.spawn_critical("the read rounds", ReadIndexBatcher { consensus, pool }.run(receiver));
        Reads { requests, applied }
    }

    /// Asks the leader for the read index, which covers every entry that was committed before this call.
    pub async fn read_index(&self) -> Result<u64, ReadError> {
        let (reply, index) = oneshot::channel();
        self.requests.send(reply).await.map_err(|_| ReadError::NoLeader)?;
        index.await.unwrap_or(Err(ReadError::NoLeader))
    }

    /// Waits until this node's state is fresh enough.
    pub async fn wait(&self, freshness: Freshness) -> Result<(), ReadError> {
        let wanted = match freshness {
            Freshness::Local => return Ok(()),
            Freshness::AtLeast(index) => index,
            Freshness::Linearizable => self.read_index().await?,
        };
        let mut applied = self.applied.clone();
        let reached = applied.wait_for(|applied| *applied >= wanted);
        match tokio::time::timeout(READ_TIMEOUT, reached).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(ReadError::Lagging { wanted, applied: *self.applied.borrow() }),
        }
    }
}

/// Asks the leader for one read index for all reads that are waiting.
struct ReadIndexBatcher {
    consensus: Consensus,
    pool: Arc<ConnectionPool>,
}

impl ReadIndexBatcher {
    async fn run(self, mut receiver: mpsc::Receiver<ReadIndexSender>) {
        let batcher = Arc::new(self);
        let pipeline = Pipeline::adaptive(1);
        loop {
            let slot = pipeline.reserve().await;
            let mut waiting = Vec::new();
            if receiver.recv_many(&mut waiting, MAX_WAITING_READS).await == 0 {
                return;
            }
            // Rounds within one task would be woken in a random order, which the simulation cannot replay.
            host::spawn(batcher.clone().answer(waiting, slot));
        }
    }

    /// Makes one round for reads that have all arrived before it.
    async fn answer(self: Arc<Self>, waiting: Vec<ReadIndexSender>, slot: Slot) {
        let begun_at = Instant::now();
        let index = tokio::time::timeout(READ_TIMEOUT, self.fetch_read_index()).await;
        let index = index.unwrap_or(Err(ReadError::NoLeader));
        slot.release(begun_at);
        for reply in waiting {
            // The reader may have given up.
            reply.send(index.clone()).ok();
        }
    }

    /// Asks the leader, and retries until one answers.
    async fn fetch_read_index(&self) -> Result<u64, ReadError> {
        loop {
            if let Some((leader, member)) = self.consensus.leader() {
                let attempt = self.request_read_index(leader, &member);
                let result = tokio::select! {
                    biased;
                    result = tokio::time::timeout(READ_INDEX_TIMEOUT, attempt) => result.ok().flatten(),
                    _ = self.consensus.wait_for_other_leader(leader) => None,
                };
                if let Some(index) = result {
                    return Ok(index);
                }
            }
            tokio::time::sleep(LEADER_POLL_INTERVAL).await;
        }
    }

    async fn request_read_index(&self, leader: NodeId, member: &Member) -> Option<u64> {
        if leader == self.pool.node() {
            return self.consensus.read_index().await.ok();
        }
        let mut client = self.pool.client(leader, member, TrafficClass::Control).ok()?;
        let header = Some(self.pool.header(leader, member));
        let request = proto::v1::ReadIndexRequest { header };
        let reply = client.read_index(request).await.ok()?.into_inner();
        // A node that does not lead responds with the index 0.
        (reply.index > 0).then_some(reply.index)
    }
}
