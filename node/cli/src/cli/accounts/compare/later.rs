//! Reads the events between the book's log index and that of the ledger's account list, so that a comparison
//! can subtract them.

use crate::cli_error::CliError;
use crate::remote::events::EventPages;
use crate::show;
use client::{Client, v1};

/// Visits the events after `index`, up to `listed_index`. Returns `index`, unless a restore has rolled it
/// back: then the events begin after the last surviving index, which is returned instead.
pub async fn for_each_event(
    client: &Client,
    mut index: u64,
    listed_index: u64,
    mut visit: impl FnMut(&v1::FeedEvent) -> Result<(), CliError>,
) -> Result<u64, CliError> {
    let mut events = EventPages::new(client, index + 1, Some(listed_index));
    let mut page = events.next().await;
    if let Some(lost) = events.lost() {
        index = lost.start - 1;
        show::warning(tr!(
            "the ledger was restored to log index {index}: what your book has from later indexes shows as a difference",
            index
        ));
        events = EventPages::new(client, lost.start, Some(listed_index));
        page = events.next().await;
    }
    while let Some(read) = page? {
        read.events.iter().try_for_each(&mut visit)?;
        page = events.next().await;
    }
    Ok(index)
}

/// Fails if a list is older than the index of the comparison.
pub fn check_index_reached(index: u64, listed_index: u64) -> Result<(), CliError> {
    if index > listed_index {
        let message =
            tr!("index {index} is not decided yet: the ledger has up to {listed}", index, listed_index);
        return Err(CliError::usage(message).next("gongji status"));
    }
    Ok(())
}
