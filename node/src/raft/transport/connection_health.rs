//! Health of the connections to other nodes.
//!
//! A connection can hang for ever without breaking, or misread every message after its HTTP/2 header tables
//! were damaged. So each connection watches the calls on it. It is replaced after [`RESPONSE_TIMEOUT`]
//! without a successful response, or after a status that a valid request never gets.

use bytes::Bytes;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::body::Body;
use tonic::codegen::http;
use tonic::{Code, Status};

/// The longest time that calls may be made on a connection without one successful response.
///
/// A connection is also kept for this long after an unexpected status. Otherwise a faulty peer
/// would be reconnected to all the time.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The health of one connection.
///
/// Response headers do not count as success: they can arrive when the body no longer does.
#[derive(Debug)]
pub struct ConnectionHealth(Mutex<HealthState>);

#[derive(Debug)]
struct HealthState {
    connected_at: Instant,
    /// The first request since the last successful response.
    waiting_since: Option<Instant>,
    /// True once the peer has returned a status that a valid request never gets. Damaged HTTP/2
    /// header tables can break one kind of call for ever while others succeed.
    unexpected_status: bool,
}

impl ConnectionHealth {
    pub(super) fn new() -> ConnectionHealth {
        let state =
            HealthState { connected_at: Instant::now(), waiting_since: None, unexpected_status: false };
        ConnectionHealth(Mutex::new(state))
    }

    pub(super) fn request_sent(&self) {
        self.0.lock().waiting_since.get_or_insert_with(Instant::now);
    }

    fn response_received(&self) {
        self.0.lock().waiting_since = None;
    }

    /// Records the final status of a response. A lost status counts as an unexpected one.
    pub(super) fn response_ended(&self, status: Option<Code>) {
        match status {
            Some(Code::Ok) => self.response_received(),
            Some(Code::Unimplemented | Code::Internal | Code::DataLoss | Code::Unknown) | None => {
                self.0.lock().unexpected_status = true;
            }
            // The peer refused the request, which a healthy peer may do.
            Some(_) => {}
        }
    }

    /// True if the connection should be replaced.
    pub(super) fn is_unhealthy(&self, now: Instant) -> bool {
        let state = self.0.lock();
        let has_expired = |since: Instant| now.duration_since(since) > RESPONSE_TIMEOUT;
        state.waiting_since.is_some_and(has_expired)
            || (state.unexpected_status && has_expired(state.connected_at))
    }
}

/// The gRPC status in headers or trailers.
pub(super) fn status_in(headers: &http::HeaderMap) -> Option<Code> {
    headers.get(Status::GRPC_STATUS).map(|code| Code::from_bytes(code.as_bytes()))
}

/// The body of a request or a response that reports its frames to a [`ConnectionHealth`].
struct MonitoredBody {
    body: Body,
    health: Arc<ConnectionHealth>,
    kind: BodyKind,
}

/// Reports the frames of a body from now on.
pub(super) fn monitor_body(body: Body, health: &Arc<ConnectionHealth>, kind: BodyKind) -> Body {
    let body = MonitoredBody { body, health: health.clone(), kind };
    let next = async |mut body: MonitoredBody| Some((body.next().await?, body));
    Body::new(StreamBody::new(futures::stream::unfold(body, next)))
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyKind {
    /// A request body: each frame is recorded as a sent request.
    Request,
    /// A single response. Only its final status is recorded, because a bad one voids the body.
    Response,
    /// A response stream. Each data frame counts as a success.
    ResponseStream,
    /// The status is already recorded, so the frames are ignored.
    Finished,
}

impl MonitoredBody {
    /// Returns and reports the next frame, or the end of the body.
    async fn next(&mut self) -> Option<Result<Frame<Bytes>, Status>> {
        let frame = self.body.frame().await;
        match (self.kind, &frame) {
            (BodyKind::Request, Some(Ok(_))) => self.health.request_sent(),
            (BodyKind::ResponseStream, Some(Ok(frame))) if frame.is_data() => self.health.response_received(),
            (BodyKind::Response | BodyKind::ResponseStream, Some(Ok(frame))) => {
                if let Some(trailers) = frame.trailers_ref() {
                    self.kind = BodyKind::Finished;
                    self.health.response_ended(status_in(trailers));
                }
            }
            (BodyKind::Response, None) => self.health.response_ended(None),
            (BodyKind::Request | BodyKind::ResponseStream, None)
            | (BodyKind::Finished, _)
            | (_, Some(Err(_))) => {}
        }
        frame
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_response_counts_with_its_status_and_one_of_a_stream_at_once() {
        let data = || Frame::data(Bytes::from_static(b"a response"));
        let status = |code: &'static str| {
            let value = http::HeaderValue::from_static(code);
            Frame::trailers(http::HeaderMap::from_iter([(Status::GRPC_STATUS, value)]))
        };
        // Returns whether a response was received, and whether its status was unexpected.
        let observe = async |kind, frames: Vec<Frame<Bytes>>| {
            let health = Arc::new(ConnectionHealth::new());
            health.request_sent();
            let frames = futures::stream::iter(frames.into_iter().map(Ok::<_, Status>));
            let mut body = monitor_body(Body::new(StreamBody::new(frames)), &health, kind);
            while body.frame().await.is_some() {}
            let state = health.0.lock();
            (state.waiting_since.is_none(), state.unexpected_status)
        };
        assert_eq!(observe(BodyKind::Response, vec![data(), status("0")]).await, (true, false));
        assert_eq!(observe(BodyKind::Response, vec![status("9")]).await, (false, false), "refused");
        assert_eq!(observe(BodyKind::Response, vec![data()]).await, (false, true), "its status was lost");
        assert_eq!(observe(BodyKind::Response, vec![data(), status("15")]).await, (false, true), "damaged");
        assert_eq!(observe(BodyKind::Response, vec![status("12")]).await, (false, true), "misread");
        assert_eq!(observe(BodyKind::ResponseStream, vec![data()]).await, (true, false));
        assert_eq!(observe(BodyKind::ResponseStream, vec![status("2")]).await, (false, true));
        assert_eq!(observe(BodyKind::Request, vec![data()]).await, (false, false), "a request");
        assert_eq!(observe(BodyKind::Finished, vec![data()]).await, (false, false), "the headers counted");
    }

    #[test]
    fn one_kind_of_call_that_is_broken_ends_a_connection_on_which_others_succeed() {
        let health = ConnectionHealth::new();
        let connected_at = health.0.lock().connected_at;
        let soon = connected_at + RESPONSE_TIMEOUT / 2;
        let later = connected_at + RESPONSE_TIMEOUT * 2;
        health.request_sent();
        health.response_ended(Some(Code::Ok));
        assert!(!health.is_unhealthy(later), "all is well");
        health.response_ended(Some(Code::FailedPrecondition));
        assert!(!health.is_unhealthy(later), "a peer may refuse a request");
        health.response_ended(Some(Code::Unimplemented));
        health.response_ended(Some(Code::Ok));
        assert!(!health.is_unhealthy(soon), "it is kept for a while");
        assert!(health.is_unhealthy(later));
    }
}
