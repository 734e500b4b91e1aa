//! TLS with programs that are not ours: a province's platform, its book and its database, hospitals, and browsers. The links
//! between clients and nodes have their own, in `client::trust`.

mod config;
mod connector;
mod explain;
mod server;
#[cfg(test)]
mod tests;
mod verifier;

pub use config::{Identity, client_config};
pub use connector::{Connector, Stream};
pub use explain::{explain, no_tls};
pub use server::{ClientAuthority, ServerCertificate};

use rustls::crypto::CryptoProvider;
use std::sync::Arc;

/// The cryptography of `ring`, with all its curves, because the other ends are not ours.
#[expect(deprecated, reason = "it has no key exchange that withstands quantum computers")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
