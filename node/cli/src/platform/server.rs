//! The proxy's three ports, with the same TLS as a real node.

use super::faults::OUTAGE_DURATION;
use super::line::FaultProxy;
use super::notes::{NODE_COUNT, OWN_NODE_INDEX};
use super::test_ledger::PROXY_CERTS_DIR;
use crate::cli_error::{CliError, Exit};
use crate::show;
use axum::body::Body;
use futures::StreamExt;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use program::i18n::translate;
use program::listener::{self, Accepted};
use program::tls::{ClientAuthority, Identity, ServerCertificate};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinSet;

const BACKLOG: u32 = 128;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(60);

/// Listens at the given addresses. Each one that is missing gets the next port, or else any free one.
pub async fn listen(given: &[SocketAddr]) -> Result<Vec<(TcpListener, SocketAddr)>, CliError> {
    let next = || tr!("--listen with an address of this machine that your platform reaches, and a free port");
    if given.len() > NODE_COUNT {
        return Err(CliError::usage(tr!("--listen takes three addresses at most")));
    }
    let mut listeners: Vec<(TcpListener, SocketAddr)> = Vec::new();
    while listeners.len() < NODE_COUNT {
        let choices = match (given.get(listeners.len()), listeners.last()) {
            (None, Some((_, last))) => [last.port().wrapping_add(1), 0].map(|port| (last.ip(), port).into()),
            _ => [given[listeners.len()]; 2],
        };
        let address = choices[0];
        if address.ip().is_unspecified() {
            return Err(CliError::usage(tr!("a certificate cannot name {}", address.ip())).next(next()));
        }
        let listener = TcpListener::bind(&choices[..]).await.map_err(|error| {
            CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address))
                .because(error)
                .next(next())
        })?;
        let bound = listener.local_addr().unwrap_or(address);
        listeners.push((listener, bound));
    }
    Ok(listeners)
}

/// The address of one node.
#[derive(Clone)]
struct Port {
    node: usize,
    certificate: ServerCertificate,
    authority: ClientAuthority,
    line: Arc<FaultProxy>,
}

/// Serves for as long as the check runs.
pub fn spawn(listeners: Vec<TcpListener>, scratch: &Path, line: &Arc<FaultProxy>) -> Result<(), CliError> {
    let file = |name| scratch.join(PROXY_CERTS_DIR).join(name);
    let unreadable = |cause| CliError::new(Exit::InputOutput, translate(&cause));
    let authority = ClientAuthority::read(&file("ca.crt"), None).map_err(unreadable)?;
    let identity = Identity { cert_file: &file("node.crt"), key_file: &file("node.key") };
    let certificate = ServerCertificate::read(identity, &[&authority]).map_err(unreadable)?.with_http2();
    for (node, listener) in listeners.into_iter().enumerate() {
        let port =
            Port { node, certificate: certificate.clone(), authority: authority.clone(), line: line.clone() };
        tokio::spawn(async move {
            if let Err(error) = port.accept(listener).await {
                port.line.report(Err(CliError::new(Exit::InputOutput, error.to_string())));
            }
        });
    }
    Ok(())
}

impl Port {
    async fn accept(&self, mut listener: TcpListener) -> io::Result<()> {
        let address = listener.local_addr()?;
        let mut refuses = self.line.refuses.subscribe();
        loop {
            let mut served = JoinSet::new();
            let accepting = listener::connections(listener).for_each(|accepted| {
                while served.try_join_next().is_some() {}
                served.spawn(self.clone().serve(accepted));
                std::future::ready(())
            });
            tokio::select! {
                () = accepting => {}
                _ = refuses.wait_for(|refuses| *refuses), if self.node == OWN_NODE_INDEX => {}
            }
            served.shutdown().await;
            // A socket that does not listen refuses connections, and keeps the port.
            let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
            socket.set_reuseaddr(true)?;
            socket.bind(address)?;
            if tokio::time::timeout(OUTAGE_DURATION, refuses.wait_for(|refuses| !refuses)).await.is_err() {
                self.line.refuses.send_replace(false);
            }
            listener = socket.listen(BACKLOG)?;
        }
    }

    async fn serve(self, accepted: Accepted) {
        let Port { node, certificate, authority, line } = self;
        let handshake = accepted.handshake(HANDSHAKE_TIMEOUT, |stream| certificate.accept(stream));
        let Ok(Some(stream)) = handshake.await else { return };
        if authority.check(stream.get_ref().1.peer_certificates().unwrap_or_default()).is_err() {
            return show::warning(tr!("a connection was closed, because it lacks the check's certificate"));
        }
        let service = service_fn(|request| line.clone().handle_request(node, request.map(Body::new)));
        let server = auto::Builder::new(TokioExecutor::new());
        // Some clients wait for the server's settings before they send anything.
        let server =
            if stream.get_ref().1.alpn_protocol() == Some(b"h2") { server.http2_only() } else { server };
        tokio::select! {
            _ = server.serve_connection(TokioIo::new(stream), service) => {}
            () = line.restored.notified() => {}
        }
    }
}
