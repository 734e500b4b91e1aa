//! Makes the connections to nodes, and counts them. If there was no connection during an attempt, its request
//! was certainly not sent.

use crate::trust::{CONNECT_TIMEOUT, NodeConnector};
use hyper_util::rt::TokioIo;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::codegen::Service;
use tonic::codegen::http::Uri;

/// The first bytes of a client of HTTP/2.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The first byte that an HTTP/2 server sends: the high byte of its SETTINGS frame's length, which is below
/// 64 KiB.
const SETTINGS_FRAME_FIRST_BYTE: u8 = 0;

/// The number of connections to a node that were opened and closed, and of the reads that returned bytes.
#[derive(Debug, Default)]
struct ConnectionCounters {
    opened: AtomicUsize,
    closed: AtomicUsize,
    reads: AtomicUsize,
}

/// A snapshot of a node's connection counters.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConnectionSnapshot {
    counters: Arc<ConnectionCounters>,
    /// The number of connections that had been closed.
    closed: usize,
}

impl ConnectionSnapshot {
    /// False if there has been no connection since this moment.
    pub(crate) fn was_connected(&self) -> bool {
        self.counters.opened.load(Ordering::SeqCst) > self.closed
    }

    /// True if no connection has been closed between an earlier mark and this one.
    pub(crate) fn continues(&self, earlier: &ConnectionSnapshot) -> bool {
        self.closed == earlier.closed
    }

    /// A number that changes whenever bytes come from the node.
    pub(crate) fn reads(&self) -> usize {
        self.counters.reads.load(Ordering::Relaxed)
    }
}

/// Connects to a node.
#[derive(Clone, Debug)]
pub(crate) struct Connector {
    /// None for nodes without certificates.
    tls: Option<NodeConnector>,
    counters: Arc<ConnectionCounters>,
}

impl Connector {
    pub(crate) fn new(tls: Option<NodeConnector>) -> Connector {
        Connector { tls, counters: Arc::default() }
    }

    pub(crate) fn mark(&self) -> ConnectionSnapshot {
        ConnectionSnapshot {
            counters: self.counters.clone(),
            closed: self.counters.closed.load(Ordering::SeqCst),
        }
    }

    async fn connect(self, address: &str) -> io::Result<Connection> {
        let preface_to_skip = if self.tls.is_some() { &[] } else { PREFACE };
        let stream: Box<dyn Stream> = match self.tls {
            Some(tls) => Box::new(tls.connect().await?),
            None => {
                let timed_out = |_| Err(io::Error::new(io::ErrorKind::TimedOut, "no connection in time"));
                Box::new(timeout(CONNECT_TIMEOUT, connect_plain(address)).await.unwrap_or_else(timed_out)?)
            }
        };
        self.counters.opened.fetch_add(1, Ordering::SeqCst);
        Ok(Connection { stream, preface_to_skip, counters: self.counters })
    }
}

/// Connects to a node without certificates, and sends the first bytes of HTTP/2.
///
/// A client of HTTP/2 usually sends its first request before the server has sent anything. If that end wants
/// TLS, nobody reads the request, but it looks like one whose answer was lost.
async fn connect_plain(address: &str) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    stream.write_all(PREFACE).await?;
    let mut first = [SETTINGS_FRAME_FIRST_BYTE];
    match stream.peek(&mut first).await {
        Ok(1) if first[0] == SETTINGS_FRAME_FIRST_BYTE => Ok(stream),
        Ok(_) | Err(_) => Err(io::Error::other("this node needs https: leave out http://")),
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Connection>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, node: Uri) -> Self::Future {
        let this = self.clone();
        Box::pin(async move {
            let address = node.authority().map_or("", |authority| authority.as_str());
            this.connect(address).await.map(TokioIo::new)
        })
    }
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A connection to a node.
pub(crate) struct Connection {
    stream: Box<dyn Stream>,
    /// The rest of the HTTP/2 preface, which the library will write although `connect_plain` has already sent
    /// it.
    preface_to_skip: &'static [u8],
    counters: Arc<ConnectionCounters>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.counters.closed.fetch_add(1, Ordering::SeqCst);
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, into);
        if into.filled().len() > before {
            self.counters.reads.fetch_add(1, Ordering::Relaxed);
        }
        read
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let skipped = self.preface_to_skip.len().min(bytes.len());
        if skipped > 0 {
            self.preface_to_skip = &self.preface_to_skip[skipped..];
            return Poll::Ready(Ok(skipped));
        }
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
