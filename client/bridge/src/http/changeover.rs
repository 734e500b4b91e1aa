//! Takes the accounts over from the ledger, and hands them back. Each command may be killed, and run again.
//!
//! The ledger's list says what the book must show on either side of a changeover, so these commands only wait
//! for the date, and then do what the service does. The service itself waits while the ledger keeps the
//! accounts.

use super::adjustment::{Balances, ensure_adjustments_approved};
use super::bridge::Bridge;
use super::mirror;
use super::store::{Scan, Store, TakeOver};
use super::survey::has_bridge_versions;
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::{
    AccountKeeping, MAX_CONCURRENT_RELEASES, TICK_INTERVAL, Task, ledger_keeps_accounts, release,
    wait_for_keeping,
};
use crate::request::DEBIT_WINDOW;
use futures::{StreamExt, TryStreamExt, stream};
use program::tr;
use proto::amount::format_signed;
use proto::text;
use std::time::Duration;
use tokio::time::sleep;

/// The wait before the accounts are listed again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

fn ensure_none_refused(store: &Store) -> Result<()> {
    let refused = store.state.counts.refused;
    if refused == 0 {
        return Ok(());
    }
    let what = text!("the book has refused calls for {refused} accounts", refused);
    Err(BridgeError::new(Exit::Differs, what).next("gongji-bridge compare"))
}

/// Lists the accounts until the ledger has an entry that is past the date of the changeover.
async fn list_after_changeover(bridge: &Bridge, store: &mut Store, keeping: AccountKeeping) -> Result<()> {
    loop {
        wait_for_keeping(&bridge.ledger, keeping).await?;
        if mirror::list(&bridge.ledger, store, Some(keeping)).await? {
            return Ok(());
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Takes the accounts over: books the ledger's money in the book, and fills the service's store.
pub async fn take_over(bridge: &Bridge, balances: Balances) -> Result<String> {
    let mut store = Store::open(&bridge.settings.store)?;
    bridge.book.probe().await?;
    list_after_changeover(bridge, &mut store, AccountKeeping::Outside).await?;
    let index = store.state.next_index.expect("the accounts are listed") - 1;

    let has_begun = match store.state.take_over {
        TakeOver::Done => true,
        TakeOver::Needed => false,
        TakeOver::Unknown => has_bridge_versions(bridge, &mut store).await? == Some(true),
    };
    ensure_adjustments_approved(bridge, &mut store, balances, has_begun).await?;
    store.state.take_over = TakeOver::Done;
    store.commit()?;

    bridge.catch_up(&mut store, TICK_INTERVAL, Task::Command).await?;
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

    let store = &mut Store::temporary()?;
    list_after_changeover(bridge, store, AccountKeeping::Inside).await?;
    bridge.catch_up(store, TICK_INTERVAL, Task::HandBack).await?;
    ensure_none_refused(store)?;
    Ok(tr!("handed back: nothing is frozen for the ledger"))
}

/// Ends the relations of all donors of whom the ledger holds money.
pub async fn leave(bridge: &Bridge) -> Result<String> {
    if !bridge.settings.leaving {
        return Err(BridgeError::new(Exit::Usage, text!("the bridges would go on funding applications"))
            .next(text!("set book.leaving = true for every bridge, and restart them")));
    }
    bridge.book.probe().await?;
    if !bridge.ledger.status().await?.is_externally_held() {
        return Err(ledger_keeps_accounts(&bridge.ledger.province));
    }
    let store = &mut Store::temporary()?;
    bridge.catch_up(store, TICK_INTERVAL, Task::Command).await?;

    let mut released = 0;
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let donors = page.iter().filter(|(_, record)| record.account.total > 0);
        let releases = stream::iter(donors).map(|(donor, _)| release(&bridge.ledger, donor));
        let counts: Vec<usize> = releases.buffer_unordered(MAX_CONCURRENT_RELEASES).try_collect().await?;
        released += counts.iter().sum::<usize>();
    }
    bridge.catch_up(store, TICK_INTERVAL, Task::Command).await?;
    ensure_none_refused(store)?;

    let total = store.state.counts.total;
    if total == 0 {
        return Ok(tr!(
            "left: {released} relations have ended, and nothing is frozen for the ledger",
            released
        ));
    }
    let what = text!(
        "{released} relations have ended, but the ledger still holds {sum} yuan",
        released,
        format_signed(total)
    );
    Err(BridgeError::new(Exit::Differs, what).next(text!(
        "keep the bridge running until holds, delayed returns and the retention of refunds have ended, then run this again"
    )))
}
