//! Keeps the index of feeds up to date with the journal.

use state::State;
use std::time::Duration;
use tokio::time::sleep;

/// The interval of retries after a fault. Feeds work meanwhile, but take longer.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Indexes the entries that the index lacks, and then the new ones at this interval.
pub(crate) async fn run(state: State, interval: Duration) {
    sleep(interval).await;
    loop {
        let state = state.clone();
        let extended = host::blocking(move || state.extend_feed_index()).await;
        match extended.unwrap_or_else(|error| Err(error.into())) {
            Ok(true) => tokio::task::yield_now().await,
            Ok(false) => sleep(interval).await,
            Err(fault) => {
                tracing::warn!(%fault, "the index of feeds cannot be extended");
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}
