//! A port that is bound before the node reads its data, and takes connections only afterwards.
//!
//! So a wrong address is reported at once, and a balancer does not take a node that builds its indexes for one that serves.

use platform::fault::Fault;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpSocket, lookup_host};

/// The most connections that wait to be accepted.
const BACKLOG: u32 = 1024;

/// A bound port that still refuses connections.
pub(super) struct Port {
    socket: TcpSocket,
    address: String,
    whom: &'static str,
}

impl Port {
    /// Binds the first address of `host:port` that can be bound, and returns it, too.
    pub(super) async fn bind(address: &str, whom: &'static str) -> Result<(Port, SocketAddr), Fault> {
        let mut last = io::Error::new(io::ErrorKind::InvalidInput, "could not resolve to any address");
        for at in lookup_host(address).await.map_err(|e| failed(address, whom, e))? {
            match bound(at) {
                Ok((socket, local)) => return Ok((Port { socket, address: address.into(), whom }, local)),
                Err(error) => last = error,
            }
        }
        Err(failed(address, whom, last))
    }

    /// Begins to take connections.
    pub(super) fn listen(self) -> Result<TcpListener, Fault> {
        self.socket.listen(BACKLOG).map_err(|e| failed(&self.address, self.whom, e))
    }
}

fn bound(at: SocketAddr) -> io::Result<(TcpSocket, SocketAddr)> {
    let socket = if at.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // The connections of the last run may still linger.
    socket.set_reuseaddr(true)?;
    socket.bind(at)?;
    socket.local_addr().map(|local| (socket, local))
}

fn failed(address: &str, whom: &'static str, source: io::Error) -> Fault {
    Fault::Listen { whom, address: address.into(), source: Arc::new(source) }
}
