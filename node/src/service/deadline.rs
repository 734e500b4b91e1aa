//! Ends calls at the deadline that the client has set (`grpc-timeout`).
//!
//! tonic ends a late call with CANCELLED, which clients take for "not done". But a payment may have
//! been done. So here, a late call ends with DEADLINE_EXCEEDED and a reason, and so does a stream
//! that is still open.

use futures::future::BoxFuture;
use http_body::{Body as _, Frame};
use http_body_util::{BodyExt, StreamBody};
use proto::status;
use proto::v1::Reason;
use std::convert::Infallible;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::server::NamedService;

/// A call ends up to this long before its deadline. Otherwise, the timer of tonic or of
/// the client could end it first.
const MAX_MARGIN: Duration = Duration::from_millis(5);
/// Read-only methods, for which a timeout does not leave an unknown outcome.
const READ_ONLY_METHODS: [&str; 5] = [
    "/gongji.v1.Query/",
    "/gongji.v1.Ledger/GetReceipt",
    "/gongji.v1.Ledger/Watch",
    "/gongji.v1.Ledger/Feed",
    "/gongji.v1.Cluster/Status",
];

/// A service whose calls end at their deadline.
#[derive(Clone)]
pub struct WithDeadline<S>(pub S);

impl<S: NamedService> NamedService for WithDeadline<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<http::Request<Body>> for WithDeadline<S>
where
    S: Service<http::Request<Body>, Response = http::Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let timeout =
            request.headers().get("grpc-timeout").and_then(|text| parse_timeout(text.to_str().ok()?));
        let deadline = timeout.and_then(|timeout| {
            let margin = (timeout / 10).min(MAX_MARGIN);
            // A timeout that the clock cannot represent is no deadline.
            Instant::now().checked_add(timeout - margin)
        });
        let is_read_only = READ_ONLY_METHODS.iter().any(|path| request.uri().path().starts_with(path));
        let reason = if is_read_only { Reason::AnswerLate } else { Reason::OutcomeUnknown };
        // Operators must get an answer while the ledger's lock is stuck.
        let needs_ledger = !request.uri().path().starts_with("/gongji.v1.Cluster/");
        let call = self.0.call(request);
        let call = async move {
            if needs_ledger {
                host::wait_for_free_threads().await;
            }
            call.await
        };
        let Some(deadline) = deadline else { return Box::pin(call) };
        Box::pin(async move {
            match timeout_at(deadline, call).await {
                Ok(result) => {
                    result.map(|response| response.map(|body| body_with_deadline(deadline, reason, body)))
                }
                Err(_) => Ok(deadline_status(reason).into_http()),
            }
        })
    }
}

fn deadline_status(reason: Reason) -> Status {
    status::status(reason, "")
}

/// Parses a gRPC timeout: "300m" stands for 300 milliseconds.
fn parse_timeout(text: &str) -> Option<Duration> {
    // The protocol allows one to eight digits, followed by the unit.
    let digits = text.len().checked_sub(1)?;
    let (number, unit) = text.split_at_checked(digits)?;
    if !(1..=8).contains(&digits) || !number.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let number: u64 = number.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(number * 3_600)),
        "M" => Some(Duration::from_secs(number * 60)),
        "S" => Some(Duration::from_secs(number)),
        "m" => Some(Duration::from_millis(number)),
        "u" => Some(Duration::from_micros(number)),
        "n" => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

/// Ends the body of a response at the deadline.
fn body_with_deadline(deadline: Instant, reason: Reason, body: Body) -> Body {
    // An empty body means that the call has failed, with a status in the headers.
    if body.is_end_stream() {
        return body;
    }
    let frames = futures::stream::unfold(Some(body), move |body| async move {
        let mut body = body?;
        match timeout_at(deadline, body.frame()).await {
            Ok(frame) => Some((frame?, Some(body))),
            Err(_) => {
                let mut trailers = http::HeaderMap::new();
                let added = deadline_status(reason).add_header(&mut trailers);
                Some((added.map(|()| Frame::trailers(trailers)), None))
            }
        }
    });
    Body::new(StreamBody::new(frames))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_grpc_writes_them() {
        for (text, time) in [
            ("300m", Some(Duration::from_millis(300))),
            ("99999999H", Some(Duration::from_secs(99_999_999 * 3_600))),
            ("1u", Some(Duration::from_micros(1))),
            ("0n", Some(Duration::ZERO)),
            ("123456789S", None),
            ("S", None),
            ("", None),
            ("+5S", None),
            ("5s", None),
            ("五S", None),
        ] {
            assert_eq!(parse_timeout(text), time, "{text:?}");
        }
    }
}
