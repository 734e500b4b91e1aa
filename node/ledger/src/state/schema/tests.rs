//! Tests the schema against the fields of the state, and a table that comes with a later rule level.

use super::*;
use crate::rules::{ActivateRules, Genesis};
use crate::state::LEDGER_TABLE;
use crate::{At, Call, Caller, Policy, RequestId, Stamp, Transaction, apply};
use alloc::collections::BTreeSet;
use alloc::{format, vec};
use core::ptr;
use tables::ChangeHasher;

#[test]
fn every_table_is_listed_once() {
    let mut state = State::new();
    let mut addresses = BTreeSet::new();
    let mut numbers = BTreeSet::from([LEDGER_TABLE]);
    let mut check = |number: u8, read: usize, changed: usize| {
        assert_eq!(read, changed, "the line of number {number} names two fields");
        assert!(
            addresses.insert(read) && numbers.insert(number),
            "number {number} or its field is there twice"
        );
    };
    for TableSpec { number, field, .. } in TABLE_SPECS {
        let read = ptr::from_ref(field.get(&state)).addr();
        check(*number, read, ptr::from_mut(field.get_mut(&mut state)).addr());
    }
    for IndexSpec { number, get: of, get_mut: of_mut, .. } in INDEX_SPECS {
        let read = ptr::from_ref(of(&state)).addr();
        check(*number, read, ptr::from_mut(of_mut(&mut state)).addr());
    }
    /// The fields of the state that are no tables.
    const OTHERS: usize = 14;
    let is_field =
        |line: &&str| line.strip_prefix("    ").is_some_and(|rest| rest.starts_with(char::is_lowercase));
    let fields = format!("{state:#?}").lines().filter(is_field).count();
    assert_eq!(fields, OTHERS + addresses.len(), "a table that is not listed is neither hashed nor stored");
}

const LEVEL: u16 = crate::level::LATEST;
const LATER: TableSpec = TableSpec { number: 63, since: LEVEL, field: &Field(|s| &s.days, |s| &mut s.days) };

/// A state at this level, in an entry that has changed nothing yet.
fn at_level(level: u16) -> State {
    let at = |index| At { index, stamp: Stamp(1_790_000_000_000) };
    let transaction = |number: u8, call: Call| {
        let mut request = RequestId::earliest_at(at(1).stamp.0);
        request.0[15] = number;
        Transaction { request, caller: Caller::National, not_after: None, signature: vec![], call }
    };
    let genesis = Genesis { cluster: [7; 16], policy: Policy::default() };
    let mut state = State::new();
    apply(
        &mut state,
        at(1),
        &[transaction(1, genesis.into()), transaction(2, ActivateRules { level }.into())],
    );
    assert_eq!(state.rule_level(), level);
    state.begin_entry(at(2));
    state
}

/// The digest of the last entry in a program that has these tables.
fn digest(state: &mut State, tables: &[TableSpec]) -> [u8; 32] {
    let mut changes = ChangeHasher::chained_to(&state.digest, Vec::new());
    tables.iter().for_each(|table| state.hash_table(table, &mut changes));
    let (digest, _buffer) = changes.finish();
    digest
}

#[test]
fn a_later_table_counts_in_the_digest_from_its_level_on() {
    let mut below = at_level(LEVEL - 1);
    assert_eq!(digest(&mut below, &[LATER]), digest(&mut below, &[]), "old and new programs must agree");

    let mut reached = at_level(LEVEL);
    let unchanged = digest(&mut reached, &[LATER]);
    assert_ne!(unchanged, digest(&mut reached, &[]));
    reached.days.set(reached.now.day(), 2);
    assert_ne!(digest(&mut reached, &[LATER]), unchanged);
}

#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "a rule has changed table 63 below its level")]
fn a_change_of_a_later_table_below_its_level_is_a_bug() {
    let mut below = at_level(LEVEL - 1);
    below.days.set(below.now.day(), 2);
    digest(&mut below, &[LATER]);
}
