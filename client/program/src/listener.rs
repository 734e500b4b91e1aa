//! Accepts the connections of a port. Each server decides which of them it admits, and with which
//! certificate.

use futures::Stream;
use std::io;
use std::net::IpAddr;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// The backoff after a connection could not be accepted.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// A new connection, before its TLS handshake.
pub struct Accepted {
    pub stream: TcpStream,
    pub address: IpAddr,
}

/// The connections of a port. The stream never ends: if the process has no free file descriptor, it waits for
/// one.
pub fn connections(listener: TcpListener) -> impl Stream<Item = Accepted> + Send + Unpin {
    Box::pin(futures::stream::unfold(listener, |listener| async {
        loop {
            match listener.accept().await {
                Ok((stream, peer)) => {
                    // If the connection is broken already, reading from it fails.
                    stream.set_nodelay(true).ok();
                    return Some((Accepted { stream, address: peer.ip() }, listener));
                }
                Err(error) => tracing::warn!(%error, "connections cannot be accepted"),
            }
            sleep(ACCEPT_BACKOFF).await;
        }
    }))
}

impl Accepted {
    /// Runs a TLS handshake. The first byte and the rest must each arrive within `limit`.
    ///
    /// Returns none if the client sends nothing. That is no failure, because load balancers and browsers do
    /// so.
    pub async fn handshake<S, F>(
        self,
        limit: Duration,
        tls: impl FnOnce(TcpStream) -> F,
    ) -> io::Result<Option<S>>
    where
        F: Future<Output = io::Result<S>>,
    {
        if !matches!(timeout(limit, self.stream.peek(&mut [0])).await, Ok(Ok(1..))) {
            return Ok(None);
        }
        timeout(limit, tls(self.stream)).await?.map(Some)
    }
}
