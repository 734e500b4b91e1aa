//! Prefetches from disk most of the evicted records that an entry needs, before its first decision. This
//! decides nothing.
//!
//! The storage reads a batch of records in parallel. Without prefetching, each decision would wait for its
//! own reads.

use crate::command::{Caller, Spend};
use crate::id::Person;
use crate::rules::{AuthoriseSpend, Call, Settle, Transaction, prefetch_expired};
use crate::stamp::Stamp;
use crate::state::{PersonNo, PersonRecord, RelationNo, State};
use alloc::vec::Vec;

/// The number of relations that are prefetched for each transaction, on average.
const RELATIONS_PER_TRANSACTION: usize = 2;

/// True if a payment may have to read records from disk.
pub fn is_on_disk(state: &State) -> bool {
    let State { institutions, persons, relations, payments, .. } = state;
    !(institutions.is_fully_resident()
        && persons.is_fully_resident()
        && relations.is_fully_resident()
        && payments.is_fully_resident())
}

/// Prefetches what ticks release, the institutions and beneficiaries of payments, then their relations, and then the donors.
pub fn prefetch_from_disk(state: &mut State, now: Stamp, transactions: &[Transaction]) {
    if !is_on_disk(state) {
        return;
    }

    let calls = transactions.iter().map(|transaction| &transaction.call);
    if calls.clone().any(|call| matches!(call, Call::Tick(_))) {
        prefetch_expired(state, now);
    }
    let spends = calls.clone().filter_map(|call| match call {
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => Some(spend),
        _ => None,
    });
    state.institutions.prefetch(spends.clone().map(|spend| spend.institution));

    let bills = calls.filter_map(|call| match call {
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => {
            Some((spend.beneficiary, Some(spend)))
        }
        Call::PayPremium(premium) => Some((premium.beneficiary, None)),
        Call::ReviseBill(revision) => Some((revision.beneficiary, None)),
        _ => None,
    });
    let persons = prefetch_persons(state, bills.clone().map(|(beneficiary, _)| beneficiary));

    let aided = persons.into_iter().zip(bills).filter_map(|(person, (_, spend))| {
        let person = &state.persons[person?];
        let needs_no_aid = spend.is_some_and(|spend| own_account_covers(state, person, spend));
        if needs_no_aid { None } else { Some(person) }
    });
    let relations = aided.flat_map(|person| &person.donors);
    let mut relations: Vec<RelationNo> =
        relations.copied().take(RELATIONS_PER_TRANSACTION * transactions.len()).collect();
    if state.persons.is_partly_evicted() || state.payments.is_partly_evicted() {
        relations.extend(prefetch_other_verbs(state, transactions, spends));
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
pub(super) fn own_account_covers(state: &State, person: &PersonRecord, spend: &Spend) -> bool {
    let own_pays_first = spend.use_own_account && state.policy.own_account_first && !spend.quota_first;
    own_pays_first && person.account.is_some_and(|account| account.available >= spend.amount)
}

/// Prefetches invoices and the records of other frequent verbs. Returns the relations that these verbs will
/// read.
fn prefetch_other_verbs<'a>(
    state: &mut State,
    transactions: &[Transaction],
    spends: impl Iterator<Item = &'a Spend>,
) -> Vec<RelationNo> {
    let invoices = spends.filter_map(|spend| Some((spend.institution, spend.invoice.as_deref()?)));
    state.invoices.prefetch(invoices.flat_map(|(institution, invoice)| {
        [invoice.reference, invoice.bill].into_iter().flatten().map(move |name| (institution, name))
    }));

    prefetch_persons(
        state,
        transactions.iter().filter_map(|transaction| match (&transaction.call, transaction.caller) {
            (Call::CreditAccount(credit), _) => Some(credit.person),
            (Call::BookCredit(credit), _) => Some(credit.person),
            (Call::DebitAccount(debit), _) => Some(debit.person),
            (Call::EnrolPerson(enrolment), _) => Some(enrolment.person),
            (Call::ReplaceId(change), _) => Some(change.person),
            (Call::FreeId(change), _) => Some(change.id),
            (_, Caller::Person(person)) => Some(person),
            _ => None,
        }),
    );
    let calls = transactions.iter().map(|transaction| &transaction.call);
    let payments = state.payments.prefetch(calls.clone().filter_map(|call| match call {
        Call::Refund(refund) => Some(refund.payment),
        Call::TrackCancellation(step) => Some(step.payment),
        _ => None,
    }));
    let relations = state.relations.prefetch(calls.filter_map(|call| match call {
        Call::SetQuota(quota) => Some(quota.relation),
        Call::AcceptRelation(accepted) => Some(accepted.relation),
        _ => None,
    }));

    let mut relations: Vec<RelationNo> = relations.into_iter().flatten().collect();
    let payments = payments.iter().flatten().map(|payment| &state.payments[*payment]);
    let of_relations = relations.iter().map(|relation| state.relations[*relation].beneficiary);
    let beneficiaries: Vec<PersonNo> =
        payments.clone().map(|paid| paid.beneficiary).chain(of_relations).collect();
    state.persons.fetch(beneficiaries);
    relations.extend(payments.flat_map(|paid| &paid.legs).map(|leg| leg.relation));
    relations
}
