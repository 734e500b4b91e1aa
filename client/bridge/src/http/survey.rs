//! Reads many accounts from the book without changing any, and decides from them whether the book may be
//! corrected.

use super::bridge::Bridge;
use super::owner::Owner;
use super::parties::{Obstacle, Reported};
use super::store::{Record, Scan, Store, TakeOver};
use crate::error::{BridgeError, Exit, Result};
use futures::{Stream, StreamExt, stream};
use proto::text;
use std::pin::pin;
use std::time::Duration;
use tokio::time::sleep;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// An account of the store, with the book's answer about it.
pub struct Reading {
    pub owner: Owner,
    pub record: Record,
    pub reported: std::result::Result<Reported, Obstacle>,
}

/// Reads accounts from the book concurrently, with a quarter of the connections, to leave the rest to the
/// service.
pub fn read_accounts<'a, R: IntoIterator<Item = (String, Record)>>(
    bridge: &'a Bridge,
    store: &mut Store,
    records: R,
) -> Result<impl Stream<Item = Reading> + use<'a, R>> {
    let tables = store.tables()?;
    let mut owners = Vec::new();
    for (person, record) in records {
        owners.push((Owner::load(&tables, &person, &record.account)?, record));
    }
    let readings = stream::iter(owners).map(move |(owner, record)| async move {
        let reported = owner.find(bridge).await;
        Reading { owner, record, reported }
    });
    Ok(readings.buffered(bridge.settings.connections / 4))
}

/// True if any account with money has a version that a bridge of this ledger has written. None if the book
/// has not answered for all of them.
pub async fn has_bridge_versions(bridge: &Bridge, store: &mut Store) -> Result<Option<bool>> {
    let mut is_certain = true;
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let with_money = page.into_iter().filter(|(_, record)| record.account.has_money());
        let mut readings = pin!(read_accounts(bridge, store, with_money)?);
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

/// Fails if the bridge would change balances in a book that nobody has taken over. A new book cannot be told
/// from one that has booked the ledger's history in another way, so an operator must decide.
pub async fn ensure_taken_over(bridge: &Bridge, store: &mut Store) -> Result<()> {
    loop {
        let is_taken_over = match store.state.take_over {
            TakeOver::Done => Some(true),
            _ if store.state.counts.with_money == 0 => Some(true),
            TakeOver::Needed => Some(false),
            TakeOver::Unknown => has_bridge_versions(bridge, store).await?,
        };
        match is_taken_over {
            Some(true) => break,
            Some(false) => {
                let what = text!("the accounts were not taken over yet");
                return Err(BridgeError::new(Exit::WrongState, what).next("gongji-bridge take-over"));
            }
            None => sleep(RETRY_INTERVAL).await,
        }
    }
    store.state.take_over = TakeOver::Done;
    Ok(())
}
