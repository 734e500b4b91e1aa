//! The indexes of the state follow from its records: they are built from them, and compared with them.

use super::chunks::CHUNK;
use super::{Derived, HoldState, OfferState, PersonNo, RecordNo, RelationState, State, numbers};
use crate::codec::DecodeError;
use core::ops::Range;

/// Places in the tables whose records are in indexes.
#[derive(Default)]
pub(crate) struct Indexed {
    pub(crate) obligations: Range<usize>,
    pub(crate) persons: Range<usize>,
    pub(crate) relations: Range<usize>,
    pub(crate) offers: Range<usize>,
    pub(crate) holds: Range<usize>,
    pub(crate) cases: Range<usize>,
}

impl State {
    /// The places of the records that were added behind these.
    pub(super) fn added_behind(&self, known: &Indexed) -> Indexed {
        Indexed {
            obligations: known.obligations.end..self.obligations.len(),
            persons: known.persons.end..self.persons.len(),
            relations: known.relations.end..self.relations.len(),
            offers: known.offers.end..self.offers.len(),
            holds: known.holds.end..self.holds.len(),
            cases: known.cases.end..self.cases.len(),
        }
    }

    /// The places of the records in a chunk of one table.
    pub(super) fn in_chunk(&self, table: u8, chunk: usize) -> Indexed {
        let places = |number: u8, len: usize| match number == table {
            true => len.min(chunk * CHUNK)..len.min((chunk + 1) * CHUNK),
            false => 0..0,
        };
        Indexed {
            obligations: places(numbers::obligations, self.obligations.len()),
            persons: places(numbers::persons, self.persons.len()),
            relations: places(numbers::relations, self.relations.len()),
            offers: places(numbers::offers, self.offers.len()),
            holds: places(numbers::holds, self.holds.len()),
            cases: places(numbers::cases, self.cases.len()),
        }
    }

    /// The keys that the indexes must have for these records.
    ///
    /// # Errors
    /// An offer refers to a relation that does not exist.
    pub(crate) fn derive(&self, places: Indexed) -> Result<Derived, DecodeError> {
        let mut keys = Derived::default();
        keys.obligations_by_pair
            .extend(self.obligations.within(places.obligations).map(|(_, pair, _)| *pair));
        let releasing = self.persons.within(places.persons).filter(|(.., record)| record.releasing.is_some());
        keys.persons_releasing.extend(releasing.map(|(_, person, _)| *person));
        for (relation, _, record) in self.relations.within(places.relations) {
            if matches!(record.state, RelationState::Proposed { .. } | RelationState::Active) {
                keys.relations_by_donor.push((record.donor, relation));
            }
            if let RelationState::Proposed { lapses, .. } = record.state {
                keys.proposals_by_beneficiary.push((record.beneficiary, relation));
                keys.proposals_by_deadline.push((lapses, relation));
            }
            if let Some(expires) = record.expires.filter(|_| record.is_active() && !record.swept) {
                keys.quotas_by_expiry.push((expires, relation));
            }
        }
        for (offer, _, record) in self.offers.within(places.offers) {
            if record.state == OfferState::Open {
                if record.relation >= self.relations.next() {
                    return Err(DecodeError::Layout);
                }
                let donor = self.relations[record.relation].donor;
                keys.offers_by_return.push((record.returns, offer));
                keys.offers_by_donor.push((donor, record.returns, offer));
            }
        }
        let open = self.holds.within(places.holds).filter(|(.., record)| record.state == HoldState::Held);
        keys.holds_by_expiry.extend(open.map(|(hold, _, record)| (record.expires, hold)));
        for (case, _, record) in self.cases.within(places.cases) {
            keys.transfers_by_deadline.extend(record.awaited().map(|(at, _)| (at, case)));
        }
        // Two steps of a transfer may have the same deadline.
        keys.transfers_by_deadline.sort_unstable();
        keys.transfers_by_deadline.dedup();
        Ok(keys)
    }

    /// True if the person has an active relation or a pending proposal.
    pub(crate) fn has_relations(&self, person: PersonNo) -> bool {
        let all = (person, RecordNo::MIN)..=(person, RecordNo::MAX);
        let gives = self.relations_by_donor.range(all.clone()).next().is_some();
        gives
            || !self.persons[person].donors.is_empty()
            || self.proposals_by_beneficiary.range(all).next().is_some()
    }
}
