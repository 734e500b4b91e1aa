//! The list of all tables and indexes. Everything that is done to all of them goes by this list.
//!
//! A number is never reused, and the order never changes: it is the order of the tables in the digest.

#[cfg(test)]
mod tests;

use super::State;
use crate::codec::DecodeError;
use alloc::vec::Vec;
use tables::{Collection, Derived, Kept, KeyChange};

/// A table of the state.
pub(super) struct Listed {
    /// The first byte of the names of its parts, on every disk.
    pub(super) number: u8,
    /// The level of the rules from which it counts in the digest. No rule may change it below that level. A table of level
    /// 0 counts even before genesis.
    pub(super) since: u16,
    pub(super) field: &'static dyn AnyField,
}

/// All tables.
pub(super) const KEPT: &[Listed] = &[
    Listed { number: 3, since: 0, field: &Field(|s| &s.provinces, |s| &mut s.provinces) },
    Listed { number: 4, since: 0, field: &Field(|s| &s.areas, |s| &mut s.areas) },
    Listed { number: 5, since: 0, field: &Field(|s| &s.institutions, |s| &mut s.institutions) },
    Listed { number: PERSONS, since: 0, field: &Field(|s| &s.persons, |s| &mut s.persons) },
    Listed { number: RELATIONS, since: 0, field: &Field(|s| &s.relations, |s| &mut s.relations) },
    Listed { number: 11, since: 0, field: &Field(|s| &s.payments, |s| &mut s.payments) },
    Listed { number: OBLIGATIONS, since: 0, field: &Field(|s| &s.obligations, |s| &mut s.obligations) },
    Listed { number: 13, since: 0, field: &Field(|s| &s.requests, |s| &mut s.requests) },
    Listed { number: OFFERS, since: 0, field: &Field(|s| &s.offers, |s| &mut s.offers) },
    Listed { number: HOLDS, since: 0, field: &Field(|s| &s.holds, |s| &mut s.holds) },
    Listed { number: 20, since: 0, field: &Field(|s| &s.premiums, |s| &mut s.premiums) },
    Listed { number: 21, since: 0, field: &Field(|s| &s.refunds, |s| &mut s.refunds) },
    Listed { number: CASES, since: 0, field: &Field(|s| &s.cases, |s| &mut s.cases) },
    Listed { number: 25, since: 0, field: &Field(|s| &s.calendars, |s| &mut s.calendars) },
    Listed { number: 26, since: 0, field: &Field(|s| &s.tariffs, |s| &mut s.tariffs) },
    Listed { number: 27, since: 0, field: &Field(|s| &s.periods, |s| &mut s.periods) },
    Listed { number: 28, since: 0, field: &Field(|s| &s.lines, |s| &mut s.lines) },
    Listed { number: 29, since: 0, field: &Field(|s| &s.funds, |s| &mut s.funds) },
    Listed { number: 30, since: 0, field: &Field(|s| &s.tallies, |s| &mut s.tallies) },
    Listed { number: 31, since: 0, field: &Field(|s| &s.usages, |s| &mut s.usages) },
    Listed { number: 32, since: 0, field: &Field(|s| &s.days, |s| &mut s.days) },
    Listed { number: 34, since: 0, field: &Field(|s| &s.portability, |s| &mut s.portability) },
    Listed { number: 35, since: 0, field: &Field(|s| &s.returns, |s| &mut s.returns) },
    Listed { number: 36, since: 0, field: &Field(|s| &s.invoices, |s| &mut s.invoices) },
    Listed { number: 37, since: 0, field: &Field(|s| &s.grants, |s| &mut s.grants) },
    Listed { number: BOOKINGS, since: 5, field: &Field(|s| &s.bookings, |s| &mut s.bookings) },
    Listed { number: APPLICATIONS, since: 5, field: &Field(|s| &s.applications, |s| &mut s.applications) },
    Listed { number: 40, since: 5, field: &Field(|s| &s.moves, |s| &mut s.moves) },
    Listed { number: 41, since: 5, field: &Field(|s| &s.aliases, |s| &mut s.aliases) },
    Listed { number: 42, since: 5, field: &Field(|s| &s.mergers, |s| &mut s.mergers) },
];

// The numbers of the tables whose records are in indexes.
pub(super) const PERSONS: u8 = 6;
pub(super) const RELATIONS: u8 = 7;
pub(super) const OBLIGATIONS: u8 = 12;
pub(super) const OFFERS: u8 = 16;
pub(super) const HOLDS: u8 = 18;
pub(super) const CASES: u8 = 23;
pub(super) const BOOKINGS: u8 = 38;
pub(super) const APPLICATIONS: u8 = 39;

// The numbers of the indexes.
pub(super) const OBLIGATIONS_BY_PAIR: u8 = 64;
pub(super) const RELATIONS_BY_DONOR: u8 = 65;
pub(super) const PROPOSALS_BY_BENEFICIARY: u8 = 66;
pub(super) const PROPOSALS_BY_DEADLINE: u8 = 67;
pub(super) const QUOTAS_BY_EXPIRY: u8 = 68;
pub(super) const OFFERS_BY_RETURN: u8 = 69;
pub(super) const OFFERS_BY_DONOR: u8 = 70;
pub(super) const HOLDS_BY_EXPIRY: u8 = 71;
pub(super) const TRANSFERS_BY_DEADLINE: u8 = 72;
pub(super) const PERSONS_RELEASING: u8 = 73;
pub(super) const APPLICATIONS_BY_DEADLINE: u8 = 74;
pub(super) const APPLICATIONS_BY_RELATION: u8 = 75;
pub(super) const ENDED_BY_DONOR: u8 = 76;
pub(super) const ENDED_BY_BENEFICIARY: u8 = 77;
pub(super) const BOOKINGS_BY_PERSON: u8 = 78;
pub(super) const APPLICATIONS_BY_DONOR: u8 = 79;

/// An index of the state.
pub(super) struct ListedIndex {
    /// The first byte of its stored keys.
    pub(super) number: u8,
    /// Its name in the findings of an audit.
    pub(super) name: &'static str,
    pub(super) of: fn(&State) -> &dyn Derived,
    pub(super) of_mut: fn(&mut State) -> &mut dyn Derived,
}

/// All indexes.
pub(super) const DERIVED: &[ListedIndex] = &[
    ListedIndex {
        number: OBLIGATIONS_BY_PAIR,
        name: "obligations_by_pair",
        of: |s| &s.obligations_by_pair,
        of_mut: |s| &mut s.obligations_by_pair,
    },
    ListedIndex {
        number: RELATIONS_BY_DONOR,
        name: "relations_by_donor",
        of: |s| &s.relations_by_donor,
        of_mut: |s| &mut s.relations_by_donor,
    },
    ListedIndex {
        number: PROPOSALS_BY_BENEFICIARY,
        name: "proposals_by_beneficiary",
        of: |s| &s.proposals_by_beneficiary,
        of_mut: |s| &mut s.proposals_by_beneficiary,
    },
    ListedIndex {
        number: PROPOSALS_BY_DEADLINE,
        name: "proposals_by_deadline",
        of: |s| &s.proposals_by_deadline,
        of_mut: |s| &mut s.proposals_by_deadline,
    },
    ListedIndex {
        number: QUOTAS_BY_EXPIRY,
        name: "quotas_by_expiry",
        of: |s| &s.quotas_by_expiry,
        of_mut: |s| &mut s.quotas_by_expiry,
    },
    ListedIndex {
        number: OFFERS_BY_RETURN,
        name: "offers_by_return",
        of: |s| &s.offers_by_return,
        of_mut: |s| &mut s.offers_by_return,
    },
    ListedIndex {
        number: OFFERS_BY_DONOR,
        name: "offers_by_donor",
        of: |s| &s.offers_by_donor,
        of_mut: |s| &mut s.offers_by_donor,
    },
    ListedIndex {
        number: HOLDS_BY_EXPIRY,
        name: "holds_by_expiry",
        of: |s| &s.holds_by_expiry,
        of_mut: |s| &mut s.holds_by_expiry,
    },
    ListedIndex {
        number: TRANSFERS_BY_DEADLINE,
        name: "transfers_by_deadline",
        of: |s| &s.transfers_by_deadline,
        of_mut: |s| &mut s.transfers_by_deadline,
    },
    ListedIndex {
        number: PERSONS_RELEASING,
        name: "persons_releasing",
        of: |s| &s.persons_releasing,
        of_mut: |s| &mut s.persons_releasing,
    },
    ListedIndex {
        number: APPLICATIONS_BY_DEADLINE,
        name: "applications_by_deadline",
        of: |s| &s.applications_by_deadline,
        of_mut: |s| &mut s.applications_by_deadline,
    },
    ListedIndex {
        number: APPLICATIONS_BY_RELATION,
        name: "applications_by_relation",
        of: |s| &s.applications_by_relation,
        of_mut: |s| &mut s.applications_by_relation,
    },
    ListedIndex {
        number: ENDED_BY_DONOR,
        name: "ended_by_donor",
        of: |s| &s.ended_by_donor,
        of_mut: |s| &mut s.ended_by_donor,
    },
    ListedIndex {
        number: ENDED_BY_BENEFICIARY,
        name: "ended_by_beneficiary",
        of: |s| &s.ended_by_beneficiary,
        of_mut: |s| &mut s.ended_by_beneficiary,
    },
    ListedIndex {
        number: BOOKINGS_BY_PERSON,
        name: "bookings_by_person",
        of: |s| &s.bookings_by_person,
        of_mut: |s| &mut s.bookings_by_person,
    },
    ListedIndex {
        number: APPLICATIONS_BY_DONOR,
        name: "applications_by_donor",
        of: |s| &s.applications_by_donor,
        of_mut: |s| &mut s.applications_by_donor,
    },
];

/// The table with this number.
pub(super) fn field(number: u8) -> Option<&'static dyn AnyField> {
    KEPT.iter().find(|table| table.number == number).map(|table| table.field)
}

impl State {
    /// Does something to each table, and then to each index. It gets their numbers.
    pub(super) fn each(&mut self, mut act: impl FnMut(u8, &mut dyn Collection)) {
        KEPT.iter().for_each(|table| act(table.number, table.field.of_mut(self)));
        DERIVED.iter().for_each(|index| act(index.number, (index.of_mut)(self)));
    }
}

/// The field of a table in the state, for reading and for a change.
struct Field<T>(fn(&State) -> &T, fn(&mut State) -> &mut T);

/// A [`Field`] of any type. It also has those functions of the table that `dyn Kept` cannot have.
pub(super) trait AnyField {
    fn of<'a>(&self, state: &'a State) -> &'a dyn Kept;
    fn of_mut<'a>(&self, state: &'a mut State) -> &'a mut dyn Kept;
    fn opens(&self) -> bool;
    fn check(&self, name: &[u8], value: &[u8]) -> Result<(), DecodeError>;
    fn keys_behind(&self, state: &State, older: &State, table: u8, chunk: usize) -> Option<Vec<KeyChange>>;
}

impl<T: Kept + 'static> AnyField for Field<T> {
    fn of<'a>(&self, state: &'a State) -> &'a dyn Kept {
        self.0(state)
    }

    fn of_mut<'a>(&self, state: &'a mut State) -> &'a mut dyn Kept {
        self.1(state)
    }

    fn opens(&self) -> bool {
        T::opens()
    }

    fn check(&self, name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        T::check(name, value)
    }

    fn keys_behind(&self, state: &State, older: &State, table: u8, chunk: usize) -> Option<Vec<KeyChange>> {
        let mut keys = Vec::new();
        self.0(state).keys_behind(self.0(older), table, chunk, &mut keys).map(|()| keys)
    }
}
