//! The route for statements, and who may read a month's finances.

use crate::desk::Desk;
use crate::error::{Error, Result};
use crate::staff::{Clerk, Role};
use crate::statement::{Job, Kind, refusal};
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use client::Client;
use ledger::Month;
use statement::data::Owner;
use statement::payees::{Payees, Standing};
use std::sync::Arc;

/// A month of the clerk's office, and a client that reads it on the clerk's behalf.
pub struct Finance {
    pub client: Client,
    month: Month,
    pub owner: Owner,
}

impl Finance {
    pub fn of(desk: &Desk, clerk: &Clerk, month: &str) -> Result<Finance> {
        clerk.require_any(&[Role::Finance, Role::Approver, Role::Auditor])?;
        let month = wire::month_from_proto("month", month).map_err(|_| Error::not_found())?;
        // The national agency owes nothing, and has no statement.
        let owner = Owner::from_code(&clerk.office.to_string()).ok_or_else(Error::not_found)?;
        Ok(Finance { client: desk.client.on_behalf_of(&clerk.ledger_name()), month, owner })
    }

    pub async fn standing(&self) -> Result<Standing> {
        Standing::read(&self.client, self.month, self.owner).await.map_err(|error| refusal(self.month, error))
    }

    pub async fn payees(&self, desk: &Desk) -> Result<Payees> {
        let totals = desk.month_totals.read(&self.client, self.month, self.owner, &desk.downloads).await?;
        Ok(Payees::new(self.month, totals, self.standing().await?))
    }
}

/// Answers with a statement file for the clerk's office.
pub async fn download(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path((month, file)): Path<(String, String)>,
) -> Result<Response> {
    let Finance { client, month, owner } = Finance::of(&desk, &clerk, &month)?;
    let job = Job { client, month, owner, kind: Kind::of(&file).ok_or_else(Error::not_found)? };
    let download = desk.downloads.write(move |dir| job.write(dir)).await?;
    tracing::info!(login = clerk.login, file = download.name, "a statement is downloaded");
    Ok(download.into_response())
}
