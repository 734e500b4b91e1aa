//! Prefetches from disk most of the evicted records that an entry needs, before its first decision. This
//! decides nothing.
//!
//! The storage reads a batch of records in parallel. Without prefetching, each decision would wait for its
//! own reads.

use super::profile::PrefetchStart;
use crate::command::Caller;
use crate::id::Person;
use crate::rules::{Transaction, prefetch_expired};
use crate::stamp::Stamp;
use crate::state::{PersonNo, PersonRecord, RelationNo, State};
use alloc::vec::Vec;

const RELATIONS_PER_TRANSACTION: usize = 2;

/// True if a payment may have to read records from disk.
pub fn is_on_disk(state: &State) -> bool {
    let State { institutions, persons, relations, payments, .. } = state;
    !(institutions.is_fully_resident()
        && persons.is_fully_resident()
        && relations.is_fully_resident()
        && payments.is_fully_resident())
}

/// Prefetches what ticks release, the institutions and beneficiaries of payments, then their relations, and
/// then the donors.
pub fn prefetch_from_disk(state: &mut State, now: Stamp, transactions: &[Transaction]) {
    if !is_on_disk(state) {
        return;
    }

    let reads = transactions.iter().map(|transaction| transaction.profile().reads);
    if reads.clone().any(|reads| matches!(reads, PrefetchStart::Expired)) {
        prefetch_expired(state, now);
    }
    state.institutions.prefetch(reads.clone().filter_map(PrefetchStart::institution));

    let bills = reads.filter(|reads| reads.beneficiary().is_some());
    let persons = prefetch_persons(state, bills.clone().filter_map(PrefetchStart::beneficiary));
    let aided = persons.into_iter().zip(bills).filter_map(|(person, reads)| {
        Some(&state.persons[person?]).filter(|person| !own_account_covers(state, person, reads))
    });
    let relations = aided.flat_map(|person| &person.donors);
    let mut relations: Vec<RelationNo> =
        relations.copied().take(RELATIONS_PER_TRANSACTION * transactions.len()).collect();
    if state.persons.is_partly_evicted() || state.payments.is_partly_evicted() {
        relations.extend(prefetch_other_transaction_types(state, transactions));
    }

    state.persons.fetch(state.relations.fetch(relations).into_iter().map(|relation| relation.donor));
}

/// Prefetches persons by their first ids, or else by their aliases.
fn prefetch_persons(state: &mut State, ids: impl Iterator<Item = Person> + Clone) -> Vec<Option<PersonNo>> {
    let mut found = state.persons.prefetch(ids.clone());
    if !state.aliases.is_empty() {
        let misses: Vec<(usize, Person)> =
            ids.enumerate().filter(|(index, _)| found[*index].is_none()).collect();
        let aliases = state.aliases.prefetch(misses.iter().map(|(_, id)| *id));
        for ((index, _), alias) in misses.into_iter().zip(aliases) {
            found[index] = alias.map(|alias| state.aliases[alias].person);
        }
    }
    state.persons.fetch(found.iter().flatten().copied());
    found
}

/// True if the own account will probably pay everything, so that no rule looks at the donors.
pub(super) fn own_account_covers(state: &State, person: &PersonRecord, reads: PrefetchStart<'_>) -> bool {
    let PrefetchStart::Spend(spend) = reads else { return false };
    let own_pays_first = spend.use_own_account && state.policy.own_account_first && !spend.quota_first;
    own_pays_first && person.account.is_some_and(|account| account.available >= spend.amount)
}

/// Prefetches invoices, revisions and the records of other frequent transaction types. Returns the relations
/// that these transactions will read.
fn prefetch_other_transaction_types(state: &mut State, transactions: &[Transaction]) -> Vec<RelationNo> {
    let reads = transactions.iter().map(|transaction| transaction.profile().reads);
    state.invoices.prefetch(reads.clone().flat_map(PrefetchStart::invoice_keys));
    prefetch_persons(
        state,
        transactions.iter().filter_map(|transaction| {
            match (transaction.profile().reads, transaction.caller) {
                (PrefetchStart::Person(person), _) | (_, Caller::Person(person)) => Some(person),
                _ => None,
            }
        }),
    );
    let revisions = state.revisions.prefetch(reads.clone().filter_map(PrefetchStart::bill));
    let named = state.payments.prefetch(reads.clone().filter_map(PrefetchStart::payment));
    let relations = state.relations.prefetch(reads.filter_map(PrefetchStart::relation));

    let mut relations: Vec<RelationNo> = relations.into_iter().flatten().collect();
    let revised = revisions.into_iter().flatten().map(|revision| state.revisions[revision].payment);
    let payments = state.payments.fetch(revised.chain(named).flatten()).into_iter();
    let of_relations = relations.iter().map(|relation| state.relations[*relation].beneficiary);
    let beneficiaries: Vec<PersonNo> =
        payments.clone().map(|paid| paid.beneficiary).chain(of_relations).collect();
    state.persons.fetch(beneficiaries);
    relations.extend(payments.flat_map(|paid| &paid.legs).map(|leg| leg.relation));
    relations
}
