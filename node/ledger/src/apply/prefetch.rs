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
use crate::state::{PaymentNo, PersonNo, PersonRecord, Prefetch, RelationNo, State};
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

/// Prefetches what ticks release, the records that the transactions name, then the relations of those, and
/// then their donors. Each record is looked up once.
pub fn prefetch_from_disk(prefetch: &Prefetch<'_, State>, now: Stamp, transactions: &[Transaction]) {
    if !prefetch.locked(|state| is_on_disk(state)) {
        return;
    }

    let reads: Vec<PrefetchStart<'_>> =
        transactions.iter().map(|transaction| transaction.profile().reads).collect();
    let reads = reads.iter().copied();
    if reads.clone().any(|reads| matches!(reads, PrefetchStart::Expired)) {
        prefetch.locked(|state| prefetch_expired(state, now));
    }
    prefetch.by_keys(|state| &mut state.institutions, reads.clone().filter_map(PrefetchStart::institution));
    prefetch.by_keys(|state| &mut state.invoices, reads.clone().flat_map(PrefetchStart::invoice_keys));
    let callers = transactions.iter().filter_map(|transaction| match transaction.caller {
        Caller::Person(person) => Some(person),
        _ => None,
    });
    prefetch_persons(
        prefetch,
        &reads.clone().flat_map(PrefetchStart::persons).chain(callers).collect::<Vec<_>>(),
    );

    let mut relations = prefetch_patients(prefetch, reads.clone());
    relations.truncate(RELATIONS_PER_TRANSACTION * transactions.len());
    let (of_payments, mut persons) = prefetch_payments(prefetch, reads.clone());
    relations.extend(of_payments);
    let applications = reads.clone().filter_map(PrefetchStart::application);
    let applications = prefetch.by_keys(|state| &mut state.applications, applications);
    let named = prefetch.by_keys(|state| &mut state.relations, reads.filter_map(PrefetchStart::relation));
    relations.extend(named.into_iter().flatten());
    relations.extend(prefetch.locked(|state| -> Vec<RelationNo> {
        let applications = state.applications.fetch(applications.iter().flatten().copied());
        applications.into_iter().map(|application| application.relation).collect()
    }));

    prefetch.by_numbers(|state| &mut state.relations, &relations);
    persons.extend(prefetch.locked(|state| -> Vec<PersonNo> {
        let relations = state.relations.fetch(relations.iter().copied());
        relations.into_iter().flat_map(|relation| [relation.donor, relation.beneficiary]).collect()
    }));
    prefetch.by_numbers(|state| &mut state.persons, &persons);
}

/// Prefetches persons by their first ids, or else by their aliases.
fn prefetch_persons(prefetch: &Prefetch<'_, State>, ids: &[Person]) -> Vec<Option<PersonNo>> {
    let mut found = prefetch.by_keys(|state| &mut state.persons, ids.iter().copied());
    let misses: Vec<usize> = (0..found.len()).filter(|position| found[*position].is_none()).collect();
    let aliases = prefetch.by_keys(|state| &mut state.aliases, misses.iter().map(|position| ids[*position]));
    if aliases.iter().any(Option::is_some) {
        prefetch.locked(|state| {
            for (position, alias) in misses.iter().zip(&aliases) {
                found[*position] = alias.map(|alias| state.aliases[alias].person);
            }
        });
        prefetch.by_numbers(|state| &mut state.persons, &found.iter().flatten().copied().collect::<Vec<_>>());
    }
    found
}

/// Prefetches the persons for whom donors may pay. Returns the relations that will probably be asked.
fn prefetch_patients<'a>(
    prefetch: &Prefetch<'_, State>,
    reads: impl Iterator<Item = PrefetchStart<'a>>,
) -> Vec<RelationNo> {
    let (ids, bills): (Vec<_>, Vec<_>) =
        reads.filter_map(|reads| Some((reads.beneficiary()?, reads))).unzip();
    let found = prefetch_persons(prefetch, &ids).into_iter().zip(bills);
    let (patients, bills): (Vec<_>, Vec<_>) =
        found.filter_map(|(person, bill)| Some((person?, bill))).unzip();
    prefetch.locked(|state| {
        let patients = state.persons.fetch(patients.iter().copied()).into_iter().zip(&bills);
        let aided = patients.filter(|(patient, bill)| !own_account_covers(state, patient, **bill));
        aided.flat_map(|(patient, _)| &patient.donors).copied().collect()
    })
}

/// True if the own account will probably pay everything, so that no rule looks at the donors.
pub(super) fn own_account_covers(state: &State, person: &PersonRecord, reads: PrefetchStart<'_>) -> bool {
    let PrefetchStart::Spend(spend) = reads else { return false };
    let own_pays_first = spend.use_own_account && state.policy.own_account_first && !spend.quota_first;
    own_pays_first && person.account.is_some_and(|account| account.available >= spend.amount)
}

/// Prefetches the payments that are refunded or revised. Returns their relations and their beneficiaries.
fn prefetch_payments<'a>(
    prefetch: &Prefetch<'_, State>,
    reads: impl Iterator<Item = PrefetchStart<'a>> + Clone,
) -> (Vec<RelationNo>, Vec<PersonNo>) {
    let revisions =
        prefetch.by_keys(|state| &mut state.revisions, reads.clone().filter_map(PrefetchStart::bill));
    let named = prefetch.by_keys(|state| &mut state.payments, reads.filter_map(PrefetchStart::payment));
    let payments: Vec<PaymentNo> = prefetch.locked(|state| {
        let revisions = state.revisions.fetch(revisions.iter().flatten().copied());
        revisions
            .into_iter()
            .map(|revision| revision.payment)
            .chain(named.iter().copied())
            .flatten()
            .collect()
    });
    prefetch.by_numbers(|state| &mut state.payments, &payments);
    prefetch.locked(|state| {
        let payments = state.payments.fetch(payments.iter().copied());
        let relations = payments.iter().flat_map(|paid| &paid.legs).map(|leg| leg.relation).collect();
        (relations, payments.iter().map(|paid| paid.beneficiary).collect())
    })
}
