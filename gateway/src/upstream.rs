//! Forwards requests to the platform, and reads and edits its answers.

use crate::budget::{LARGE_MESSAGE_BYTES, MESSAGE_COPIES, MemoryBudget};
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::message::{Charset, may_be_message};
use crate::monitor::Monitor;
use crate::trace;
use axum::BoxError;
use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, Request, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::{StreamExt, stream};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body as _, Incoming};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use i18n::Message;
use runtime::monitor::PROBE_TIMEOUT;
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tls::Connector;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsConnector;

/// The timeout of the platform's answer. Most programs of hospitals wait for a minute.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(55);
/// The limit of an answer that the gateway reads. A larger one can only pass unread.
const MAX_READ_BYTES: usize = 64 << 20;
/// The copies of a file that exist at the same time while it is received and rewritten.
const FILE_COPIES: usize = 3;
const NO_ANSWER_IN_TIME: &str = "no answer in time";
/// The time after which an idle connection is closed. Most servers wait longer, so a request is never sent over a
/// connection that the server is just closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// Headers that belong to a connection (RFC 9110, 7.6.1), besides those that `Connection` names. `Accept-Encoding`
/// is among them, because the gateway cannot read a compressed answer.
const HOP_BY_HOP_HEADERS: [HeaderName; 11] = [
    header::ACCEPT_ENCODING,
    header::HOST,
    header::CONNECTION,
    header::CONTENT_LENGTH,
    header::TRANSFER_ENCODING,
    header::EXPECT,
    header::UPGRADE,
    header::TE,
    header::TRAILER,
    HeaderName::from_static("keep-alive"),
    HeaderName::from_static("proxy-connection"),
];

/// Removes the headers that belong to a connection.
fn remove_hop_by_hop_headers(headers: &mut HeaderMap) {
    let named = headers.get_all(header::CONNECTION).iter().filter_map(|value| value.to_str().ok());
    let named = named.flat_map(|names| names.split(',')).filter_map(|name| name.trim().parse().ok());
    let named: Vec<HeaderName> = named.collect();
    named.iter().chain(&HOP_BY_HOP_HEADERS).for_each(|name| _ = headers.remove(name));
}

/// The platform behind the gateway.
#[derive(Clone)]
pub struct Upstream {
    client: Client<Connector, Full<Bytes>>,
    pub connector: Connector,
    base: String,
    monitor: Arc<Monitor>,
}

impl fmt::Debug for Upstream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Upstream")
    }
}

/// True if a proxy in front of the platform says with this status that the platform does not answer.
fn is_proxy_error(status: StatusCode) -> bool {
    matches!(status.as_u16(), 502..=504)
}

/// An error for the log: a failure of TLS with its cure, and any other with its causes.
fn with_causes(error: &(dyn Error + 'static)) -> String {
    if let Some(explanation) = tls::explain(error) {
        return explanation.english().to_owned();
    }
    let causes = std::iter::successors(Some(error), |&error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// The result of an attempt to reach the platform with TLS.
pub enum Handshake {
    Works,
    Fails(Message),
    /// Nothing is known about its TLS.
    NoAnswer(String),
}

/// An answer of the platform.
#[derive(Debug)]
pub struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
    /// The part behind `body` that is still on its way. It goes to the hospital as it comes.
    unread: Option<Unread>,
    charset: Charset,
    /// The body as a message. None if it is something else, such as a file, or if it is not read to its end.
    pub message: Option<Fields>,
}

/// The rest of a large answer.
#[derive(Debug)]
struct Unread {
    body: Incoming,
    /// The length of the whole answer, if the platform has stated it.
    length: Option<u64>,
    /// The time until which the gateway waits for it.
    deadline: Instant,
}

impl Unread {
    /// Adds to `bytes` for as long as their length `fits`. Returns what is left then.
    async fn read_into(
        mut self,
        bytes: &mut Vec<u8>,
        mut fits: impl FnMut(usize) -> bool,
    ) -> Result<Option<Unread>, String> {
        while fits(bytes.len()) {
            let frame = timeout_at(self.deadline, self.body.frame()).await.map_err(|_| NO_ANSWER_IN_TIME)?;
            let Some(frame) = frame else { return Ok(None) };
            bytes.extend_from_slice(
                &frame.map_err(|error| error.to_string())?.into_data().unwrap_or_default(),
            );
        }
        Ok(Some(self))
    }

    /// The whole body, with its `beginning`. It breaks off if the platform falls silent.
    fn into_body(self, beginning: Bytes) -> Body {
        let rest = stream::try_unfold(self.body, |mut body| async move {
            let frame = timeout(RESPONSE_TIMEOUT, body.frame()).await?.transpose()?;
            Ok::<_, BoxError>(frame.map(|frame| (frame.into_data().unwrap_or_default(), body)))
        });
        Body::from_stream(stream::iter([Ok(beginning)]).chain(rest))
    }
}

impl Upstream {
    /// Creates connections when they are needed.
    pub fn new(base: &str, authorities: Option<TlsConnector>, monitor: Arc<Monitor>) -> Upstream {
        let connector = Connector::new(authorities);
        let mut builder = Client::builder(TokioExecutor::new());
        let client =
            builder.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT).build(connector.clone());
        Upstream { client, connector, base: base.trim_end_matches('/').to_owned(), monitor }
    }

    /// Asks for the platform's first page, and returns the status. It has no page for checks, so an error page will do.
    async fn first_page(&self) -> Result<StatusCode, Box<dyn Error + Send + Sync>> {
        let request = Request::get(format!("{}/", self.base)).body(Full::default())?;
        Ok(self.client.request(request).await?.status())
    }

    /// Checks that the platform answers.
    pub async fn probe(&self) -> Result<(), String> {
        let status = self.first_page().await.map_err(|error| with_causes(&*error))?;
        if is_proxy_error(status) { Err(status.to_string()) } else { Ok(()) }
    }

    /// Tries TLS with a whole request, because with TLS 1.3 a server refuses a client only after the handshake.
    pub async fn try_handshake(&self) -> Handshake {
        match timeout(PROBE_TIMEOUT, self.first_page()).await {
            Ok(Ok(_)) => Handshake::Works,
            Ok(Err(error)) => match tls::explain(&*error) {
                Some(explanation) => Handshake::Fails(explanation),
                None => Handshake::NoAnswer(with_causes(&*error)),
            },
            Err(elapsed) => Handshake::NoAnswer(elapsed.to_string()),
        }
    }

    /// Forwards a request with its headers, because the platform checks the signature, too. If no connection
    /// could be made, the failure is [`GatewayError::NotSent`]. `charset` is for texts that are added to an answer
    /// without any of its own. Of a large answer, only the beginning is read.
    pub async fn forward(
        &self,
        parts: &Parts,
        body: Bytes,
        charset: Charset,
    ) -> Result<Answer, GatewayError> {
        let started = Instant::now();
        let answer = self.exchange(parts, body, charset).await;
        trace::note(|trace| trace.platform += started.elapsed());
        answer
    }

    async fn exchange(&self, parts: &Parts, body: Bytes, charset: Charset) -> Result<Answer, GatewayError> {
        let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
        let request = Request::builder().method(&parts.method).uri(format!("{}{path}", self.base));
        let mut request = request.body(Full::new(body)).map_err(|_| GatewayError::NotSent)?;
        *request.headers_mut() = parts.headers.clone();
        remove_hop_by_hop_headers(request.headers_mut());

        let started = Instant::now();
        let deadline = started + RESPONSE_TIMEOUT;
        let answer = match timeout_at(deadline, self.client.request(request)).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(error)) if error.is_connect() => {
                self.monitor.platform_failed("not_sent", &with_causes(&error));
                return Err(GatewayError::NotSent);
            }
            Ok(Err(error)) => return Err(self.no_answer(&with_causes(&error))),
            Err(_) => return Err(self.no_answer(NO_ANSWER_IN_TIME)),
        };
        let (mut head, body) = answer.into_parts();
        let unread = Unread { length: body.size_hint().exact(), body, deadline };
        let mut bytes = Vec::new();
        let unread = unread.read_into(&mut bytes, |length| length <= LARGE_MESSAGE_BYTES).await;
        let unread = unread.map_err(|why| self.no_answer(&why))?;
        self.monitor.platform_answered(started.elapsed());
        if head.status.is_server_error() {
            self.monitor.platform_failed("status", head.status.as_str());
        }

        remove_hop_by_hop_headers(&mut head.headers);
        let mut answer = Answer {
            status: head.status,
            headers: head.headers,
            body: bytes.into(),
            unread,
            charset,
            message: None,
        };
        answer.parse();
        Ok(answer)
    }

    /// Reads a large answer to its end, unless it passes the limit or the budget.
    pub async fn read_rest(&self, answer: &mut Answer, budget: &MemoryBudget) -> Result<(), GatewayError> {
        let Some(unread) = answer.unread.take() else { return Ok(()) };
        let announced = usize::try_from(unread.length.unwrap_or_default()).unwrap_or(usize::MAX);
        let copies = if may_be_message(&answer.body) { MESSAGE_COPIES } else { FILE_COPIES };
        let mut reservation = budget.reservation();
        let fits = |length: usize| {
            let length = length.max(announced);
            length <= MAX_READ_BYTES && reservation.grow_to(length * copies).is_ok()
        };
        let mut bytes = answer.body.to_vec();
        answer.unread = unread.read_into(&mut bytes, fits).await.map_err(|why| self.no_answer(&why))?;
        answer.body = reservation.attach(bytes);
        answer.parse();
        Ok(())
    }

    fn no_answer(&self, why: &str) -> GatewayError {
        self.monitor.platform_failed("no_answer", why);
        GatewayError::Unknown
    }
}

impl Answer {
    /// Reads the body as a message, if it is a whole one.
    fn parse(&mut self) {
        if self.is_whole() && self.status.is_success() && may_be_message(&self.body) {
            if !self.body.is_ascii() {
                self.charset = Charset::of(&self.body);
            }
            self.message = Charset::read(&self.body).and_then(|text| Fields::parse(&text));
        }
    }

    /// True if the platform has done the transaction.
    pub fn is_done(&self) -> bool {
        self.message.as_ref().and_then(|message| message.text("infcode")).as_deref() == Some("0")
    }

    /// True if the platform has refused the transaction. After an answer that is neither done nor refused, the
    /// outcome is unknown.
    pub fn is_refused(&self) -> bool {
        self.message.as_ref().and_then(|message| message.text("infcode")).is_some() && !self.is_done()
    }

    /// An object in `output`.
    pub fn output(&self, name: &str) -> Option<Fields> {
        self.message.as_ref()?.object("output")?.object(name)
    }

    /// Replaces an object in `output`. Everything else stays as the platform has written it.
    pub fn set_output(&mut self, name: &str, value: Fields) {
        if let Some(message) = &mut self.message {
            let output = message.object("output").unwrap_or_default().with(name, value);
            message.set("output", output);
            self.write();
        }
    }

    /// True if the gateway has the whole answer.
    pub fn is_whole(&self) -> bool {
        self.unread.is_none()
    }

    /// The file, if the answer is one.
    pub fn file(&self) -> Option<&Bytes> {
        if self.message.is_none() && self.status.is_success() { Some(&self.body) } else { None }
    }

    /// Replaces the file.
    pub fn set_file(&mut self, file: Bytes) {
        self.body = file;
    }

    /// Adds a sentence to a text of the head.
    pub fn append_message(&mut self, name: &str, sentence: &str) {
        if let Some(message) = &mut self.message {
            let before = message.text(name).map_or_else(String::new, |text| text + "；");
            message.set(name, before + sentence);
            self.write();
        }
    }

    fn write(&mut self) {
        if let Some(message) = &self.message {
            self.body = self.charset.write(message.to_string()).into();
        }
    }
}

impl IntoResponse for Answer {
    fn into_response(mut self) -> Response {
        let Some(unread) = self.unread else { return (self.status, self.headers, self.body).into_response() };
        if let Some(length) = unread.length {
            self.headers.insert(header::CONTENT_LENGTH, length.into());
        }
        (self.status, self.headers, unread.into_body(self.body)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_of_a_connection_stay_there() {
        let mut headers = HeaderMap::new();
        for (name, value) in [
            ("connection", "keep-alive, X-Hop"),
            ("keep-alive", "timeout=60"),
            ("x-hop", "1"),
            ("x-trace", "2"),
        ] {
            headers.insert(HeaderName::from_static(name), value.parse().expect("a value"));
        }
        remove_hop_by_hop_headers(&mut headers);
        let left: Vec<&str> = headers.keys().map(HeaderName::as_str).collect();
        assert_eq!(left, ["x-trace"]);
    }
}
