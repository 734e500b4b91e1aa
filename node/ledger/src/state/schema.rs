//! The schema of the state: the list of all tables and indexes. Hashing, checkpoints, loading and eviction
//! iterate over this list.
//!
//! A number is never reused, and the order never changes, because it is the order of the tables in the
//! digest.

#[cfg(test)]
mod tests;

use super::State;
use crate::codec::DecodeError;
use crate::level::{self, BEFORE_GENESIS};
use alloc::vec::Vec;
use tables::{Collection, KeyChange, Persistent, SecondaryIndex};

/// A table of the state.
pub(super) struct TableSpec {
    /// The first byte of the names of its parts, on every disk.
    pub(super) number: u8,
    /// The rule level from which the table counts in the digest. No rule may change it below that level.
    pub(super) since: u16,
    pub(super) field: &'static dyn AnyField,
}

const fn table(number: u8, since: u16, field: &'static dyn AnyField) -> TableSpec {
    TableSpec { number, since, field }
}

/// All tables, each with its number and the rule level that introduces it. It is a `static` because a
/// constant would be compiled again, with the code of every table, in each crate that makes a dry run.
pub(super) static TABLE_SPECS: &[TableSpec] = &[
    table(3, BEFORE_GENESIS, &Field(|s| &s.provinces, |s| &mut s.provinces)),
    table(4, BEFORE_GENESIS, &Field(|s| &s.areas, |s| &mut s.areas)),
    table(INSTITUTIONS_TABLE, BEFORE_GENESIS, &Field(|s| &s.institutions, |s| &mut s.institutions)),
    table(PERSONS_TABLE, BEFORE_GENESIS, &Field(|s| &s.persons, |s| &mut s.persons)),
    table(RELATIONS_TABLE, BEFORE_GENESIS, &Field(|s| &s.relations, |s| &mut s.relations)),
    table(PAYMENTS_TABLE, BEFORE_GENESIS, &Field(|s| &s.payments, |s| &mut s.payments)),
    table(OBLIGATIONS_TABLE, BEFORE_GENESIS, &Field(|s| &s.obligations, |s| &mut s.obligations)),
    table(super::REQUESTS_TABLE, BEFORE_GENESIS, &Field(|s| &s.requests, |s| &mut s.requests)),
    table(OFFERS_TABLE, BEFORE_GENESIS, &Field(|s| &s.offers, |s| &mut s.offers)),
    table(HOLDS_TABLE, BEFORE_GENESIS, &Field(|s| &s.holds, |s| &mut s.holds)),
    table(20, BEFORE_GENESIS, &Field(|s| &s.premiums, |s| &mut s.premiums)),
    table(REFUNDS_TABLE, BEFORE_GENESIS, &Field(|s| &s.refunds, |s| &mut s.refunds)),
    table(CASES_TABLE, BEFORE_GENESIS, &Field(|s| &s.cases, |s| &mut s.cases)),
    table(25, BEFORE_GENESIS, &Field(|s| &s.calendars, |s| &mut s.calendars)),
    table(26, BEFORE_GENESIS, &Field(|s| &s.tariffs, |s| &mut s.tariffs)),
    table(27, BEFORE_GENESIS, &Field(|s| &s.periods, |s| &mut s.periods)),
    table(28, BEFORE_GENESIS, &Field(|s| &s.lines, |s| &mut s.lines)),
    table(29, BEFORE_GENESIS, &Field(|s| &s.funds, |s| &mut s.funds)),
    table(30, BEFORE_GENESIS, &Field(|s| &s.tallies, |s| &mut s.tallies)),
    table(31, BEFORE_GENESIS, &Field(|s| &s.usages, |s| &mut s.usages)),
    table(32, BEFORE_GENESIS, &Field(|s| &s.days, |s| &mut s.days)),
    table(34, BEFORE_GENESIS, &Field(|s| &s.portability, |s| &mut s.portability)),
    table(35, BEFORE_GENESIS, &Field(|s| &s.returns, |s| &mut s.returns)),
    table(36, BEFORE_GENESIS, &Field(|s| &s.invoices, |s| &mut s.invoices)),
    table(37, BEFORE_GENESIS, &Field(|s| &s.grants, |s| &mut s.grants)),
    table(BOOKINGS, level::BOOKINGS, &Field(|s| &s.bookings, |s| &mut s.bookings)),
    table(APPLICATIONS_TABLE, level::EXTERNAL_ACCOUNTS, &Field(|s| &s.applications, |s| &mut s.applications)),
    table(MOVES_TABLE, level::MOVE_HISTORY, &Field(|s| &s.moves, |s| &mut s.moves)),
    table(41, level::ID_REPLACEMENT, &Field(|s| &s.aliases, |s| &mut s.aliases)),
    table(42, level::REORGANISATIONS, &Field(|s| &s.mergers, |s| &mut s.mergers)),
    table(43, level::SENDERS, &Field(|s| &s.submissions, |s| &mut s.submissions)),
    table(44, level::SENDERS, &Field(|s| &s.sender_keys, |s| &mut s.sender_keys)),
    table(45, level::ACCESS_RESTRICTIONS, &Field(|s| &s.restrictions, |s| &mut s.restrictions)),
    table(46, level::BILL_REVISIONS, &Field(|s| &s.revisions, |s| &mut s.revisions)),
    table(47, level::EXPORT_REPORTS, &Field(|s| &s.exports, |s| &mut s.exports)),
    table(48, level::EXPORT_DIGESTS, &Field(|s| &s.export_files, |s| &mut s.export_files)),
    table(49, level::ACTIVATIONS, &Field(|s| &s.activations, |s| &mut s.activations)),
    table(50, level::PERSON_KEYS, &Field(|s| &s.person_keys, |s| &mut s.person_keys)),
    table(51, level::RESTORE_CATCH_UP, &Field(|s| &s.lost_bills, |s| &mut s.lost_bills)),
    table(52, level::TARIFFS_BIND, &Field(|s| &s.further_premiums, |s| &mut s.further_premiums)),
    table(53, level::EXPORT_TABLES, &Field(|s| &s.export_reports, |s| &mut s.export_reports)),
    table(54, level::WITHDRAWALS, &Field(|s| &s.debts, |s| &mut s.debts)),
    table(55, level::WITHDRAWALS, &Field(|s| &s.debt_changes, |s| &mut s.debt_changes)),
    table(56, level::REVISION_REASONS, &Field(|s| &s.shortfalls, |s| &mut s.shortfalls)),
    table(57, level::RESTORE_CHECKLISTS, &Field(|s| &s.program_reports, |s| &mut s.program_reports)),
    table(58, level::RESTORE_CHECKLISTS, &Field(|s| &s.sums_reports, |s| &mut s.sums_reports)),
    table(59, level::PAYMENT_RUNS, &Field(|s| &s.payee_accounts, |s| &mut s.payee_accounts)),
    table(60, level::PAYMENT_RUNS, &Field(|s| &s.disbursements, |s| &mut s.disbursements)),
    table(61, level::PAYMENT_RUNS, &Field(|s| &s.waivers, |s| &mut s.waivers)),
    table(62, level::PAYMENT_RUNS, &Field(|s| &s.institution_names, |s| &mut s.institution_names)),
];

// The numbers of the tables whose records are in indexes.
pub(super) const INSTITUTIONS_TABLE: u8 = 5;
pub(super) const PERSONS_TABLE: u8 = 6;
pub(super) const RELATIONS_TABLE: u8 = 7;
pub(super) const PAYMENTS_TABLE: u8 = 11;
pub(super) const OBLIGATIONS_TABLE: u8 = 12;
pub(super) const OFFERS_TABLE: u8 = 16;
pub(super) const HOLDS_TABLE: u8 = 18;
pub(super) const REFUNDS_TABLE: u8 = 21;
pub(super) const CASES_TABLE: u8 = 23;
pub(super) const BOOKINGS: u8 = 38;
pub(super) const APPLICATIONS_TABLE: u8 = 39;
pub(super) const MOVES_TABLE: u8 = 40;

// The numbers of the indexes.
pub(super) const OBLIGATIONS_BY_PAIR_INDEX: u8 = 64;
pub(super) const RELATIONS_BY_DONOR_INDEX: u8 = 65;
pub(super) const PROPOSALS_BY_BENEFICIARY_INDEX: u8 = 66;
pub(super) const PROPOSALS_BY_DEADLINE_INDEX: u8 = 67;
pub(super) const QUOTAS_BY_EXPIRY_INDEX: u8 = 68;
pub(super) const OFFERS_BY_RETURN_INDEX: u8 = 69;
pub(super) const OFFERS_BY_DONOR_INDEX: u8 = 70;
pub(super) const HOLDS_BY_EXPIRY_INDEX: u8 = 71;
pub(super) const TRANSFERS_BY_DEADLINE_INDEX: u8 = 72;
pub(super) const PERSONS_RELEASING_INDEX: u8 = 73;
pub(super) const APPLICATIONS_BY_DEADLINE_INDEX: u8 = 74;
pub(super) const APPLICATIONS_BY_RELATION_INDEX: u8 = 75;
pub(super) const ENDED_BY_DONOR_INDEX: u8 = 76;
pub(super) const ENDED_BY_BENEFICIARY_INDEX: u8 = 77;
pub(super) const BOOKINGS_BY_PERSON_INDEX: u8 = 78;
pub(super) const APPLICATIONS_BY_DONOR_INDEX: u8 = 79;
pub(super) const RETENTIONS_BY_END_INDEX: u8 = 80;
pub(super) const PAYMENTS_BY_PARTY_INDEX: u8 = 81;
pub(super) const REFUNDS_BY_PARTY_INDEX: u8 = 82;
pub(super) const INSTITUTIONS_BY_PROVINCE_INDEX: u8 = 83;
pub(super) const PERSONS_BY_AREA_INDEX: u8 = 84;
pub(super) const MOVES_BY_AREA_INDEX: u8 = 85;
pub(super) const CORRECTED_PERSONS_INDEX: u8 = 86;

/// An index of the state.
pub(super) struct IndexSpec {
    /// The first byte of its stored keys.
    pub(super) number: u8,
    /// Its name in the findings of an audit.
    pub(super) name: &'static str,
    pub(super) get: fn(&State) -> &dyn SecondaryIndex,
    pub(super) get_mut: fn(&mut State) -> &mut dyn SecondaryIndex,
}

/// All indexes.
pub(super) static INDEX_SPECS: &[IndexSpec] = &[
    IndexSpec {
        number: OBLIGATIONS_BY_PAIR_INDEX,
        name: "obligations_by_pair",
        get: |s| &s.obligations_by_pair,
        get_mut: |s| &mut s.obligations_by_pair,
    },
    IndexSpec {
        number: RELATIONS_BY_DONOR_INDEX,
        name: "relations_by_donor",
        get: |s| &s.relations_by_donor,
        get_mut: |s| &mut s.relations_by_donor,
    },
    IndexSpec {
        number: PROPOSALS_BY_BENEFICIARY_INDEX,
        name: "proposals_by_beneficiary",
        get: |s| &s.proposals_by_beneficiary,
        get_mut: |s| &mut s.proposals_by_beneficiary,
    },
    IndexSpec {
        number: PROPOSALS_BY_DEADLINE_INDEX,
        name: "proposals_by_deadline",
        get: |s| &s.proposals_by_deadline,
        get_mut: |s| &mut s.proposals_by_deadline,
    },
    IndexSpec {
        number: QUOTAS_BY_EXPIRY_INDEX,
        name: "quotas_by_expiry",
        get: |s| &s.quotas_by_expiry,
        get_mut: |s| &mut s.quotas_by_expiry,
    },
    IndexSpec {
        number: OFFERS_BY_RETURN_INDEX,
        name: "offers_by_return",
        get: |s| &s.offers_by_return,
        get_mut: |s| &mut s.offers_by_return,
    },
    IndexSpec {
        number: OFFERS_BY_DONOR_INDEX,
        name: "offers_by_donor",
        get: |s| &s.offers_by_donor,
        get_mut: |s| &mut s.offers_by_donor,
    },
    IndexSpec {
        number: HOLDS_BY_EXPIRY_INDEX,
        name: "holds_by_expiry",
        get: |s| &s.holds_by_expiry,
        get_mut: |s| &mut s.holds_by_expiry,
    },
    IndexSpec {
        number: TRANSFERS_BY_DEADLINE_INDEX,
        name: "transfers_by_deadline",
        get: |s| &s.transfers_by_deadline,
        get_mut: |s| &mut s.transfers_by_deadline,
    },
    IndexSpec {
        number: PERSONS_RELEASING_INDEX,
        name: "persons_releasing",
        get: |s| &s.persons_releasing,
        get_mut: |s| &mut s.persons_releasing,
    },
    IndexSpec {
        number: APPLICATIONS_BY_DEADLINE_INDEX,
        name: "applications_by_deadline",
        get: |s| &s.applications_by_deadline,
        get_mut: |s| &mut s.applications_by_deadline,
    },
    IndexSpec {
        number: APPLICATIONS_BY_RELATION_INDEX,
        name: "applications_by_relation",
        get: |s| &s.applications_by_relation,
        get_mut: |s| &mut s.applications_by_relation,
    },
    IndexSpec {
        number: ENDED_BY_DONOR_INDEX,
        name: "ended_by_donor",
        get: |s| &s.ended_by_donor,
        get_mut: |s| &mut s.ended_by_donor,
    },
    IndexSpec {
        number: ENDED_BY_BENEFICIARY_INDEX,
        name: "ended_by_beneficiary",
        get: |s| &s.ended_by_beneficiary,
        get_mut: |s| &mut s.ended_by_beneficiary,
    },
    IndexSpec {
        number: BOOKINGS_BY_PERSON_INDEX,
        name: "bookings_by_person",
        get: |s| &s.bookings_by_person,
        get_mut: |s| &mut s.bookings_by_person,
    },
    IndexSpec {
        number: APPLICATIONS_BY_DONOR_INDEX,
        name: "applications_by_donor",
        get: |s| &s.applications_by_donor,
        get_mut: |s| &mut s.applications_by_donor,
    },
    IndexSpec {
        number: RETENTIONS_BY_END_INDEX,
        name: "retentions_by_end",
        get: |s| &s.retentions_by_end,
        get_mut: |s| &mut s.retentions_by_end,
    },
    IndexSpec {
        number: PAYMENTS_BY_PARTY_INDEX,
        name: "payments_by_party",
        get: |s| &s.payments_by_party,
        get_mut: |s| &mut s.payments_by_party,
    },
    IndexSpec {
        number: REFUNDS_BY_PARTY_INDEX,
        name: "refunds_by_party",
        get: |s| &s.refunds_by_party,
        get_mut: |s| &mut s.refunds_by_party,
    },
    IndexSpec {
        number: INSTITUTIONS_BY_PROVINCE_INDEX,
        name: "institutions_by_province",
        get: |s| &s.institutions_by_province,
        get_mut: |s| &mut s.institutions_by_province,
    },
    IndexSpec {
        number: PERSONS_BY_AREA_INDEX,
        name: "persons_by_area",
        get: |s| &s.persons_by_area,
        get_mut: |s| &mut s.persons_by_area,
    },
    IndexSpec {
        number: MOVES_BY_AREA_INDEX,
        name: "moves_by_area",
        get: |s| &s.moves_by_area,
        get_mut: |s| &mut s.moves_by_area,
    },
    IndexSpec {
        number: CORRECTED_PERSONS_INDEX,
        name: "corrected_persons",
        get: |s| &s.corrected_persons,
        get_mut: |s| &mut s.corrected_persons,
    },
];

/// The table with this number.
pub(super) fn field(number: u8) -> Option<&'static dyn AnyField> {
    TABLE_SPECS.iter().find(|table| table.number == number).map(|table| table.field)
}

impl State {
    /// Visits each table and then each index, with its number.
    pub(super) fn for_each_collection(&mut self, mut visit: impl FnMut(u8, &mut dyn Collection)) {
        TABLE_SPECS.iter().for_each(|table| visit(table.number, table.field.get_mut(self)));
        INDEX_SPECS.iter().for_each(|index| visit(index.number, (index.get_mut)(self)));
    }
}

/// The accessors of a table's field in the state: the shared one and the mutable one.
struct Field<T>(fn(&State) -> &T, fn(&mut State) -> &mut T);

/// A [`Field`] whose table type is erased. It also forwards those functions of [`Persistent`] that a trait
/// object cannot have.
pub(super) trait AnyField: Sync {
    fn get<'a>(&self, state: &'a State) -> &'a dyn Persistent;
    fn get_mut<'a>(&self, state: &'a mut State) -> &'a mut dyn Persistent;
    fn loads_lazily(&self) -> bool;
    fn check(&self, name: &[u8], value: &[u8]) -> Result<(), DecodeError>;
    fn keys_added_since(
        &self,
        state: &State,
        older: &State,
        table: u8,
        chunk: usize,
    ) -> Option<Vec<KeyChange>>;
}

impl<T: Persistent + 'static> AnyField for Field<T> {
    fn get<'a>(&self, state: &'a State) -> &'a dyn Persistent {
        let Field(get, _) = self;
        get(state)
    }

    fn get_mut<'a>(&self, state: &'a mut State) -> &'a mut dyn Persistent {
        let Field(_, get_mut) = self;
        get_mut(state)
    }

    fn loads_lazily(&self) -> bool {
        T::loads_lazily()
    }

    fn check(&self, name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        T::check(name, value)
    }

    fn keys_added_since(
        &self,
        state: &State,
        older: &State,
        table: u8,
        chunk: usize,
    ) -> Option<Vec<KeyChange>> {
        let mut keys = Vec::new();
        let Field(get, _) = self;
        get(state).keys_added_since(get(older), table, chunk, &mut keys)?;
        Some(keys)
    }
}
