//! Makes sure that a query sees data that is new enough.
//!
//! A node may be behind the leader. So before a linearizable read, it asks the leader for the
//! newest committed index, and waits until it has applied that entry.

use crate::raft::Consensus;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use platform::fatal::FatalSignal;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};

/// The required freshness of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Sees everything that was acknowledged before the read.
    Linearizable,
    /// Sees at least this log index. With the index of a receipt, clients read their own writes.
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
    Behind {
        /// The requested index.
        wanted: u64,
        /// The last applied index.
        applied: u64,
    },
}

/// The longest time for a read to become fresh.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time for the leader's answer.
const ROUND: Duration = Duration::from_secs(2);
/// The pause between two attempts to find a leader.
const POLL: Duration = Duration::from_millis(20);
/// The most reads that may wait for the leader.
const WAITING_MAX: usize = 65_536;

type IndexSender = oneshot::Sender<Result<u64, ReadError>>;

/// Makes reads of this node's state fresh.
#[derive(Clone)]
pub struct Reads {
    rounds: mpsc::Sender<IndexSender>,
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
        let (rounds, askers) = mpsc::channel(WAITING_MAX);
        fatal.guard("the read rounds", Rounds { consensus, pool }.run(askers));
        Reads { rounds, applied }
    }

    /// Asks the leader for the newest committed index.
    pub async fn committed(&self) -> Result<u64, ReadError> {
        let (asker, index) = oneshot::channel();
        self.rounds.send(asker).await.map_err(|_| ReadError::NoLeader)?;
        index.await.unwrap_or(Err(ReadError::NoLeader))
    }

    /// Waits until this node's state is fresh enough.
    pub async fn wait(&self, freshness: Freshness) -> Result<(), ReadError> {
        let wanted = match freshness {
            Freshness::Local => return Ok(()),
            Freshness::AtLeast(index) => index,
            Freshness::Linearizable => self.committed().await?,
        };
        let mut applied = self.applied.clone();
        let reached = applied.wait_for(|applied| *applied >= wanted);
        match tokio::time::timeout(TIMEOUT, reached).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(ReadError::Behind { wanted, applied: *self.applied.borrow() }),
        }
    }
}

/// Asks the leader once for all reads that are waiting.
struct Rounds {
    consensus: Consensus,
    pool: Arc<ConnectionPool>,
}

impl Rounds {
    async fn run(self, mut askers: mpsc::Receiver<IndexSender>) {
        let mut waiting = Vec::new();
        while askers.recv_many(&mut waiting, WAITING_MAX).await > 0 {
            let index = tokio::time::timeout(TIMEOUT, self.index()).await.unwrap_or(Err(ReadError::NoLeader));
            for asker in waiting.drain(..) {
                // The reader may have given up.
                asker.send(index.clone()).ok();
            }
        }
    }

    async fn index(&self) -> Result<u64, ReadError> {
        loop {
            if let Some((leader, member)) = self.consensus.leader() {
                let asked = async {
                    if leader == self.pool.node() {
                        return self.consensus.read_index().await.ok();
                    }
                    let mut client = self.pool.client(leader, &member, TrafficClass::Control).ok()?;
                    let header = Some(self.pool.header(leader, &member));
                    let request = proto::v1::ReadIndexRequest { header };
                    let reply = client.read_index(request).await.ok()?.into_inner();
                    Some(reply.index).filter(|index| *index > 0)
                };
                let answer = tokio::select! {
                    biased;
                    answer = tokio::time::timeout(ROUND, asked) => answer.ok().flatten(),
                    _ = self.consensus.led_by_another(leader) => None,
                };
                if let Some(index) = answer {
                    return Ok(index);
                }
            }
            tokio::time::sleep(POLL).await;
        }
    }
}
