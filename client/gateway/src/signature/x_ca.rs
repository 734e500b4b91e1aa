//! x-ca: HMAC-SM3 over the time and the body.

use super::{Family, Headers, Key, constant_time_eq, hmac_sm3, parse_seconds, text};
use crate::clock;
use axum::http::HeaderMap;
use std::time::SystemTime;

const KEY_HEADER: &str = "x-ca-key";
/// The time, a colon, and the signature.
const SIGNATURE_HEADER: &str = "x-ca-signature";

/// The family x-ca.
#[derive(Clone, Copy, Debug)]
pub struct XCa;

fn signature(secret: &str, time: &str, body: &[u8]) -> String {
    format!(
        "{time}:{}",
        hex::encode(hmac_sm3(secret.as_bytes(), &[time.as_bytes(), b"\n", body])).to_ascii_uppercase()
    )
}

impl Family for XCa {
    fn name(&self) -> &'static str {
        "x-ca"
    }

    fn key<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        text(headers, KEY_HEADER)
    }

    fn signs_body(&self) -> bool {
        true
    }

    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime> {
        parse_seconds(text(headers, SIGNATURE_HEADER)?.split_once(':')?.0)
    }

    fn sign(&self, key: &Key, body: &[u8], now: SystemTime, _nonce: &str) -> Headers {
        let time = clock::seconds(now).to_string();
        vec![(KEY_HEADER, key.id.clone()), (SIGNATURE_HEADER, signature(&key.secret, &time, body))]
    }

    fn is_signed(&self, secret: &str, headers: &HeaderMap, body: &[u8]) -> bool {
        let theirs = text(headers, SIGNATURE_HEADER).unwrap_or_default();
        let (time, _) = theirs.split_once(':').unwrap_or_default();
        constant_time_eq(signature(secret, time, body).as_bytes(), theirs.to_ascii_uppercase().as_bytes())
    }
}
