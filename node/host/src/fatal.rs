//! The signal that stops a node: every fault is reported here, wherever it happens.

use crate::Task;
use crate::fault::Fault;
use std::future::Future;
use tokio::sync::watch;

/// Collects faults that must stop the node. Only the first one is kept.
#[derive(Clone, Default)]
pub struct FatalSignal {
    fault: watch::Sender<Option<Fault>>,
}

impl FatalSignal {
    /// Reports a fault, which stops the node.
    pub fn report(&self, fault: Fault) {
        let is_first = self.fault.send_if_modified(|known| {
            if known.is_some() {
                return false;
            }
            *known = Some(fault.clone());
            true
        });
        // Logged after the signal, so that the node stops even if it cannot write its log.
        if is_first {
            tracing::error!(%fault, "this node stops");
        }
    }

    /// Returns the fault once one has been reported.
    pub async fn reported(&self) -> Fault {
        let mut fault = self.fault.subscribe();
        let found = fault.wait_for(Option::is_some).await;
        let fault = found.ok().and_then(|fault| fault.clone());
        fault.unwrap_or_else(|| Fault::Stopped { reason: "no task is left to report a fault".into() })
    }

    /// Runs a task that the node cannot do without. If it panics, a fault is reported.
    pub fn spawn_critical(
        &self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) -> Task<()> {
        let fatal = self.clone();
        let task = AbortOnDrop(crate::spawn(task));
        crate::spawn(async move {
            if let Some(error) = task.panicked().await {
                fatal.report(Fault::Stopped { reason: format!("{name}: {error}") });
            }
        })
    }
}

/// A task that is aborted when this is dropped.
struct AbortOnDrop(Task<()>);

impl AbortOnDrop {
    /// Waits for the task. Returns its panic, if it panicked.
    async fn panicked(mut self) -> Option<String> {
        match (&mut self.0).await {
            Err(error) if error.is_panic() => Some(error.to_string()),
            Ok(()) | Err(_) => None,
        }
    }
}

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_panic_is_reported_and_an_end_is_not() {
        let fatal = FatalSignal::default();
        fatal.spawn_critical("a task that ends", async {}).await.expect("the guard itself does not panic");
        assert!(fatal.fault.borrow().is_none());
        fatal.spawn_critical("a task that panics", async { panic!("on purpose") });
        assert!(fatal.reported().await.to_string().contains("a task that panics"));
        fatal.report(Fault::Stopped { reason: "later".into() });
        assert!(!fatal.reported().await.to_string().contains("later"), "the first fault is kept");
    }
}
