//! Request signatures. Each province uses one of several signature schemes, called families.
//!
//! A family is a type that implements [`Family`]. To add one, write its module and list it in [`FAMILIES`].

mod csb;
mod tif;
mod x_ca;

pub use csb::Csb;
pub use tif::Tif;
pub use x_ca::XCa;

use axum::http::HeaderMap;
use identity::hmac_sm3;
use ring::digest;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// All families.
pub const FAMILIES: [&dyn Family; 3] = [&Tif, &Csb, &XCa];
/// The largest accepted difference between the time of a signature and the gateway's clock.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(30 * 60);

/// Headers of a request.
pub type Headers = Vec<(&'static str, String)>;

/// The key of an institution.
#[derive(Clone, PartialEq, Eq)]
pub struct Key {
    /// The name of the key, which requests mention.
    pub id: String,
    /// The secret.
    pub secret: String,
}

/// A way to sign requests.
pub trait Family: Send + Sync {
    /// The name in the settings.
    fn name(&self) -> &'static str;

    /// The name of the key that has signed a request. None if the request has no signature of this family.
    fn key<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str>;

    /// True if the signature covers the body.
    fn signs_body(&self) -> bool {
        false
    }

    /// The time of the signature.
    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime>;

    /// The headers with which a hospital signs this body. Tests send such requests. `nonce` is different for
    /// each request.
    fn sign(&self, key: &Key, body: &[u8], now: SystemTime, nonce: &str) -> Headers;

    /// True if the secret has signed this body, at any time.
    fn is_signed(&self, secret: &str, headers: &HeaderMap, body: &[u8]) -> bool;

    /// True if the secret has signed this body in the last half hour.
    fn check(&self, secret: &str, headers: &HeaderMap, body: &[u8], now: SystemTime) -> bool {
        let is_recent = self.timestamp(headers).is_some_and(|at| {
            let age = now.duration_since(at).unwrap_or_else(|skew| skew.duration());
            age <= MAX_CLOCK_SKEW
        });
        is_recent && self.is_signed(secret, headers, body)
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

fn parse_seconds(text: &str) -> Option<SystemTime> {
    UNIX_EPOCH.checked_add(Duration::from_secs(text.parse().ok()?))
}

/// Compares two signatures. The time that it takes says nothing about the place where they differ.
fn constant_time_eq(ours: &[u8], theirs: &[u8]) -> bool {
    let hash = |bytes| digest::digest(&digest::SHA256, bytes);
    hash(ours).as_ref() == hash(theirs).as_ref()
}

#[cfg(test)]
mod tests;
