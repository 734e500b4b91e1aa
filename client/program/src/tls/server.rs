//! The server's end of TLS, towards hospitals and browsers, and the authorities of their client certificates.

use crate::tls::config::{Identity, certificates, no_certificate_message, private_key};
use crate::tls::revocation::{RevocationList, revocation_key};
use crate::tls::{provider, provider_without_p384};
use proto::{Text, text};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, ServerConfig,
    SignatureScheme,
};
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use x509_parser::parse_x509_certificate;
use x509_parser::public_key::PublicKey;

/// The certificate that a service shows.
#[derive(Clone)]
pub struct ServerCertificate {
    /// The default. It omits P-384, which rustls would choose whenever offered.
    usual: Arc<ServerConfig>,
    /// Has P-384, for clients without a faster curve.
    fallback: Arc<ServerConfig>,
    /// The end of its validity, in seconds since 1970.
    pub expires: i64,
    /// True for an RSA key. With it, Windows up to Server 2012 R2 offers none of the cipher suites that
    /// rustls has.
    pub is_rsa: bool,
}

impl ServerCertificate {
    /// Reads a chain of certificates, the service's own first, and its key.
    ///
    /// If there are authorities of clients, the handshake asks for a certificate of one of them. It takes any
    /// or none, and only proves that the client has the key. The service must [check](ClientAuthority::check)
    /// the certificate itself.
    pub fn read(identity: Identity<'_>, clients: &[&ClientAuthority]) -> Result<ServerCertificate, Text> {
        let Identity { cert_file, key_file } = identity;
        let chain = certificates(cert_file)?;
        let (_, own) = parse_x509_certificate(&chain[0]).map_err(|_| no_certificate_message(cert_file))?;
        let issuers = chain[1..].iter().filter_map(|issuer| parse_x509_certificate(issuer).ok());
        let ends = issuers.map(|(_, issuer)| issuer.validity().not_after.timestamp());
        let expires = ends.fold(own.validity().not_after.timestamp(), i64::min);
        let is_rsa = matches!(own.public_key().parsed(), Ok(PublicKey::RSA(_)));

        let subjects = clients.iter().flat_map(|authority| authority.verifier.root_hint_subjects());
        let verifier = Arc::new(KeyPossessionVerifier {
            subjects: subjects.cloned().collect(),
            algorithms: provider().signature_verification_algorithms,
        });
        let key = private_key(key_file)?;
        let config = |provider| {
            let config = ServerConfig::builder_with_provider(provider);
            let config = config.with_safe_default_protocol_versions().expect("ring supports TLS 1.2 and 1.3");
            let config = config.with_client_cert_verifier(verifier.clone());
            config.with_single_cert(chain.clone(), key.clone_key()).map(Arc::new).map_err(|_| {
                text!("{} is not the RSA, ECDSA or Ed25519 key of tls_cert_file", key_file.display())
            })
        };
        Ok(ServerCertificate {
            usual: config(provider_without_p384())?,
            fallback: config(provider())?,
            expires,
            is_rsa,
        })
    }

    /// Also offers HTTP/2, which gRPC needs.
    pub fn with_http2(mut self) -> ServerCertificate {
        for config in [&mut self.usual, &mut self.fallback] {
            Arc::make_mut(config).alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        }
        self
    }

    /// Makes the handshake of a new connection.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(&self, stream: S) -> io::Result<TlsStream<S>> {
        let start = LazyConfigAcceptor::new(Default::default(), stream).await?;
        let hello = start.client_hello();
        let offered = hello.named_groups().unwrap_or_default();
        let fits = self.usual.crypto_provider().kx_groups.iter().any(|group| offered.contains(&group.name()));
        start.into_stream(if fits { &self.usual } else { &self.fallback }.clone()).await
    }
}

/// The authorities that issue one kind of client certificates, with their revocation lists.
#[derive(Clone)]
pub struct ClientAuthority {
    certificates: Vec<CertificateDer<'static>>,
    verifier: Arc<dyn ClientCertVerifier>,
    /// The service must check these itself. The verifier would use the first list with the issuer's name,
    /// which may belong to another of its keys.
    pub lists: Vec<RevocationList>,
}

impl ClientAuthority {
    /// Reads the authorities (PEM), and the revocation lists (PEM or DER) that they have signed. If there are
    /// lists, a certificate is accepted only if its issuer has one.
    pub fn read(ca_file: &Path, crl_file: Option<&Path>) -> Result<ClientAuthority, Text> {
        let certificates = certificates(ca_file)?;
        let mut roots = RootCertStore::empty();
        for certificate in &certificates {
            roots.add(certificate.clone()).map_err(|_| no_certificate_message(ca_file))?;
        }
        let lists = crl_file.map(|file| RevocationList::read_all(file, &certificates, ca_file));
        let lists = lists.transpose()?.unwrap_or_default();

        let builder = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider());
        let verifier = builder.build().map_err(|_| no_certificate_message(ca_file))?;
        Ok(ClientAuthority { certificates, verifier, lists })
    }

    /// Checks that a client's chain, its own certificate first, is from these authorities and valid now.
    pub fn check(&self, chain: &[CertificateDer<'_>]) -> Result<(), Error> {
        let (own, intermediates) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
        self.verifier.verify_client_cert(own, intermediates, UnixTime::now())?;
        let key = revocation_key(own).unwrap_or_default();
        let is_review_file =
            self.lists.is_empty() || self.lists.iter().any(|list| key.starts_with(&list.issuer));
        if is_review_file { Ok(()) } else { Err(CertificateError::UnknownRevocationStatus.into()) }
    }

    /// True if one of these authorities is in `others`, or was issued by one of them.
    pub fn is_under(&self, others: &[CertificateDer<'_>]) -> bool {
        let is_signed_by = |own: &CertificateDer<'_>, other: &CertificateDer<'_>| {
            let (_, own) = parse_x509_certificate(own).ok()?;
            let (_, other) = parse_x509_certificate(other).ok()?;
            own.verify_signature(Some(other.public_key())).ok()
        };
        let is_under = |own| others.iter().any(|other| own == other || is_signed_by(own, other).is_some());
        self.certificates.iter().any(is_under)
    }
}

/// A verifier that only checks the client's handshake signature. The service checks the certificate later.
#[derive(Debug)]
struct KeyPossessionVerifier {
    /// The authorities by which a browser chooses its certificate.
    subjects: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientCertVerifier for KeyPossessionVerifier {
    fn offer_client_auth(&self) -> bool {
        !self.subjects.is_empty()
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
