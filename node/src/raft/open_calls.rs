//! Tells if any call of a kind still waits for its answer.

use std::sync::Arc;

/// Each open call holds one more reference.
#[derive(Debug, Default)]
pub(super) struct OpenCalls(Arc<()>);

impl OpenCalls {
    /// Counts a call as open until it ends or is dropped.
    pub(super) async fn track<T>(&self, call: impl Future<Output = T>) -> T {
        let _open = self.0.clone();
        call.await
    }

    pub(super) fn any_open(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}
