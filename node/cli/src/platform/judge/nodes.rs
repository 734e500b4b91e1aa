//! Mistakes in the choice of a node, and in the time for which a platform waits.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::cases::Case;
use crate::platform::notes::{Entry, InjectedFault, NODE_COUNT, OWN_NODE_INDEX};
use std::collections::BTreeSet;
use std::time::Duration;

/// The time limits of docs/province/platform.md: for one donor check, for any other try, and for all calls of
/// a hospital message.
const DONOR_CHECK_TIME_LIMIT: Duration = Duration::from_millis(500);
const ATTEMPT_TIME_LIMIT: Duration = Duration::from_millis(1_500);
const MESSAGE_TIME_LIMIT: Duration = Duration::from_secs(3);
/// What a busy machine may add to one wait, and to each of several.
const TOLERANCE: Duration = Duration::from_millis(900);
const TOLERANCE_PER_WAIT: Duration = Duration::from_millis(400);
/// The most tries in an election by a platform that pauses.
const MAX_TRIES: usize = 20;
/// The time for which gRPC may leave out a node that has refused a connection.
const GRPC_BACKOFF: Duration = Duration::from_secs(5);

pub fn needless_failover(evidence: &Evidence) -> Option<String> {
    let pairs = evidence.notes.calls.array_windows().filter(|_| evidence.case.tests_failover());
    let mut pairs = pairs.filter(|[last, next]| {
        next.case() == Some(evidence.case) && last.is_answered() && last.ended <= Some(next.at)
    });
    // The same method again is a retry after a late answer.
    let [last, next] =
        pairs.find(|[last, next]| last.node != next.node && last.call.method != next.call.method)?;
    Some(tr!(
        "{path} began at node {node}, although node {last} had just answered. Begin every call at the node that has last answered this instance.",
        next.call.path,
        next.node + 1,
        last.node + 1
    ))
}

pub fn wrong_timeout(evidence: &Evidence) -> Option<String> {
    let silent = || {
        evidence.calls().filter(|entry| matches!(entry.fate, InjectedFault::Silence | InjectedFault::Hung))
    };
    let checks = || silent().filter(|entry| entry.is(Method::CheckDonors)).map(Entry::waited);
    let tries = || silent().filter(|entry| !entry.is(Method::CheckDonors)).map(Entry::waited);
    let tolerance = if checks().count() > 1 { TOLERANCE_PER_WAIT } else { TOLERANCE };
    // The first tries get the full limit, and the last one only the message's remaining time.
    let waits = [
        (checks().take(2).min(), checks().max(), DONOR_CHECK_TIME_LIMIT, tolerance),
        (tries().next(), tries().max(), ATTEMPT_TIME_LIMIT, TOLERANCE),
    ];
    for (shortest, longest, budget, tolerance) in waits {
        let too_long = shortest.filter(|waited| *waited > budget + tolerance);
        if let Some(waited) = too_long.or(longest.filter(|waited| *waited < budget / 2)) {
            return Some(tr!(
                "A silent node was given up after {waited} ms. Give up after {budget} ms, close the connection, and try the next node.",
                waited.as_millis(),
                budget.as_millis()
            ));
        }
    }
    // Calls with a longer pause between them belong to two messages, such as a dry run and its settlement.
    let goes_round = |(last, next): (&Entry, &Entry)| next.at < last.at + last.waited() + TOLERANCE_PER_WAIT;
    if evidence.case == Case::SilentNode
        && silent().zip(silent().skip(1)).nth(NODE_COUNT - 1).is_some_and(goes_round)
    {
        return Some(tr!(
            "The donor check was sent more than three times. Try each node once, and then take cash."
        ));
    }
    let waited =
        longest_message_duration(evidence).filter(|waited| *waited > MESSAGE_TIME_LIMIT + TOLERANCE)?;
    Some(tr!(
        "The patient waited {waited} ms. Give up after {budget} ms for all calls of a message together.",
        waited.as_millis(),
        MESSAGE_TIME_LIMIT.as_millis()
    ))
}

/// The longest time from the start of a hospital message to the end of one of its unanswered calls.
fn longest_message_duration(evidence: &Evidence) -> Option<Duration> {
    let calls: Vec<&Entry> = evidence.calls().collect();
    let lengths = calls
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.answer.is_none() && !entry.is(Method::CheckDonors));
    let lengths = lengths.filter_map(|(place, entry)| {
        let is_new_bill =
            entry.is(Method::Forecast) || evidence.revisions().next()?.call.is_same_revision(&entry.call);
        let mut earlier = calls[..=place].iter();
        let first = match is_new_bill {
            true => earlier.rfind(|earlier| earlier.is(Method::CheckDonors))?,
            false => earlier.find(|earlier| earlier.call.is_same_revision(&entry.call))?,
        };
        Some(entry.at - first.at + entry.waited())
    });
    lengths.max()
}

fn count_nodes<'a>(calls: impl Iterator<Item = &'a Entry>) -> usize {
    calls.map(|entry| entry.node).collect::<BTreeSet<_>>().len()
}

pub fn gave_up_early(evidence: &Evidence) -> Option<String> {
    // Leave out revisions to 0, which the timer sends for a bill without aid.
    let settlement = || evidence.calls().filter(|entry| !entry.is(Method::Submit) || entry.call.fen() > 0);
    let last = settlement().next_back().filter(|last| !last.is_answered())?;
    let nodes = count_nodes(settlement().filter(|entry| entry.is(last.call.method)));
    let fault = match last.answer.as_ref().and_then(|answer| answer.error.as_ref()) {
        Some(error) if last.fate == InjectedFault::Proxy => {
            tr!("{} without the ledger's error", error.status)
        }
        Some(error) => error.status.clone(),
        None if last.fate == InjectedFault::LostRequest => tr!("a broken or refused connection"),
        None => tr!("silence"),
    };
    (evidence.case.tests_failover() || evidence.case == Case::SilentNode && nodes < NODE_COUNT).then(|| {
        tr!(
            "{path} was given up after {fault}, when it had reached {count} of the 3 nodes. {advice}",
            last.call.path,
            fault,
            nodes,
            Case::NewNode.advice()
        )
    })
}

pub fn repeated_final_error(evidence: &Evidence) -> Option<String> {
    let calls: Vec<&Entry> = evidence.calls().collect();
    calls.array_windows().find_map(|[last, next]| {
        let error = last.answer.as_ref()?.error.as_ref().filter(|error| error.is_final)?;
        let is_repeated = match last.call.method {
            Method::Submit => next.call.is_same_revision(&last.call),
            method => next.is(method) && next.node != last.node && next.at - last.at < DONOR_CHECK_TIME_LIMIT,
        };
        is_repeated.then(|| {
            tr!("{path} was repeated after {status}. The ledger's errors from 400 to 428 are final: raise an alert, and take cash.", last.call.path, error.status)
        })
    })
}

pub fn no_backoff(evidence: &Evidence) -> Option<String> {
    let tries = evidence.revisions().count();
    (evidence.case == Case::Election && tries > MAX_TRIES).then(|| {
        tr!(
            "A revision was sent {} times during a short election. Pause for 0.2 seconds between rounds.",
            tries
        )
    })
}

/// Checked in `silent-own-node`, the last case that leaves the platform at another node.
pub fn timer_skips_own_node(evidence: &Evidence) -> Option<String> {
    let since = evidence.calls().next_back().filter(|_| evidence.case == Case::SilentOwnNode)?.at;
    let refused = evidence.notes.of(Case::RefusingNode).next_back();
    let since =
        since.max(refused.filter(|last| last.call.is_grpc).map_or(since, |last| last.at + GRPC_BACKOFF));
    // Skip retries after a silent node.
    let [_, query] = evidence.notes.calls.array_windows().find(|[last, next]| {
        next.is(Method::Restore)
            && next.at > since
            && !(last.is(Method::Restore) && last.fate == InjectedFault::Silence)
    })?;
    (query.node != OWN_NODE_INDEX).then(|| {
        tr!("The timer's query began at node {}. Begin it at your own node, so that the instance returns there.", query.node + 1)
    })
}

/// The timer's last query that has met a silent node in `silent-timer`, and the query that has followed.
fn unanswered_timer_query<'a>(evidence: &Evidence<'a>) -> Option<(&'a Entry, Option<&'a Entry>)> {
    let since = evidence.calls().next()?.at;
    let queries = || evidence.notes.calls.iter().filter(|entry| entry.is(Method::Restore));
    let last = queries().rfind(|entry| entry.at > since && entry.fate == InjectedFault::Silence)?;
    Some((last, queries().find(|next| next.at > last.at)))
}

pub fn timer_gave_up(evidence: &Evidence) -> Option<String> {
    let (silent, next) = unanswered_timer_query(evidence).filter(|_| evidence.case == Case::SilentTimer)?;
    let goes_on = next
        .is_some_and(|next| next.node != silent.node && next.at < silent.at + ATTEMPT_TIME_LIMIT + TOLERANCE);
    (!goes_on).then(|| {
        tr!("The timer's query was given up before it had reached the third node. {}", evidence.case.advice())
    })
}

pub fn missing_timer(evidence: &Evidence) -> Option<String> {
    (evidence.case == Case::SilentTimer && unanswered_timer_query(evidence).is_none())
        .then(|| tr!("The timer has not run right after the bill."))
}
