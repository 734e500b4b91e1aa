//! Derives the keys of the indexes from the records. Loading builds the indexes in this way, and the audit
//! compares them with the records.

use super::schema::{self, INDEX_SPECS};
use super::{ApplicationState, HoldState, OfferState, PersonNo, RecordNo, RelationState, State};
use crate::codec::DecodeError;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Range;
use tables::{CHUNK_LEN, StoredKey, checksum, stored_key};

/// A range of rows for each table that has an index.
#[derive(Default)]
pub(crate) struct IndexedRanges {
    pub(crate) obligations: Range<usize>,
    pub(crate) persons: Range<usize>,
    pub(crate) relations: Range<usize>,
    pub(crate) offers: Range<usize>,
    pub(crate) holds: Range<usize>,
    pub(crate) cases: Range<usize>,
    pub(crate) bookings: Range<usize>,
    pub(crate) applications: Range<usize>,
    pub(crate) payments: Range<usize>,
    pub(crate) refunds: Range<usize>,
    pub(crate) institutions: Range<usize>,
    pub(crate) moves: Range<usize>,
}

impl State {
    /// The rows that were added after those in `known`.
    pub(super) fn rows_added_since(&self, known: &IndexedRanges) -> IndexedRanges {
        IndexedRanges {
            obligations: known.obligations.end..self.obligations.len(),
            persons: known.persons.end..self.persons.len(),
            relations: known.relations.end..self.relations.len(),
            offers: known.offers.end..self.offers.len(),
            holds: known.holds.end..self.holds.len(),
            cases: known.cases.end..self.cases.len(),
            bookings: known.bookings.end..self.bookings.len(),
            applications: known.applications.end..self.applications.len(),
            payments: known.payments.end..self.payments.len(),
            refunds: known.refunds.end..self.refunds.len(),
            institutions: known.institutions.end..self.institutions.len(),
            moves: known.moves.end..self.moves.len(),
        }
    }

    /// The rows of one chunk of one table.
    pub(super) fn rows_in_chunk(&self, table: u8, chunk: usize) -> IndexedRanges {
        let ranges = |number: u8, len: usize| {
            if number == table { len.min(chunk * CHUNK_LEN)..len.min((chunk + 1) * CHUNK_LEN) } else { 0..0 }
        };
        IndexedRanges {
            obligations: ranges(schema::OBLIGATIONS_TABLE, self.obligations.len()),
            persons: ranges(schema::PERSONS_TABLE, self.persons.len()),
            relations: ranges(schema::RELATIONS_TABLE, self.relations.len()),
            offers: ranges(schema::OFFERS_TABLE, self.offers.len()),
            holds: ranges(schema::HOLDS_TABLE, self.holds.len()),
            cases: ranges(schema::CASES_TABLE, self.cases.len()),
            bookings: ranges(schema::BOOKINGS, self.bookings.len()),
            applications: ranges(schema::APPLICATIONS_TABLE, self.applications.len()),
            payments: ranges(schema::PAYMENTS_TABLE, self.payments.len()),
            refunds: ranges(schema::REFUNDS_TABLE, self.refunds.len()),
            institutions: ranges(schema::INSTITUTIONS_TABLE, self.institutions.len()),
            moves: ranges(schema::MOVES_TABLE, self.moves.len()),
        }
    }

    /// The keys that the indexes must have for these records.
    ///
    /// # Errors
    /// An offer or an application refers to a relation that does not exist, or a refund to such a payment.
    pub(super) fn derive_index_keys(&self, ranges: IndexedRanges) -> Result<Vec<StoredKey>, DecodeError> {
        let mut keys = Vec::new();
        for (_, pair, _) in self.obligations.within(ranges.obligations) {
            keys.push(stored_key(schema::OBLIGATIONS_BY_PAIR_INDEX, *pair));
        }

        for (institution, code, _) in self.institutions.within(ranges.institutions) {
            if let Some(province) = code.province() {
                keys.push(stored_key(schema::INSTITUTIONS_BY_PROVINCE_INDEX, (province, institution)));
            }
        }

        for (change, _, record) in self.moves.within(ranges.moves) {
            keys.extend(record.keys(change).map(|key| stored_key(schema::MOVES_BY_AREA_INDEX, key)));
        }

        for (person, id, record) in self.persons.within(ranges.persons) {
            let areas = record.areas().distinct();
            keys.extend(areas.map(|area| stored_key(schema::PERSONS_BY_AREA_INDEX, (area, person))));
            if record.has_id_corrections() {
                keys.push(stored_key(schema::CORRECTED_PERSONS_INDEX, person));
            }
            if record.releasing.is_some() {
                keys.push(stored_key(schema::PERSONS_RELEASING_INDEX, *id));
            }
            for until in record.retention_ends() {
                keys.push(stored_key(schema::RETENTIONS_BY_END_INDEX, (until, person)));
            }
        }

        for (relation, _, record) in self.relations.within(ranges.relations) {
            if matches!(record.state, RelationState::Proposed { .. } | RelationState::Active) {
                keys.push(stored_key(schema::RELATIONS_BY_DONOR_INDEX, (record.donor, relation)));
            }
            if let RelationState::Proposed { lapses, .. } = record.state {
                keys.push(stored_key(schema::PROPOSALS_BY_BENEFICIARY_INDEX, (record.beneficiary, relation)));
                keys.push(stored_key(schema::PROPOSALS_BY_DEADLINE_INDEX, (lapses, relation)));
            }
            if let Some(expires) = record.expires
                && record.is_active()
                && !record.swept
            {
                keys.push(stored_key(schema::QUOTAS_BY_EXPIRY_INDEX, (expires, relation)));
            }
            if record.end.is_some() {
                keys.push(stored_key(schema::ENDED_BY_DONOR_INDEX, (record.donor, Reverse(relation))));
                keys.push(stored_key(
                    schema::ENDED_BY_BENEFICIARY_INDEX,
                    (record.beneficiary, Reverse(relation)),
                ));
            }
        }

        for (offer, _, record) in self.offers.within(ranges.offers) {
            if record.state == OfferState::Open {
                if record.relation >= self.relations.next_number() {
                    return Err(DecodeError::Layout);
                }
                let donor = self.relations[record.relation].donor;
                keys.push(stored_key(schema::OFFERS_BY_RETURN_INDEX, (record.returns, offer)));
                keys.push(stored_key(schema::OFFERS_BY_DONOR_INDEX, (donor, record.returns, offer)));
            }
        }

        for (hold, _, record) in self.holds.within(ranges.holds) {
            if record.state == HoldState::Held {
                keys.push(stored_key(schema::HOLDS_BY_EXPIRY_INDEX, (record.expires, hold)));
            }
        }

        for (booking, _, record) in self.bookings.within(ranges.bookings) {
            keys.push(stored_key(schema::BOOKINGS_BY_PERSON_INDEX, (record.person, Reverse(booking))));
        }

        for (application, _, record) in self.applications.within(ranges.applications) {
            if record.relation >= self.relations.next_number() {
                return Err(DecodeError::Layout);
            }
            let donor = self.relations[record.relation].donor;
            keys.push(stored_key(schema::APPLICATIONS_BY_DONOR_INDEX, (donor, Reverse(application))));
            if record.state == ApplicationState::Open {
                keys.push(stored_key(schema::APPLICATIONS_BY_DEADLINE_INDEX, (record.lapses, application)));
                keys.push(stored_key(schema::APPLICATIONS_BY_RELATION_INDEX, (record.relation, application)));
            }
        }

        for (payment, _, record) in self.payments.within(ranges.payments) {
            let parties = record.parties().into_iter();
            keys.extend(parties.map(|party| stored_key(schema::PAYMENTS_BY_PARTY_INDEX, (party, payment))));
        }

        for (refund, _, record) in self.refunds.within(ranges.refunds) {
            if record.payment >= self.payments.next_number() {
                return Err(DecodeError::Layout);
            }
            let parties = record.parties(&self.payments[record.payment]).into_iter();
            keys.extend(parties.map(|party| stored_key(schema::REFUNDS_BY_PARTY_INDEX, (party, refund))));
        }

        let mut deadlines = Vec::new();
        for (case, _, record) in self.cases.within(ranges.cases) {
            deadlines.extend(record.pending_deadlines().map(|(at, _)| (at, case)));
        }
        // Two steps of a transfer may have the same deadline.
        deadlines.sort_unstable();
        deadlines.dedup();
        keys.extend(deadlines.into_iter().map(|key| stored_key(schema::TRANSFERS_BY_DEADLINE_INDEX, key)));
        Ok(keys)
    }

    /// For each index, the checksum of the keys that it must have for these records.
    pub(crate) fn derived_checksums(&self, ranges: IndexedRanges) -> Vec<u128> {
        let keys = self.derive_index_keys(ranges).expect("loading has checked what the records refer to");
        let keys_of = |index: u8| keys.iter().copied().filter(move |key| key[0] == index);
        INDEX_SPECS.iter().map(|index| checksum(keys_of(index.number))).collect()
    }

    /// The name of each index, and the checksum of its keys.
    pub(crate) fn index_checksums(&self) -> Vec<(&'static str, u128)> {
        INDEX_SPECS.iter().map(|index| (index.name, (index.get)(self).checksum(index.number))).collect()
    }

    /// True if the person has an active relation or a pending proposal.
    pub(crate) fn has_relations(&self, person: PersonNo) -> bool {
        let range = (person, RecordNo::MIN)..=(person, RecordNo::MAX);
        let gives = self.relations_by_donor.range(range.clone()).next().is_some();
        gives
            || !self.persons[person].donors.is_empty()
            || self.proposals_by_beneficiary.range(range).next().is_some()
    }
}
