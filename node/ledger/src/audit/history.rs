//! Checks that every grant and payment is linked into the histories of its persons, and that the grants add
//! up to the quotas.

use super::sums::{Cell, PersonSum, RelationSum};
use super::{Auditor, Invariant, signed};
use crate::id::{PaymentId, Person, RelationId};
use crate::state::{PaymentNo, PaymentRecord, PersonNo, PersonRecord, RecordNo, RelationNo, RelationRecord};
use core::ops::Range;

/// A link of a history as a number for the worksheet. Zero stands for none.
fn encode_link<R>(last: Option<RecordNo<R>>) -> i128 {
    last.map_or(0, |number| number.row_id() as i128 + 1)
}

impl Auditor<'_, '_> {
    /// Puts the parties of some relations on the worksheet, beside their sums. Payments and grants would
    /// otherwise read the relations at random.
    pub(super) fn note_parties(&mut self, range: Range<usize>) {
        for (relation, _, record) in self.state.relations.within(range) {
            let [donor, beneficiary] = [record.donor, record.beneficiary].map(|party| party.row_id() as i128);
            self.sums.replace(RelationSum::Parties.of(relation), donor << u64::BITS | beneficiary);
        }
    }

    /// The donor and the beneficiary of a relation.
    pub(super) fn parties(&mut self, relation: RelationNo) -> [PersonNo; 2] {
        assert!(relation < self.state.relations.next_number(), "a record names a missing relation");
        let both = self.sums.get(RelationSum::Parties.of(relation));
        [both >> u64::BITS, both].map(|row_id| self.state.persons.number_of_row(row_id as u64 as usize))
    }

    /// Appends a record to a history. Returns true if the record links to the previous head.
    pub(super) fn append_to_history<R>(
        &mut self,
        history: Cell,
        previous: Option<RecordNo<R>>,
        number: RecordNo<R>,
    ) -> bool {
        self.sums.replace(history, encode_link(Some(number))) == encode_link(previous)
    }

    /// Checks invariant 8 for the next payment.
    pub(super) fn check_payment_histories(
        &mut self,
        number: PaymentNo,
        id: &PaymentId,
        record: &PaymentRecord,
    ) {
        let mut follows =
            self.append_to_history(PersonSum::LastPayment.of(record.beneficiary), record.previous, number);
        for leg in &record.legs {
            let [donor, _] = self.parties(leg.relation);
            follows &= self.append_to_history(PersonSum::LastAid.of(donor), leg.previous, number);
        }
        self.audit.check(Invariant::OneEffect, id, follows, "a payment is missing in a history");
    }

    /// Checks invariant 8 for the next grants.
    pub(super) fn check_grants(&mut self, range: Range<usize>) {
        for (number, id, record) in self.state.grants.within(range) {
            let [donor, _] = self.parties(record.relation);
            let follows = self.append_to_history(PersonSum::LastGrant.of(donor), record.previous, number);
            self.audit.check(Invariant::OneEffect, id, follows, "a grant is missing in its donor's history");

            self.sums.add(RelationSum::Granted.of(record.relation), signed(record.amount));
        }
    }

    /// Checks invariant 8: a person's record points to the newest record of each of its histories.
    pub(super) fn check_history_heads(&mut self, person: PersonNo, id: &Person, record: &PersonRecord) {
        let histories =
            [PersonSum::LastPayment, PersonSum::LastAid, PersonSum::LastGrant, PersonSum::LastMove];
        let ends = [
            encode_link(record.last.payment),
            encode_link(record.last.aid),
            encode_link(record.last.grant),
            encode_link(record.moved),
        ];
        let same = histories.map(|history| self.sums.get(history.of(person))) == ends;
        self.audit.check(Invariant::OneEffect, id, same, "the history has another end");
    }

    /// Checks invariant 4: the grants of a relation explain its quota.
    pub(super) fn check_quota_matches_grants(
        &mut self,
        relation: RelationNo,
        id: &RelationId,
        record: &RelationRecord,
    ) {
        let returned = record.returned.get() as i128; // far below 2^127
        let limit = if record.direct.is_some() { 0 } else { signed(record.limit) };
        let is_balanced = self.sums.get(RelationSum::Granted.of(relation)) == limit + returned;
        self.audit.check(Invariant::Limit, id, is_balanced, "the grants are not the limit and what returned");
    }
}
