//! Health checks of the platform and the ledger, for `/readyz` and the metrics.

use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// The timeout of a check. A client fails over from a silent node in half of it.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// The time for which a result is cached, so that many requests cause one check.
const RESULT_LIFETIME: Duration = Duration::from_secs(1);

/// The check of something that the gateway needs.
pub struct Probe {
    name: &'static str,
    last: Mutex<Option<ProbeResult>>,
}

#[derive(Clone, Copy)]
struct ProbeResult {
    at: Instant,
    is_up: bool,
}

impl Probe {
    pub fn new(name: &'static str) -> Probe {
        Probe { name, last: Mutex::default() }
    }

    /// True if `ask` succeeds in time, or has just done so. Logs each change.
    pub async fn is_up(&self, check: impl Future<Output = Result<(), String>>) -> bool {
        let mut last = self.last.lock().await;
        if let Some(cached) = *last
            && cached.at.elapsed() < RESULT_LIFETIME
        {
            return cached.is_up;
        }

        let result = tokio::time::timeout(PROBE_TIMEOUT, check)
            .await
            .unwrap_or_else(|_| Err("no answer in time".into()));
        let was_up = last.is_none_or(|previous| previous.is_up);
        match (&result, was_up) {
            (Err(why), true) => tracing::warn!(%why, "the {} does not answer", self.name),
            (Ok(()), false) => tracing::info!("the {} answers again", self.name),
            _ => {}
        }
        *last = Some(ProbeResult { at: Instant::now(), is_up: result.is_ok() });
        result.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_result_holds_for_a_second() {
        let probe = Probe::new("platform");
        assert!(!probe.is_up(std::future::pending()).await);
        assert!(!probe.is_up(async { Ok(()) }).await);
        tokio::time::sleep(RESULT_LIFETIME).await;
        assert!(probe.is_up(async { Ok(()) }).await);
    }
}
