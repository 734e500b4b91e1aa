//! The routes by which finance pays institutions: the payees of a month, a payment run, its file, and the
//! bank's answer.

use super::guard::{Json, malformed_request};
use super::items::{draft_for_approval, parse_id};
use super::statements::Finance;
use crate::basis;
use crate::desk::Desk;
use crate::download::unwritten;
use crate::draft::{MAX_STEPS, Typed};
use crate::error::{Error, Result, json_response};
use crate::item::State as ItemState;
use crate::results::is_refusal;
use crate::staff::{Clerk, Role};
use axum::Extension;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use base64::prelude::{BASE64_STANDARD, Engine};
use program::tr;
use proto::v1::transaction::Call;
use proto::v1::{self as pb, DisbursementState};
use serde::Deserialize;
use serde_json::{Value, json};
use spreadsheet::{Input, yuan};
use statement::PAGE_ROWS;
use statement::payees::{Payees, Row, Standing, run};
use std::collections::BTreeSet;
use std::sync::Arc;
use wire::format_signed_yuan;

/// What the clerk's office has to pay its institutions for a closed month, and what its runs have paid.
pub async fn payees(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    let payees = Finance::of(&desk, &clerk, &month)?.payees(&desk).await?;
    let balance = payees.balance();
    let standing = &payees.standing;
    let obstacles = standing.areas.iter().filter(|(_, runs)| runs.state != pb::RunState::Possible);
    let obstacles = obstacles.map(|(area, runs)| {
        let month = runs.other_month.map(wire::format_month);
        json!({"area": area.to_string(), "state": runs.state.as_str_name(), "month": month})
    });
    let transfers = || standing.disbursements.iter().filter(|row| row.state() != DisbursementState::Empty);
    let waiting = || transfers().filter(|row| row.state() == DisbursementState::Ordered);
    Ok(json_response(&json!({
        "to_pay": format_signed_yuan(balance.to_pay),
        "held": format_signed_yuan(balance.held),
        "debt": format_signed_yuan(balance.debt),
        "due": format_signed_yuan(payees.institutions().map(|row| row.total.due().max(0)).sum()),
        "paid": format_signed_yuan(payees.institutions().map(|row| row.account.paid).sum()),
        "waiting": format_signed_yuan(waiting().filter_map(|row| yuan::parse(&row.amount)).sum()),
        "orders": payees.orders().len(),
        "is_first": standing.areas.values().any(|runs| runs.state == pb::RunState::Possible && runs.is_first),
        "has_runs": payees.allows_runs(),
        "obstacles": obstacles.collect::<Value>(),
        "rows": payees.institutions().map(|row| describe_row(&payees, row)).collect::<Value>(),
        "disbursements": transfers().map(|row| describe_disbursement(standing, row)).collect::<Value>(),
    })))
}

/// Whether a row of the month's runs waits for the bank. Unlike [`payees`], this does not scan the month.
pub async fn waiting(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    let Finance { client, owner, .. } = Finance::of(&desk, &clerk, &month)?;
    let rows = client.disbursements(&month).paid_by(owner.to_string()).page_size(PAGE_ROWS).all().await?;
    let is_waiting = rows.iter().any(|row| row.state() == DisbursementState::Ordered);
    Ok(json_response(&json!({"is_waiting": is_waiting})))
}

fn describe_row(payees: &Payees, row: &Row) -> Value {
    let institution = row.payee.institution.map(wire::format_institution).unwrap_or_default();
    json!({
        "area": row.payee.area.to_string(),
        "name": payees.standing.name(&institution),
        "institution": institution,
        "due": format_signed_yuan(row.total.due()),
        "carried": row.carried().map(format_signed_yuan),
        "reduced": format_signed_yuan(row.account.reduced),
        "paid": format_signed_yuan(row.account.paid),
        "to_pay": row.balance.map(|balance| format_signed_yuan(balance.to_pay)),
        "held": row.balance.map(|balance| format_signed_yuan(balance.held)),
        "debt": row.balance.map(|balance| format_signed_yuan(balance.debt)),
        "suspension": row.payee.institution.and_then(|code| payees.standing.suspension(code)),
    })
}

fn describe_disbursement(standing: &Standing, row: &pb::Disbursement) -> Value {
    json!({
        "area": row.area,
        "institution": row.institution,
        "name": standing.name(&row.institution),
        "ordinal": row.ordinal,
        "amount": row.amount,
        "state": row.state().as_str_name(),
        "at": row.at.map(|time| time.to_string()),
        "file": row.file,
    })
}

/// Drafts a payment run with the amounts of this moment. The desk makes its rows, so nobody can type others.
pub async fn draft_run(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance])?;
    let mut orders = Finance::of(&desk, &clerk, &month)?.payees(&desk).await?.orders();
    if orders.is_empty() {
        let text = || tr!("no institution has anything to get for this month");
        return Err(Error::new(StatusCode::CONFLICT, "NOTHING_TO_PAY", text));
    }
    orders.truncate(MAX_STEPS);
    let facts: Vec<Value> =
        orders.iter().map(|order| basis::order_facts(order.ordinal, &order.amount)).collect();
    let typed = Typed::made_by_desk(orders.into_iter().map(Call::OrderDisbursement));
    let item = draft_for_approval(&desk, &clerk, typed).await?;
    if item.basis != facts {
        let text = || tr!("the amounts have changed just now. Begin the payment run again");
        return Err(Error::new(StatusCode::CONFLICT, "AMOUNTS_CHANGED", text));
    }
    Ok(json_response(&item.to_json(&clerk)))
}

/// The file of an approved run. It leaves out the rows that the bank has answered, so that none is paid
/// twice.
pub async fn download_run(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path((id, format)): Path<(String, String)>,
) -> Result<Response> {
    let item = desk.workflow.find(parse_id(&id)?, &clerk).await?;
    let month = item.month.clone().filter(|_| ["xlsx", "csv"].contains(&format.as_str()));
    let month = month.ok_or_else(Error::not_found)?;
    let finance = Finance::of(&desk, &clerk, &month)?;
    let is_sent = matches!(item.state, ItemState::Done | ItemState::PartlyDone);
    let done =
        item.steps.iter().filter(|step| is_sent && step.result.as_ref().is_some_and(|it| !is_refusal(it)));
    let ordered: BTreeSet<(String, String)> = done
        .filter_map(|step| match step.message().call? {
            Call::OrderDisbursement(it) => {
                Some((run::reference(&it.area, &it.month, &it.institution, it.ordinal), it.amount))
            }
            _ => None,
        })
        .collect();

    let standing = finance.standing().await?;
    let is_waiting = |row: &&pb::Disbursement| {
        row.state() == DisbursementState::Ordered
            && ordered.contains(&(run::reference_of(row), row.amount.clone()))
    };
    let waiting: Vec<&pb::Disbursement> = standing.disbursements.iter().filter(is_waiting).collect();
    if waiting.is_empty() {
        let text = || tr!("no row of this run waits for the bank");
        return Err(Error::new(StatusCode::CONFLICT, "NOTHING_TO_PAY", text));
    }
    let sum: i128 = waiting.iter().filter_map(|row| yuan::parse(&row.amount)).sum();
    let count = waiting.len();
    let figure = yuan::format_grouped(sum);
    let capitals = yuan::format_in_words(sum);
    let list =
        run::list(format!("{}　{month}　共 {count} 笔 {figure} 元（{capitals}）", finance.owner.name()));
    let rows: Vec<_> = waiting.into_iter().map(|row| run::cells(&standing, row)).collect();
    let name = format!("gongji-{month}-{}-run-{}.{format}", item.office, &id[id.len() - 8..]);
    let write = move |dir: &std::path::Path| {
        let written = match format.as_str() {
            "csv" => list.write_csv(&dir.join(&name), rows.into_iter()),
            _ => list.write_workbook(&dir.join(&name), rows.into_iter()),
        };
        written.map(|()| name).map_err(|error| unwritten(error.summary()))
    };
    let download = desk.downloads.write(write).await?;
    tracing::info!(login = clerk.login, file = download.name, "the file of a payment run is downloaded");
    Ok(download.into_response())
}

/// The request with the bank's answer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BankAnswer {
    /// The table, in Base64.
    content: String,
}

/// Drafts an item with the results in the bank's answer that the ledger lacks.
pub async fn draft_results(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(month): Path<String>,
    Json(answer): Json<BankAnswer>,
) -> Result<Response> {
    clerk.require_any(&[Role::Finance])?;
    let bytes = BASE64_STANDARD.decode(&answer.content).map_err(|_| malformed_request().at("content"))?;
    let known = Finance::of(&desk, &clerk, &month)?.standing().await?.disbursements;
    let read = tokio::task::spawn_blocking(move || {
        let read = || run::read_answer(&Input::copy_of(&bytes[..])?, &known);
        // The cause is in the present language, so the table is read again for each.
        read().map_err(|_| Error::bad_request("TABLE", || read().err().unwrap_or_default()))
    });
    let reports = read.await.map_err(|_| Error::bug())??;
    if reports.is_empty() {
        let text = || tr!("the file has no new result: its results are empty, or recorded already");
        return Err(Error::new(StatusCode::CONFLICT, "NO_NEW_RESULT", text));
    }
    let typed = Typed::made_by_desk(reports.into_iter().map(Call::ReportDisbursement));
    Ok(json_response(&draft_for_approval(&desk, &clerk, typed).await?.to_json(&clerk)))
}
