//! Limits the bulk work that a client has under way, so that an overloaded node need not refuse it again and again.

use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// The most transactions under way. A node takes no more from one connection.
const SIZE_MAX: usize = 56 << 10;

/// A limit for the transactions under way. It shrinks at each refusal, and grows slowly with each answer.
#[derive(Debug)]
pub(crate) struct Window {
    /// Callers wait here in the order of their arrival.
    turn: tokio::sync::Mutex<()>,
    counts: Mutex<Counts>,
    freed: Notify,
}

#[derive(Debug)]
struct Counts {
    size: usize,
    under_way: usize,
}

/// The place of a message in the window. Dropping it frees the place.
pub(crate) struct Place<'a> {
    window: &'a Window,
    count: usize,
}

impl Window {
    pub(crate) fn new() -> Window {
        let counts = Mutex::new(Counts { size: SIZE_MAX, under_way: 0 });
        Window { turn: tokio::sync::Mutex::new(()), counts, freed: Notify::new() }
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until a message may be sent. One message always may. A message that is sent again has had its turn.
    pub(crate) async fn enter(&self, count: usize, is_again: bool) -> Place<'_> {
        let _turn = if is_again { None } else { Some(self.turn.lock().await) };
        loop {
            {
                let mut counts = self.counts();
                if counts.under_way <= counts.size {
                    counts.under_way += count;
                    return Place { window: self, count };
                }
            }
            self.freed.notified().await;
        }
    }
}

impl Place<'_> {
    /// Frees the place of a message that was decided.
    pub(crate) fn decided(self) {
        let mut counts = self.window.counts();
        counts.size = (counts.size + self.count / 8).min(SIZE_MAX);
    }

    /// Frees the place of a message that was refused. The others that are under way have filled the node.
    pub(crate) fn refused(self) {
        let mut counts = self.window.counts();
        counts.size = counts.size.min((counts.under_way - self.count) * 3 / 4);
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.window.counts().under_way -= self.count;
        self.window.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    fn fill(window: &Window) -> Vec<Place<'_>> {
        std::iter::from_fn(|| window.enter(1_000, false).now_or_never()).collect()
    }

    #[test]
    fn a_refused_message_does_not_wait_behind_all_others_again() {
        let window = Window::new();
        let mut places = fill(&window);
        let mut waiting = [false, false, false, true].map(|is_again| Box::pin(window.enter(1_000, is_again)));
        assert!(waiting.iter_mut().all(|one| one.now_or_never().is_none()));
        places.truncate(places.len() - 2);
        assert!(waiting[3].as_mut().now_or_never().is_some());
    }

    #[test]
    fn refusals_shrink_it_to_less_than_the_node_holds_and_answers_widen_it() {
        let window = Window::new();
        let mut places = fill(&window);
        places.drain(12..).for_each(Place::refused);
        drop(places);
        let places = fill(&window);
        assert_eq!(places.len(), 10);
        places.into_iter().for_each(Place::decided);
        assert_eq!(fill(&window).len(), 11);
        fill(&window).into_iter().for_each(Place::refused);
        assert_eq!(fill(&window).len(), 1);
    }
}
