//! Backpressure for bulk work: a congestion window that limits the transactions in flight, so that an
//! overloaded node need not refuse them again and again.

use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// The maximum number of transactions in flight. A node admits no more from one connection.
const MAX_WINDOW_SIZE: usize = 56 << 10;

/// A limit for the transactions in flight. It shrinks at each refusal for overload, and grows slowly with
/// each response.
#[derive(Debug)]
pub(crate) struct Window {
    /// Callers wait here in the order of their arrival.
    queue: tokio::sync::Mutex<()>,
    counts: Mutex<Counts>,
    freed: Notify,
}

#[derive(Debug)]
struct Counts {
    size: usize,
    in_flight: usize,
}

/// The capacity that a message uses in the window. Dropping it releases the capacity.
pub(crate) struct Permit<'a> {
    window: &'a Window,
    count: usize,
}

impl Window {
    pub(crate) fn new() -> Window {
        let counts = Mutex::new(Counts { size: MAX_WINDOW_SIZE, in_flight: 0 });
        Window { queue: tokio::sync::Mutex::new(()), counts, freed: Notify::new() }
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a message may be sent. With nothing in flight, it always may. A retry skips the queue,
    /// because it has already waited there.
    pub(crate) async fn acquire(&self, count: usize, is_retry: bool) -> Permit<'_> {
        let _queued = if is_retry { None } else { Some(self.queue.lock().await) };
        loop {
            {
                let mut counts = self.counts();
                if counts.in_flight <= counts.size {
                    counts.in_flight += count;
                    return Permit { window: self, count };
                }
            }
            self.freed.notified().await;
        }
    }
}

impl Permit<'_> {
    /// Releases a message that was decided, and widens the window by an eighth of it.
    pub(crate) fn release_decided(self) {
        let mut counts = self.window.counts();
        counts.size = (counts.size + self.count / 8).min(MAX_WINDOW_SIZE);
    }

    /// Releases a message that was refused. The others in flight have filled the node, so the window shrinks
    /// to three quarters of them.
    pub(crate) fn release_overloaded(self) {
        let mut counts = self.window.counts();
        counts.size = counts.size.min((counts.in_flight - self.count) * 3 / 4);
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.window.counts().in_flight -= self.count;
        self.window.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    fn fill(window: &Window) -> Vec<Permit<'_>> {
        std::iter::from_fn(|| window.acquire(1_000, false).now_or_never()).collect()
    }

    #[test]
    fn a_refused_message_does_not_wait_behind_all_others_again() {
        let window = Window::new();
        let mut permits = fill(&window);
        let mut waiting =
            [false, false, false, true].map(|is_retry| Box::pin(window.acquire(1_000, is_retry)));
        assert!(waiting.iter_mut().all(|waiter| waiter.now_or_never().is_none()));
        permits.truncate(permits.len() - 2);
        assert!(waiting[3].as_mut().now_or_never().is_some());
    }

    #[test]
    fn refusals_shrink_it_to_less_than_the_node_holds_and_answers_widen_it() {
        let window = Window::new();
        let mut permits = fill(&window);
        permits.drain(12..).for_each(Permit::release_overloaded);
        drop(permits);
        let permits = fill(&window);
        assert_eq!(permits.len(), 10);
        permits.into_iter().for_each(Permit::release_decided);
        assert_eq!(fill(&window).len(), 11);
        fill(&window).into_iter().for_each(Permit::release_overloaded);
        assert_eq!(fill(&window).len(), 1);
    }
}
