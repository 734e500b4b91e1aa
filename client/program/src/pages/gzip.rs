//! Compresses the responses that the first page load needs, because browsers reach a node over slow links.

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::read::GzEncoder;
use std::io::Read;

/// True if the browser reads compressed answers.
pub(crate) fn is_accepted(request: &Request) -> bool {
    let accepted = request.headers().get("accept-encoding").and_then(|accepted| accepted.to_str().ok());
    accepted.is_some_and(|accepted| accepted.contains("gzip"))
}

pub(crate) fn compress(bytes: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    GzEncoder::new(bytes, Compression::default())
        .read_to_end(&mut compressed)
        .expect("reading from memory cannot fail");
    compressed
}

/// Compresses the status of the cluster. Records of persons stay as they are: the length of a compressed
/// answer leaks something about its contents, even through TLS.
pub async fn compress_status(request: Request, next: Next) -> Response {
    if request.uri().path() != "/v1/cluster" || !is_accepted(&request) {
        return next.run(request).await;
    }
    let (mut head, body) = next.run(request).await.into_parts();
    let Ok(bytes) = to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    head.headers.remove("content-length");
    head.headers.insert("content-encoding", HeaderValue::from_static("gzip"));
    head.headers.append("vary", HeaderValue::from_static("accept-encoding"));
    Response::from_parts(head, Body::from(compress(&bytes)))
}
