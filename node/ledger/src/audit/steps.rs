//! The order of the checks, and their division into steps.

use super::sums::{InMemoryTotals, Worksheet, WorksheetSums};
use super::{Audit, Auditor, Invariant};
use crate::state::{IndexedRanges, State};
use alloc::vec::Vec;
use core::ops::Range;

const RECORDS_PER_STEP: usize = 2_048;

/// The source of the state for an audit in steps.
pub trait StateSource {
    /// The state. It must be the same in all steps.
    fn state(&self) -> &State;
    /// Is called after a step has checked this many records, which may be evicted now. Returns false to
    /// cancel the audit.
    fn step_done(&mut self, records: usize) -> bool;
}

impl StateSource for &State {
    fn state(&self) -> &State {
        self
    }

    fn step_done(&mut self, _records: usize) -> bool {
        true
    }
}

/// A share of the checks. The passes need nothing from one another, so they can run at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pass {
    /// Adds up the money, and the keys of the indexes. Only this pass uses the worksheet.
    Sums,
    /// Checks that requests and references have one effect each, and that persons are found by their ids.
    Requests,
    /// Checks that bills are paid once.
    Bills,
}

impl Pass {
    /// All passes, the longest first.
    pub const ALL: [Pass; 3] = [Pass::Sums, Pass::Requests, Pass::Bills];
}

/// Makes one pass over the state, in steps. Returns none if the source has cancelled the audit.
pub fn audit_in_steps(
    pass: Pass,
    source: &mut dyn StateSource,
    worksheet: &mut dyn Worksheet,
) -> Option<Audit> {
    let sums = WorksheetSums::new(source.state(), worksheet);
    let mut steps =
        StepwiseAudit { source, audit: Audit::default(), sums, totals: InMemoryTotals::default() };
    match pass {
        Pass::Sums => check_sums(&mut steps),
        Pass::Requests => check_requests(&mut steps),
        Pass::Bills => check_bills(&mut steps),
    }?;
    Some(steps.audit)
}

fn check_requests(steps: &mut StepwiseAudit<'_>) -> Option<()> {
    steps.check_keys_of_persons_and_bookings()?;
    steps.scan_table(|state| state.requests.slot_count(), |auditor, range| auditor.check_requests(range))
}

fn check_bills(steps: &mut StepwiseAudit<'_>) -> Option<()> {
    let are_invoices_found = steps.check_keys_of_bills()?;
    steps.scan_table(|state| state.payments.len(), |auditor, range| auditor.count_paid_bills(range))?;
    steps.scan_table(|state| state.invoices.len(), |auditor, range| auditor.count_claims(range))?;
    if !are_invoices_found || steps.totals.unclaimed_bills != 0 {
        steps.scan_table(|state| state.payments.len(), |auditor, range| auditor.check_paid_once(range))?;
    }
    steps.scan_table(|state| state.revisions.len(), |auditor, range| auditor.check_revisions(range))?;
    steps.run_step(0, |auditor| auditor.check_debts())
}

/// The order matters: the records that add to a sum are scanned before the record that must equal it.
fn check_sums(steps: &mut StepwiseAudit<'_>) -> Option<()> {
    steps.scan_table(|state| state.relations.len(), |auditor, range| auditor.note_parties(range))?;
    steps.scan_table(
        |state| state.refunds.len(),
        |auditor, refunds| {
            auditor.check_refunds(refunds.clone());
            auditor.add_index_keys(IndexedRanges { refunds, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(
        |state| state.payments.len(),
        |auditor, payments| {
            auditor.check_payments(payments.clone());
            auditor.add_index_keys(IndexedRanges { payments, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(|state| state.grants.len(), |auditor, range| auditor.check_grants(range))?;
    steps.scan_table(
        |state| state.bookings.len(),
        |auditor, bookings| {
            auditor.check_bookings(bookings.clone());
            auditor.add_index_keys(IndexedRanges { bookings, ..IndexedRanges::default() });
        },
    )?;

    steps.scan_table(
        |state| state.moves.len(),
        |auditor, moves| {
            auditor.check_moves(moves.clone());
            auditor.add_index_keys(IndexedRanges { moves, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(|state| state.aliases.len(), |auditor, range| auditor.check_aliases(range))?;
    steps.scan_table(
        |state| state.institutions.len(),
        |auditor, institutions| {
            auditor.check_successions(institutions.clone());
            auditor.add_index_keys(IndexedRanges { institutions, ..IndexedRanges::default() });
        },
    )?;
    steps.run_step(0, |auditor| auditor.check_mergers())?;

    steps.scan_table(
        |state| state.applications.len(),
        |auditor, applications| {
            auditor.check_applications(applications.clone());
            auditor.add_index_keys(IndexedRanges { applications, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(
        |state| state.holds.len(),
        |auditor, holds| {
            auditor.check_holds(holds.clone());
            auditor.add_index_keys(IndexedRanges { holds, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(
        |state| state.offers.len(),
        |auditor, offers| {
            auditor.check_offers(offers.clone());
            auditor.add_index_keys(IndexedRanges { offers, ..IndexedRanges::default() });
        },
    )?;
    steps.scan_table(
        |state| state.cases.len(),
        |auditor, cases| {
            auditor.check_transfers(cases.clone());
            auditor.add_index_keys(IndexedRanges { cases, ..IndexedRanges::default() });
        },
    )?;

    steps.scan_table(
        |state| state.relations.len(),
        |auditor, relations| {
            auditor.check_relations(relations.clone());
            auditor.add_index_keys(IndexedRanges { relations, ..IndexedRanges::default() });
        },
    )?;
    steps.run_step(0, |auditor| auditor.add_delayed_returns())?;
    steps.scan_table(
        |state| state.persons.len(),
        |auditor, persons| {
            auditor.check_persons(persons.clone());
            auditor.add_index_keys(IndexedRanges { persons, ..IndexedRanges::default() });
        },
    )?;

    steps.scan_records(steps.source.state().premiums.iter(), |auditor, premiums| {
        auditor.check_premiums(premiums)
    })?;
    let further = steps.source.state().further_premiums.iter();
    let further = further.flat_map(|(key, payments)| payments.into_iter().map(move |payment| (key, payment)));
    steps.scan_records(further, |auditor, premiums| auditor.check_premiums(premiums))?;
    steps.check_clearing()?;
    steps.check_disbursements()?;
    steps.run_step(0, |auditor| auditor.check_indexes())
}

/// An audit in progress.
pub(super) struct StepwiseAudit<'a> {
    source: &'a mut dyn StateSource,
    audit: Audit,
    sums: WorksheetSums<'a>,
    totals: InMemoryTotals,
}

impl StepwiseAudit<'_> {
    pub(super) fn state(&self) -> &State {
        self.source.state()
    }

    pub(super) fn run_step(
        &mut self,
        records: usize,
        check: impl FnOnce(&mut Auditor<'_, '_>),
    ) -> Option<()> {
        let StepwiseAudit { source, audit, sums, totals } = self;
        check(&mut Auditor { state: source.state(), audit, sums, totals });
        source.step_done(records).then_some(())
    }

    /// Checks all rows of a table, a range in each step.
    pub(super) fn scan_table(
        &mut self,
        len: impl Fn(&State) -> usize,
        mut check: impl FnMut(&mut Auditor<'_, '_>, Range<usize>),
    ) -> Option<()> {
        let len = len(self.source.state());
        let mut steps =
            (0..len).step_by(RECORDS_PER_STEP).map(|first| first..len.min(first + RECORDS_PER_STEP));
        steps.try_for_each(|range| self.run_step(range.len(), |auditor| check(auditor, range)))
    }

    /// Checks all records of an evictable map, a batch in each step.
    pub(super) fn scan_records<T>(
        &mut self,
        mut records: impl Iterator<Item = T>,
        check: fn(&mut Auditor<'_, '_>, &[T]),
    ) -> Option<()> {
        loop {
            let batch: Vec<T> = records.by_ref().take(RECORDS_PER_STEP).collect();
            if batch.is_empty() {
                return Some(());
            }
            self.run_step(batch.len(), |auditor| check(auditor, &batch))?;
        }
    }

    /// Checks the debts between areas. All payments and refunds must be added up.
    fn check_clearing(&mut self) -> Option<()> {
        self.run_step(0, |auditor| auditor.flush_obligations())?;
        self.run_step(0, |auditor| auditor.check_transferred_debts())?;
        self.scan_table(
            |state| state.obligations.len(),
            |auditor, obligations| {
                auditor.check_obligations(obligations.clone());
                auditor.add_index_keys(IndexedRanges { obligations, ..IndexedRanges::default() });
            },
        )?;
        self.run_step(0, |auditor| auditor.check_fund_usages())?;
        self.scan_table(|state| state.tallies.len(), |auditor, range| auditor.subtract_tallies(range))?;
        self.run_step(0, |auditor| auditor.check_statistics())?;
        let months: Vec<_> = self.source.state().periods.iter().map(|(month, _)| *month).collect();
        months.into_iter().try_for_each(|month| self.run_step(1, |auditor| auditor.check_month(month)))?;
        self.scan_records(self.source.state().lines.iter(), |auditor, lines| auditor.check_advances(lines))?;
        self.run_step(0, |auditor| auditor.check_funds())
    }
}

impl Auditor<'_, '_> {
    /// Adds up the keys that the indexes must have for some records.
    fn add_index_keys(&mut self, range: IndexedRanges) {
        let checksums = self.state.derived_checksums(range);
        self.totals.indexes.resize(checksums.len(), 0);
        for (sum, checksum) in self.totals.indexes.iter_mut().zip(checksums) {
            *sum = sum.wrapping_add(checksum);
        }
    }

    /// Checks invariant 9: the indexes match their records.
    fn check_indexes(&mut self) {
        for (index, (name, checksum)) in self.state.index_checksums().into_iter().enumerate() {
            let holds = self.totals.indexes.get(index).copied().unwrap_or(0) == checksum;
            self.audit.check(Invariant::OnePair, &name, holds, "the index does not match its records");
        }
    }
}
