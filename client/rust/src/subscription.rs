//! Keeps a stream of the journal open, and fails over from node to node. Watches and feeds build on it.

use crate::connect::Client;
use crate::endpoints::succession::Cluster;
use crate::error::{Error, classify};
use crate::retry::Backoff;
use crate::unary::MAX_RESPONSE_BYTES;
use futures::FutureExt;
use proto::status;
use proto::v1::Reason;
use proto::v1::ledger_client::LedgerClient;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

/// The client fails over if a server sends nothing for this long. Servers send a heartbeat every few seconds.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum size of one entry, with its answers and its transactions.
const MAX_ENTRY_BYTES: usize = 2 * MAX_RESPONSE_BYTES;

/// A stream of messages, and the index from which it resumes after a failover.
#[derive(Debug)]
pub(crate) struct Subscription<M> {
    client: Client,
    /// The next index. None until the first message of a stream that begins "now".
    pub next: Option<u64>,
    /// The highest committed index that a server has reported.
    pub committed: u64,
    /// The indexes that a restore has rolled back, once a node has refused the stream for that reason.
    pub lost: Option<Range<u64>>,
    /// If false, a node that is down is assumed to lack an index that another node lacks.
    pub waits_for_all_nodes: bool,
    stream: Option<OpenStream<M>>,
    backoff: Backoff,
    /// The nodes that could not serve this stream since its last progress: they lack the index, or their
    /// program is too old. It is a set because other calls change the preferred node, so a node may be asked
    /// twice.
    unable_nodes: BTreeSet<usize>,
}

#[derive(Debug)]
struct OpenStream<M> {
    slot: usize,
    cluster: Arc<Cluster>,
    messages: Streaming<M>,
}

impl<M> Subscription<M> {
    pub(crate) fn new(client: &Client, next: Option<u64>) -> Subscription<M> {
        Subscription {
            client: client.clone(),
            next,
            committed: 0,
            lost: None,
            waits_for_all_nodes: true,
            stream: None,
            backoff: Backoff::new(),
            unable_nodes: BTreeSet::new(),
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.stream.is_some()
    }

    pub(crate) fn close(&mut self) {
        self.stream = None;
    }

    /// Notes that everything before an index has arrived.
    pub(crate) fn advance(&mut self, next: u64, committed: u64) {
        self.committed = self.committed.max(committed);
        // A node sends its first heartbeat before it knows if it has the index.
        if self.next.is_none_or(|previous| previous < next) {
            self.next = Some(next);
            self.unable_nodes.clear();
        }
    }

    /// Tries to open the stream at one node. Fails only if no node can help.
    pub(crate) async fn open<Q, F>(
        &mut self,
        request: Q,
        call: impl FnOnce(LedgerClient<Channel>, Request<Q>) -> F,
    ) -> Result<(), Error>
    where
        F: Future<Output = Result<Streaming<M>, Status>>,
    {
        let target = self.client.endpoints.preferred();
        let slot = target.slot;
        let ledger = LedgerClient::new(target.channel.clone()).max_decoding_message_size(MAX_ENTRY_BYTES);
        let attempt_timeout = self.client.settings.attempt_timeout;
        let mut request = self.client.request(request, attempt_timeout);
        // The stream has no deadline.
        request.metadata_mut().remove("grpc-timeout");
        let succession = &self.client.nodes.succession;
        let opening = async {
            let cluster = succession.admit(&self.client.nodes.addresses[target.slot], &target).await?;
            Ok::<_, Status>(OpenStream { slot, cluster, messages: call(ledger, request).await? })
        };
        match timeout(attempt_timeout, opening).await {
            Ok(Ok(stream)) => {
                self.stream = Some(stream);
                Ok(())
            }
            Ok(Err(status)) => self.fail_over(slot, &status).await,
            Err(_) => {
                self.client.endpoints.reconnect(slot);
                self.fail_over(slot, &Status::unavailable("no reply in time")).await
            }
        }
    }

    /// Waits for a message. Returns none if the stream must be opened again.
    pub(crate) async fn message(&mut self) -> Result<Option<M>, Error> {
        let Some(OpenStream { slot, cluster, messages }) = &mut self.stream else { return Ok(None) };
        let slot = *slot;
        let status = match timeout(HEARTBEAT_TIMEOUT, messages.message()).await {
            Ok(Ok(Some(message))) => match self.client.nodes.succession.check(cluster) {
                Ok(()) => {
                    self.backoff.reset();
                    return Ok(Some(message));
                }
                Err(replaced) => replaced,
            },
            Ok(Ok(None)) => Status::unavailable("the stream ended"),
            Ok(Err(status)) => status,
            Err(_) => {
                self.client.endpoints.reconnect(slot);
                Status::unavailable("not even a heartbeat")
            }
        };
        self.fail_over(slot, &status).await.map(|()| None)
    }

    /// Returns a message or the end of the stream if it has already arrived. The caller must pass an end to
    /// [`Subscription::handle_end`].
    pub(crate) fn try_message(&mut self) -> Option<Result<M, Status>> {
        let received = self.stream.as_mut()?.messages.message().now_or_never()?;
        Some(received.and_then(|message| message.ok_or_else(|| Status::unavailable("the stream ended"))))
    }

    /// Closes a stream that has ended with this status.
    pub(crate) async fn handle_end(&mut self, status: &Status) -> Result<(), Error> {
        let Some(slot) = self.stream.as_ref().map(|stream| stream.slot) else { return Ok(()) };
        self.fail_over(slot, status).await
    }

    /// Fails over to the next node after a backoff. Fails if no node can serve the stream.
    async fn fail_over(&mut self, slot: usize, status: &Status) -> Result<(), Error> {
        self.stream = None;
        let index = |key| status::metadata_of(status, key).and_then(|index| index.parse::<u64>().ok());
        self.lost = match (index("restored"), index("begins")) {
            (Some(restored), Some(begins)) => Some(restored.saturating_add(1)..begins),
            _ => None,
        };

        let is_compacted = status::reason_of(status) == Some(Reason::IndexCompacted);
        if is_compacted || status.code() == Code::Unimplemented {
            // Another node may still keep older entries, or have a newer program.
            self.unable_nodes.insert(slot);
            if self.unable_nodes.len() >= self.client.endpoints.len() {
                self.unable_nodes.clear();
                let wanted = self.next.unwrap_or_default();
                let oldest = index("oldest").unwrap_or_default();
                return Err(if is_compacted {
                    Error::Compacted { wanted, oldest }
                } else {
                    Error::of(status)
                });
            }
        } else if !classify(status).is_retryable {
            self.unable_nodes.clear();
            return Err(Error::of(status));
        } else if self.waits_for_all_nodes {
            self.unable_nodes.clear();
        } else if !self.unable_nodes.is_empty() {
            self.unable_nodes.insert(slot);
        }

        self.client.endpoints.prefer_next(slot);
        let delay = self.backoff.next_delay();
        sleep(delay).await;
        Ok(())
    }
}
