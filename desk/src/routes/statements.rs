//! The addresses of statements.

use crate::desk::Desk;
use crate::error::{Error, Result, json_response};
use crate::staff::{Clerk, Role};
use crate::statement::{Job, Kind};
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use statement::data::Owner;
use std::sync::Arc;

/// Answers with a file of the office of whoever asks.
pub async fn download(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path((month, file)): Path<(String, String)>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance, Role::Approver, Role::Auditor])?;
    let kind = Kind::of(&file).ok_or_else(Error::not_found)?;
    let month = wire::month_from_proto("month", &month).map_err(|_| Error::not_found())?;
    // The nation owes nothing, and has no statement.
    let owner = Owner::from_code(&clerk.office.to_string()).ok_or_else(Error::not_found)?;
    let client = desk.client.on_behalf_of(&clerk.ledger_name());
    let download = desk.statements.write(Job { client, month, owner, kind }).await?;
    tracing::info!(login = clerk.login, file = download.name, "a statement is downloaded");
    Ok(download.into_response(kind))
}

/// What that office owes its institutions for a closed month.
pub async fn payees(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance, Role::Approver, Role::Auditor])?;
    let month = wire::month_from_proto("month", &month).map_err(|_| Error::not_found())?;
    let owner = Owner::from_code(&clerk.office.to_string()).ok_or_else(Error::not_found)?;
    let due = desk
        .statements
        .due_to_institutions(&desk.client.on_behalf_of(&clerk.ledger_name()), month, owner)
        .await?;
    let [due, to_collect] = [due.to_pay, due.to_collect].map(wire::format_fen);
    Ok(json_response(&serde_json::json!({"due": due, "to_collect": to_collect})))
}
