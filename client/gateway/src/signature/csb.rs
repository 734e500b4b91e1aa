//! CSB: HMAC-SHA1 over the other headers, sorted. It does not cover the body, so it needs a private network
//! or TLS in front of the gateway.

use super::{Family, Headers, Key, constant_time_eq, parse_seconds, text};
use axum::http::HeaderMap;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use std::time::{SystemTime, UNIX_EPOCH};

const KEY: &str = "_api_access_key";
const NAME: &str = "_api_name";
const TIME: &str = "_api_timestamp";
const VERSION: &str = "_api_version";
const SIGNATURE: &str = "_api_signature";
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
    let text = format!("{KEY}={key}&{NAME}={name}&{TIME}={time}&{VERSION}={version}");
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.as_bytes());
    STANDARD.encode(hmac::sign(&key, text.as_bytes()))
}

impl Family for Csb {
    fn name(&self) -> &'static str {
        "csb"
    }

    fn key<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        text(headers, KEY)
    }

    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime> {
        let millis = text(headers, TIME)?;
        parse_seconds(millis.get(..millis.len().checked_sub(3)?)?)
    }

    fn sign(&self, key: &Key, _body: &[u8], now: SystemTime, _nonce: &str) -> Headers {
        let time = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().to_string();
        let signed =
            SignedHeaders { key: &key.id, name: TEST_API_NAME, time: &time, version: TEST_API_VERSION };
        let signature = signature(&key.secret, &signed);
        vec![
            (KEY, key.id.clone()),
            (NAME, TEST_API_NAME.to_owned()),
            (TIME, time),
            (VERSION, TEST_API_VERSION.to_owned()),
            (SIGNATURE, signature),
        ]
    }

    fn is_signed(&self, secret: &str, headers: &HeaderMap, _body: &[u8]) -> bool {
        let value = |name| text(headers, name).unwrap_or_default();
        let signed =
            SignedHeaders { key: value(KEY), name: value(NAME), time: value(TIME), version: value(VERSION) };
        let theirs = text(headers, SIGNATURE).unwrap_or_default();
        constant_time_eq(signature(secret, &signed).as_bytes(), theirs.as_bytes())
    }
}
