//! Checks of a history against the ledger and the nodes. Each check returns the violations that it
//! finds. A bad history in `checker/tests.rs` proves that it can find one.

mod order;
#[cfg(test)]
mod tests;

pub use order::{ReadTime, real_time};

use crate::history::{Expect, Op};
use client::v1::event::Kind;
use client::v1::transaction::Call;
use client::v1::{NodeStatus, Original, Transaction};
use client::{Caller, Decision, Entry, Outcome, Reason, Receipt, RequestId};
use node::wire;
use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, SystemTime};

/// Descriptions of broken promises; empty if all were kept.
pub type Violations = Vec<String>;

/// The identity of a transaction.
type Identity = (Caller, RequestId);

/// The log index and offset at which a transaction was decided.
type Position = (u64, u32);

/// Removes everything that a later answer to the same transaction may add, so that it equals the
/// first one.
fn first_answer(outcome: &Outcome) -> Outcome {
    let mut outcome = outcome.clone();
    match &mut outcome {
        Outcome::Done(receipt) => receipt.repeated = false,
        // It was done, and another transaction reversed it later.
        Outcome::Reversed { receipt, .. } => {
            outcome = Outcome::Done(Receipt { repeated: false, ..receipt.clone() });
        }
        Outcome::Refused(refused) => (refused.repeated, refused.reversed_by) = (false, None),
        Outcome::Unknown(_) => {}
    }
    outcome
}

fn position(outcome: &Outcome) -> Option<Position> {
    match outcome {
        Outcome::Done(receipt) | Outcome::Reversed { receipt, .. } => Some((receipt.index, receipt.place)),
        Outcome::Refused(refused) => Some((refused.index, refused.place)),
        Outcome::Unknown(_) => None,
    }
}

/// Returns true if the ledger remembered the answer from an earlier attempt.
pub fn is_repeated(outcome: &Outcome) -> bool {
    match outcome {
        Outcome::Done(receipt) | Outcome::Reversed { receipt, .. } => receipt.repeated,
        Outcome::Refused(refused) => refused.repeated,
        Outcome::Unknown(_) => false,
    }
}

/// Returns true for a refusal that the ledger does not remember under the id.
fn is_forgotten(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::RequestReused || !refused.is_final())
}

/// Returns true for the refusal of a transaction that was reversed before it arrived. It has the
/// position of the reversal.
fn is_kept_out(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::ReversedBeforeArrival)
}

/// The request that a reversal blocks because it had not arrived.
fn keeps_out(outcome: &Outcome) -> Option<RequestId> {
    let Outcome::Done(receipt) = outcome else { return None };
    let reversed = receipt.reversed().filter(|reversed| reversed.found() == Original::NotArrived)?;
    reversed.original.parse().ok()
}

/// Checks that entries come in log order and without duplicates, that ledger time never goes back,
/// and that each decision names its own position.
pub fn stream_in_order(name: &str, entries: &[Entry]) -> Violations {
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
        let mut next_place = 0;
        for Decision { outcome, .. } in &entry.decisions {
            let request = outcome.request_id();
            if is_repeated(outcome) {
                violations.push(format!("{name}: {request} is repeated in entry {}", entry.index));
            }
            match position(outcome) {
                Some((index, place)) if index == entry.index && place >= next_place => next_place = place + 1,
                found => violations
                    .push(format!("{name}: {request} in entry {} has the position {found:?}", entry.index)),
            }
        }
    }
    violations
}

/// Checks that a node's log names no person.
pub fn no_person_in_log(node: &str, log: &str, persons: &[&str]) -> Violations {
    let lines = log.lines().filter(|line| persons.iter().any(|person| line.contains(person)));
    lines.map(|line| format!("{node} names a person in its log: {line}")).collect()
}

/// Checks that two nodes stream the same entries, from an index on that both have.
pub fn streams_equal(first: (&str, &[Entry]), second: (&str, &[Entry]), from: u64) -> Violations {
    let behind = |entries: &[Entry]| entries.partition_point(|entry| entry.index < from);
    let ours = &first.1[behind(first.1)..];
    let theirs = &second.1[behind(second.1)..];
    if let Some((ours, theirs)) = ours.iter().zip(theirs).find(|(ours, theirs)| ours != theirs) {
        return vec![format!("{} streams {ours:?}, {} streams {theirs:?}", first.0, second.0)];
    }
    if ours.len() != theirs.len() {
        let last = |entries: &[Entry]| entries.last().map_or(0, |entry| entry.index);
        return vec![format!(
            "{} streams {} entries up to {}, {} streams {} up to {}",
            first.0,
            ours.len(),
            last(ours),
            second.0,
            theirs.len(),
            last(theirs)
        )];
    }
    Violations::new()
}

/// Returns true unless a decision shows that it is about another transaction. The journal has
/// transactions in their shortest form: without fractions of a millisecond, for example.
fn is_about(decision: &Decision, sent: &Transaction) -> bool {
    let shortest = |sent| wire::transaction_from_proto(sent).map(|sent| wire::transaction_to_proto(&sent));
    decision.transaction.as_ref().is_none_or(|held| held == sent || shortest(sent).as_ref() == Ok(held))
}

/// For each index that an answer names, the first time at which a client knew this index or a later
/// one.
fn first_known(ops: &[Op]) -> BTreeMap<u64, Duration> {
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

/// Checks that every acknowledged transaction is in the ledger exactly once with the acknowledged
/// outcome. A transaction that was reported as not done must not be there.
pub fn acknowledged_once(ops: &[Op], entries: &[Entry]) -> Violations {
    let mut violations = Violations::new();
    let mut remembered: HashMap<Identity, &Decision> = HashMap::new();
    let mut forgotten: HashMap<Position, &Outcome> = HashMap::new();
    let mut kept_out: HashMap<Identity, Position> = HashMap::new();
    for decision in entries.iter().flat_map(|entry| &entry.decisions) {
        let caller = &decision.caller;
        let outcome = &decision.outcome;
        let Some(position) = position(outcome) else { continue };
        if is_forgotten(outcome) {
            forgotten.insert(position, outcome);
            continue;
        }
        if let Some(original) = keeps_out(outcome) {
            kept_out.insert((caller.clone(), original), position);
        }
        let identity = (caller.clone(), outcome.request_id());
        if kept_out.contains_key(&identity) {
            violations
                .push(format!("{identity:?} was reversed before it arrived, and is decided: {outcome:?}"));
        }
        if let Some(first) = remembered.insert(identity, decision) {
            violations.push(format!("{:?} is decided twice: {outcome:?}", first.outcome));
        }
    }
    let known = first_known(ops);
    for op in ops {
        let identity = (op.caller.clone(), op.request);
        let held = remembered.get(&identity).filter(|held| is_about(held, &op.transaction));
        for answer in op.answers().map(first_answer) {
            let place = position(&answer);
            let is_held = match place.and_then(|place| forgotten.get(&place)) {
                _ if is_kept_out(&answer) => kept_out.get(&identity).copied() == place,
                Some(told) if is_forgotten(&answer) => first_answer(told) == answer,
                _ => held.is_some_and(|held| first_answer(&held.outcome) == answer),
            };
            if !is_held {
                let held = held.map(|held| &held.outcome);
                violations.push(format!("{} was answered {answer:?}, the ledger has {held:?}", op.request));
            }
        }
        let Some((index, _)) = held.and_then(|held| position(&held.outcome)) else { continue };
        let was_not_done = op.attempts.iter().any(|attempt| attempt.reply.is_err());
        let others = op.attempts.iter().filter(|attempt| attempt.reply.is_ok());
        // An attempt that was sent after somebody knew the entry did not cause it.
        let is_explained = others.map(|attempt| attempt.invoked).min().is_some_and(|invoked| {
            known.range(index..).next().is_none_or(|(_, first_known)| *first_known >= invoked)
        });
        if was_not_done && !is_explained && op.expect != Expect::Reused {
            violations
                .push(format!("{} was reported as not done, and is in the ledger at {index}", op.request));
        }
    }
    violations
}

/// Checks that every decision was requested by a client, except those of the cluster itself.
pub fn only_client_requests(ops: &[Op], entries: &[Entry]) -> Violations {
    let mut asked: HashMap<Identity, Vec<&Transaction>> = HashMap::new();
    for op in ops {
        asked.entry((op.caller.clone(), op.request)).or_default().push(&op.transaction);
    }
    let own = |Decision { caller, outcome, transaction }: &Decision| match (caller, outcome) {
        (Caller::Node, _) => {
            transaction.as_ref().is_none_or(|asked| matches!(asked.call, Some(Call::Tick(_))))
        }
        (Caller::National, Outcome::Done(receipt)) => receipt.events.iter().all(|event| {
            use Kind::{LedgerBegun, ProvinceRegistered, RulesActivated};
            matches!(event.kind, Some(LedgerBegun(_) | ProvinceRegistered(_) | RulesActivated(_)))
        }),
        _ => false,
    };
    let decisions = entries.iter().flat_map(|entry| &entry.decisions);
    let strange = decisions.filter(|decision| {
        let asked = asked.get(&(decision.caller.clone(), decision.outcome.request_id()));
        !own(decision) && !asked.is_some_and(|asked| asked.iter().any(|asked| is_about(decision, asked)))
    });
    strange.map(|decision| format!("no client sent {decision:?}")).collect()
}

/// Checks that every outcome is known.
pub fn all_known(ops: &[Op]) -> Violations {
    let unknown = ops.iter().filter(|op| op.is_unknown());
    unknown.map(|op| format!("the outcome of {} is still unknown", op.request)).collect()
}

/// Checks that every answer is of the expected kind.
pub fn as_expected(ops: &[Op]) -> Violations {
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
            let fits = match (op.expect, reason) {
                (Expect::Done | Expect::Either(_), None) => true,
                (Expect::Refused(wanted), Some(reason)) => reason == wanted,
                (Expect::Either(reasons), Some(reason)) => reasons.contains(&reason),
                (Expect::Reused, Some(reason)) => reason == Reason::RequestReused,
                (Expect::Done, Some(_)) | (Expect::Refused(_) | Expect::Reused, None) => false,
            };
            if !fits {
                let request = op.request;
                let expect = op.expect;
                let what = &op.transaction.call;
                violations
                    .push(format!("{request}: expected {expect:?}, got {:?} for {what:?}", attempt.reply));
            }
        }
    }
    violations
}

/// Checks that the nodes are at one index and hold the same state.
pub fn digests_equal(nodes: &[NodeStatus]) -> Violations {
    let mut violations = Violations::new();
    let mut held: BTreeMap<u64, &NodeStatus> = BTreeMap::new();
    for node in nodes {
        if node.digest_index == 0 || node.digest.is_empty() {
            violations.push(format!("node {} reports no digest", node.node));
            continue;
        }
        let first = held.entry(node.digest_index).or_insert(node);
        if first.digest != node.digest {
            violations.push(format!(
                "at index {} node {} holds {} and node {} holds {}",
                node.digest_index, first.node, first.digest, node.node, node.digest
            ));
        }
    }
    if held.len() > 1 {
        violations.push(format!("the nodes are at different indexes: {:?}", held.keys().collect::<Vec<_>>()));
    }
    violations
}

/// Checks that the load did something after log index `behind`: clients had at least so many
/// transactions decided, and each kind of event happened. The setup of the test and the nodes' own
/// transactions do not count.
pub fn not_vacuous(entries: &[Entry], behind: u64, transactions: usize, kinds: &[&str]) -> Violations {
    let mut violations = Violations::new();
    let asked: Vec<&Decision> = entries
        .iter()
        .filter(|entry| entry.index > behind)
        .flat_map(|entry| &entry.decisions)
        .filter(|decision| decision.caller != Caller::Node)
        .collect();
    let decided = asked.len();
    if decided < transactions {
        violations.push(format!(
            "only {decided} transactions were decided after index {behind}, expected {transactions}"
        ));
    }
    let happened = happened(&asked);
    for kind in kinds.iter().filter(|kind| !happened.contains_key(**kind)) {
        violations
            .push(format!("{kind} never happened after index {behind}; these events did: {happened:?}"));
    }
    violations
}

/// Counts the events of each kind. Refusals count as one kind.
fn happened(decisions: &[&Decision]) -> BTreeMap<String, u64> {
    let mut happened = BTreeMap::new();
    for decision in decisions {
        match &decision.outcome {
            Outcome::Done(receipt) | Outcome::Reversed { receipt, .. } => {
                for event in receipt.events.iter().filter_map(|event| event.kind.as_ref()) {
                    let text = format!("{event:?}");
                    let name = text.split('(').next().unwrap_or_default().to_owned();
                    *happened.entry(name).or_default() += 1;
                }
            }
            Outcome::Refused(_) => *happened.entry("Refused".into()).or_default() += 1,
            Outcome::Unknown(_) => {}
        }
    }
    happened
}
