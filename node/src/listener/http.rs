//! Serves HTTP/1.1 and HTTP/2 at all ports.

use super::Connection;
use futures::{Stream, StreamExt};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::GracefulShutdown;
use parking_lot::Mutex;
use std::convert::Infallible;
use std::error::Error;
use std::pin::pin;
use std::time::Duration;
use tonic::body::Body;
use tonic::codegen::{Bytes, Service, http};

/// Interval and timeout of HTTP/2 pings, which detect connections whose other end has vanished.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of open calls on one connection. Client libraries queue further calls.
const MAX_CONCURRENT_STREAMS: u32 = 1_024;
/// The idle timeout of an HTTP/1.1 connection. Programs of hospitals keep
/// theirs open, and some cannot cope with a connection that ends just when they need it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Serves requests until `stop`, and then drains those in flight. `window_bytes` is the flow-control window
/// of an HTTP/2 connection. One call gets half of it.
///
/// tonic's own server cannot do this. It ends an HTTP/1.1 connection after 30 seconds without a request. If
/// it accepts HTTP/1.1, it also waits for the first bytes of an HTTP/2 client. But our clients wait for the
/// server's first bytes, from which they learn that their certificate was accepted.
pub(crate) async fn serve<S, B>(
    service: S,
    connections: impl Stream<Item = Connection>,
    window_bytes: u32,
    stop: impl Future<Output = ()>,
) where
    S: Service<http::Request<Body>, Response = http::Response<B>, Error = Infallible>,
    S: Clone + Send + 'static,
    S::Future: Send + 'static,
    B: http_body::Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let mut server = auto::Builder::new(TokioExecutor::new());
    server.http1().timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    server
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(MAX_CONCURRENT_STREAMS)
        .initial_stream_window_size(window_bytes / 2)
        .initial_connection_window_size(window_bytes)
        .keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_INTERVAL);

    let graceful = GracefulShutdown::new();
    let mut connections = pin!(connections.take_until(stop));
    while let Some(connection) = connections.next().await {
        // Only the connection's own task takes the lock. That costs less than a clone for each request.
        let info = connection.info.clone();
        let service = Mutex::new(service.clone());
        let service = service_fn(move |request: http::Request<_>| {
            let mut request = request.map(Body::new);
            request.extensions_mut().insert(info.clone());
            service.lock().call(request)
        });
        let server = if connection.is_http2 { server.clone().http2_only() } else { server.clone() };
        let served = server.serve_connection(TokioIo::new(connection), service).into_owned();
        // The error of a broken connection is dropped, because there is nobody to report it to.
        tokio::spawn(graceful.watch(served));
    }
    graceful.shutdown().await;
}
