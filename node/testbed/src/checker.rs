//! Checkers that compare a test's history with the ledger and the nodes. Each returns the violations that it
//! finds. `checker/tests.rs` uses faulty histories to show that each checker can fail.

mod order;
#[cfg(test)]
mod tests;

pub use order::{TimedRead, check_real_time_order};

use crate::history::{ExpectedAnswer, Op};
use client::v1::event::Kind;
use client::v1::transaction::Call;
use client::v1::{NodeStatus, Original, Transaction};
use client::{Caller, Decision, Entry, Outcome, Reason, RequestId, Success};
use node::wire;
use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, SystemTime};

/// Descriptions of violated invariants. It is empty if all of them hold.
pub type Violations = Vec<String>;

/// The idempotency key of a transaction. Each caller has its own request ids.
type IdempotencyKey = (Caller, RequestId);

/// The log index and offset at which a transaction was decided.
type Position = (u64, u32);

/// Normalizes an outcome by removing what only later answers to the same transaction contain, so that it
/// equals the first answer.
fn normalize_outcome(outcome: &Outcome) -> Outcome {
    let mut outcome = outcome.clone();
    match &mut outcome {
        Outcome::Done(success) => success.repeated = false,
        // It was done, and another transaction reversed it later.
        Outcome::Reversed { success, .. } => {
            outcome = Outcome::Done(Success { repeated: false, ..success.clone() });
        }
        Outcome::Refused(refused) => {
            refused.repeated = false;
            refused.reversed_by = None;
        }
        Outcome::Unknown(_) => {}
    }
    outcome
}

fn position(outcome: &Outcome) -> Option<Position> {
    match outcome {
        Outcome::Done(success) | Outcome::Reversed { success, .. } => Some((success.index, success.place)),
        Outcome::Refused(refused) => Some((refused.index, refused.place)),
        Outcome::Unknown(_) => None,
    }
}

/// Returns true if the ledger remembered the answer from an earlier attempt.
pub fn is_repeated(outcome: &Outcome) -> bool {
    match outcome {
        Outcome::Done(success) | Outcome::Reversed { success, .. } => success.repeated,
        Outcome::Refused(refused) => refused.repeated,
        Outcome::Unknown(_) => false,
    }
}

/// Returns true for a refusal that the ledger does not record under the request id.
fn is_unrecorded_refusal(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::RequestReused || !refused.is_final())
}

/// Returns true for the refusal of a transaction that was reversed before it arrived. It has the
/// position of the reversal.
fn is_reversed_before_arrival(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::ReversedBeforeArrival)
}

/// The request that a reversal blocks because it had not arrived.
fn blocked_request(outcome: &Outcome) -> Option<RequestId> {
    let Outcome::Done(success) = outcome else { return None };
    let reversed = success.reversed().filter(|reversed| reversed.found() == Original::NotArrived)?;
    reversed.original.parse().ok()
}

/// Checks that entries come in log order and without duplicates, that ledger time never goes back,
/// and that each decision names its own position.
pub fn check_stream_in_order(name: &str, entries: &[Entry]) -> Violations {
    let mut violations = Violations::new();
    let mut last = 0;
    let mut time = SystemTime::UNIX_EPOCH;
    for entry in entries {
        if entry.index <= last {
            violations.push(format!("{name}: entry {} comes after entry {last}", entry.index));
        }
        if entry.time < time {
            violations
                .push(format!("{name}: ledger time runs backwards from entry {last} to {}", entry.index));
        }
        last = entry.index;
        time = entry.time;
        let mut next_offset = 0;
        for Decision { outcome, .. } in &entry.decisions {
            let request = outcome.request_id();
            if is_repeated(outcome) {
                violations.push(format!("{name}: {request} is repeated in entry {}", entry.index));
            }
            match position(outcome) {
                Some((index, offset)) if index == entry.index && offset >= next_offset => {
                    next_offset = offset + 1
                }
                found => violations
                    .push(format!("{name}: {request} in entry {} has the position {found:?}", entry.index)),
            }
        }
    }
    violations
}

/// Checks that a node's log names no person.
pub fn check_no_person_in_log(node: &str, log: &str, persons: &[&str]) -> Violations {
    let lines = log.lines().filter(|line| persons.iter().any(|person| line.contains(person)));
    lines.map(|line| format!("{node} names a person in its log: {line}")).collect()
}

/// The entries of a stream, with the name of their source for the messages of violations.
#[derive(Clone, Copy, Debug)]
pub struct NamedEntries<'a> {
    pub name: &'a str,
    pub entries: &'a [Entry],
}

/// Checks that two named streams have the same entries, from an index on that both have.
pub fn check_streams_equal(ours: NamedEntries<'_>, theirs: NamedEntries<'_>, from: u64) -> Violations {
    let NamedEntries { name: our_name, entries: ours } = ours;
    let NamedEntries { name: their_name, entries: theirs } = theirs;
    let start = |entries: &[Entry]| entries.partition_point(|entry| entry.index < from);
    let ours = &ours[start(ours)..];
    let theirs = &theirs[start(theirs)..];
    if let Some((ours, theirs)) = ours.iter().zip(theirs).find(|(ours, theirs)| ours != theirs) {
        return vec![format!("{our_name} streams {ours:?}, {their_name} streams {theirs:?}")];
    }

    if ours.len() != theirs.len() {
        let last = |entries: &[Entry]| entries.last().map_or(0, |entry| entry.index);
        return vec![format!(
            "{our_name} streams {} entries up to {}, {their_name} streams {} up to {}",
            ours.len(),
            last(ours),
            theirs.len(),
            last(theirs)
        )];
    }
    Violations::new()
}

/// Returns false only if the decision records a transaction other than `sent`. The journal has transactions
/// in their canonical form: without fractions of a millisecond, for example.
fn matches_transaction(decision: &Decision, sent: &Transaction) -> bool {
    let canonical = |sent| wire::transaction_from_proto(sent).map(|sent| wire::transaction_to_proto(&sent));
    decision
        .transaction
        .as_ref()
        .is_none_or(|stored| stored == sent || canonical(sent).as_ref() == Ok(stored))
}

/// For each index that an answer names, the first time at which a client knew this index or a later one.
fn first_seen_times(ops: &[Op]) -> BTreeMap<u64, Duration> {
    let mut known: BTreeMap<u64, Duration> = BTreeMap::new();
    for attempt in ops.iter().flat_map(|op| &op.attempts) {
        if let Some((index, _)) = attempt.reply.as_ref().ok().and_then(position) {
            let first = known.entry(index).or_insert(attempt.returned);
            *first = attempt.returned.min(*first);
        }
    }
    let mut earliest = Duration::MAX;
    for first in known.values_mut().rev() {
        earliest = earliest.min(*first);
        *first = earliest;
    }
    known
}

/// The decisions of a ledger, indexed for the comparison with a history.
#[derive(Default)]
struct DecisionIndex<'a> {
    /// The decisions that the ledger records under their request id.
    recorded: HashMap<IdempotencyKey, &'a Decision>,
    /// Refusals that the ledger does not record under their request id, by their position.
    unrecorded: HashMap<Position, &'a Outcome>,
    /// Requests that were reversed before they arrived, with the position of the reversal.
    blocked: HashMap<IdempotencyKey, Position>,
}

impl<'a> DecisionIndex<'a> {
    /// Indexes the entries, and reports requests that were decided twice or after their reversal.
    fn index(entries: &'a [Entry], violations: &mut Violations) -> DecisionIndex<'a> {
        let mut decisions = DecisionIndex::default();
        for decision in entries.iter().flat_map(|entry| &entry.decisions) {
            let Decision { caller, outcome, .. } = decision;
            let Some(position) = position(outcome) else { continue };
            if is_unrecorded_refusal(outcome) {
                decisions.unrecorded.insert(position, outcome);
                continue;
            }
            if let Some(original) = blocked_request(outcome) {
                decisions.blocked.insert((caller.clone(), original), position);
            }

            let identity = (caller.clone(), outcome.request_id());
            if decisions.blocked.contains_key(&identity) {
                violations.push(format!(
                    "{identity:?} was reversed before it arrived, and is decided: {outcome:?}"
                ));
            }
            if let Some(first) = decisions.recorded.insert(identity, decision) {
                violations.push(format!("{:?} is decided twice: {outcome:?}", first.outcome));
            }
        }
        decisions
    }

    /// Returns true if the ledger has the `answer` that a client got. `recorded` is the outcome that the
    /// ledger has recorded for the client's transaction.
    fn contains(&self, identity: &IdempotencyKey, recorded: Option<&Outcome>, answer: &Outcome) -> bool {
        let position = position(answer);
        if is_reversed_before_arrival(answer) {
            return self.blocked.get(identity).copied() == position;
        }
        let stored = match position.and_then(|position| self.unrecorded.get(&position)) {
            Some(refusal) if is_unrecorded_refusal(answer) => Some(*refusal),
            _ => recorded,
        };
        stored.is_some_and(|stored| normalize_outcome(stored) == *answer)
    }
}

/// Checks that every acknowledged transaction is in the ledger exactly once with the acknowledged
/// outcome. A transaction that was reported as not done must not be there.
pub fn check_acknowledged_once(ops: &[Op], entries: &[Entry]) -> Violations {
    let mut violations = Violations::new();
    let decisions = DecisionIndex::index(entries, &mut violations);
    let known_since = first_seen_times(ops);

    for op in ops {
        let identity = (op.caller.clone(), op.request);
        let recorded = decisions
            .recorded
            .get(&identity)
            .filter(|decision| matches_transaction(decision, &op.transaction))
            .map(|decision| &decision.outcome);
        for answer in op.answers().map(normalize_outcome) {
            if !decisions.contains(&identity, recorded, &answer) {
                violations
                    .push(format!("{} was answered {answer:?}, the ledger has {recorded:?}", op.request));
            }
        }

        let Some((index, _)) = recorded.and_then(position) else { continue };
        let was_not_done = op.attempts.iter().any(|attempt| attempt.reply.is_err());
        if was_not_done && op.expect != ExpectedAnswer::Reused && !has_possible_cause(op, index, &known_since)
        {
            violations
                .push(format!("{} was reported as not done, and is in the ledger at {index}", op.request));
        }
    }
    violations
}

/// Returns true if an attempt that did not fail can have caused the entry at this index. An attempt sent
/// after a client had already seen that index cannot have.
fn has_possible_cause(op: &Op, index: u64, known_since: &BTreeMap<u64, Duration>) -> bool {
    let candidates = op.attempts.iter().filter(|attempt| attempt.reply.is_ok());
    let Some(invoked) = candidates.map(|attempt| attempt.invoked).min() else { return false };
    known_since.range(index..).next().is_none_or(|(_, known)| *known >= invoked)
}

/// Checks that every decision was requested by a client, except those of the cluster itself.
pub fn check_only_client_requests(ops: &[Op], entries: &[Entry]) -> Violations {
    let mut sent: HashMap<IdempotencyKey, Vec<&Transaction>> = HashMap::new();
    for op in ops {
        sent.entry((op.caller.clone(), op.request)).or_default().push(&op.transaction);
    }

    let mut violations = Violations::new();
    for decision in entries.iter().flat_map(|entry| &entry.decisions) {
        let identity = (decision.caller.clone(), decision.outcome.request_id());
        let mut candidates = sent.get(&identity).into_iter().flatten();
        if !is_internal(decision) && !candidates.any(|sent| matches_transaction(decision, sent)) {
            violations.push(format!("no client sent {decision:?}"));
        }
    }
    violations
}

/// Returns true for a transaction that the cluster submits itself: a tick, its restrictions, or a step of its
/// genesis.
fn is_internal(decision: &Decision) -> bool {
    match (&decision.caller, &decision.outcome) {
        (Caller::Node, _) => decision.transaction.as_ref().is_none_or(|transaction| {
            matches!(transaction.call, Some(Call::Tick(_) | Call::SetRestrictions(_)))
        }),
        (Caller::National, Outcome::Done(success)) => success.events.iter().all(|event| {
            use Kind::{LedgerBegun, ProvinceRegistered, RulesActivated};
            matches!(event.kind, Some(LedgerBegun(_) | ProvinceRegistered(_) | RulesActivated(_)))
        }),
        _ => false,
    }
}

/// Checks that every outcome is known.
pub fn check_all_outcomes_known(ops: &[Op]) -> Violations {
    let unknown = ops.iter().filter(|op| op.is_unknown());
    unknown.map(|op| format!("the outcome of {} is still unknown", op.request)).collect()
}

/// Checks that every answer is of the expected kind.
pub fn check_outcomes_as_expected(ops: &[Op]) -> Violations {
    let mut violations = Violations::new();
    for op in ops {
        for attempt in &op.attempts {
            let reason = match &attempt.reply {
                Ok(Outcome::Done(_) | Outcome::Reversed { .. }) => None,
                Ok(Outcome::Refused(refused)) => Some(refused.reason),
                Ok(Outcome::Unknown(_)) | Err(client::Error::NotSent { .. }) => continue,
                Err(error) => {
                    violations.push(format!("{} was rejected: {error}", op.request));
                    continue;
                }
            };
            let is_expected = match (op.expect, reason) {
                (ExpectedAnswer::Done | ExpectedAnswer::Either(_), None) => true,
                (ExpectedAnswer::Refused(wanted), Some(reason)) => reason == wanted,
                (ExpectedAnswer::Either(reasons), Some(reason)) => reasons.contains(&reason),
                (ExpectedAnswer::Reused, Some(reason)) => reason == Reason::RequestReused,
                (ExpectedAnswer::Done, Some(_))
                | (ExpectedAnswer::Refused(_) | ExpectedAnswer::Reused, None) => false,
            };
            if !is_expected {
                let request = op.request;
                let expect = op.expect;
                let call = &op.transaction.call;
                violations
                    .push(format!("{request}: expected {expect:?}, got {:?} for {call:?}", attempt.reply));
            }
        }
    }
    violations
}

/// Checks that the nodes are at one index and hold the same state.
pub fn check_digests_equal(nodes: &[NodeStatus]) -> Violations {
    let mut violations = Violations::new();
    let mut first_at_index: BTreeMap<u64, &NodeStatus> = BTreeMap::new();
    for node in nodes {
        if node.digest_index == 0 || node.digest.is_empty() {
            violations.push(format!("node {} reports no digest", node.node));
            continue;
        }
        let first = first_at_index.entry(node.digest_index).or_insert(node);
        if first.digest != node.digest {
            violations.push(format!(
                "at index {} node {} holds {} and node {} holds {}",
                node.digest_index, first.node, first.digest, node.node, node.digest
            ));
        }
    }
    if first_at_index.len() > 1 {
        violations.push(format!(
            "the nodes are at different indexes: {:?}",
            first_at_index.keys().collect::<Vec<_>>()
        ));
    }
    violations
}

/// Checks that the workload did something after `after_index`: at least so many transactions of
/// clients were decided, and each kind of event happened. The setup of the test and the nodes' own
/// transactions do not count.
pub fn check_workload_progress(
    entries: &[Entry],
    after_index: u64,
    min_transactions: usize,
    kinds: &[&str],
) -> Violations {
    let mut violations = Violations::new();
    let decisions: Vec<&Decision> = entries
        .iter()
        .filter(|entry| entry.index > after_index)
        .flat_map(|entry| &entry.decisions)
        .filter(|decision| decision.caller != Caller::Node)
        .collect();
    let decided = decisions.len();
    if decided < min_transactions {
        violations.push(format!(
            "only {decided} transactions were decided after index {after_index}, expected {min_transactions}"
        ));
    }
    let event_counts = count_events(&decisions);
    for kind in kinds.iter().filter(|kind| !event_counts.contains_key(**kind)) {
        violations.push(format!(
            "{kind} never happened after index {after_index}; these events did: {event_counts:?}"
        ));
    }
    violations
}

/// Counts the events of each kind. Refusals count as one kind.
fn count_events(decisions: &[&Decision]) -> BTreeMap<String, u64> {
    let mut event_counts = BTreeMap::new();
    for decision in decisions {
        match &decision.outcome {
            Outcome::Done(success) | Outcome::Reversed { success, .. } => {
                for event in success.events.iter().filter_map(|event| event.kind.as_ref()) {
                    let text = format!("{event:?}");
                    let name = text.split('(').next().unwrap_or_default().to_owned();
                    *event_counts.entry(name).or_default() += 1;
                }
            }
            Outcome::Refused(_) => *event_counts.entry("Refused".into()).or_default() += 1,
            Outcome::Unknown(_) => {}
        }
    }
    event_counts
}
