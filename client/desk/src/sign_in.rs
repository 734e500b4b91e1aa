//! Finds the member of staff behind a request: by a personal certificate, or by the header of the sign-on
//! proxy.
//!
//! The handshake only proves that the client has the key of its certificate. The certificate itself is
//! checked with each request. So a page can say why it is refused, and a certificate that expires or is
//! revoked stops working on an open connection.

use crate::error::Error;
use crate::settings::{AuthorityFiles, ProxySettings, Settings, invalid};
use crate::staff::Clerk;
use crate::store::Revocations;
use axum::http::{HeaderMap, StatusCode};
use program::CliError;
use program::i18n::translate;
use program::tls::{ClientAuthority, Identity, ServerCertificate};
use program::tr;
use rustls::pki_types::CertificateDer;
use std::collections::BTreeMap;

/// The settings that a reload replaces, with the contents of their files.
#[derive(Clone)]
pub struct Credentials {
    /// The certificate that the desk shows.
    pub certificate: ServerCertificate,
    /// The authority of personal certificates.
    pub personal: Option<ClientAuthority>,
    proxy: Option<Proxy>,
    /// The members of staff by their logins.
    pub staff: BTreeMap<String, Clerk>,
    pub revoked: Revocations,
}

#[derive(Clone)]
struct Proxy {
    authority: ClientAuthority,
    settings: ProxySettings,
}

/// The reason why nobody is signed in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SignInFailure {
    NoCertificate,
    /// The certificate is not accepted, for this cause.
    Certificate(String),
    /// The proxy has named nobody, or several persons.
    NoUser,
    /// The settings have nobody with this login or common name.
    UnknownLogin(String),
}

impl Credentials {
    pub fn read(settings: &Settings) -> Result<Credentials, CliError> {
        let read = |files: &AuthorityFiles| {
            ClientAuthority::read(&files.ca_file, files.crl_file.as_deref())
                .map_err(|why| invalid(translate(&why)))
        };
        let personal = settings.certificates.as_ref().map(read).transpose()?;
        let proxy = match &settings.proxy {
            Some(proxy) => Some(Proxy { authority: read(&proxy.authority)?, settings: proxy.clone() }),
            None => None,
        };
        let identity = Identity { cert_file: &settings.tls_cert_file, key_file: &settings.tls_key_file };
        let authorities: Vec<_> = personal.iter().chain(proxy.iter().map(|proxy| &proxy.authority)).collect();
        let certificate =
            ServerCertificate::read(identity, &authorities).map_err(|why| invalid(translate(&why)))?;
        let revoked =
            Revocations::of(authorities.iter().flat_map(|authority| authority.lists.clone()).collect());
        Ok(Credentials { certificate, personal, proxy, revoked, staff: settings.staff.clone() })
    }

    /// The person who has sent a request, on a connection whose client has shown this chain of certificates.
    pub fn sign_in(
        &self,
        chain: &[CertificateDer<'_>],
        headers: &HeaderMap,
    ) -> Result<&Clerk, SignInFailure> {
        let certificate = chain.first().ok_or(SignInFailure::NoCertificate)?;
        let refused = |cause: &str| SignInFailure::Certificate(cause.to_owned());
        let common_name = common_name(certificate).ok_or_else(|| refused("it has no common name"))?;
        if program::tls::revocation_key(certificate).is_some_and(|key| self.revoked.contains(&key)) {
            return Err(refused("invalid peer certificate: Revoked"));
        }

        if let Some(proxy) = self.proxy.as_ref().filter(|proxy| proxy.settings.common_name == common_name) {
            proxy.authority.check(chain).map_err(|error| refused(&error.to_string()))?;
            let login = proxy.user(headers).ok_or(SignInFailure::NoUser)?;
            let clerk = self.staff.get(login).or_else(|| self.holder_of(login));
            return clerk.ok_or_else(|| SignInFailure::UnknownLogin(login.to_owned()));
        }

        let personal =
            self.personal.as_ref().ok_or_else(|| refused("it lacks the common name of the proxy"))?;
        personal.check(chain).map_err(|error| refused(&error.to_string()))?;
        self.holder_of(&common_name).ok_or(SignInFailure::UnknownLogin(common_name))
    }

    fn holder_of(&self, common_name: &str) -> Option<&Clerk> {
        self.staff.values().find(|clerk| clerk.common_name == common_name)
    }
}

impl Proxy {
    /// The login in the proxy's header. None if the header is repeated, because one copy may come from the
    /// browser.
    fn user<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        let value = exactly_one(headers.get_all(&self.settings.user_header).iter())?;
        std::str::from_utf8(value.as_bytes()).ok().filter(|login| !login.is_empty())
    }
}

/// The last common name. Those before it are folders of a directory, such as `CN=Users`.
fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let name = parsed.subject().iter_common_name().last()?;
    if name.attr_value().tag() == x509_parser::asn1_rs::Tag::BmpString {
        let units = name.attr_value().data.as_chunks().0.iter().map(|unit| u16::from_be_bytes(*unit));
        return char::decode_utf16(units).collect::<Result<_, _>>().ok();
    }
    name.as_str().ok().map(str::to_owned)
}

fn exactly_one<T>(mut values: impl Iterator<Item = T>) -> Option<T> {
    values.next().filter(|_| values.next().is_none())
}

impl SignInFailure {
    /// The names of all failures.
    pub const NAMES: [&str; 4] = ["no_certificate", "certificate", "no_user", "unknown_login"];

    /// The name in the log and in the metrics.
    pub fn name(&self) -> &'static str {
        match self {
            SignInFailure::NoCertificate => "no_certificate",
            SignInFailure::Certificate(_) => "certificate",
            SignInFailure::NoUser => "no_user",
            SignInFailure::UnknownLogin(_) => "unknown_login",
        }
    }

    /// What the operator needs to know. A common name may have a person's name or number, so only logins are
    /// named.
    pub fn detail(&self) -> Option<&str> {
        match self {
            SignInFailure::Certificate(cause) => Some(cause),
            SignInFailure::UnknownLogin(login) if client::trust::is_login(login) => Some(login),
            _ => None,
        }
    }
}

impl From<SignInFailure> for Error {
    fn from(failure: SignInFailure) -> Error {
        match failure {
            SignInFailure::NoCertificate | SignInFailure::NoUser => {
                Error::new(StatusCode::UNAUTHORIZED, "NOT_SIGNED_IN", || {
                    tr!("you are not signed in. Use your personal certificate, or your agency's sign-on")
                })
            }
            SignInFailure::Certificate(_) => {
                Error::new(StatusCode::UNAUTHORIZED, "CERTIFICATE_REFUSED", || {
                    tr!("the certificate has expired, is revoked, or is not from your agency's authority")
                })
            }
            SignInFailure::UnknownLogin(_) => Error::forbidden("UNKNOWN_LOGIN", || {
                tr!("your login has no role at this desk. Ask the operators of the system for one")
            }),
        }
    }
}
