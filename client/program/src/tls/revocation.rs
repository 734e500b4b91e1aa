//! The revocation lists of the authorities that issue client certificates.

use crate::tls::config::read;
use client::trust::ListSignature;
use proto::{Text, text};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use std::path::Path;
use x509_parser::prelude::{ReasonCode, parse_x509_certificate, parse_x509_crl};

/// A list that its authority has signed.
#[derive(Clone, Debug)]
pub struct RevocationList {
    /// The issuer's name, with which the [`revocation_key`] of each of its certificates begins.
    pub issuer: Vec<u8>,
    /// The time of issue, in seconds since 1970.
    pub issued: i64,
    /// The keys of the certificates that are revoked for good.
    pub revoked: Vec<Vec<u8>>,
    /// The keys of those that are suspended (`certificateHold`).
    pub held: Vec<Vec<u8>>,
}

/// The issuer and the serial number of a certificate, by which a list revokes it.
pub fn revocation_key(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    let (_, parsed) = parse_x509_certificate(certificate).ok()?;
    Some([parsed.issuer().as_raw(), parsed.raw_serial()].concat())
}

impl RevocationList {
    /// Reads the lists in a file, which the authorities from `ca_file` must have signed. There is at least
    /// one list, so that an empty file cannot switch the check off.
    pub(crate) fn read_all(
        file: &Path,
        authorities: &[CertificateDer<'_>],
        ca_file: &Path,
    ) -> Result<Vec<RevocationList>, Text> {
        let bytes = read(file)?;
        let in_pem: Result<Vec<_>, _> = CertificateRevocationListDer::pem_slice_iter(&bytes).collect();
        let lists = in_pem.ok().filter(|lists| !lists.is_empty()).unwrap_or_else(|| vec![bytes.into()]);
        let no_list = || {
            text!(
                "{} has no revocation list of X.509 version 2 with an accepted signature: SHA-256 is accepted, and SHA-1 is not",
                file.display()
            )
        };
        let verify = |der: CertificateRevocationListDer<'static>| match ListSignature::of(&der, authorities) {
            Ok(ListSignature::By(_)) => RevocationList::parse(&der).ok_or_else(no_list),
            Ok(ListSignature::Wrong) => Err(text!(
                "a list in {file} has a wrong signature: copy it again from its authority in {ca_file}",
                file.display(),
                ca_file.display()
            )),
            Ok(ListSignature::UnknownIssuer) => Err(text!(
                "a list in {file} cannot be verified: append the certificate of its issuer to {ca_file}",
                file.display(),
                ca_file.display()
            )),
            Err(_) => Err(no_list()),
        };
        lists.into_iter().map(verify).collect()
    }

    fn parse(der: &CertificateRevocationListDer<'static>) -> Option<RevocationList> {
        let (_, list) = parse_x509_crl(der).ok()?;
        let issuer = list.issuer().as_raw();
        let mut revoked = Vec::new();
        let mut held = Vec::new();
        for entry in list.iter_revoked_certificates() {
            let is_hold = matches!(entry.reason_code(), Some((_, ReasonCode::CertificateHold)));
            let keys = if is_hold { &mut held } else { &mut revoked };
            keys.push([issuer, entry.raw_serial()].concat());
        }
        let issued = list.last_update().timestamp();
        Some(RevocationList { issuer: issuer.to_vec(), issued, revoked, held })
    }
}
