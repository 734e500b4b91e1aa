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
use crate::sim::random::{DurationRange, rng, stream};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use node::raft::NodeId;
use node::raft::transport::{GrpcRequest, GrpcResult, TrafficClass, Transport};
use node::trust::identity::Identity;
use parking_lot::Mutex;
use pipe::Payload;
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
use tonic::service::Routes;

/// The behaviour of all links.
#[derive(Clone, Copy, Debug, Default)]
pub struct NetworkConfig {
    /// The delay in one direction.
    pub delay: DurationRange,
    /// Lost messages per thousand.
    pub loss_per_mille: u32,
    /// Messages per thousand that are delivered twice.
    pub duplicates_per_mille: u32,
    /// Messages per thousand that are much later than others.
    pub late_per_mille: u32,
}

/// The delay of a TCP retransmission.
const RETRANSMISSION_DELAY: Duration = Duration::from_millis(200);
/// The time after which a call without a response fails.
const NO_RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);
const SNAPSHOT_METHOD: &str = "/InstallSnapshot";

/// One direction between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    pub from: NodeId,
    pub to: NodeId,
}

impl Link {
    pub fn reversed(self) -> Link {
        Link { from: self.to, to: self.from }
    }
}

/// The network between all nodes.
pub struct Net {
    inner: Mutex<NetState>,
    coverage: Coverage,
}

struct NetState {
    rng: SmallRng,
    network: NetworkConfig,
    nodes: BTreeMap<NodeId, (Routes, Arc<Machine>)>,
    /// Links that a partition has cut.
    cut_links: BTreeSet<Link>,
    /// True if some links are cut in one direction only.
    one_way: bool,
    /// Links on which no call can begin. Responses to calls in the other direction pass.
    blocked_calls: BTreeSet<Link>,
    message_count: u64,
    stream_count: u64,
    /// The number of the latest unary message that arrived on each link.
    latest: BTreeMap<Link, u64>,
    /// Snapshots that were sent, as (receiver, index).
    snapshots: BTreeSet<(NodeId, u64)>,
}

impl NetState {
    /// The effect of the present partition on a message that meets it.
    fn partition_effect(&self) -> FaultEffect {
        if self.one_way { FaultEffect::OneWay } else { FaultEffect::Partition }
    }
}

/// The fate of a message, which is drawn when it is sent.
enum Delivery {
    Lost,
    Arrives(Transit),
}

/// A message that arrives.
#[derive(Clone, Copy)]
struct Transit {
    /// Messages are numbered in the order in which they are sent.
    number: u64,
    delay: Duration,
    /// True if the delay is much longer than usual.
    is_late: bool,
    /// The delay of the duplicate of a unary message, if there is one.
    duplicate_delay: Option<Duration>,
}

impl Net {
    /// Creates a network without nodes.
    pub fn new(seed: u64, coverage: &Coverage) -> Arc<Net> {
        let inner = NetState {
            rng: rng(seed, stream::NETWORK),
            network: NetworkConfig::default(),
            nodes: BTreeMap::new(),
            cut_links: BTreeSet::new(),
            one_way: false,
            blocked_calls: BTreeSet::new(),
            message_count: 0,
            stream_count: 0,
            latest: BTreeMap::new(),
            snapshots: BTreeSet::new(),
        };
        Arc::new(Net { inner: Mutex::new(inner), coverage: coverage.clone() })
    }

    /// Connects a node.
    pub fn connect(&self, node: NodeId, service: Routes, machine: Arc<Machine>) {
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
    pub fn set_cut_links(&self, links: BTreeSet<Link>) {
        let mut inner = self.inner.lock();
        inner.one_way = links.iter().any(|link| !links.contains(&link.reversed()));
        inner.cut_links = links;
    }

    /// Blocks the calls on these links, too, as a firewall does that drops their packets.
    pub fn block_calls(&self, calls: &BTreeSet<Link>) {
        self.inner.lock().blocked_calls.extend(calls);
    }

    pub fn unblock_calls(&self, calls: &BTreeSet<Link>) {
        self.inner.lock().blocked_calls.retain(|call| !calls.contains(call));
    }

    pub fn cut_links(&self) -> BTreeSet<Link> {
        self.inner.lock().cut_links.clone()
    }

    fn is_blocked(&self, call: Link) -> bool {
        let is_blocked = self.inner.lock().blocked_calls.contains(&call);
        if is_blocked {
            self.coverage.hit(FaultEffect::BarredCall);
        }
        is_blocked
    }

    /// The number of messages so far.
    pub fn message_count(&self) -> u64 {
        self.inner.lock().message_count
    }

    /// The number of streams so far.
    pub fn stream_count(&self) -> u64 {
        self.inner.lock().stream_count
    }

    /// Returns true if a snapshot at this index was sent to a node.
    pub fn sent_snapshot(&self, to: NodeId, index: u64) -> bool {
        self.inner.lock().snapshots.contains(&(to, index))
    }

    /// The delay of a message between a client and a node, or none if it is lost. [`Net::set_cut_links`] does
    /// not affect clients.
    pub fn client_delay(&self) -> Option<Duration> {
        let mut inner = self.inner.lock();
        let network = inner.network;
        if inner.rng.random_ratio(network.loss_per_mille, 1_000) {
            drop(inner);
            self.coverage.hit(FaultEffect::Loss);
            return None;
        }
        Some(network.delay.sample(&mut inner.rng))
    }

    fn draw_delivery(&self, link: Link) -> Delivery {
        let mut inner = self.inner.lock();
        let inner = &mut *inner;
        inner.message_count += 1;
        let network = inner.network;

        let mut delay = network.delay.sample(&mut inner.rng);
        let is_late = inner.rng.random_ratio(network.late_per_mille, 1_000);
        if is_late {
            delay += network.delay.max * inner.rng.random_range(5..40);
        }
        let is_lost = inner.rng.random_ratio(network.loss_per_mille, 1_000);
        let is_duplicated = inner.rng.random_ratio(network.duplicates_per_mille, 1_000);

        let is_cut = inner.cut_links.contains(&link);
        if is_cut || is_lost {
            // A message to a node that is down does not count as lost.
            if inner.nodes.contains_key(&link.to) {
                self.coverage.hit(if is_cut { inner.partition_effect() } else { FaultEffect::Loss });
            }
            return Delivery::Lost;
        }

        let duplicate_delay =
            is_duplicated.then(|| delay + network.delay.max * inner.rng.random_range(0..20));
        Delivery::Arrives(Transit { number: inner.message_count, delay, is_late, duplicate_delay })
    }

    /// Counts the effects on a unary message that arrives.
    fn count_arrival(&self, link: Link, transit: Transit) {
        let overtaken = {
            let mut inner = self.inner.lock();
            let latest = inner.latest.entry(link).or_default();
            let overtaken = transit.number < *latest;
            *latest = transit.number.max(*latest);
            overtaken
        };
        if overtaken {
            self.coverage.hit(FaultEffect::Reorder);
        }
        if transit.is_late {
            self.coverage.hit(FaultEffect::Delay);
        }
    }

    fn target(&self, to: NodeId) -> Option<(Routes, Arc<Machine>)> {
        self.inner.lock().nodes.get(&to).cloned()
    }

    /// Returns true if a partition cuts this link, and counts that as an effect.
    fn is_cut(&self, link: Link) -> bool {
        let inner = self.inner.lock();
        let is_cut = inner.cut_links.contains(&link);
        let effect = inner.partition_effect();
        drop(inner);
        if is_cut {
            self.coverage.hit(effect);
        }
        is_cut
    }

    /// Makes a unary call.
    async fn call(self: Arc<Self>, link: Link, request: GrpcRequest) -> GrpcResult {
        let (parts, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let transit = match self.draw_delivery(link) {
            Delivery::Arrives(transit) if !self.is_blocked(link) => transit,
            Delivery::Arrives(_) | Delivery::Lost => {
                tokio::time::sleep(NO_RESPONSE_TIMEOUT).await;
                return Err(unavailable("no response"));
            }
        };
        let message = |body: Bytes| {
            let mut request = http::Request::builder().uri(parts.uri.clone()).method(parts.method.clone());
            request = request.extension(Identity::node(link.from));
            *request.headers_mut().expect("the parts come from a valid request") = parts.headers.clone();
            request.body(Body::new(Full::new(body))).expect("the parts come from a valid request")
        };

        let arrivals = Arc::new(AtomicU32::new(0));
        if let Some(duplicate_delay) = transit.duplicate_delay {
            let net = self.clone();
            let duplicate = message(body.clone());
            let arrivals = arrivals.clone();
            if let Some((_, machine)) = self.target(link.to) {
                machine.spawn(async move {
                    tokio::time::sleep(duplicate_delay).await;
                    if let Some((mut service, _)) = net.target(link.to) {
                        net.count_duplicate(&arrivals);
                        // The response to the duplicate is dropped.
                        service.call(duplicate).await.ok();
                    }
                });
            }
        }

        tokio::time::sleep(transit.delay).await;
        // The message reaches the process that runs now.
        let Some((mut service, machine)) = self.target(link.to) else {
            return Err(unavailable("connection refused"));
        };
        self.count_arrival(link, transit);
        self.count_duplicate(&arrivals);
        let request = message(body);
        let reply = machine.run(async move {
            let response = service.call(request).await.ok()?;
            let (parts, body) = response.into_parts();
            let body = body.collect().await.ok()?;
            let trailers = body.trailers().cloned();
            Some((parts, body.to_bytes(), trailers))
        });
        let Some(Some((parts, body, trailers))) = reply.await else {
            return Err(unavailable("connection reset"));
        };

        match self.draw_delivery(link.reversed()) {
            Delivery::Lost => {
                tokio::time::sleep(NO_RESPONSE_TIMEOUT).await;
                Err(unavailable("no response"))
            }
            Delivery::Arrives(transit) => {
                tokio::time::sleep(transit.delay).await;
                self.count_arrival(link.reversed(), transit);
                let body = Full::new(body).with_trailers(futures::future::ready(trailers.map(Ok)));
                Ok(http::Response::from_parts(parts, Body::new(body)))
            }
        }
    }

    /// Counts the second arrival of a message.
    fn count_duplicate(&self, arrivals: &AtomicU32) {
        if arrivals.fetch_add(1, Ordering::Relaxed) == 1 {
            self.coverage.hit(FaultEffect::Duplicate);
        }
    }

    /// Opens a stream in each direction.
    async fn stream(self: Arc<Self>, link: Link, request: GrpcRequest) -> GrpcResult {
        self.inner.lock().stream_count += 1;
        let (parts, body) = request.into_parts();
        let Some((mut service, machine)) = self.target(link.to) else {
            return Err(unavailable("connection refused"));
        };

        // Establishes the connection first.
        let transit = match self.draw_delivery(link) {
            Delivery::Arrives(transit) if !self.is_blocked(link) => transit,
            Delivery::Arrives(_) | Delivery::Lost => {
                tokio::time::sleep(RETRANSMISSION_DELAY).await;
                return Err(unavailable("no connection"));
            }
        };
        tokio::time::sleep(transit.delay).await;

        let payload =
            if parts.uri.path().ends_with(SNAPSHOT_METHOD) { Payload::Snapshot } else { Payload::Other };
        let request_body = self.pipe(link, link, body, payload);
        let (sender, reply) = oneshot::channel();
        let net = self.clone();
        machine.spawn(async move {
            let mut request = http::Request::builder().uri(parts.uri).method(parts.method);
            request = request.extension(Identity::node(link.from));
            *request.headers_mut().expect("the parts come from a valid request") = parts.headers;
            let request = request.body(request_body).expect("the parts come from a valid request");
            let Ok(response) = service.call(request).await;
            let (parts, body) = response.into_parts();
            let response_body = net.pipe(link, link.reversed(), body, Payload::Other);
            // The caller may have given up.
            sender.send(http::Response::from_parts(parts, response_body)).ok();
        });
        reply.await.map_err(|_| unavailable("connection reset"))
    }
}

fn unavailable(message: &'static str) -> StdError {
    Box::new(Status::unavailable(message))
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
            return futures::future::ready(Err(unavailable("no such address"))).boxed();
        };
        let path = request.uri().path();
        if path.ends_with("/AppendStream") || path.ends_with(SNAPSHOT_METHOD) {
            net.stream(Link { from, to }, request).boxed()
        } else {
            net.call(Link { from, to }, request).boxed()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::coverage::Phase;

    fn transit(number: u64) -> Transit {
        Transit { number, delay: Duration::ZERO, is_late: false, duplicate_delay: None }
    }

    fn counted(coverage: &Coverage, fault: FaultEffect) -> u64 {
        coverage.counts().get(&(fault, Phase::Serving)).copied().unwrap_or(0)
    }

    #[test]
    fn effects_count_when_a_message_arrives() {
        let coverage = Coverage::default();
        let net = Net::new(1, &coverage);
        for number in [1, 2, 4] {
            net.count_arrival(Link { from: 1, to: 2 }, transit(number));
        }
        // The other direction has an order of its own.
        net.count_arrival(Link { from: 2, to: 1 }, transit(3));
        assert_eq!(
            (counted(&coverage, FaultEffect::Reorder), counted(&coverage, FaultEffect::Delay)),
            (0, 0)
        );
        net.count_arrival(Link { from: 1, to: 2 }, Transit { is_late: true, ..transit(3) });
        assert_eq!(
            (counted(&coverage, FaultEffect::Reorder), counted(&coverage, FaultEffect::Delay)),
            (1, 1)
        );
        let arrivals = AtomicU32::new(0);
        net.count_duplicate(&arrivals);
        assert_eq!(counted(&coverage, FaultEffect::Duplicate), 0);
        net.count_duplicate(&arrivals);
        assert_eq!(counted(&coverage, FaultEffect::Duplicate), 1);
    }

    #[test]
    fn messages_to_missing_nodes_do_not_count() {
        let coverage = Coverage::default();
        let net = Net::new(1, &coverage);
        let delay = DurationRange::from_millis(1, 2);
        net.set_config(NetworkConfig {
            delay,
            loss_per_mille: 500,
            duplicates_per_mille: 500,
            late_per_mille: 500,
        });
        net.set_cut_links(BTreeSet::from([Link { from: 1, to: 3 }, Link { from: 3, to: 1 }]));
        for _ in 0..100 {
            net.draw_delivery(Link { from: 1, to: 2 });
            net.draw_delivery(Link { from: 1, to: 3 });
        }
        assert!(coverage.counts().is_empty(), "{:?}", coverage.counts());
    }
}
