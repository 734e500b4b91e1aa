//! TIF: a hash over the time, a token and a nonce. It does not cover the body, so it needs a private network
//! or TLS in front of the gateway.

use super::{Family, Headers, Key, constant_time_eq, parse_seconds, text};
use crate::clock;
use axum::http::HeaderMap;
use ring::digest;
use std::time::SystemTime;

const KEY: &str = "x-tif-paasid";
const TIME: &str = "x-tif-timestamp";
const NONCE: &str = "x-tif-nonce";
const SIGNATURE: &str = "x-tif-signature";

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
        text(headers, KEY)
    }

    fn timestamp(&self, headers: &HeaderMap) -> Option<SystemTime> {
        parse_seconds(text(headers, TIME)?)
    }

    fn sign(&self, key: &Key, _body: &[u8], now: SystemTime, nonce: &str) -> Headers {
        let time = clock::seconds(now).to_string();
        let signature = signature(&time, &key.secret, nonce);
        vec![(KEY, key.id.clone()), (TIME, time), (NONCE, nonce.to_owned()), (SIGNATURE, signature)]
    }

    fn is_signed(&self, secret: &str, headers: &HeaderMap, _body: &[u8]) -> bool {
        let value = |name| text(headers, name).unwrap_or_default();
        // Some programs write capital letters.
        let theirs = value(SIGNATURE).to_ascii_lowercase();
        constant_time_eq(signature(value(TIME), secret, value(NONCE)).as_bytes(), theirs.as_bytes())
    }
}
