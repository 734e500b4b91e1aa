//! Log replication: the pipelined stream of append requests to one follower, and its responses.
//!
//! ```text
//! openraft ──► coalesce_commits ──► Pace ──► StreamEncoder ──► SendPump ──► connection
//!                                                 ▲                             │
//!                                             SendWindow ◄── decode_responses ◄─┘
//! ```

use super::flow_control::SendWindow;
use super::response::{RpcError, decode_append_response, unreachable_error};
use crate::raft::entry_format::entry_size;
use crate::raft::message::{AppendResponseBody, encode_append};
use crate::raft::pacing::Pacer;
use crate::raft::types::{Entry, TypeConfig};
use bytes::Bytes;
use futures::future::{BoxFuture, Fuse};
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use proto::v1::{AppendStreamRequest, AppendStreamResponse, PeerHeader};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Streaming;

/// The longest time that a message with only a commit index waits for the next entry, which carries that
/// index, too.
const COMMIT_DELAY: Duration = Duration::from_millis(1);

/// Drops messages that have only a commit index if an entry follows at once. Otherwise, the followers
/// would be busy with the commit index just when the leader should answer its client.
fn coalesce_commits(
    input: BoxStream<'static, AppendEntriesRequest<TypeConfig>>,
) -> impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send {
    futures::stream::unfold((input.fuse(), false), |(mut input, has_started)| async move {
        let mut request = input.next().await?;
        if has_started && request.entries.is_empty() {
            let delay = tokio::time::sleep(COMMIT_DELAY);
            tokio::pin!(delay);
            while request.entries.is_empty() {
                tokio::select! {
                    biased;
                    Some(next) = input.next() => request = next,
                    () = &mut delay => break,
                }
            }
        }
        Some((request, (input, true)))
    })
}

/// Encodes append requests as messages that fit into the window. The entries of a large request are sent in
/// several messages, and openraft counts the response to each.
pub(super) fn encode_requests<S>(
    first: AppendEntriesRequest<TypeConfig>,
    input: S,
    header: Option<PeerHeader>,
    pace: &Pacer,
    window: Arc<SendWindow>,
) -> impl Stream<Item = AppendStreamRequest> + Send + use<S>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
{
    window.reset();
    let input = futures::stream::once(std::future::ready(first)).chain(input).boxed();
    let input = pace.throttle_requests(coalesce_commits(input).boxed()).fuse().boxed();
    // openraft opens no new stream until the follower has closed this one, so closing needs a timeout, too.
    let end =
        futures::stream::once(window.clone().reserve_stream_end()).filter_map(|()| std::future::ready(None));
    let encoder = StreamEncoder { input, pending: VecDeque::new(), is_first: true, window };
    let messages = futures::stream::unfold(encoder, StreamEncoder::next);
    let request = move |(position, body)| {
        let sequence = position as u64 + 1;
        AppendStreamRequest { header: header.clone(), sequence, body }
    };
    messages.enumerate().map(request).chain(end)
}

/// The state of [`encode_requests`] between two messages.
struct StreamEncoder {
    input: BoxStream<'static, AppendEntriesRequest<TypeConfig>>,
    /// Requests that were not sent yet.
    pending: VecDeque<AppendEntriesRequest<TypeConfig>>,
    is_first: bool,
    window: Arc<SendWindow>,
}

impl StreamEncoder {
    /// Returns the next message, as soon as the window has capacity for it.
    async fn next(mut self) -> Option<(Bytes, StreamEncoder)> {
        let mut request = match self.pending.pop_front() {
            Some(pending) => pending,
            None => self.input.next().await?,
        };

        let is_probe = self.is_first && self.has_one_request();
        self.is_first = false;
        let fitting = entries_that_fit(&request.entries, self.window.max_message_bytes());
        let remaining = request.entries.split_off(fitting);
        if !remaining.is_empty() && !is_probe {
            let prev_log_id = request.entries.last().map(|entry| entry.log_id);
            let AppendEntriesRequest { vote, leader_commit, .. } = request;
            self.pending.push_front(AppendEntriesRequest {
                vote,
                prev_log_id,
                leader_commit,
                entries: remaining,
            });
        }

        let message = encode_append(&request);
        self.window.reserve(message.len()).await;
        Some((message, self))
    }

    /// True if the stream has only one request. That is a probe, with which openraft looks for the end of a
    /// follower's log. The response to its first entries is enough for that, and openraft sends the others
    /// again.
    fn has_one_request(&mut self) -> bool {
        match self.input.next().now_or_never() {
            Some(None) => true,
            Some(Some(next)) => {
                self.pending.push_back(next);
                false
            }
            None => false,
        }
    }
}

/// The number of leading entries that fit into `max_bytes`. The first one always counts.
fn entries_that_fit(entries: &[Entry], max_bytes: usize) -> usize {
    let mut bytes = 0;
    for (count, entry) in entries.iter().enumerate() {
        bytes += entry_size(entry);
        if bytes > max_bytes {
            return count.max(1);
        }
    }
    entries.len()
}

/// Passes the messages of a stream to its connection.
///
/// The connection must not own the stream. A stuck connection takes no message, so none would ever time out.
/// It would also keep openraft's requests after the stream has ended, and they hold a lock that the next
/// stream needs.
pub(super) struct SendPump(Fuse<BoxFuture<'static, ()>>);

impl SendPump {
    /// Creates the pump, and the request body for the connection. The body's channel is unbounded, because
    /// the send window limits it.
    pub(super) fn new(
        messages: impl Stream<Item = AppendStreamRequest> + Send + 'static,
    ) -> (SendPump, UnboundedReceiverStream<AppendStreamRequest>) {
        let (sender, body) = mpsc::unbounded_channel();
        let send = move |message| {
            // If the connection has dropped the body, the responses say why, or they time out.
            sender.send(message).ok();
            std::future::ready(())
        };
        (SendPump(messages.for_each(send).boxed().fuse()), body.into())
    }

    /// Passes messages on until `other` is done, and returns its result.
    pub(super) async fn drive_until<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = std::pin::pin!(other);
        tokio::select! {
            biased;
            () = &mut self.0 => other.await,
            done = &mut other => done,
        }
    }
}

/// Decodes the responses on an append stream of this term. Polling the returned stream also drives `pump`,
/// which sends the requests.
pub(super) fn decode_responses(
    pump: SendPump,
    responses: Streaming<AppendStreamResponse>,
    window: Arc<SendWindow>,
    term: u64,
) -> impl Stream<Item = Result<AppendResponseBody, RpcError>> + Send {
    let open = Some(OpenStream { pump, responses, window });
    futures::stream::unfold(open, move |open: Option<OpenStream>| async move {
        let mut open = open?;
        let response = open.next_response(term).await?;
        // The stream ends after an error.
        let open = if response.is_ok() { Some(open) } else { None };
        Some((response, open))
    })
}

/// An append stream that has had no error.
struct OpenStream {
    pump: SendPump,
    responses: Streaming<AppendStreamResponse>,
    window: Arc<SendWindow>,
}

impl OpenStream {
    /// Returns the next response, or none at the end of the stream. Fails if a message is not acknowledged in
    /// time.
    async fn next_response(&mut self, term: u64) -> Option<Result<AppendResponseBody, RpcError>> {
        let OpenStream { pump, responses, window } = self;
        let response = pump.drive_until(async {
            tokio::select! {
                biased;
                response = responses.message() => response.map_err(|status| unreachable_error(&status)),
                elapsed = window.wait_for_ack_timeout() => Err(unreachable_error(&elapsed)),
            }
        });
        match response.await.transpose()? {
            Ok(response) => {
                window.acknowledge(Duration::from_millis(response.sync_ms.into()));
                Some(decode_append_response(&response.body, term))
            }
            Err(error) => Some(Err(error)),
        }
    }
}
