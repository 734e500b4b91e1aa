//! Tracks whether any call of a kind still waits for its response.

use std::sync::Arc;

/// The open calls of one kind. Each of them holds a reference, so the reference count is their number plus
/// one.
#[derive(Debug, Default)]
pub(in crate::raft) struct OpenCalls(Arc<()>);

impl OpenCalls {
    /// Counts a call as open until it ends or is dropped.
    pub async fn track<T>(&self, call: impl Future<Output = T>) -> T {
        let _open = self.0.clone();
        call.await
    }

    pub fn any_open(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}
