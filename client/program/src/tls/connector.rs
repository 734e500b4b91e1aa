//! Connections of an HTTP client, with or without TLS.

use futures::future::BoxFuture;
use hyper::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::TokioIo;
use parking_lot::RwLock;
use rustls::pki_types::ServerName;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Semaphore;
use tokio_rustls::TlsConnector;
use tonic::codegen::Service;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The most concurrent TLS handshakes. Each waiting request starts a new connection, although it takes
/// whichever becomes free first. Without a limit, a short stall causes so many handshakes that no CPU is left
/// for requests, and the stall never ends.
const MAX_HANDSHAKES: usize = 16;

/// A connection with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Connection for Box<dyn Stream> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

/// Connects to a server, with TLS if trusted authorities are configured.
#[derive(Clone)]
pub struct Connector {
    authorities: Arc<RwLock<Option<TlsConnector>>>,
    handshakes: Arc<Semaphore>,
}

impl Connector {
    pub fn new(authorities: Option<TlsConnector>) -> Connector {
        Connector {
            authorities: Arc::new(RwLock::new(authorities)),
            handshakes: Arc::new(Semaphore::new(MAX_HANDSHAKES)),
        }
    }

    /// Replaces the authorities for later connections.
    pub fn trust(&self, authorities: TlsConnector) {
        *self.authorities.write() = Some(authorities);
    }
}

async fn connect(address: Uri, tls: Option<TlsConnector>) -> io::Result<Box<dyn Stream>> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    // The timeout is divided among the IP addresses that the name resolves to.
    tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
    let host = address.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
    let stream = tcp.call(address).await.map_err(io::Error::other)?.into_inner();
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    let name = ServerName::try_from(host).map_err(io::Error::other)?;
    Ok(Box::new(tls.connect(name, stream).await?))
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Stream>>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, address: Uri) -> Self::Future {
        let tls = self.authorities.read().clone();
        let handshakes = self.handshakes.clone();
        let connected = tokio::time::timeout(CONNECT_TIMEOUT, async move {
            let _turn = if tls.is_some() { handshakes.acquire().await.ok() } else { None };
            connect(address, tls).await
        });
        Box::pin(async move { connected.await?.map(TokioIo::new) })
    }
}
