//! Handles accounts that are externally held again, after the ledger has kept them for a while without a
//! complete hand-back.
//!
//! The quotas have stayed frozen in the book, and the ledger has paid from them. So each account is corrected
//! by its difference to the ledger's list, as after a restore.

use super::bridge::with_keep_alive;
use super::cursor::{Cursor, last_changeover_ms};
use super::database::{Connection, Parameter};
use super::restore;
use crate::error::Result;
use crate::keeping::{is_externally_held_again, may_have_credited};
use crate::ledger::{Ledger, LedgerStatus};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComebackOutcome {
    /// The accounts have not become externally held again since the changeover that the tables record.
    None,
    Corrected,
    /// The ledger may hold money that the book has, too, or the take-over had not ended. Nothing is changed.
    NeedsOperator,
}

/// Corrects the accounts if they are externally held again. The cursor must be locked.
pub async fn follow(
    ledger: &Ledger,
    database: &mut Connection,
    cursor: &mut Cursor,
    status: &LedgerStatus,
) -> Result<ComebackOutcome> {
    let changeover_ms = cursor.outside_since.cast_unsigned();
    if !with_keep_alive(database, is_externally_held_again(ledger, status, changeover_ms)).await? {
        return Ok(ComebackOutcome::None);
    }
    let mut moved = cursor.clone();
    moved.outside_since = last_changeover_ms(status);
    let unread = cursor.next_index.cast_unsigned();
    if cursor.check_ledger(status).is_err()
        || !restore::can_correct(&moved, status)
        || has_read_credit(database, cursor).await?
        || with_keep_alive(database, may_have_credited(ledger, status, unread)).await?
    {
        return Ok(ComebackOutcome::NeedsOperator);
    }
    *cursor = moved;
    restore::force_correction(ledger, database, cursor, status).await?;
    Ok(ComebackOutcome::Corrected)
}

/// True if the tables have a credit that the ledger has made while it kept the accounts, since the take-over.
async fn has_read_credit(database: &mut Connection, cursor: &Cursor) -> Result<bool> {
    let sql =
        "SELECT line FROM gongji_postings WHERE log_index > ? AND kind = 'CREDITED' AND outside = 0 LIMIT 1";
    Ok(!database.query(sql, &[Parameter::Number(cursor.taken_index)]).await?.is_empty())
}
