//! The service for other nodes: Raft's messages, forwarded transactions, read indexes, digests and snapshots.
//!
//! Each handler authenticates the sender, and then checks the message's header in one of three ways:
//!
//! | check | requires | used for |
//! |---|---|---|
//! | `check_header` | The header names this cluster, node and data directory. | status, revocation lists, snapshot offsets |
//! | `check_sender_is_member` | `check_header`, and the sender is a member. | forwarded transactions, read indexes, stored data |
//! | `check_consensus_message` | `check_header`, and the members have confirmed this node's promises. | Raft's messages |
//!
//! Snapshots are transferred by three modules:
//!
//! * `serve_snapshot` serves a snapshot and its parts to a peer.
//! * `receive_snapshot` receives a snapshot that the leader sends, and installs it.
//! * `fetch_parts` fetches the parts that this node lacks, from several peers at once.

pub(crate) mod fetch_parts;
mod receive_snapshot;
pub(super) mod serve_snapshot;

use super::activation::check_rule_level;
use super::{Reply, fault_status, node_status, revocations, task_status};
use crate::peers::NEWEST_DIGEST_INDEX;
use crate::propose::ProposeError;
use crate::raft::{NodeId, VoteKind};
use crate::service::shared::{NodeContext, until_stop};
use crate::tasks::{promise_check, survey};
use crate::trust::identity::Identity;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::BoxStream;
use host::clock;
use ledger::{Senders, codec};
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use receive_snapshot::receive_path;
use serve_snapshot::MAX_RESPONSE_BYTES;
use state::batch::SignedTransactions;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tonic::{Request, Response, Status, Streaming};

/// The size of the chunks in which the list of a snapshot's pages is streamed.
const PAGE_LIST_CHUNK_BYTES: usize = 64 << 10;
/// The `leader` in a response if no leader is known.
const UNKNOWN_LEADER: NodeId = 0;
/// The `index` in a response if this node is not the leader.
const NO_READ_INDEX: u64 = 0;

/// The gRPC service `gongji.v1.Peer`.
pub struct PeerService {
    shared: Arc<NodeContext>,
    /// The snapshots that are being received, so that two streams never write the same file.
    receiving: Arc<parking_lot::Mutex<HashSet<String>>>,
}

/// The sender of a message whose header has been checked.
struct Sender {
    node: NodeId,
    /// The header for the response to it.
    reply_header: pb::PeerHeader,
}

impl PeerService {
    pub(crate) fn new(shared: Arc<NodeContext>) -> PeerService {
        PeerService { shared, receiving: Arc::default() }
    }

    /// Checks what applies to every message: the sender has the certificate of the node that it claims to be,
    /// the message is addressed to this node, and this node has not lost data.
    fn check_header(&self, identity: &Identity, header: Option<&pb::PeerHeader>) -> Result<Sender, Status> {
        let header = header.ok_or_else(|| status::bad_field("header", "is missing"))?;
        identity.authenticate_node(header.from)?;
        self.check_receiver(header)?;
        self.check_promise(header)?;
        self.shared.consensus.record_call(header.from);
        Ok(Sender { node: header.from, reply_header: self.shared.pool.reply_header(header.from) })
    }

    /// Checks that a header names this node, its cluster and its data directory (its `instance`). A node
    /// without a cluster joins the one whose membership names its directory.
    fn check_receiver(&self, header: &pb::PeerHeader) -> Result<(), Status> {
        let shared = &self.shared;
        let own_id = shared.pool.node();
        if header.to != own_id {
            let message = format!("this is node {own_id}, not {}", header.to);
            return Err(status::status(Reason::WrongNode, message));
        }

        let no_cluster = |_| status::status(Reason::WrongCluster, "the message names no cluster");
        let cluster: [u8; 16] = header.cluster.as_ref().try_into().map_err(no_cluster)?;
        let own_cluster = shared.pool.cluster();
        if own_cluster.is_some_and(|own_cluster| own_cluster != cluster) {
            return Err(status::status(Reason::WrongCluster, "this node belongs to another cluster"));
        }
        if header.instance.as_ref() != shared.pool.data_dir_id() {
            if own_cluster.is_none() && !header.instance.is_empty() {
                shared.fatal.report(shared.tasks.promise_check.directory_mismatch_fault());
            }
            let message = format!("node {own_id} is a member, but with another data directory");
            return Err(status::status(Reason::WrongInstance, message));
        }
        if own_cluster.is_none() {
            // This must be durable before the node answers anything for that cluster.
            shared.set_cluster(cluster)?;
        }
        Ok(())
    }

    /// Checks that this node still has the vote and the log entry that the sender remembers as its promise.
    /// If not, this node's disk may have been reverted to an older state.
    fn check_promise(&self, header: &pb::PeerHeader) -> Result<(), Status> {
        let shared = &self.shared;
        if let Some(promise) = &header.promise
            && !shared.consensus.keeps_promise(promise)
        {
            // Any node with a certificate can claim this. So the members are asked before the node stops.
            let from = header.from;
            tracing::warn!(from, ?promise, "another node names a promise that this node does not remember");
            shared.tasks.promise_check.recheck.notify_one();
            return Err(status::status(Reason::WrongInstance, "this node has forgotten a promise"));
        }
        Ok(())
    }

    /// Checks a message that only members may send, such as forwarded transactions or requests for data.
    fn check_sender_is_member(
        &self,
        identity: &Identity,
        header: Option<&pb::PeerHeader>,
    ) -> Result<Sender, Status> {
        let sender = self.check_header(identity, header)?;
        if self.shared.pool.member(sender.node).is_none() {
            return Err(status::status(
                Reason::MemberUnknown,
                text!("node {node} is not a member", sender.node),
            ));
        }
        Ok(sender)
    }

    /// Checks a repairing node's request. Returns `NodeRemoved` if it was removed, or its addition was never
    /// committed, because it would otherwise wait for ever.
    async fn check_repair_request(
        &self,
        identity: &Identity,
        header: Option<&pb::PeerHeader>,
    ) -> Result<Sender, Status> {
        let node = self.check_header(identity, header)?.node;
        if self.shared.was_removed(node) || self.is_confirmed_non_member(node).await {
            return Err(status::status(Reason::NodeRemoved, ""));
        }
        self.check_sender_is_member(identity, header)
    }

    /// Checks a request for this node's log. A voter with an empty log knows no members and has no data to
    /// protect, so it answers any node. It must answer, because a repair without a leader waits for all
    /// voters.
    async fn check_log_request(
        &self,
        identity: &Identity,
        header: Option<&pb::PeerHeader>,
    ) -> Result<Sender, Status> {
        if self.shared.consensus.status().members.is_empty() {
            return self.check_header(identity, header);
        }
        self.check_repair_request(identity, header).await
    }

    /// True only on a leader that a quorum has just confirmed, because other nodes may lack the newest
    /// membership.
    async fn is_confirmed_non_member(&self, node: NodeId) -> bool {
        let consensus = &self.shared.consensus;
        let leads_without_it = || consensus.leads() && self.shared.pool.member(node).is_none();
        leads_without_it() && consensus.read_index().await.is_ok() && leads_without_it()
    }

    /// Checks a message that reads or changes this node's vote or log.
    ///
    /// It waits until the members have confirmed that this node has kept its promises (its votes and
    /// acknowledged entries). After a newer vote, nobody could tell any more what the node has forgotten.
    async fn check_consensus_message(
        &self,
        identity: &Identity,
        header: Option<&pb::PeerHeader>,
    ) -> Result<Sender, Status> {
        let sender = self.check_header(identity, header)?;
        promise_check::wait_until_checked(self.shared.tasks.health.promises_checked.clone()).await?;
        Ok(sender)
    }
}

/// The error of a node whose data directory is a copy, so that its log may lack acknowledged entries.
pub(super) fn restored_from_copy_error() -> Status {
    Status::unavailable("this node's disk came back from a copy")
}

/// Splits a request into the authenticated sender and the message.
fn authenticate<T>(request: Request<T>) -> Result<(Identity, T), Status> {
    Ok((Identity::of(request.extensions())?, request.into_inner()))
}

#[tonic::async_trait]
impl pb::peer_server::Peer for PeerService {
    async fn append(&self, request: Request<pb::AppendRequest>) -> Reply<pb::AppendResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_consensus_message(&identity, request.header.as_ref()).await?;
        self.shared.counters.last_leader_contact_ms.store(clock::now().0, Ordering::Relaxed);
        let body = self.shared.consensus.on_append(&request.body).await?;
        Ok(Response::new(pb::AppendResponse { header: Some(sender.reply_header), body: body.into() }))
    }

    type AppendStreamStream = BoxStream<'static, Result<pb::AppendStreamResponse, Status>>;

    async fn append_stream(
        &self,
        request: Request<Streaming<pb::AppendStreamRequest>>,
    ) -> Reply<Self::AppendStreamStream> {
        let (identity, mut incoming) = authenticate(request)?;
        let Some(first) = incoming.message().await? else {
            return Ok(Response::new(futures::stream::empty().boxed()));
        };
        let sender = self.check_consensus_message(&identity, first.header.as_ref()).await?;
        let shared = self.shared.clone();
        let bodies = futures::stream::once(futures::future::ready(Ok(first)))
            // The leader keeps the stream open for ever. When this node stops, it takes no more entries.
            .chain(incoming.take_until(until_stop(self.shared.stopping.clone())))
            // If the stream breaks, the leader opens a new one.
            .take_while(|message| futures::future::ready(message.is_ok()))
            .filter_map(|message| futures::future::ready(message.ok()))
            .map(move |message: pb::AppendStreamRequest| {
                shared.counters.last_leader_contact_ms.store(clock::now().0, Ordering::Relaxed);
                message.body
            });

        let mut sequence = 0;
        let shared = self.shared.clone();
        let replies = self.shared.consensus.on_append_stream(bodies).map(move |reply| {
            sequence += 1;
            let body = reply?.into();
            let sync_ms = u32::try_from(shared.consensus.sync_time().as_millis()).unwrap_or(u32::MAX);
            Ok(pb::AppendStreamResponse {
                header: Some(sender.reply_header.clone()),
                sequence,
                body,
                sync_ms,
            })
        });
        Ok(Response::new(replies.boxed()))
    }

    async fn vote(&self, request: Request<pb::VoteRequest>) -> Reply<pb::VoteResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_consensus_message(&identity, request.header.as_ref()).await?;
        let body = self.shared.consensus.on_vote(&request.body, VoteKind::Vote).await?;
        Ok(Response::new(pb::VoteResponse { header: Some(sender.reply_header), body: body.into() }))
    }

    async fn pre_vote(&self, request: Request<pb::PreVoteRequest>) -> Reply<pb::PreVoteResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_consensus_message(&identity, request.header.as_ref()).await?;
        let body = self.shared.consensus.on_vote(&request.body, VoteKind::PreVote).await?;
        Ok(Response::new(pb::PreVoteResponse { header: Some(sender.reply_header), body: body.into() }))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Reply<pb::TransferLeaderResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_consensus_message(&identity, request.header.as_ref()).await?;
        let body = self.shared.consensus.on_transfer_leader(&request.body).await?;
        Ok(Response::new(pb::TransferLeaderResponse { header: Some(sender.reply_header), body: body.into() }))
    }

    async fn snapshot_offset(
        &self,
        request: Request<pb::SnapshotOffsetRequest>,
    ) -> Reply<pb::SnapshotOffsetResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_header(&identity, request.header.as_ref())?;
        let path = receive_path(&self.shared, &request.snapshot)?;
        let offset = std::fs::metadata(path).map_or(0, |metadata| metadata.len());
        // Without `collects`, a leader of 0.7.0 would send the whole state in one file.
        Ok(Response::new(pb::SnapshotOffsetResponse {
            header: Some(sender.reply_header),
            offset,
            collects: true,
        }))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::InstallSnapshotRequest>>,
    ) -> Reply<pb::InstallSnapshotResponse> {
        let (identity, mut chunks) = authenticate(request)?;
        let first =
            chunks.message().await?.ok_or_else(|| Status::invalid_argument("a snapshot without a piece"))?;
        let sender = self.check_consensus_message(&identity, first.header.as_ref()).await?;
        let body = self.receive_snapshot(first, &mut chunks).await?;
        Ok(Response::new(pb::InstallSnapshotResponse {
            header: Some(sender.reply_header),
            body: body.into(),
        }))
    }

    async fn list_parts(&self, request: Request<pb::ListPartsRequest>) -> Reply<pb::ListPartsResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let parts = serve_snapshot::list_parts(&self.shared, sender.node, request).await?;
        Ok(Response::new(pb::ListPartsResponse { header: Some(sender.reply_header), parts }))
    }

    async fn get_parts(&self, request: Request<pb::GetPartsRequest>) -> Reply<pb::GetPartsResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let parts = serve_snapshot::serve_parts(&self.shared, sender.node, &request).await?;
        let stored_bytes = self.shared.state.parts_bytes();
        Ok(Response::new(pb::GetPartsResponse { header: Some(sender.reply_header), parts, stored_bytes }))
    }

    type GetSnapshotStream = BoxStream<'static, Result<pb::GetSnapshotResponse, Status>>;

    async fn get_snapshot(&self, request: Request<pb::GetSnapshotRequest>) -> Reply<Self::GetSnapshotStream> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_repair_request(&identity, request.header.as_ref()).await?;

        let list = serve_snapshot::serve_snapshot(&self.shared, sender.node, &request).await?;
        let to_response = |chunk| {
            Ok(pb::GetSnapshotResponse {
                header: Some(sender.reply_header.clone()),
                list: list.slice_ref(chunk),
            })
        };
        let responses: Vec<_> = list.chunks(PAGE_LIST_CHUNK_BYTES).map(to_response).collect();
        Ok(Response::new(futures::stream::iter(responses).boxed()))
    }

    async fn get_records(&self, request: Request<pb::GetRecordsRequest>) -> Reply<pb::GetRecordsResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let state = self.shared.state.clone();
        let max_bytes = request.most_bytes.min(MAX_RESPONSE_BYTES) as usize;
        let records = host::blocking(move || state.journal_bytes_for_peer(request.from, max_bytes))
            .await
            .map_err(task_status)?;
        Ok(Response::new(pb::GetRecordsResponse {
            header: Some(sender.reply_header),
            records: records.map_err(fault_status)?.into(),
        }))
    }

    async fn describe_log(&self, request: Request<pb::DescribeLogRequest>) -> Reply<pb::DescribeLogResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_log_request(&identity, request.header.as_ref()).await?;
        if self.shared.data_dir.is_copy() {
            return Err(restored_from_copy_error());
        }
        let consensus = self.shared.consensus.clone();
        let term = consensus.term();
        let is_confirmed = consensus.leads() && consensus.read_index().await.is_ok();
        let described = host::blocking(move || consensus.describe_log()).await.map_err(task_status)?;
        let leads = is_confirmed && self.shared.consensus.leads() && self.shared.consensus.term() == term;
        Ok(Response::new(pb::DescribeLogResponse { header: Some(sender.reply_header), leads, ..described }))
    }

    async fn get_entries(&self, request: Request<pb::GetEntriesRequest>) -> Reply<pb::GetEntriesResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_log_request(&identity, request.header.as_ref()).await?;
        let consensus = self.shared.consensus.clone();
        let read = move || consensus.entries_for_repair(request.first..=request.last);
        let lent = host::blocking(read).await.map_err(task_status)?;
        Ok(Response::new(pb::GetEntriesResponse { header: Some(sender.reply_header), ..lent }))
    }

    async fn report_overruled(
        &self,
        request: Request<pb::ReportOverruledRequest>,
    ) -> Reply<pb::ReportOverruledResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        self.shared.tasks.warnings.note_overruled_peer(sender.node, request.index);
        Ok(Response::new(pb::ReportOverruledResponse { header: Some(sender.reply_header) }))
    }

    async fn propose(&self, request: Request<pb::ProposeRequest>) -> Reply<pb::ProposeResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let undecodable = |error: codec::DecodeError| Status::invalid_argument(error.to_string());
        let mut content: SignedTransactions = codec::decode(&request.transactions).map_err(undecodable)?;
        if !request.senders.is_empty() {
            // The senders must not extend to the transactions of other messages.
            let senders: Senders = codec::decode(&request.senders).map_err(undecodable)?;
            content.senders = senders.slice(0, content.transactions.len());
        }
        if let Some(seals) = self.shared.verifier_if_required() {
            // A compromised node must not get forged transactions into the log.
            let checked = seals.check_forwarded(self.shared.clock.now(), &content);
            checked.map_err(|error| status::status(Reason::SealMissing, error))?;
        }
        for transaction in &content.transactions {
            check_rule_level(&self.shared.state, &transaction.call)?;
        }

        let mut reply = pb::ProposeResponse { header: Some(sender.reply_header), ..Default::default() };
        match self.shared.proposer.submit_forwarded(content, request.were_short).await {
            Ok(answers) => reply.answers = codec::encode(&&answers[..]).into(),
            Err(ProposeError::Unknown) => reply.unknown = true,
            Err(ProposeError::NotLeader(leader)) => reply.leader = leader.unwrap_or(UNKNOWN_LEADER),
            Err(ProposeError::NoLeader) => reply.leader = UNKNOWN_LEADER,
            Err(error @ (ProposeError::Overloaded | ProposeError::NotSigned)) => {
                return Err(status::status(error.reason(), ""));
            }
        }
        Ok(Response::new(reply))
    }

    async fn read_index(&self, request: Request<pb::ReadIndexRequest>) -> Reply<pb::ReadIndexResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let mut reply = pb::ReadIndexResponse {
            header: Some(sender.reply_header),
            index: NO_READ_INDEX,
            leader: UNKNOWN_LEADER,
        };
        match self.shared.consensus.read_index_for(sender.node).await {
            Ok(index) => reply.index = index,
            Err(not_leader) => reply.leader = not_leader.leader.map_or(UNKNOWN_LEADER, |(node, _)| node),
        }
        Ok(Response::new(reply))
    }

    async fn node_status(&self, request: Request<pb::NodeStatusRequest>) -> Reply<pb::NodeStatusResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_header(&identity, request.header.as_ref())?;
        // Nodes compare digests all the time, and the full status would read files each time.
        let status = if request.digest_only {
            None
        } else {
            let survey = self.shared.tasks.surveyor.survey(survey::PEER_OR_UNFIT_TIMEOUT).await;
            Some(node_status::of_node(&self.shared, &survey))
        };

        let led_ago = status.as_ref().and_then(|_| self.shared.tasks.autopilot.track_time_since_leading());
        let unreachable = self.shared.peers.verdicts.unreachable();

        let wants_newest = request.digest_index == NEWEST_DIGEST_INDEX;
        let digest_index =
            if wants_newest { self.shared.state.applied().index() } else { request.digest_index };
        let digest = self.shared.state.digest_at(digest_index);
        let certificate = self.shared.pool.certificate();
        let (membership, history) = self.shared.consensus.encoded_memberships();
        let log = self.shared.consensus.vote_and_last_entry();
        Ok(Response::new(pb::NodeStatusResponse {
            removed: self.shared.was_removed(sender.node),
            fitness: self.shared.tasks.health.fitness().into(),
            log: Some(log),
            // Nodes compare digests every two seconds. With 32 members, sending the membership each time
            // would take a quarter of a slow link's bandwidth.
            membership: if wants_newest { membership } else { Bytes::new() },
            membership_history: wants_newest.then_some(history),
            header: Some(sender.reply_header),
            status,
            digest: digest.map(|digest| Bytes::copy_from_slice(&digest)).unwrap_or_default(),
            digest_index,
            clock_ms: self.shared.clock.now().0,
            term: self.shared.consensus.term(),
            promise: self.shared.consensus.durable_promise(),
            revocations: certificate.map_or_else(Bytes::new, |certificate| certificate.revocations.hash()),
            unreachable,
            led_ago_ms: led_ago.map(|ago| ago.as_millis() as u64),
            last_backup_ms: self.shared.confirmed.backup.at_ms(),
            last_archive_ms: self.shared.confirmed.archive.at_ms(),
            last_overdue_test_ms: self.shared.confirmed.overdue_test.at_ms(),
            last_provincial_archive_ms: self.shared.confirmed.provincial_archive.at_ms(),
        }))
    }

    async fn revocation_lists(
        &self,
        request: Request<pb::RevocationListsRequest>,
    ) -> Reply<pb::RevocationListsResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_header(&identity, request.header.as_ref())?;
        revocations::receive(&self.shared, request.lists).await?;
        let lists = self
            .shared
            .pool
            .certificate()
            .map_or_else(Bytes::new, |certificate| certificate.revocations.lists());
        Ok(Response::new(pb::RevocationListsResponse { header: Some(sender.reply_header), lists }))
    }

    async fn sign_head(&self, request: Request<pb::SignHeadRequest>) -> Reply<pb::SignHeadResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let signed = super::prove::sign_own_head(&self.shared, request.size).await?;
        Ok(Response::new(pb::SignHeadResponse { header: Some(sender.reply_header), ..signed }))
    }

    async fn get_tree(&self, request: Request<pb::GetTreeRequest>) -> Reply<pb::GetTreeResponse> {
        let (identity, request) = authenticate(request)?;
        let sender = self.check_sender_is_member(&identity, request.header.as_ref())?;
        let ends = super::prove::tree_frontier(&self.shared, request.size, request.signed).await?;
        Ok(Response::new(pb::GetTreeResponse { header: Some(sender.reply_header), ..ends }))
    }
}
