//! Reads the feed ahead of the database.

use crate::error::{BridgeError, Exit, Result};
use crate::ledger;
use client::v1::FeedEvent;
use client::{Client, FeedPage};
use proto::text;
use std::time::Instant;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The limit of events in one transaction, unless one log entry has more.
pub const MAX_BATCH_EVENTS: usize = 1_000;
const MAX_QUEUED_PAGES: usize = 16;

/// The part of the feed that has arrived, and is not booked. A task of its own reads on while the database
/// works.
pub struct Inbox {
    pages: mpsc::Receiver<Result<FeedPage>>,
    _reader: JoinSet<()>,
    /// The events of the log entries in `from..next`.
    events: Vec<FeedEvent>,
    from: i64,
    next: i64,
}

impl Inbox {
    pub fn open(client: &Client, from: i64) -> Inbox {
        let (sender, pages) = mpsc::channel(MAX_QUEUED_PAGES);
        let mut feed = client.feed(Some(from.cast_unsigned()));
        let mut reader = JoinSet::new();
        reader.spawn(async move {
            loop {
                let page = feed.next().await.map_err(ledger::ledger_error);
                let has_failed = page.is_err();
                if sender.send(page).await.is_err() || has_failed {
                    return;
                }
            }
        });
        Inbox { pages, _reader: reader, events: Vec::new(), from, next: from }
    }

    /// Takes the pages that have arrived. Without events, it waits for some until a deadline.
    pub async fn fill(&mut self, deadline: Instant) -> Result<()> {
        while self.events.len() < MAX_BATCH_EVENTS {
            let page = match self.pages.try_recv() {
                Ok(page) => Some(page),
                Err(_) if !self.events.is_empty() => None,
                Err(_) => timeout(deadline.saturating_duration_since(Instant::now()), self.pages.recv())
                    .await
                    .ok()
                    .flatten(),
            };
            let Some(page) = page.transpose()? else { break };
            self.events.extend(page.events);
            self.next = self.next.max(page.next.cast_signed());
            if Instant::now() >= deadline {
                break;
            }
        }
        Ok(())
    }

    /// True if entries have arrived that are not booked, with or without events.
    pub fn has_entries(&self) -> bool {
        self.next > self.from
    }

    /// True if further events may have arrived.
    pub fn has_more(&self) -> bool {
        !self.events.is_empty() || !self.pages.is_empty()
    }

    /// Returns about `count` events from `cursor` on, never splitting an entry, and the index after them.
    pub fn peek(&mut self, cursor: i64, count: usize) -> Result<(&[FeedEvent], i64)> {
        if cursor < self.from {
            return Err(BridgeError::new(Exit::InputOutput, text!("database: the cursor has gone back")));
        }
        // Another bridge may have booked some of the events.
        self.advance(cursor);
        let Some(last) = count.checked_sub(1) else { return Ok((&[], cursor)) };
        let last = self.events.get(last).map_or(u64::MAX, |event| event.index);
        let (events, later) = self.events.split_at(self.events.partition_point(|event| event.index <= last));
        Ok((events, later.first().map_or(self.next, |event| event.index.cast_signed()).max(cursor)))
    }

    /// Forgets the entries before an index, which are booked.
    pub fn advance(&mut self, cursor: i64) {
        self.events.retain(|event| event.index.cast_signed() >= cursor);
        self.from = cursor;
    }
}
