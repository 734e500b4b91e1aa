//! An accepted connection, with the identity of its other end.

use super::{ConnectionInfo, Permit};
use client::trust::Checked;
use std::io;
use std::pin::Pin;

use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::Sleep;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

/// The timeout for the first bytes of a new connection.
pub(super) const FIRST_BYTES_TIMEOUT: Duration = Duration::from_secs(5);
/// The length of the preface of every HTTP/2 connection (RFC 9113, 3.4).
const PREFACE_BYTES: usize = 24;

/// A TLS connection. The certificate at its other end is checked again while it is open. Only browsers may
/// come without one.
pub(super) type SecureStream = Either<TlsStream<TcpStream>, Checked<TlsStream<TcpStream>>>;

/// Closes a connection that does not send its first bytes in time.
pub(super) struct FirstBytesTimer {
    received: usize,
    timer: Pin<Box<Sleep>>,
}

impl FirstBytesTimer {
    pub(super) fn start(timeout: Duration) -> FirstBytesTimer {
        FirstBytesTimer { received: 0, timer: Box::pin(tokio::time::sleep(timeout)) }
    }
}

/// An accepted connection.
pub(crate) struct Connection {
    pub(super) stream: Either<TcpStream, Box<SecureStream>>,
    /// True if both ends have agreed on HTTP/2 during the TLS handshake.
    pub(super) is_http2: bool,
    pub(super) info: ConnectionInfo,
    /// None once the first bytes have arrived.
    pub(super) opening: Option<FirstBytesTimer>,
    pub(super) permit: Permit,
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, into);
        if let Some(FirstBytesTimer { received, timer }) = &mut self.opening {
            *received += into.filled().len() - before;
            if *received >= PREFACE_BYTES {
                self.opening = None;
            } else if read.is_pending() {
                ready!(timer.as_mut().poll(cx));
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
        }
        read
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, from)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, from)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
