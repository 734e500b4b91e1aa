//! Passes the queries of pages on to the nodes, in the name of the person who is signed in.

use crate::desk::Desk;
use crate::error::{Error, Result};
use crate::identity_number;
use crate::staff::{Clerk, SUPERVISORS};
use axum::Extension;
use axum::extract::State;
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use std::sync::Arc;
use std::time::Duration;

const DEADLINE: Duration = Duration::from_secs(10);
/// The beginnings of the paths that pages ask for.
const ALLOWED_PATH_PREFIXES: &str = "activity applications areas bills cases cluster decisions holds institutions months offers payments persons \
    policy proofs provinces refunds relations server";
/// The bulk lists below those paths. No page needs them, so they are blocked.
const BLOCKED_BULK_PATHS: [&str; 3] = ["accounts", "aid", "book-accounts"];
/// The list of a whole office that only its supervisors read.
const SUPERVISORS_ONLY_PATH: &str = "lowered-bills";

/// Forwards a query to the nodes. It drops the browser's headers, so nobody can act under another name.
pub async fn pass_on(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    address: Uri,
) -> Result<Response> {
    let path = decode(address.path());
    let parts: Vec<&str> = path.split('/').skip(2).collect();
    let is_record = ALLOWED_PATH_PREFIXES.split_whitespace().any(|record| parts.first() == Some(&record));
    if !is_record || parts.iter().any(|part| BLOCKED_BULK_PATHS.contains(part)) {
        return Err(Error::not_found());
    }
    if parts.contains(&SUPERVISORS_ONLY_PATH) {
        clerk.require_any(SUPERVISORS)?;
    }
    identity_number::refuse_number_in_text(&path)?;
    // Skip the page token: a node has made it, and its digits may look like an identity number.
    let parameters = address.query().unwrap_or_default().split('&');
    for parameter in parameters.filter(|parameter| !parameter.starts_with("page_token=")) {
        identity_number::refuse_number_in_text(&decode(parameter))?;
    }

    let client = desk.client.on_behalf_of(&clerk.ledger_name()).within(DEADLINE);
    let target = address.path_and_query().map_or(address.path(), |target| target.as_str());
    let (head, body) = client.get_json(target).await?.into_parts();
    // A 401 means that the node rejects the desk, not that the person is signed out.
    let status = if head.status == StatusCode::UNAUTHORIZED { StatusCode::BAD_GATEWAY } else { head.status };
    let mut response = (status, body).into_response();
    if let Some(media_type) = head.headers.get(header::CONTENT_TYPE) {
        response.headers_mut().insert(header::CONTENT_TYPE, media_type.clone());
    }
    Ok(response)
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().replace('+', " ")
}
