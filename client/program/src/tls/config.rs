//! Loads a TLS client's trusted authorities and its own certificate.

use crate::tls::provider;
use crate::tls::verifier::Verifier;
use encoding_rs::Encoding;
use proto::{Text, text};
use rustls::ClientConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use std::sync::Arc;

/// The certificate that a client or a server shows, and its key. Both files are PEM.
#[derive(Clone, Copy, Debug)]
pub struct Identity<'a> {
    /// The own certificate first, then those of intermediate authorities.
    pub cert_file: &'a Path,
    pub key_file: &'a Path,
}

/// TLS 1.2 and 1.3 towards a server. `ca_file` has the authorities that may have signed the server's
/// certificate, or that certificate itself.
pub fn client_config(ca_file: &Path, identity: Option<Identity<'_>>) -> Result<ClientConfig, Text> {
    let verifier = Verifier::new(certificates(ca_file)?).ok_or_else(|| no_certificate_message(ca_file))?;
    let builder = ClientConfig::builder_with_provider(provider());
    let builder = builder.with_safe_default_protocol_versions().expect("ring supports TLS 1.2 and 1.3");
    let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
    let Some(Identity { cert_file, key_file }) = identity else { return Ok(builder.with_no_client_auth()) };
    let chain = certificates(cert_file)?;
    builder.with_client_auth_cert(chain, private_key(key_file)?).map_err(|error| match error {
        rustls::Error::InvalidCertificate(_) => {
            text!("{} must begin with a certificate of X.509 version 3", cert_file.display())
        }
        _ => text!(
            "{key} is not the RSA, ECDSA or Ed25519 key of {certificate}",
            key_file.display(),
            cert_file.display()
        ),
    })
}

/// Reads a file without the byte order mark with which Windows saves texts.
pub(crate) fn read(file: &Path) -> Result<Vec<u8>, Text> {
    let bytes =
        std::fs::read(file).map_err(|error| text!("cannot read {file}: {error}", file.display(), error))?;
    Ok(match Encoding::for_bom(&bytes) {
        Some((encoding, _)) => encoding.decode(&bytes).0.into_owned().into_bytes(),
        None => bytes,
    })
}

/// The certificates in a file. There is at least one.
pub(crate) fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, Text> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(file)?).collect();
    all.ok().filter(|all| !all.is_empty()).ok_or_else(|| no_certificate_message(file))
}

pub(crate) fn private_key(file: &Path) -> Result<PrivateKeyDer<'static>, Text> {
    PrivateKeyDer::from_pem_slice(&read(file)?)
        .map_err(|_| text!("{} has no key in PEM without a password", file.display()))
}

pub(crate) fn no_certificate_message(file: &Path) -> Text {
    text!("{} has no certificate in PEM", file.display())
}
