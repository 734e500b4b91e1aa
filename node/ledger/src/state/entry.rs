//! The beginning and the end of an entry, and forecasts.

use super::{Changes, State, policy_at};
use crate::id::Position;
use crate::stamp::At;

impl State {
    /// Finishes the loading of parts. Sets the time and the policy to those of the last entry.
    pub fn loaded(&mut self) {
        self.now = self.time();
        (self.stamp, self.month) = (self.now, self.now.month());
        self.policy = policy_at(&self.policies, self.now);
        self.begin(false);
    }

    /// Begins an entry: sets its time and the policy in force.
    pub(crate) fn open(&mut self, at: At) {
        self.begin(false);
        self.enter(at);
    }

    fn enter(&mut self, at: At) {
        self.stamp = at.stamp;
        self.now = self.ledger.as_ref().map_or(at.stamp, |ledger| ledger.now.max(at.stamp));
        self.month = self.now.month();
        self.position = Position { index: at.index, offset: 0 };
        self.refresh_policy();
    }

    /// Reloads the active policy, and advances the cutoff before which request ids count as
    /// expired.
    pub(crate) fn refresh_policy(&mut self) {
        self.policy = policy_at(&self.policies, self.now);
        if let Some(ledger) = &mut self.ledger {
            ledger.now = self.now;
            let cutoff = self.now.0.saturating_sub(self.policy.request_window_ms);
            ledger.forgotten_before_ms = ledger.forgotten_before_ms.max(cutoff);
        }
    }

    /// Ends an entry: notes the first one of a day, and hashes all changes.
    pub(crate) fn close(&mut self) {
        let (today, index) = (self.now.day(), self.position.index);
        if let Some(ledger) = self.ledger.as_mut().filter(|ledger| ledger.day < today) {
            ledger.day = today;
            self.days.set(today, index);
        }
        let mut changes = Changes::behind(&self.root, core::mem::take(&mut self.buffer));
        self.write_changes(&mut changes);
        (self.root, self.buffer) = changes.finish();
    }

    /// Makes a decision as if in a new entry, and undoes its changes.
    pub(crate) fn forecast<T>(&mut self, at: At, decide: impl FnOnce(&mut State) -> T) -> T {
        let before = (self.ledger.clone(), self.past.clone(), self.policies.clone(), self.position);
        self.begin(true);
        self.enter(at);
        let decided = decide(self);
        self.undo();
        (self.ledger, self.past, self.policies, self.position) = before;
        decided
    }
}
