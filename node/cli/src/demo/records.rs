//! What the story's page shows of Jiangsu's book, of the ledger and of the desk. `page/records.js` describes
//! the fields.

use super::book::Entry;
use super::clearing;
use super::parties::Parties;
use super::platform::time_in_china;
use super::roles::{SUZHOU, ZHENGZHOU};
use crate::cli_error::CliError;
use client::v1::{Movement, RelationState, Side};
use node::host::clock::time_of_day;
use node::wire::json::JsonCodec;
use proto::amount::format_signed;
use serde_json::{Value, json};
use std::time::SystemTime;
use workload::month_of;

const SHOWN_MOVEMENTS: usize = 5;
const LARGEST_PAGE: u32 = 1_000;

/// A donor's account, and the latest entries of all accounts.
pub fn book(parties: &Parties, donor: &str) -> Value {
    let describe = |entry: &Entry| {
        json!({
            "at": time_in_china(entry.at),
            "person": entry.person,
            "action": entry.action.word(),
            "amount": format_signed(entry.amount),
            "frozen": format_signed(entry.account.frozen),
        })
    };
    let book = &parties.jiangsu.book;
    let account = book.account(donor);
    json!({
        "free": format_signed(account.balance - account.frozen),
        "frozen": format_signed(account.frozen),
        "spent": format_signed(account.spent),
        "entries": book.entries().iter().map(describe).collect::<Value>(),
    })
}

/// The relation of a beneficiary, and his payments with the newest first.
pub async fn family(parties: &Parties, beneficiary: &str) -> Result<Value, CliError> {
    let relations = parties.auditor.relations(beneficiary, Side::Beneficiary).all().await?;
    let relation = relations.iter().find(|relation| relation.state() == RelationState::Active);
    let payments = parties.auditor.payments(beneficiary, Side::Beneficiary).all().await?;
    let codec = JsonCodec::of("Payment");
    Ok(json!({
        "relation": relation.map(|relation| &relation.relation),
        "unused": relation.map_or("0.00", |relation| relation.unused.as_str()),
        "payments": payments.iter().map(|payment| codec.write(payment)).collect::<Value>(),
    }))
}

/// The clearing line from Suzhou to Zhengzhou for a closed month, and any payment on it that awaits approval.
pub async fn desk(parties: &Parties, month: &str) -> Result<Value, CliError> {
    let payment_of = |item: &Value| {
        let mut payments = item["steps"].as_array()?.iter().map(|step| &step["transaction"]["pay_clearing"]);
        let payment = payments.find(|payment| payment["payer"] == SUZHOU && payment["payee"] == ZHENGZHOU)?;
        Some(json!({"item": item["id"], "amount": payment["amount"]}))
    };
    let waiting = parties.jiangsu_office.approver.inbox().await?.iter().find_map(payment_of);
    let line = clearing::line(parties, month, SUZHOU, ZHENGZHOU).await?;
    Ok(json!({"month": month, "amount": line.amount, "outstanding": line.outstanding, "waiting": waiting}))
}

/// What Suzhou owes Zhengzhou for this month so far.
pub async fn open_month_debt(parties: &Parties) -> Result<Value, CliError> {
    let month = month_of(time_of_day());
    Ok(json!({"owed": format_signed(parties.owed_to_zhengzhou(&month).await?), "month": month}))
}

/// This month's latest movements from Suzhou to Zhengzhou, newest first. It reads the whole month to find
/// them.
pub async fn movements(parties: &Parties) -> Result<Value, CliError> {
    let describe = |movement: &Movement| {
        let at = movement.at.and_then(|at| SystemTime::try_from(at).ok());
        json!({"at": at.map(time_in_china), "payment": movement.payment, "amount": movement.amount})
    };
    let pages = parties.auditor.movements(month_of(time_of_day())).area(SUZHOU).page_size(LARGEST_PAGE);
    let movements = pages.all().await?;
    let owed =
        movements.iter().rev().filter(|movement| movement.payer == SUZHOU && movement.payee == ZHENGZHOU);
    Ok(owed.take(SHOWN_MOVEMENTS).map(describe).collect())
}
