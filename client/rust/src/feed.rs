//! Follows the events that concern this client, exactly once, even when nodes fail.

use crate::connect::Client;
use crate::error::Error;
use crate::subscription::Subscription;
use proto::v1 as pb;
use std::ops::Range;
use tonic::{Code, Status};

/// A page takes no further messages once it has this many events.
const MAX_PAGE_EVENTS: usize = 2_000;

/// Follows the events that concern this client, whoever caused them. When a node fails, the feed continues at
/// another node with the next entry.
#[derive(Debug)]
pub struct Feed {
    subscription: Subscription<pb::FeedResponse>,
    /// The events of an entry that has not arrived in full.
    partial_entry: Vec<pb::FeedEvent>,
    /// The end of the stream, if it came after the last page.
    end_status: Option<Status>,
    /// Identifies the last entry that has arrived.
    last_entry: String,
}

/// The events of some whole log entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeedPage {
    /// The events, in order. There may be none.
    pub events: Vec<pb::FeedEvent>,
    /// All events of entries before this index have been returned. Store it in one transaction with the
    /// effects of the events, and continue from it after a restart.
    pub next: u64,
    /// The highest committed index that a server has reported.
    pub committed: u64,
}

impl Client {
    /// Follows the events that concern this client's certificate, from an index on. The ledger begins at 1,
    /// and none stands for new events only.
    ///
    /// The app gets the events of all persons, or those of one if it is [acting as](Client::acting_as) that
    /// person.
    pub fn feed(&self, from_index: Option<u64>) -> Feed {
        Feed {
            subscription: Subscription::new(self, from_index),
            partial_entry: Vec::new(),
            end_status: None,
            last_entry: String::new(),
        }
    }
}

impl Feed {
    /// Makes the feed fail with [`Error::Compacted`] once all reachable nodes lack the next index. By
    /// default, it waits for the nodes that are down, because they may still have it. This suits a reader
    /// that can resynchronise from a list query.
    pub fn skipping_unreachable_nodes(mut self) -> Feed {
        self.subscription.waits_for_all_nodes = false;
        self
    }

    /// Continues behind an entry that [`Feed::last_entry`] has named. The feed fails with `INDEX_IN_FUTURE`
    /// if the log now has another entry in that place, as after the disk of an only voter was reverted.
    pub fn after_entry(mut self, last_entry: impl Into<String>) -> Feed {
        self.last_entry = last_entry.into();
        self
    }

    /// Identifies the last log entry that the feed has passed. Store it with the `next` of a page.
    pub fn last_entry(&self) -> &str {
        &self.last_entry
    }

    /// Waits for the next page, for as long as it takes and through any failure of nodes. While a node
    /// answers, a page comes every few seconds at least, even if it is empty. A slow reader gets larger
    /// pages.
    ///
    /// Fails only if the feed would have a gap ([`Error::Compacted`]), if entries before it are
    /// [lost](Feed::lost), or if the servers do not allow it. The future may be dropped without losing an
    /// event.
    pub async fn next(&mut self) -> Result<FeedPage, Error> {
        loop {
            if let Some(status) = self.end_status.take() {
                self.subscription.handle_end(&status).await?;
            }
            if !self.subscription.is_open() {
                // The next node sends the whole entry again.
                self.partial_entry.clear();
                self.connect().await?;
            }
            let Some(message) = self.subscription.message().await? else { continue };
            let mut events = Vec::new();
            let has_more = message.more;
            self.collect_events(message, &mut events);
            while events.len() < MAX_PAGE_EVENTS && self.end_status.is_none() {
                match self.subscription.try_message() {
                    Some(Ok(message)) => self.collect_events(message, &mut events),
                    Some(Err(status)) => self.end_status = Some(status),
                    None => break,
                }
            }
            if !has_more || !events.is_empty() {
                let next = self.subscription.next.unwrap_or_default();
                let committed = self.subscription.committed;
                return Ok(FeedPage { events, next, committed });
            }
        }
    }

    /// The index from which the feed continues, once it is known.
    pub fn next_index(&self) -> Option<u64> {
        self.subscription.next
    }

    /// The indexes that a restore of the ledger has rolled back, if the feed has failed for that reason.
    /// Forget everything that you have from them, and follow again from the first one.
    pub fn lost(&self) -> Option<Range<u64>> {
        self.subscription.lost.clone()
    }

    async fn connect(&mut self) -> Result<(), Error> {
        let request =
            pb::FeedRequest { from_index: self.subscription.next, last_entry: self.last_entry.clone() };
        let opened = self.subscription.open(request, |mut ledger, request| async move {
            match ledger.feed(request).await {
                Ok(stream) => Ok(stream.into_inner()),
                Err(status) if status.code() == Code::Unimplemented => {
                    Err(Status::unimplemented("the node has no feed: upgrade it"))
                }
                Err(status) => Err(status),
            }
        });
        opened.await
    }

    /// Adds the events of the entries that a message completes. Those that were returned before are skipped.
    fn collect_events(&mut self, message: pb::FeedResponse, events: &mut Vec<pb::FeedEvent>) {
        let next_index = self.subscription.next.unwrap_or_default();
        if !message.last_entry.is_empty() {
            self.last_entry = message.last_entry;
        }
        self.partial_entry.extend(message.events.into_iter().filter(|event| event.index >= next_index));
        let complete = self.partial_entry.partition_point(|event| event.index < message.next);
        events.extend(self.partial_entry.drain(..complete));
        self.subscription.advance(message.next, message.committed);
    }
}
