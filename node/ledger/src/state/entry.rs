//! The beginning and the end of an entry, and forecasts.

use super::schema::{TABLE_SPECS, TableSpec};
use super::{State, policy_at};
use crate::id::Position;
use crate::stamp::At;
use alloc::vec::Vec;
use tables::ChangeHasher;

impl State {
    /// Finishes the loading of parts. Sets the time and the policy to those of the last entry.
    pub fn finish_loading(&mut self) {
        self.now = self.time();
        self.stamp = self.now;
        self.month = self.now.month();
        self.policy = policy_at(&self.policies, self.now);
        self.begin_changes(false);
    }

    /// Begins an entry: sets its time and the policy in force.
    pub(crate) fn begin_entry(&mut self, at: At) {
        self.begin_changes(false);
        self.set_entry_time(at);
    }

    fn begin_changes(&mut self, keep_undo_log: bool) {
        self.for_each_collection(|_, table| table.begin_entry(keep_undo_log));
    }

    fn set_entry_time(&mut self, at: At) {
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
    pub(crate) fn end_entry(&mut self) {
        let today = self.now.day();
        let index = self.position.index;
        if let Some(ledger) = self.ledger.as_mut().filter(|ledger| ledger.day < today) {
            ledger.day = today;
            self.days.set(today, index);
        }
        let mut changes = ChangeHasher::chained_to(&self.digest, core::mem::take(&mut self.buffer));
        self.write_changes(&mut changes);
        (self.digest, self.buffer) = changes.finish();
    }

    /// Adds all records that the last entry has changed.
    fn write_changes(&mut self, out: &mut ChangeHasher) {
        out.add(&(&self.ledger, &self.past, &self.policies));
        TABLE_SPECS.iter().for_each(|table| self.write_table(table, out));
    }

    /// Adds the number of a table and its changes, from its level on. Below that level, the digest is that of an older
    /// program without the table.
    pub(super) fn write_table(&mut self, table: &TableSpec, out: &mut ChangeHasher) {
        if self.rule_level() >= table.since {
            out.add(&table.number);
            return table.field.get_mut(self).hash_changes(out);
        }
        // Every table must hear of the end of an entry.
        let mut ignored = ChangeHasher::chained_to(&self.digest, Vec::new());
        table.field.get_mut(self).hash_changes(&mut ignored);
        debug_assert!(ignored.is_empty(), "a rule has changed table {} below its level", table.number);
    }

    /// Makes a decision as if in a new entry, and undoes its changes.
    pub(crate) fn forecast<T>(&mut self, at: At, decide: impl FnOnce(&mut State) -> T) -> T {
        let before = (self.ledger.clone(), self.past.clone(), self.policies.clone(), self.position);
        self.begin_changes(true);
        self.set_entry_time(at);
        let result = decide(self);
        self.for_each_collection(|_, table| table.undo());
        (self.ledger, self.past, self.policies, self.position) = before;
        result
    }
}
