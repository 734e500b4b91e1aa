//! TLS towards hospitals and towards the platform.

use crate::settings::{invalid, read_file};
use language::tr;
use program::CliError;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use std::sync::Arc;
use tls::provider;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use x509_parser::public_key::PublicKey;

/// The certificate that the gateway shows to hospitals.
#[derive(Clone)]
pub struct Certificate {
    pub acceptor: TlsAcceptor,
    /// The end of its validity, in seconds since 1970.
    pub expires: i64,
    /// True for an RSA key. With it, Windows up to Server 2012 R2 offers none of the cipher suites that rustls has.
    pub is_rsa: bool,
}

impl Certificate {
    /// Reads a chain of certificates, the gateway's own first, and its key.
    pub fn read(chain_file: &Path, key_file: &Path) -> Result<Certificate, CliError> {
        let chain = certificates(chain_file)?;
        let (_, own) =
            x509_parser::parse_x509_certificate(&chain[0]).map_err(|_| no_certificate(chain_file))?;
        let expires = own.validity().not_after.timestamp();
        let is_rsa = matches!(own.public_key().parsed(), Ok(PublicKey::RSA(_)));
        let key = PrivateKeyDer::from_pem_slice(read_file(key_file)?.as_bytes())
            .map_err(|_| invalid(tr!("{} has no key in PEM without a password", key_file.display())))?;
        let config = ServerConfig::builder_with_provider(provider());
        let config = config.with_safe_default_protocol_versions().expect("ring supports TLS 1.2 and 1.3");
        let config = config.with_no_client_auth().with_single_cert(chain.clone(), key).map_err(|_| {
            invalid(tr!("{} is not the RSA, ECDSA or Ed25519 key of tls_cert_file", key_file.display()))
        })?;
        Ok(Certificate { acceptor: Arc::new(config).into(), expires, is_rsa })
    }
}

/// Reads the authorities that may have signed the platform's certificate, or that certificate itself.
pub fn authorities(file: &Path) -> Result<TlsConnector, CliError> {
    let config = tls::client_config(file, None).map_err(|why| invalid(why.to_string()))?;
    Ok(Arc::new(config).into())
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
