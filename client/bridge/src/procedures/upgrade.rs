//! Upgrades the tables from version 1 to 2: makes references unique, and computes what each account has
//! spent.

use super::bridge::with_keep_alive;
use super::cursor::{Cursor, VERSION, last_changeover_ms};
use super::database::{Connection, Parameter};
use super::listing;
use super::plan::Phase;
use super::restore::Gap;
use super::schema;
use super::store::{self, Batch};
use crate::call::{fen, parse_signed_fen};
use crate::error::Result;
use crate::ledger::{Ledger, LedgerStatus, ledger_error};
use crate::settings::{Dialect, Settings};
use client::v1::PostingKind;
use std::collections::BTreeMap;

/// The effect of a row of `gongji_postings` on what was spent.
const SPENT_SQL: &str = "CASE WHEN kind IN ('SPENT', 'PAID_OUT', 'SENT') THEN amount \
     WHEN kind IN ('GIVEN_BACK', 'RECEIVED', 'CREDITED') THEN -amount ELSE 0 END";
/// The effect of such a row on the money that the book has handed to the ledger.
const HANDED_OVER_SQL: &str = "CASE kind WHEN 'FUNDED' THEN amount WHEN 'DEBITED' THEN -amount ELSE 0 END";
const PAGE_ACCOUNTS: usize = 1_000;

/// Fails if older tables are in use, and the nodes cannot list their accounts. The older bridge can then go
/// on as before.
pub async fn check_nodes(settings: &Settings, database: &mut Connection) -> Result<()> {
    let sql = "SELECT id FROM gongji_cursor WHERE version < ? AND state <> 'new'";
    if schema::columns(database, "gongji_cursor").await?.is_empty()
        || database.query(sql, &[Parameter::Number(VERSION)]).await?.is_empty()
    {
        return Ok(());
    }
    let ledger = Ledger::open(settings)?;
    Cursor::check_province(database, &ledger.province).await?;
    ledger.status().await?;
    ledger.client.book_accounts(&ledger.province).await.map(drop).map_err(ledger_error)
}

/// Fills the columns that `init` has added, in one transaction. Tables of this version stay as they are.
pub async fn fill_new_columns(settings: &Settings, database: &mut Connection) -> Result<()> {
    let province = settings.province.to_string();
    if Cursor::check_province(database, &province).await? == VERSION {
        return Ok(());
    }
    let (mut cursor, version) = Cursor::lock_any_version(database, &province).await?;
    if version < VERSION && cursor.phase != Phase::New {
        renumber_calls(database, &mut cursor).await?;
        derive_from_postings(database, &cursor).await?;
        let ledger = Ledger::open(settings)?;
        let status = ledger.status().await?;
        let is_handed_back = matches!(cursor.phase, Phase::Inside | Phase::HandedBack);
        if cursor.has_ledger_of(&status) {
            cursor.ledger.clone_from(&status.ledger);
            if status.is_externally_held() && !is_handed_back {
                cursor.outside_since = last_changeover_ms(&status);
                load_spent_from_ledger(&ledger, database, &cursor, &status).await?;
            }
        }
    }
    cursor.commit(database).await
}

/// Gives each waiting call a reference of its own.
async fn renumber_calls(database: &mut Connection, cursor: &mut Cursor) -> Result<()> {
    let sql = "SELECT person FROM gongji_waiting WHERE person > ? AND place = 0 ORDER BY person LIMIT 1000";
    let mut after = String::new();
    loop {
        let persons = store::persons(database, sql, &after).await?;
        let Some(last) = persons.last() else { return Ok(()) };
        after.clone_from(last);
        let mut batch =
            Batch::load(database, &[], &Vec::from_iter(persons.iter().map(String::as_str))).await?;
        for call in batch.plan.accounts.values_mut().flat_map(|account| &mut account.calls) {
            // In version 1, the unfreeze of an application had the reference of its freeze. No other waiting
            // call has that prefix.
            call.reference =
                format!("{}:{}", call.reference.replace("gongji:A:", "gongji:U:"), cursor.new_serial());
        }
        batch.save(database).await?;
    }
}

/// Computes `spent` and `opening` from the postings. They are right unless old postings were deleted.
async fn derive_from_postings(database: &mut Connection, cursor: &Cursor) -> Result<()> {
    database.script("UPDATE gongji_accounts SET spent = -amount, opening = amount").await?;
    let sums = format!(
        "(SELECT person, SUM({HANDED_OVER_SQL}) AS handed, SUM({SPENT_SQL}) AS booked FROM gongji_postings \
         WHERE outside = 1 AND log_index < ? GROUP BY person) AS sums"
    );
    let changes = "SET spent = handed - amount, opening = booked - handed + amount";
    let same_person = "sums.person = gongji_accounts.person";
    let sql = match database.dialect() {
        Dialect::Postgresql => format!("UPDATE gongji_accounts {changes} FROM {sums} WHERE {same_person}"),
        Dialect::Mysql => format!("UPDATE gongji_accounts JOIN {sums} ON {same_person} {changes}"),
    };
    database.query(&sql, &[Parameter::Number(cursor.next_index)]).await.map(drop)
}

/// Replaces `spent` by the ledger's own figure at the cursor: that of its list, less what has happened since.
/// This needs no old postings, but the feed since the cursor.
async fn load_spent_from_ledger(
    ledger: &Ledger,
    database: &mut Connection,
    cursor: &Cursor,
    status: &LedgerStatus,
) -> Result<()> {
    let gap = Gap::find(ledger, cursor, status).await?;
    if gap.feed_from.is_none() {
        tracing::warn!(
            "the feed does not go on at the cursor, so what was spent is taken from gongji_postings"
        );
        return Ok(());
    }
    database.script("UPDATE gongji_accounts SET opening = opening + spent, spent = 0").await?;
    let mut list = listing::open(ledger, status).await?;
    while let Some(rows) = listing::next_page(database, &mut list).await? {
        let persons: Vec<&str> = rows.iter().flat_map(listing::ids).collect();
        let mut batch = Batch::load(database, &[], &persons).await?;
        for row in &rows {
            let openings =
                row.former_ids.iter().map(|former| std::mem::take(&mut batch.plan.account(former).opening));
            let former_opening: i64 = openings.sum();
            let account = batch.plan.account(&row.person);
            account.opening += former_opening;
            account.shift_spent(parse_signed_fen(&row.spent)?);
        }
        batch.save(database).await?;
    }

    let from = gap.lost_from.unwrap_or(cursor.reflected_index() + 1);
    let mut since =
        with_keep_alive(database, spent_in_feed(ledger, from.cast_unsigned(), list.index())).await?;
    let sql = format!(
        "SELECT person, CONCAT(SUM({SPENT_SQL})) FROM gongji_postings WHERE outside = 1 AND log_index >= ? AND log_index < ? \
         GROUP BY person"
    );
    for lost in database.query(&sql, &[from, cursor.next_index].map(Parameter::Number)).await? {
        *since.entry(lost.text(0)).or_default() -= lost.number(1)?;
    }
    for page in Vec::from_iter(since.keys().map(String::as_str)).chunks(PAGE_ACCOUNTS) {
        let mut batch = Batch::load(database, &[], page).await?;
        page.iter().for_each(|person| batch.plan.account(person).shift_spent(-since[*person]));
        batch.save(database).await?;
    }
    Ok(())
}

/// What each person of the province has spent from one index up to another.
async fn spent_in_feed(ledger: &Ledger, from: u64, last: u64) -> Result<BTreeMap<String, i64>> {
    let mut spent: BTreeMap<String, i64> = BTreeMap::new();
    let mut feed = ledger.client.feed(Some(from));
    let mut next = from;
    while next <= last {
        let page = feed.next().await.map_err(ledger_error)?;
        next = page.next;
        let postings =
            page.events.iter().filter(|event| event.index <= last).flat_map(|event| &event.postings);
        for posting in
            postings.filter(|posting| posting.outside && posting.area.starts_with(&ledger.province))
        {
            let sign = match posting.kind() {
                PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => 1,
                PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => -1,
                _ => continue,
            };
            *spent.entry(posting.person.clone()).or_default() += sign * fen(&posting.amount)?;
        }
    }
    Ok(spent)
}
