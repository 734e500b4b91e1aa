//! The checks for every request: it must come from the desk's own page and a member of staff, and its body
//! must arrive in time.

use crate::desk::{Desk, STATUS_CLASSES};
use crate::error::{Error, Forbidden, Result};
use axum::Extension;
use axum::body::to_bytes;
use axum::extract::{FromRequest, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use program::tr;
use rustls::pki_types::CertificateDer;
use serde::de::DeserializeOwned;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// The limit of a body. The largest item needs half of it.
const MAX_BODY_BYTES: usize = 3 << 20;
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// The header of every POST. A form cannot send it, and a browser lets no script of another site send it.
const OWN_PAGE_HEADER: &str = "gongji-desk";

/// The other end of a connection.
#[derive(Clone)]
pub struct Peer {
    pub address: IpAddr,
    /// The certificates that it has shown, its own first. Nobody has checked them.
    pub chain: Arc<[CertificateDer<'static>]>,
}

/// Refuses what another site has made a browser send, and counts all answers.
pub async fn admit(State(desk): State<Arc<Desk>>, request: Request, next: Next) -> Response {
    let response = if is_forged(&request) {
        Error::forbidden("CROSS_SITE", || tr!("the request does not come from a page of this desk"))
            .into_response()
    } else {
        next.run(request).await
    };
    let class = usize::from(response.status().as_u16() / 100).saturating_sub(2);
    desk.requests.get_or_create(&[("status", STATUS_CLASSES[class.min(STATUS_CLASSES.len() - 1)])]).inc();
    response
}

/// True for a request that the desk's page would not send. Another site may only link to that page.
fn is_forged(request: &Request) -> bool {
    let value =
        |name: &str| request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_from_elsewhere = matches!(value("sec-fetch-site"), "cross-site" | "same-site");
    if [Method::GET, Method::HEAD].contains(request.method()) {
        let is_link_to_page = value("sec-fetch-mode") == "navigate" && request.uri().path() == "/";
        return is_from_elsewhere && !is_link_to_page;
    }
    let media_type = value("content-type").split(';').next().unwrap_or_default().trim();
    is_from_elsewhere || value(OWN_PAGE_HEADER) != "1" || !media_type.eq_ignore_ascii_case("application/json")
}

/// Adds the member of staff to a request, and keeps the answer out of every cache.
pub async fn require_sign_in(
    State(desk): State<Arc<Desk>>,
    Extension(peer): Extension<Peer>,
    mut request: Request,
    next: Next,
) -> Response {
    let signed_in = desk.credentials().sign_in(&peer.chain, request.headers()).cloned();
    let mut response = match signed_in {
        Ok(clerk) => {
            let login = clerk.login.clone();
            request.extensions_mut().insert(clerk);
            let response = next.run(request).await;
            if let Some(Forbidden(reason)) = response.extensions().get() {
                tracing::warn!(login, reason, "a forbidden request is refused");
            }
            response
        }
        Err(failure) => {
            let reason = failure.name();
            desk.sign_in_failures.get_or_create(&[("reason", reason)]).inc();
            tracing::warn!(reason, peer = %peer.address, detail = failure.detail(), "a sign-in has failed");
            Error::from(failure).into_response()
        }
    };
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// The body of a request. An empty one counts as an empty object.
pub struct Json<T>(pub T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for Json<T> {
    type Rejection = Error;

    async fn from_request(request: Request, _: &S) -> Result<Json<T>> {
        let read = timeout(BODY_TIMEOUT, to_bytes(request.into_body(), MAX_BODY_BYTES)).await;
        let text = || tr!("the request is too large, or has not arrived whole");
        let bytes = read
            .map_err(|_| Error::new(StatusCode::REQUEST_TIMEOUT, "TOO_SLOW", text))?
            .map_err(|_| Error::new(StatusCode::PAYLOAD_TOO_LARGE, "TOO_LARGE", text))?;
        // The parser's own message would quote the body.
        let parsed = serde_json::from_slice(if bytes.is_empty() { b"{}" } else { &bytes });
        parsed.map(Json).map_err(|_| malformed_request())
    }
}

/// The error for a body or a query that the desk's page would not write.
pub fn malformed_request() -> Error {
    Error::bad_request("MALFORMED", || tr!("the request lacks a field, or has a wrong one"))
}
