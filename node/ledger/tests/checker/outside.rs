//! The invariant of accounts that are kept outside (rules `outside-money-in` and `outside-spending`). It
//! reads the real state and the real answers, and asks the model for no decision.
//!
//! Such an account grows only by fundings, refunds and transfers that arrive. Its available money falls only
//! by debits and by undone refunds. So only money that the province has frozen for a quota is spent.

use super::CheckResult;
use ledger::decision::LegRefunded;
use ledger::state::Account;
use ledger::{Answer, CaseId, Event, Outcome, PaymentId, Person, State};

/// The accounts of a state.
pub fn accounts(state: &State) -> Vec<(Person, Account)> {
    state
        .persons
        .iter()
        .filter(|(_, record)| record.life().joined_to.is_none())
        .filter_map(|(person, record)| Some((*person, record.account?)))
        .collect()
}

/// Checks the step of one transaction, which has led from these accounts to the state.
pub fn check(before: &[(Person, Account)], answer: &Answer, state: &State) -> CheckResult {
    let events: &[Event] = match &answer.outcome {
        Outcome::Done(events) if !answer.repeated => events,
        _ => &[],
    };
    let total = |account: &Account| account.available.get() + account.reserved.get() + account.held.get();
    for (person, before) in
        before.iter().filter(|(_, account)| state.is_area_externally_held(account.area, state.now))
    {
        let after = state.persons.get(*person).and_then(|record| record.account).expect("accounts stay");
        let inflow: u64 = events.iter().map(|event| inflow_of(state, *person, event)).sum();
        let outflow: u64 = events.iter().map(|event| outflow_of(state, *person, event)).sum();
        if total(&after) > total(before) + inflow || after.available.get() + outflow < before.available.get()
        {
            return Err(format!(
                "an account that is kept outside went from {before:?} to {after:?} by {answer:?}"
            ));
        }
    }
    Ok(())
}

/// True if an id leads to the record with this key.
fn leads_to(state: &State, id: Person, key: Person) -> bool {
    state.find_person(id) == state.persons.find(key)
}

/// The money that an event may add to the person's account.
fn inflow_of(state: &State, person: Person, event: &Event) -> u64 {
    let moves =
        |case: &CaseId| state.cases.get(*case).is_some_and(|case| state.persons.key(case.person) == person);
    match event {
        Event::QuotaFunded { donor, amount, .. } if leads_to(state, *donor, person) => amount.get(),
        Event::Refunded { payment, legs, own, .. } => share(state, person, *payment, own.get(), legs.iter()),
        Event::TransferReceived { case, amount } | Event::TransferFailed { case, returned: amount }
            if moves(case) =>
        {
            amount.get()
        }
        _ => 0,
    }
}

/// The money that an event may take from what the person has available.
fn outflow_of(state: &State, person: Person, event: &Event) -> u64 {
    match event {
        Event::AccountDebited { person: owner, amount, .. } if leads_to(state, *owner, person) => {
            amount.get()
        }
        Event::RefundUndone { payment, legs, own, .. } => {
            share(state, person, *payment, own.get(), legs.iter().filter(|leg| !leg.to_quota))
        }
        _ => 0,
    }
}

/// The person's share of a refund.
fn share<'a>(
    state: &State,
    person: Person,
    payment: PaymentId,
    own: u64,
    legs: impl Iterator<Item = &'a LegRefunded>,
) -> u64 {
    let number = state.persons.find(person);
    let is_own = state.payments.get(payment).map(|payment| state.owner(payment.beneficiary)) == number;
    let given = legs.filter(|leg| {
        state.relations.get(leg.relation).map(|relation| state.owner(relation.donor)) == number
    });
    given.map(|leg| leg.amount.get()).sum::<u64>() + if is_own { own } else { 0 }
}

#[test]
fn a_credit_or_a_payment_from_the_balance_breaks_the_law() {
    for line in ["credit-account person=A amount=1", "settle beneficiary=A institution=clinic amount=1"] {
        let mut stage = crate::stage::Stage::new();
        stage
            .run(&["world", "activate-rules level=5", "insure A employee suzhou 100"])
            .expect("valid commands");
        let before = accounts(&stage.state);
        stage.run(&[line]).expect("valid commands");
        let answer = Answer::new(stage.state.position, Outcome::Done(Default::default()));
        assert_eq!(check(&before, &answer, &stage.state), Ok(()), "the ledger keeps the account");
        stage.run(&["set-account-keeping province=32 outside=yes"]).expect("valid commands");
        assert!(check(&before, &answer, &stage.state).is_err(), "{line}");
    }
}
