//! TLS towards hospitals and towards the platform.

use crate::settings::{invalid, read_file};
use axum::http::Uri;
use futures::future::BoxFuture;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::TokioIo;
use language::tr;
use parking_lot::RwLock;
use program::CliError;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tonic::codegen::Service;

/// The timeout of a connection attempt to the platform.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The cryptography of `ring`, with all its curves, because the other ends are not ours.
#[expect(deprecated, reason = "it has no key exchange that withstands quantum computers")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A connection with or without TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Connection for Box<dyn Stream> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

/// The certificate that the gateway shows to hospitals.
#[derive(Clone)]
pub struct Certificate {
    pub acceptor: TlsAcceptor,
    /// The end of its validity, in seconds since 1970.
    pub expires: i64,
}

impl Certificate {
    /// Reads a chain of certificates, the gateway's own first, and its key.
    pub fn read(chain_file: &Path, key_file: &Path) -> Result<Certificate, CliError> {
        let chain = certificates(chain_file)?;
        let (_, own) =
            x509_parser::parse_x509_certificate(&chain[0]).map_err(|_| no_certificate(chain_file))?;
        let expires = own.validity().not_after.timestamp();
        let key = PrivateKeyDer::from_pem_slice(read_file(key_file)?.as_bytes())
            .map_err(|_| invalid(tr!("{} has no key in PEM without a password", key_file.display())))?;
        let config = ServerConfig::builder_with_provider(provider());
        let config = config.with_safe_default_protocol_versions().expect("ring supports TLS 1.2 and 1.3");
        let config = config.with_no_client_auth().with_single_cert(chain.clone(), key).map_err(|_| {
            invalid(tr!("{} is not the RSA, ECDSA or Ed25519 key of tls_cert_file", key_file.display()))
        })?;
        Ok(Certificate { acceptor: Arc::new(config).into(), expires })
    }
}

/// Reads the authorities that may have signed the platform's certificate.
pub fn authorities(file: &Path) -> Result<TlsConnector, CliError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(file)?);
    if roots.is_empty() {
        return Err(no_certificate(file));
    }
    let config = ClientConfig::builder_with_provider(provider());
    let config = config.with_safe_default_protocol_versions().expect("ring supports TLS 1.2 and 1.3");
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()).into())
}

/// The certificates in a file. There is at least one.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, CliError> {
    let text = read_file(file)?;
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    all.ok().filter(|all| !all.is_empty()).ok_or_else(|| no_certificate(file))
}

fn no_certificate(file: &Path) -> CliError {
    invalid(tr!("{} has no certificate in PEM", file.display()))
}

/// Connects to the platform: with TLS if it has authorities.
#[derive(Clone)]
pub struct Connector(Arc<RwLock<Option<TlsConnector>>>);

impl Connector {
    pub fn new(authorities: Option<TlsConnector>) -> Connector {
        Connector(Arc::new(RwLock::new(authorities)))
    }

    /// Replaces the authorities for later connections.
    pub fn trust(&self, authorities: TlsConnector) {
        *self.0.write() = Some(authorities);
    }
}

async fn connect(address: Uri, tls: Option<TlsConnector>) -> io::Result<Box<dyn Stream>> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    // This divides the time among the addresses of a name.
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
        let connected = tokio::time::timeout(CONNECT_TIMEOUT, connect(address, self.0.read().clone()));
        Box::pin(async move { connected.await?.map(TokioIo::new) })
    }
}
