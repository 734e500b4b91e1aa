//! Checks payments, refunds, holds and remembered requests.

use super::sums::{Cell, PersonSum, RelationSum};
use super::{Auditor, Invariant, signed};
use crate::command::Premium;
use crate::decision::{Event, Outcome};
use crate::id::Position;
use crate::money::Fen;
use crate::rules::{TOMBSTONE_FINGERPRINT, usage};
use crate::state::{Destination, HoldState, Payee, PaymentNo, PaymentRecord, PersonNo, RefundNo, State, Use};
use alloc::vec::Vec;
use core::ops::Range;
use tables::{CHUNK_LEN, Key, Table};

impl Auditor<'_, '_> {
    /// Checks invariants 6 and 8 for a range of holds.
    pub(super) fn check_holds(&mut self, range: Range<usize>) {
        let state = self.state;
        for (_, id, record) in state.holds.within(range) {
            let parts = record.legs.iter().map(|leg| leg.amount).chain([record.own, record.cash]);
            let is_balanced =
                parts.map(signed).sum::<i128>() == signed(record.amount) && !record.amount.is_zero();
            let message = "the held amount is not the sum of own part, legs and cash";
            self.audit.check(Invariant::Split, id, is_balanced, message);

            let in_time = self.is_possible_time(record.at);
            self.audit.check(Invariant::Attributable, id, in_time, "the time of the hold is impossible");

            let is_valid = match record.state {
                HoldState::Held | HoldState::Voided | HoldState::TimedOut => true,
                HoldState::Confirmed(payment) => {
                    let paid = &state.payments[payment];
                    paid.beneficiary == record.beneficiary
                        && paid.authorised == record.at
                        && paid.amount <= record.amount
                        && paid.payee == Payee::Institution(record.institution, record.med_type)
                }
            };
            self.audit.check(Invariant::OneEffect, id, is_valid, "the hold does not match its payment");

            if record.state == HoldState::Held {
                self.sums.add(PersonSum::Held.of(record.beneficiary), signed(record.own));
                self.sums.add(PersonSum::Holds.of(record.beneficiary), 1);
                for leg in &record.legs {
                    let [donor, _] = self.parties(leg.relation);
                    self.sums.add(PersonSum::Holds.of(donor), 1);
                    self.sums.add(RelationSum::Held.of(leg.relation), signed(leg.amount));
                }
            }
        }
    }

    /// Checks invariants 5, 6, 7, 11, 12 and 19 for the next payments. All refunds must be added up.
    pub(super) fn check_payments(&mut self, range: Range<usize>) {
        let state = self.state;
        let payments = state.payments.within(range);
        let records = payments.clone().map(|(.., record)| record);
        let with_own = records.filter(|record| !record.own.amount.is_zero());
        state.persons.prefetch_numbers(&with_own.map(|record| record.beneficiary).collect::<Vec<_>>());
        for (number, id, record) in payments {
            self.check_payment_histories(number, id, record);
            self.add_payment(record);
            let is_sum = self.sums.get(Cell::Refunded(number)) == total_refunded(record);
            let message = "the refunded money is not the sum of the refunds";
            self.audit.check(Invariant::Refunds, id, is_sum, message);

            let parts = record.legs.iter().map(|leg| leg.amount).chain([record.own.amount, record.cash]);
            let is_balanced =
                parts.map(signed).sum::<i128>() == signed(record.amount) && !record.amount.is_zero();
            let message = "the personal share is not the sum of own part, legs and cash";
            self.audit.check(Invariant::Split, id, is_balanced, message);

            let has_empty_leg = record.legs.iter().any(|leg| leg.amount.is_zero());
            self.audit.expect(Invariant::Split, id, !has_empty_leg, "the amount of a leg is zero");

            let message = "more was refunded than paid, or in the wrong order";
            self.audit.check(Invariant::Refunds, id, is_refunded_in_order(state, record), message);

            let in_time = self.is_possible_time(record.at) && self.is_possible_time(record.authorised);
            let in_time = in_time && self.are_in_order(record.authorised, record.at);
            self.audit.check(Invariant::Attributable, id, in_time, "the time of the payment is impossible");
            self.check_payee(number, id, record);
            let has_account =
                record.own.amount.is_zero() || state.persons[record.beneficiary].account.is_some();
            let message = "the beneficiary paid a part, but has no account";
            self.audit.check(Invariant::OwnSpend, id, has_account, message);

            self.sums.add(
                PersonSum::Spent.of(record.beneficiary),
                signed(record.own.amount) - signed(record.own.refunded),
            );
            for leg in &record.legs {
                let [donor, beneficiary] = self.parties(leg.relation);
                let is_valid = beneficiary == record.beneficiary;
                let message = "a leg uses the relation of another beneficiary";
                self.audit.expect(Invariant::OwnSpend, id, is_valid, message);

                let open = self.was_aid_open_between(leg.area, record.area, record.authorised);
                let message = "money moved across provinces while an area was closed";
                self.audit.check(Invariant::Openness, id, open, message);

                self.sums.add(PersonSum::Spent.of(donor), signed(leg.amount) - signed(leg.refunded));
                self.sums.add(RelationSum::Used.of(leg.relation), signed(leg.amount));
            }
        }
    }

    /// Checks invariant 12 for a range of premiums: each has its payment.
    pub(super) fn check_premiums(&mut self, premiums: &[((PersonNo, Premium, u16), PaymentNo)]) {
        let payments = &self.state.payments;
        payments.prefetch_numbers(&premiums.iter().map(|(_, payment)| *payment).collect::<Vec<_>>());
        for &((person, premium, year), payment) in premiums {
            let paid = &payments[payment];
            let is_valid = paid.beneficiary == person && paid.payee == Payee::Premium(premium, year);
            let message = "the premium does not match its payment";
            self.audit.check(Invariant::Uses, &payments.key(payment), is_valid, message);
        }
    }

    fn check_payee(&mut self, number: PaymentNo, id: &crate::PaymentId, record: &PaymentRecord) {
        let state = self.state;
        let is_valid = match record.payee {
            Payee::Institution(institution, med_type) => {
                let find = || state.institutions.find(institution);
                let found = *self.totals.institutions.entry(institution).or_insert_with(find);
                found.map(|number| &state.institutions[number]).is_some_and(|registered| {
                    let left = registered.lineage.iter().flat_map(|lineage| &lineage.left);
                    let mut areas = [&registered.area].into_iter().chain(left);
                    let former_kind = registered.lineage.as_ref().and_then(|lineage| lineage.former_kind);
                    let mut kinds = [registered.kind].into_iter().chain(former_kind);
                    kinds.any(|kind| usage(kind, med_type) == record.usage)
                        && areas.any(|area| self.are_same_area(*area, record.area))
                })
            }
            Payee::Premium(premium, year) => {
                let usage = match premium {
                    Premium::Resident => Use::ResidentPremium,
                    Premium::Care => Use::CarePremium,
                };
                let slot: (PersonNo, Premium, u16) = (record.beneficiary, premium, year);
                let taken = state.premiums.get(slot) == Some(number)
                    || state.further_premiums.get(slot).is_some_and(|further| further.contains(&number));
                // Another area of the province may bill the premium of a provisional insurance, and any area
                // that of an employee between jobs.
                let may_be_in_gap = state.rule_level() >= crate::level::BINDINGS_KEEP_RELATIONS
                    && premium == Premium::Resident;
                let is_presented = state.rule_level() >= crate::level::BILL_REVISIONS
                    && (record.home.province() == record.area.province() || may_be_in_gap)
                    && record.bill().is_some();
                let is_paid_to_insurer = record.home == record.area || is_presented;
                usage == record.usage && is_paid_to_insurer && taken != record.unrefunded().is_zero()
            }
        };
        let message = "the use or the area is not the payee's, or a premium was paid twice";
        self.audit.check(Invariant::Uses, id, is_valid, message);
    }

    /// Checks invariants 7, 8 and 19 for a range of refunds.
    pub(super) fn check_refunds(&mut self, range: Range<usize>) {
        let state = self.state;
        let refunds = state.refunds.within(range);
        state
            .payments
            .prefetch_numbers(&refunds.clone().map(|(.., record)| record.payment).collect::<Vec<_>>());
        for (number, id, record) in refunds {
            self.add_refund(number);
            let payment = &state.payments[record.payment];
            let parts = record.legs.iter().chain(&record.own).map(|part| part.amount);
            let is_balanced = parts.chain([record.cash]).map(signed).sum::<i128>() == signed(record.amount);
            let message = "the refund is not the sum of its parts";
            let has_cause = !record.amount.is_zero() || payment.cancellations.is_some();
            self.audit.check(Invariant::Refunds, id, is_balanced && has_cause, message);

            let is_valid = record.legs.iter().all(|part| usize::from(part.place) < payment.legs.len());
            let in_time = self.is_possible_time(record.at) && self.are_in_order(payment.at, record.at);
            let message = "the time of the refund is impossible, or a leg does not exist";
            self.audit.check(Invariant::Attributable, id, is_valid && in_time, message);

            let is_earlier =
                |other: RefundNo| other < number && state.refunds[other].payment == record.payment;
            let is_linked = record
                .previous
                .is_none_or(|previous| is_earlier(previous) && payment.last_refund >= Some(number));
            let message = "the refund follows none of its payment";
            self.audit.check(Invariant::Attributable, id, is_linked, message);

            if let Some(undoes) = record.undoes {
                let original = &state.refunds[undoes];
                let is_valid = original.undone
                    && original.undoes.is_none()
                    && original.payment == record.payment
                    && original.amount == record.amount
                    && !record.undone;
                let message = "the refund undoes another one that does not match";
                self.audit.check(Invariant::OneEffect, id, is_valid, message);
            }
            let sign = if record.undoes.is_none() { 1 } else { -1 };
            self.sums.add(Cell::Refunded(record.payment), sign * signed(record.amount));
            for part in record.legs.iter().filter(|part| matches!(part.to, Destination::Quota(_))) {
                if let Some(leg) = payment.legs.get(usize::from(part.place)) {
                    self.sums.add(RelationSum::Used.of(leg.relation), -sign * signed(part.amount));
                }
            }
        }
    }

    /// Checks invariant 8: every remembered request has its own position, and the record that
    /// it has created is there.
    pub(super) fn check_requests(&mut self, range: Range<usize>) {
        for ((request, _), record) in self.state.requests.within(range) {
            // A tombstone has the position of the reversal that created it.
            let is_unique =
                record.fingerprint == TOMBSTONE_FINGERPRINT || self.totals.positions.insert(record.position);
            self.audit.expect(
                Invariant::OneEffect,
                request,
                is_unique,
                "two requests have the same log position",
            );

            let is_recorded = match record.outcome() {
                Outcome::Done(events) => events.iter().all(|event| {
                    self.created_record(event)
                        .is_none_or(|(place, is_there)| is_there && place == record.position)
                }),
                Outcome::Refused(..) => true,
            };
            let message = "the record that the request created is missing, or belongs to another one";
            self.audit.check(Invariant::OneEffect, request, is_recorded, message);
        }
    }

    /// The position in the id of the record that an event has created, and true if the record exists.
    fn created_record(&mut self, event: &Event) -> Option<(Position, bool)> {
        let state = self.state;
        Some(match event {
            Event::Settled { payment, .. } => {
                (payment.0, has_record(&state.payments, *payment, &mut self.totals.next_payment))
            }
            Event::RelationProposed { relation, .. } => {
                (relation.0, has_record(&state.relations, *relation, &mut self.totals.next_relation))
            }
            Event::OfferMade { offer, .. } => (offer.0, state.offers.find(*offer).is_some()),
            Event::SpendAuthorised { hold, .. } => (hold.0, state.holds.find(*hold).is_some()),
            Event::Refunded { refund, .. } | Event::RefundUndone { refund, .. } => {
                (refund.0, state.refunds.find(*refund).is_some())
            }
            Event::TransferApplied { case, .. } => (case.0, state.cases.find(*case).is_some()),
            _ => return None,
        })
    }
}

/// True if a table has a record. Requests mostly come in the order of their records, so the row `next` is
/// tried first. The first record of each chunk is always searched for, which also checks the search.
fn has_record<K: Key, R>(table: &Table<K, R>, key: K, next: &mut usize) -> bool {
    let guess = (*next < table.len() && !next.is_multiple_of(CHUNK_LEN)).then(|| table.number_of_row(*next));
    let found = guess.filter(|guess| table.key(*guess) == key).or_else(|| table.find(key));
    found.inspect(|number| *next = number.row_id() + 1).is_some()
}

fn total_refunded(record: &PaymentRecord) -> i128 {
    let legs = record.legs.iter().map(|leg| signed(leg.refunded)).sum::<i128>();
    legs + signed(record.cash_refunded) + signed(record.own.refunded)
}

/// True if the parts were refunded in order. A part is refunded only after those before it are
/// refunded completely. If a refund was undone, any order is possible. A recovery leaves the cash.
fn is_refunded_in_order(state: &State, record: &PaymentRecord) -> bool {
    // The amount of each part and its refunded amount, in the order of refunds.
    let own = (record.own.amount, record.own.refunded);
    let mut order: Vec<(Fen, Fen)> = Vec::with_capacity(record.legs.len() + 2);
    let may_skip_cash =
        state.rule_level() >= crate::level::RECOVERIES_ARE_DEDUCTED && record.last_refund.is_some();
    order.push((
        if may_skip_cash { record.cash.min(record.cash_refunded) } else { record.cash },
        record.cash_refunded,
    ));
    if !record.own_first {
        order.push(own);
    }
    order.extend(record.legs.iter().rev().map(|leg| (leg.amount, leg.refunded)));
    if record.own_first {
        order.push(own);
    }

    let mut earlier_are_refunded = true;
    order.into_iter().all(|(amount, refunded)| {
        let is_in_order = earlier_are_refunded || refunded.is_zero() || record.reinstated;
        earlier_are_refunded &= refunded == amount;
        refunded <= amount && is_in_order
    })
}
