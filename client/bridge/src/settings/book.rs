//! The table `[book]` of the settings, for a book by HTTP.

use super::TIMEOUT_RANGE;
use hyper::Uri;
use program::settings::value;
use program::tr;
use serde::Deserialize;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECTIONS_RANGE: RangeInclusive<usize> = 8..=1_000;
const CHECKS_RANGE: RangeInclusive<usize> = 1..=10_000;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BookSettings {
    /// The address before `/freeze` and the other paths.
    pub url: String,
    /// The authorities that may have signed the book's certificate, as PEM.
    pub ca_file: Option<PathBuf>,
    /// The certificate that the bridge shows to the book, and its key.
    pub cert_file: Option<PathBuf>,
    pub key_file: Option<PathBuf>,
    /// True for a book without TLS.
    pub plain: bool,
    /// The folder of the embedded store.
    pub store: PathBuf,
    /// The timeout of a call.
    #[serde(deserialize_with = "value::deserialize_duration")]
    pub timeout: Option<Duration>,
    /// The limit of calls at the same time.
    pub connections: usize,
    /// The number of accounts that are read again in a second, in case the book has lost something.
    pub checks_per_second: usize,
    /// True to decline all applications.
    pub leaving: bool,
}

impl Default for BookSettings {
    fn default() -> BookSettings {
        BookSettings {
            url: String::new(),
            ca_file: None,
            cert_file: None,
            key_file: None,
            plain: false,
            store: "/var/lib/gongji-bridge".into(),
            timeout: None,
            connections: 128,
            checks_per_second: 20,
            leaving: false,
        }
    }
}

impl BookSettings {
    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(DEFAULT_TIMEOUT)
    }

    /// The first setting that is wrong.
    pub(super) fn problem(&self) -> Option<String> {
        let scheme = if self.plain { "http" } else { "https" };
        let is_address = self.url.parse::<Uri>().is_ok_and(|url| {
            url.scheme_str() == Some(scheme) && url.host().is_some_and(|host| !host.is_empty())
        });
        let files = [&self.ca_file, &self.cert_file, &self.key_file];
        Some(if !is_address || self.url.contains(['?', '#', '@']) {
            tr!(
                "book.url must be an address such as https://book.example.org/gongji; http:// needs book.plain = true"
            )
        } else if self.plain && files.iter().any(|file| file.is_some()) {
            tr!("book.plain excludes book.ca_file, book.cert_file and book.key_file")
        } else if !self.plain && files.iter().any(|file| file.is_none()) {
            tr!("mutual TLS needs book.ca_file, book.cert_file and book.key_file")
        } else if !TIMEOUT_RANGE.contains(&self.timeout()) {
            tr!("book.timeout must be from 1 to 3600 seconds")
        } else if !CONNECTIONS_RANGE.contains(&self.connections) {
            tr!("book.connections must be from 8 to 1000")
        } else if !CHECKS_RANGE.contains(&self.checks_per_second) {
            tr!("book.checks_per_second must be from 1 to 10000")
        } else {
            return None;
        })
    }
}
