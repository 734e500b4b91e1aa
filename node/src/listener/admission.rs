//! Admission control and authorization for each call.
//!
//! [`LimitedRoutes`] wraps the gRPC services of a port. It checks that the client's certificate permits the
//! method, and records administrative calls. It refuses a call as overload if the client has too many open,
//! or if partly received messages use up their memory budget. It also refuses a large answer to a query while
//! the budget for answers has no room.

use super::budget::GroupQueues;
use super::unread::{ResponseBudgets, SMALL_BYTES, is_submission};
use super::{Budget, ConnectionInfo, Origin, Permit};
use crate::health::audit_log::AuditLog;
use crate::health::durations::CallTimes;
use crate::raft::NodeId;
use crate::trust::identity::{Identity, is_admin_method};
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body::{Body as _, Frame};
use http_body_util::{BodyExt, StreamBody};
use program::log::Throttle;
use proto::status;
use proto::v1::Reason;
use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::service::Routes;
use tonic::{Code, Status};

/// The maximum number of open calls at a port.
const MAX_OPEN_CALLS: usize = 16_384;
/// The timeout for receiving one message.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// An oversized body is read and discarded up to this size. Then its connection is closed.
const MAX_DISCARDED_BYTES: usize = 64 << 20;
/// The header of a gRPC message: one byte for compression, and four for the length.
const FRAME_HEADER_BYTES: usize = 5;

/// gRPC services with limits for their callers.
#[derive(Clone)]
pub(crate) struct LimitedRoutes {
    routes: Routes,
    calls: Budget,
    /// The memory for partly received messages and unread results, in bytes.
    buffers: Budget,
    /// The memory for answers, in bytes. None at the port for nodes.
    answers: Option<Budget>,
    /// The queues that limit concurrent conversions of long messages to JSON.
    pub(crate) conversions: Arc<GroupQueues>,
    max_message_bytes: usize,
    call_times: CallTimes,
    /// This node, if methods are restricted by identity. None at the port for nodes, whose service
    /// checks every message itself.
    node: Option<NodeId>,
    /// True once this node was removed from the cluster. Then it answers nothing else.
    removed: Option<watch::Receiver<bool>>,
    /// Records administrative calls.
    audit_log: Option<Arc<AuditLog>>,
    refusal_throttle: Arc<Throttle<()>>,
}

impl LimitedRoutes {
    /// Limits the size of one message and of all partly received messages. Records the duration of each call
    /// in `call_times`.
    pub(crate) fn new(
        routes: Routes,
        max_message_bytes: usize,
        max_buffered_bytes: usize,
        call_times: CallTimes,
    ) -> LimitedRoutes {
        LimitedRoutes {
            routes: routes.prepare(),
            calls: Budget::new(MAX_OPEN_CALLS),
            buffers: Budget::new(max_buffered_bytes),
            answers: None,
            conversions: Arc::new(GroupQueues::new(1)),
            max_message_bytes,
            call_times,
            node: None,
            removed: None,
            audit_log: None,
            refusal_throttle: Arc::default(),
        }
    }

    /// Reads the body of a request that is not gRPC, within the same limits as a gRPC message.
    ///
    /// A body that is too large is read, too, because many clients lose an answer that comes before they
    /// have sent everything.
    pub(crate) async fn read_body(&self, origin: Origin, mut body: Body) -> Result<Vec<u8>, Status> {
        let max_bytes = self.max_message_bytes;
        let read = async {
            let mut bytes = Vec::new();
            let mut length = 0;
            let mut _permit = None;
            while let Some(frame) = body.frame().await {
                let Ok(chunk) = frame?.into_data() else { continue };
                length += chunk.len();
                if length > MAX_DISCARDED_BYTES {
                    break;
                }
                _permit = None;
                if length > max_bytes {
                    bytes = Vec::new();
                    continue;
                }
                bytes.extend_from_slice(&chunk);
                if !body.is_end_stream() {
                    _permit = Some(self.buffers.try_acquire(origin, length).ok_or_else(buffer_budget_error)?);
                }
            }
            let message = format!("the body has more than {max_bytes} bytes");
            if length > max_bytes { Err(status::status(Reason::MessageTooLarge, message)) } else { Ok(bytes) }
        };
        tokio::time::timeout(MESSAGE_TIMEOUT, read).await.map_err(|_| message_timed_out())?
    }

    /// Authorizes each method by the client's identity, and records administrative calls. Once `removed` is
    /// true, all calls are refused.
    pub(crate) fn with_authorization(
        self,
        node: NodeId,
        removed: watch::Receiver<bool>,
        audit_log: Option<Arc<AuditLog>>,
    ) -> LimitedRoutes {
        LimitedRoutes { node: Some(node), removed: Some(removed), audit_log, ..self }
    }

    /// Refuses large answers while this budget has no room for their client.
    pub(crate) fn with_answers(self, answers: Budget) -> LimitedRoutes {
        LimitedRoutes { answers: Some(answers), ..self }
    }

    /// The budgets to which unread responses of these services are charged.
    pub(crate) fn response_budgets(&self) -> Option<ResponseBudgets> {
        Some(ResponseBudgets { results: self.buffers.clone(), answers: self.answers.clone()? })
    }

    /// Checks that this node serves calls, and that the client may call the method at this path.
    fn authorize(&self, identity: Option<&Identity>, path: &str) -> Result<(), Status> {
        if self.removed.as_ref().is_some_and(|removed| *removed.borrow()) {
            return Err(status::status(Reason::NodeRemoved, ""));
        }
        match (identity, self.node) {
            (Some(identity), Some(node)) => identity.authorize_method(path, node),
            (Some(_), None) => Ok(()),
            (None, _) => Err(Status::unauthenticated("nobody is known to ask")),
        }
    }

    /// Records a forbidden call. Only known methods are named, because a client controls the path. `Status`
    /// is left out, because commands and pages call it without knowing whether they may.
    fn record_forbidden(&self, identity: Option<&Identity>, path: &str) {
        let Some((log, identity)) = self.audit_log.as_ref().zip(identity) else { return };
        let is_known = path.trim_start_matches('/').split_once('/').is_some_and(|(service, name)| {
            let service = wire::json::POOL.get_service_by_name(service);
            service.is_some_and(|service| service.methods().any(|method| method.name() == name))
        });
        if !path.ends_with("/Status") {
            log.record_forbidden(
                &identity.name_and_serial(),
                if is_known { path } else { "an unknown method" },
            );
        }
    }

    /// Begins the record of a call for the audit log, if it needs one.
    fn begin_admin_call(&self, identity: Option<&Identity>, origin: Origin, path: &str) -> Option<AdminCall> {
        let audit_log = self.audit_log.as_ref()?;
        let identity = identity?;
        if !is_admin_method(path) {
            return None;
        }
        Some(AdminCall {
            audit_log: audit_log.clone(),
            caller: format!("{identity} at {}", origin.address),
            method: path.to_owned(),
            outcome: Some("the caller went away".into()),
        })
    }
}

impl Service<http::Request<Body>> for LimitedRoutes {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<http::Request<Body>>::poll_ready(&mut self.routes, cx)
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let origin = Origin::of(request.extensions());
        let connection = request.extensions().get::<ConnectionInfo>();
        let represented = request.headers().get(proto::ON_BEHALF_OF);
        let identity = connection.map(|connection| connection.identity.clone().on_behalf_of(represented));
        let identity = match identity.transpose() {
            Ok(identity) => identity,
            Err(refused) => {
                self.record_forbidden(
                    connection.map(|connection| &connection.identity),
                    request.uri().path(),
                );
                return Box::pin(std::future::ready(Ok(refused.into_http())));
            }
        };

        let path = request.uri().path();
        let mut admin_call = self.begin_admin_call(identity.as_ref(), origin, path);
        if let Err(refused) = self.authorize(identity.as_ref(), path) {
            // The records of refused calls are throttled, because anybody with a certificate could fill the
            // log with them.
            if let Some(admin_call) = &mut admin_call {
                admin_call.outcome =
                    self.refusal_throttle.record(()).map(|count| format!("refused {count} times"));
            } else if refused.code() == tonic::Code::PermissionDenied {
                self.record_forbidden(identity.as_ref(), path);
            }
            return Box::pin(std::future::ready(Ok(refused.into_http())));
        }
        if let Some(mut identity) = identity {
            if let Some(node) = self.node {
                identity = identity.narrowed_to_method(path, node);
            }
            if let Err(refused) = identity.require_person(path, request.headers()) {
                return Box::pin(std::future::ready(Ok(refused.into_http())));
            }
            request.extensions_mut().insert(identity);
        }

        let Some(permit) = self.calls.try_acquire(origin, 1) else {
            let refused = status::status(Reason::Overloaded, "too many calls are open").into_http();
            return Box::pin(std::future::ready(Ok(refused)));
        };

        let buffers = self.buffers.clone();
        let answers = self.answers.clone();
        let max_message_bytes = self.max_message_bytes;
        let call_times = self.call_times.clone();
        let method = request.uri().clone();
        let started = Instant::now();
        let body = |body| RequestBody::new(body, origin, buffers, max_message_bytes).into_limited_body();
        let inner_call = self.routes.call(request.map(body));
        Box::pin(async move {
            let response = inner_call.await?;
            // A status in the headers means that the call has already failed.
            let failure =
                Status::from_header_map(response.headers()).filter(|status| status.code() != Code::Ok);
            let code = failure.as_ref().map_or(Code::Ok, Status::code);
            call_times.add(method.path(), code, started.elapsed());
            if let Some(admin_call) = &mut admin_call {
                admin_call.outcome =
                    Some(failure.map_or_else(|| "done".into(), |status| status.message().to_owned()));
            }
            let admit = move |frame: Frame<Bytes>| {
                // The call counts as open until its response is dropped.
                let _permit = &permit;
                let is_refused = frame.data_ref().is_some_and(|bytes| bytes.len() > SMALL_BYTES)
                    && answers.as_ref().is_some_and(|answers| !answers.has_room(origin))
                    && is_unary_without_transaction(method.path());
                if is_refused { refusal_as_trailers(&answer_budget_error()) } else { frame }
            };
            Ok(response.map(|body| Body::new(body.map_frame(admit))))
        })
    }
}

/// The error for overload: the budget for answers has no room for a client.
pub(crate) fn answer_budget_error() -> Status {
    status::status(Reason::Overloaded, "too many long answers are being read")
}

/// True if a method answers with one message, and submits no transaction. Streams reserve their memory
/// separately.
fn is_unary_without_transaction(path: &str) -> bool {
    let method = path.trim_start_matches('/').split_once('/').and_then(|(service, name)| {
        wire::json::POOL.get_service_by_name(service)?.methods().find(|method| method.name() == name)
    });
    !is_submission(path) && method.is_some_and(|method| !method.is_server_streaming())
}

/// Ends a response with an error.
fn refusal_as_trailers(status: &Status) -> Frame<Bytes> {
    let mut trailers = http::HeaderMap::new();
    status.add_header(&mut trailers).expect("the node's own errors are valid headers");
    Frame::trailers(trailers)
}

/// An administrative call. It is recorded when it ends, in whatever way.
struct AdminCall {
    audit_log: Arc<AuditLog>,
    caller: String,
    method: String,
    /// None if the call needs no record, because similar ones were recorded a moment ago.
    outcome: Option<String>,
}

impl Drop for AdminCall {
    fn drop(&mut self) {
        if let Some(outcome) = &self.outcome {
            self.audit_log.record(&self.caller, &self.method, outcome);
        }
    }
}

/// The position in a stream of gRPC messages.
#[derive(Debug, Default, PartialEq, Eq)]
struct FramePosition {
    header: [u8; FRAME_HEADER_BYTES],
    /// The number of header bytes received.
    header_received: usize,
    /// The length of the current message.
    length: usize,
    /// The number of missing bytes of the current message.
    remaining: usize,
}

impl FramePosition {
    /// Moves the position forward. Returns true if a message ended within these bytes.
    fn advance(&mut self, mut bytes: &[u8]) -> bool {
        let mut has_ended = false;
        while !bytes.is_empty() {
            let consumed = if self.remaining == 0 {
                let consumed = bytes.len().min(FRAME_HEADER_BYTES - self.header_received);
                self.header[self.header_received..self.header_received + consumed]
                    .copy_from_slice(&bytes[..consumed]);
                self.header_received += consumed;
                if self.header_received == FRAME_HEADER_BYTES {
                    let [_, length @ ..] = self.header;
                    self.length = u32::from_be_bytes(length) as usize;
                    self.remaining = self.length;
                    self.header_received = 0;
                    has_ended |= self.length == 0;
                }
                consumed
            } else {
                let consumed = bytes.len().min(self.remaining);
                self.remaining -= consumed;
                has_ended |= self.remaining == 0;
                consumed
            };
            bytes = &bytes[consumed..];
        }
        has_ended
    }

    fn is_between_messages(&self) -> bool {
        self.remaining == 0 && self.header_received == 0
    }
}

/// The error for overload: partly received messages have used up the memory budget.
fn buffer_budget_error() -> Status {
    status::status(Reason::Overloaded, "too many messages are arriving at the same time")
}

/// The error of a message that has taken too long.
fn message_timed_out() -> Status {
    let seconds = MESSAGE_TIMEOUT.as_secs();
    let message = format!("a message was begun and not finished within {seconds} seconds");
    status::status(Reason::Overloaded, message)
}

/// The body of a request, which reserves memory for unfinished messages.
///
/// If a message arrives in several frames, its length is taken from the budget until it is complete. If the
/// budget is used up, the call fails. Waiting instead would block all other calls of the connection.
struct RequestBody {
    body: Body,
    origin: Origin,
    buffers: Budget,
    max_message_bytes: usize,
    position: FramePosition,
    /// The memory for the current message.
    permit: Option<Permit>,
    /// The deadline for the rest of the current message.
    deadline: Option<Instant>,
}

impl RequestBody {
    fn new(body: Body, origin: Origin, buffers: Budget, max_message_bytes: usize) -> RequestBody {
        let position = FramePosition::default();
        RequestBody { body, origin, buffers, max_message_bytes, position, permit: None, deadline: None }
    }

    fn into_limited_body(self) -> Body {
        let next = async |mut body: RequestBody| Some((body.next().await?, body));
        Body::new(StreamBody::new(futures::stream::unfold(self, next)))
    }

    /// The next frame. Fails if its message is too large, takes too long, or exceeds the budget.
    async fn next(&mut self) -> Option<Result<Frame<Bytes>, Status>> {
        let frame = self.body.frame();
        let frame = match self.deadline {
            Some(deadline) => {
                timeout_at(deadline, frame).await.unwrap_or_else(|_| Some(Err(message_timed_out())))?
            }
            None => frame.await?,
        };
        let frame = frame.and_then(|frame| {
            frame.data_ref().map_or(Ok(()), |bytes| self.advance(bytes))?;
            Ok(frame)
        });
        if frame.is_err() {
            self.permit = None;
            self.deadline = None;
        }
        Some(frame)
    }

    fn advance(&mut self, bytes: &[u8]) -> Result<(), Status> {
        if self.position.advance(bytes) {
            self.permit = None;
            self.deadline = None;
        }
        if self.position.is_between_messages() {
            return Ok(());
        }
        if self.position.remaining > 0 && self.permit.is_none() {
            let length = self.position.length;
            let max_bytes = self.max_message_bytes;
            if length > max_bytes {
                let message = format!("the message is too large: {length} bytes, at most {max_bytes}");
                return Err(status::status(Reason::MessageTooLarge, message));
            }
            self.permit =
                Some(self.buffers.try_acquire(self.origin, length).ok_or_else(buffer_budget_error)?);
        }
        self.deadline.get_or_insert_with(|| Instant::now() + MESSAGE_TIMEOUT);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::StreamExt;
    use tokio::sync::mpsc;

    fn message(length: u32) -> Vec<u8> {
        let mut bytes = vec![0];
        bytes.extend(length.to_be_bytes());
        bytes.resize(FRAME_HEADER_BYTES + length as usize, 7);
        bytes
    }

    #[test]
    fn the_position_is_the_same_however_the_bytes_are_split() {
        let bytes = [message(0), message(3), message(1), message(300)].concat();
        for chunk_len in 1..bytes.len() {
            let mut position = FramePosition::default();
            for bytes in bytes[..bytes.len() - 1].chunks(chunk_len) {
                position.advance(bytes);
            }
            assert_eq!(
                (position.length, position.remaining, position.header_received),
                (300, 1, 0),
                "chunks of {chunk_len}"
            );
            assert!(position.advance(&[7]) && position.is_between_messages());
        }
    }

    /// Creates a body whose chunks are sent one by one.
    fn arriving(buffers: &Budget, connection: u64) -> (mpsc::UnboundedSender<Vec<u8>>, RequestBody) {
        let (sender, chunks) = mpsc::unbounded_channel();
        let chunks = tokio_stream::wrappers::UnboundedReceiverStream::new(chunks);
        let frames = chunks.map(|chunk: Vec<u8>| Ok::<_, Status>(Frame::data(Bytes::from(chunk))));
        let body = Body::new(StreamBody::new(frames));
        let origin = Origin::new([192, 0, 2, 1].into(), connection);
        (sender, RequestBody::new(body, origin, buffers.clone(), 1_000))
    }

    #[tokio::test]
    async fn a_partial_message_uses_the_budget_until_it_is_complete() {
        let buffers = Budget::new(4_000);
        let (sender, mut first) = arriving(&buffers, 1);
        let (other, mut second) = arriving(&buffers, 1);
        let bytes = message(600);
        // The header comes in two chunks.
        for chunk in [&bytes[..2], &bytes[2..100]] {
            sender.send(chunk.to_vec()).expect("it is read");
            first.next().await.expect("a frame").expect("the budget suffices");
        }
        other.send(message(600)).expect("it is read");
        second.next().await.expect("a frame").expect("a message in one piece takes no budget");
        other.send(message(600)[..100].to_vec()).expect("it is read");
        let refused = second.next().await.expect("an end").expect_err("the connection has its quarter");
        assert_eq!(status::reason_of(&refused), Some(Reason::Overloaded));
        sender.send(bytes[100..].to_vec()).expect("it is read");
        first.next().await.expect("a frame").expect("the rest");
        assert!(first.permit.is_none() && first.deadline.is_none());
        let (again, mut third) = arriving(&buffers, 1);
        again.send(message(1_000)[..100].to_vec()).expect("it is read");
        third.next().await.expect("a frame").expect("the budget suffices again");
        let (large, mut fourth) = arriving(&buffers, 2);
        large.send(message(1_001)[..100].to_vec()).expect("it is read");
        let refused = fourth.next().await.expect("an end").expect_err("it is too large");
        assert_eq!(status::reason_of(&refused), Some(Reason::MessageTooLarge));
    }

    #[tokio::test]
    async fn a_message_that_is_not_finished_in_time_ends_the_call() {
        let buffers = Budget::new(4_000);
        let (sender, mut arriving) = arriving(&buffers, 1);
        sender.send(message(600)[..100].to_vec()).expect("it is read");
        arriving.next().await.expect("a frame").expect("the budget suffices");
        assert!(arriving.deadline.is_some());
        arriving.deadline = Some(Instant::now());
        let ended = arriving.next().await.expect("an end").expect_err("it was too slow");
        assert!(ended.message().contains("not finished within 30 seconds"), "{ended}");
        assert!(
            buffers.try_acquire(Origin::new([192, 0, 2, 1].into(), 1), 1_000).is_some(),
            "its budget is released"
        );
    }
}
