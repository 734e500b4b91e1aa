//! Collects what has happened during one request, for its line in the log.

use client::RequestId;
use std::cell::Cell;
use std::time::Duration;

/// The course of a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Trace {
    /// The time until the platform has answered or failed.
    pub platform: Duration,
    /// The time behind other messages about the same patient.
    pub queued: Duration,
    /// The id of its transaction in the ledger.
    pub request_id: Option<RequestId>,
    /// True after an incident, or if a message about money was not done.
    pub has_failed: bool,
}

tokio::task_local! {
    static TRACE: Cell<Trace>;
}

/// Runs the work of a request.
pub async fn collect<T>(work: impl Future<Output = T>) -> (T, Trace) {
    TRACE.scope(Cell::default(), async { (work.await, TRACE.with(Cell::get)) }).await
}

/// Adds to the trace of the present request. Work in the background has none.
pub fn note(change: impl FnOnce(&mut Trace)) {
    _ = TRACE.try_with(|cell| {
        let mut trace = cell.get();
        change(&mut trace);
        cell.set(trace);
    });
}
