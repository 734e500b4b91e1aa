//! Forwards requests to the platform.

use crate::answer::{Answer, NO_ANSWER_IN_TIME, RESPONSE_TIMEOUT};
use crate::budget::MemoryBudget;
use crate::error::GatewayError;
use crate::message::Charset;
use crate::monitor::Monitor;
use crate::trace;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, Method, Request, StatusCode, header};
use bytes::Bytes;
use http_body_util::Full;
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use program::monitor::PROBE_TIMEOUT;
use program::tls::Connector;
use proto::Text;
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsConnector;

/// The time after which an idle connection is closed. Most servers wait longer, so a request is never sent
/// over a connection that the server is just closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// Headers that belong to a connection (RFC 9110, 7.6.1), besides those that `Connection` names.
/// `Accept-Encoding` is among them, so that the platform chooses no coding that the gateway cannot read.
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
    budget: MemoryBudget,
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
    if let Some(explanation) = program::tls::explain(error) {
        return explanation.into();
    }
    let causes = std::iter::successors(Some(error), |&error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// The result of an attempt to reach the platform with TLS.
pub enum Handshake {
    Works,
    Fails(Text),
    /// Nothing is known about its TLS.
    NoAnswer(String),
}

impl Upstream {
    /// Creates connections when they are needed.
    pub fn new(
        base: &str,
        authorities: Option<TlsConnector>,
        budget: MemoryBudget,
        monitor: Arc<Monitor>,
    ) -> Upstream {
        let connector = Connector::new(authorities);
        let mut builder = Client::builder(TokioExecutor::new());
        let client =
            builder.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT).build(connector.clone());
        Upstream { client, connector, base: base.trim_end_matches('/').to_owned(), budget, monitor }
    }

    /// Requests `/` from the platform, and returns the status. The platform has no health endpoint, so an
    /// error page will do.
    async fn root_page_status(&self) -> Result<StatusCode, Box<dyn Error + Send + Sync>> {
        let request = Request::get(format!("{}/", self.base)).body(Full::default())?;
        Ok(self.client.request(request).await?.status())
    }

    /// Checks that the platform answers.
    pub async fn probe(&self) -> Result<(), String> {
        let status = self.root_page_status().await.map_err(|error| with_causes(&*error))?;
        if is_proxy_error(status) { Err(status.to_string()) } else { Ok(()) }
    }

    /// Tries TLS with a whole request, because with TLS 1.3 a server refuses a client only after the
    /// handshake.
    pub async fn try_handshake(&self) -> Handshake {
        match timeout(PROBE_TIMEOUT, self.root_page_status()).await {
            Ok(Ok(_)) => Handshake::Works,
            Ok(Err(error)) => match program::tls::explain(&*error) {
                Some(explanation) => Handshake::Fails(explanation),
                None => Handshake::NoAnswer(with_causes(&*error)),
            },
            Err(elapsed) => Handshake::NoAnswer(elapsed.to_string()),
        }
    }

    /// Forwards a request with its headers, because the platform checks the signature, too. If no connection
    /// could be made, the failure is [`GatewayError::NotSent`]. `charset` is for texts that are added to an
    /// answer without any of its own. Of a large answer, only the beginning is read.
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
        let length = body.len();
        let mut request = request.body(Full::new(body)).map_err(|_| GatewayError::NotSent)?;
        *request.headers_mut() = parts.headers.clone();
        remove_hop_by_hop_headers(request.headers_mut());
        // The client library leaves out a length of zero, without which some servers refuse a POST.
        if [header::CONTENT_LENGTH, header::TRANSFER_ENCODING]
            .iter()
            .any(|name| parts.headers.contains_key(name))
        {
            request.headers_mut().insert(header::CONTENT_LENGTH, length.into());
        }

        let started = Instant::now();
        let deadline = started + RESPONSE_TIMEOUT;
        let mut response = match timeout_at(deadline, self.client.request(request)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) if error.is_connect() => {
                self.monitor.record_platform_failure("not_sent", &with_causes(&error));
                return Err(GatewayError::NotSent);
            }
            Ok(Err(error)) => return Err(self.no_answer(&with_causes(&error))),
            Err(_) => return Err(self.no_answer(NO_ANSWER_IN_TIME)),
        };
        let headers = response.headers_mut();
        let length = headers.get(header::CONTENT_LENGTH).cloned();
        remove_hop_by_hop_headers(headers);
        if let Some(length) = length.filter(|_| parts.method == Method::HEAD) {
            headers.insert(header::CONTENT_LENGTH, length);
        }
        let answer = Answer::receive(response, deadline, charset, &self.budget).await;
        let mut answer = answer.map_err(|why| self.no_answer(&why))?;
        self.monitor.record_platform_latency(started.elapsed());
        if answer.status.is_server_error() {
            self.monitor.record_platform_failure("status", answer.status.as_str());
        }

        let host = parts.headers.get(header::HOST).and_then(|host| host.to_str().ok());
        answer.rewrite_location(&self.base, host.or(parts.uri.authority().map(|name| name.as_str())));
        Ok(answer)
    }

    /// Reads a large answer to its end, unless it passes the limit or the budget.
    pub async fn read_rest(&self, answer: &mut Answer) -> Result<(), GatewayError> {
        answer.read_rest(&self.budget).await.map_err(|why| self.no_answer(&why))
    }

    /// Fails for a redirect with which the hospital would bypass the gateway.
    pub fn refuse_bypass(&self, answer: &Answer) -> Result<(), GatewayError> {
        if !answer.leads_elsewhere {
            return Ok(());
        }
        let why = format!(
            "{} to an address outside of upstream: set upstream to the platform's new address",
            answer.status
        );
        self.monitor.record_platform_failure("status", &why);
        Err(if answer.is_retry_redirect() { GatewayError::NotSent } else { GatewayError::Unknown })
    }

    fn no_answer(&self, why: &str) -> GatewayError {
        self.monitor.record_platform_failure("no_answer", why);
        GatewayError::Unknown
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
