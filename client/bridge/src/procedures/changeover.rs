//! Takes the accounts over from the ledger, and hands them back. Each command may be killed, and run again.

use super::bridge::{Bridge, with_keep_alive};
use super::comeback::{self, ComebackOutcome};
use super::cursor::{Cursor, last_changeover_ms, partly_booked};
use super::database::Connection;
use super::follow::follow;
use super::listing::{self, Purpose};
use super::plan::{Phase, missed_hand_back};
use super::restore;
use super::store::{self, Batch, Waiting};
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::{
    AccountKeeping, MAX_CONCURRENT_RELEASES, TICK_INTERVAL, Task, ledger_keeps_accounts, release,
    wait_for_keeping,
};
use crate::ledger::LedgerStatus;
use crate::monitor::Progress;
use crate::request::DEBIT_WINDOW;
use futures::{StreamExt, TryStreamExt, stream};
use program::tr;
use proto::text;
use tokio::time::sleep;

/// A page of the persons of whom the ledger holds money.
const HOLDERS_QUERY: &str =
    "SELECT person FROM gongji_accounts WHERE person > ? AND amount > 0 ORDER BY person LIMIT 1000";

/// The index from which a take-over books the ledger's payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartingPoint {
    /// The changeover at which the accounts became externally held.
    Changeover,
    /// The book has everything up to this index.
    After(u64),
    /// The index at which the accounts are listed. This repeats a take-over, although the tables are in use.
    Again,
}

fn check_none_waiting(progress: &Progress) -> Result<()> {
    let what = match (progress.refused, progress.waiting) {
        (_, 0) => return Ok(()),
        (0, waiting) => text!("the book has not done the calls for {waiting} accounts", waiting),
        (refused, _) => text!("the book has refused calls for {refused} accounts", refused),
    };
    Err(BridgeError::new(Exit::Differs, what).next(text!(
        "SELECT * FROM gongji_waiting; docs/alternatives/bridge-procedures.md says what to do, under \"Calls that wait\""
    )))
}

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
    follow(bridge, TICK_INTERVAL, Task::Command, is_done).await
}

/// Freezes the quotas in force in the book, and debits what is available in the ledger.
pub async fn take_over(bridge: &Bridge, start: StartingPoint) -> Result<String> {
    Cursor::read(&mut bridge.database().await?, &bridge.ledger.province).await?;
    let mut status = wait_for_keeping(&bridge.ledger, AccountKeeping::Outside).await?;
    let mut database = bridge.database().await?;
    let mut cursor = Cursor::lock(&mut database, &bridge.ledger.province).await?;
    // A running bridge may have moved the cursor since the status was read.
    status.index = with_keep_alive(&mut database, bridge.ledger.status()).await?.index;
    let comeback = comeback::follow(&bridge.ledger, &mut database, &mut cursor, &status).await?;
    if comeback == ComebackOutcome::Corrected {
        cursor.phase = Phase::Following;
    } else if start == StartingPoint::Again && restore::can_correct(&cursor, &status) {
        restore::force_correction(&bridge.ledger, &mut database, &mut cursor, &status).await?;
    } else if start == StartingPoint::Again || matches!(cursor.phase, Phase::New | Phase::HandedBack) {
        import_accounts(bridge, &mut database, &mut cursor, &status, start).await?;
    } else if cursor.phase == Phase::Inside {
        return Err(missed_hand_back());
    } else {
        cursor.check_ledger(&status)?;
        cursor.phase = Phase::Following;
    }
    cursor.commit(&mut database).await?;
    drop(database);

    tracing::info!(index = cursor.taken_index, "the accounts are listed; freezing and debiting");
    check_none_waiting(&catch_up(bridge, cursor.taken_index, |_| true).await?)?;
    let HeldTotal { accounts, sum } = held_total(bridge).await?;
    Ok(tr!(
        "taken over at index {}: {sum} yuan of {accounts} accounts are frozen for the ledger",
        cursor.taken_index,
        sum,
        accounts
    ))
}

/// Writes the ledger's accounts into the tables, with the freezes as waiting calls. It locks nothing of the
/// book.
async fn import_accounts(
    bridge: &Bridge,
    database: &mut Connection,
    cursor: &mut Cursor,
    status: &LedgerStatus,
    start: StartingPoint,
) -> Result<()> {
    let ledger = &bridge.ledger;
    let purpose = if start == StartingPoint::Again { Purpose::TakeOverAgain } else { Purpose::TakeOver };
    let index = listing::apply(ledger, database, cursor, status, purpose).await?;
    let last = index.cast_unsigned();

    let next = match start {
        StartingPoint::Changeover => with_keep_alive(database, ledger.index_at(status.since(), last)).await?,
        StartingPoint::After(booked) if booked <= last => booked + 1,
        StartingPoint::After(_) => {
            return Err(BridgeError::new(
                Exit::Usage,
                text!("--booked-until: the ledger ends at {last}", last),
            ));
        }
        StartingPoint::Again => last + 1,
    };
    let next = next.cast_signed();
    store::check_no_events_from(database, next).await?;
    cursor.join(status);
    cursor.phase = Phase::Following;
    cursor.outside_since = last_changeover_ms(status);
    cursor.taken_index = index;
    cursor.next_index = next;
    cursor.corrected_index = 0;
    Ok(())
}

/// Begins a transaction of a hand-back. Fails if the accounts are externally held again.
async fn lock_for_hand_back(bridge: &Bridge, database: &mut Connection) -> Result<Cursor> {
    let cursor = Cursor::lock(database, &bridge.ledger.province).await?;
    if cursor.phase == Phase::PartlyBooked {
        return Err(partly_booked());
    }
    Task::HandBack.may_book(&bridge.ledger, &with_keep_alive(database, bridge.ledger.status()).await?)?;
    Ok(cursor)
}

/// Takes the frozen money out of the book, once the ledger keeps the accounts again. The ledger has it
/// already.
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
    follow(bridge, TICK_INTERVAL, Task::HandBack, is_done).await?;

    let mut database = bridge.database().await?;
    let mut after = String::new();
    loop {
        let mut cursor = lock_for_hand_back(bridge, &mut database).await?;
        let persons = store::persons(&mut database, HOLDERS_QUERY, &after).await?;
        let mut batch =
            Batch::load(&mut database, &[], &Vec::from_iter(persons.iter().map(String::as_str))).await?;
        for account in batch.plan.accounts.values_mut() {
            account.spend(account.amount, &cursor.new_reference("gongji:H", cursor.reflected_index()));
        }
        batch.save(&mut database).await?;
        if cursor.phase != Phase::HandedBack {
            cursor.phase = Phase::Inside;
        }
        cursor.commit(&mut database).await?;
        let Some(last) = persons.last() else { break };
        after.clone_from(last);
    }
    drop(database);
    check_none_waiting(&follow(bridge, TICK_INTERVAL, Task::HandBack, is_done).await?)?;

    let mut database = bridge.database().await?;
    let mut cursor = lock_for_hand_back(bridge, &mut database).await?;
    // A restore of the ledger may have changed the accounts meanwhile.
    let has_holders = !store::persons(&mut database, HOLDERS_QUERY, "").await?.is_empty();
    if cursor.phase == Phase::Following || has_holders || Waiting::count(&mut database).await?.all() > 0 {
        let error = BridgeError::new(Exit::Differs, text!("the accounts have changed during the hand-back"));
        return Err(error.next(text!("run the command again: it goes on")));
    }
    cursor.phase = Phase::HandedBack;
    cursor.commit(&mut database).await?;
    Ok(done)
}

/// Declines all applications from now on, and ends the relations of all donors of whom the ledger holds
/// money.
pub async fn leave(bridge: &Bridge) -> Result<String> {
    let ledger = &bridge.ledger;
    let mut database = bridge.database().await?;
    let mut cursor = Cursor::lock(&mut database, &ledger.province).await?;
    let status = with_keep_alive(&mut database, ledger.status()).await?;
    cursor.check_ledger(&status)?;
    if !status.is_externally_held() || cursor.phase == Phase::Inside {
        return Err(ledger_keeps_accounts(&ledger.province));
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
    check_none_waiting(&catch_up(bridge, ledger.status().await?.index, |_| true).await?)?;

    let HeldTotal { accounts, sum } = held_total(bridge).await?;
    if accounts == 0 {
        return Ok(tr!(
            "left: {released} relations have ended, and nothing is frozen for the ledger",
            released
        ));
    }
    let what = text!(
        "{released} relations have ended, but the ledger still holds {sum} yuan of {accounts} accounts",
        released,
        sum,
        accounts
    );
    let next = text!(
        "keep the bridge running until holds, delayed returns and the retention of refunds have ended, then run this again"
    );
    Err(BridgeError::new(Exit::Differs, what).next(next))
}
