//! Serves the gRPC services at the node's two ports.

use super::person_key::WithKeyCheck;
use super::{MAX_API_MESSAGE_BYTES, cluster::ClusterService, deadline::WithDeadline};
use super::{ledger::LedgerService, peer::PeerService, query::QueryService, rest::ClientRoutes};
use crate::listener::{self, Connection, LimitedRoutes};
use crate::raft::transport::MAX_PEER_MESSAGE_BYTES;
use crate::service::shared::{NodeContext, until_stop};
use futures::Stream;
use proto::encoded::ledger_server::LedgerServer;
use proto::v1::peer_server::PeerServer;
use proto::v1::{cluster_server::ClusterServer, query_server::QueryServer};
use std::sync::Arc;
use std::time::Duration;
use tonic::service::Routes;
use tonic_health::server::HealthReporter;

/// The HTTP/2 flow-control window of a connection from a client.
pub(crate) const CLIENT_WINDOW_BYTES: u32 = 256 << 10;
/// The HTTP/2 flow-control window of a connection from a peer.
pub(crate) const PEER_WINDOW_BYTES: u32 = 4 << 20;
/// The interval at which health checks learn if the node is ready.
const HEALTH_INTERVAL: Duration = Duration::from_secs(5);
/// The memory budget for all partly received messages and unread results at a port.
pub(crate) const MAX_BUFFERED_BYTES: usize = 256 << 20;

/// The service for other nodes.
pub(crate) fn peer_server(shared: Arc<NodeContext>) -> PeerServer<PeerService> {
    PeerServer::new(PeerService::new(shared))
        .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_PEER_MESSAGE_BYTES)
}

/// Serves other nodes until the node stops.
pub(crate) async fn serve_peers(shared: Arc<NodeContext>, connections: impl Stream<Item = Connection>) {
    let stop = until_stop(shared.stopping.clone());
    let times = shared.counters.call_times.clone();
    let routes = LimitedRoutes::new(
        Routes::new(peer_server(shared)),
        MAX_PEER_MESSAGE_BYTES,
        MAX_BUFFERED_BYTES,
        times,
    );
    listener::serve(routes, connections, PEER_WINDOW_BYTES, None, stop).await;
}

/// The services for clients and operators.
pub(crate) fn client_services(shared: Arc<NodeContext>) -> LimitedRoutes {
    let (health, health_service) = tonic_health::server::health_reporter();
    shared.fatal.spawn_critical("the health reports", report_health(shared.clone(), health));
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let reflection_v1 = reflection().build_v1().expect("the descriptors are made with the binary");
    // Older tools ask for this version.
    let reflection_alpha = reflection().build_v1alpha().expect("the descriptors are made with the binary");

    let node = shared.pool.node();
    let audit_log = shared.audit_log.clone();
    let times = shared.counters.call_times.clone();
    let answers = shared.limits.answers.clone();
    let removed = shared.consensus.removed.subscribe();
    let ledger = LedgerServer::new(LedgerService::new(shared.clone()))
        .max_decoding_message_size(MAX_API_MESSAGE_BYTES);
    let query = QueryServer::new(QueryService::new(shared.clone()));
    let routes = Routes::new(WithDeadline(WithKeyCheck(ledger, shared.clone())))
        .add_service(WithDeadline(WithKeyCheck(query, shared.clone())))
        .add_service(WithDeadline(ClusterServer::new(ClusterService::new(shared))))
        .add_service(health_service)
        .add_service(reflection_v1)
        .add_service(reflection_alpha);
    LimitedRoutes::new(routes, MAX_API_MESSAGE_BYTES, MAX_BUFFERED_BYTES, times)
        .with_authorization(node, removed, audit_log)
        .with_answers(answers)
}

/// Publishes the node's readiness to gRPC health checks, until the node stops.
async fn report_health(shared: Arc<NodeContext>, health: HealthReporter) {
    loop {
        let ready = tokio::select! {
            biased;
            () = until_stop(shared.stopping.clone()) => return,
            ready = shared.is_ready() => ready,
        };
        if ready {
            health.set_serving::<LedgerServer<LedgerService>>().await;
            health.set_serving::<QueryServer<QueryService>>().await;
        } else {
            health.set_not_serving::<LedgerServer<LedgerService>>().await;
            health.set_not_serving::<QueryServer<QueryService>>().await;
        }
        if tokio::time::timeout(HEALTH_INTERVAL, until_stop(shared.stopping.clone())).await.is_ok() {
            return;
        }
    }
}

/// Serves clients and operators until the node stops.
pub(crate) async fn serve_clients(
    shared: Arc<NodeContext>,
    services: LimitedRoutes,
    connections: impl Stream<Item = Connection>,
) {
    let stop = until_stop(shared.stopping.clone());
    let budgets = services.response_budgets();
    listener::serve(ClientRoutes::new(services), connections, CLIENT_WINDOW_BYTES, budgets, stop).await;
}
