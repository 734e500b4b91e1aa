//! Reads most of the stored records that an entry needs, before its first decision. This decides nothing.
//!
//! The storage reads them side by side. Without this, each decision would wait for its own.

use crate::command::{Caller, Spend};
use crate::id::Person;
use crate::rules::{AuthoriseSpend, Call, Settle, Transaction};
use crate::state::{PersonNo, PersonRecord, RelationNo, State};
use alloc::vec::Vec;

pub(super) fn read(state: &mut State, transactions: &[Transaction]) {
    let State { institutions, persons, relations, payments, .. } = &*state;
    if institutions.is_at_hand() && persons.is_at_hand() && relations.is_at_hand() && payments.is_at_hand() {
        return;
    }
    let calls = transactions.iter().map(|transaction| &transaction.call);
    let spends = calls.clone().filter_map(|call| match call {
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => Some(spend),
        _ => None,
    });
    state.institutions.read_ahead(spends.clone().map(|spend| spend.institution));
    let bills = calls.filter_map(|call| match call {
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => {
            Some((spend.beneficiary, Some(spend)))
        }
        Call::PayPremium(premium) => Some((premium.beneficiary, None)),
        _ => None,
    });
    let persons = by_ids(state, bills.clone().map(|(beneficiary, _)| beneficiary));
    let aided = persons.into_iter().zip(bills).filter_map(|(person, (_, spend))| {
        let person = &state.persons[person?];
        (!spend.is_some_and(|spend| pays_alone(state, person, spend))).then_some(person)
    });
    let relations = aided.flat_map(|person| &person.donors);
    let mut relations: Vec<RelationNo> = relations.copied().take(2 * transactions.len()).collect();
    if state.persons.is_partly_stored() || state.payments.is_partly_stored() {
        relations.extend(stored(state, transactions, spends));
    }
    state.relations.read_numbers(&relations);
    let donors: Vec<PersonNo> = relations.iter().map(|relation| state.relations[*relation].donor).collect();
    state.persons.read_numbers(&donors);
    // A record that nobody has looked at leaves memory first.
    donors.iter().for_each(|donor| _ = &state.persons[*donor]);
}

/// Reads persons by their first ids, or else by later ones.
fn by_ids(state: &mut State, ids: impl Iterator<Item = Person> + Clone) -> Vec<Option<PersonNo>> {
    let mut found = state.persons.read_ahead(ids.clone());
    if !state.aliases.is_empty() {
        let later: Vec<(usize, Person)> = ids.enumerate().filter(|(nth, _)| found[*nth].is_none()).collect();
        let aliases = state.aliases.read_ahead(later.iter().map(|(_, id)| *id));
        for ((nth, _), alias) in later.into_iter().zip(aliases) {
            found[nth] = alias.map(|alias| state.aliases[alias].person);
        }
        state.persons.read_numbers(&found.iter().flatten().copied().collect::<Vec<_>>());
    }
    found
}

/// True if the own account will probably pay everything, so that no rule looks at the donors.
pub(super) fn pays_alone(state: &State, person: &PersonRecord, spend: &Spend) -> bool {
    let is_first = spend.use_own_account && state.policy.own_account_first && !spend.quota_first;
    is_first && person.account.is_some_and(|account| account.available >= spend.amount)
}

/// Reads the records of other frequent verbs, which is worth it only if they may be on disk. Returns their relations.
fn stored<'a>(
    state: &mut State,
    transactions: &[Transaction],
    spends: impl Iterator<Item = &'a Spend>,
) -> Vec<RelationNo> {
    let invoices = spends.filter_map(|spend| Some((spend.institution, spend.invoice.as_deref()?)));
    state.invoices.read_ahead(invoices.flat_map(|(institution, invoice)| {
        [invoice.reference, invoice.bill].into_iter().flatten().map(move |name| (institution, name))
    }));
    by_ids(
        state,
        transactions.iter().filter_map(|asked| match (&asked.call, asked.caller) {
            (Call::CreditAccount(credit), _) => Some(credit.person),
            (Call::BookCredit(credit), _) => Some(credit.person),
            (Call::DebitAccount(debit), _) => Some(debit.person),
            (Call::EnrolPerson(enrolment), _) => Some(enrolment.person),
            (Call::ReplaceId(change), _) => Some(change.person),
            (_, Caller::Person(person)) => Some(person),
            _ => None,
        }),
    );
    let calls = transactions.iter().map(|transaction| &transaction.call);
    let payments = state.payments.read_ahead(calls.clone().filter_map(|call| match call {
        Call::Refund(refund) => Some(refund.payment),
        Call::TrackCancellation(step) => Some(step.payment),
        _ => None,
    }));
    let relations = state.relations.read_ahead(calls.filter_map(|call| match call {
        Call::SetQuota(quota) => Some(quota.relation),
        Call::AcceptRelation(accepted) => Some(accepted.relation),
        _ => None,
    }));
    let mut relations: Vec<RelationNo> = relations.into_iter().flatten().collect();
    let payments = payments.iter().flatten().map(|payment| &state.payments[*payment]);
    let of_relations = relations.iter().map(|relation| state.relations[*relation].beneficiary);
    let beneficiaries: Vec<PersonNo> =
        payments.clone().map(|paid| paid.beneficiary).chain(of_relations).collect();
    state.persons.read_numbers(&beneficiaries);
    relations.extend(payments.flat_map(|paid| &paid.legs).map(|leg| leg.relation));
    relations
}
