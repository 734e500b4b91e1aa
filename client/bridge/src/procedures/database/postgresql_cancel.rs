//! Cancels a statement in PostgreSQL, and leaves it to the server to close the connection of the cancel
//! request.
//!
//! The library hangs up as soon as it has sent the request. PgBouncer may then drop it, and its version 1.18
//! crashes.

use super::connection_error;
use crate::error::Result;
use futures::TryFutureExt;
use futures::future::{MapOk, join_all};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, lookup_host};
use tokio_postgres::tls::{ChannelBinding, MakeTlsConnect, TlsConnect, TlsStream};
use tokio_postgres::{CancelToken, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;

pub(super) struct PostgresqlCanceller {
    pub(super) token: Box<CancelToken>,
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) tls: Option<MakeRustlsConnect>,
}

impl PostgresqlCanceller {
    /// Sends the request to each address of the host, because the library does not say which one has the
    /// session. The others ignore it.
    pub(super) async fn cancel(&self) -> Result<()> {
        let addresses = lookup_host((self.host.as_str(), self.port)).await;
        let addresses = addresses.map_err(|error| connection_error(&error))?;
        let results = join_all(addresses.map(|address| self.send_to(address))).await;
        results.into_iter().reduce(Result::or).unwrap_or(Ok(()))
    }

    async fn send_to(&self, address: SocketAddr) -> Result<()> {
        let socket = TcpStream::connect(address).await.map_err(|error| connection_error(&error))?;
        let sent = match self.tls.clone() {
            Some(mut tls) => {
                let Ok(connector) = MakeTlsConnect::<TcpStream>::make_tls_connect(&mut tls, &self.host);
                self.token.cancel_query_raw(socket, PassiveClose(connector)).await
            }
            None => self.token.cancel_query_raw(PassiveClose(socket), NoTls).await,
        };
        sent.map_err(|error| connection_error(&error))
    }
}

/// A stream whose shutdown only waits until the other side has closed it, or a TLS connector that makes such
/// streams.
struct PassiveClose<T>(T);

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for PassiveClose<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    /// A cancel request has no answer, so the read ends with the connection. It does not matter whether that
    /// ends cleanly.
    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_read(context, &mut ReadBuf::new(&mut [0])).map(|_| Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for PassiveClose<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl<S: TlsStream + Unpin> TlsStream for PassiveClose<S> {
    fn channel_binding(&self) -> ChannelBinding {
        self.0.channel_binding()
    }
}

impl<T: TlsConnect<TcpStream>> TlsConnect<TcpStream> for PassiveClose<T> {
    type Stream = PassiveClose<T::Stream>;
    type Error = T::Error;
    type Future = MapOk<T::Future, fn(T::Stream) -> Self::Stream>;

    fn connect(self, socket: TcpStream) -> Self::Future {
        self.0.connect(socket).map_ok(PassiveClose)
    }
}
