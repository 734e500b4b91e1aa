//! Begins and ends a log entry: sets its time and policy, and hashes its changes into the digest. A dry run
//! is an entry that is rolled back.

use super::schema::{TABLE_SPECS, TableSpec};
use super::{State, policy_at};
use crate::id::Position;
use crate::stamp::At;
use alloc::vec::Vec;
use tables::ChangeHasher;

/// Whether the tables keep what they need to roll an entry back.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UndoLog {
    Keep,
    Skip,
}

impl State {
    /// Finishes the loading of parts. Sets the time and the policy to those of the last entry.
    pub fn finish_loading(&mut self) {
        self.now = self.time();
        self.stamp = self.now;
        self.month = self.now.month();
        self.policy = policy_at(&self.policies, self.now);
        self.begin_changes(UndoLog::Skip);
    }

    /// Begins an entry: sets its time and the policy in force.
    pub(crate) fn begin_entry(&mut self, at: At) {
        self.begin_changes(UndoLog::Skip);
        self.set_entry_time(at);
    }

    /// Starts to track the changes of all tables. With an undo log, they can be rolled back.
    fn begin_changes(&mut self, undo_log: UndoLog) {
        let keep_undo_log = undo_log == UndoLog::Keep;
        self.for_each_collection(|_, table| table.begin_entry(keep_undo_log));
    }

    /// Sets ledger time to the leader's stamp, unless that would move it backwards.
    fn set_entry_time(&mut self, at: At) {
        self.stamp = at.stamp;
        self.now = self.ledger.as_ref().map_or(at.stamp, |ledger| ledger.now.max(at.stamp));
        self.month = self.now.month();
        self.position = Position::first_of(at.index);
        self.refresh_policy();
    }

    /// Reloads the active policy, and advances the cutoff before which request ids count as expired.
    pub(crate) fn refresh_policy(&mut self) {
        self.policy = policy_at(&self.policies, self.now);
        if let Some(ledger) = &mut self.ledger {
            ledger.now = self.now;
            let cutoff = self.now.0.saturating_sub(self.policy.request_window_ms);
            ledger.forgotten_before_ms = ledger.forgotten_before_ms.max(cutoff);
        }
    }

    /// Ends an entry: records it if it is the first of its day, and hashes all changes into the digest.
    pub(crate) fn end_entry(&mut self) {
        let today = self.now.day();
        let index = self.position.index;
        if let Some(ledger) = &mut self.ledger
            && ledger.day < today
        {
            ledger.day = today;
            self.days.set(today, index);
        }

        let mut changes = ChangeHasher::chained_to(&self.digest, core::mem::take(&mut self.buffer));
        self.hash_changes(&mut changes);
        (self.digest, self.buffer) = changes.finish();
    }

    /// Hashes the ledger's own record, and all records that the entry has changed.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher) {
        hasher.add(&(&self.ledger, &self.past, &self.policies));
        for table in TABLE_SPECS {
            self.hash_table(table, hasher);
        }
    }

    /// Hashes the number of a table and its changes, from the table's level on. Below that level, the digest
    /// must equal that of an older program without the table.
    pub(super) fn hash_table(&mut self, table: &TableSpec, hasher: &mut ChangeHasher) {
        if self.rule_level() >= table.since {
            hasher.add(&table.number);
            return table.field.get_mut(self).hash_changes(hasher);
        }
        // Hashing also ends the entry for the table, so it runs anyway, and its result is dropped.
        let mut ignored = ChangeHasher::chained_to(&self.digest, Vec::new());
        table.field.get_mut(self).hash_changes(&mut ignored);
        debug_assert!(ignored.is_empty(), "a rule has changed table {} below its level", table.number);
    }

    /// Runs `decide` as if in a new entry, and rolls its changes back.
    pub(crate) fn dry_run<T>(&mut self, at: At, decide: impl FnOnce(&mut State) -> T) -> T {
        // These are not tables, so they have no undo log.
        let ledger = self.ledger.clone();
        let past = self.past.clone();
        let policies = self.policies.clone();
        let position = self.position;

        self.begin_changes(UndoLog::Keep);
        self.set_entry_time(at);
        let result = decide(self);

        self.for_each_collection(|_, table| table.undo());
        self.ledger = ledger;
        self.past = past;
        self.policies = policies;
        self.position = position;
        result
    }
}
