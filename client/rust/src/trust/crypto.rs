//! The cryptography of all connections.

use super::sm2::Sm2WithSm3;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group;
use rustls::pki_types::SignatureVerificationAlgorithm;
use std::sync::{Arc, LazyLock};

/// Returns a new secret that nobody can guess.
///
/// # Panics
/// The system has no random numbers.
pub fn random_secret() -> [u8; 32] {
    let mut secret = [0; 32];
    provider().secure_random.fill(&mut secret).expect("the operating system provides random numbers");
    secret
}

/// The algorithms of signatures that are accepted. The key of a certificate decides which one fits.
pub(super) fn signature_algorithms() -> &'static [&'static dyn SignatureVerificationAlgorithm] {
    static ALGORITHMS: LazyLock<Vec<&'static dyn SignatureVerificationAlgorithm>> = LazyLock::new(|| {
        let standard = provider().signature_verification_algorithms.all;
        standard.iter().copied().chain([&Sm2WithSm3 as _]).collect()
    });
    &ALGORITHMS
}

/// P-256 and X25519 only. `ring` prefers P-384, which takes it six times as long.
///
/// No key exchange here withstands quantum computers. The library that has one needs cmake, and
/// takes a minute longer to build.
#[expect(deprecated)]
pub(super) fn provider() -> &'static Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
        let kx_groups = vec![kx_group::X25519, kx_group::SECP256R1];
        Arc::new(CryptoProvider { kx_groups, ..rustls::crypto::ring::default_provider() })
    });
    &PROVIDER
}
