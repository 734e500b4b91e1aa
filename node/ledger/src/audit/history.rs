//! Checks that every grant and payment is linked into the histories of its persons, and that the grants add
//! up to the quotas.

use super::sums::{Cell, PersonSum, RelationSum};
use super::{Auditor, Invariant, signed};
use crate::id::{PaymentId, Person, RelationId};
use crate::state::{PaymentNo, PaymentRecord, PersonNo, PersonRecord, RecordNo, RelationNo, RelationRecord};
use alloc::vec::Vec;
use core::ops::Range;

/// A link of a history as a number for the worksheet. Zero stands for none.
fn encode_link<R>(last: Option<RecordNo<R>>) -> i128 {
    last.map_or(0, |number| number.row_id() as i128 + 1)
}

impl Auditor<'_, '_> {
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
            let donor = self.state.relations[leg.relation].donor;
            follows &= self.append_to_history(PersonSum::LastAid.of(donor), leg.previous, number);
        }
        self.audit.check(Invariant::OneEffect, id, follows, "a payment is missing in a history");
    }

    /// Checks invariant 8 for the next grants.
    pub(super) fn check_grants(&mut self, range: Range<usize>) {
        let relations = &self.state.relations;
        let grants = self.state.grants.within(range);
        relations.prefetch_numbers(&grants.clone().map(|(.., record)| record.relation).collect::<Vec<_>>());
        for (number, id, record) in grants {
            let follows = self.append_to_history(
                PersonSum::LastGrant.of(relations[record.relation].donor),
                record.previous,
                number,
            );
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
