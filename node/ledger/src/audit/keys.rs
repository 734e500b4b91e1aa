//! Checks that rules find each record by its key.
//!
//! A lookup for each record would read the disk at random. So one pass in order compares the checksums of the
//! keys. The records are looked up only if that fails, to name the ones that are not found.

use super::Invariant;
use super::steps::StepwiseAudit;
use crate::state::{State, Table};
use core::fmt::Debug;
use tables::Key;

impl StepwiseAudit<'_> {
    /// Checks invariants 8 and 9: persons are found by their ids, and bookings by their references.
    pub(super) fn check_keys_of_persons_and_bookings(&mut self) -> Option<()> {
        let message = "the person cannot be found by id";
        self.check_keys_of(|state| &state.persons, |id, _| *id, Invariant::OnePair, message)?;
        let message = "the reference does not lead to its booking";
        self.check_keys_of(
            |state| &state.bookings,
            |_, booking| booking.position,
            Invariant::OneEffect,
            message,
        )?;
        Some(())
    }

    /// Checks invariant 9 for revisions and invoices. Returns true if every invoice is found.
    pub(super) fn check_keys_of_bills(&mut self) -> Option<bool> {
        let message = "a bill is not found by its number";
        self.check_keys_of(|state| &state.revisions, |(_, bill), _| *bill, Invariant::OnePair, message)?;
        self.check_keys_of(
            |state| &state.invoices,
            |(institution, _), _| *institution,
            Invariant::OnePair,
            message,
        )
    }

    /// Returns true if every record of a table is found. `name` identifies a record in a finding.
    fn check_keys_of<K: Key, R: Send + Sync, N: Debug>(
        &mut self,
        table: fn(&State) -> &Table<K, R>,
        name: fn(&K, &R) -> N,
        invariant: Invariant,
        message: &'static str,
    ) -> Option<bool> {
        let len = |state: &State| table(state).len();
        if let Some(stored) = table(self.state()).stored_key_checksum() {
            let mut derived = 0u128;
            self.scan_table(len, |auditor, rows| {
                derived = derived.wrapping_add(table(auditor.state).key_checksum(rows))
            })?;
            if derived == stored {
                return Some(true);
            }
        }

        let mut are_found = true;
        self.scan_table(len, |auditor, rows| {
            let table = table(auditor.state);
            for (number, key, record) in table.within(rows) {
                let is_found = table.find(*key) == Some(number);
                auditor.audit.expect(invariant, &name(key, record), is_found, message);
                are_found &= is_found;
            }
        })?;
        Some(are_found)
    }
}
