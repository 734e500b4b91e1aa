//! The answer of a fake node about its cluster.

use super::FakeNode;
use gongji_client::v1 as pb;
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, http};
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

/// The service `Cluster`, of which clients call only `ServerInfo`.
#[derive(Clone)]
pub struct ServerInfo(pub FakeNode);

impl NamedService for ServerInfo {
    const NAME: &str = "gongji.v1.Cluster";
}

impl UnaryService<pb::ServerInfoRequest> for ServerInfo {
    type Response = pb::ServerInfoResponse;
    type Future = Ready<Result<Response<Self::Response>, Status>>;

    fn call(&mut self, _: Request<pb::ServerInfoRequest>) -> Self::Future {
        ready(Ok(Response::new(self.0.info.lock().expect("not poisoned").clone())))
    }
}

impl Service<http::Request<Body>> for ServerInfo {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let method = self.clone();
        Box::pin(async move { Ok(Grpc::new(ProstCodec::default()).unary(method, request).await) })
    }
}
