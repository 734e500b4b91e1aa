//! Explains why a TLS handshake has failed, and how to fix it.

use proto::template::causes;
use proto::{Text, text};
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, InvalidMessage, OtherError};
use std::error::Error;
use x509_parser::time::ASN1Time;

/// The words of tokio-rustls for a connection that ends during the handshake. The error has no type of its
/// own.
const HANDSHAKE_EOF: &str = "tls handshake eof";
/// The command that makes a certificate which is accepted once it is in the CA file.
const NEW_CERTIFICATE_COMMAND: &str = "openssl req -x509 -newkey rsa:2048 -nodes -days 825 -subj /CN=HOST \
     -addext subjectAltName=DNS:HOST -keyout server.key -out server.crt";

/// Finds a failure of TLS among an error and its causes, and says what is wrong and what to do.
pub fn explain(error: &(dyn Error + 'static)) -> Option<Text> {
    causes(error).find_map(|cause| match cause.downcast_ref() {
        Some(error) => handshake_failure(error),
        None => (cause.to_string() == HANDSHAKE_EOF).then(|| {
            text!("the server has hung up during the handshake: check that it is running, and speaks TLS 1.2 or 1.3 at this port")
        }),
    })
}

fn handshake_failure(error: &rustls::Error) -> Option<Text> {
    use AlertDescription as Alert;
    use rustls::Error::{AlertReceived, InvalidCertificate, PeerIncompatible};
    Some(match error {
        InvalidCertificate(error) => refused_certificate(error),
        AlertReceived(Alert::CertificateRequired | Alert::NoCertificate) => {
            text!(
                "the server demands a client certificate, and got none that it accepts: name a certificate from an authority that the server trusts, and its key"
            )
        }
        AlertReceived(
            Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateRevoked
            | Alert::CertificateExpired
            | Alert::CertificateUnknown
            | Alert::UnknownCA
            | Alert::DecryptError
            | Alert::AccessDenied,
        ) => text!(
            "the server refuses our client certificate: check that the certificate is still valid, and that the server trusts its authority"
        ),
        // With TLS 1.2, servers also answer so if a client certificate is missing.
        AlertReceived(Alert::HandshakeFailure) => {
            text!(
                "the server has ended the handshake: either it demands a client certificate, or it must be set to offer TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM"
            )
        }
        AlertReceived(Alert::ProtocolVersion | Alert::InsufficientSecurity) | PeerIncompatible(_) => {
            text!(
                "the server has no protocol in common with us: set it to offer TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM"
            )
        }
        rustls::Error::InvalidMessage(
            InvalidMessage::InvalidContentType | InvalidMessage::UnknownProtocolVersion,
        ) => no_tls_message(),
        _ => return None,
    })
}

/// The message for a server that answers without TLS.
pub fn no_tls_message() -> Text {
    text!("the server speaks no TLS at this port: check the port, or switch TLS on at the server")
}

fn date(time: UnixTime) -> String {
    let time = i64::try_from(time.as_secs()).ok().and_then(|seconds| ASN1Time::from_timestamp(seconds).ok());
    time.map(|time| time.to_datetime().date().to_string()).unwrap_or_default()
}

fn refused_certificate(error: &CertificateError) -> Text {
    let cause = match error {
        CertificateError::Other(OtherError(cause)) => cause.downcast_ref::<webpki::Error>(),
        _ => None,
    };
    match (error, cause) {
        (CertificateError::UnknownIssuer, _) | (_, Some(webpki::Error::CaUsedAsEndEntity)) => {
            text!(
                "the server's certificate is not from a trusted authority: add its authority's certificate to the CA file, or the server's certificate itself if it is self-signed or an authority's"
            )
        }
        (CertificateError::BadSignature, _) => {
            text!(
                "a signature of the server is wrong: check that the CA file has the server's present authority or certificate, not an earlier one of the same name, and that RSA keys have at least 2048 bits"
            )
        }
        (CertificateError::NotValidForNameContext { expected, presented }, _) => text!(
            "the server's certificate is for [{names}], not for {host}: connect by one of its names, or add the server's certificate itself to the CA file",
            presented.join(", ").escape_debug(),
            expected.to_str()
        ),
        (CertificateError::ExpiredContext { not_after, .. }, _) => {
            text!(
                "the server's certificate expired on {}: renew it, or correct this machine's clock",
                date(*not_after)
            )
        }
        (CertificateError::NotValidYetContext { not_before, .. }, _) => {
            text!(
                "the server's certificate is not valid before {}: check the clocks of this machine and of the authority",
                date(*not_before)
            )
        }
        (_, Some(webpki::Error::UnsupportedCertVersion)) => {
            text!(
                "the server's certificate has X.509 version 1, and no authority in the CA file has signed it directly with SHA-256 or better: add the server's certificate itself to the CA file"
            )
        }
        (CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. }, _) => {
            text!(
                "the server's certificate is not meant for servers: issue it with extendedKeyUsage=serverAuth, or add it to the CA file"
            )
        }
        _ => text!(
            "the server's certificate has a form or an algorithm that cannot be checked, such as SHA-1 or SM2: make a new one, and add it to the CA file: {command}",
            NEW_CERTIFICATE_COMMAND
        ),
    }
}
