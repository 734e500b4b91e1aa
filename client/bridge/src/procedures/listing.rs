//! Brings the tables into line with the ledger's list of accounts at one index.
//!
//! This happens in one transaction that locks nothing of the book: the calls go to `gongji_waiting`, and are
//! made later.

use super::account::{ListedAccount, TAKE_OVER_PREFIX};
use super::bridge::with_keep_alive;
use super::cursor::Cursor;
use super::database::{Connection, Parameter};
use super::ids::Returning;
use super::plan::{OpenApplication, Phase, Plan};
use super::store::{Batch, unended_applications};
use crate::call::{DEBIT_PREFIX, fen, funding_reference, parse_signed_fen};
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::ledger::{Ledger, LedgerStatus, ledger_error};
use client::v1::{BookAccount, DebitAccount, DebitReason, FreedId};
use client::{BookAccounts, RequestId};
use proto::text;
use std::collections::BTreeMap;
use std::time::SystemTime;

const PAGE_APPLICATIONS: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The book is right, and the quotas are frozen in it. The feed will bring the open applications.
    TakeOver,
    /// Like `TakeOver`, but the feed continues after the list. Money that the ledger no longer holds stays
    /// frozen.
    TakeOverAgain,
    /// The book matches the tables, and is corrected by their differences to the ledger.
    Correction,
}

/// Starts listing the accounts, and checks that the list matches the cluster, index and keeper of `status`.
pub async fn open(ledger: &Ledger, status: &LedgerStatus) -> Result<BookAccounts> {
    let begin = async || ledger.client.book_accounts(&ledger.province).await.map_err(ledger_error);
    let mut list = begin().await?;
    if list.is_outside() != status.is_externally_held() {
        advance_ledger_time(ledger).await?;
        list = begin().await?;
    }
    let is_same_cluster = ledger.identify().await?.cluster == status.cluster;
    if !is_same_cluster
        || list.index().cast_signed() < status.index
        || list.is_outside() != status.is_externally_held()
    {
        return Err(BridgeError::new(
            Exit::Unreachable,
            text!("ledger: it has changed while its accounts were listed"),
        ));
    }
    Ok(list)
}

/// Makes the ledger write an entry. A list has the time of the last entry, which in an idle ledger is before
/// the changeover. The entry is a debit of a person who does not exist, so it is refused and changes nothing.
async fn advance_ledger_time(ledger: &Ledger) -> Result<()> {
    let nobody = RequestId::fresh();
    let debit = DebitAccount {
        person: nobody.to_string(),
        amount: None,
        reason: DebitReason::Returned.into(),
        reference: format!("{DEBIT_PREFIX}{nobody}"),
    };
    ledger.client.call(debit).send().await.map(drop).map_err(ledger_error)
}

/// The next rows of a list.
pub async fn next_page(
    database: &mut Connection,
    list: &mut BookAccounts,
) -> Result<Option<Vec<BookAccount>>> {
    // A keep-alive, because many pages in a row may cause no other statement.
    database.script("SELECT 1").await?;
    with_keep_alive(database, async { list.next().await.map_err(ledger_error) }).await
}

/// All ids of an account's owner.
pub fn ids(row: &BookAccount) -> impl Iterator<Item = &str> {
    row.former_ids.iter().chain([&row.person]).map(String::as_str)
}

/// Lists the accounts, and changes the tables. Returns the index of the list, but does not move the cursor.
pub async fn apply(
    ledger: &Ledger,
    database: &mut Connection,
    cursor: &mut Cursor,
    status: &LedgerStatus,
    purpose: Purpose,
) -> Result<i64> {
    loop {
        let mut list = with_keep_alive(database, open(ledger, status)).await?;
        let index = list.index().cast_signed();
        let unended = unended_applications(database).await?;
        database.script("SAVEPOINT gongji_list").await?;
        let mut listing = Listing { cursor, purpose, index, now: status.now(), unended, missed: Vec::new() };
        if purpose != Purpose::Correction {
            listing.mark_applications_lost(database).await?;
        }
        while let Some(rows) = next_page(database, &mut list).await? {
            listing.apply_page(database, &rows).await?;
        }
        if listing.missed.is_empty() {
            listing.mark_applications_lost(database).await?;
            listing.empty_unlisted(database).await?;
            return Ok(index);
        }
        // Some accounts were compared with another person's rows. Roll back, move those rows to the right
        // ids, and list again.
        database.script("ROLLBACK TO SAVEPOINT gongji_list").await?;
        free_missed_ids(database, listing.missed).await?;
    }
}

/// An id that a person has lost in a part of the feed that was not booked.
struct MissedId {
    freed: FreedId,
    /// The present id of that person.
    person: String,
}

/// Moves the rows under freed ids to the current ids of the persons who have lost them.
async fn free_missed_ids(database: &mut Connection, mut missed: Vec<MissedId>) -> Result<()> {
    missed.sort_by_key(|missed| missed.freed.index);
    let ids = missed.iter().flat_map(|missed| [missed.freed.id.as_str(), &missed.person]);
    let mut batch = Batch::load_with_ids(database, &[], &[], &Vec::from_iter(ids)).await?;
    let plan = &mut batch.plan;
    let mut new_ids = BTreeMap::new();
    for MissedId { freed, person } in &missed {
        // The tables may have missed the join, too. They then have two accounts already.
        if !freed.join_undone || plan.share(&freed.id).is_some() {
            new_ids.entry(freed.id.as_str()).or_insert(person.as_str());
        }
    }
    plan.move_all(&new_ids);
    for MissedId { freed, person } in &missed {
        let index = freed.index.cast_signed();
        plan.account(&freed.id).free_id(index);
        match plan.share(&freed.id) {
            _ if !freed.join_undone => {}
            Some(share) => plan.part(person, Returning { id: &freed.id, spent: share.spent }),
            // The join was missed, or preceded the take-over. An operator must confirm both ids.
            None => plan.account(person).free_id(index),
        }
    }
    batch.save(database).await
}

struct Listing<'a> {
    cursor: &'a mut Cursor,
    purpose: Purpose,
    index: i64,
    /// The time by the ledger's clock.
    now: SystemTime,
    /// The open applications of the tables whose donors were not listed yet.
    unended: BTreeMap<String, Vec<String>>,
    missed: Vec<MissedId>,
}

impl Listing<'_> {
    async fn apply_page(&mut self, database: &mut Connection, rows: &[BookAccount]) -> Result<()> {
        self.note_freed_ids(database, rows).await?;
        let mut accounts = Vec::new();
        for row in rows {
            let listed = ListedAccount {
                total: fen(&row.total)?,
                available: fen(&row.available)?,
                spent: parse_signed_fen(&row.spent)?,
                is_uncovered: row.uncovered,
            };
            if listed != ListedAccount::default()
                || !row.applications.is_empty()
                || !row.former_ids.is_empty()
            {
                let known: Vec<String> =
                    ids(row).filter_map(|id| self.unended.remove(id)).flatten().collect();
                accounts.push((row, listed, known));
            }
        }
        let persons: Vec<&str> = accounts.iter().flat_map(|(row, ..)| ids(row)).collect();
        let known = accounts.iter().flat_map(|(.., known)| known);
        let open = rows.iter().flat_map(|row| &row.applications).map(|open| &open.application);
        let applications: Vec<&str> = known.chain(open).map(String::as_str).collect();
        let mut batch = Batch::load(database, &applications, &persons).await?;

        let plan = &mut batch.plan;
        for (row, listed, known) in &accounts {
            for id in known.iter().filter(|id| row.applications.iter().all(|open| open.application != **id)) {
                plan.mark_application_lost(id);
            }
            for former in row.former_ids.iter().filter(|former| **former != row.person) {
                plan.rename(former, &row.person);
            }
            self.apply_account(plan, &row.person, *listed);
            if *listed != ListedAccount::default() {
                plan.account(&row.person).listed_index = self.index;
            }
            if self.purpose != Purpose::TakeOver {
                self.open_applications(plan, row, known)?;
            }
        }
        batch.save(database).await
    }

    /// Marks the list's freed ids as freed in the tables. Ids whose rows still belong to the former holder go
    /// to `missed` instead.
    async fn note_freed_ids(&mut self, database: &mut Connection, rows: &[BookAccount]) -> Result<()> {
        // A cursor that is ahead of the ledger does not say what the tables have seen.
        let booked_index =
            if self.cursor.reflected_index() <= self.index { self.cursor.reflected_index() } else { 0 };
        let ids = rows.iter().flat_map(|row| &row.freed_ids).map(|freed| freed.id.as_str());
        let mut batch = Batch::load(database, &[], &Vec::from_iter(ids)).await?;
        for row in rows {
            for freed in &row.freed_ids {
                let index = freed.index.cast_signed();
                let account = batch.plan.account(&freed.id);
                if index > account.freed_index.max(booked_index) && self.cursor.phase != Phase::New {
                    self.missed.push(MissedId { freed: freed.clone(), person: row.person.clone() });
                } else {
                    account.free_id(index);
                }
            }
        }
        batch.save(database).await
    }

    fn apply_account(&mut self, plan: &mut Plan, person: &str, listed: ListedAccount) {
        let index = self.index;
        let account = plan.account(person);
        match self.purpose {
            Purpose::Correction => {
                account.correct(index, listed, &self.cursor.new_reference("gongji:R", index))
            }
            Purpose::TakeOver | Purpose::TakeOverAgain => {
                account.take_over(index, listed, &self.cursor.new_reference(TAKE_OVER_PREFIX, index))
            }
        }
    }

    /// Takes the open applications of an account, except those that are open in the tables, too.
    fn open_applications(&self, plan: &mut Plan, row: &BookAccount, known: &[String]) -> Result<()> {
        for listed in row.applications.iter().filter(|listed| !known.contains(&listed.application)) {
            let id = &listed.application;
            let index = id.split('-').next().and_then(|index| index.parse().ok());
            let index: i64 = index.ok_or_else(|| unreadable(text!("the id of an event")))?;
            let relation =
                plan.applications.get(id).map(|earlier| earlier.relation.clone()).unwrap_or_default();
            let open = OpenApplication {
                id,
                donor: &row.person,
                relation: &relation,
                amount: fen(&listed.amount)?,
                index,
                lapses_at: listed.lapses_at.and_then(|at| SystemTime::try_from(at).ok()),
            };
            let mut reference = funding_reference(id);
            if self.purpose == Purpose::TakeOverAgain || index <= self.cursor.reflected_index() {
                // The book may know the usual reference from an earlier freeze.
                reference = format!("{reference}:{}", self.index);
            }
            plan.open_application(&open, reference, self.now);
        }
        Ok(())
    }

    /// Ends the applications of all donors that were not listed so far.
    async fn mark_applications_lost(&mut self, database: &mut Connection) -> Result<()> {
        let unended = std::mem::take(&mut self.unended);
        let ids: Vec<&str> = unended.values().flatten().map(String::as_str).collect();
        for page in ids.chunks(PAGE_APPLICATIONS) {
            let mut batch = Batch::load(database, page, &[]).await?;
            page.iter().for_each(|id| batch.plan.mark_application_lost(id));
            batch.save(database).await?;
        }
        Ok(())
    }

    /// Empties the accounts that the tables have and the list lacks.
    async fn empty_unlisted(&mut self, database: &mut Connection) -> Result<()> {
        let sql =
            "SELECT person, listed_index FROM gongji_accounts WHERE person > ? ORDER BY person LIMIT 10000";
        let index = self.index.to_string();
        let mut after = String::new();
        loop {
            let rows = database.query(sql, &[Parameter::Text(&after)]).await?;
            let Some(last) = rows.last() else { return Ok(()) };
            after = last.text(0);
            let persons: Vec<&str> =
                rows.iter().filter(|row| row.0[1] != index).map(|row| row.0[0].as_str()).collect();
            let mut batch = Batch::load(database, &[], &persons).await?;
            for person in persons {
                self.apply_account(&mut batch.plan, person, ListedAccount::default());
            }
            batch.save(database).await?;
        }
    }
}
