//! The indexes of the state follow from its records: they are built from them, and compared with them.

use super::list::{self, DERIVED};
use super::{ApplicationState, HoldState, OfferState, PersonNo, RecordNo, RelationState, State};
use crate::codec::DecodeError;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Range;
use tables::{CHUNK, StoredKey, checksum, stored_key};

/// Places in the tables whose records are in indexes.
#[derive(Default)]
pub(crate) struct Indexed {
    pub(crate) obligations: Range<usize>,
    pub(crate) persons: Range<usize>,
    pub(crate) relations: Range<usize>,
    pub(crate) offers: Range<usize>,
    pub(crate) holds: Range<usize>,
    pub(crate) cases: Range<usize>,
    pub(crate) bookings: Range<usize>,
    pub(crate) applications: Range<usize>,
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
            bookings: known.bookings.end..self.bookings.len(),
            applications: known.applications.end..self.applications.len(),
        }
    }

    /// The places of the records in a chunk of one table.
    pub(super) fn in_chunk(&self, table: u8, chunk: usize) -> Indexed {
        let places = |number: u8, len: usize| match number == table {
            true => len.min(chunk * CHUNK)..len.min((chunk + 1) * CHUNK),
            false => 0..0,
        };
        Indexed {
            obligations: places(list::OBLIGATIONS, self.obligations.len()),
            persons: places(list::PERSONS, self.persons.len()),
            relations: places(list::RELATIONS, self.relations.len()),
            offers: places(list::OFFERS, self.offers.len()),
            holds: places(list::HOLDS, self.holds.len()),
            cases: places(list::CASES, self.cases.len()),
            bookings: places(list::BOOKINGS, self.bookings.len()),
            applications: places(list::APPLICATIONS, self.applications.len()),
        }
    }

    /// The keys that the indexes must have for these records.
    ///
    /// # Errors
    /// An offer or an application refers to a relation that does not exist.
    pub(super) fn derive(&self, places: Indexed) -> Result<Vec<StoredKey>, DecodeError> {
        let mut keys = Vec::new();
        let pairs = self.obligations.within(places.obligations);
        keys.extend(pairs.map(|(_, pair, _)| stored_key(list::OBLIGATIONS_BY_PAIR, *pair)));
        let releasing = self.persons.within(places.persons).filter(|(.., record)| record.releasing.is_some());
        keys.extend(releasing.map(|(_, person, _)| stored_key(list::PERSONS_RELEASING, *person)));
        for (relation, _, record) in self.relations.within(places.relations) {
            if matches!(record.state, RelationState::Proposed { .. } | RelationState::Active) {
                keys.push(stored_key(list::RELATIONS_BY_DONOR, (record.donor, relation)));
            }
            if let RelationState::Proposed { lapses, .. } = record.state {
                keys.push(stored_key(list::PROPOSALS_BY_BENEFICIARY, (record.beneficiary, relation)));
                keys.push(stored_key(list::PROPOSALS_BY_DEADLINE, (lapses, relation)));
            }
            if let Some(expires) = record.expires.filter(|_| record.is_active() && !record.swept) {
                keys.push(stored_key(list::QUOTAS_BY_EXPIRY, (expires, relation)));
            }
            if record.end.is_some() {
                keys.push(stored_key(list::ENDED_BY_DONOR, (record.donor, Reverse(relation))));
                keys.push(stored_key(list::ENDED_BY_BENEFICIARY, (record.beneficiary, Reverse(relation))));
            }
        }
        for (offer, _, record) in self.offers.within(places.offers) {
            if record.state == OfferState::Open {
                if record.relation >= self.relations.next() {
                    return Err(DecodeError::Layout);
                }
                let donor = self.relations[record.relation].donor;
                keys.push(stored_key(list::OFFERS_BY_RETURN, (record.returns, offer)));
                keys.push(stored_key(list::OFFERS_BY_DONOR, (donor, record.returns, offer)));
            }
        }
        let open = self.holds.within(places.holds).filter(|(.., record)| record.state == HoldState::Held);
        keys.extend(open.map(|(hold, _, record)| stored_key(list::HOLDS_BY_EXPIRY, (record.expires, hold))));
        for (booking, _, record) in self.bookings.within(places.bookings) {
            keys.push(stored_key(list::BOOKINGS_BY_PERSON, (record.person, Reverse(booking))));
        }
        for (application, _, record) in self.applications.within(places.applications) {
            if record.relation >= self.relations.next() {
                return Err(DecodeError::Layout);
            }
            let donor = self.relations[record.relation].donor;
            keys.push(stored_key(list::APPLICATIONS_BY_DONOR, (donor, Reverse(application))));
            if record.state == ApplicationState::Open {
                keys.push(stored_key(list::APPLICATIONS_BY_DEADLINE, (record.lapses, application)));
                keys.push(stored_key(list::APPLICATIONS_BY_RELATION, (record.relation, application)));
            }
        }
        let mut deadlines = Vec::new();
        for (case, _, record) in self.cases.within(places.cases) {
            deadlines.extend(record.awaited().map(|(at, _)| (at, case)));
        }
        // Two steps of a transfer may have the same deadline.
        deadlines.sort_unstable();
        deadlines.dedup();
        keys.extend(deadlines.into_iter().map(|key| stored_key(list::TRANSFERS_BY_DEADLINE, key)));
        Ok(keys)
    }

    /// For each index, the checksum of the keys that it must have for these records.
    pub(crate) fn derived_checksums(&self, places: Indexed) -> Vec<u128> {
        let keys = self.derive(places).expect("offers and applications name their relations");
        let of_set = |set: u8| keys.iter().copied().filter(move |key| key[0] == set);
        DERIVED.iter().map(|index| checksum(of_set(index.number))).collect()
    }

    /// The name of each index, and the checksum of its keys.
    pub(crate) fn index_checksums(&self) -> Vec<(&'static str, u128)> {
        DERIVED.iter().map(|index| (index.name, (index.of)(self).checksum(index.number))).collect()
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
