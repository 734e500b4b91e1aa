//! Keeps a stream of the journal open at one node after the other. Watches and feeds build on it.

use crate::connect::{Client, MAX_RESPONSE_BYTES};
use crate::error::{Error, classify};
use crate::retry::Backoff;
use futures::FutureExt;
use proto::status;
use proto::v1::Reason;
use proto::v1::ledger_client::LedgerClient;
use std::ops::Range;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

/// The longest silence of a server. Then the next node is tried. Servers send a heartbeat every few
/// seconds.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(15);
/// The most bytes of one entry, with its answers and its transactions.
const MAX_ENTRY_BYTES: usize = 2 * MAX_RESPONSE_BYTES;

/// A stream of messages, and the place from which the next one must begin.
#[derive(Debug)]
pub(crate) struct Subscription<M> {
    client: Client,
    /// The next index. None until the first message of a stream that begins "now".
    pub next: Option<u64>,
    /// The highest committed index that a server has reported.
    pub committed: u64,
    /// The indexes that a restore has taken back, once a node has refused the stream for that reason.
    pub lost: Option<Range<u64>>,
    stream: Option<(usize, Streaming<M>)>,
    backoff: Backoff,
    /// The number of nodes in a row that cannot send this stream: they lack the index, or their program is too old.
    unable_nodes: usize,
}

impl<M> Subscription<M> {
    pub(crate) fn new(client: &Client, next: Option<u64>) -> Subscription<M> {
        Subscription {
            client: client.clone(),
            next,
            committed: 0,
            lost: None,
            stream: None,
            backoff: Backoff::new(),
            unable_nodes: 0,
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
        // A node greets with a heartbeat before it knows if it has the index.
        if self.next.is_none_or(|previous| previous < next) {
            self.next = Some(next);
            self.unable_nodes = 0;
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
        let (slot, channel, _) = self.client.endpoints.preferred();
        let ledger = LedgerClient::new(channel).max_decoding_message_size(MAX_ENTRY_BYTES);
        let attempt_timeout = self.client.settings.attempt_timeout;
        let mut request = self.client.request(request, attempt_timeout);
        // The stream has no time limit.
        request.metadata_mut().remove("grpc-timeout");
        match timeout(attempt_timeout, call(ledger, request)).await {
            Ok(Ok(stream)) => {
                self.stream = Some((slot, stream));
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
        let Some((slot, stream)) = &mut self.stream else { return Ok(None) };
        let slot = *slot;
        let status = match timeout(HEARTBEAT_TIMEOUT, stream.message()).await {
            Ok(Ok(Some(message))) => {
                self.backoff.reset();
                return Ok(Some(message));
            }
            Ok(Ok(None)) => Status::unavailable("the stream ended"),
            Ok(Err(status)) => status,
            Err(_) => {
                self.client.endpoints.reconnect(slot);
                Status::unavailable("not even a heartbeat")
            }
        };
        self.fail_over(slot, &status).await.map(|()| None)
    }

    /// Returns what has arrived already: a message, or the end of the stream. [`Subscription::handle_end`] must hear of that.
    pub(crate) fn try_message(&mut self) -> Option<Result<M, Status>> {
        let received = self.stream.as_mut()?.1.message().now_or_never()?;
        Some(received.and_then(|message| message.ok_or_else(|| Status::unavailable("the stream ended"))))
    }

    /// Closes a stream that has ended with this status.
    pub(crate) async fn handle_end(&mut self, status: &Status) -> Result<(), Error> {
        let Some(slot) = self.stream.as_ref().map(|(slot, _)| *slot) else { return Ok(()) };
        self.fail_over(slot, status).await
    }

    /// Moves on to the next node, unless no node can help.
    async fn fail_over(&mut self, slot: usize, status: &Status) -> Result<(), Error> {
        self.stream = None;
        let index = |key| status::metadata_of(status, key).and_then(|index| index.parse::<u64>().ok());
        self.lost = index("restored")
            .zip(index("begins"))
            .map(|(restored, begins)| restored.saturating_add(1)..begins);
        let is_compacted = status::reason_of(status) == Some(Reason::IndexCompacted);
        if is_compacted || status.code() == Code::Unimplemented {
            // Another node may still keep older entries, or have a newer program.
            self.unable_nodes += 1;
            if self.unable_nodes >= self.client.endpoints.len() {
                self.unable_nodes = 0;
                let wanted = self.next.unwrap_or_default();
                let oldest = index("oldest").unwrap_or_default();
                return Err(if is_compacted {
                    Error::Compacted { wanted, oldest }
                } else {
                    Error::of(status)
                });
            }
        } else {
            self.unable_nodes = 0;
            if !classify(status).is_retryable {
                return Err(Error::of(status));
            }
        }
        self.client.endpoints.prefer_next(slot);
        let delay = self.backoff.next_delay();
        sleep(delay).await;
        Ok(())
    }
}
