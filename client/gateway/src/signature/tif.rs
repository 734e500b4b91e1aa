//! TIF: a hash over the time, a token and a nonce. It does not cover the body, so it needs a private network
//! or TLS in front of the gateway.

use super::{Family, Headers, Key, constant_time_eq, parse_seconds, text};
use crate::clock;
use axum::http::HeaderMap;
use ring::digest;
use std::time::SystemTime;

const KEY_HEADER: &str = "x-tif-paasid";
const TIMESTAMP_HEADER: &str = "x-tif-timestamp";
const NONCE_HEADER: &str = "x-tif-nonce";
const SIGNATURE_HEADER: &str = "x-tif-signature";

/// The family TIF.
#[derive(Clone, Copy, Debug)]
pub struct Tif;

fn signature(time: &str, token: &str, nonce: &str) -> String {
    let text = [time, token, nonce, time].concat();
    hex::encode(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

impl Family for Tif {
    fn name(&self) -> &'static str {
        "tif"
    }

    fn key<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        text(headers, KEY_HEADER)
    }

    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime> {
        parse_seconds(text(headers, TIMESTAMP_HEADER)?)
    }

    fn sign(&self, key: &Key, _body: &[u8], now: SystemTime, nonce: &str) -> Headers {
        let time = clock::seconds(now).to_string();
        let signature = signature(&time, &key.secret, nonce);
        vec![
            (KEY_HEADER, key.id.clone()),
            (TIMESTAMP_HEADER, time),
            (NONCE_HEADER, nonce.to_owned()),
            (SIGNATURE_HEADER, signature),
        ]
    }

    fn is_signed(&self, secret: &str, headers: &HeaderMap, _body: &[u8]) -> bool {
        let value = |name| text(headers, name).unwrap_or_default();
        // Some programs write capital letters.
        let theirs = value(SIGNATURE_HEADER).to_ascii_lowercase();
        constant_time_eq(
            signature(value(TIMESTAMP_HEADER), secret, value(NONCE_HEADER)).as_bytes(),
            theirs.as_bytes(),
        )
    }
}
