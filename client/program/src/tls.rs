//! TLS with third-party programs: a province's platform, its book and its database, hospitals, and browsers.
//! TLS between clients and nodes is in `client::trust`.

mod config;
mod connector;
mod explain;
mod revocation;
mod server;
#[cfg(test)]
mod tests;
mod verifier;

pub use config::{Identity, client_config};
pub use connector::{Connector, Stream};
pub use explain::{explain, no_tls_message};
pub use revocation::{RevocationList, revocation_key};
pub use server::{ClientAuthority, ServerCertificate};

use rustls::crypto::CryptoProvider;
use std::sync::Arc;

/// The `ring` crypto provider with all its curves, because third-party peers may need any of them.
///
/// P-384 comes last. Its handshakes are so slow that a burst of new connections delays requests, which then
/// open further connections.
#[expect(deprecated, reason = "it has no key exchange that withstands quantum computers")]
pub fn provider() -> Arc<CryptoProvider> {
    use rustls::crypto::ring::{default_provider, kx_group};
    let kx_groups = vec![kx_group::X25519, kx_group::SECP256R1, kx_group::SECP384R1];
    Arc::new(CryptoProvider { kx_groups, ..default_provider() })
}

/// The provider without P-384, for servers, which ignore the order of their own curves.
pub fn provider_without_p384() -> Arc<CryptoProvider> {
    let mut provider = provider();
    Arc::make_mut(&mut provider).kx_groups.retain(|group| group.name() != rustls::NamedGroup::secp384r1);
    provider
}
