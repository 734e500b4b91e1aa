//! Checks bookings, applications, and the moves of persons.

use super::sums::PersonSum;
use super::{Auditor, Invariant, signed};
use crate::state::{ApplicationState, Booked};
use alloc::vec::Vec;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariants 8 and 19 for a range of bookings, and adds them up for their accounts.
    pub(super) fn check_bookings(&mut self, range: Range<usize>) {
        let state = self.state;
        let bookings = state.bookings.within(range);
        state
            .persons
            .prefetch_numbers(&bookings.clone().map(|(.., record)| record.person).collect::<Vec<_>>());
        for (_, key, record) in bookings {
            let (area, _) = *key;
            let id = &record.position;
            self.audit.count(Invariant::OneEffect);

            let is_possible = self.is_possible_time(record.at) && !record.amount.is_zero();
            let message = "the time of the booking is impossible, or its amount is zero";
            self.audit.check(Invariant::Attributable, id, is_possible, message);

            let keeper = state.areas_before(record.person, record.position).account;
            let is_keeper = state.effective_area_in(keeper, record.at.month()) == area;
            let message = "the area of the booking did not keep the account";
            self.audit.expect(Invariant::Attributable, id, is_keeper, message);

            let sum = match record.booked {
                Booked::Credit(_) | Booked::Funding => PersonSum::Booked,
                Booked::Debit(_) => PersonSum::Debited,
            };
            self.sums.add(sum.of(record.person), signed(record.amount));
        }
    }

    /// Checks invariants 8 and 19 for a range of applications.
    pub(super) fn check_applications(&mut self, range: Range<usize>) {
        for (_, id, record) in self.state.applications.within(range) {
            let is_live =
                record.state != ApplicationState::Open || self.state.relations[record.relation].is_active();
            let message = "the application is open, but its relation has ended";
            self.audit.check(Invariant::OneEffect, id, is_live, message);

            let is_possible =
                self.is_possible_time(record.made) && record.made < record.lapses && !record.amount.is_zero();
            let message = "the time of the application is impossible, or its amount is zero";
            self.audit.check(Invariant::Attributable, id, is_possible, message);
        }
    }

    /// Checks invariant 8 for the next changes of areas.
    pub(super) fn check_moves(&mut self, range: Range<usize>) {
        for (number, id, first) in self.state.moves.within(range) {
            for record in core::iter::once(first).chain(first.second.as_deref()) {
                let follows =
                    self.append_to_history(PersonSum::LastMove.of(record.person), record.previous, number);
                self.audit.check(
                    Invariant::OneEffect,
                    id,
                    follows,
                    "a move is missing in its person's history",
                );
            }
        }
    }
}
