//! Clears last month between Jiangsu and Henan, at the desks and with two-person approval. Jiangsu's payment
//! is left to the visitor of the page.

use super::local::text;
use super::narrator::Narrator;
use super::parties::Parties;
use super::roles::{SUZHOU, ZHENGZHOU};
use crate::cli_error::{CliError, Exit};
use client::v1::ClearingLine;
use serde_json::{Value, json};
use testbed::cluster::CONVERGE_TIMEOUT;

/// Closes a month, confirms the two lines between Suzhou and Zhengzhou, and pays the one that Zhengzhou owes.
pub async fn clear(parties: &Parties, month: &str, narrator: &mut Narrator) -> Result<(), CliError> {
    parties.national_office.carry_out(&[json!({"close_period": {"month": month}})]).await?;
    let lines =
        [line(parties, month, SUZHOU, ZHENGZHOU).await?, line(parties, month, ZHENGZHOU, SUZHOU).await?];
    let confirmations = lines.each_ref().map(|line| about(line, "confirm_clearing", &line.amount));
    parties.jiangsu_office.carry_out(&confirmations).await?;
    parties.henan_office.carry_out(&confirmations).await?;

    let confirmed = line(parties, month, SUZHOU, ZHENGZHOU).await?;
    let owed = parties.owed_to_zhengzhou(month).await?;
    let what = tr!(
        "the national agency closes the month, and both provinces confirm that Suzhou owes Zhengzhou {}",
        confirmed.amount
    );
    let is_owed = spreadsheet::yuan::parse(&confirmed.amount) == Some(owed);
    narrator.check(
        &what,
        confirmed.payer_confirmed && confirmed.payee_confirmed && is_owed,
        format!("{confirmed:?}"),
    );

    let [_, owed_by_henan] = &lines;
    pay(parties, owed_by_henan, narrator).await
}

async fn pay(parties: &Parties, owed: &ClearingLine, narrator: &mut Narrator) -> Result<(), CliError> {
    let office = &parties.henan_office;
    let item = office.maker.submit(&[about(owed, "pay_clearing", &owed.amount)]).await?;
    let refusal = office.maker.approve(text(&item["id"])).await?;
    let unpaid = line(parties, &owed.month, &owed.payer, &owed.payee).await?;
    let what = tr!(
        "Zhengzhou in turn owes Suzhou {}: a clerk of Henan enters that payment, and cannot approve it herself",
        owed.amount
    );
    let is_held_back = refusal["error"]["reason"] == "OWN_ITEM" && unpaid.outstanding == owed.amount;
    narrator.check(&what, is_held_back, refusal.to_string());

    let item = office.approver.approve(text(&item["id"])).await?;
    let paid = line(parties, &owed.month, &owed.payer, &owed.payee).await?;
    let decisions = parties.auditor.decisions(&office.maker.name).all().await?;
    let payment = decisions.into_iter().find(|decision| decision.verb == "pay_clearing");
    let sender = payment.and_then(|payment| payment.sender).unwrap_or_default();
    let what = tr!("a second clerk approves it: Zhengzhou's debt is paid, and the ledger names both clerks");
    let holds = paid.paid == owed.amount && sender.approver.ends_with(office.approver.login);
    narrator.check(&what, holds, format!("{item} {sender:?}"));
    Ok(())
}

/// Waits until the month is fully closed, and returns the clearing line from one area to another.
pub async fn line(
    parties: &Parties,
    month: &str,
    payer: &str,
    payee: &str,
) -> Result<ClearingLine, CliError> {
    let find = async || {
        parties.auditor.period(month).await.ok()?.value.closed_at?;
        let lines = parties.auditor.clearing(month).area(payer).all().await.ok()?;
        lines.into_iter().find(|line| line.payer == payer && line.payee == payee)
    };
    testbed::poll(CONVERGE_TIMEOUT, find).await.ok_or_else(|| {
        CliError::new(
            Exit::NotFound,
            tr!("{month} has no clearing line from {payer} to {payee}", month, payer, payee),
        )
    })
}

/// A transaction for a clearing line, as the JSON that a desk accepts.
pub fn about(line: &ClearingLine, transaction_type: &str, amount: &str) -> Value {
    json!({transaction_type: {"month": line.month, "payer": line.payer, "payee": line.payee, "amount": amount}})
}
