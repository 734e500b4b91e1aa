//! Checks persons, their relations, offers and transfers.

use super::sums::{PersonSum, RelationSum};
use super::{Auditor, Invariant, signed};
use crate::command::{Insurance, InsuranceStatus};
use crate::id::{Area, Person};
use crate::level;
use crate::money::Fen;
use crate::rules::release::is_donor;
use crate::state::{
    Account, CaseState, DirectAidSweep, OfferState, PersonNo, PersonRecord, RelationRecord, RelationState,
};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariants 2, 9, 10, 17 and 19 for a range of persons. All their sums must be added up.
    pub(super) fn check_persons(&mut self, range: Range<usize>) {
        let state = self.state;
        let persons = state.persons.within(range);
        state.relations.prefetch_numbers(
            &persons.clone().flat_map(|(.., record)| &record.donors).copied().collect::<Vec<_>>(),
        );
        for (person, id, record) in persons {
            self.check_account_sums(person, id, record);
            self.check_history_heads(person, id, record);
            self.check_person_details(person, id, record);
            let audit = &mut self.audit;
            let is_known = state.areas.get(record.area).is_some();
            audit.check(Invariant::Attributable, id, is_known, "the area is not registered");

            let is_valid = record.insurance == Insurance::Resident || record.account.is_some();
            let message = "the person has employee insurance (310), but no account";
            audit.expect(Invariant::OnePair, id, is_valid, message);

            if let Some(account) = &record.account {
                let amounts =
                    [account.available, account.reserved, account.held, account.credited, account.paid_out];
                let is_in_range = amounts.iter().all(|amount| *amount <= Fen::MAX);
                audit.check(Invariant::NoneNegative, id, is_in_range, "an amount is too large");

                let may_be_left =
                    record.insurance == Insurance::Resident || state.rule_level() >= level::LEFT_ACCOUNTS;
                let is_home = account.area == record.area || may_be_left;
                let message = "the account is in another area than its owner";
                audit.check(Invariant::Cases, id, is_home, message);
            }
            self.check_deduction_order(person, record);
            self.check_no_surviving_relations(person, record);
            for (case, must_be_open) in [(record.transfer, true), (record.failed_transfer, false)] {
                let Some(case) = case.map(|case| &state.cases[case]) else { continue };
                let is_in_state =
                    if must_be_open { case.state.is_open() } else { case.state == CaseState::Failed };
                let message = "the case of the person has another state, or belongs to someone else";
                self.audit.check(Invariant::Cases, id, case.person == person && is_in_state, message);
            }
        }
    }

    fn check_deduction_order(&mut self, person: PersonNo, record: &PersonRecord) {
        let id = self.state.persons.key(person);
        let mut seen = BTreeSet::new();
        for relation in &record.donors {
            let listed = &self.state.relations[*relation];
            let is_valid = listed.is_active() && listed.beneficiary == person && seen.insert(*relation);
            let message = "the order of deduction contains an inactive relation, or one twice";
            self.audit.check(Invariant::OnePair, &id, is_valid, message);
        }
    }

    /// Checks invariant 10: if the insurance has ended or moves, there are no relations, or
    /// they are being released.
    fn check_no_surviving_relations(&mut self, person: PersonNo, record: &PersonRecord) {
        let ended = matches!(record.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased);
        if ended || record.transfer.is_some() {
            let may_receive = !ended && self.state.transfers_only_account(record);
            let has_relations =
                if may_receive { is_donor(self.state, person) } else { self.state.has_relations(person) };
            let has_live_relation = has_relations && record.releasing.is_none();
            let id = self.state.persons.key(person);
            let message = "the insurance has ended or moves, but a relation is still active";
            self.audit.check(Invariant::NoSurvivors, &id, !has_live_relation, message);
        }
    }

    /// Checks invariants 2, 4, 9, 11 and 19 for a range of relations. All their sums must be added up.
    pub(super) fn check_relations(&mut self, range: Range<usize>) {
        let state = self.state;
        let accepted = state.ledger.as_ref().map_or(0, |ledger| ledger.accepted);
        let relations = state.relations.within(range);
        let parties = relations.clone().flat_map(|(.., record)| [record.donor, record.beneficiary]);
        state.persons.prefetch_numbers(&parties.collect::<Vec<_>>());
        for (relation, id, record) in relations {
            let &RelationRecord { donor, beneficiary, limit, used, held, unused, .. } = record;
            let audit = &mut self.audit;
            let is_in_range = [limit, used, held, unused].iter().all(|amount| *amount <= Fen::MAX);
            audit.check(Invariant::NoneNegative, id, is_in_range, "an amount is too large");

            let is_balanced = signed(used) + signed(held) + signed(unused) == signed(limit);
            let message = "the limit is not the sum of used, held and unused money";
            audit.check(Invariant::Limit, id, is_balanced, message);

            let is_idle_unless_active = record.is_active() || unused.is_zero() && record.offers.is_empty();
            let message = "the relation is not active, but has unused quota or an offer";
            audit.expect(Invariant::Limit, id, is_idle_unless_active, message);

            let is_in_range = record.historic() <= unused;
            audit.expect(Invariant::Limit, id, is_in_range, "more quota of the first wallet than is unused");

            let was_set = record.raised.is_some() || record.imported.is_some() || record.direct.is_some();
            let set = was_set || limit.is_zero();
            audit.expect(Invariant::Limit, id, set, "there is a limit, but the quota was never set");

            let swept = !record.swept || unused.is_zero();
            audit.expect(Invariant::Limit, id, swept, "the expired quota was released, but is not empty");
            audit.check(Invariant::OnePair, id, donor != beneficiary, "donor and beneficiary are the same");

            let sequence = match record.state {
                RelationState::Proposed { .. } | RelationState::Closed => 0..=0,
                RelationState::Active | RelationState::Released { .. } => 1..=accepted,
            };
            let is_assigned = sequence.contains(&record.sequence);
            audit.expect(Invariant::OnePair, id, is_assigned, "the sequence number was never assigned");

            let donors = &self.state.persons[beneficiary].donors;
            let listed = donors.contains(&relation);
            let message = "the relation is active but not in the order of deduction, or the reverse";
            audit.expect(Invariant::OnePair, id, listed == record.is_active(), message);

            self.sums.add(PersonSum::Reserved.of(donor), signed(unused) + signed(held));
            let is_sum = self.sums.get(RelationSum::Used.of(relation)) == signed(used);
            self.audit.check(Invariant::Limit, id, is_sum, "the used quota is not the sum of its payments");

            let is_sum = self.sums.get(RelationSum::Held.of(relation)) == signed(held);
            self.audit.expect(Invariant::Limit, id, is_sum, "the held quota is not the sum of its holds");
            self.check_quota_matches_grants(relation, id, record);
            self.check_parties(record, id);
        }
    }

    /// Checks the parties of a relation, and that their areas were open when the quota was set.
    fn check_parties(&mut self, record: &RelationRecord, id: &crate::RelationId) {
        let donor = &self.state.persons[record.donor];
        let beneficiary = &self.state.persons[record.beneficiary];
        let account = donor.account.is_some() || record.state == RelationState::Closed;
        self.audit.expect(Invariant::OnePair, id, account, "the donor has no account");

        if !record.is_active() {
            return; // a party may have moved to another province since
        }
        let releasing = donor.releasing.is_some() || beneficiary.releasing.is_some();
        let eligible = donor.insurance == Insurance::Employee || donor.releasing.is_some();
        self.audit.expect(Invariant::OnePair, id, eligible, "the donor has no employee insurance (310)");

        let province = self.state.provinces.get(donor.paying_area().province());
        let is_swept = province.is_some_and(|province| province.direct_sweep == Some(DirectAidSweep::Done));
        let is_left = record.direct.is_some() && is_swept && !releasing;
        self.audit.expect(Invariant::NoSurvivors, id, !is_left, "direct aid has outlived a changeover");

        let Some(at) = record.raised else { return };
        // A party may have moved within its province since then.
        let was_open = |area: Area| {
            let mut areas = self.state.areas.iter().filter(|(other, _)| other.province() == area.province());
            areas.any(|(_, record)| record.is_open_at(at))
        };
        let open = donor.area.province() == beneficiary.area.province()
            || releasing
            || was_open(donor.area) && was_open(beneficiary.area);
        let message = "the quota was set across provinces while an area was closed";
        self.audit.check(Invariant::Openness, id, open, message);
    }

    /// Adds quota whose return is delayed to its donor's reserved money.
    pub(super) fn add_delayed_returns(&mut self) {
        for ((_, donor), amount) in self.state.returns.iter() {
            self.sums.add(PersonSum::Reserved.of(*donor), signed(*amount));
        }
    }

    /// Checks invariant 8 for a range of offers: a relation lists its open ones.
    pub(super) fn check_offers(&mut self, range: Range<usize>) {
        for (offer, id, record) in self.state.offers.within(range) {
            let relation = &self.state.relations[record.relation];
            let listed = relation.offers.contains(&offer);
            let open = record.state == OfferState::Open;
            let message = "the offer is open but not listed in its relation, or the reverse";
            self.audit.check(Invariant::OneEffect, id, listed == open, message);

            let in_time = self.is_possible_time(record.made) && !record.amount.is_zero();
            let message = "the time of the offer is impossible, or its amount is zero";
            self.audit.check(Invariant::Attributable, id, in_time, message);

            if open {
                self.sums.add(PersonSum::Reserved.of(relation.donor), signed(record.amount));
                self.sums.add(PersonSum::Offers.of(relation.donor), 1);
            }
        }
    }

    /// Checks invariant 17 for a range of transfers: each has one state, and its balance is in one place.
    pub(super) fn check_transfers(&mut self, range: Range<usize>) {
        for (case, id, record) in self.state.cases.within(range) {
            let person = &self.state.persons[record.person];
            let open = record.state.is_open();
            let account = person.account.as_ref();
            let in_time = self.is_possible_time(record.applied);
            let home = if record.state == CaseState::Received { record.to } else { record.from };
            let insurer = if record.kept_status.is_some() { record.to } else { home };
            let is_in_right_area = self.are_same_area(person.area, insurer)
                && account.is_some_and(|account| self.are_same_area(account.area, home));
            let audit = &mut self.audit;
            audit.check(Invariant::Attributable, id, in_time, "the time of the application is impossible");

            let named = person.transfer == Some(case);
            let message = "the case is open but not noted at the person, or the reverse";
            audit.check(Invariant::Cases, id, named == open, message);

            let sent = record.state == CaseState::Sent;
            let message = "the case has a balance, but none was sent";
            audit.expect(Invariant::Cases, id, sent || record.balance.is_zero(), message);

            let may_have_waiting_debts =
                sent || record.state == CaseState::Received || record.waiting.is_empty();
            audit.expect(
                Invariant::Cases,
                id,
                may_have_waiting_debts,
                "the case has waiting obligations after its end",
            );

            let message = "the case has ended without a time, or has a time without an end";
            audit.expect(Invariant::Cases, id, record.ended.is_none() == open, message);

            if open {
                let message = "the account is in another area than the case says";
                audit.expect(Invariant::Cases, id, is_in_right_area, message);

                let is_kept = record.kept_status.is_none_or(|status| status == person.status);
                audit.expect(Invariant::Cases, id, is_kept, "the status has changed during the transfer");

                let arrived = sent || record.state == CaseState::Received;
                let empty =
                    account.is_some_and(|account| account.reserved.is_zero() && account.held.is_zero());
                let message = "the account was sent, but has frozen money";
                audit.expect(Invariant::Cases, id, empty || !arrived, message);

                let left = account.is_some_and(|account| account.available.is_zero());
                let message = "the balance was sent, but the account has money";
                audit.expect(Invariant::Cases, id, left || !sent, message);
            }
            let accepted = record.accepted.is_some();
            let has_deadlines_if_accepted =
                record.source_due.is_some() == accepted && record.due.is_some() == accepted;
            let must_be_accepted =
                matches!(record.state, CaseState::Accepted | CaseState::Sent | CaseState::Received);
            let is_valid = has_deadlines_if_accepted
                && (accepted || !must_be_accepted)
                && record.source_due <= record.due;
            audit.expect(Invariant::Cases, id, is_valid, "the deadlines do not match the state of the case");

            self.sums.add(PersonSum::Spent.of(record.person), signed(record.balance));
        }
    }

    /// Checks invariants 1 and 3: a person's balances equal the sums of the payments, quotas, offers and
    /// holds.
    fn check_account_sums(&mut self, person: PersonNo, id: &Person, record: &PersonRecord) {
        // The sums of a joined record count for its owner.
        let state = self.state;
        let records = state.records_of(person).filter(|_| record.life().joined_to.is_none());
        let mut sum =
            |sum: PersonSum| records.clone().map(|record| self.sums.get(sum.of(record))).sum::<i128>();
        let account = record.account.as_ref();
        let balance = |field: fn(&Account) -> Fen| account.map_or(0, |account| signed(field(account)));
        let available = balance(|account| account.available);
        let reserved = balance(|account| account.reserved);
        let held = balance(|account| account.held);
        let paid_out = balance(|account| account.paid_out);
        let credited = balance(|account| account.credited);

        let audit = &mut self.audit;
        let debited = account.and_then(|account| account.debited).map_or(0, signed);
        // Money that moved while two records were joined has shifted credits from one to the other.
        let was_separated = records.clone().any(|record| !state.persons[record].separations().is_empty());
        let is_booked =
            debited == sum(PersonSum::Debited) && (was_separated || credited >= sum(PersonSum::Booked));
        let message = "the debits or credits do not match their bookings";
        audit.expect(Invariant::Conservation, id, is_booked, message);

        let is_balanced =
            credited - debited == available + reserved + held + paid_out + sum(PersonSum::Spent);
        let message = "the credits are not the sum of money left, spent and paid out";
        audit.check(Invariant::Conservation, id, is_balanced, message);

        let message = "the reserved money is not the sum of quotas and open offers";
        audit.check(Invariant::Reserved, id, reserved == sum(PersonSum::Reserved), message);

        let message = "the held money is not the sum of the holds";
        audit.expect(Invariant::Reserved, id, held == sum(PersonSum::Held), message);

        let offers = account.map_or(0, |account| i128::from(account.offers));
        let message = "the number of offers is wrong";
        audit.expect(Invariant::Reserved, id, offers == sum(PersonSum::Offers), message);

        let holds = i128::from(record.holds);
        audit.expect(Invariant::Reserved, id, holds == sum(PersonSum::Holds), "the number of holds is wrong");
    }
}
