//! The stream of log entries to a follower: the messages on it, and their answers.

use super::flow_control::SendWindow;
use super::log::LogStore;
use super::message::{AppendResponseBody, encode_append};
use super::response::{RpcError, decode_append_response, unreachable};
use super::types::{self, Entry, TypeConfig};
use bytes::Bytes;
use futures::future::{BoxFuture, Fuse};
use futures::stream::BoxStream;
use futures::{FutureExt, Stream, StreamExt};
use openraft::LogIdOptionExt;
use openraft::raft::AppendEntriesRequest;
use proto::v1::{AppendStreamRequest, AppendStreamResponse, PeerHeader};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Streaming;

/// The longest time that a message with only a commit index waits for the next entry, which has the
/// same index.
const COMMIT_DELAY: Duration = Duration::from_millis(1);

/// Drops messages that have only a commit index if an entry follows at once. Otherwise, both
/// followers would be busy with the commit index just when the leader should answer its client.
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

/// Encodes append requests as messages that fit into the window. The entries of a large request are sent in several
/// messages, and openraft counts the answer to each.
///
/// After an error, openraft 0.10.0-alpha.37 can resume a stream that it had replaced by a snapshot. Such a stream reads
/// entries that are already purged, finds nothing, and would send nothing for ever. So a stream ends when it has
/// nothing to send from before the purge a second time. Then openraft decides again what to do.
pub(super) fn encode_requests<S>(
    first: AppendEntriesRequest<TypeConfig>,
    input: S,
    header: Option<PeerHeader>,
    log: LogStore,
    window: Arc<SendWindow>,
) -> impl Stream<Item = AppendStreamRequest> + Send + use<S>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
{
    window.reset();
    let input = futures::stream::once(std::future::ready(first)).chain(input).boxed();
    let input = coalesce_commits(input).fuse().boxed();
    let encoder = StreamEncoder { input, pending: VecDeque::new(), is_first: true, log, window };
    let messages = futures::stream::unfold(encoder, StreamEncoder::next);
    let request = move |(position, body)| {
        let sequence = position as u64 + 1;
        AppendStreamRequest { header: header.clone(), sequence, body }
    };
    messages.enumerate().map(request)
}

struct StreamEncoder {
    input: BoxStream<'static, AppendEntriesRequest<TypeConfig>>,
    /// Requests that were not sent yet.
    pending: VecDeque<AppendEntriesRequest<TypeConfig>>,
    is_first: bool,
    log: LogStore,
    window: Arc<SendWindow>,
}

impl StreamEncoder {
    async fn next(mut self) -> Option<(Bytes, StreamEncoder)> {
        let mut request = match self.pending.pop_front() {
            Some(rest) => rest,
            None => self.input.next().await?,
        };
        let is_purged = request.prev_log_id.next_index() <= self.log.purged_index();
        if !self.is_first && request.entries.is_empty() && is_purged {
            return None;
        }
        let is_probe = self.is_first && self.has_one_request();
        self.is_first = false;
        let rest =
            request.entries.split_off(entries_that_fit(&request.entries, self.window.max_message_bytes()));
        if !rest.is_empty() && !is_probe {
            let prev_log_id = request.entries.last().map(|entry| entry.log_id);
            let AppendEntriesRequest { vote, leader_commit, .. } = request;
            self.pending.push_front(AppendEntriesRequest { vote, prev_log_id, leader_commit, entries: rest });
        }
        let message = encode_append(&request);
        self.window.reserve(message.len()).await;
        Some((message, self))
    }

    /// True if the stream has only one request. With it, openraft looks for the end of a follower's log. The answer to
    /// its first entries tells, and openraft sends all others again.
    fn has_one_request(&mut self) -> bool {
        match self.input.next().now_or_never() {
            Some(Some(next)) => self.pending.push_back(next),
            Some(None) => return true,
            None => {}
        }
        false
    }
}

/// The number of entries that have so many bytes, but at least one.
fn entries_that_fit(entries: &[Entry], max_bytes: usize) -> usize {
    let sizes = entries.iter().scan(0, |bytes, entry| {
        *bytes += types::entry_size(entry);
        Some(*bytes)
    });
    sizes.take_while(|bytes| *bytes <= max_bytes).count().max(1).min(entries.len())
}

/// Passes the messages of a stream to its connection.
///
/// The connection must not own them. If it is stuck, it takes none, and so none is ever late. It would also keep openraft's
/// requests after the stream has ended, and they hold a lock without which openraft begins no other stream.
pub(super) struct SendPump(Fuse<BoxFuture<'static, ()>>);

impl SendPump {
    /// Also returns the body for the connection. The window limits the messages that wait there.
    pub(super) fn new(
        messages: impl Stream<Item = AppendStreamRequest> + Send + 'static,
    ) -> (SendPump, UnboundedReceiverStream<AppendStreamRequest>) {
        let (sender, body) = mpsc::unbounded_channel();
        // If the connection has dropped the body, the answers say why, or are late.
        let send = move |message| std::future::ready(_ = sender.send(message));
        (SendPump(messages.for_each(send).boxed().fuse()), body.into())
    }

    /// Sends until something else is done.
    pub(super) async fn drive_while<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = std::pin::pin!(other);
        tokio::select! {
            biased;
            () = &mut self.0 => other.await,
            done = &mut other => done,
        }
    }
}

/// Decodes the responses on an append stream of this term. Messages are sent while somebody waits for a response.
pub(super) fn decode_responses(
    pump: SendPump,
    responses: Streaming<AppendStreamResponse>,
    window: Arc<SendWindow>,
    term: u64,
) -> impl Stream<Item = Result<AppendResponseBody, RpcError>> + Send {
    futures::stream::unfold(Some((pump, responses, window)), move |open| next_response(open, term))
}

type OpenStream = (SendPump, Streaming<AppendStreamResponse>, Arc<SendWindow>);

/// Returns the next response on an append stream. If a message has none in time, the stream ends. Without an open
/// request, silence is normal.
async fn next_response(
    open: Option<OpenStream>,
    term: u64,
) -> Option<(Result<AppendResponseBody, RpcError>, Option<OpenStream>)> {
    let (mut pump, mut responses, window) = open?;
    let response = pump.drive_while(async {
        tokio::select! {
            biased;
            response = responses.message() => response.map_err(|status| unreachable(&status)),
            elapsed = window.ack_timeout() => Err(unreachable(&elapsed)),
        }
    });
    let reply = response.await.transpose()?.and_then(|response| {
        window.acknowledge();
        decode_append_response(&response.body, term)
    });
    let open = reply.is_ok().then_some((pump, responses, window));
    Some((reply, open))
}
