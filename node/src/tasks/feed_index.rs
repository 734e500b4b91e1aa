//! Keeps the index of feeds up to date with the journal.

use state::{State, Unindexed};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The interval of retries after a fault. Feeds work meanwhile, but take longer.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// Each step of the backlog is followed by a pause of this many times its length.
const PAUSE_FACTOR: u32 = 3;
/// Looking for a backlog goes through all spans, so it is done this many times less often.
const BACKLOG_INTERVAL_FACTOR: u32 = 10;

/// Indexes what the index lacks, and looks for more at this interval.
pub(crate) async fn run(state: State, interval: Duration) {
    sleep(interval).await;
    let backlog = extend(&state, Unindexed::Backlog, interval * BACKLOG_INTERVAL_FACTOR);
    tokio::join!(extend(&state, Unindexed::New, interval), backlog);
}

async fn extend(state: &State, kind: Unindexed, interval: Duration) {
    loop {
        let state = state.clone();
        let started = Instant::now();
        let extended = host::blocking(move || state.extend_feed_index(kind)).await;
        match extended.unwrap_or_else(|error| Err(error.into())) {
            Ok(true) if kind == Unindexed::New => {}
            Ok(true) => sleep(started.elapsed() * PAUSE_FACTOR).await,
            Ok(false) => sleep(interval).await,
            Err(fault) => {
                tracing::warn!(%fault, "the index of feeds cannot be extended");
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}
