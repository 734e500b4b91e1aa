//! Calls the gRPC services of this node.

use crate::listener::{GroupQueues, LimitedRoutes, Origin};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use http_body_util::BodyExt;
use prost::Message;
use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor};
use std::sync::Arc;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::{Code, Status};

/// The timeout of a unary call, in gRPC's notation. Many programs of hospitals wait for 20 seconds.
const GRPC_TIMEOUT: &str = "15S";
/// The header of a gRPC message: one byte for compression, and four for the length.
const FRAME_HEADER_BYTES: usize = 5;
/// A longer message is converted outside the threads that serve payments.
const MAX_INLINE_BYTES: usize = 4 << 10;

/// The headers that become metadata of the call.
pub(super) const METADATA_HEADERS: [&str; 6] = [
    proto::PERSON,
    proto::KEY_FINGERPRINT,
    proto::FILTER,
    proto::STAFF,
    proto::APPROVER,
    proto::ON_BEHALF_OF,
];

/// The messages of a response.
pub(super) struct ResponseMessages {
    body: Body,
    /// The bytes of messages that were not returned yet.
    bytes: BytesMut,
    descriptor: MessageDescriptor,
    origin: Origin,
    conversions: Arc<GroupQueues>,
}

/// Sends a message to a service of this node. `http_request` carries the client's identity.
pub(super) async fn call(
    mut services: LimitedRoutes,
    method: &MethodDescriptor,
    message: &DynamicMessage,
    http_request: http::request::Parts,
) -> Result<ResponseMessages, Status> {
    let mut frame = BytesMut::new();
    frame.put_u8(0); // not compressed
    frame.put_u32(u32::try_from(message.encoded_len()).expect("an HTTP request is far below 4 GiB"));
    message.encode(&mut frame).expect("encoding into a growable buffer cannot fail");
    let mut request = http::Request::new(Body::new(http_body_util::Full::new(frame.freeze())));
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    *request.method_mut() = http::Method::POST;
    *request.uri_mut() = path.parse().expect("the names of services and methods form a valid URI");
    let origin = Origin::of(&http_request.extensions);
    *request.extensions_mut() = http_request.extensions;
    let headers = request.headers_mut();
    headers.insert("content-type", http::HeaderValue::from_static("application/grpc"));
    if !method.is_server_streaming() {
        headers.insert("grpc-timeout", http::HeaderValue::from_static(GRPC_TIMEOUT));
    }
    for name in METADATA_HEADERS {
        if let Some(value) = http_request.headers.get(name) {
            headers.insert(name, value.clone());
        }
    }

    std::future::poll_fn(|cx| services.poll_ready(cx)).await.unwrap_or_else(|never| match never {});
    let response = services.call(request).await.unwrap_or_else(|never| match never {});
    check_status(response.headers())?;
    Ok(ResponseMessages {
        body: response.into_body(),
        bytes: BytesMut::new(),
        descriptor: method.output(),
        origin,
        conversions: services.conversions,
    })
}

impl ResponseMessages {
    /// Converts the next message, or returns none at the end.
    pub(super) async fn next<T: Send + 'static>(
        &mut self,
        convert: impl FnOnce(DynamicMessage) -> T + Send + 'static,
    ) -> Result<Option<T>, Status> {
        let Some(encoded) = self.next_encoded().await? else { return Ok(None) };
        self.convert(encoded, convert).await.map(Some)
    }

    /// Decodes and converts a message. Each group of clients gets one thread for long ones.
    pub(super) async fn convert<T: Send + 'static>(
        &mut self,
        encoded: Bytes,
        convert: impl FnOnce(DynamicMessage) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let is_short = encoded.len() <= MAX_INLINE_BYTES;
        let descriptor = self.descriptor.clone();
        let work = move || {
            DynamicMessage::decode(descriptor, encoded)
                .map(convert)
                .map_err(|error| Status::internal(error.to_string()))
        };
        if is_short {
            return work();
        }
        let _turn = self.conversions.turn(self.origin).await;
        host::blocking(work).await.map_err(|error| Status::internal(error.to_string()))?
    }

    /// Returns the bytes of the next message, or none at the end.
    pub(super) async fn next_encoded(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if let Some(message) = self.take_frame() {
                return Ok(Some(message));
            }
            let Some(frame) = self.body.frame().await else { return Ok(None) };
            match frame?.into_data() {
                Ok(bytes) => self.bytes.extend_from_slice(&bytes),
                Err(frame) => frame.trailers_ref().map_or(Ok(()), check_status)?,
            }
        }
    }

    /// Converts the only message.
    pub(super) async fn convert_only_message<T: Send + 'static>(
        mut self,
        convert: impl FnOnce(DynamicMessage) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let first = self.next(convert).await?;
        // The status follows the message, in the trailers.
        self.next_encoded().await?;
        first.ok_or_else(|| Status::internal("a response without a message"))
    }

    /// Removes a message from the received bytes if it is complete.
    fn take_frame(&mut self) -> Option<Bytes> {
        let length = self.bytes.get(1..FRAME_HEADER_BYTES)?.try_into().ok().map(u32::from_be_bytes)? as usize;
        if self.bytes.len() < FRAME_HEADER_BYTES + length {
            return None;
        }
        self.bytes.advance(FRAME_HEADER_BYTES);
        let message = self.bytes.split_to(length).freeze();
        if self.bytes.is_empty() {
            // Otherwise, the buffer would keep the size of the largest message.
            self.bytes = BytesMut::new();
        }
        Some(message)
    }
}

/// Returns the error in the headers or trailers of a response.
fn check_status(headers: &http::HeaderMap) -> Result<(), Status> {
    match Status::from_header_map(headers) {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(()),
    }
}
