//! Sends openraft's messages to the peers over gRPC: replication, heartbeats, votes and snapshots.
//!
//! Entries go through one long stream for each follower (`entry_stream`), under flow control
//! (`flow_control`). Heartbeats, votes and leadership transfers are single calls on another connection, so
//! that they never wait behind entries. Snapshots have a third connection (`snapshot`).

mod entry_stream;
mod flow_control;
mod response;
mod snapshot;

pub(crate) use snapshot::SNAPSHOT_TIMEOUT;

use super::message::{
    AppendResponseBody, TransferLeaderBody, VoteKind, VoteRequestBody, VoteResponseBody, encode_append,
};
use super::promises::Promise;
use super::state_machine::RaftSnapshot;
use super::transport::{ConnectionPool, PeerChannel, TrafficClass};
use super::types::{self, Member, NodeId, TypeConfig, Vote, VoteBytes};
use bytes::Bytes;
use entry_stream::{SendPump, decode_responses, encode_requests};
use flow_control::SendWindow;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use ledger::codec;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory};
use proto::v1::peer_client::PeerClient;
use response::{
    RpcError, await_response, check_term, decode_append_response, peer_failed_error, unreachable_error,
};
use state::Snapshot;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const OPEN_STREAM_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for a vote, unless the election timeout is longer. The voter waits for two syncs before it
/// responds, and its disk may be slow.
pub(super) const VOTE_TIMEOUT: Duration = Duration::from_secs(20);

/// Creates the connection to a peer for openraft.
pub struct NetworkFactory {
    pool: Arc<ConnectionPool>,
    applied: watch::Receiver<u64>,
}

impl NetworkFactory {
    /// Creates a factory that uses the connections of `pool`. `applied` is this node's last applied index.
    pub fn new(pool: Arc<ConnectionPool>, applied: watch::Receiver<u64>) -> NetworkFactory {
        NetworkFactory { pool, applied }
    }
}

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = PeerNetwork;

    async fn new_client(&mut self, to: NodeId, member: &Member) -> PeerNetwork {
        PeerNetwork {
            pool: self.pool.clone(),
            applied: self.applied.clone(),
            to,
            member: member.clone(),
            window: Arc::default(),
            is_for_heartbeats: false,
        }
    }

    async fn new_heartbeat_client(&mut self, to: NodeId, member: &Member) -> PeerNetwork {
        PeerNetwork { is_for_heartbeats: true, ..self.new_client(to, member).await }
    }
}

/// openraft's connection to one peer.
pub struct PeerNetwork {
    pool: Arc<ConnectionPool>,
    applied: watch::Receiver<u64>,
    to: NodeId,
    member: Member,
    window: Arc<SendWindow>,
    is_for_heartbeats: bool,
}

impl PeerNetwork {
    fn client(&self, class: TrafficClass) -> Result<PeerClient<PeerChannel>, RpcError> {
        self.pool.client(self.to, &self.member, class).map_err(|error| unreachable_error(&error))
    }

    fn header(&self) -> Option<proto::v1::PeerHeader> {
        Some(self.pool.header(self.to, &self.member))
    }

    /// Sends one append request as a single call, such as a heartbeat.
    async fn append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
        option: &RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RpcError> {
        let header = self.header();
        let body = encode_append(request);
        let mut client = self.client(TrafficClass::Control)?;
        let message = proto::v1::AppendRequest { header, body };
        let body = await_response(option.hard_ttl(), client.append(message)).await?.body;
        let reply = decode_append_response(&body, request.vote.leader_id.term)?;
        self.record_ack(&reply, &request.vote);
        Ok(reply.into_result())
    }

    /// Records an acknowledgement: the peer has promised to keep these entries, and needs only later ones.
    fn record_ack(&self, reply: &AppendResponseBody, vote: &Vote) {
        if let AppendResponseBody::Matched(last) = reply {
            self.pool.promises.record(self.to, Promise::new(VoteBytes::from(vote), *last));
            if let Some(last) = last {
                self.pool.transfers.record_entries(self.to, last.index);
            }
        }
    }

    /// Asks the peer for its vote, or only if it would vote.
    async fn request_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
        kind: VoteKind,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let request_body = VoteRequestBody {
            vote: VoteBytes::from(&request.vote),
            last: request.last_log_id.as_ref().map(types::from_raft_log_id),
            transfer: request.leadership_transfer_from.is_some(),
        };
        let header = self.header();
        let body = Bytes::from(codec::encode(&request_body));
        let mut client = self.client(TrafficClass::Control)?;

        let body = if kind == VoteKind::PreVote {
            let call = client.pre_vote(proto::v1::PreVoteRequest { header, body });
            await_response(option.hard_ttl(), call).await?.body
        } else {
            // The peer syncs its vote before it responds, and its disk may be slow.
            let timeout = option.hard_ttl().max(VOTE_TIMEOUT);
            let call = client.vote(proto::v1::VoteRequest { header, body });
            self.pool.vote_calls.track(await_response(timeout, call)).await?.body
        };

        let response: VoteResponseBody =
            types::decode("a vote", &body).map_err(|error| peer_failed_error(&error))?;
        check_term(response.vote, request_body.vote.term)?;
        if response.granted && kind == VoteKind::Vote {
            self.pool.promises.record(self.to, Promise::new(request_body.vote, None));
        }
        Ok(response.into())
    }
}

impl RaftNetworkV2<TypeConfig> for PeerNetwork {
    type SnapshotData = Snapshot;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RpcError> {
        self.append(&request, &option).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult<TypeConfig>, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        if self.is_for_heartbeats {
            return stream_append_sequential(self, input, option);
        }
        Box::pin(async move {
            let mut input = input;
            let mut client = self.client(TrafficClass::Entries)?;
            // openraft backs off after an error only if the stream has taken a request. Without this,
            // a leader would retry in a busy loop for as long as a follower is down.
            let Some(first) = input.next().await else {
                let nothing: BoxStream<'s, _> = Box::pin(futures::stream::empty());
                return Ok(nothing);
            };
            let vote = first.vote;
            let mut pace = self.pool.paces.begin(self.to, self.applied.clone());
            let requests = encode_requests(first, input, self.header(), &pace, self.window.clone());
            let (mut pump, body) = SendPump::new(requests);
            let responses =
                pump.drive_until(await_response(OPEN_STREAM_TIMEOUT, client.append_stream(body))).await?;

            let replies = decode_responses(pump, responses, self.window.clone(), vote.leader_id.term);
            let replies: BoxStream<'_, _> = Box::pin(replies.map(move |reply| {
                let reply = reply?;
                self.record_ack(&reply, &vote);
                if let AppendResponseBody::Matched(Some(last)) = &reply {
                    pace.acknowledge(last.index);
                }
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
        self.request_vote(request, option, VoteKind::Vote).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(request, option, VoteKind::PreVote).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            // Each chunk has a timeout, but the whole transfer takes as long as the link needs.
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

        let accepted: bool =
            types::decode("a transfer's answer", &body).map_err(|error| peer_failed_error(&error))?;
        if accepted {
            return Ok(Ok(()));
        }
        // The response does not say why the peer has refused.
        let vote = *request.from_leader();
        Ok(Err(openraft::raft::TransferLeaderError::VoteChanged { expected: vote, actual: vote }))
    }
}

#[cfg(test)]
mod tests {
    use super::super::transport::{GrpcRequest, GrpcResult, Transport};
    use super::*;
    use parking_lot::Mutex;
    use prost::Message;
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

    /// A connection that opens streams, and then neither reads nor drops them. It does so after its flow
    /// control was damaged.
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

    /// A connection that acknowledges one request of each stream, and loses the end of the stream.
    struct Endless;

    impl Transport for Endless {
        fn send(
            &self,
            _: NodeId,
            _: &str,
            _: TrafficClass,
            _: GrpcRequest,
        ) -> BoxFuture<'static, GrpcResult> {
            let body = codec::encode(&AppendResponseBody::Matched(None)).into();
            let mut message = proto::v1::AppendStreamResponse { body, ..Default::default() }.encode_to_vec();
            message.extend(crc32fast::hash(&message).to_le_bytes());
            let framed = [&[0], &(message.len() as u32).to_be_bytes()[..], &message].concat();
            let frame = Ok::<_, Status>(http_body::Frame::data(Bytes::from(framed)));
            let frames = futures::stream::iter([frame]).chain(futures::stream::pending());
            let body = tonic::body::Body::new(http_body_util::StreamBody::new(frames));
            Box::pin(std::future::ready(Ok(tonic::codegen::http::Response::new(body))))
        }
    }

    fn factory(transport: Arc<dyn Transport>) -> NetworkFactory {
        let pool = ConnectionPool::new(1, [0; 16], None).with_transport(transport);
        NetworkFactory::new(Arc::new(pool), watch::channel(0).1)
    }

    async fn link(transport: Arc<dyn Transport>) -> PeerNetwork {
        factory(transport).new_client(2, &Member::default()).await
    }

    fn request() -> AppendEntriesRequest<TypeConfig> {
        let vote = VoteBytes { term: 1, node: 1, committed: true }.into();
        AppendEntriesRequest { vote, prev_log_id: None, leader_commit: None, entries: Vec::new() }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_nobody_reads_ends_and_leaves_openrafts_lock() {
        let stuck = Arc::new(Stuck::default());
        let mut link = link(stuck.clone()).await;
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

    #[tokio::test(start_paused = true)]
    async fn a_probe_ends_although_the_end_of_its_stream_is_lost() {
        let mut link = link(Arc::new(Endless)).await;
        let probe = futures::stream::unfold(true, async |is_first| is_first.then(|| (request(), false)));
        let option = RPCOption::new(Duration::from_secs(1));
        let mut replies = link.stream_append(probe.boxed(), option).await.expect("a stream");
        assert!(matches!(replies.next().await, Some(Ok(Ok(None)))), "the probe is acknowledged");
        let end = tokio::time::timeout(Duration::from_secs(10), replies.next()).await;
        assert!(matches!(end, Ok(Some(Err(_)))), "openraft would send this follower nothing more");
    }

    #[tokio::test]
    async fn heartbeats_do_not_wait_behind_entries() {
        let nowhere = Arc::new(Nowhere::default());
        let mut link = link(nowhere.clone()).await;
        let mut heartbeats = factory(nowhere.clone()).new_heartbeat_client(2, &Member::default()).await;
        let heartbeat = Box::pin(futures::stream::once(async move { request() }));
        let unfolded = futures::stream::unfold(true, async |is_first| is_first.then(|| (request(), false)));
        let entries: BoxStream<'static, _> = Box::pin(unfolded);
        let option = RPCOption::new(Duration::from_secs(1));
        let response =
            heartbeats.stream_append(heartbeat, option.clone()).await.expect("a stream").next().await;
        assert!(matches!(response, Some(Err(_))), "nobody answers");
        assert!(link.stream_append(entries, option).await.is_err(), "nobody answers");
        let sent = nowhere.0.lock().clone();
        let expected = [(TrafficClass::Control, "Append"), (TrafficClass::Entries, "AppendStream")];
        assert_eq!(sent, expected.map(|(class, call)| (class, format!("/gongji.v1.Peer/{call}"))));
    }
}
