//! Connections to the other nodes.
//!
//! The [`ConnectionPool`] keeps three connections to every peer, one for each [`TrafficClass`]. So
//! heartbeats never wait behind log entries or snapshots. Connections are made when they are first
//! needed, and replaced when they hang or fail (see `connection_health`). In a simulation, a
//! [`Transport`] delivers all messages instead.
//!
//! The pool also knows what every message between nodes must say about its sender: the node, its
//! data directory and its cluster.

mod connection_health;
mod open_calls;
mod transfers;

pub(super) use transfers::OutgoingSnapshot;

use super::pacing::FollowerPacers;
use super::promises::Promises;
use super::types::{DataDirId, Member, NodeId, TypeConfig};
use crate::trust::certificate::Certificate;
use bytes::Bytes;
use connection_health::{BodyKind, ConnectionHealth, monitor_body, status_in};
use futures::future::BoxFuture;
use open_calls::OpenCalls;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use parking_lot::Mutex;
use proto::v1::peer_client::PeerClient;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tonic::codegen::{Service, StdError, http};
use tonic::transport::{Channel, Endpoint};
use transfers::Transfers;

/// The maximum number of bytes of one message between nodes. It holds a full batch of entries and one more
/// entry of any size.
pub const MAX_PEER_MESSAGE_BYTES: usize = 2 * ledger::codec::MAX_VALUE_BYTES;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Interval and timeout of HTTP/2 pings on connections with open calls.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// The ping timeout on the connections for entries and snapshots, where a ping queues behind bulk data on a
/// slow link.
const BULK_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(300);

const STREAM_WINDOW_BYTES: u32 = 8 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The kinds of traffic between two nodes. Each has a connection of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TrafficClass {
    /// Log entries, and forwarded bulk work.
    Entries,
    /// Short messages that must not wait: heartbeats, votes, read indexes, forwarded payments, digests.
    Control,
    /// Snapshots.
    Snapshot,
}

/// A gRPC request between nodes.
pub type GrpcRequest = http::Request<tonic::body::Body>;
/// The response to a [`GrpcRequest`], or a connection error.
pub type GrpcResult = Result<http::Response<tonic::body::Body>, StdError>;

/// Delivers messages between simulated nodes.
pub trait Transport: Send + Sync {
    /// Delivers a request to the node at an address, and returns its response.
    fn send(
        &self,
        from: NodeId,
        to: &str,
        class: TrafficClass,
        request: GrpcRequest,
    ) -> BoxFuture<'static, GrpcResult>;
}

/// A connection to one peer, real or simulated.
#[derive(Clone)]
pub enum PeerChannel {
    /// A network connection.
    Connected(Channel, Arc<ConnectionHealth>),
    /// A simulated connection.
    Simulated {
        /// The simulation.
        transport: Arc<dyn Transport>,
        /// The sender.
        from: NodeId,
        /// The peer's address.
        to: Arc<str>,
        /// The kind of traffic.
        class: TrafficClass,
    },
}

impl Service<GrpcRequest> for PeerChannel {
    type Response = http::Response<tonic::body::Body>;
    type Error = StdError;
    type Future = BoxFuture<'static, GrpcResult>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), StdError>> {
        match self {
            PeerChannel::Connected(channel, health) => {
                health.request_sent();
                Service::<GrpcRequest>::poll_ready(channel, cx).map_err(StdError::from)
            }
            PeerChannel::Simulated { .. } => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, request: GrpcRequest) -> Self::Future {
        match self {
            PeerChannel::Connected(channel, health) => {
                let is_stream = request.uri().path().ends_with("/AppendStream");
                let request = request.map(|body| monitor_body(body, health, BodyKind::Request));
                let call = channel.call(request);
                let health = health.clone();
                Box::pin(async move {
                    let response = call.await.map_err(StdError::from)?;
                    let status = status_in(response.headers());
                    let kind = if response.status() != http::StatusCode::OK {
                        health.response_ended(None);
                        BodyKind::Finished
                    } else if status.is_some() {
                        health.response_ended(status);
                        BodyKind::Finished
                    } else if is_stream {
                        BodyKind::ResponseStream
                    } else {
                        BodyKind::Response
                    };
                    Ok(response.map(|body| monitor_body(body, &health, kind)))
                })
            }
            PeerChannel::Simulated { transport, from, to, class } => {
                transport.send(*from, to, *class, request)
            }
        }
    }
}

/// The state of this node's consensus, as openraft publishes it.
type Metrics = WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>;

/// New addresses of a member that has moved.
#[derive(Clone, Debug)]
struct AddressOverride {
    /// The member's entry in the membership when it was first looked up. The override ends when
    /// that entry changes.
    from: Option<Member>,
    to: Member,
}

#[derive(PartialEq, Eq, Hash)]
struct ChannelKey {
    node: NodeId,
    address: String,
    class: TrafficClass,
}

/// This node's connections to its peers.
#[derive(Default)]
pub struct ConnectionPool {
    node: NodeId,
    instance: DataDirId,
    /// Promises that peers made to this node.
    pub(super) promises: Promises,
    /// Which followers get entries without delay.
    pub(super) paces: FollowerPacers,
    /// This node's open requests for votes.
    pub(super) vote_calls: OpenCalls,
    /// The snapshots and entries that other nodes are receiving from this node.
    pub(crate) transfers: Transfers,
    overrides: Mutex<HashMap<NodeId, AddressOverride>>,
    /// The source of the membership, once consensus has started.
    metrics: OnceLock<Metrics>,
    cluster: OnceLock<[u8; 16]>,
    channels: Mutex<HashMap<ChannelKey, PeerChannel>>,
    /// This node's certificate. Without one, messages are sent in clear text.
    certificate: Option<Arc<Certificate>>,
    transport: Option<Arc<dyn Transport>>,
}

impl ConnectionPool {
    /// Creates the pool of a node. A node without a cluster learns its cluster's id later.
    pub fn new(node: NodeId, instance: DataDirId, cluster: Option<[u8; 16]>) -> ConnectionPool {
        let cluster = cluster.map(OnceLock::from).unwrap_or_default();
        ConnectionPool { node, instance, cluster, ..ConnectionPool::default() }
    }

    /// Sends all messages through a simulation.
    pub(crate) fn with_transport(self, transport: Arc<dyn Transport>) -> ConnectionPool {
        ConnectionPool { transport: Some(transport), ..self }
    }

    /// Uses a certificate for all connections.
    pub(crate) fn with_certificate(self, certificate: Option<Arc<Certificate>>) -> ConnectionPool {
        ConnectionPool { certificate, ..self }
    }

    /// A pool for the same node with connections of its own.
    pub(super) fn with_own_connections(&self) -> ConnectionPool {
        let pool = ConnectionPool::new(self.node, self.instance, self.cluster());
        ConnectionPool {
            overrides: self.overrides.lock().clone().into(),
            ..pool.with_certificate(self.certificate.clone())
        }
    }

    /// This node's certificate, if it has one.
    pub(crate) fn certificate(&self) -> Option<&Arc<Certificate>> {
        self.certificate.as_ref()
    }

    /// Returns a connection to any port of a node. It is made when it is first used.
    pub(crate) fn channel(&self, node: NodeId, endpoint: &Endpoint) -> Channel {
        match &self.certificate {
            Some(certificate) => certificate.channel(node, endpoint),
            None => endpoint.clone().connect_timeout(CONNECT_TIMEOUT).connect_lazy(),
        }
    }

    /// This node's id.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The id of this node's data directory.
    pub fn data_dir_id(&self) -> DataDirId {
        self.instance
    }

    /// The cluster's id, once known.
    pub fn cluster(&self) -> Option<[u8; 16]> {
        self.cluster.get().copied()
    }

    /// Sets the cluster's id. Later calls have no effect.
    pub fn set_cluster(&self, cluster: [u8; 16]) {
        self.cluster.get_or_init(|| cluster);
    }

    /// The header of a request to a member.
    pub fn header(&self, to: NodeId, member: &Member) -> proto::v1::PeerHeader {
        proto::v1::PeerHeader { instance: Bytes::copy_from_slice(&member.instance), ..self.reply_header(to) }
    }

    /// The header of a response.
    pub fn reply_header(&self, to: NodeId) -> proto::v1::PeerHeader {
        let cluster = self.cluster().map(|id| Bytes::copy_from_slice(&id)).unwrap_or_default();
        let promise = self.promises.latest(to);
        proto::v1::PeerHeader { cluster, from: self.node, to, instance: Bytes::new(), promise }
    }

    /// Sets the source of the membership.
    pub(super) fn watch_membership(&self, metrics: Metrics) {
        self.metrics.get_or_init(|| metrics);
    }

    /// A member's current entry in the membership, as far as this node knows.
    pub(crate) fn member(&self, node: NodeId) -> Option<Member> {
        self.metrics.get()?.borrow_watched().membership_config.get_node(&node).cloned()
    }

    /// All members with the addresses that are in use now.
    pub(super) fn members(&self) -> Vec<(NodeId, Member)> {
        let Some(metrics) = self.metrics.get() else { return Vec::new() };
        let membership = metrics.borrow_watched().membership_config.clone();
        membership.nodes().map(|(node, member)| (*node, self.resolve(*node, member))).collect()
    }

    /// Uses other addresses for a member until its entry in the membership changes.
    pub fn override_address(&self, node: NodeId, to: Member) {
        self.overrides.lock().insert(node, AddressOverride { from: None, to });
    }

    /// Returns a member's entry with the addresses that are in use now.
    pub fn resolve(&self, node: NodeId, member: &Member) -> Member {
        let mut overrides = self.overrides.lock();
        let Some(AddressOverride { from, to }) = overrides.get_mut(&node) else { return member.clone() };
        let from = from.get_or_insert_with(|| member.clone());
        if from.peer != member.peer || from.api != member.api {
            // Removes the override permanently, because the member may later move back to its first address.
            overrides.remove(&node);
            return member.clone();
        }
        Member { peer: to.peer.clone(), api: to.api.clone(), ..member.clone() }
    }

    /// Returns a client for a member.
    pub fn client(
        &self,
        node: NodeId,
        member: &Member,
        class: TrafficClass,
    ) -> Result<PeerClient<PeerChannel>, tonic::transport::Error> {
        self.client_at(node, self.resolve(node, member).peer, class)
    }

    /// Returns a client for a node at an address. Calls fail if another node answers there.
    pub fn client_at(
        &self,
        node: NodeId,
        address: String,
        class: TrafficClass,
    ) -> Result<PeerClient<PeerChannel>, tonic::transport::Error> {
        let mut channels = self.channels.lock();
        let key = ChannelKey { node, address, class };
        let healthy = channels.get(&key).filter(|channel| match channel {
            PeerChannel::Connected(_, health) => !health.is_unhealthy(Instant::now()),
            PeerChannel::Simulated { .. } => true,
        });
        let channel = match healthy {
            Some(channel) => channel.clone(),
            None => {
                let channel = self.connect(node, &key.address, class)?;
                channels.insert(key, channel.clone());
                channel
            }
        };
        Ok(PeerClient::new(channel)
            .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_PEER_MESSAGE_BYTES))
    }

    fn connect(
        &self,
        node: NodeId,
        address: &str,
        class: TrafficClass,
    ) -> Result<PeerChannel, tonic::transport::Error> {
        if let Some(transport) = self.transport.clone() {
            return Ok(PeerChannel::Simulated { transport, from: self.node, to: address.into(), class });
        }
        let keep_alive_timeout = match class {
            TrafficClass::Control => KEEP_ALIVE_INTERVAL,
            TrafficClass::Entries | TrafficClass::Snapshot => BULK_KEEP_ALIVE_TIMEOUT,
        };
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?
            .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
            .keep_alive_timeout(keep_alive_timeout)
            .tcp_nodelay(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        Ok(PeerChannel::Connected(self.channel(node, &endpoint), Arc::new(ConnectionHealth::new())))
    }
}

#[cfg(test)]
mod tests {
    use super::connection_health::RESPONSE_TIMEOUT;
    use super::*;
    use futures::StreamExt;
    use proto::v1::{AppendStreamRequest, ReadIndexRequest};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::time::timeout;
    use tonic::transport::Server;

    /// Makes one call after another, each for a moment, until the pool has connected twice.
    async fn call_until_connected_twice<F: Future>(
        call: impl Fn(PeerClient<PeerChannel>) -> F,
        serve: impl AsyncFn(TcpStream),
    ) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address").to_string();
        let pool = ConnectionPool::new(1, [0; 16], None);
        let member = Member { peer: address, ..Member::default() };
        let calls = async {
            loop {
                let client = pool.client(2, &member, TrafficClass::Control).expect("a good address");
                // Only the call matters, not its result.
                timeout(RESPONSE_TIMEOUT / 20, call(client)).await.ok();
            }
        };
        let connected_twice = async {
            let (first, _) = listener.accept().await.expect("a connection");
            let second = async { listener.accept().await.expect("a connection") };
            tokio::select! {
                () = serve(first) => panic!("the connection ended"),
                second = second => second,
            }
        };
        tokio::select! {
            () = calls => {}
            connected = timeout(RESPONSE_TIMEOUT * 30, connected_twice) => assert!(connected.is_ok(), "it connected once"),
        }
    }

    #[tokio::test]
    async fn a_silent_connection_is_replaced() {
        let call = |mut client: PeerClient<PeerChannel>| async move {
            client.read_index(ReadIndexRequest::default()).await
        };
        call_until_connected_twice(call, async |_stream| std::future::pending().await).await;
    }

    /// A damaged flow-control window of HTTP/2 looks like this.
    #[tokio::test]
    async fn a_connection_that_brings_only_headers_is_replaced() {
        let call = |mut client: PeerClient<PeerChannel>| async move {
            let requests =
                futures::stream::iter([AppendStreamRequest::default()]).chain(futures::stream::pending());
            client.append_stream(requests).await.expect("headers").into_inner().message().await
        };
        call_until_connected_twice(call, async move |stream| {
            let headers_only = axum::Router::new().fallback(async || {
                let nothing = futures::stream::pending::<Result<Bytes, std::io::Error>>();
                ([("content-type", "application/grpc")], axum::body::Body::from_stream(nothing))
            });
            let incoming =
                futures::stream::iter([Ok::<_, std::io::Error>(stream)]).chain(futures::stream::pending());
            let server = Server::builder().add_routes(headers_only.into());
            server.serve_with_incoming(incoming).await.expect("serves");
        })
        .await;
    }
}
