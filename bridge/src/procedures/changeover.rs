//! Takes the accounts over from the ledger, and hands them back. Each command may be killed, and run again.

use super::database::{Connection, Parameter};
use super::follow::{Bridge, check_cursor};
use super::plan::{Phase, missed_hand_back};
use super::store::{self, Batch, Cursor};
use crate::call::fen;
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::{AccountKeeping, MAX_CONCURRENT_RELEASES, TICK_INTERVAL, release, wait_for_keeping};
use crate::ledger::{LedgerStatus, ledger_error};
use crate::monitor::Progress;
use crate::request::DEBIT_WINDOW;
use client::Keeper;
use futures::{StreamExt, TryStreamExt, stream};
use language::{message, tr};
use std::pin::pin;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The interval of keep-alive statements to the database while the ledger works.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(500);
/// A page of the persons of whom the ledger holds money.
const HOLDERS_QUERY: &str =
    "SELECT person FROM gongji_accounts WHERE person > ? AND amount > 0 ORDER BY person LIMIT 1000";

/// The index from which a take-over books the ledger's payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartingPoint {
    /// The moment at which the accounts went outside.
    Changeover,
    /// The book has everything up to this index.
    After(u64),
    /// The index at which the accounts are listed. This repeats a take-over, although the tables are in use.
    Again,
}

/// Waits for the ledger, and keeps the database from ending an idle transaction meanwhile.
async fn with_keep_alive<T>(database: &mut Connection, work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut work = pin!(work);
    loop {
        match timeout(KEEP_ALIVE_INTERVAL, &mut work).await {
            Ok(done) => return done,
            Err(_) => database.script("SELECT 1").await?,
        }
    }
}

/// Fails if the book has refused calls.
fn check_none_refused(refused: i64) -> Result<()> {
    if refused == 0 {
        return Ok(());
    }
    let error = BridgeError::new(
        Exit::Differs,
        message!("the book has refused calls for {refused} accounts", refused),
    );
    Err(error.next(message!(
        "SELECT * FROM gongji_waiting; docs/bridge.md says what to do, under \"Refused calls\""
    )))
}

/// The money that the ledger holds of all accounts.
struct HeldTotal {
    accounts: i64,
    /// The sum in yuan.
    sum: String,
}

async fn held_total(bridge: &Bridge) -> Result<HeldTotal> {
    let sql = "SELECT COUNT(*), CONCAT(COALESCE(SUM(amount), 0)) FROM gongji_accounts WHERE amount > 0";
    let row = bridge.database().await?.row(sql, &[]).await?;
    Ok(HeldTotal { accounts: row.number(0)?, sum: proto::amount::format_signed(row.number(1)?) })
}

/// Follows the feed until everything up to an index is booked and debited.
async fn catch_up(bridge: &Bridge, index: i64, condition: impl Fn(&Progress) -> bool) -> Result<Progress> {
    let is_done = |progress: &Progress| {
        let is_debited = progress.oldest_debit.is_none_or(|oldest| oldest > index);
        progress.next_index > index && is_debited && progress.has_tried_all && condition(progress)
    };
    bridge.follow(TICK_INTERVAL, is_done).await
}

/// Freezes the quotas in force in the book, and debits what is available in the ledger.
pub async fn take_over(bridge: &Bridge, start: StartingPoint) -> Result<String> {
    Cursor::read(&mut bridge.database().await?, &bridge.ledger.province).await?;
    let status = wait_for_keeping(&bridge.ledger, AccountKeeping::Outside).await?;
    let mut database = bridge.database().await?;
    let mut cursor = Cursor::lock(&mut database, &bridge.ledger.province).await?;
    if start == StartingPoint::Again || matches!(cursor.phase, Phase::New | Phase::HandedBack) {
        cursor = import_accounts(bridge, &mut database, &status, start).await?;
    } else if cursor.phase == Phase::Leaving {
        cursor.phase = Phase::Following;
    } else if cursor.phase == Phase::Inside {
        return Err(missed_hand_back());
    }
    cursor.check_usable(&status.cluster)?;
    cursor.commit(&mut database).await?;
    drop(database);

    tracing::info!(index = cursor.taken_index, "the accounts are listed; freezing and debiting");
    check_none_refused(catch_up(bridge, cursor.taken_index, |_| true).await?.refused)?;
    let HeldTotal { accounts, sum } = held_total(bridge).await?;
    Ok(tr!(
        "taken over at index {}: {sum} yuan of {accounts} accounts are frozen for the ledger",
        cursor.taken_index,
        sum,
        accounts
    ))
}

/// Writes the ledger's accounts into the tables, with the freezes as waiting calls. It locks nothing of the book.
async fn import_accounts(
    bridge: &Bridge,
    database: &mut Connection,
    status: &LedgerStatus,
    start: StartingPoint,
) -> Result<Cursor> {
    let ledger = &bridge.ledger;
    let opened = async {
        ledger.client.accounts(Keeper::Province(ledger.province.clone())).await.map_err(ledger_error)
    };
    let mut accounts = with_keep_alive(database, opened).await?;
    let last = accounts.index();
    let index = accounts.index().cast_signed();
    while let Some(rows) =
        with_keep_alive(database, async { accounts.next().await.map_err(ledger_error) }).await?
    {
        let mut with_money = Vec::new();
        for row in &rows {
            let available = fen(&row.available)?;
            let in_force = fen(&row.reserved)? + fen(&row.held)?;
            if available + in_force > 0 {
                with_money.push((row.person.as_str(), available, in_force));
            }
        }
        let persons: Vec<&str> = with_money.iter().map(|(person, ..)| *person).collect();
        let mut batch = Batch::load(database, &[], &persons).await?;
        for (person, available, in_force) in with_money {
            batch.plan.account(person).apply_listing(index, available, in_force);
        }
        batch.save(database).await?;
        database.script("SELECT 1").await?;
    }

    if start == StartingPoint::Again {
        // Money that the ledger no longer holds stays frozen, and so do the freezes of open applications.
        let sql = "UPDATE gongji_accounts SET amount = 0, not_frozen = 0, pending = 0, debit_index = 0 \
             WHERE listed_index <> ? AND amount + pending + debit_index > 0";
        database.query(sql, &[Parameter::Number(index)]).await?;
        database
            .script("UPDATE gongji_applications SET state = 'lost' WHERE state IN ('frozen', 'declining')")
            .await?;
    }

    let next = match start {
        StartingPoint::Changeover => with_keep_alive(database, ledger.index_at(status.since(), last)).await?,
        StartingPoint::After(booked) if booked <= last => booked + 1,
        StartingPoint::After(_) => {
            return Err(BridgeError::new(
                Exit::Usage,
                message!("--booked-until: the ledger ends at {last}", last),
            ));
        }
        StartingPoint::Again => last + 1,
    };
    let sql = "SELECT log_index FROM gongji_events WHERE log_index >= ? LIMIT 1";
    if !database.query(sql, &[Parameter::Number(next.cast_signed())]).await?.is_empty() {
        let error = BridgeError::new(
            Exit::WrongState,
            message!("gongji_events has events from index {next} on already", next),
        );
        return Err(error.next(message!(
            "if the ledger has lost them, move these rows out of gongji_events and gongji_postings"
        )));
    }
    Ok(Cursor {
        cluster: status.cluster.clone(),
        phase: Phase::Following,
        taken_index: index,
        next_index: next.cast_signed(),
    })
}

/// Takes the frozen money out of the book, once the ledger keeps the accounts again. The ledger has it already.
pub async fn hand_back(bridge: &Bridge) -> Result<String> {
    let province = &bridge.ledger.province;
    let done = tr!("handed back: nothing is frozen for the ledger");
    if Cursor::read(&mut bridge.database().await?, province).await?.phase == Phase::HandedBack {
        return Ok(done);
    }

    // A debit that was sent before the changeover may still arrive during its window.
    let mut status = wait_for_keeping(&bridge.ledger, AccountKeeping::Inside).await?;
    while status.time <= status.since() + DEBIT_WINDOW {
        sleep(5 * TICK_INTERVAL).await;
        status = wait_for_keeping(&bridge.ledger, AccountKeeping::Inside).await?;
    }
    let is_done = |progress: &Progress| {
        progress.next_index > status.index && progress.applications == 0 && progress.has_tried_all
    };
    bridge.follow(TICK_INTERVAL, is_done).await?;

    let mut database = bridge.database().await?;
    let mut after = String::new();
    loop {
        let mut cursor = Cursor::lock(&mut database, province).await?;
        if cursor.phase == Phase::PartlyBooked {
            return Err(store::partly_booked());
        }
        let persons = store::persons(&mut database, HOLDERS_QUERY, &after).await?;
        let mut batch =
            Batch::load(&mut database, &[], &Vec::from_iter(persons.iter().map(String::as_str))).await?;
        for account in batch.plan.accounts.values_mut() {
            account.spend(account.amount, &format!("gongji:H:{}", cursor.as_of()));
            account.debit_index = 0;
        }
        batch.call_book(&mut database).await?;
        batch.save(&mut database).await?;
        let refused = store::refused(&mut database).await?;
        let is_over = cursor.phase == Phase::HandedBack || (persons.is_empty() && refused == 0);
        cursor.phase = if is_over { Phase::HandedBack } else { Phase::Inside };
        cursor.commit(&mut database).await?;
        match persons.last() {
            Some(last) => after.clone_from(last),
            None => return check_none_refused(refused).map(|()| done),
        }
    }
}

/// Declines all applications from now on, and ends the relations of all donors of whom the ledger holds money.
pub async fn leave(bridge: &Bridge) -> Result<String> {
    let ledger = &bridge.ledger;
    let mut database = bridge.database().await?;
    let mut cursor = Cursor::lock(&mut database, &ledger.province).await?;
    let status = with_keep_alive(&mut database, ledger.status()).await?;
    check_cursor(&cursor, &status)?;
    if !status.is_outside() || cursor.phase == Phase::Inside {
        return Err(BridgeError::new(Exit::WrongState, message!("the ledger keeps the accounts"))
            .next("gongji-bridge hand-back"));
    }
    cursor.phase = Phase::Leaving;
    cursor.commit(&mut database).await?;
    catch_up(bridge, status.index, |progress| progress.applications == 0).await?;

    let mut database = bridge.database().await?;
    let mut after = String::new();
    let mut released = 0;
    loop {
        let persons = store::persons(&mut database, HOLDERS_QUERY, &after).await?;
        let Some(last) = persons.last() else { break };
        after.clone_from(last);
        let releases = stream::iter(&persons)
            .map(|person| release(ledger, person))
            .buffer_unordered(MAX_CONCURRENT_RELEASES);
        released +=
            with_keep_alive(&mut database, releases.try_collect::<Vec<usize>>()).await?.iter().sum::<usize>();
    }
    check_none_refused(catch_up(bridge, ledger.status().await?.index, |_| true).await?.refused)?;

    let HeldTotal { accounts, sum } = held_total(bridge).await?;
    if accounts == 0 {
        return Ok(tr!(
            "left: {released} relations have ended, and nothing is frozen for the ledger",
            released
        ));
    }
    let what = message!(
        "{released} relations have ended, but the ledger still holds {sum} yuan of {accounts} accounts",
        released,
        sum,
        accounts
    );
    let next = message!(
        "keep the bridge running until open holds and delayed returns have ended, then run this again"
    );
    Err(BridgeError::new(Exit::Differs, what).next(next))
}
