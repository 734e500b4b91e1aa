//! Keeps the index of feeds up to date with the journal.

use state::State;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The interval of retries after a fault. Feeds work meanwhile, but take longer.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// While there is more to index, each step is followed by a pause of this many times its length.
const PAUSE_FACTOR: u32 = 3;

/// Indexes the entries that the index lacks, and then the new ones at this interval.
pub(crate) async fn run(state: State, interval: Duration) {
    sleep(interval).await;
    loop {
        let state = state.clone();
        let started = Instant::now();
        let extended = host::blocking(move || state.extend_feed_index()).await;
        match extended.unwrap_or_else(|error| Err(error.into())) {
            Ok(true) => sleep(started.elapsed() * PAUSE_FACTOR).await,
            Ok(false) => sleep(interval).await,
            Err(fault) => {
                tracing::warn!(%fault, "the index of feeds cannot be extended");
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}
