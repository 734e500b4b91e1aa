//! Indexes of payments and refunds by institution and area, so that a party's queries read only its own
//! records.
//!
//! A record's parties are fixed when it is created, so keys are only ever added.

use super::{Destination, KeySet, Payee, PaymentNo, PaymentRecord, RecordNo, RefundNo, RefundRecord, State};
use crate::id::{Area, Institution, PaymentId, Position, RefundId};
use alloc::vec::Vec;
use core::iter::from_fn;
use core::ops::Range;
use smallvec::SmallVec;
use tables::{KeyBuffer, SortableKey};

/// An institution or an area, as a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PartyKey(u64);

/// The parties of one record, each once.
type PartyKeys = SmallVec<PartyKey, 4>;

impl PartyKey {
    fn area(area: Area) -> PartyKey {
        PartyKey(area.code().into())
    }

    /// The code's letter gives the leading digits, so the key is greater than that of any area.
    fn institution(institution: Institution) -> PartyKey {
        let [letter, digits @ ..] = *institution.bytes();
        PartyKey(digits.iter().fold(letter.into(), |number, digit| number * 10 + u64::from(digit - b'0')))
    }
}

impl SortableKey for PartyKey {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&self.0.to_be_bytes())
    }

    fn read(from: &mut KeyBuffer) -> PartyKey {
        PartyKey(u64::from_be_bytes(from.take()))
    }
}

/// The payments and refunds that a query reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// Those of the whole country.
    All,
    /// Those whose payee is one of these institutions.
    Institutions(Vec<Institution>),
    /// Those for which one of these areas pays, is paid, insures the patient, or gets a refund.
    Areas(Vec<Area>),
}

impl PaymentRecord {
    pub(super) fn parties(&self) -> PartyKeys {
        self.parties_with([])
    }

    fn parties_with(&self, more: impl IntoIterator<Item = Area>) -> PartyKeys {
        let mut parties = PartyKeys::new();
        if let Payee::Institution(institution, _) = self.payee {
            parties.push(PartyKey::institution(institution));
        }
        let payers = self.legs.iter().map(|leg| leg.area).chain([self.own.area]);
        for party in payers.chain([self.area, self.home]).chain(more).map(PartyKey::area) {
            if !parties.contains(&party) {
                parties.push(party);
            }
        }
        parties
    }
}

impl RefundRecord {
    /// The parties of its payment, and the areas to which accounts have moved since.
    pub(super) fn parties(&self, payment: &PaymentRecord) -> PartyKeys {
        payment.parties_with(self.legs.iter().chain(&self.own).filter_map(|part| part.to.keeper()))
    }
}

impl Destination {
    /// The area that keeps the account to which the money went, or none if the account is being transferred.
    pub(crate) fn keeper(self) -> Option<Area> {
        match self {
            Destination::Quota(area) | Destination::Account(area) => Some(area),
            Destination::Transit(_) => None,
        }
    }
}

impl State {
    /// Stores the payment of the current transaction.
    pub(crate) fn add_payment(&mut self, record: PaymentRecord) {
        let number = self.payments.next_number();
        record.parties().into_iter().for_each(|party| self.payments_by_party.add((party, number)));
        self.payments.add(PaymentId(self.position), record);
    }

    /// Stores the refund of the current transaction, or its undoing of one.
    pub(crate) fn add_refund(&mut self, record: RefundRecord) {
        let number = self.refunds.next_number();
        let parties = record.parties(&self.payments[record.payment]);
        parties.into_iter().for_each(|party| self.refunds_by_party.add((party, number)));
        self.refunds.add(RefundId(self.position), record);
    }

    /// Selects the areas that match `is_wanted`, and all areas that are ever in the same pool as one of them.
    pub fn select_areas(&self, is_wanted: impl Fn(Area) -> bool) -> Selection {
        let areas = || self.areas.iter().map(|(area, _)| *area);
        let last_pool = |area| self.pools_of(area).last();
        let pools: Vec<_> = areas().filter(|area| is_wanted(*area)).map(last_pool).collect();
        Selection::Areas(areas().filter(|area| pools.contains(&last_pool(*area))).collect())
    }

    /// The first selected payments between two positions, in order.
    pub fn select_payments(
        &self,
        selection: &Selection,
        within: Range<Position>,
        limit: usize,
    ) -> Vec<PaymentNo> {
        let [from, until] =
            [within.start, within.end].map(|position| self.payments.number_at(PaymentId(position)));
        select(&self.payments_by_party, selection, from..until.max(from), limit)
    }

    /// The last selected payments between two positions, the newest first.
    pub fn select_last_payments(
        &self,
        selection: &Selection,
        within: Range<Position>,
        limit: usize,
    ) -> Vec<PaymentNo> {
        let [first, mut end] =
            [within.start, within.end].map(|position| self.payments.number_at(PaymentId(position)).row_id());
        // An index can only be read forwards, so scan backwards in windows. They double in width, and halve
        // if one has too many payments.
        let mut width = limit;
        let mut last = Vec::new();
        while last.len() < limit && first < end {
            let start = end.saturating_sub(width).max(first);
            let found = self.select_rows(selection, start..end, limit + 1);
            if found.len() > limit {
                width /= 2;
                continue;
            }
            end = if found.is_empty() {
                self.skip_unselected_rows(selection, first..start, width)
            } else {
                start
            };
            last.extend(found.into_iter().rev());
            width *= 2;
        }
        last.truncate(limit);
        last
    }

    /// Returns a lower end for `rows`, within `width` of their last selected payment. It probes one key at a
    /// time, because a window that kept doubling over other parties' payments would then match far too many.
    fn skip_unselected_rows(&self, selection: &Selection, rows: Range<usize>, width: usize) -> usize {
        let Range { mut start, mut end } = rows;
        let mut step = width;
        while end - start > width {
            step = step.saturating_mul(2);
            let from = end.saturating_sub(step).max(start.midpoint(end));
            match self.select_rows(selection, from..end, 1).first() {
                Some(found) => start = found.row_id(),
                None => end = from,
            }
        }
        end
    }

    fn select_rows(&self, selection: &Selection, rows: Range<usize>, limit: usize) -> Vec<PaymentNo> {
        let numbers = self.payments.number_of_row(rows.start)..self.payments.number_of_row(rows.end);
        select(&self.payments_by_party, selection, numbers, limit)
    }

    /// The first selected refunds between two positions, in order.
    pub fn select_refunds(
        &self,
        selection: &Selection,
        within: Range<Position>,
        limit: usize,
    ) -> Vec<RefundNo> {
        let [from, until] =
            [within.start, within.end].map(|position| self.refunds.number_at(RefundId(position)));
        select(&self.refunds_by_party, selection, from..until.max(from), limit)
    }
}

/// Merges the lists of the selected parties.
fn select<R>(
    index: &KeySet<(PartyKey, RecordNo<R>)>,
    selection: &Selection,
    numbers: Range<RecordNo<R>>,
    limit: usize,
) -> Vec<RecordNo<R>> {
    let parties: Vec<PartyKey> = match selection {
        Selection::All => return numbers.start.up_to(numbers.end).take(limit).collect(),
        Selection::Institutions(codes) => codes.iter().copied().map(PartyKey::institution).collect(),
        Selection::Areas(areas) => areas.iter().copied().map(PartyKey::area).collect(),
    };
    let list = |party| index.range((party, numbers.start)..(party, numbers.end)).map(|(_, number)| number);
    merge(parties.into_iter().map(list).collect()).take(limit).collect()
}

/// Merges ascending lists into one, without duplicates.
pub(super) fn merge<T: Copy + Ord>(lists: Vec<impl Iterator<Item = T>>) -> impl Iterator<Item = T> {
    let mut lists: Vec<_> = lists.into_iter().map(Iterator::peekable).collect();
    from_fn(move || {
        let next = lists.iter_mut().filter_map(|list| list.peek().copied()).min()?;
        for list in &mut lists {
            while list.next_if_eq(&next).is_some() {}
        }
        Some(next)
    })
}
