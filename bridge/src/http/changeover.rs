//! Takes the accounts over from the ledger, and hands them back. Each command may be killed, and run again.
//!
//! The ledger's list says what the book must show on either side of a changeover, so these commands only wait for the
//! date, and then do what the service does.

use super::booking::{Obstacle, Owner, Reported};
use super::follow::Bridge;
use super::mirror;
use super::store::{Record, Scan, Store, TakeOver};
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::{AccountKeeping, MAX_CONCURRENT_RELEASES, TICK_INTERVAL, release, wait_for_keeping};
use crate::request::DEBIT_WINDOW;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use language::{message, tr};
use proto::amount::format_signed;
use std::pin::pin;
use std::time::Duration;
use tempfile::TempDir;
use tokio::time::sleep;

/// The wait before the book or the ledger is asked again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// What a take-over does if it would change balances in the book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Balances {
    Keep,
    Adjust,
}

/// A store for one command, so that the service can run beside it.
pub struct TemporaryStore {
    pub store: Store,
    _folder: TempDir,
}

impl TemporaryStore {
    pub fn new() -> Result<TemporaryStore> {
        let folder = tempfile::Builder::new().prefix("gongji-bridge-").tempdir().map_err(|error| {
            BridgeError::new(Exit::InputOutput, message!("cannot write {}", std::env::temp_dir().display()))
                .because(error)
        })?;
        Ok(TemporaryStore { store: Store::open(folder.path())?, _folder: folder })
    }
}

/// An account of the store, with the book's answer about it.
pub struct Reading {
    pub owner: Owner,
    pub record: Record,
    pub reported: std::result::Result<Reported, Obstacle>,
}

/// Reads accounts from the book, side by side. It leaves most connections to the service.
pub fn read_accounts(
    bridge: &Bridge,
    ledger_id: &str,
    records: impl IntoIterator<Item = (String, Record)>,
) -> impl Stream<Item = Reading> {
    let readings = stream::iter(records).map(move |(person, record)| async move {
        let owner = Owner::new(ledger_id, &person, &record.account);
        let reported = owner.find(bridge).await;
        Reading { owner, record, reported }
    });
    readings.buffered(bridge.settings.connections / 4)
}

/// True if the book has a version of this ledger in an account with money. None if that cannot be told now.
async fn has_been_called(bridge: &Bridge, store: &mut Store) -> Result<Option<bool>> {
    let ledger_id = store.state.ledger.clone();
    let mut is_certain = true;
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let with_money = page.into_iter().filter(|(_, record)| record.account.has_money());
        let mut readings = pin!(read_accounts(bridge, &ledger_id, with_money));
        while let Some(Reading { owner, reported, .. }) = readings.next().await {
            match reported {
                Ok(reported) if !reported.figures.version.is_empty() && owner.version(&reported).is_ok() => {
                    return Ok(Some(true));
                }
                Err(Obstacle::Delayed) if bridge.book.probe().await.is_err() => return Ok(None),
                Err(Obstacle::Delayed) => is_certain = false,
                _ => {}
            }
        }
    }
    Ok(is_certain.then_some(false))
}

/// Fails if the bridge would change balances in a book that nobody has taken over. A new book cannot be told from one
/// that has booked the ledger's history in another way, so an operator must decide.
pub async fn ensure_taken_over(bridge: &Bridge, store: &mut Store) -> Result<()> {
    loop {
        let is_taken_over = match store.state.take_over {
            TakeOver::Done => Some(true),
            _ if store.state.counts.with_money == 0 => Some(true),
            TakeOver::Needed => Some(false),
            TakeOver::Unknown => has_been_called(bridge, store).await?,
        };
        match is_taken_over {
            Some(true) => break,
            Some(false) => {
                let what = message!("the accounts were not taken over yet");
                return Err(BridgeError::new(Exit::WrongState, what).next("gongji-bridge take-over"));
            }
            None => sleep(RETRY_INTERVAL).await,
        }
    }
    store.state.take_over = TakeOver::Done;
    Ok(())
}

/// Fails if bringing the book to the store's accounts would change a balance.
async fn ensure_balances_stay(bridge: &Bridge, store: &mut Store) -> Result<()> {
    let ledger_id = store.state.ledger.clone();
    let mut accounts = 0;
    let mut added = 0;
    let mut taken = 0;
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let with_money = page.into_iter().filter(|(_, record)| record.account.has_money());
        let mut readings = pin!(read_accounts(bridge, &ledger_id, with_money));
        while let Some(Reading { record, reported, .. }) = readings.next().await {
            if reported == Err(Obstacle::Delayed) {
                let error =
                    BridgeError::new(Exit::InputOutput, message!("the book has not answered for an account"));
                return Err(error.next(message!("run the command again: it goes on")));
            }
            let unbooked = record.account.spent - reported.map_or(0, |reported| reported.figures.spent);
            accounts += i64::from(unbooked != 0);
            added += (-unbooked).max(0);
            taken += unbooked.max(0);
        }
    }
    if accounts == 0 {
        return Ok(());
    }
    let what = message!(
        "the take-over would change the balances of {accounts} accounts: it would add {added} yuan, and take {taken} yuan",
        accounts,
        format_signed(added),
        format_signed(taken)
    );
    Err(BridgeError::new(Exit::Differs, what).next(message!(
        "read \"Take over\" in docs/bridge.md; if the book lacks these amounts, add --adjust-balances"
    )))
}

/// Fails if the book has refused calls.
fn ensure_none_refused(store: &Store) -> Result<()> {
    let refused = store.state.counts.refused;
    if refused == 0 {
        return Ok(());
    }
    let what = message!("the book has refused calls for {refused} accounts", refused);
    Err(BridgeError::new(Exit::Differs, what).next("gongji-bridge compare"))
}

/// Lists the accounts until the ledger has an entry that is past the date of the changeover.
async fn list_after_changeover(bridge: &Bridge, store: &mut Store, keeping: AccountKeeping) -> Result<()> {
    loop {
        wait_for_keeping(&bridge.ledger, keeping).await?;
        mirror::list(&bridge.ledger, store).await?;
        if store.state.is_outside == (keeping == AccountKeeping::Outside) {
            return Ok(());
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Brings the money that the ledger holds into the book, and fills the service's store.
pub async fn take_over(bridge: &Bridge, balances: Balances) -> Result<String> {
    let mut store = Store::open(&bridge.settings.store)?;
    bridge.book.probe().await?;
    list_after_changeover(bridge, &mut store, AccountKeeping::Outside).await?;
    let index = store.state.next_index.expect("the accounts are listed") - 1;

    let has_begun = match store.state.take_over {
        TakeOver::Done => true,
        TakeOver::Needed => false,
        TakeOver::Unknown => has_been_called(bridge, &mut store).await? == Some(true),
    };
    if !has_begun && balances == Balances::Keep {
        ensure_balances_stay(bridge, &mut store).await?;
    }
    store.state.take_over = TakeOver::Done;
    store.commit()?;

    bridge.catch_up(&mut store, TICK_INTERVAL).await?;
    ensure_none_refused(&store)?;
    let sum = format_signed(store.state.counts.total);
    Ok(tr!("taken over at index {}: {sum} yuan are frozen for the ledger", index, sum))
}

/// Takes the frozen money out of the book, once the ledger keeps the accounts again.
pub async fn hand_back(bridge: &Bridge) -> Result<String> {
    bridge.book.probe().await?;
    // A debit that was sent before the changeover may still arrive during its window.
    let status = wait_for_keeping(&bridge.ledger, AccountKeeping::Inside).await?;
    sleep((status.since() + DEBIT_WINDOW).duration_since(status.time).unwrap_or_default()).await;

    let mut temporary = TemporaryStore::new()?;
    let store = &mut temporary.store;
    list_after_changeover(bridge, store, AccountKeeping::Inside).await?;
    bridge.catch_up(store, TICK_INTERVAL).await?;
    ensure_none_refused(store)?;
    Ok(tr!("handed back: nothing is frozen for the ledger"))
}

/// Ends the relations of all donors of whom the ledger holds money.
pub async fn leave(bridge: &Bridge) -> Result<String> {
    if !bridge.settings.leaving {
        return Err(BridgeError::new(Exit::Usage, message!("the bridges would go on funding applications"))
            .next(message!("set book.leaving = true for every bridge, and restart them")));
    }
    bridge.book.probe().await?;
    if !bridge.ledger.status().await?.is_outside() {
        return Err(BridgeError::new(Exit::WrongState, message!("the ledger keeps the accounts"))
            .next("gongji-bridge hand-back"));
    }
    let mut temporary = TemporaryStore::new()?;
    let store = &mut temporary.store;
    bridge.catch_up(store, TICK_INTERVAL).await?;

    let mut released = 0;
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let donors = page.iter().filter(|(_, record)| record.account.total > 0);
        let releases = stream::iter(donors).map(|(donor, _)| release(&bridge.ledger, donor));
        let counts: Vec<usize> = releases.buffer_unordered(MAX_CONCURRENT_RELEASES).try_collect().await?;
        released += counts.iter().sum::<usize>();
    }
    bridge.catch_up(store, TICK_INTERVAL).await?;
    ensure_none_refused(store)?;

    let total = store.state.counts.total;
    if total == 0 {
        return Ok(tr!(
            "left: {released} relations have ended, and nothing is frozen for the ledger",
            released
        ));
    }
    let what = message!(
        "{released} relations have ended, but the ledger still holds {sum} yuan",
        released,
        format_signed(total)
    );
    Err(BridgeError::new(Exit::Differs, what).next(message!(
        "keep the bridge running until open holds and delayed returns have ended, then run this again"
    )))
}
