//! Answers at the node's ports while it starts, which can take hours.
//!
//! Operators get its status, and monitoring its progress. Peers can fetch its readable data (`lend`), because
//! they may be starting, too, and need that data for a repair. Every other call fails at once with
//! `NODE_STARTING`, so that its client asks another node. Certificates and rights are checked as usual.

mod lend;

pub(crate) use lend::StartupFiles;

use super::rest::ClientRoutes;
use super::{MAX_API_MESSAGE_BYTES, metrics, serve};
use crate::health::audit_log::AuditLog;
use crate::health::fitness;
use crate::health::start_progress::StartProgress;
use crate::listener::{Budget, LimitedRoutes};
use crate::raft::transport::{ConnectionPool, MAX_PEER_MESSAGE_BYTES};
use crate::service::shared::Addresses;
use crate::trust::identity::province_code;
use axum::Router;
use axum::routing::{MethodRouter, get, post};
use proto::status;
use proto::v1::{self as pb, Reason};
use std::sync::Arc;
use tokio::sync::watch;
use tonic::codec::Codec;
use tonic::codegen::http::StatusCode;
use tonic::server::{Grpc, UnaryService};
use tonic::service::Routes;
use tonic::{Request, Response, Status};

/// A node that has not started consensus yet.
pub(crate) struct StartingNode {
    pub pool: Arc<ConnectionPool>,
    pub files: StartupFiles,
    pub progress: StartProgress,
    pub addresses: Addresses,
    /// The commit from which the program was built.
    pub commit: &'static str,
    pub started: ledger::Stamp,
}

impl StartingNode {
    fn status(&self) -> pb::NodeStatus {
        let node = self.pool.node();
        let reason = fitness::reason(pb::Fitness::Starting).unwrap_or_default();
        let peer_address = self.addresses.peer.to_string();
        let api_address = self.addresses.api.to_string();
        let mut status = pb::NodeStatus {
            node,
            province: province_code(node).to_string(),
            member: Some(pb::Member { node, peer_address, api_address }),
            role: pb::Role::Down.into(),
            fitness: pb::Fitness::Starting.into(),
            version: env!("CARGO_PKG_VERSION").into(),
            commit: self.commit.into(),
            known_rule_level: ledger::level::LATEST.into(),
            started_at: Some(wire::stamp_to_proto(self.started)),
            ..Default::default()
        };
        status.prepend_notes([reason.into(), self.progress.describe()]);
        status
    }

    /// The status for operators. It has no quorum margin, because the node knows nothing about its peers yet.
    async fn cluster_status(
        self: Arc<Self>,
        _: Request<pb::StatusRequest>,
    ) -> Result<pb::StatusResponse, Status> {
        let cluster = self.pool.cluster().map(wire::cluster_to_proto).unwrap_or_default();
        Ok(pb::StatusResponse { cluster, nodes: vec![self.status()], ..Default::default() })
    }

    /// The routes of the port for other nodes.
    pub fn peer_routes(self: &Arc<Self>) -> Routes {
        let routes = Router::new()
            .route("/gongji.v1.Peer/NodeStatus", self.peer_method(StartingNode::node_status))
            .route("/gongji.v1.Peer/DescribeLog", self.peer_method(StartingNode::describe_log))
            .route("/gongji.v1.Peer/GetEntries", self.peer_method(StartingNode::get_entries))
            .route("/gongji.v1.Peer/GetParts", self.peer_method(StartingNode::get_parts))
            .route("/gongji.v1.Peer/GetRecords", self.peer_method(StartingNode::get_records));
        with_starting_fallback(routes)
    }

    /// `peer_routes`, with that port's limits.
    pub fn limited_peer_routes(self: &Arc<Self>) -> LimitedRoutes {
        LimitedRoutes::new(
            self.peer_routes(),
            MAX_PEER_MESSAGE_BYTES,
            serve::MAX_BUFFERED_BYTES,
            Default::default(),
        )
    }

    /// The routes of the port for clients.
    pub fn client_routes(self: &Arc<Self>, audit_log: Arc<AuditLog>) -> ClientRoutes {
        let status = self.unary_method(tonic_prost::ProstCodec::default, StartingNode::cluster_status);
        let routes = with_starting_fallback(Router::new().route("/gongji.v1.Cluster/Status", status));
        let (_, is_removed) = watch::channel(false);
        let limited =
            LimitedRoutes::new(routes, MAX_API_MESSAGE_BYTES, serve::MAX_BUFFERED_BYTES, Default::default())
                .with_authorization(self.pool.node(), is_removed, Some(audit_log))
                .with_answers(Budget::new(serve::MAX_BUFFERED_BYTES));
        ClientRoutes::new(limited)
    }

    /// The routes of the port for browsers and monitoring. `/readyz` fails like every other page.
    pub fn console_routes(self: &Arc<Self>) -> Router {
        let for_metrics = self.clone();
        let for_others = self.clone();
        let metrics = async move || {
            let text = metrics::render_starting(&for_metrics.pool, &for_metrics.progress);
            ([("content-type", metrics::OPEN_METRICS_CONTENT_TYPE)], text)
        };
        Router::new().route("/livez", get(async || "ok\n")).route("/metrics", get(metrics)).fallback(
            async move || (StatusCode::SERVICE_UNAVAILABLE, format!("{}\n", for_others.status().trouble)),
        )
    }

    fn peer_method<Q, A, F>(self: &Arc<Self>, handler: fn(Arc<Self>, Request<Q>) -> F) -> MethodRouter
    where
        Q: prost::Message + Default + 'static,
        A: prost::Message + 'static,
        F: Future<Output = Result<A, Status>> + Send + 'static,
    {
        self.unary_method(proto::checked::Checked::<A, Q>::default, handler)
    }

    /// Makes a unary gRPC method of a handler.
    fn unary_method<C, F>(
        self: &Arc<Self>,
        codec: fn() -> C,
        handler: fn(Arc<Self>, Request<C::Decode>) -> F,
    ) -> MethodRouter
    where
        C: Codec + Send + 'static,
        F: Future<Output = Result<C::Encode, Status>> + Send + 'static,
    {
        let node = self.clone();
        post(move |request: axum::extract::Request| async move {
            Grpc::new(codec()).unary(UnaryHandler { node, handler }, request).await
        })
    }
}

/// A handler with the node that it is called for.
struct UnaryHandler<Q, F> {
    node: Arc<StartingNode>,
    handler: fn(Arc<StartingNode>, Request<Q>) -> F,
}

impl<Q, A, F: Future<Output = Result<A, Status>>> UnaryService<Q> for UnaryHandler<Q, F> {
    type Response = A;
    type Future = futures::future::MapOk<F, fn(A) -> Response<A>>;

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        futures::TryFutureExt::map_ok(
            (self.handler)(self.node.clone(), request),
            Response::new as fn(A) -> Response<A>,
        )
    }
}

fn with_starting_fallback(routes: Router) -> Routes {
    routes.fallback(async || refusal().into_http::<axum::body::Body>()).into()
}

fn refusal() -> Status {
    status::status(Reason::NodeStarting, "")
}
