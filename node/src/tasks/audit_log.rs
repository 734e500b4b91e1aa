//! Signs the end of the audit log from time to time.

use crate::health::audit_log::AuditLog;
use crate::raft::transport::ConnectionPool;
use client::proof::origin;
use host::fault::Fault;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// The interval between signatures. Lines written since the last signature could be removed undetected.
const SIGN_INTERVAL: Duration = Duration::from_secs(60);
/// The interval at which a node looks for its key, which it gets with its first log entry.
const KEY_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Signs new lines for ever.
pub(crate) async fn run(log: Arc<AuditLog>, pool: Arc<ConnectionPool>) {
    loop {
        let interval = sign(log.clone(), &pool).await;
        sleep(interval).await;
    }
}

/// Signs the last line, and returns the time until the next attempt. A failure does not stop the node.
pub(crate) async fn sign(log: Arc<AuditLog>, pool: &ConnectionPool) -> Duration {
    let Some(cluster) = pool.cluster() else { return KEY_POLL_INTERVAL };
    let node = pool.node();
    let signed = host::blocking(move || log.sign_end(&origin(&wire::cluster_to_proto(cluster)), node));
    match signed.await.unwrap_or_else(|error| Err(Fault::from(error))) {
        Ok(true) => SIGN_INTERVAL,
        Ok(false) => KEY_POLL_INTERVAL,
        Err(fault) => {
            tracing::error!(%fault, "the admin log cannot be signed");
            SIGN_INTERVAL
        }
    }
}
