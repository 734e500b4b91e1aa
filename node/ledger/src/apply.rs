//! Applies log entries to the state. Nothing else changes it.

mod cpu_prefetch;
mod prefetch;

use crate::codec;
use crate::decision::{Answer, Outcome, Refusal};
use crate::limits::ENTRY_TRANSACTIONS_MAX;
use crate::rules::{Call, RuleResult, TOMBSTONE_FINGERPRINT, Transaction, ensure, hint};
use crate::stamp::At;
use crate::state::{PREFETCH_WIDTH, RequestRecord, State};
use alloc::boxed::Box;
use alloc::vec::Vec;

/// Applies an entry's transactions in order. Each one sees the changes of those before it, and a
/// refusal of one does not affect the others.
///
/// # Panics
/// If the entry holds more than [`ENTRY_TRANSACTIONS_MAX`] transactions.
pub fn apply(state: &mut State, at: At, transactions: &[Transaction]) -> Vec<Answer> {
    assert!(transactions.len() <= ENTRY_TRANSACTIONS_MAX, "an entry of {} transactions", transactions.len());
    prefetch::prefetch_from_disk(state, transactions);
    state.begin_entry(at);
    let mut answers = Vec::with_capacity(transactions.len());
    for chunk in transactions.chunks(PREFETCH_WIDTH) {
        cpu_prefetch::prefetch_into_cache(state, chunk);
        for transaction in chunk {
            state.position.offset = answers.len() as u16; // within the bound above
            answers.push(decide(state, transaction));
        }
    }
    state.end_entry();
    answers
}

/// Returns the outcome that a transaction would have now (预结算). Nothing changes, and nothing is
/// remembered.
pub fn forecast(state: &mut State, at: At, transaction: &Transaction) -> Outcome {
    state.forecast(at, |state| decide(state, transaction).outcome)
}

/// Answers a question with the time and the policy that the next entry would have. Nothing changes.
pub fn preview<T>(state: &mut State, at: At, question: impl FnOnce(&State) -> T) -> T {
    state.forecast(at, |state| question(state))
}

/// Decides one transaction: checks its identity, then applies its rule (rules 5b.3 and 5d.2).
fn decide(state: &mut State, transaction: &Transaction) -> Answer {
    let position = state.position;
    let key = (transaction.request, transaction.caller);
    let signed_fingerprint = fingerprint(transaction, &transaction.signature, &mut state.buffer);
    // From level 2 on, only the call and the deadline identify a request.
    let fingerprint = match transaction.signature.is_empty() || state.rule_level() < 2 {
        true => signed_fingerprint,
        false => fingerprint(transaction, &[], &mut state.buffer),
    };
    let refused = |refusal, first: Option<&RequestRecord>| Answer {
        first: first.map(|first| Box::new(first.first())),
        ..Answer::new(position, Outcome::Refused(refusal, None))
    };

    // A remembered answer comes before every other check.
    let cutoff = state.ledger.as_ref().map_or(0, |ledger| ledger.forgotten_before_ms);
    let stored = state.requests.get(key);
    if let Some(first) = stored.filter(|first| first.is_remembered(transaction.request, cutoff)) {
        return match [fingerprint, signed_fingerprint, TOMBSTONE_FINGERPRINT].contains(&first.fingerprint) {
            true => first.first().into(),
            false => refused(Refusal::RequestReused, stored),
        };
    }
    // There is no window before genesis, so no id is too old or too early.
    if state.ledger.is_some() {
        let time = transaction.request.time_ms();
        // `SetTimeBack` may have an old id: while ledger time is ahead, all ids of honest
        // clocks are old.
        if time < cutoff && !matches!(transaction.call, Call::SetTimeBack(_)) {
            return refused(Refusal::RequestExpired, stored);
        }
        if time > state.now.plus_ms(state.policy.request_ahead_ms).0 {
            return refused(Refusal::RequestTooEarly, None);
        }
    }
    let is_new = stored.is_none();
    state.request = transaction.request;
    let outcome = match apply_rule(state, transaction) {
        Ok(events) => Outcome::Done(events),
        Err(refusal) => {
            Outcome::Refused(refusal, hint(state, &transaction.caller, &transaction.call, refusal))
        }
    };
    if state.ledger.is_some() {
        let first = RequestRecord::new(fingerprint, position, state.now, &outcome, &mut state.buffer);
        match is_new {
            true => state.requests.add(key, first),
            false => state.requests.set(key, first),
        }
    }
    Answer::new(position, outcome)
}

/// Checks the deadline and the caller's rights, then applies the rule.
fn apply_rule(state: &mut State, transaction: &Transaction) -> RuleResult {
    let verb = transaction.call.verb();
    let caller = &transaction.caller;
    ensure(transaction.not_after.is_none_or(|deadline| state.now <= deadline), Refusal::DeadlinePassed)?;
    let is_permitted = verb.permits(caller) || state.rule_level() >= 5 && verb.also_permits(caller);
    ensure(is_permitted, Refusal::NotPermitted)?;
    ensure(state.ledger.is_some() || matches!(transaction.call, Call::Genesis(_)), Refusal::NotBegun)?;
    ensure(verb.belongs_to(state, caller), Refusal::NotPermitted)?;
    let mut events = verb.decide(state, caller)?;
    if state.rule_level() >= 5 {
        // Events have the present id of a person, whichever one the request has (rule 5g.8).
        let current_id = |id| state.find_person(id).map_or(id, |person| state.current_id(person));
        events.iter_mut().for_each(|event| event.map_persons(current_id));
    }
    Ok(events)
}

/// True if the answer to this transaction is remembered with its signature. Then the signature must not be
/// removed before the transaction is decided again.
pub fn needs_signature(state: &State, transaction: &Transaction) -> bool {
    let first = state.requests.get((transaction.request, transaction.caller));
    let signed_fingerprint = || fingerprint(transaction, &transaction.signature, &mut Vec::new());
    !transaction.signature.is_empty() && first.is_some_and(|first| first.fingerprint == signed_fingerprint())
}

/// Hashes the call, the deadline and a signature. Who repeats a request must send the same ones. `buffer` is
/// scratch space.
fn fingerprint(transaction: &Transaction, signature: &[u8], buffer: &mut Vec<u8>) -> [u8; 16] {
    buffer.clear();
    codec::append(&(&transaction.call, &transaction.not_after, signature), buffer);
    xxhash_rust::xxh3::xxh3_128(buffer).to_le_bytes()
}
