//! The listeners: connections, timeouts, admission at overload, and the pages for monitoring.

use crate::budget::{LARGE_MESSAGE_BYTES, MESSAGE_COPIES, Reservation};
use crate::front::Front;
use crate::handler::{Gateway, Peer};
use crate::refusal::Refusal;
use crate::settings::MIB;
use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use bytes::{Bytes, BytesMut};
use client::KeyStatus;
use futures::StreamExt;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use program::listener::{self, Accepted};
use program::monitor::{self, GaugeReading, OPEN_METRICS};
use program::tls::Stream;
use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, timeout_at};

/// The timeout from a connection to the head of its first request.
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest time between two requests of a connection. Programs of hospitals keep theirs open, and some
/// cannot cope with a connection that ends just when they need it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);
const MAX_HEAD_BYTES: usize = 400 << 10;
/// The number of connections beyond `max_connections` that get a refusal. Further ones are closed at once.
const MAX_OVERFLOW_CONNECTIONS: usize = 100;

/// A gateway that listens. Each semaphore has a permit for each unit of one limit.
struct Server {
    gateway: Arc<Gateway>,
    connections: Arc<Semaphore>,
    overflow: Arc<Semaphore>,
    requests: Arc<Semaphore>,
    /// True if the metrics have a port of their own.
    has_monitor_port: bool,
}

/// What a request holds while it is in progress.
struct Permits {
    _request: OwnedSemaphorePermit,
    memory: Reservation,
}

impl Gateway {
    /// Serves hospitals until `stop` ends, and then until the last one has its answer.
    pub async fn serve(self, listener: TcpListener, stop: impl Future<Output = ()> + Send) {
        Arc::new(self).serve_with(listener, None, Box::pin(stop)).await;
    }

    /// Serves like [`Gateway::serve`]. With a port for monitoring, only that one shows the metrics.
    ///
    /// The futures are boxed, because an `async fn` is compiled in the crate that awaits it.
    pub fn serve_with(
        self: Arc<Self>,
        listener: TcpListener,
        monitoring: Option<TcpListener>,
        stop: BoxFuture<'_, ()>,
    ) -> BoxFuture<'_, ()> {
        Box::pin(self.accept(listener, monitoring, stop))
    }

    async fn accept(
        self: Arc<Self>,
        listener: TcpListener,
        monitoring: Option<TcpListener>,
        stop: BoxFuture<'_, ()>,
    ) {
        // Check the person key before serving. With a wrong key, the first patients would seem to have no
        // donors.
        self.refresh_checks().await;
        let watching = tokio::spawn(self.clone().watch_ledger());
        let server = Arc::new(Server::new(self, monitoring.is_some()));
        let monitoring = monitoring.map(|listener| tokio::spawn(server.clone().monitor(listener)));
        let shutdown = GracefulShutdown::new();
        let stopping = watch::Sender::new(());

        let mut connections = listener::connections(listener).take_until(stop);
        while let Some(accepted) = connections.next().await {
            let permit = server.connections.clone().try_acquire_owned().ok();
            tokio::spawn(server.clone().serve_connection(
                accepted,
                permit,
                shutdown.watcher(),
                stopping.subscribe(),
            ));
        }

        // Load balancers see at once that they must use another gateway.
        drop((connections, stopping));
        monitoring.iter().chain([&watching]).for_each(tokio::task::JoinHandle::abort);
        shutdown.shutdown().await;
        // Requests go on after their hospitals have hung up, so this waits for all their permits.
        drop(server.requests.acquire_many(server.gateway.settings.max_requests).await);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MetricsAccess {
    Shown,
    Hidden,
}

impl Server {
    fn new(gateway: Arc<Gateway>, has_monitor_port: bool) -> Server {
        let permits = |count: usize| Arc::new(Semaphore::new(count));
        Server {
            connections: permits(gateway.settings.max_connections as usize),
            overflow: permits(MAX_OVERFLOW_CONNECTIONS),
            requests: permits(gateway.settings.max_requests as usize),
            has_monitor_port,
            gateway,
        }
    }

    async fn monitor(self: Arc<Self>, listener: TcpListener) {
        let pages = Router::new().fallback(async move |address: Uri| {
            self.page(&address, MetricsAccess::Shown)
                .await
                .unwrap_or_else(|| StatusCode::NOT_FOUND.into_response())
        });
        // The server tries again after every error.
        _ = axum::serve(listener, pages).await;
    }

    /// Serves a connection. Without a permit, it gets only a refusal.
    async fn serve_connection(
        self: Arc<Self>,
        accepted: Accepted,
        permit: Option<OwnedSemaphorePermit>,
        watcher: Watcher,
        mut stopping: watch::Receiver<()>,
    ) {
        let peer = accepted.address;
        let refused =
            |refusal, cause: Option<&str>| self.gateway.monitor.refused(refusal, Some(peer), None, cause);
        let is_overflow = permit.is_none();
        if is_overflow {
            refused(Refusal::Connections, None);
        }
        let Some(_permit) = permit.or_else(|| self.overflow.clone().try_acquire_owned().ok()) else { return };

        let has_request = Arc::new(AtomicBool::new(false));
        let server = self.clone();
        let request_seen = has_request.clone();
        let service = service_fn(move |request: Request<Incoming>| {
            request_seen.store(true, Ordering::Relaxed);
            let answer = server.clone().answer_request(request.map(Body::new), peer, is_overflow);
            async move { Ok::<_, Infallible>(answer.await) }
        });
        let served = async {
            let stream = tokio::select! {
                stream = self.handshake(accepted) => stream,
                _ = stopping.changed() => None,
            };
            let Some(stream) = stream else { return };
            let mut http = auto::Builder::new(TokioExecutor::new());
            http.http1()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE_TIMEOUT)
                .max_buf_size(MAX_HEAD_BYTES);
            http.http2().timer(TokioTimer::new()).keep_alive_interval(IDLE_TIMEOUT);
            let connection = http.serve_connection(TokioIo::new(stream), service).into_owned();
            // A connection that merely breaks is no refusal, so only errors of the parser are logged.
            if let Err(error) = watcher.watch(connection).await
                && error.downcast_ref::<hyper::Error>().is_some_and(hyper::Error::is_parse)
            {
                refused(Refusal::NotHttp, Some(&error.to_string()));
            }
        };

        let mut served = pin!(served);
        if tokio::time::timeout(FIRST_REQUEST_TIMEOUT, &mut served).await.is_err() && !is_overflow {
            if has_request.load(Ordering::Relaxed) { served.await } else { refused(Refusal::Slow, None) }
        }
    }

    /// Makes the TLS handshake, if the gateway has a certificate.
    async fn handshake(&self, accepted: Accepted) -> Option<Box<dyn Stream>> {
        let Some(certificate) = self.gateway.credentials().certificate.clone() else {
            return Some(Box::new(accepted.stream));
        };
        let peer = accepted.address;
        // The timeout of the first request ends a slow handshake earlier.
        match accepted.handshake(IDLE_TIMEOUT, |stream| certificate.accept(stream)).await {
            Ok(stream) => Some(Box::new(stream?)),
            Err(why) => {
                self.gateway.monitor.refused(Refusal::Tls, Some(peer), None, Some(&why.to_string()));
                None
            }
        }
    }

    /// Answers one HTTP request: a page for monitoring, or the message of a hospital.
    async fn answer_request(self: Arc<Self>, request: Request, peer: IpAddr, is_overflow: bool) -> Response {
        let (mut head, mut body) = request.into_parts();
        if head.method != Method::POST && !is_overflow {
            let metrics = if self.has_monitor_port { MetricsAccess::Hidden } else { MetricsAccess::Shown };
            if let Some(page) = self.page(&head.uri, metrics).await {
                return page;
            }
            // Load balancers probe `/`.
            if self.gateway.settings.upstream.is_none()
                || (head.uri.path() == "/" && head.uri.query().is_none())
            {
                return "POST a message of the national interface\n".into_response();
            }
        }

        let deadline = Instant::now() + BODY_TIMEOUT;
        let read = if is_overflow {
            Err(Refusal::Connections)
        } else {
            timeout_at(deadline, self.read(&mut body)).await.unwrap_or(Err(Refusal::Slow))
        };
        let refusal = match read {
            Ok((body, permits)) => {
                head.extensions.insert(Peer(peer));
                // A task of its own finishes the request even if the hospital hangs up, so that less is left
                // to reverse.
                let answer = tokio::spawn(async move {
                    let _permits = permits;
                    self.gateway.answer(&head, body).await
                });
                return answer.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response());
            }
            Err(refusal) => refusal,
        };

        if !is_overflow {
            self.gateway.monitor.refused(refusal, Some(peer), None, None);
        }
        // The body is drained first. Most programs lose an answer that comes earlier, unless they have sent
        // `Expect`.
        if !head.headers.contains_key(header::EXPECT) {
            _ = timeout_at(deadline, async { while let Some(Ok(_)) = body.frame().await {} }).await;
        }
        let mut answer = match refusal {
            Refusal::TooLarge => {
                let thousandths = self.gateway.settings.max_request_bytes().saturating_mul(1_000) / MIB;
                let text = format!("报文超过 {} MiB，本次未办理\n", thousandths as f64 / 1_000.0);
                (StatusCode::PAYLOAD_TOO_LARGE, text).into_response()
            }
            refusal => refusal.into_response(),
        };
        answer.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        answer
    }

    /// Reads a body. Returns it with the permits that the request holds while it is in progress.
    async fn read(&self, body: &mut Body) -> Result<(Bytes, Permits), Refusal> {
        let max_bytes = usize::try_from(self.gateway.settings.max_request_bytes()).unwrap_or(usize::MAX);
        let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        let mut bytes = BytesMut::new();
        let request = self.requests.clone().try_acquire_owned().map_err(|_| Refusal::Busy)?;
        let mut permits = Permits { _request: request, memory: self.gateway.budget.reservation() };
        loop {
            if announced.max(bytes.len()) > max_bytes {
                return Err(Refusal::TooLarge);
            }
            // Reserve memory only for bytes that have arrived, so that a slow upload does not block the files
            // of others.
            if bytes.len() > LARGE_MESSAGE_BYTES {
                permits.memory.grow_to(bytes.len() * MESSAGE_COPIES).map_err(|_| Refusal::Busy)?;
            }
            let Some(frame) = body.frame().await else { return Ok((bytes.freeze(), permits)) };
            bytes.extend_from_slice(&frame.map_err(|_| Refusal::Broken)?.into_data().unwrap_or_default());
        }
    }

    /// The page for monitoring at an address, if there is one.
    async fn page(&self, address: &Uri, metrics: MetricsAccess) -> Option<Response> {
        match address.path() {
            "/livez" => Some("ok\n".into_response()),
            "/readyz" => Some(self.readiness(address.query() != Some("exclude=ledger")).await),
            "/metrics" if metrics == MetricsAccess::Shown => {
                Some(([(header::CONTENT_TYPE, OPEN_METRICS)], self.metrics().await).into_response())
            }
            "/metrics" => Some(StatusCode::NOT_FOUND.into_response()),
            path => {
                program::removed::step(path).map(|step| (StatusCode::NOT_FOUND, step + "\n").into_response())
            }
        }
    }

    async fn readiness(&self, needs_ledger: bool) -> Response {
        let ledger = async { if needs_ledger { Some(self.gateway.ledger_is_up().await) } else { None } };
        let (platform, ledger) = tokio::join!(self.gateway.platform_is_up(), ledger);
        let key = self.gateway.front().and_then(Front::key_status);
        let key = (needs_ledger && key == Some(KeyStatus::Foreign)).then_some(false);
        monitor::readiness([("platform", platform), ("ledger", ledger), ("person_key", key)]).into_response()
    }

    async fn metrics(&self) -> String {
        let gateway = &self.gateway;
        let settings = &self.gateway.settings;
        let credentials = self.gateway.credentials();
        let (platform, ledger) = tokio::join!(gateway.platform_is_up(), gateway.ledger_is_up());
        let connections = f64::from(settings.max_connections);
        let requests = f64::from(settings.max_requests);
        let free = |permits: &Semaphore| permits.available_permits() as f64;
        let is_current = gateway.has_current_settings.load(Ordering::Relaxed);

        let mut gauges = vec![monitor::certificate_expiry_gauge(gateway.client.certificate_expiry())];
        let mut gauge = |name, help, value| gauges.push(GaugeReading { name, help, value });
        gauge("ledger_up", "1 while the ledger answers with a quorum", f64::from(ledger));
        gauge("connections", "Open connections of hospitals", connections - free(&self.connections));
        gauge("max_connections", "The limit of connections", connections);
        gauge("requests_in_progress", "Requests that have no answer yet", requests - free(&self.requests));
        gauge("max_requests", "The limit of requests in progress", requests);
        gauge("institutions", "Institutions in the settings", credentials.members.listed.len() as f64);
        gauge("last_reload_successful", "0 while the last reload has been refused", f64::from(is_current));
        if let Some(is_up) = platform {
            gauge("platform_up", "1 while the platform answers", f64::from(is_up));
        }
        if let Some(front) = gateway.front() {
            let key = front.key_status();
            let is_foreign = key == Some(KeyStatus::Foreign);
            let is_unchecked = matches!(key, None | Some(KeyStatus::NoneRecorded));
            gauge("person_key_foreign", "1 while the ledger has another key", f64::from(is_foreign));
            gauge("person_key_unchecked", "1 while the ledger has named no key", f64::from(is_unchecked));
            let help = "1 while the ledger keeps accounts that the platform pays from";
            gauge("accounts_kept_twice", help, f64::from(front.can_double_spend()));
        }
        if let Some(certificate) = &credentials.certificate {
            gauge(
                "certificate_expiry_timestamp_seconds",
                "The end of tls_cert_file",
                certificate.expires as f64,
            );
        }
        gateway.monitor.metrics(gauges)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpStream;

    /// A sandbox whose ledger is a port that nobody answers.
    async fn server() -> (Arc<Server>, TcpListener) {
        let port = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let ledger = format!("http://{}", port.local_addr().expect("an address"));
        let client = client::Client::connect_lazy([ledger]).expect("an address");
        let gateway = Gateway::new(client, &Settings::default()).expect("a sandbox");
        (Arc::new(Server::new(Arc::new(gateway), false)), port)
    }

    #[tokio::test]
    async fn a_gateway_without_its_ledger_is_alive() {
        let (server, _port) = server().await;
        let page = server.page(&Uri::from_static("/livez"), MetricsAccess::Hidden).await.expect("a page");
        assert_eq!(page.status(), StatusCode::OK);

        let page = server.page(&Uri::from_static("/healthz"), MetricsAccess::Hidden).await.expect("a page");
        assert_eq!(page.status(), StatusCode::NOT_FOUND);
        let text = page.into_body().collect().await.expect("a body").to_bytes();
        assert!(String::from_utf8_lossy(&text).contains("use /livez"), "{text:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn silent_senders_time_out_and_large_requests_keep_no_small_one_out() {
        let (server, port) = server().await;
        let mut hospital =
            TcpStream::connect(port.local_addr().expect("an address")).await.expect("connected");
        let (stream, peer) = port.accept().await.expect("a connection");
        let shutdown = GracefulShutdown::new();
        let stopping = watch::Sender::new(());
        let permit = server.connections.clone().try_acquire_owned().ok();
        server
            .clone()
            .serve_connection(
                Accepted { stream, address: peer.ip() },
                permit,
                shutdown.watcher(),
                stopping.subscribe(),
            )
            .await;
        assert_eq!(hospital.read(&mut [0]).await.expect("an end"), 0);

        let endless = Body::from_stream(futures::stream::pending::<std::io::Result<Bytes>>());
        let request = Request::post("/").body(endless).expect("a request");
        assert_eq!(
            server.clone().answer_request(request, peer.ip(), false).await.status(),
            StatusCode::REQUEST_TIMEOUT
        );
        assert!(server.gateway.monitor.metrics([]).contains("refusals_total{reason=\"slow\"} 2\n"));

        let large = Bytes::from(vec![0; 2 * LARGE_MESSAGE_BYTES]);
        let mut others = server.gateway.budget.reservation();
        others.grow_to((1 << 30) - large.len() * MESSAGE_COPIES).expect("the budget is free");
        let last = server.read(&mut large.clone().into()).await.expect("it fits");
        assert_eq!(server.read(&mut large.clone().into()).await.err(), Some(Refusal::Busy));
        assert!(server.read(&mut "{}".into()).await.is_ok());
        drop(last);
        assert!(server.read(&mut large.into()).await.is_ok());
    }
}
