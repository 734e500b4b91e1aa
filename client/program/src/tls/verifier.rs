//! Verifies a server's certificate.
//!
//! The PostgreSQL and MySQL manuals produce certificates that the Web PKI rules reject. So a server is also
//! accepted in the following cases. In each, it must prove that it has the key, and its certificate must be
//! valid today.
//!
//! * Its certificate is itself among the trusted ones. Its names then do not matter.
//! * Its certificate has version 1, and a trusted certificate has signed it directly.
//! * Its certificate has no alternative names, and its common name is the host, or the one that MySQL
//!   generates.

use crate::tls::provider;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use webpki::RawPublicKeyEntity;
use x509_parser::prelude::{ASN1Time, GeneralName, X509Certificate, X509Name, X509Version};

#[derive(Debug)]
pub struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Result<X509Certificate<'a>, CertificateError> {
    match x509_parser::parse_x509_certificate(certificate) {
        Ok(([], parsed)) => Ok(parsed),
        _ => Err(CertificateError::BadEncoding),
    }
}

fn check_validity(certificate: &X509Certificate<'_>, time: UnixTime) -> Result<(), CertificateError> {
    let unix = |time: ASN1Time| {
        UnixTime::since_unix_epoch(Duration::from_secs(time.timestamp().try_into().unwrap_or_default()))
    };
    let not_before = unix(certificate.validity().not_before);
    let not_after = unix(certificate.validity().not_after);
    if time < not_before {
        Err(CertificateError::NotValidYetContext { time, not_before })
    } else if time > not_after {
        Err(CertificateError::ExpiredContext { time, not_after })
    } else {
        Ok(())
    }
}

/// True if an authority has name constraints, or cannot be parsed. Only the Web PKI checks enforce such
/// constraints.
fn has_name_constraints(authority: &CertificateDer<'_>) -> bool {
    !parse(authority).is_ok_and(|authority| matches!(authority.name_constraints(), Ok(None)))
}

/// True if a key has signed a message with one of these algorithms.
fn has_signed(
    owner: &X509Certificate<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    RawPublicKeyEntity::try_from(&SubjectPublicKeyInfoDer::from(owner.public_key().raw)).is_ok_and(|key| {
        algorithms.iter().any(|algorithm| key.verify_signature(*algorithm, message, signature).is_ok())
    })
}

fn common_name<'a>(name: &'a X509Name<'_>) -> Option<&'a str> {
    name.iter_common_name().last()?.as_str().ok()
}

/// True for the certificate that a MySQL server makes at its first start. Its authority is made with it, and
/// serves no other server. The certificate for clients from the same authority has another name.
fn is_generated_by_mysql(certificate: &X509Certificate<'_>) -> bool {
    let is_named = |name, end| {
        common_name(name).is_some_and(|name| name.starts_with("MySQL_Server_") && name.ends_with(end))
    };
    is_named(certificate.subject(), "_Auto_Generated_Server_Certificate")
        && is_named(certificate.issuer(), "_Auto_Generated_CA_Certificate")
}

/// The names of a certificate, for a message.
fn names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(alternative)) = certificate.subject_alternative_name() else {
        return common_name(certificate.subject()).map(str::to_owned).into_iter().collect();
    };
    let names = alternative.value.general_names.iter().filter_map(|name| match *name {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            v4.or(<[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok().map(|address| address.to_string())
        }
        _ => None,
    });
    names.collect()
}

impl Verifier {
    /// Returns none if no certificate can be read.
    pub fn new(trusted: Vec<CertificateDer<'static>>) -> Option<Verifier> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.clone());
        let algorithms = provider().signature_verification_algorithms;
        (!roots.is_empty()).then_some(Verifier { trusted, roots, algorithms })
    }

    fn check_version_1(
        &self,
        certificate: &X509Certificate<'_>,
        now: UnixTime,
    ) -> Result<(), CertificateError> {
        let authorities = self.trusted.iter().filter(|authority| !has_name_constraints(authority));
        let is_signed = authorities.filter_map(|authority| parse(authority).ok()).any(|authority| {
            let signed = certificate.tbs_certificate.as_ref();
            authority.subject().as_raw() == certificate.issuer().as_raw()
                && has_signed(&authority, self.algorithms.all, signed, &certificate.signature_value.data)
        });
        if !is_signed || !certificate.extensions().is_empty() {
            return Err(CertificateError::Other(OtherError(Arc::new(webpki::Error::UnsupportedCertVersion))));
        }
        check_validity(certificate, now)
    }

    /// True if there are no alternative names, and the common name fits.
    fn has_common_name(
        &self,
        certificate: &X509Certificate<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
    ) -> bool {
        let is_host = |name: &str| name.eq_ignore_ascii_case(&host.to_str());
        matches!(certificate.subject_alternative_name(), Ok(None))
            && (common_name(certificate.subject()).is_some_and(is_host) || is_generated_by_mysql(certificate))
            && !self.trusted.iter().any(has_name_constraints)
            && !intermediates.iter().any(has_name_constraints)
    }
}

/// The certificate, if it has version 1. rustls cannot read its key.
fn parse_if_version_1<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    parse(certificate).ok().filter(|certificate| certificate.version() == X509Version::V1)
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificate = parse(end_entity)?;
        if self.trusted.iter().any(|trusted| trusted[..] == end_entity[..]) {
            check_validity(&certificate, now)?;
            return Ok(ServerCertVerified::assertion());
        }
        if certificate.version() == X509Version::V1 {
            self.check_version_1(&certificate, now)?;
        } else {
            let parsed = ParsedCertificate::try_from(end_entity)?;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &self.roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
            if verify_server_name(&parsed, host).is_ok() {
                return Ok(ServerCertVerified::assertion());
            }
        }
        if self.has_common_name(&certificate, intermediates, host) {
            return Ok(ServerCertVerified::assertion());
        }
        Err(CertificateError::NotValidForNameContext {
            expected: host.to_owned(),
            presented: names(&certificate),
        }
        .into())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(owner) = parse_if_version_1(certificate) else {
            return crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms);
        };
        let is_signed = self.algorithms.mapping.iter().any(|(scheme, algorithms)| {
            *scheme == signed.scheme && has_signed(&owner, algorithms, message, signed.signature())
        });
        if is_signed {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(owner) = parse_if_version_1(certificate) else {
            return crypto::verify_tls13_signature(message, certificate, signed, &self.algorithms);
        };
        crypto::verify_tls13_signature_with_raw_key(
            message,
            &owner.public_key().raw.into(),
            signed,
            &self.algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
