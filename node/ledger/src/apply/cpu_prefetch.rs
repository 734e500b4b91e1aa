//! Prefetches the records of the next few transactions into the CPU cache. This decides nothing.
//!
//! A payment follows a chain of a dozen pointers and record numbers, so a rule spends most of its time on
//! cache misses. This module takes each step of that chain for all transactions before the next step, so that
//! their cache misses overlap. It skips records that are not resident.

use super::prefetch::own_account_covers;
use super::profile::PrefetchStart;
use crate::id::Area;
use crate::rules::{Transaction, usage};
use crate::state::{PersonNo, PrefetchVec, RelationNo, Scope, State, Use};
use core::hint::black_box;

/// Money that a donor will probably pay, or get back.
struct Aid {
    relation: RelationNo,
    /// The beneficiary's area.
    home: Area,
    payee: Area,
    usage: Use,
}

/// Prefetches for the frequent transaction types: payments, refunds and quota increases.
pub(super) fn prefetch_into_cache(state: &mut State, transactions: &[Transaction]) {
    let reads: PrefetchVec<PrefetchStart<'_>> =
        transactions.iter().map(|transaction| transaction.profile().reads).collect();
    let reads = || reads.iter().copied();
    let spends = || reads().filter(|reads| reads.institution().is_some());

    // Probe the hash indexes.
    state.requests.prefetch(transactions.iter().map(|transaction| transaction.request));
    let institutions = state.institutions.probe(spends().filter_map(PrefetchStart::institution));
    let patients = state.persons.probe(spends().filter_map(PrefetchStart::beneficiary));
    black_box(state.invoices.probe(spends().flat_map(PrefetchStart::invoice_keys)));
    black_box(state.revisions.probe(spends().filter_map(PrefetchStart::bill)));
    let payments = state.payments.probe(reads().filter_map(PrefetchStart::payment));
    let quotas = state.relations.probe(reads().filter_map(PrefetchStart::relation));
    state.payments.set_lookup_hints(&payments);
    state.relations.set_lookup_hints(&quotas);

    // Read the records that the transactions name.
    let state = &*state;
    state
        .institutions
        .prefetch_into_cpu_cache(institutions.iter().flatten().copied(), |institution| institution.area);
    prefetch_persons(state, patients.iter().flatten().copied());
    state.payments.prefetch_into_cpu_cache(payments.iter().flatten().copied(), |paid| {
        (paid.own, paid.legs.len(), paid.cash, paid.home, paid.usage)
    });

    // Guess the relations whose money will move.
    let paid =
        spends().zip(institutions.iter().zip(&patients)).filter_map(|(spend, (institution, patient))| {
            let institution = state.institutions.peek((*institution)?)?;
            let patient = state.persons.peek((*patient)?)?;
            let relation = *patient.donors.first()?;
            if own_account_covers(state, patient, spend) {
                return None;
            }
            let med_type = match spend {
                PrefetchStart::Spend(spend) => spend.med_type,
                PrefetchStart::Revision(revision, _) => revision.med_type_or_default(institution.kind),
                _ => return None,
            };
            Some(Aid {
                relation,
                home: patient.area,
                payee: institution.area,
                usage: usage(institution.kind, med_type),
            })
        });
    let refunded = || payments.iter().filter_map(|payment| state.payments.peek((*payment)?));
    let refunded_aid = refunded().filter_map(|paid| {
        Some(Aid {
            relation: paid.legs.last()?.relation,
            home: paid.home,
            payee: paid.area,
            usage: paid.usage,
        })
    });
    let aids: PrefetchVec<Aid> = paid.chain(refunded_aid).collect();

    // Read these relations, and then their donors.
    let relations = || aids.iter().map(|aid| aid.relation).chain(quotas.iter().flatten().copied());
    state.relations.prefetch_into_cpu_cache(relations(), |record| {
        (record.donor, record.expires, record.returned, record.unused, record.state)
    });
    let donors: PrefetchVec<PersonNo> =
        relations().filter_map(|relation| Some(state.relations.peek(relation)?.donor)).collect();
    prefetch_persons(state, donors.iter().copied().chain(refunded().map(|paid| paid.beneficiary)));
    prefetch_sums(state, &aids);
}

/// Reads several fields of each person, because a record spans several cache lines.
fn prefetch_persons(state: &State, persons: impl Iterator<Item = PersonNo>) {
    state.persons.prefetch_into_cpu_cache(persons, |person| {
        (person.account, person.donors.len(), person.last, person.status)
    });
}

/// Prefetches the obligations and the statistics to which the aid will be posted.
fn prefetch_sums(state: &State, aids: &[Aid]) {
    let mut debts = PrefetchVec::new();
    let mut tallies = PrefetchVec::new();
    for &Aid { relation, home, payee, usage } in aids {
        let donor = state.relations.peek(relation).and_then(|relation| state.persons.peek(relation.donor));
        let Some(payer) = donor.map(|donor| donor.paying_area()) else { continue };
        debts.push((state.month, payer, payee));
        tallies.push((state.month, payer.province(), home.province(), Scope::between(payer, home), usage));
    }
    let debts = state.obligations.probe(debts.into_iter());
    let tallies = state.tallies.probe(tallies.into_iter());
    state.obligations.prefetch_into_cpu_cache(debts.into_iter().flatten(), |[first, _, middle, _, last]| {
        [*first, *middle, *last]
    });
    state.tallies.prefetch_into_cpu_cache(tallies.into_iter().flatten(), |tally| tally.paid);
}
