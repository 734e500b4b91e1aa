//! Serves HTTP/1.1 and HTTP/2 at all ports.

use super::unread::{ResponseBudgets, UnreadFrames};
use super::{Budget, Connection, Origin};
use futures::{Stream, StreamExt, TryFutureExt};
use http_body::{Frame, SizeHint};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::GracefulShutdown;
use parking_lot::Mutex;
use std::convert::Infallible;
use std::error::Error;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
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
/// The send buffer for a client's response. While it is full, HTTP/1.1 and HTTP/2 take no further frame. It
/// also limits the head of an HTTP/1.1 request.
const SEND_BUFFER_BYTES: usize = 128 << 10;

/// Serves requests until `stop`, and then drains those in flight. `window_bytes` is the flow-control window
/// of an HTTP/2 connection. One call gets half of it. `budgets` pay for unread responses. Other nodes need
/// none.
///
/// tonic's own server cannot do this. It ends an HTTP/1.1 connection after 30 seconds without a request. If
/// it accepts HTTP/1.1, it also waits for the first bytes of an HTTP/2 client. But our clients wait for the
/// server's first bytes, from which they learn that their certificate was accepted.
pub(crate) async fn serve<S, B>(
    service: S,
    connections: impl Stream<Item = Connection>,
    window_bytes: u32,
    budgets: Option<ResponseBudgets>,
    stop: impl Future<Output = ()>,
) where
    S: Service<http::Request<Body>, Response = http::Response<B>, Error = Infallible>,
    S: Clone + Send + 'static,
    S::Future: Send + 'static,
    B: http_body::Body<Data = Bytes> + Send + Unpin + 'static,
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
    if budgets.is_some() {
        // Without `writev`, frames would be copied, and no longer be counted.
        server.http1().writev(true).max_buf_size(SEND_BUFFER_BYTES);
        server.http2().max_send_buf_size(SEND_BUFFER_BYTES);
    }

    let graceful = GracefulShutdown::new();
    let mut connections = pin!(connections.take_until(stop));
    while let Some(connection) = connections.next().await {
        // Only the connection's own task locks the service, which is cheaper than cloning it for each
        // request.
        let info = connection.info.clone();
        let service = Mutex::new(service.clone());
        let unread = Arc::new(UnreadFrames::default());
        let frames = unread.clone();
        let budgets = budgets.clone();
        let service = service_fn(move |request: http::Request<_>| {
            let mut request = request.map(Body::new);
            request.extensions_mut().insert(info.clone());
            let budget = budgets.as_ref().map(|budgets| budgets.of(request.uri().path()).clone());
            let frames = frames.clone();
            let origin = info.origin;
            let counted = move |body| CountedBody { body, budget, origin, frames };
            service.lock().call(request).map_ok(|response| response.map(counted))
        });
        let server = if connection.is_http2 { server.clone().http2_only() } else { server.clone() };
        let served = server.serve_connection(TokioIo::new(connection), service).into_owned();
        let served = graceful.watch(served);
        tokio::spawn(async move {
            tokio::select! {
                biased;
                () = unread.until_stalled() => {}
                // The error of a broken connection is dropped, because there is nobody to report it to.
                _ = served => {}
            }
        });
    }
    graceful.shutdown().await;
}

/// The body of a response whose frames count as unread until the connection has written them.
struct CountedBody<B> {
    body: B,
    budget: Option<Budget>,
    origin: Origin,
    frames: Arc<UnreadFrames>,
}

impl<B: http_body::Body<Data = Bytes> + Unpin> http_body::Body for CountedBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let CountedBody { body, budget, origin, frames } = &mut *self;
        Pin::new(body).poll_frame(cx).map_ok(|frame| match budget {
            Some(budget) => frame.map_data(|bytes| frames.track(budget, *origin, bytes)),
            None => frame,
        })
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
