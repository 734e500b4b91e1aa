//! The routes for statements.

use crate::desk::Desk;
use crate::error::{Error, Result, json_response};
use crate::staff::{Clerk, Role};
use crate::statement::{Job, Kind};
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use serde_json::{Value, json};
use statement::data::Owner;
use statement::payees::Warning;
use std::sync::Arc;

/// Answers with a statement file for the clerk's office.
pub async fn download(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path((month, file)): Path<(String, String)>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance, Role::Approver, Role::Auditor])?;
    let kind = Kind::of(&file).ok_or_else(Error::not_found)?;
    let month = wire::month_from_proto("month", &month).map_err(|_| Error::not_found())?;
    // The national agency owes nothing, and has no statement.
    let owner = Owner::from_code(&clerk.office.to_string()).ok_or_else(Error::not_found)?;
    let client = desk.client.on_behalf_of(&clerk.ledger_name());
    let job = Job { client, month, owner, kind };
    let download = desk.downloads.write(move |dir| job.write(dir)).await?;
    tracing::info!(login = clerk.login, file = download.name, "a statement is downloaded");
    Ok(download.into_response())
}

/// What the clerk's office owes its institutions for a closed month, with warnings about those to check
/// before paying.
pub async fn payees(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance, Role::Approver, Role::Auditor])?;
    let month = wire::month_from_proto("month", &month).map_err(|_| Error::not_found())?;
    let owner = Owner::from_code(&clerk.office.to_string()).ok_or_else(Error::not_found)?;
    let client = desk.client.on_behalf_of(&clerk.ledger_name());
    let payees = desk.payees.read(&client, month, owner, &desk.downloads).await?;
    let [due, to_collect] = [payees.dues().to_pay, payees.dues().to_collect].map(wire::format_signed_yuan);
    let warning = |warning: Warning| {
        json!({
            "institution": warning.institution.as_str(),
            "due": wire::format_signed_yuan(warning.due),
            "recovered_since": wire::format_signed_yuan(warning.recovered_since),
            "suspension": warning.suspension,
        })
    };
    let warnings: Value = payees.warnings().into_iter().map(warning).collect();
    Ok(json_response(&json!({"due": due, "to_collect": to_collect, "warnings": warnings})))
}
