//! Applies log entries to the state. Nothing else changes it.

mod cpu_prefetch;
mod prefetch;
mod profile;

pub use prefetch::{is_on_disk, prefetch_from_disk};
pub use profile::TransactionProfile;

use crate::codec;
use crate::decision::{Answer, Outcome, Refusal};
use crate::level;
use crate::limits::MAX_ENTRY_TRANSACTIONS;
use crate::rules::{Call, RuleResult, TOMBSTONE_FINGERPRINT, Transaction, ensure, hint};
use crate::sender::Senders;
use crate::stamp::At;
use crate::state::{PREFETCH_WIDTH, Prefetch, RequestRecord, State};
use alloc::boxed::Box;
use alloc::vec::Vec;

/// Applies an entry's transactions in order. Each one sees the changes of those before it, and a
/// refusal of one does not affect the others.
///
/// # Panics
/// If the entry holds more than [`MAX_ENTRY_TRANSACTIONS`] transactions.
pub fn apply(state: &mut State, at: At, transactions: &[Transaction]) -> Vec<Answer> {
    apply_with_senders(state, at, transactions, &Senders::default())
}

/// Applies an entry like [`apply`], and records the senders of its decisions (rule `request-sender`).
///
/// # Panics
/// Like [`apply`].
pub fn apply_with_senders(
    state: &mut State,
    at: At,
    transactions: &[Transaction],
    senders: &Senders,
) -> Vec<Answer> {
    assert!(transactions.len() <= MAX_ENTRY_TRANSACTIONS, "an entry of {} transactions", transactions.len());
    Prefetch::exclusive(state, |prefetch| prefetch_from_disk(prefetch, at.stamp, transactions));
    state.begin_entry(at);
    let mut answers = Vec::with_capacity(transactions.len());
    for chunk in transactions.chunks(PREFETCH_WIDTH) {
        cpu_prefetch::prefetch_into_cache(state, chunk);
        for transaction in chunk {
            state.position.offset = answers.len() as u16; // within the bound above
            answers.push(decide(state, transaction));
        }
    }
    if state.rule_level() >= level::SENDERS {
        state.record_senders(senders, &answers);
    }
    state.end_entry();
    answers
}

/// Returns the outcome that a transaction would have now (预结算). Nothing changes, and nothing is remembered.
pub fn dry_run(state: &mut State, at: At, transaction: &Transaction) -> Outcome {
    state.dry_run(at, |state| decide(state, transaction).outcome)
}

/// Runs `work` in an entry that is rolled back afterwards. The rollback also undoes a decision that panicked,
/// if `work` has caught the panic.
pub fn with_dry_run<T>(state: &mut State, at: At, work: impl FnOnce(&mut DryRun<'_>) -> T) -> T {
    state.dry_run(at, |state| work(&mut DryRun(state)))
}

/// An entry that will be rolled back.
pub struct DryRun<'a>(&'a mut State);

impl DryRun<'_> {
    /// Decides the entry's next transaction.
    pub fn decide(&mut self, transaction: &Transaction) -> Outcome {
        let outcome = decide(self.0, transaction).outcome;
        self.0.position.offset += 1;
        outcome
    }

    /// The state with the changes so far.
    pub fn state(&self) -> &State {
        self.0
    }
}

/// Decides one transaction. A repeated request gets its remembered answer. A new one is decided by its rule,
/// and the answer is remembered (rules `request-once` and `request-window`).
fn decide(state: &mut State, transaction: &Transaction) -> Answer {
    let position = state.position;
    let identity = state.request_identity(transaction.request, transaction.caller);
    let refused = |refusal, first: Option<&RequestRecord>| Answer {
        first: first.map(|first| Box::new(first.first())),
        ..Answer::new(position, Outcome::Refused(refusal, None))
    };

    // An answer that was remembered below `IGNORED_SIGNATURES` has the signature in its fingerprint, so a
    // retry may match either one.
    let signed_fingerprint = fingerprint(transaction, &transaction.signature, &mut state.buffer);
    let fingerprint = if transaction.signature.is_empty() || state.rule_level() < level::IGNORED_SIGNATURES {
        signed_fingerprint
    } else {
        fingerprint(transaction, &[], &mut state.buffer)
    };

    // Deduplication comes before every other check.
    let cutoff = state.ledger.as_ref().map_or(0, |ledger| ledger.forgotten_before_ms);
    let stored = state.requests.get(identity);
    if let Some(first) = stored
        && first.is_remembered(transaction.request, cutoff)
    {
        let is_retry = [fingerprint, signed_fingerprint, TOMBSTONE_FINGERPRINT].contains(&first.fingerprint);
        return if is_retry { first.first().into() } else { refused(Refusal::RequestReused, stored) };
    }

    // The time in the request id must lie within the window. There is no window before genesis.
    if state.ledger.is_some() {
        let time = transaction.request.time_ms();
        // `SetTimeBack` is exempt: while ledger time is ahead, every id from a correct clock looks expired.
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

    // Remember the answer, unless the ledger has still not begun.
    if state.ledger.is_some() {
        let record = RequestRecord::new(fingerprint, position, state.now, &outcome, &mut state.buffer);
        if is_new {
            state.requests.add(identity, record);
        } else {
            state.requests.set(identity, record);
        }
    }
    Answer::new(position, outcome)
}

/// Checks the deadline and the caller's rights, then applies the rule.
fn apply_rule(state: &mut State, transaction: &Transaction) -> RuleResult {
    let payload = transaction.call.payload();
    let caller = &transaction.caller;
    ensure(transaction.not_after.is_none_or(|deadline| state.now <= deadline), Refusal::DeadlinePassed)?;
    let is_permitted = payload.permits(caller)
        || (state.rule_level() >= level::AGENCY_COUNTERS && payload.permits_on_behalf(caller));
    ensure(is_permitted, Refusal::NotPermitted)?;
    ensure(state.ledger.is_some() || matches!(transaction.call, Call::Genesis(_)), Refusal::NotBegun)?;
    ensure(payload.belongs_to(state, caller), Refusal::NotPermitted)?;
    crate::rules::keeper::ensure_keeper(state, caller, &transaction.call)?;

    let mut events = payload.decide(state, caller)?;
    crate::rules::debt::follow(state, caller, &transaction.call, &events);
    if state.rule_level() >= level::ID_REPLACEMENT {
        // Events name a person by the current id, even if the request has a former one (rule
        // `correction-id`).
        let current_id = |id| state.find_person(id).map_or(id, |person| state.current_id(person));
        events.iter_mut().for_each(|event| event.map_persons(current_id));
    }
    Ok(events)
}

/// True if the remembered answer to this transaction has its signature in the fingerprint. A node must then
/// leave the signature in the transaction, or the retry would not match.
pub fn needs_signature(state: &State, transaction: &Transaction) -> bool {
    let first = state.requests.get((transaction.request, transaction.caller));
    let signed_fingerprint = || fingerprint(transaction, &transaction.signature, &mut Vec::new());
    !transaction.signature.is_empty() && first.is_some_and(|first| first.fingerprint == signed_fingerprint())
}

/// Hashes the call, the deadline and a signature. A retry must have the same fingerprint as the first
/// request. `buffer` is scratch space.
fn fingerprint(transaction: &Transaction, signature: &[u8], buffer: &mut Vec<u8>) -> [u8; 16] {
    buffer.clear();
    codec::append(&(&transaction.call, &transaction.not_after, signature), buffer);
    xxhash_rust::xxh3::xxh3_128(buffer).to_le_bytes()
}
