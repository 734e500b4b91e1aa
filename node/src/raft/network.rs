//! Sends openraft's messages to other nodes over gRPC.
//!
//! Entries go through one long stream per follower, in messages that fit the speed of the line (see `flow_control`).
//! Heartbeats, votes and transfers of leadership are single calls on another connection, so that they never wait
//! behind entries. Of a snapshot, the list of its pages is sent in pieces, or all of it to a node with an older program. If a transfer breaks off, the next one continues it.

use super::entry_stream::{SendPump, decode_responses, encode_requests};
use super::flow_control::SendWindow;
use super::log::LogStore;
use super::message::encode_append;
use super::message::{AppendResponseBody, TransferLeaderBody, VoteRequestBody, VoteResponseBody};
use super::promises::Promise;
use super::response::{RpcError, check_term, decode_append_response, failed, unreachable};
use super::runtime::VOTE_TIMEOUT;
use super::transfers::OutgoingSnapshot;
use super::transport::{ConnectionPool, PeerChannel, TrafficClass};
use super::types::{self, Member, NodeId, TypeConfig, Vote, VoteBytes};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use ledger::codec;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendError, StreamAppendResult,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory};
use proto::v1::peer_client::PeerClient;
use state::Snapshot;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

/// The size of a piece of a snapshot, in bytes.
const SNAPSHOT_CHUNK_BYTES: usize = 64 << 10;
/// The longest time for opening a stream.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time for a piece of a snapshot. Then the transfer is given up, and the next one
/// continues from there.
pub(crate) const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

/// Creates the connection to a peer for openraft.
pub struct NetworkFactory {
    pool: Arc<ConnectionPool>,
    log: LogStore,
}

impl NetworkFactory {
    /// Creates a factory that sends the entries of `log`.
    pub fn new(pool: Arc<ConnectionPool>, log: LogStore) -> NetworkFactory {
        NetworkFactory { pool, log }
    }
}

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = PeerNetwork;

    async fn new_client(&mut self, to: NodeId, member: &Member) -> PeerNetwork {
        let window = Arc::default();
        PeerNetwork { pool: self.pool.clone(), log: self.log.clone(), to, member: member.clone(), window }
    }
}

/// openraft's connection to one peer.
pub struct PeerNetwork {
    pool: Arc<ConnectionPool>,
    log: LogStore,
    to: NodeId,
    member: Member,
    window: Arc<SendWindow>,
}

/// Waits for the response to a call.
async fn await_response<T>(
    timeout: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, tonic::Status>>,
) -> Result<T, RpcError> {
    match tokio::time::timeout(timeout, call).await {
        Ok(Ok(response)) => Ok(response.into_inner()),
        Ok(Err(status)) => Err(unreachable(&status)),
        Err(elapsed) => Err(unreachable(&elapsed)),
    }
}

impl PeerNetwork {
    fn client(&self, class: TrafficClass) -> Result<PeerClient<PeerChannel>, RpcError> {
        // openraft 0.10.0-alpha.37 keeps using the old address when a member has moved.
        let member = self.pool.member(self.to).unwrap_or_else(|| self.member.clone());
        self.pool.client(self.to, &member, class).map_err(|error| unreachable(&error))
    }

    fn header(&self) -> Option<proto::v1::PeerHeader> {
        Some(self.pool.header(self.to, &self.member))
    }

    /// Sends one append request.
    async fn append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
        option: &RPCOption,
    ) -> Result<StreamAppendResult<TypeConfig>, RpcError> {
        let header = self.header();
        let body = encode_append(request);
        let mut client = self.client(TrafficClass::Control)?;
        let message = proto::v1::AppendRequest { header, body };
        let body = await_response(option.hard_ttl(), client.append(message)).await?.body;
        let reply = decode_append_response(&body, request.vote.leader_id.term)?;
        self.record_ack(&reply, &request.vote);
        Ok(reply.into_result())
    }

    /// Records the peer's promise to keep these entries.
    fn record_ack(&self, reply: &AppendResponseBody, vote: &Vote) {
        if let AppendResponseBody::Matched(last) = reply {
            self.pool.promises.record(self.to, Promise::new(VoteBytes::from(vote), *last));
            if let Some(last) = last {
                self.pool.transfers.record_entries(self.to, last.index);
            }
        }
    }

    async fn request_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
        is_pre_vote: bool,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let request_body = VoteRequestBody {
            vote: VoteBytes::from(&request.vote),
            last: request.last_log_id.as_ref().map(types::from_raft_log_id),
            transfer: request.leadership_transfer,
        };
        let header = self.header();
        let body = Bytes::from(codec::encode(&request_body));
        let mut client = self.client(TrafficClass::Control)?;
        let body = if is_pre_vote {
            await_response(option.hard_ttl(), client.pre_vote(proto::v1::PreVoteRequest { header, body }))
                .await?
                .body
        } else {
            let call = client.vote(proto::v1::VoteRequest { header, body });
            self.pool.vote_calls.track(await_response(option.hard_ttl().max(VOTE_TIMEOUT), call)).await?.body
        };
        let response: VoteResponseBody = types::decode("a vote", &body).map_err(|error| failed(&error))?;
        check_term(response.vote, request_body.vote.term)?;
        if response.granted && !is_pre_vote {
            self.pool.promises.record(self.to, Promise::new(request_body.vote, None));
        }
        Ok(response.into())
    }

    /// The file that the peer takes of a snapshot, its name there, and the bytes of it that have arrived.
    async fn prepare_snapshot(
        &self,
        snapshot: &Snapshot,
    ) -> Result<(Arc<OutgoingSnapshot>, String, u64), RpcError> {
        let offset_of = async |name: &str| {
            let request = proto::v1::SnapshotOffsetRequest { header: self.header(), snapshot: name.into() };
            await_response(SNAPSHOT_TIMEOUT, self.client(TrafficClass::Snapshot)?.snapshot_offset(request))
                .await
        };
        // Each node has its own pages.
        let mut name = format!("{}-{}", snapshot.id, self.pool.node());
        let mut response = offset_of(&name).await?;
        let by_parts = response.collects && snapshot.has_pages();
        if !by_parts {
            name.clone_from(&snapshot.id);
            response = offset_of(&name).await?;
        }
        let known = self.pool.transfers.find_snapshot(&snapshot.id, by_parts);
        let snapshot = snapshot.clone();
        let open = move || known.map_or_else(|| OutgoingSnapshot::open(snapshot, by_parts).map(Arc::new), Ok);
        let outgoing = platform::blocking(open).await.map_err(|e| failed(&e))?;
        let outgoing =
            outgoing.inspect_err(|_| self.pool.transfers.mark_suspect()).map_err(|fault| failed(&fault))?;
        Ok((outgoing, name, response.offset))
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<SnapshotResponse<TypeConfig>, RpcError> {
        let (outgoing, name, offset) = self.prepare_snapshot(&snapshot).await?;
        self.pool.transfers.record_snapshot(self.to, &outgoing);
        let mut client = self.client(TrafficClass::Snapshot)?;
        let header = self.header();
        let total = outgoing.bytes;
        let term = vote.leader_id.term;
        let mut members = Bytes::from(codec::encode(&self.pool.members()));
        let body = Bytes::from(codec::encode(&VoteBytes::from(&vote)));
        let (sender, chunks) = tokio::sync::mpsc::channel(4);
        // The peer asks for parts until it has answered.
        let _open = outgoing.clone();
        let reading = async move {
            let mut position = offset.min(total);
            loop {
                let outgoing = outgoing.clone();
                let length = SNAPSHOT_CHUNK_BYTES.min((total - position) as usize);
                let read = platform::blocking(move || {
                    let mut chunk = vec![0; length];
                    outgoing.file.read_exact_at(&mut chunk, position).map(|()| chunk)
                });
                let chunk = read.await??;
                let next = position + chunk.len() as u64;
                let message = proto::v1::InstallSnapshotRequest {
                    header: header.clone(),
                    snapshot: name.clone(),
                    body: body.clone(),
                    total_bytes: total,
                    offset: position,
                    crc32: crc32fast::hash(&chunk),
                    chunk: Bytes::from(chunk),
                    last: next == total,
                    members: std::mem::take(&mut members),
                };
                let sent = tokio::time::timeout(SNAPSHOT_TIMEOUT, sender.send(message)).await?;
                // A closed channel means that the peer ended the call. The response says why.
                if sent.is_err() || next == total {
                    return Ok::<(), std::io::Error>(());
                }
                position = next;
            }
        };
        let call = client.install_snapshot(tokio_stream::wrappers::ReceiverStream::new(chunks));
        let call = async { call.await.map_err(|status| unreachable(&status)) };
        let reading = async { reading.await.map_err(|error| failed(&error)) };
        let keep_alive = async {
            loop {
                tokio::time::sleep(SNAPSHOT_TIMEOUT).await;
                self.pool.transfers.keep_alive(self.to);
            }
        };
        let (response, ()) = tokio::select! {
            sent = async { futures::try_join!(call, reading) } => sent?,
            never = keep_alive => never,
        };
        // From here on, it needs the log.
        self.pool.transfers.record_entries(self.to, snapshot.applied.index());
        let body = response.into_inner().body;
        let vote: VoteBytes = types::decode("a snapshot's answer", &body).map_err(|error| failed(&error))?;
        check_term(vote, term)?;
        Ok(SnapshotResponse { vote: vote.into() })
    }
}

impl RaftNetworkV2<TypeConfig> for PeerNetwork {
    type SnapshotData = Snapshot;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<TypeConfig>, RpcError> {
        Ok(match self.append(&request, &option).await? {
            Ok(_) => AppendEntriesResponse::Success,
            Err(StreamAppendError::Conflict(_)) => AppendEntriesResponse::Conflict,
            Err(StreamAppendError::HigherVote(vote)) => AppendEntriesResponse::HigherVote(vote),
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<StreamAppendResult<TypeConfig>, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            let mut input = input;
            // openraft 0.10.0-alpha.37 sends a heartbeat as a stream with one request. It must not
            // wait behind entries.
            if input.size_hint().1 == Some(1) {
                let response = match input.next().await {
                    Some(heartbeat) => Some(self.append(&heartbeat, &option).await),
                    None => None,
                };
                let responses: BoxStream<'s, _> = Box::pin(futures::stream::iter(response));
                return Ok(responses);
            }
            let mut client = self.client(TrafficClass::Entries)?;
            // openraft pauses after an error only if the stream has taken a request. Without this,
            // a leader would try again without a pause for as long as a follower is down.
            let Some(first) = input.next().await else {
                let nothing: BoxStream<'s, _> = Box::pin(futures::stream::empty());
                return Ok(nothing);
            };
            let vote = first.vote;
            let requests =
                encode_requests(first, input, self.header(), self.log.clone(), self.window.clone());
            let (mut pump, body) = SendPump::new(requests);
            let responses =
                pump.drive_while(await_response(OPEN_TIMEOUT, client.append_stream(body))).await?;
            let replies = decode_responses(pump, responses, self.window.clone(), vote.leader_id.term);
            let replies: BoxStream<'_, _> = Box::pin(replies.map(move |reply| {
                let reply = reply?;
                self.record_ack(&reply, &vote);
                Ok(reply.into_result())
            }));
            Ok(replies)
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(request, option, false).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(request, option, true).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: super::state_machine::RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            // Each piece has its time, and the whole takes as long as the line needs.
            sent = self.send_snapshot(vote, snapshot.snapshot) => sent.map_err(|error| match error {
                RPCError::Network(error) => StreamingError::Network(error),
                error => StreamingError::Unreachable(Unreachable::new(&error)),
            }),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let request_body = TransferLeaderBody {
            from: VoteBytes::from(request.from_leader()),
            to: *request.to_node_id(),
            last: request.last_log_id().map(types::from_raft_log_id),
        };
        let header = self.header();
        let body = Bytes::from(codec::encode(&request_body));
        let mut client = self.client(TrafficClass::Control)?;
        let message = proto::v1::TransferLeaderRequest { header, body };
        let body = await_response(option.hard_ttl(), client.transfer_leader(message)).await?.body;
        let accepted: bool = types::decode("a transfer's answer", &body).map_err(|error| failed(&error))?;
        let refused = openraft::raft::TransferLeaderError::VoteChanged {
            expected: *request.from_leader(),
            actual: *request.from_leader(),
        };
        Ok(if accepted { Ok(()) } else { Err(refused) })
    }
}

#[cfg(test)]
mod tests {
    use super::super::log::LogSettings;
    use super::super::transport::{GrpcRequest, GrpcResult, Transport};
    use super::*;
    use parking_lot::Mutex;
    use tonic::Status;

    /// A transport that delivers nothing, and records the traffic class of each message.
    #[derive(Default)]
    struct Nowhere(Mutex<Vec<(TrafficClass, String)>>);

    impl Transport for Nowhere {
        fn send(
            &self,
            _: NodeId,
            _: &str,
            class: TrafficClass,
            request: GrpcRequest,
        ) -> BoxFuture<'static, GrpcResult> {
            self.0.lock().push((class, request.uri().path().to_string()));
            Box::pin(std::future::ready(Err(Status::unavailable("nowhere").into())))
        }
    }

    /// A connection that opens streams, and then neither reads nor drops them. It does so after its flow control was
    /// damaged.
    #[derive(Default)]
    struct Stuck(Mutex<Vec<GrpcRequest>>);

    impl Transport for Stuck {
        fn send(
            &self,
            _: NodeId,
            _: &str,
            _: TrafficClass,
            request: GrpcRequest,
        ) -> BoxFuture<'static, GrpcResult> {
            self.0.lock().push(request);
            let nothing = futures::stream::pending::<Result<http_body::Frame<Bytes>, Status>>();
            let body = tonic::body::Body::new(http_body_util::StreamBody::new(nothing));
            Box::pin(std::future::ready(Ok(tonic::codegen::http::Response::new(body))))
        }
    }

    async fn link(folder: &std::path::Path, transport: Arc<dyn Transport>) -> PeerNetwork {
        let settings = LogSettings { cache_bytes: 1 << 20, chunk_bytes: 1 << 20 };
        let log = LogStore::open(folder, 1, settings).expect("a log");
        let pool = Arc::new(ConnectionPool::new(1, [0; 16], None).with_transport(transport));
        let member = Member { peer: "2".into(), ..Member::default() };
        NetworkFactory::new(pool, log).new_client(2, &member).await
    }

    fn request() -> AppendEntriesRequest<TypeConfig> {
        let vote = VoteBytes { term: 1, node: 1, committed: true }.into();
        AppendEntriesRequest { vote, prev_log_id: None, leader_commit: None, entries: Vec::new() }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_nobody_reads_ends_and_leaves_openrafts_lock() {
        let folder = tempfile::tempdir().expect("a folder");
        let stuck = Arc::new(Stuck::default());
        let mut link = link(folder.path(), stuck.clone()).await;
        // openraft holds a lock while it waits for the next entry, and needs it for the next stream.
        let lock = Arc::new(tokio::sync::Mutex::new(()));
        let held = lock.clone().lock_owned().await;
        let waiting = futures::stream::pending().inspect(move |_| _ = &held);
        let entries = futures::stream::iter([request()]).chain(waiting);
        let entries =
            futures::stream::unfold(entries, async |mut entries| Some((entries.next().await?, entries)));
        let option = RPCOption::new(Duration::from_secs(1));
        let mut replies = link.stream_append(entries.boxed(), option).await.expect("a stream");
        let reply = tokio::time::timeout(Duration::from_secs(60), replies.next()).await;
        assert!(matches!(reply, Ok(Some(Err(_)))), "the stream goes on without an answer");
        drop(replies);
        assert_eq!(stuck.0.lock().len(), 1);
        assert!(lock.try_lock().is_ok(), "no other stream can begin");
    }

    #[tokio::test]
    async fn heartbeats_do_not_wait_behind_entries() {
        let folder = tempfile::tempdir().expect("a folder");
        let nowhere = Arc::new(Nowhere::default());
        let mut link = link(folder.path(), nowhere.clone()).await;
        // openraft's heartbeats and replication use these kinds of streams.
        let heartbeat = Box::pin(futures::stream::once(async move { request() }));
        let unfolded = futures::stream::unfold(true, async |is_first| is_first.then(|| (request(), false)));
        let entries: BoxStream<'static, _> = Box::pin(unfolded);
        let option = RPCOption::new(Duration::from_secs(1));
        let response = link.stream_append(heartbeat, option.clone()).await.expect("a stream").next().await;
        assert!(matches!(response, Some(Err(_))), "nobody answers");
        assert!(link.stream_append(entries, option).await.is_err(), "nobody answers");
        let sent = nowhere.0.lock().clone();
        let expected = [(TrafficClass::Control, "Append"), (TrafficClass::Entries, "AppendStream")];
        assert_eq!(sent, expected.map(|(class, call)| (class, format!("/gongji.v1.Peer/{call}"))));
    }
}
