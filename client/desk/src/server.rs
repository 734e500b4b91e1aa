//! The port for browsers and the proxy: connections, TLS and timeouts.

use crate::desk::Desk;
use crate::monitor;
use crate::routes::{self, Peer};
use axum::Router;
use futures::StreamExt;
use futures::future::BoxFuture;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use program::listener::{self, Accepted};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::time::timeout;

/// The timeout of a handshake. Meanwhile a person may have to choose a certificate, and type its PIN.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest wait for the head of a request. It is longer than the minute for which nginx keeps an idle
/// connection.
const HEAD_TIMEOUT: Duration = Duration::from_secs(75);
/// The timeout once half of all connections are in use. Each browser keeps six idle ones, which would lock
/// other clerks out.
const BUSY_HEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// The limit of the head of a request. A sign-on proxy may pass large cookies on.
const MAX_HEAD_BYTES: usize = 64 << 10;
/// The time that requests have to end when the desk stops. The next process goes on with items that are being
/// sent.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

impl Desk {
    /// Serves until `stop` ends, and then until the requests in progress have their answers.
    ///
    /// The futures are boxed, because an `async fn` is compiled in the crate that awaits it.
    pub fn serve(
        self: Arc<Self>,
        listener: TcpListener,
        monitoring: Option<TcpListener>,
        stop: BoxFuture<'_, ()>,
    ) -> BoxFuture<'_, ()> {
        Box::pin(self.serve_until(listener, monitoring, stop))
    }

    async fn serve_until(
        self: Arc<Self>,
        listener: TcpListener,
        monitoring: Option<TcpListener>,
        stop: BoxFuture<'_, ()>,
    ) {
        let shutdown = GracefulShutdown::new();
        let monitor = async {
            match monitoring {
                Some(listener) => monitor::serve(self.clone(), listener).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = stop => {}
            () = self.accept(listener, &shutdown) => {}
            () = self.workflow.clone().keep_up(self.settings.keep_items) => {}
            () = self.workflow.repetition.keep_up(&self.workflow) => {}
            () = monitor => {}
        }
        _ = timeout(STOP_TIMEOUT, shutdown.shutdown()).await;
    }

    /// Accepts connections for ever. Those beyond the limit wait in the queue of the operating system.
    async fn accept(self: &Arc<Self>, listener: TcpListener, shutdown: &GracefulShutdown) {
        let router = routes::router(self.clone());
        let mut connections = listener::connections(listener);
        while let Some(accepted) = connections.next().await {
            if self.connections.available_permits() == 0 {
                tracing::warn!(
                    "all connections are in use, and further browsers wait: raise max_connections"
                );
            }
            let permit = self.connections.clone().acquire_owned().await;
            let connection = self.clone().serve_tls_connection(accepted, router.clone(), shutdown.watcher());
            tokio::spawn(async move {
                connection.await;
                drop(permit);
            });
        }
    }

    async fn serve_tls_connection(self: Arc<Self>, accepted: Accepted, router: Router, watcher: Watcher) {
        let address = accepted.address;
        let certificate = self.credentials().certificate.clone();
        let stream = match accepted.handshake(HANDSHAKE_TIMEOUT, |stream| certificate.accept(stream)).await {
            Ok(Some(stream)) => stream,
            Err(why) if why.kind() == std::io::ErrorKind::InvalidData => {
                return tracing::warn!(peer = %address, %why, "a TLS handshake has failed");
            }
            // Browsers give up connections that they no longer need.
            Ok(None) | Err(_) => return,
        };

        let (_, session) = stream.get_ref();
        let peer = Peer { address, chain: session.peer_certificates().unwrap_or_default().into() };
        let router = TowerToHyperService::new(router);
        let service = service_fn(move |mut request: Request<Incoming>| {
            request.extensions_mut().insert(peer.clone());
            router.call(request)
        });
        let is_busy = self.connections.available_permits() * 2 < self.settings.max_connections as usize;
        let head_timeout = if is_busy { BUSY_HEAD_TIMEOUT } else { HEAD_TIMEOUT };
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(head_timeout).max_buf_size(MAX_HEAD_BYTES);
        // A connection that breaks is the client's matter.
        _ = watcher.watch(http.serve_connection(TokioIo::new(stream), service)).await;
    }
}
