//! The order of the checks, and their division into steps.

use super::sums::{Sheet, Sums, Totals};
use super::{Audit, Auditor, Invariant};
use crate::state::{Indexed, State};
use alloc::vec::Vec;
use core::ops::Range;

/// Records that are checked in one step.
const STEP: usize = 2_048;

/// The place at which a state is audited.
pub trait Desk {
    /// The state. It must be the same in all steps.
    fn state(&self) -> &State;
    /// Hears that a step has checked so many records. They may leave memory now. Returns false to end the audit.
    fn clear(&mut self, records: usize) -> bool;
}

impl Desk for &State {
    fn state(&self) -> &State {
        self
    }

    fn clear(&mut self, _records: usize) -> bool {
        true
    }
}

/// Checks the whole state on a desk. Returns none if the desk has ended the audit.
pub fn audit_at(desk: &mut dyn Desk, sheet: &mut dyn Sheet) -> Option<Audit> {
    let sums = Sums::new(desk.state(), sheet);
    let mut steps = Steps { desk, audit: Audit::default(), sums, totals: Totals::default() };
    // Whatever adds to a sum comes before the record that must have it.
    steps.each(|state| state.refunds.len(), |auditor, places| auditor.refunds(places))?;
    steps.each(
        |state| state.payments.len(),
        |auditor, places| {
            auditor.payments(places.clone());
            auditor.paid_once(places);
        },
    )?;
    steps.each(|state| state.invoices.len(), |auditor, places| auditor.bills(places))?;
    steps.each(|state| state.grants.len(), |auditor, places| auditor.grants(places))?;
    steps.each(
        |state| state.bookings.len(),
        |auditor, bookings| {
            auditor.bookings(bookings.clone());
            auditor.indexed(Indexed { bookings, ..Indexed::default() });
        },
    )?;
    steps.each(|state| state.moves.len(), |auditor, places| auditor.moves(places))?;
    steps.each(|state| state.aliases.len(), |auditor, places| auditor.aliases(places))?;
    steps.each(|state| state.institutions.len(), |auditor, places| auditor.lineages(places))?;
    steps.one(0, |auditor| auditor.mergers())?;
    steps.each(
        |state| state.applications.len(),
        |auditor, applications| {
            auditor.applications(applications.clone());
            auditor.indexed(Indexed { applications, ..Indexed::default() });
        },
    )?;
    steps.each(
        |state| state.holds.len(),
        |auditor, holds| {
            auditor.holds(holds.clone());
            auditor.indexed(Indexed { holds, ..Indexed::default() });
        },
    )?;
    steps.each(
        |state| state.offers.len(),
        |auditor, offers| {
            auditor.offers(offers.clone());
            auditor.indexed(Indexed { offers, ..Indexed::default() });
        },
    )?;
    steps.each(
        |state| state.cases.len(),
        |auditor, cases| {
            auditor.cases(cases.clone());
            auditor.indexed(Indexed { cases, ..Indexed::default() });
        },
    )?;
    steps.each(
        |state| state.relations.len(),
        |auditor, relations| {
            auditor.relations(relations.clone());
            auditor.indexed(Indexed { relations, ..Indexed::default() });
        },
    )?;
    steps.one(0, |auditor| auditor.returns())?;
    steps.each(
        |state| state.persons.len(),
        |auditor, persons| {
            auditor.persons(persons.clone());
            auditor.indexed(Indexed { persons, ..Indexed::default() });
        },
    )?;
    steps.each(|state| state.requests.places(), |auditor, places| auditor.requests(places))?;
    steps.all(steps.desk.state().premiums.iter(), |auditor, premiums| auditor.premiums(premiums))?;
    steps.areas()?;
    steps.one(0, |auditor| auditor.indexes())?;
    Some(steps.audit)
}

/// An audit in progress.
struct Steps<'a> {
    desk: &'a mut dyn Desk,
    audit: Audit,
    sums: Sums<'a>,
    totals: Totals,
}

impl Steps<'_> {
    /// Does a step that checks so many records.
    fn one(&mut self, records: usize, check: impl FnOnce(&mut Auditor<'_, '_>)) -> Option<()> {
        let Steps { desk, audit, sums, totals } = self;
        check(&mut Auditor { state: desk.state(), audit, sums, totals });
        desk.clear(records).then_some(())
    }

    /// Checks all places of a table.
    fn each(
        &mut self,
        len: fn(&State) -> usize,
        check: fn(&mut Auditor<'_, '_>, Range<usize>),
    ) -> Option<()> {
        let len = len(self.desk.state());
        let mut steps = (0..len).step_by(STEP).map(|first| first..len.min(first + STEP));
        steps.try_for_each(|places| self.one(places.len(), |auditor| check(auditor, places)))
    }

    /// Checks all records of a shelf.
    fn all<T>(
        &mut self,
        mut records: impl Iterator<Item = T>,
        check: fn(&mut Auditor<'_, '_>, &[T]),
    ) -> Option<()> {
        loop {
            let some: Vec<T> = records.by_ref().take(STEP).collect();
            if some.is_empty() {
                return Some(());
            }
            self.one(some.len(), |auditor| check(auditor, &some))?;
        }
    }

    /// Checks the debts between areas. All payments and refunds must be added up.
    fn areas(&mut self) -> Option<()> {
        self.one(0, |auditor| auditor.write_down())?;
        self.one(0, |auditor| auditor.transferred())?;
        self.each(
            |state| state.obligations.len(),
            |auditor, obligations| {
                auditor.obligations(obligations.clone());
                auditor.indexed(Indexed { obligations, ..Indexed::default() });
            },
        )?;
        self.one(0, |auditor| auditor.usages())?;
        self.each(|state| state.tallies.len(), |auditor, places| auditor.tallies(places))?;
        self.one(0, |auditor| auditor.statistics())?;
        let months: Vec<_> = self.desk.state().periods.iter().map(|(month, _)| *month).collect();
        months.into_iter().try_for_each(|month| self.one(1, |auditor| auditor.month(month)))?;
        self.all(self.desk.state().lines.iter(), |auditor, lines| auditor.advances(lines))?;
        self.one(0, |auditor| auditor.funds())
    }
}

impl Auditor<'_, '_> {
    /// Adds up the keys that the indexes must have for some records.
    fn indexed(&mut self, places: Indexed) {
        let checksums = self.state.derived_checksums(places);
        self.totals.indexes.resize(checksums.len(), 0);
        for (sum, more) in self.totals.indexes.iter_mut().zip(checksums) {
            *sum = sum.wrapping_add(more);
        }
    }

    /// Checks invariant 9: the indexes have these keys.
    fn indexes(&mut self) {
        for (place, (name, checksum)) in self.state.index_checksums().into_iter().enumerate() {
            let holds = self.totals.indexes.get(place).copied().unwrap_or(0) == checksum;
            self.audit.check(Invariant::OnePair, &name, holds, "the index does not match its records");
        }
    }
}
