//! Brings the records of the next few transactions into the processor's cache. This decides nothing.
//!
//! A payment looks at a dozen places in memory, and each tells where the next one is. So a rule waits for memory most of
//! its time. Here, each step is taken for all transactions before the next one, and the processor waits for them at once.
//! Records that are not in memory are passed over.

use super::ahead::pays_alone;
use crate::id::Area;
use crate::rules::{AuthoriseSpend, Call, Settle, Transaction, usage};
use crate::state::{Few, PersonNo, RelationNo, Scope, State, Use};

/// Money that a donor will probably pay, or get back.
struct Aid {
    relation: RelationNo,
    /// The beneficiary's area.
    home: Area,
    payee: Area,
    usage: Use,
}

pub(super) fn read(state: &mut State, transactions: &[Transaction]) {
    let mut spends = Few::new();
    let mut refunds = Few::new();
    let mut quotas = Few::new();
    for transaction in transactions {
        match &transaction.call {
            Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => spends.push(spend),
            Call::Refund(refund) => refunds.push(refund.payment),
            Call::SetQuota(quota) => quotas.push(quota.relation),
            _ => {}
        }
    }
    state.requests.warm(transactions.iter().map(|transaction| transaction.request));
    let places = state.institutions.guess(spends.iter().map(|spend| spend.institution));
    let patients = state.persons.guess(spends.iter().map(|spend| spend.beneficiary));
    let payments = state.payments.guess(refunds.into_iter());
    let quotas = state.relations.guess(quotas.into_iter());
    state.payments.expect(&payments);
    state.relations.expect(&quotas);
    let state = &*state;
    state.institutions.warm(places.iter().flatten().copied(), |place| place.area);
    persons(state, patients.iter().flatten().copied());
    state.payments.warm(payments.iter().flatten().copied(), |paid| {
        (paid.own, paid.legs.len(), paid.cash, paid.home, paid.usage)
    });

    let paid = spends.iter().zip(places.iter().zip(&patients)).filter_map(|(spend, (place, patient))| {
        let place = state.institutions.peek((*place)?)?;
        let patient = state.persons.peek((*patient)?)?;
        let relation = *patient.donors.first().filter(|_| !pays_alone(state, patient, spend))?;
        Some(Aid {
            relation,
            home: patient.area,
            payee: place.area,
            usage: usage(place.kind, spend.med_type),
        })
    });
    let refunded = || payments.iter().filter_map(|payment| state.payments.peek((*payment)?));
    let given_back = refunded().filter_map(|paid| {
        Some(Aid {
            relation: paid.legs.last()?.relation,
            home: paid.home,
            payee: paid.area,
            usage: paid.usage,
        })
    });
    let aids: Few<Aid> = paid.chain(given_back).collect();
    let relations = || aids.iter().map(|aid| aid.relation).chain(quotas.iter().flatten().copied());
    state.relations.warm(relations(), |it| (it.donor, it.expires, it.returned, it.unused, it.state));
    let donors: Few<PersonNo> = relations().filter_map(|no| Some(state.relations.peek(no)?.donor)).collect();
    persons(state, donors.iter().copied().chain(refunded().map(|paid| paid.beneficiary)));
    sums(state, &aids);
}

/// Records are longer than a line of the cache, so several fields of each are read.
fn persons(state: &State, persons: impl Iterator<Item = PersonNo>) {
    state.persons.warm(persons, |person| (person.account, person.donors.len(), person.last, person.status));
}

/// The debts between areas, and the statistics.
fn sums(state: &State, aids: &[Aid]) {
    let mut debts = Few::new();
    let mut tallies = Few::new();
    for &Aid { relation, home, payee, usage } in aids {
        let donor = state.relations.peek(relation).and_then(|relation| state.persons.peek(relation.donor));
        let Some(payer) = donor.map(|donor| donor.paying_area()) else { continue };
        debts.push((state.month, payer, payee));
        tallies.push((state.month, payer.province(), home.province(), Scope::between(payer, home), usage));
    }
    let debts = state.obligations.guess(debts.into_iter());
    let tallies = state.tallies.guess(tallies.into_iter());
    state
        .obligations
        .warm(debts.into_iter().flatten(), |[first, _, middle, _, last]| [*first, *middle, *last]);
    state.tallies.warm(tallies.into_iter().flatten(), |tally| tally.paid);
}
