//! Signs the end of the audit trail from time to time.

use crate::shared::{Shared, until_stop};
use client::proof::origin;
use host::fault::Fault;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// The interval of signatures. The lines of this time can be cut off unnoticed.
const SIGN_INTERVAL: Duration = Duration::from_secs(60);
/// The interval at which a node looks for its key, which it gets with its first log entry.
const KEY_INTERVAL: Duration = Duration::from_secs(1);

/// Signs new lines until the node stops.
pub(crate) async fn run(shared: Arc<Shared>) {
    let sign_regularly = async {
        loop {
            let interval = sign(&shared).await;
            sleep(interval).await;
        }
    };
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        () = sign_regularly => {}
    }
}

/// Signs the last line, and returns the time until the next attempt. A failure does not stop the node.
pub(crate) async fn sign(shared: &Shared) -> Duration {
    let (Some(log), Some(cluster)) = (shared.admin_log.get().cloned(), shared.pool.cluster()) else {
        return KEY_INTERVAL;
    };
    let node = shared.pool.node();
    let signed = host::blocking(move || log.sign_end(&origin(&wire::cluster_to_proto(cluster)), node));
    match signed.await.unwrap_or_else(|error| Err(Fault::from(error))) {
        Ok(true) => SIGN_INTERVAL,
        Ok(false) => KEY_INTERVAL,
        Err(fault) => {
            tracing::error!(%fault, "the admin log cannot be signed");
            SIGN_INTERVAL
        }
    }
}
