//! The feed between two log indexes, and the errors of reading the journal.

use crate::cli_error::{CliError, Exit};
use client::{Client, Error, Feed, FeedPage};
use program::i18n::translate;
use std::ops::Range;
use std::time::Duration;
use tokio::time::timeout;

/// The longest wait for the next entry of the journal, when one is known to exist.
pub const JOURNAL_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Reads the feed a page at a time.
pub struct EventPages {
    feed: Feed,
    /// All events before this index were returned.
    next: u64,
    /// The last index. Without one, the feed goes on for ever, and waits for nodes that are down.
    until: Option<u64>,
}

impl EventPages {
    pub fn new(client: &Client, from: u64, until: Option<u64>) -> EventPages {
        EventPages { feed: client.feed(Some(from)), next: from, until }
    }

    /// The log indexes that a restore has discarded, if the read failed because it began among them.
    pub fn lost(&self) -> Option<Range<u64>> {
        self.feed.lost()
    }

    /// The next page, or none after the last one.
    pub async fn next(&mut self) -> Result<Option<FeedPage>, CliError> {
        let next = self.next;
        let Some(until) = self.until else {
            return self.feed.next().await.map(Some).map_err(|error| journal_error(&error, self.feed.lost()));
        };
        if next > until {
            return Ok(None);
        }
        // A node that is cut off sends heartbeats, which are no progress.
        let next_page = async {
            loop {
                let page = self.feed.next().await?;
                if page.next > next {
                    return Ok::<_, Error>(page);
                }
            }
        };
        let page = timeout(JOURNAL_IDLE_TIMEOUT, next_page).await.map_err(|_| journal_timeout_error(next))?;
        let mut page = page.map_err(|error| journal_error(&error, self.feed.lost()))?;
        page.events.retain(|event| event.index <= until);
        page.next = page.next.min(until + 1);
        self.next = page.next;
        Ok(Some(page))
    }
}

pub fn journal_timeout_error(next: u64) -> CliError {
    let message = tr!("no node sends the transactions from index {next} on", next);
    CliError::new(Exit::Unreachable, message)
        .because(tr!("nothing came for {} s", JOURNAL_IDLE_TIMEOUT.as_secs()))
        .next("gongji status")
}

/// The error for a reader that has already read beyond the index to which the ledger was restored.
pub fn restored_error(to: u64) -> CliError {
    let message = tr!("the ledger was restored to log index {to}: forget what came after it", to);
    CliError::new(Exit::Differs, message).next(tr!(
        "take back what you have booked from later indexes; then begin anew with --from {}",
        to + 1
    ))
}

/// Explains why a watch or a feed has failed. `lost` has the indexes that a restore has taken back.
pub fn journal_error(error: &Error, lost: Option<Range<u64>>) -> CliError {
    if let Some(lost) = lost {
        return restored_error(lost.start - 1);
    }
    match error {
        Error::Compacted { wanted, oldest } => {
            let message =
                tr!("none of these nodes still has the transactions from index {wanted} on", wanted);
            CliError::new(Exit::NotFound, message)
                .because(tr!("the oldest index that they have is {oldest}", oldest))
                .next(tr!("use a node that has been there from the beginning, or --from {oldest}", oldest))
        }
        Error::Rejected { .. } | Error::Malformed { .. } => error.clone().into(),
        error => CliError::new(Exit::Unreachable, tr!("the journal cannot be read any further"))
            .because(translate(&error.text()))
            .next("gongji status"),
    }
}
