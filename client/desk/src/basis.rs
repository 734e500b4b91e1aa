//! The basis of an item: the parts of the ledger's records on which its maker's decision rests.
//!
//! It is read for the draft, and compared again before the item proceeds. It omits values that change
//! routinely, such as balances, unless the decision is about them.

use crate::error::{Error, Result};
use crate::statement::refusal;
use crate::versions::Setting;
use client::trust::Office;
use client::{Client, Outcome, Read};
use futures::{StreamExt, TryStreamExt, stream};
use proto::v1::event::Kind;
use proto::v1::{self as pb};
use serde_json::{Value, json};
use spreadsheet::yuan;
use statement::data::Owner;
use statement::payees::{Standing, payee_key};
use std::collections::BTreeMap;

/// The number of concurrent queries or dry runs for one item.
pub const PARALLEL_QUERIES: usize = 16;
/// The most rows that a node puts into a page.
const PAGE_ROWS: u32 = 1_000;

/// A record on which a transaction rests.
#[derive(Clone, Debug)]
pub enum Record {
    /// Who a person is, and where and how they are insured.
    Person(String),
    /// The parties and the state of a relation.
    Relation(String),
    /// A relation, with all quota that the donor has given, offered or applied for.
    Quota(String),
    /// Like `Quota`, with the unused part of the quota.
    UnusedQuota(String),
    Offer(String),
    /// Where an institution is, and whether it is suspended.
    Institution(String),
    /// The parties of a payment, and what was refunded of it.
    Payment(String),
    /// Whether a recovery stands.
    Recovery(String),
    Line(Line, LineAction),
    /// All versions of a setting.
    Setting(Setting),
    /// The amount that an institution has to get, and the number of its next disbursement.
    Order(pb::OrderDisbursement),
}

/// A line of a month's clearing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    pub month: String,
    pub payer: String,
    pub payee: String,
}

/// What is done to a line.
#[derive(Clone, Copy, Debug)]
pub enum LineAction {
    Confirm,
    Dispute,
    Pay,
    Recall,
}

impl Record {
    /// The id of the record in the ledger.
    pub fn id(&self) -> String {
        match self {
            Record::Person(id)
            | Record::Relation(id)
            | Record::Quota(id)
            | Record::UnusedQuota(id)
            | Record::Institution(id)
            | Record::Payment(id)
            | Record::Recovery(id)
            | Record::Offer(id) => id.clone(),
            Record::Setting(setting) => setting.id(),
            Record::Order(order) => format!("{} {}", order.area, order.institution),
            Record::Line(Line { month, payer, payee }, _) => format!("{month} {payer} {payee}"),
        }
    }
}

/// Reads records as an office sees them. One that is missing or hidden is null.
pub async fn read(client: &Client, office: Office, records: &[Record]) -> Result<Vec<Value>> {
    let province = office.to_string();
    if let Some(Record::Order(first)) = records.first() {
        return read_orders(client, &province, &first.month, records).await;
    }
    let lines = read_lines(client, &province, records).await?;
    let reads = stream::iter(0..records.len()).map(|at| read_record(client, &records[at], &lines, &province));
    reads.buffered(PARALLEL_QUERIES).try_collect().await
}

async fn read_record(
    client: &Client,
    record: &Record,
    lines: &BTreeMap<Line, pb::ClearingLine>,
    province: &str,
) -> Result<Value> {
    let facts = match record {
        Record::Person(id) => found(client.person(id).await)?.as_ref().map(person_facts),
        Record::Relation(id) => found(client.relation(id).await)?.as_ref().map(relation_facts),
        Record::Quota(id) => found(client.relation(id).await)?.as_ref().map(quota_facts),
        Record::UnusedQuota(id) => found(client.relation(id).await)?.as_ref().map(unused_quota_facts),
        Record::Offer(id) => found(client.offer(id).await)?.map(|offer| json!([offer.state, offer.amount])),
        Record::Institution(code) => found(client.institution(code).await)?
            .map(|found| json!({"area": found.area, "is_suspended": found.suspension.is_some()})),
        Record::Payment(id) => found(client.payment(id).await)?.as_ref().map(payment_facts),
        Record::Recovery(id) => found(client.refund_record(id).await)?
            .map(|refund| json!([refund.payment, refund.amount, refund.undone, refund.withdrawal])),
        Record::Setting(setting) => Some(setting.read(client).await?.into()),
        Record::Line(line, purpose) => lines.get(line).map(|line| line_facts(line, *purpose, province)),
        Record::Order(_) => None,
    };
    Ok(facts.unwrap_or_default())
}

/// Reads the rows of a payment run, which are all of one month, as a new run would have them. A row that no
/// run could have is null, which matches no draft.
async fn read_orders(client: &Client, office: &str, month: &str, records: &[Record]) -> Result<Vec<Value>> {
    let month = wire::month_from_proto("month", month).map_err(|_| Error::not_found())?;
    let owner = Owner::from_code(office).ok_or_else(Error::not_found)?;
    let standing = Standing::read(client, month, owner).await.map_err(|error| refusal(month, error))?;
    let facts = |record: &Record| {
        let Record::Order(order) = record else { return None };
        let payee = payee_key(&order.area, &order.institution).ok()?;
        let balance =
            standing.balance(payee, yuan::parse(&order.charged)? - yuan::parse(&order.refunded)?)?;
        Some(order_facts(standing.account(payee).ordinal + 1, &wire::format_signed_yuan(balance.to_pay)))
    };
    Ok(records.iter().map(|record| facts(record).unwrap_or_default()).collect())
}

/// The basis of a row of a payment run.
pub fn order_facts(ordinal: u32, amount: &str) -> Value {
    json!([ordinal, amount])
}

/// The value of an answer. None for a record that is missing or hidden.
pub fn found<T>(answer: std::result::Result<Read<T>, client::Error>) -> Result<Option<T>> {
    match answer {
        Ok(read) => Ok(Some(read.value)),
        Err(client::Error::Absent { .. }) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Reads the lines among the records, which are all of one month, with as few others as the filters allow.
async fn read_lines(
    client: &Client,
    province: &str,
    records: &[Record],
) -> Result<BTreeMap<Line, pb::ClearingLine>> {
    let lines: Vec<&Line> = records
        .iter()
        .filter_map(|record| if let Record::Line(line, _) = record { Some(line) } else { None })
        .collect();
    let Some(first) = lines.first() else { return Ok(BTreeMap::new()) };
    let mut pages = client.clearing(&first.month).province(province).page_size(PAGE_ROWS);
    if lines.iter().all(|line| province_of(&line.payer) == province_of(&first.payer)) {
        pages = pages.payer(province_of(&first.payer));
    }
    if lines.iter().all(|line| province_of(&line.payee) == province_of(&first.payee)) {
        pages = pages.payee(province_of(&first.payee));
    }
    let rows = match pages.all().await {
        // The month is not closed. The maker learns that from the dry run.
        Err(client::Error::Absent { .. }) => Vec::new(),
        rows => rows?,
    };
    let key = |row: &pb::ClearingLine| Line {
        month: row.month.clone(),
        payer: row.payer.clone(),
        payee: row.payee.clone(),
    };
    Ok(rows.into_iter().map(|row| (key(&row), row)).collect())
}

fn province_of(area: &str) -> &str {
    area.get(..2).unwrap_or_default()
}

fn person_facts(person: &pb::Person) -> Value {
    json!({
        "person": person.person,
        "former_ids": person.former_ids,
        "insurance": person.insurance,
        "area": person.area,
        "status": person.status,
        "died_on": person.died_on,
        "transfer": person.transfer,
        "is_suspended": person.suspension.is_some() || person.account_stop.is_some(),
    })
}

fn payment_facts(payment: &pb::Payment) -> Value {
    let donors: Vec<&String> = payment.legs.iter().map(|leg| &leg.donor).collect();
    json!({"beneficiary": payment.beneficiary, "donors": donors, "refunded": payment.refunded})
}

fn relation_facts(relation: &pb::Relation) -> Value {
    json!({"donor": relation.donor, "beneficiary": relation.beneficiary, "state": relation.state})
}

/// A raise adds to the quota, so of two drafts that were based on the same quota, only one may succeed.
fn quota_facts(relation: &pb::Relation) -> Value {
    json!({
        "relation": relation_facts(relation),
        // For direct aid, `limit` is the total paid so far, which changes routinely.
        "limit": relation.direct.is_none().then_some(&relation.limit),
        "expires_at": relation.expires_at.map(|time| time.to_string()),
        "offers": relation.offers,
        "applications": relation.applications,
    })
}

fn unused_quota_facts(relation: &pb::Relation) -> Value {
    json!({"quota": quota_facts(relation), "unused": relation.unused, "historic": relation.historic})
}

/// The facts of a clearing line that matter to `province`. The other side's confirmation never does.
fn line_facts(line: &pb::ClearingLine, purpose: LineAction, province: &str) -> Value {
    match purpose {
        LineAction::Confirm => {
            let is_payer = province_of(&line.payer) == province;
            let is_confirmed = if is_payer { line.payer_confirmed } else { line.payee_confirmed };
            json!({"amount": line.amount, "is_confirmed": is_confirmed, "disputes": line.disputes.len()})
        }
        LineAction::Dispute => {
            let own = line.disputes.iter().filter(|dispute| dispute.province == province);
            json!({"amount": line.amount, "own_disputes": own.count()})
        }
        LineAction::Pay => json!({
            "amount": line.amount,
            "paid": line.paid,
            "advanced": line.advanced,
            "recall": line.recall,
            "disputes": line.disputes.len(),
        }),
        LineAction::Recall => json!({"paid": line.paid, "recall": line.recall}),
    }
}

/// The effects of a dry run that the records do not show, and that must not change before sending: whose
/// money pays a premium or a withdrawn recovery, or which relations a death ends. None for every other dry
/// run.
pub fn promise(forecast: &Outcome) -> Option<Value> {
    let Outcome::Done(success) = forecast else { return None };
    let events = || success.events.iter().filter_map(|event| event.kind.as_ref());
    events().find_map(|event| match event {
        Kind::Settled(settled) => {
            let legs: Vec<Value> = settled.legs.iter().map(|leg| json!([leg.relation, leg.amount])).collect();
            Some(json!({"own": settled.own, "legs": legs, "cash": settled.cash}))
        }
        Kind::DebtSet(set) => {
            let is_reversed = events().any(|event| matches!(event, Kind::RefundUndone(_)));
            Some(json!({"is_reversed": is_reversed, "debt": set.debt}))
        }
        Kind::DeathRegistered(_) => {
            Some(json!({"ends": events().filter_map(ended_relation).collect::<Vec<_>>()}))
        }
        _ => None,
    })
}

fn ended_relation(event: &Kind) -> Option<&str> {
    if let Kind::RelationReleased(released) = event { Some(&released.relation) } else { None }
}
