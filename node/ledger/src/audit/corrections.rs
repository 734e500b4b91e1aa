//! Checks the records of corrections: aliases, joined persons, deaths, successors and mergers.

use super::{Auditor, Invariant};
use crate::command::InsuranceStatus;
use crate::id::Person;
use crate::state::{Account, PersonNo, PersonRecord};
use alloc::vec::Vec;
use core::iter::once;
use core::ops::Range;

impl Auditor<'_, '_> {
    /// Checks invariant 9 for a range of aliases: none is also the valid key of a person record, and each
    /// person who has held one lists it.
    pub(super) fn check_aliases(&mut self, range: Range<usize>) {
        let state = self.state;
        let aliases = state.aliases.within(range);
        state
            .persons
            .prefetch_numbers(&aliases.clone().map(|(.., record)| record.person).collect::<Vec<_>>());
        for (alias, id, record) in aliases {
            let later = record.holders.iter().flatten().filter_map(|(_, holder)| *holder);
            let is_known = once(record.person).chain(later).all(|holder| state.has_had_id(holder, *id));
            let is_only = state.aliases.find(*id) == Some(alias)
                && state.persons.get(*id).is_none_or(PersonRecord::is_key_freed);
            let message = "the id leads to two persons, or to a wrong one";
            self.audit.check(Invariant::OnePair, id, is_known && is_only, message);
        }
    }

    /// Checks invariants 9 and 10 for the optional details of a person.
    pub(super) fn check_person_details(&mut self, person: PersonNo, id: &Person, record: &PersonRecord) {
        let state = self.state;
        let Some(life) = &record.life else { return };
        let owner = state.owner(person);
        let was_freed = |id| state.aliases.get(id).is_some_and(|alias| alias.holders.is_some());
        let was_separated = |id| record.lost_ids().iter().any(|lost| lost.id == id);
        let is_found = |id| state.find_person(id) == Some(owner);
        let are_found = is_found(state.current_id(person))
            && life.ids.iter().all(|&(_, id)| is_found(id) || was_freed(id) || was_separated(id));
        self.audit.expect(Invariant::OnePair, id, are_found, "a later id does not lead to its person");

        let are_joined = state.records_of(owner).filter(|other| *other == person).count() == 1
            && life.joined.iter().all(|joined| state.owner(*joined) == owner);
        self.audit.expect(Invariant::OnePair, id, are_joined, "joined records do not name each other");

        let are_mutual = record.separations().iter().all(|join| {
            let sides = [join.absorbed, join.survivor];
            sides.contains(&person)
                && sides.iter().all(|side| state.persons[*side].separations().contains(join))
        });
        self.audit.expect(Invariant::OnePair, id, are_mutual, "separated records do not name each other");

        let are_refunded = life.retentions.iter().flatten().all(|retention| {
            let refund = &state.refunds[retention.refund];
            let retained = retention.in_quota.checked_add(retention.in_account);
            refund.undoes.is_none()
                && refund.legs.iter().chain(&refund.own).any(|part| Some(part.amount) == retained)
        });
        self.audit.expect(Invariant::Refunds, id, are_refunded, "money is retained that no refund has given");

        if life.joined_to.is_some() {
            let is_idle = record.account.is_none_or(|account| account == Account::empty(account.area))
                && record.holds == 0
                && record.transfer.is_none()
                && !state.has_relations(person);
            let message = "the record was joined to another one, but has money, a hold, a case or a relation";
            self.audit.expect(Invariant::NoSurvivors, id, is_idle, message);
        }
        let alive = life.death.map_or(record.status, |death| death.before);
        let is_valid = (life.death.is_none() || record.status == InsuranceStatus::Deceased)
            && (life.termination.is_none() || alive == InsuranceStatus::Terminated);
        self.audit.expect(
            Invariant::OnePair,
            id,
            is_valid,
            "a death or a termination does not match the status",
        );

        let is_valid = life.uncovered.is_none() || record.account.is_some() && life.joined_to.is_none();
        self.audit.expect(
            Invariant::OnePair,
            id,
            is_valid,
            "the record is uncovered, but stands for no account",
        );

        let is_untouched = record.status == InsuranceStatus::Normal && !record.retired;
        let message = "the enrolment is provisional, although an agency has set its status";
        self.audit.expect(Invariant::OnePair, id, life.provisional.is_none() || is_untouched, message);
    }

    /// Checks invariant 9 for a range of institutions: successors and predecessors name each other.
    pub(super) fn check_successions(&mut self, range: Range<usize>) {
        let state = self.state;
        for (_, code, record) in
            state.institutions.within(range).filter(|(.., record)| record.lineage.is_some())
        {
            let leads_here = |old| state.succession(old).skip(1).any(|heir| heir == *code);
            let is_valid = state.codes_sharing_bills(*code).filter(|other| other == code).count() == 1
                && record.predecessors().iter().copied().all(leads_here);
            let message = "the code and its successor do not name each other";
            self.audit.check(Invariant::OnePair, code, is_valid, message);
        }
    }

    /// Checks invariant 19 for the mergers: each ends in a registered area of the same province.
    pub(super) fn check_mergers(&mut self) {
        let state = self.state;
        for (area, merger) in state.mergers.iter() {
            let ends = state.pools_of(*area).last().is_some_and(|last| state.mergers.get(last).is_none());
            let is_near = merger.pool.province() == area.province() && state.areas.get(merger.pool).is_some();
            let message = "the area is merged into none of its province";
            self.audit.check(Invariant::Attributable, area, ends && is_near, message);
        }
    }
}
