//! Keeps a province from reporting that it has caught up while the file of one of its hospitals is missing. Gateways would then
//! pass that hospital's claims with the lost aid in them, and its till would pay the aid out in cash.

use crate::cli_error::{CliError, Exit};
use client::Client;
use client::v1::{Transaction, transaction::Call};

/// Fails for such a report. Any other transaction passes.
pub(super) async fn check_files(client: &Client, transaction: &Transaction) -> Result<(), CliError> {
    let Some(Call::ReportCaughtUp(report)) = &transaction.call else { return Ok(()) };
    if report.withdrawn {
        return Ok(());
    }
    let missing = gateway::reentry::missing_files(client, &report.province).await?;
    if missing.is_empty() {
        return Ok(());
    }
    Err(CliError::new(Exit::Differs, tr!("no whole file of these hospitals was entered; nothing was sent"))
        .because(missing.join(" "))
        .next(tr!("enter each with gongji reenter. A hospital without such rows sends one whose acct_mulaid_pay is 0")))
}
