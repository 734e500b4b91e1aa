//! A port that is bound before the node reads its data, and takes connections only afterwards.
//!
//! A wrong address is thus reported at once, and a load balancer sends nothing to a node that is still building its
//! indexes.

use platform::fault::Fault;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpSocket, lookup_host};

/// The maximum number of connections that wait to be accepted.
const BACKLOG: u32 = 1024;

/// A bound port that still refuses connections.
pub(super) struct BoundPort {
    socket: TcpSocket,
    address: String,
    audience: &'static str,
}

impl BoundPort {
    /// Binds the first address of `host:port` that can be bound. Also returns the local address.
    pub(super) async fn bind(
        address: &str,
        audience: &'static str,
    ) -> Result<(BoundPort, SocketAddr), Fault> {
        let mut last_error = io::Error::new(io::ErrorKind::InvalidInput, "could not resolve to any address");
        for candidate in lookup_host(address).await.map_err(|e| listen_fault(address, audience, e))? {
            match bind_socket(candidate) {
                Ok((socket, local)) => {
                    return Ok((BoundPort { socket, address: address.into(), audience }, local));
                }
                Err(error) => last_error = error,
            }
        }
        Err(listen_fault(address, audience, last_error))
    }

    /// Begins to take connections.
    pub(super) fn listen(self) -> Result<TcpListener, Fault> {
        self.socket.listen(BACKLOG).map_err(|e| listen_fault(&self.address, self.audience, e))
    }
}

fn bind_socket(address: SocketAddr) -> io::Result<(TcpSocket, SocketAddr)> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // The connections of the last run may still linger.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let local = socket.local_addr()?;
    Ok((socket, local))
}

fn listen_fault(address: &str, audience: &'static str, source: io::Error) -> Fault {
    Fault::Listen { whom: audience, address: address.into(), source: Arc::new(source) }
}
