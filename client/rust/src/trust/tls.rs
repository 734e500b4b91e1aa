//! TLS with certificates at both ends.

use super::authorities::{CertificateRefused, issuer_of};
use super::crypto::provider;
use super::{CertificateKeyPair, Checked, Holder, Keyring, Keys, Name, Purpose};
use hyper_util::rt::TokioIo;
use proto::template::causes;
use proto::{Text, text};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::NoServerSessionStorage;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::version::{TLS12, TLS13};
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error,
    OtherError, ServerConfig, SignatureScheme, SupportedProtocolVersion,
};
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::AsyncBufReadExt;
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tonic::codegen::Service;
use tonic::codegen::http::Uri;
use webpki::KeyUsage;

/// The timeout for making a connection.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// HTTP/2, the only protocol of gRPC.
const ALPN_HTTP2: &[u8] = b"h2";

/// The programs for which a port of a node is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Other nodes.
    Nodes,
    /// Programs of hospitals, agencies and apps. Some of them know only TLS 1.2 and HTTP/1.1.
    Clients,
    /// Browsers, which may come without a certificate.
    Browsers,
}

#[derive(Debug)]
struct PeerVerifier {
    keys: Arc<Keys>,
    /// The ledger of this end's certificate.
    ledger: String,
    /// The node that must answer, if only one may.
    node: Option<u64>,
    /// True if the other end needs no certificate.
    optional: bool,
    /// The authorities whose certificates a browser offers to its user. Empty for all.
    root_hints: Vec<DistinguishedName>,
}

impl PeerVerifier {
    fn check(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Result<Holder, CertificateRefused> {
        let chain: Vec<CertificateDer<'_>> = std::iter::once(leaf).chain(others).cloned().collect();
        self.keys.authorities().check(&self.ledger, &chain, now, usage)
    }

    fn check_node(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), CertificateRefused> {
        let holder = self.check(leaf, others, now, KeyUsage::server_auth())?;
        match (&holder.names[..], self.node) {
            ([Name::Node(_)], None) => Ok(()),
            ([Name::Node(node)], Some(expected)) if *node == expected => Ok(()),
            (names, Some(expected)) => {
                Err(CertificateRefused::new(text!("{} answers there, not node/{wanted}", names[0], expected)))
            }
            (names, None) => {
                Err(CertificateRefused::new(text!("{} answers there, which is not a node", names[0])))
            }
        }
    }
}

/// The methods for signatures, which both traits share.
macro_rules! signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            leaf: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let algorithms = &provider().signature_verification_algorithms;
            verify_tls12_signature(message, leaf, signature, algorithms)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            leaf: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let algorithms = &provider().signature_verification_algorithms;
            verify_tls13_signature(message, leaf, signature, algorithms)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            provider().signature_verification_algorithms.supported_schemes()
        }
    };
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check_node(leaf, chain, now).map_err(CertificateRefused::into_local_error)?;
        Ok(ServerCertVerified::assertion())
    }

    signatures!();
}

impl ClientCertVerifier for PeerVerifier {
    fn client_auth_mandatory(&self) -> bool {
        !self.optional
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.root_hints
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.optional {
            // An official's browser may send an unrelated certificate. It is then treated as a client without
            // a certificate.
            return Ok(ClientCertVerified::assertion());
        }
        let checked = self.check(leaf, chain, now, KeyUsage::client_auth());
        checked.map(|_| ClientCertVerified::assertion()).map_err(CertificateRefused::into_alert)
    }

    signatures!();
}

/// The TLS settings of a node's ports.
///
/// # Errors
/// The key does not belong to the certificate.
pub fn server_config(
    keys: &Arc<Keys>,
    pair: &CertificateKeyPair,
    audience: Audience,
) -> Result<ServerConfig, Error> {
    let optional = audience == Audience::Browsers;
    let root_hints = if optional { keys.authorities().subjects() } else { Vec::new() };
    let verifier =
        PeerVerifier { keys: keys.clone(), ledger: pair.ledger.clone(), node: None, optional, root_hints };
    let versions: &[&SupportedProtocolVersion] = match audience {
        Audience::Clients => &[&TLS13, &TLS12],
        Audience::Nodes | Audience::Browsers => &[&TLS13],
    };
    let config = ServerConfig::builder_with_provider(provider().clone()).with_protocol_versions(versions)?;
    let config = config.with_client_cert_verifier(Arc::new(verifier));
    let mut config = config.with_single_cert(pair.chain.clone(), pair.key.clone_key())?;
    config.alpn_protocols = vec![ALPN_HTTP2.to_vec()];
    if audience != Audience::Nodes {
        config.alpn_protocols.push(b"http/1.1".to_vec());
    }
    // A resumed session would not be checked against newer revocation lists.
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(NoServerSessionStorage {});
    Ok(config)
}

fn client_config(
    keys: &Arc<Keys>,
    pair: &CertificateKeyPair,
    node: Option<u64>,
) -> Result<ClientConfig, Error> {
    let ledger = pair.ledger.clone();
    let verifier = PeerVerifier { keys: keys.clone(), ledger, node, optional: false, root_hints: Vec::new() };
    let config = ClientConfig::builder_with_provider(provider().clone());
    let config = config.with_protocol_versions(&[&TLS13])?.dangerous();
    let config = config.with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = config.with_client_auth_cert(pair.chain.clone(), pair.key.clone_key())?;
    config.alpn_protocols = vec![ALPN_HTTP2.to_vec()];
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Connects to a node over TLS, each time with the current certificate.
#[derive(Clone, Debug)]
pub struct NodeConnector {
    keyring: Keyring,
    /// The file of the certificate.
    file: String,
    /// `HOST:PORT`.
    address: String,
    node: Option<u64>,
}

/// Removes the wrapping of the TLS library from the reason why this end refuses the other end's certificate.
fn unwrap_tls_error(error: io::Error) -> io::Error {
    let reason = match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
        Some(Error::InvalidCertificate(CertificateError::Other(OtherError(reason)))) => Text::of(&**reason),
        _ => return error,
    };
    let text = text!("the certificate at the other end is refused: {why}", reason);
    io::Error::new(io::ErrorKind::PermissionDenied, NodeRefused(text))
}

/// A secure connection to a node.
pub type TlsConnection = Checked<TlsStream<TcpStream>>;

impl NodeConnector {
    /// Creates a connector for an address, with the certificate for a purpose. `node` is the node that must
    /// answer, if only one may.
    pub fn new(keyring: &Keyring, purpose: &Purpose, address: &str, node: Option<u64>) -> NodeConnector {
        let file = keyring.keys().pair(purpose).file.clone();
        NodeConnector { keyring: keyring.clone(), file, address: address.to_owned(), node }
    }

    /// Connects to the node.
    ///
    /// # Errors
    /// The node does not answer in time, or one end refuses the other's certificate.
    pub async fn connect(&self) -> io::Result<TlsConnection> {
        let connection = async {
            let stream = TcpStream::connect(&self.address).await?;
            stream.set_nodelay(true)?;
            self.handshake(stream).await
        };
        let timed_out = |_| Err(io::Error::new(io::ErrorKind::TimedOut, "no connection in time"));
        tokio::time::timeout(CONNECT_TIMEOUT, connection).await.unwrap_or_else(timed_out)
    }

    /// Makes a connection secure. Returns once the node has also accepted this end's certificate.
    ///
    /// # Errors
    /// One end refuses the other's certificate.
    pub async fn handshake(&self, stream: TcpStream) -> io::Result<TlsConnection> {
        let keys = self.keyring.reloaded_keys().await;
        let pair = keys
            .pair_in_file(&self.file)
            .ok_or_else(|| io::Error::other(format!("{}.crt is gone", self.file)))?;
        let config = client_config(&keys, pair, self.node).map_err(io::Error::other)?;
        // Nodes are identified by their names, not by their addresses.
        let unspecified = ServerName::IpAddress(std::net::Ipv4Addr::UNSPECIFIED.into());
        let mut stream = tokio_rustls::TlsConnector::from(Arc::new(config))
            .connect(unspecified, stream)
            .await
            .map_err(unwrap_tls_error)?;

        // A node speaks first, with its HTTP/2 settings. If it refuses the certificate, an alert
        // comes instead.
        let first_read = stream.fill_buf().await.map(drop);
        let (_, session) = stream.get_ref();
        let theirs = session.peer_certificates().map(<[_]>::to_vec);
        if let Err(refused) = first_read {
            let ours = issuer_of(&pair.chain[0]);
            let theirs = theirs.as_deref().and_then(<[_]>::first).map(issuer_of);
            let issuers = match theirs {
                Some(theirs) if theirs != ours => {
                    text!(", which was issued by {ours}; its own was issued by {theirs}", ours, theirs)
                }
                _ => Text::default(),
            };
            let text = match refused.kind() {
                io::ErrorKind::UnexpectedEof => text!(
                    "the node closed the connection: it has too many, or the port is wrong; nodes have a port for {}.crt, and another one for nodes",
                    pair.file
                ),
                _ => text!(
                    "the node refuses {}.crt{issuers}: {refused}",
                    pair.file,
                    issuers,
                    Text::of(&refused)
                ),
            };
            let is_revoked =
                tls_error(&refused) == Some(&Error::AlertReceived(AlertDescription::CertificateRevoked));
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, RefusedByNode { text, is_revoked }));
        }
        let checked =
            Checked::new(stream, &self.keyring, &pair.ledger, theirs.as_deref(), KeyUsage::server_auth());
        checked.map(|(stream, _)| stream).map_err(io::Error::other)
    }
}

/// A node has ended a connection after the handshake.
#[derive(Debug, thiserror::Error)]
#[error("{text}")]
struct RefusedByNode {
    #[source]
    text: Text,
    is_revoked: bool,
}

/// This end has refused the certificate of a node.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct NodeRefused(#[source] Text);

fn tls_error(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// True if a [handshake](NodeConnector::handshake) has failed because the other end does not speak TLS.
pub fn is_not_tls(error: &io::Error) -> bool {
    matches!(tls_error(error), Some(Error::InvalidMessage(_)))
}

/// True if a [handshake](NodeConnector::handshake) has failed because the client's certificate is revoked.
pub fn is_own_certificate_revoked(error: &io::Error) -> bool {
    error
        .get_ref()
        .and_then(|error| error.downcast_ref::<RefusedByNode>())
        .is_some_and(|refused| refused.is_revoked)
}

/// True if a connection, or a call over it, has failed because this end refuses the node's certificate.
pub fn is_node_certificate_refused(error: &(dyn std::error::Error + 'static)) -> bool {
    causes(error).any(|cause| cause.is::<NodeRefused>())
}

impl Service<Uri> for NodeConnector {
    type Response = TokioIo<TlsConnection>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _uri: Uri) -> Self::Future {
        let this = self.clone();
        Box::pin(async move { this.connect().await.map(TokioIo::new) })
    }
}
