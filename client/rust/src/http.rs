//! The HTTP API of the nodes, over the client's own connections.

use crate::connect::Client;
use crate::error::Error;
use crate::retry::RetryError;
use crate::unary::MAX_RESPONSE_BYTES;
use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;
use tonic::client::GrpcService;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::http::{Request, Response, StatusCode};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;

impl Client {
    /// Asks for a path of the HTTP API, such as `/v1/months/2026-10/positions`, and returns the node's
    /// response with all fields of its version. It is for programs that pass JSON on. Like every query, it
    /// fails over to another node while one cannot answer. Any other status, such as 404, is a response and
    /// no error.
    pub async fn get_json(&self, path: &str) -> Result<Response<Bytes>, Error> {
        let path: PathAndQuery = path
            .parse()
            .map_err(|_| Error::Malformed { field: "path".into(), problem: "is not a path".into() })?;
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let (metadata, ..) = self.request((), timeout).into_parts();
            get(channel, path.clone(), metadata).await
        });
        attempts.await.map_err(RetryError::into_error)
    }
}

async fn get(
    mut channel: Channel,
    path: PathAndQuery,
    metadata: MetadataMap,
) -> Result<Response<Bytes>, Status> {
    let mut request = Request::new(Body::empty());
    *request.uri_mut() = path.into();
    *request.headers_mut() = metadata.into_headers();
    std::future::poll_fn(|cx| channel.poll_ready(cx))
        .await
        .map_err(|error| Status::from_error(error.into()))?;
    let response = channel.call(request).await.map_err(|error| Status::from_error(error.into()))?;
    let (head, body) = response.into_parts();
    let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await.map_err(Status::from_error)?.to_bytes();
    if head.status.is_server_error() || head.status == StatusCode::TOO_MANY_REQUESTS {
        return Err(Status::unavailable(format!("the node answers with {}", head.status)));
    }
    Ok(Response::from_parts(head, body))
}
