//! Serves the files in `client/web/` to browsers, for a node's console and for the desk.

mod files;
mod gzip;

pub use files::serve_file;
pub use gzip::compress_status;

use axum::http::HeaderValue;
use axum::response::Response;

/// Headers added to every response that does not set them itself. The page may only load from and connect to
/// its own origin, so injected code cannot send data elsewhere.
const SECURITY_HEADERS: [(&str, &str); 3] = [
    ("content-security-policy", "default-src 'self'; frame-ancestors 'none'"),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
];

/// Adds the headers that confine a page in the browser.
pub async fn with_security_headers(mut response: Response) -> Response {
    for (name, value) in SECURITY_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}
