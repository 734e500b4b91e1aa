//! The simulated network. It carries the nodes' real gRPC messages over links that delay, lose,
//! repeat and reorder them.
//!
//! A unary call is one datagram in each direction. Each may be lost, late, or arrive twice. A
//! stream behaves like TCP on such a network: it is complete and in order, but slow after losses.
//! It is silent while the link is cut, and breaks if that lasts or the other side dies. So nothing
//! in a stream is repeated or reordered, and a call has at most one response.
//!
//! Faults count when a message arrives late, twice, or after one that was sent later.

mod pipe;

use crate::sim::coverage::{Coverage, FaultEffect};
use crate::sim::machine::Machine;
use crate::sim::scheduler::rng;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use node::raft::NodeId;
use node::raft::transport::{GrpcRequest, GrpcResult, TrafficClass, Transport};
use node::service::peer::PeerService;
use node::trust::identity::Identity;
use parking_lot::Mutex;
use proto::v1::peer_server::PeerServer;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::sync::oneshot;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, StdError, http};

/// The behaviour of all links.
#[derive(Clone, Copy, Debug, Default)]
pub struct NetworkConfig {
    /// The shortest and the longest delay in one direction.
    pub delay: (Duration, Duration),
    /// Lost messages per thousand.
    pub loss: u32,
    /// Messages per thousand that are delivered twice.
    pub twice: u32,
    /// Messages per thousand that are much later than others.
    pub late: u32,
}

/// The delay of a TCP retransmission.
const SEND_AGAIN: Duration = Duration::from_millis(200);
/// The time after which a call without a response fails.
const NOWHERE: Duration = Duration::from_secs(20);
const SNAPSHOT: &str = "/InstallSnapshot";

pub struct Net {
    inner: Mutex<NetState>,
    coverage: Coverage,
}

struct NetState {
    rng: SmallRng,
    network: NetworkConfig,
    nodes: BTreeMap<NodeId, (PeerServer<PeerService>, Arc<Machine>)>,
    /// Cut links, as (sender, receiver).
    cut: BTreeSet<(NodeId, NodeId)>,
    /// True if some links are cut in one direction only.
    one_way: bool,
    /// Calls that go nowhere, as (caller, callee). Answers to calls in the other direction pass.
    barred: BTreeSet<(NodeId, NodeId)>,
    carried: u64,
    streams: u64,
    /// The number of the latest single message that arrived on each link.
    latest: BTreeMap<(NodeId, NodeId), u64>,
    /// Snapshots that were sent, as (receiver, index).
    snapshots: BTreeSet<(NodeId, u64)>,
}

/// The fate of a message.
enum Delivery {
    Lost,
    Arrives(Transit),
}

/// A message that arrives.
#[derive(Clone, Copy)]
struct Transit {
    /// Messages are numbered in the order in which they are sent.
    number: u64,
    after: Duration,
    /// True if the delay is much longer than usual.
    late: bool,
    /// The delay of a second delivery of a single message.
    again: Option<Duration>,
}

impl Net {
    /// Creates a network without nodes.
    pub fn new(seed: u64, coverage: &Coverage) -> Arc<Net> {
        let inner = NetState {
            rng: rng(seed, 3),
            network: NetworkConfig::default(),
            nodes: BTreeMap::new(),
            cut: BTreeSet::new(),
            one_way: false,
            barred: BTreeSet::new(),
            carried: 0,
            streams: 0,
            latest: BTreeMap::new(),
            snapshots: BTreeSet::new(),
        };
        Arc::new(Net { inner: Mutex::new(inner), coverage: coverage.clone() })
    }

    /// Connects a node.
    pub fn connect(&self, node: NodeId, service: PeerServer<PeerService>, machine: Arc<Machine>) {
        self.inner.lock().nodes.insert(node, (service, machine));
    }

    /// Disconnects a node.
    pub fn disconnect(&self, node: NodeId) {
        self.inner.lock().nodes.remove(&node);
    }

    /// Changes the behaviour of all links.
    pub fn set_config(&self, network: NetworkConfig) {
        self.inner.lock().network = network;
    }

    /// Cuts exactly these links.
    pub fn cut(&self, links: BTreeSet<(NodeId, NodeId)>) {
        let mut inner = self.inner.lock();
        inner.one_way = links.iter().any(|(from, to)| !links.contains(&(*to, *from)));
        inner.cut = links;
    }

    /// Bars exactly these calls, as a firewall does that drops their packets.
    pub fn bar(&self, calls: BTreeSet<(NodeId, NodeId)>) {
        self.inner.lock().barred = calls;
    }

    fn is_barred(&self, call: (NodeId, NodeId)) -> bool {
        let barred = self.inner.lock().barred.contains(&call);
        if barred {
            self.coverage.hit(FaultEffect::BarredCall);
        }
        barred
    }

    /// The number of messages so far.
    pub fn carried(&self) -> u64 {
        self.inner.lock().carried
    }

    /// The number of streams so far.
    pub fn streams(&self) -> u64 {
        self.inner.lock().streams
    }

    /// Returns true if a snapshot at this index was sent to a node.
    pub fn sent_snapshot(&self, to: NodeId, index: u64) -> bool {
        self.inner.lock().snapshots.contains(&(to, index))
    }

    /// The delay of a message between a client and a node, or none if it is lost. [`Net::cut`] does
    /// not affect clients.
    pub fn client_delay(&self) -> Option<Duration> {
        let mut inner = self.inner.lock();
        let network = inner.network;
        if inner.rng.random_ratio(network.loss, 1_000) {
            drop(inner);
            self.coverage.hit(FaultEffect::Loss);
            return None;
        }
        let (least, most) = network.delay;
        Some(inner.rng.random_range(least..=most))
    }

    fn draw_delivery(&self, from: NodeId, to: NodeId) -> Delivery {
        let mut inner = self.inner.lock();
        let inner = &mut *inner;
        inner.carried += 1;
        let network = inner.network;
        let (least, most) = network.delay;
        let mut after = inner.rng.random_range(least..=most);
        let late = inner.rng.random_ratio(network.late, 1_000);
        if late {
            after += most * inner.rng.random_range(5..40);
        }
        let lost = inner.rng.random_ratio(network.loss, 1_000);
        let twice = inner.rng.random_ratio(network.twice, 1_000);
        let cut = inner.cut.contains(&(from, to));
        if cut || lost {
            // A message to a node that is down does not count as lost.
            if inner.nodes.contains_key(&to) {
                self.coverage.hit(match (cut, inner.one_way) {
                    (true, true) => FaultEffect::OneWay,
                    (true, false) => FaultEffect::Partition,
                    (false, _) => FaultEffect::Loss,
                });
            }
            return Delivery::Lost;
        }
        let again = twice.then(|| after + most * inner.rng.random_range(0..20));
        Delivery::Arrives(Transit { number: inner.carried, after, late, again })
    }

    /// Counts the effects on a single message that arrives.
    fn arrives(&self, from: NodeId, to: NodeId, way: Transit) {
        let overtaken = {
            let mut inner = self.inner.lock();
            let latest = inner.latest.entry((from, to)).or_default();
            let overtaken = way.number < *latest;
            *latest = way.number.max(*latest);
            overtaken
        };
        if overtaken {
            self.coverage.hit(FaultEffect::Reorder);
        }
        if way.late {
            self.coverage.hit(FaultEffect::Delay);
        }
    }

    fn target(&self, to: NodeId) -> Option<(PeerServer<PeerService>, Arc<Machine>)> {
        self.inner.lock().nodes.get(&to).cloned()
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        let inner = self.inner.lock();
        let cut = inner.cut.contains(&(from, to));
        let one_way = inner.one_way;
        drop(inner);
        if cut {
            self.coverage.hit(if one_way { FaultEffect::OneWay } else { FaultEffect::Partition });
        }
        cut
    }

    /// Makes a unary call.
    async fn call(self: Arc<Self>, from: NodeId, to: NodeId, request: GrpcRequest) -> GrpcResult {
        let (parts, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let way = match self.draw_delivery(from, to) {
            Delivery::Arrives(way) if !self.is_barred((from, to)) => way,
            Delivery::Arrives(_) | Delivery::Lost => {
                tokio::time::sleep(NOWHERE).await;
                return Err(broken("no response"));
            }
        };
        let message = |body: Bytes| {
            let mut request = http::Request::builder().uri(parts.uri.clone()).method(parts.method.clone());
            request = request.extension(Identity::node(from));
            *request.headers_mut().expect("nothing is wrong with it") = parts.headers.clone();
            request.body(Body::new(Full::new(body))).expect("nothing is wrong with it")
        };
        let came = Arc::new(AtomicU32::new(0));
        if let Some(again) = way.again {
            let net = self.clone();
            let twin = message(body.clone());
            let came = came.clone();
            if let Some((_, machine)) = self.target(to) {
                machine.spawn(async move {
                    tokio::time::sleep(again).await;
                    if let Some((mut service, _)) = net.target(to) {
                        net.count_duplicate(&came);
                        // The response to the duplicate is dropped.
                        service.call(twin).await.ok();
                    }
                });
            }
        }
        tokio::time::sleep(way.after).await;
        // The message reaches the process that runs now.
        let Some((mut service, machine)) = self.target(to) else {
            return Err(broken("connection refused"));
        };
        self.arrives(from, to, way);
        self.count_duplicate(&came);
        let request = message(body);
        let answered = machine.run(async move {
            let response = service.call(request).await.ok()?;
            let (parts, body) = response.into_parts();
            let body = body.collect().await.ok()?;
            let trailers = body.trailers().cloned();
            Some((parts, body.to_bytes(), trailers))
        });
        let Some(Some((parts, body, trailers))) = answered.await else {
            return Err(broken("connection reset"));
        };
        match self.draw_delivery(to, from) {
            Delivery::Lost => {
                tokio::time::sleep(NOWHERE).await;
                Err(broken("no response"))
            }
            Delivery::Arrives(way) => {
                tokio::time::sleep(way.after).await;
                self.arrives(to, from, way);
                let body = Full::new(body).with_trailers(futures::future::ready(trailers.map(Ok)));
                Ok(http::Response::from_parts(parts, Body::new(body)))
            }
        }
    }

    /// Counts the second arrival of a message.
    fn count_duplicate(&self, before: &AtomicU32) {
        if before.fetch_add(1, Ordering::Relaxed) == 1 {
            self.coverage.hit(FaultEffect::Duplicate);
        }
    }

    /// Opens a stream in each direction.
    async fn stream(self: Arc<Self>, from: NodeId, to: NodeId, request: GrpcRequest) -> GrpcResult {
        self.inner.lock().streams += 1;
        let (parts, body) = request.into_parts();
        let Some((mut service, machine)) = self.target(to) else {
            return Err(broken("connection refused"));
        };
        // Establishes the connection first.
        let way = match self.draw_delivery(from, to) {
            Delivery::Arrives(way) if !self.is_barred((from, to)) => way,
            Delivery::Arrives(_) | Delivery::Lost => {
                tokio::time::sleep(SEND_AGAIN).await;
                return Err(broken("no connection"));
            }
        };
        tokio::time::sleep(way.after).await;
        let snapshot = parts.uri.path().ends_with(SNAPSHOT);
        let there = self.pipe((from, to), (from, to), body, snapshot);
        let (sender, answered) = oneshot::channel();
        let net = self.clone();
        machine.spawn(async move {
            let mut request = http::Request::builder().uri(parts.uri).method(parts.method);
            request = request.extension(Identity::node(from));
            *request.headers_mut().expect("nothing is wrong with it") = parts.headers;
            let request = request.body(there).expect("nothing is wrong with it");
            let Ok(response) = service.call(request).await;
            let (parts, body) = response.into_parts();
            let back = net.pipe((from, to), (to, from), body, false);
            // The caller may have given up.
            sender.send(http::Response::from_parts(parts, back)).ok();
        });
        answered.await.map_err(|_| broken("connection reset"))
    }
}

fn broken(how: &'static str) -> StdError {
    Box::new(Status::unavailable(how))
}

/// The nodes' transport over the simulated network.
#[derive(Clone)]
pub struct SimTransport(pub Arc<Net>);

impl Transport for SimTransport {
    fn send(
        &self,
        from: NodeId,
        to: &str,
        _lane: TrafficClass,
        request: GrpcRequest,
    ) -> BoxFuture<'static, GrpcResult> {
        let net = self.0.clone();
        let Ok(to) = to.parse::<NodeId>() else {
            return futures::future::ready(Err(broken("no such address"))).boxed();
        };
        let path = request.uri().path();
        if path.ends_with("/AppendStream") || path.ends_with(SNAPSHOT) {
            net.stream(from, to, request).boxed()
        } else {
            net.call(from, to, request).boxed()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::coverage::Phase;

    fn way(number: u64, late: bool) -> Transit {
        Transit { number, after: Duration::ZERO, late, again: None }
    }

    fn counted(coverage: &Coverage, fault: FaultEffect) -> u64 {
        coverage.counts().get(&(fault, Phase::Serving)).copied().unwrap_or(0)
    }

    #[test]
    fn effects_count_when_a_message_arrives() {
        let coverage = Coverage::default();
        let net = Net::new(1, &coverage);
        for number in [1, 2, 4] {
            net.arrives(1, 2, way(number, false));
        }
        // The other direction has an order of its own.
        net.arrives(2, 1, way(3, false));
        assert_eq!(
            (counted(&coverage, FaultEffect::Reorder), counted(&coverage, FaultEffect::Delay)),
            (0, 0)
        );
        net.arrives(1, 2, way(3, true));
        assert_eq!(
            (counted(&coverage, FaultEffect::Reorder), counted(&coverage, FaultEffect::Delay)),
            (1, 1)
        );
        let came = AtomicU32::new(0);
        net.count_duplicate(&came);
        assert_eq!(counted(&coverage, FaultEffect::Duplicate), 0);
        net.count_duplicate(&came);
        assert_eq!(counted(&coverage, FaultEffect::Duplicate), 1);
    }

    #[test]
    fn messages_to_missing_nodes_do_not_count() {
        let coverage = Coverage::default();
        let net = Net::new(1, &coverage);
        let delay = (Duration::from_millis(1), Duration::from_millis(2));
        net.set_config(NetworkConfig { delay, loss: 500, twice: 500, late: 500 });
        net.cut(BTreeSet::from([(1, 3), (3, 1)]));
        for _ in 0..100 {
            net.draw_delivery(1, 2);
            net.draw_delivery(1, 3);
        }
        assert!(coverage.counts().is_empty(), "{:?}", coverage.counts());
    }
}
