//! CSB: HMAC-SHA1 over the other headers, sorted. It does not cover the body, so it needs a private network
//! or TLS in front of the gateway.

use super::{Family, Headers, Key, constant_time_eq, parse_seconds, text};
use axum::http::HeaderMap;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use std::time::{SystemTime, UNIX_EPOCH};

const KEY_HEADER: &str = "_api_access_key";
const API_NAME_HEADER: &str = "_api_name";
const TIMESTAMP_HEADER: &str = "_api_timestamp";
const API_VERSION_HEADER: &str = "_api_version";
const SIGNATURE_HEADER: &str = "_api_signature";
/// The API in the requests that [`Family::sign`] signs.
const TEST_API_NAME: &str = "made-up-api";
const TEST_API_VERSION: &str = "1.0.0";

/// The family CSB.
#[derive(Clone, Copy, Debug)]
pub struct Csb;

struct SignedHeaders<'a> {
    key: &'a str,
    name: &'a str,
    time: &'a str,
    version: &'a str,
}

/// Signs the headers in the order of their names.
fn signature(secret: &str, headers: &SignedHeaders<'_>) -> String {
    let SignedHeaders { key, name, time, version } = headers;
    let text = format!(
        "{KEY_HEADER}={key}&{API_NAME_HEADER}={name}&{TIMESTAMP_HEADER}={time}&{API_VERSION_HEADER}={version}"
    );
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.as_bytes());
    STANDARD.encode(hmac::sign(&key, text.as_bytes()))
}

impl Family for Csb {
    fn name(&self) -> &'static str {
        "csb"
    }

    fn key<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        text(headers, KEY_HEADER)
    }

    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime> {
        let millis = text(headers, TIMESTAMP_HEADER)?;
        parse_seconds(millis.get(..millis.len().checked_sub(3)?)?)
    }

    fn sign(&self, key: &Key, _body: &[u8], now: SystemTime, _nonce: &str) -> Headers {
        let time = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().to_string();
        let signed =
            SignedHeaders { key: &key.id, name: TEST_API_NAME, time: &time, version: TEST_API_VERSION };
        let signature = signature(&key.secret, &signed);
        vec![
            (KEY_HEADER, key.id.clone()),
            (API_NAME_HEADER, TEST_API_NAME.to_owned()),
            (TIMESTAMP_HEADER, time),
            (API_VERSION_HEADER, TEST_API_VERSION.to_owned()),
            (SIGNATURE_HEADER, signature),
        ]
    }

    fn is_signed(&self, secret: &str, headers: &HeaderMap, _body: &[u8]) -> bool {
        let value = |name| text(headers, name).unwrap_or_default();
        let signed = SignedHeaders {
            key: value(KEY_HEADER),
            name: value(API_NAME_HEADER),
            time: value(TIMESTAMP_HEADER),
            version: value(API_VERSION_HEADER),
        };
        let theirs = text(headers, SIGNATURE_HEADER).unwrap_or_default();
        constant_time_eq(signature(secret, &signed).as_bytes(), theirs.as_bytes())
    }
}
