//! Reads one page of the feed. Generated clients wait for the end of a response, so they cannot follow a
//! stream.

use super::call::ResponseMessages;
use super::response::respond;
use axum::response::Response;
use prost::Message;
use proto::v1::FeedResponse;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// The time after which a search through the entries of others ends with an empty page, which says how far it
/// came.
const MAX_SEARCH: Duration = Duration::from_secs(1);

/// Returns the next whole entries that have events, or an empty page.
pub(super) async fn read(mut messages: ResponseMessages) -> Result<Response, Status> {
    let started = Instant::now();
    let ended = || Status::unavailable("the feed has ended");
    // The first heartbeat is sent before the journal is read.
    messages.next_encoded().await?;
    let mut page = FeedResponse::default();
    loop {
        let encoded = messages.next_encoded().await?.ok_or_else(ended)?;
        let part = FeedResponse::decode(encoded).map_err(|error| Status::internal(error.to_string()))?;
        if append(&mut page, part, started.elapsed() > MAX_SEARCH) {
            let encoded = std::mem::take(&mut page).encode_to_vec();
            return messages.convert(encoded.into(), move |page| respond(&page)).await;
        }
    }
}

/// Adds a message to a page. Returns true if that completes the page, which then has only whole entries.
fn append(page: &mut FeedResponse, part: FeedResponse, is_late: bool) -> bool {
    let FeedResponse { events, next, committed, last_entry, .. } = part;
    if !last_entry.is_empty() {
        page.last_entry = last_entry;
    }
    page.events.extend(events);
    page.next = next;
    page.committed = committed;
    let is_complete = match page.events.first() {
        Some(first) => first.index < next,
        // An index further ahead waits for this node to catch up, or for the error that it does not exist.
        None => next == committed + 1 || is_late && next <= committed,
    };
    if is_complete {
        page.events.retain(|event| event.index < next);
    }
    is_complete
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::v1::FeedEvent;

    fn part(indexes: &[u64], next: u64) -> FeedResponse {
        let events = indexes.iter().map(|&index| FeedEvent { index, ..Default::default() }).collect();
        FeedResponse {
            events,
            next,
            committed: 20,
            more: indexes.last() == Some(&next),
            ..Default::default()
        }
    }

    #[test]
    fn a_page_has_only_whole_entries() {
        let mut page = FeedResponse::default();
        assert!(!append(&mut page, part(&[], 5), false));
        assert!(!append(&mut page, part(&[7, 7], 7), true));
        assert!(append(&mut page, part(&[7, 8, 9], 9), false));
        assert_eq!(page, part(&[7, 7, 7, 8], 9));
    }

    #[test]
    fn an_empty_page_comes_at_the_end_of_the_journal_or_of_the_time() {
        let completes = |next, is_late| append(&mut FeedResponse::default(), part(&[], next), is_late);
        assert!(completes(21, false) && completes(20, true));
        assert!(!completes(20, false) && !completes(22, true));
    }
}
