//! Writes a statement for a command, and says what to try if that fails.

pub use statement::read::OpenMonthPolicy;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect};
use client::trust::Purpose;
use ledger::Month;
use node::wire;
use proto::status;
use statement::Report;
use statement::data::{Owner, StatementData};
use statement::error::BuildError;
use statement::read;
use std::path::Path;
use tonic::Status;

/// The step name that errors show for any of these requests.
const STEP_NAME: &str = "statement";

/// Writes the statement of a province or of an area for a month to a folder.
pub async fn build(
    nodes: &Nodes,
    month: Month,
    owner: impl Into<Owner>,
    open_month: OpenMonthPolicy,
    out: &Path,
) -> Result<(StatementData, Report), CliError> {
    // Connect first: unlike the SDK client, `connect` reports at which step a node is unreachable.
    let node = connect(nodes, Purpose::Read).await?;
    let client = Nodes { addresses: vec![node.address.clone()], ..nodes.clone() }.client()?;
    let built = read::build(&client, month, owner.into(), open_month, out).await;
    built.map_err(|error| match error {
        BuildError::Open => month_open_error(&wire::format_month(month)),
        BuildError::Closing => month_closing_error(&wire::format_month(month)),
        BuildError::Node(error) => call_error(&node, error),
        BuildError::Invalid(cause) => node.invalid_response(cause),
        BuildError::File(error) => error,
    })
}

fn month_open_error(month: &str) -> CliError {
    let close = format!(r#"{{"caller":{{"national":{{}}}},"close_period":{{"month":"{month}"}}}}"#);
    CliError::new(Exit::Refused, tr!("{month} is not closed", month))
        .because(tr!("a statement of an open month changes with every payment"))
        .next(tr!(
            "gongji submit with {close} once the month is over, or --open for a preliminary statement",
            close
        ))
}

fn month_closing_error(month: &str) -> CliError {
    CliError::new(Exit::Refused, tr!("{month} is being closed", month))
        .because(tr!("a large month takes some seconds"))
        .next(tr!("repeat the command in a moment"))
}

/// Converts a call's error. A refusal names the node, as in all commands that ask a single node.
fn call_error(node: &Connection, error: client::Error) -> CliError {
    let status = match error {
        client::Error::Rejected { reason: Some(reason), message, .. } => status::status(reason, message),
        client::Error::Rejected { code, message, .. } => Status::new(code, message),
        client::Error::Malformed { field, problem } => status::bad_field(&field, problem),
        error => return error.into(),
    };
    node.call_error(STEP_NAME)(status)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_that_is_being_closed_is_not_closed_again() {
        let error = month_closing_error("2026-10");
        assert!(error.what.contains("is being closed") && !error.next.contains("close_period"), "{error}");
        assert!(month_open_error("2026-10").next.contains("close_period"));
    }
}
