//! The node's three ports. They accept connections from the beginning of startup, and stay open when the
//! running node takes over from the starting node.

use super::Settings;
use crate::health::audit_log::AuditLog;
use crate::listener::{self, Connection, ConnectionLimits, TlsIdentity};
use crate::service::serve;
use crate::service::shared::Addresses;
use crate::service::starting::StartingNode;
use client::trust::{Audience, Keyring};
use futures::StreamExt;
use futures::stream::BoxStream;
use host::fault::Fault;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpSocket, lookup_host};

/// The maximum number of connections that wait to be accepted.
const BACKLOG: u32 = 1024;

/// The ports before any connection is accepted.
pub(super) struct Ports {
    peers: TcpListener,
    clients: TcpListener,
    browsers: TcpListener,
    pub addresses: Addresses,
}

/// The connections that arrive at the ports.
pub(super) struct Connections {
    pub peers: BoxStream<'static, Connection>,
    pub clients: BoxStream<'static, Connection>,
    pub browsers: BoxStream<'static, Connection>,
}

impl Ports {
    /// Listens at the addresses in the settings.
    pub async fn open(settings: &Settings) -> Result<Ports, Fault> {
        let (peers, peer) = listen(&settings.listen_peer, "peers").await?;
        let (clients, api) = listen(&settings.listen_api, "clients").await?;
        let (browsers, console) = listen(&settings.console.listen, "browsers").await?;
        Ok(Ports { peers, clients, browsers, addresses: Addresses { peer, api, console } })
    }

    /// Accepts connections with certificates that `keyring` allows. Pass the keyring that also gets the
    /// revocation lists from other nodes, not the keyring in `settings`.
    pub fn accept(
        self,
        settings: &Settings,
        keyring: Option<&Keyring>,
        audit_log: &Arc<AuditLog>,
    ) -> Connections {
        let tls = |audience| match audience {
            Audience::Browsers if settings.console.drill.is_some() => None,
            audience => Some(TlsIdentity::new(settings.node, keyring?.clone(), audience)),
        };
        let accept = |listener, audience_name, max_connections, audience| {
            listener::connections(listener, audience_name, max_connections, tls(audience), audit_log.clone())
                .boxed()
        };
        let limits = ConnectionLimits::of_this_process();
        Connections {
            peers: accept(self.peers, "peers", limits.peers, Audience::Nodes),
            clients: accept(self.clients, "clients", limits.clients, Audience::Clients),
            browsers: accept(self.browsers, "browsers", limits.browsers, Audience::Browsers),
        }
    }
}

impl Connections {
    /// Serves a starting node until `started`. Its connections then end after their open calls, and later
    /// ones are left for the running node.
    pub async fn serve_while_starting(
        mut self,
        node: Arc<StartingNode>,
        audit_log: Arc<AuditLog>,
        started: impl Future,
    ) -> Connections {
        let peers = listener::serve(
            node.limited_peer_routes(),
            &mut self.peers,
            serve::PEER_WINDOW_BYTES,
            None,
            pending(),
        );
        let clients = listener::serve(
            node.client_routes(audit_log),
            &mut self.clients,
            serve::CLIENT_WINDOW_BYTES,
            None,
            pending(),
        );
        let browsers = listener::serve(
            node.console_routes(),
            &mut self.browsers,
            crate::console::WINDOW_BYTES,
            None,
            pending(),
        );
        tokio::select! {
            biased;
            _ = started => {}
            _ = futures::future::join3(peers, clients, browsers) => {}
        }
        self
    }
}

/// Listens at the first address of `host:port` that can be bound. Also returns the local address.
async fn listen(address: &str, audience: &'static str) -> Result<(TcpListener, SocketAddr), Fault> {
    let fault = |source| Fault::Listen { whom: audience, address: address.into(), source: Arc::new(source) };
    let mut last_error = io::Error::new(io::ErrorKind::InvalidInput, "could not resolve to any address");
    for candidate in lookup_host(address).await.map_err(fault)? {
        match listen_at(candidate) {
            Ok(listening) => return Ok(listening),
            Err(error) => last_error = error,
        }
    }
    Err(fault(last_error))
}

fn listen_at(address: SocketAddr) -> io::Result<(TcpListener, SocketAddr)> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // Connections from before a restart may still be in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let local = socket.local_addr()?;
    Ok((socket.listen(BACKLOG)?, local))
}
