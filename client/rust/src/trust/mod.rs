//! Certificates, which identify both ends of every connection.
//!
//! A certificate names its holder by a URI such as `spiffe://LEDGER/province/32` ([`Name`]). LEDGER
//! keeps separate ledgers apart: a certificate for another ledger is refused, even if the same
//! authority has issued it.
//!
//! A program keeps its certificates and the authorities that it trusts in a folder ([`Keyring`]).
//! Both ends of a connection check each other's certificate by the same rules ([`Authorities`]). A
//! connection ends when the certificate at its other end expires or is revoked ([`Checked`]).

mod authorities;
mod checked;
mod crypto;
mod job;
mod keyring;
mod lists;
mod name;
mod problem;
mod segment;
mod sm2;
mod tls;

pub use authorities::{Authorities, CertificateRefused, Holder, ledger_of};
pub use checked::Checked;
pub use crypto::random_secret;
pub use job::{Job, Office, is_login};
pub use keyring::{CertificateKeyPair, Keyring, Keys, Purpose};
pub use lists::{ListSignature, is_revocation_list};
pub use name::Name;
pub use problem::{FolderProblem, ProblemKind};
pub(crate) use tls::CONNECT_TIMEOUT;
pub use tls::{
    Audience, NodeConnector, TlsConnection, is_node_certificate_refused, is_not_tls,
    is_own_certificate_revoked, server_config,
};
pub use webpki::KeyUsage;
