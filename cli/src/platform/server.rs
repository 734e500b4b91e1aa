//! The port at which a platform reaches the line, with TLS as at a node.

use super::line::Line;
use super::test_ledger::LINE_CERTS;
use crate::cli_error::{CliError, Exit};
use axum::body::Body;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use operator::show;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tls::{ClientAuthority, Identity, ServerCertificate};
use tokio::net::{TcpListener, TcpStream};

pub async fn listen(address: SocketAddr) -> Result<TcpListener, CliError> {
    let next = tr!("--listen with an address of this machine that your platform reaches, and a free port");
    if address.ip().is_unspecified() {
        return Err(CliError::usage(tr!("a certificate cannot name {}", address.ip())).next(next));
    }
    TcpListener::bind(address).await.map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address)).because(error).next(next)
    })
}

/// Serves for as long as the check runs.
pub fn spawn(listener: TcpListener, scratch: &Path, line: Arc<Line>) -> Result<(), CliError> {
    let file = |name| scratch.join(LINE_CERTS).join(name);
    let unreadable = |cause| CliError::new(Exit::InputOutput, format!("{cause}"));
    let authority = ClientAuthority::read(&file("ca.crt"), None).map_err(unreadable)?;
    let identity = Identity { cert_file: &file("node.crt"), key_file: &file("node.key") };
    let certificate = ServerCertificate::read(identity, &[&authority]).map_err(unreadable)?.with_http2();
    tokio::spawn(async move {
        loop {
            if let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, certificate.clone(), authority.clone(), line.clone()));
            }
        }
    });
    Ok(())
}

async fn serve(
    stream: TcpStream,
    certificate: ServerCertificate,
    authority: ClientAuthority,
    line: Arc<Line>,
) {
    stream.set_nodelay(true).ok();
    let Ok(stream) = certificate.accept(stream).await else { return };
    if authority.check(stream.get_ref().1.peer_certificates().unwrap_or_default()).is_err() {
        return show::warning(tr!("a connection was closed, because it lacks the check's certificate"));
    }
    let service = service_fn(|request| line.clone().carry(request.map(Body::new)));
    let server = auto::Builder::new(TokioExecutor::new());
    // Some clients wait for the server's settings before they send anything.
    let server = if stream.get_ref().1.alpn_protocol() == Some(b"h2") { server.http2_only() } else { server };
    tokio::select! {
        _ = server.serve_connection(TokioIo::new(stream), service) => {}
        () = line.restored.notified() => {}
    }
}
