//! The files of the console's page.

use crate::pages::gzip;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use std::borrow::Cow;
use std::path::{Component, Path, PathBuf};

/// The names and contents of all files in `client/web/`.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/console.rs"));

/// Returns the requested file, compressed if the browser accepts that. `index` is the file for the path `/`.
/// `folder` replaces the files in the program while somebody develops the page.
pub fn serve_file(folder: Option<&Path>, index: &str, request: &Request) -> Response {
    let name = match request.uri().path().trim_start_matches('/') {
        "" => index,
        name => name,
    };
    let Some(bytes) = read(folder, name) else { return StatusCode::NOT_FOUND.into_response() };
    let is_compressed = gzip::is_accepted(request);
    // The compressed and the plain form need different ETags.
    let etag =
        format!("\"{}{}\"", &blake3::hash(&bytes).to_hex()[..16], if is_compressed { "-gzip" } else { "" });
    // The browser caches the file, and revalidates it each time.
    let headers = [
        ("content-type", content_type(name)),
        ("cache-control", "no-cache"),
        ("vary", "accept-encoding"),
        ("etag", etag.as_str()),
    ];
    if request.headers().get("if-none-match").is_some_and(|known| known == etag.as_str()) {
        return (StatusCode::NOT_MODIFIED, headers).into_response();
    }
    if !is_compressed {
        return (headers, bytes).into_response();
    }
    (headers, [("content-encoding", "gzip")], gzip::compress(&bytes)).into_response()
}

fn read(folder: Option<&Path>, name: &str) -> Option<Cow<'static, [u8]>> {
    let Some(folder) = folder else {
        return FILES.iter().find(|(known, _)| *known == name).map(|(_, bytes)| Cow::Borrowed(*bytes));
    };
    let name = PathBuf::from(name);
    let is_inside = name.components().all(|part| matches!(part, Component::Normal(_)));
    if !is_inside {
        return None;
    }
    std::fs::read(folder.join(name)).ok().map(Cow::Owned)
}

fn content_type(name: &str) -> &'static str {
    match name.rsplit_once('.').map_or("", |(_, extension)| extension) {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::{Body, to_bytes};
    use flate2::read::GzDecoder;
    use std::io::Read;

    /// Asks for a file of the program, and returns its encoding and its bytes.
    async fn get(name: &str, accepted: &str) -> (Option<String>, Vec<u8>) {
        let request = Request::builder().uri(format!("/{name}")).header("accept-encoding", accepted);
        let response = serve_file(None, "index.html", &request.body(Body::empty()).expect("a request"));
        let encoding =
            response.headers().get("content-encoding").map(|name| name.to_str().expect("a word").into());
        let bytes = to_bytes(response.into_body(), usize::MAX).await;
        (encoding, bytes.expect("a file").into())
    }

    #[tokio::test]
    async fn browsers_get_compressed_files_if_they_accept_them() {
        for (name, bytes) in FILES {
            assert_eq!(get(name, "br").await, (None, bytes.to_vec()));
            let (encoding, compressed) = get(name, "gzip, deflate, br").await;
            assert_eq!(encoding.as_deref(), Some("gzip"));
            let mut decompressed = Vec::new();
            GzDecoder::new(&*compressed).read_to_end(&mut decompressed).expect("it was compressed");
            assert_eq!(decompressed, *bytes);
        }
    }
}
