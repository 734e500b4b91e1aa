//! Follows the ledger across a restore, a recovery, or a part of the feed that is gone.
//!
//! If the feed goes on at the cursor, nothing is lost. Otherwise each account is corrected by its difference
//! to the ledger's list, which takes back what the ledger has lost and books what the bridge has missed.

use super::bridge::with_keep_alive;
use super::cursor::{Cursor, last_changeover_ms};
use super::database::{Connection, Parameter};
use super::listing::{self, Purpose};
use super::plan::{self, Phase};
use super::store::{self, Batch};
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::ledger::{Ledger, LedgerStatus, ledger_error};
use client::Error;
use client::v1::event::Kind;
use proto::text;
use std::time::Duration;
use tokio::time::timeout;

const FEED_TIMEOUT: Duration = Duration::from_secs(30);

/// The answer of the nodes to a reader that resumes at an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Resumption {
    GoesOn,
    /// A restore has rolled back the entries from this index on.
    LostFrom(i64),
    /// The nodes no longer have that part of the feed.
    Gone,
}

async fn probe_feed_resumption(ledger: &Ledger, index: i64) -> Result<Resumption> {
    let mut feed = ledger.client.feed(Some(index.cast_unsigned()));
    let page = timeout(FEED_TIMEOUT, feed.next()).await;
    match (page, feed.lost()) {
        (Ok(Ok(_)), _) => Ok(Resumption::GoesOn),
        (_, Some(lost)) => Ok(Resumption::LostFrom(lost.start.cast_signed())),
        (Ok(Err(Error::Compacted { .. })), None) => Ok(Resumption::Gone),
        (Ok(Err(error)), None) => Err(ledger_error(error)),
        (Err(_), None) => Err(BridgeError::new(Exit::Unreachable, text!("ledger: the feed does not answer"))),
    }
}

/// How the tables and the feed diverge.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Gap {
    /// The first index that the tables have, and the ledger has lost.
    pub lost_from: Option<i64>,
    /// The index from which the feed has all that the tables lack. None if the nodes no longer have it.
    pub feed_from: Option<i64>,
}

impl Gap {
    pub async fn find(ledger: &Ledger, cursor: &Cursor, status: &LedgerStatus) -> Result<Gap> {
        if cursor.reflected_index() > status.index {
            return Ok(Gap::default());
        }
        let first = probe_feed_resumption(ledger, cursor.reflected_index() + 1).await?;
        let lost_from = if let Resumption::LostFrom(index) = first { Some(index) } else { None };
        let from = cursor.next_index.min(lost_from.unwrap_or(i64::MAX));
        let second =
            if from > cursor.reflected_index() { first } else { probe_feed_resumption(ledger, from).await? };
        Ok(Gap { lost_from, feed_from: (second == Resumption::GoesOn).then_some(from) })
    }
}

/// True if the book can be corrected by the differences between the tables and the ledger. That is not so for
/// another ledger, after another changeover, or while payments from before the take-over are not booked.
pub fn can_correct(cursor: &Cursor, status: &LedgerStatus) -> bool {
    let has_our_changeover = if status.is_externally_held() {
        last_changeover_ms(status) == cursor.outside_since
    } else {
        last_changeover_ms(status) > cursor.outside_since
    };
    let is_taken_over =
        cursor.next_index > cursor.taken_index || cursor.corrected_index == cursor.taken_index;
    cursor.check_phase().is_ok() && cursor.has_ledger_of(status) && has_our_changeover && is_taken_over
}

/// Moves the tables to the cluster that a restore has made, unless another bridge has. Returns the new
/// cursor.
pub async fn follow(ledger: &Ledger, database: &mut Connection, status: &LedgerStatus) -> Result<Cursor> {
    let mut cursor = Cursor::lock(database, &ledger.province).await?;
    if cursor.cluster != status.cluster {
        cursor.check_ledger(status)?;
        tracing::warn!(
            cluster = status.cluster,
            "the ledger was restored into another cluster; following it"
        );
        let gap = with_keep_alive(database, Gap::find(ledger, &cursor, status)).await?;
        if gap.lost_from.is_none() && gap.feed_from.is_some() {
            cursor.join(status);
        } else if can_correct(&cursor, status) {
            correct(ledger, database, &mut cursor, status, gap).await?;
        } else {
            let what = text!("the ledger was restored, and its changeover does not fit the take-over");
            return Err(BridgeError::new(Exit::WrongState, what).next(text!(
                "see \"Recover\" in docs/alternatives/bridge-procedures.md, then gongji-bridge take-over --again"
            )));
        }
    }
    cursor.commit(database).await?;
    Ok(cursor)
}

/// Corrects the accounts because the operator asks for it, whether or not the feed goes on.
pub async fn force_correction(
    ledger: &Ledger,
    database: &mut Connection,
    cursor: &mut Cursor,
    status: &LedgerStatus,
) -> Result<()> {
    let gap = with_keep_alive(database, Gap::find(ledger, cursor, status)).await?;
    correct(ledger, database, cursor, status, gap).await
}

async fn correct(
    ledger: &Ledger,
    database: &mut Connection,
    cursor: &mut Cursor,
    status: &LedgerStatus,
    gap: Gap,
) -> Result<()> {
    if let Some(lost_from) = gap.lost_from {
        undo_lost_events(database, lost_from).await?;
    }
    let index = listing::apply(ledger, database, cursor, status, Purpose::Correction).await?;
    cursor.join(status);
    cursor.taken_index = index;
    cursor.corrected_index = index;
    cursor.next_index = gap.feed_from.unwrap_or(index + 1);
    cursor.phase = match cursor.phase {
        _ if !status.is_externally_held() => Phase::Inside,
        Phase::Leaving => Phase::Leaving,
        _ => Phase::Following,
    };
    tracing::warn!(index, lost_from = gap.lost_from, "the accounts get their differences to the ledger");
    store::check_no_events_from(database, cursor.next_index).await
}

/// Moves the events from an index on into the tables of lost events, and undoes their changes of ids, newest
/// first.
async fn undo_lost_events(database: &mut Connection, lost_from: i64) -> Result<()> {
    let mut end = i64::MAX;
    while end > lost_from {
        let sql = "SELECT log_index FROM gongji_events WHERE log_index >= ? AND log_index < ? \
             ORDER BY log_index DESC LIMIT 1 OFFSET 10000";
        let rows = database.query(sql, &[lost_from, end].map(Parameter::Number)).await?;
        let start = rows.first().map_or(Ok(lost_from), |row| row.number(0))?;
        let range = [start, end].map(Parameter::Number);
        let in_range = "WHERE log_index >= ? AND log_index < ?";

        let sql = format!(
            "SELECT CONCAT(body) FROM gongji_events {in_range} \
             AND kind IN ('id_replaced', 'id_freed', 'join_undone') ORDER BY log_index DESC, place DESC, number DESC"
        );
        for row in database.query(&sql, &range).await? {
            let event = store::decode(&row.text(0))?;
            let change = plan::kind(&event).ok_or_else(|| unreadable(text!("an event")))?;
            let mut batch = match change {
                Kind::IdReplaced(ids) if !ids.joined => {
                    Batch::load(database, &[], &[&ids.former, &ids.person]).await?
                }
                Kind::IdReplaced(ids) => {
                    Batch::load_with_ids(database, &[], &[], &[&ids.former, &ids.person]).await?
                }
                _ => Batch::load_with_ids(database, &[], &[], &plan::changed_ids(&event)).await?,
            };
            batch.plan.take_back(change);
            batch.save(database).await?;
        }
        for table in ["events", "postings"] {
            let copy = format!("INSERT INTO gongji_lost_{table} SELECT * FROM gongji_{table} {in_range}");
            database.query(&copy, &range).await?;
            database.query(&format!("DELETE FROM gongji_{table} {in_range}"), &range).await?;
        }
        end = start;
    }
    Ok(())
}
