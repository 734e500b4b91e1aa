//! The entries of the ledger, as a node streams them.

use crate::Error;
use client::{Client, Entry};
use std::time::Duration;

/// The maximum time for reading a whole stream of entries.
pub const STREAM_TIMEOUT: Duration = Duration::from_secs(120);

/// Entries from an index on.
#[derive(Clone, Debug, Default)]
pub struct EntryStream {
    /// The first index that the node could stream.
    pub from: u64,
    pub entries: Vec<Entry>,
}

impl EntryStream {
    /// Reads the entries with their transactions, from the oldest that the node still has up to `last_index`.
    ///
    /// # Errors
    /// The node does not stream that far.
    pub async fn read(client: &Client, last_index: u64) -> Result<EntryStream, Error> {
        let read = async {
            let mut stream = EntryStream { from: 1, entries: Vec::new() };
            let mut watch = client.watch(stream.from).with_transactions();
            loop {
                match watch.next_until(last_index).await {
                    Ok(Some(entry)) => stream.entries.push(entry),
                    Ok(None) => return Ok(stream),
                    Err(client::Error::Compacted { oldest, .. }) if oldest > stream.from => {
                        stream = EntryStream { from: oldest, entries: Vec::new() };
                        watch = client.watch(oldest).with_transactions();
                    }
                    Err(error) => return Err(error.into()),
                }
            }
        };
        let timed_out = Error::Timeout { what: "the last entry of a stream", limit: STREAM_TIMEOUT };
        tokio::time::timeout(STREAM_TIMEOUT, read).await.map_err(|_| timed_out)?
    }
}
