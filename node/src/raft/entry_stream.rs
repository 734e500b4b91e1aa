//! The stream of log entries to a follower: the messages on it, and their answers.

use super::log::LogStore;
use super::message::{AppendResponseBody, write_append};
use super::reply::{RpcError, read_reply, unreachable};
use super::types::{self, Entry, TypeConfig};
use super::window::Window;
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
const COMMIT_PAUSE: Duration = Duration::from_millis(1);

/// Drops messages that have only a commit index if an entry follows at once. Otherwise, both
/// followers would be busy with the commit index just when the leader should answer its client.
fn with_next_entry(
    input: BoxStream<'static, AppendEntriesRequest<TypeConfig>>,
) -> impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Send {
    futures::stream::unfold((input.fuse(), false), |(mut input, begun)| async move {
        let mut request = input.next().await?;
        if begun && request.entries.is_empty() {
            let pause = tokio::time::sleep(COMMIT_PAUSE);
            tokio::pin!(pause);
            while request.entries.is_empty() {
                tokio::select! {
                    biased;
                    Some(next) = input.next() => request = next,
                    () = &mut pause => break,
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
pub(super) fn requests<S>(
    first: AppendEntriesRequest<TypeConfig>,
    input: S,
    header: Option<PeerHeader>,
    log: LogStore,
    window: Arc<Window>,
) -> impl Stream<Item = AppendStreamRequest> + Send + use<S>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
{
    window.begin();
    let input = futures::stream::once(std::future::ready(first)).chain(input).boxed();
    let input = with_next_entry(input).fuse().boxed();
    let begun = Encoding { input, rest: VecDeque::new(), is_first: true, log, window };
    let messages = futures::stream::unfold(begun, Encoding::next);
    let request = move |(place, body)| {
        let sequence = place as u64 + 1;
        AppendStreamRequest { header: header.clone(), sequence, body }
    };
    messages.enumerate().map(request)
}

struct Encoding {
    input: BoxStream<'static, AppendEntriesRequest<TypeConfig>>,
    /// Requests that were not sent yet.
    rest: VecDeque<AppendEntriesRequest<TypeConfig>>,
    is_first: bool,
    log: LogStore,
    window: Arc<Window>,
}

impl Encoding {
    async fn next(mut self) -> Option<(Bytes, Encoding)> {
        let mut request = match self.rest.pop_front() {
            Some(rest) => rest,
            None => self.input.next().await?,
        };
        let is_purged = request.prev_log_id.next_index() <= self.log.purged();
        if !self.is_first && request.entries.is_empty() && is_purged {
            return None;
        }
        let is_probe = self.is_first && self.has_one_request();
        self.is_first = false;
        let rest = request.entries.split_off(fitting(&request.entries, self.window.message_bytes()));
        if !rest.is_empty() && !is_probe {
            let prev_log_id = request.entries.last().map(|entry| entry.log_id);
            let AppendEntriesRequest { vote, leader_commit, .. } = request;
            self.rest.push_front(AppendEntriesRequest { vote, prev_log_id, leader_commit, entries: rest });
        }
        let message = write_append(&request);
        self.window.send(message.len()).await;
        Some((message, self))
    }

    /// True if the stream has only one request. With it, openraft looks for the end of a follower's log. The answer to
    /// its first entries tells, and openraft sends all others again.
    fn has_one_request(&mut self) -> bool {
        match self.input.next().now_or_never() {
            Some(Some(next)) => self.rest.push_back(next),
            Some(None) => return true,
            None => {}
        }
        false
    }
}

/// The number of entries that have so many bytes, but at least one.
fn fitting(entries: &[Entry], most: usize) -> usize {
    let sizes = entries.iter().scan(0, |bytes, entry| {
        *bytes += types::entry_size(entry);
        Some(*bytes)
    });
    sizes.take_while(|bytes| *bytes <= most).count().max(1).min(entries.len())
}

/// Passes the messages of a stream to its connection.
///
/// The connection must not own them. If it is stuck, it takes none, and so none is ever late. It would also keep openraft's
/// requests after the stream has ended, and they hold a lock without which openraft begins no other stream.
pub(super) struct Sending(Fuse<BoxFuture<'static, ()>>);

impl Sending {
    /// Also returns the body for the connection. The window limits the messages that wait there.
    pub(super) fn of(
        messages: impl Stream<Item = AppendStreamRequest> + Send + 'static,
    ) -> (Sending, UnboundedReceiverStream<AppendStreamRequest>) {
        let (sender, body) = mpsc::unbounded_channel();
        // If the connection has dropped the body, the answers say why, or are late.
        let send = move |message| std::future::ready(_ = sender.send(message));
        (Sending(messages.for_each(send).boxed().fuse()), body.into())
    }

    /// Sends until something else is done.
    pub(super) async fn during<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = std::pin::pin!(other);
        tokio::select! {
            biased;
            () = &mut self.0 => other.await,
            done = &mut other => done,
        }
    }
}

/// Decodes the responses on an append stream of this term. Messages are sent while somebody waits for a response.
pub(super) fn replies(
    sending: Sending,
    answers: Streaming<AppendStreamResponse>,
    window: Arc<Window>,
    term: u64,
) -> impl Stream<Item = Result<AppendResponseBody, RpcError>> + Send {
    futures::stream::unfold(Some((sending, answers, window)), move |open| next_reply(open, term))
}

type Replies = (Sending, Streaming<AppendStreamResponse>, Arc<Window>);

/// Returns the next response on an append stream. If a message has none in time, the stream ends. Without an open
/// request, silence is normal.
async fn next_reply(
    open: Option<Replies>,
    term: u64,
) -> Option<(Result<AppendResponseBody, RpcError>, Option<Replies>)> {
    let (mut sending, mut answers, window) = open?;
    let answer = sending.during(async {
        tokio::select! {
            biased;
            answer = answers.message() => answer.map_err(|status| unreachable(&status)),
            elapsed = window.too_late() => Err(unreachable(&elapsed)),
        }
    });
    let reply = answer.await.transpose()?.and_then(|answer| {
        window.answered();
        read_reply(&answer.body, term)
    });
    let open = reply.is_ok().then_some((sending, answers, window));
    Some((reply, open))
}
