//! Decides which fault to inject into each call, according to the call's case.

use super::call::{Call, Method};
use super::cases::Case;
use super::notes::{CallLog, Entry, InjectedFault, NODE_COUNT, OWN_NODE_INDEX};
use client::v1::Reason;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// How long a node stays down after a call. It is longer than a platform may retry for one hospital message.
pub const OUTAGE_DURATION: Duration = Duration::from_secs(4);
/// The time for which the nodes have no leader.
const ELECTION_DURATION: Duration = Duration::from_millis(500);
/// The number of cancelling revisions that `lost-cancellation` drops: the original one, and the timer's first
/// retry.
const LOST_CANCELLATIONS: usize = 2;

/// Chooses the fault, if any, for the latest call.
pub fn choose_fault(notes: &CallLog) -> InjectedFault {
    let entry = notes.calls.last().expect("a call has arrived");
    let Entry { call, node, .. } = entry;
    if let Some(case) = outage(notes, entry.at)
        && (entry.case() == Some(case) || entry.is(Method::Restore))
        && is_down(notes, case, *node)
    {
        return match case {
            Case::NewNode => InjectedFault::Error(Reason::NotFormed),
            Case::RefusingNode => InjectedFault::LostRequest,
            _ => InjectedFault::Silence,
        };
    }
    let last_case = notes.calls.iter().rev().find_map(Entry::case);
    if entry.is(Method::Restore) && last_case == Some(Case::SilentTimer) && *node < NODE_COUNT - 1 {
        return InjectedFault::Silence;
    }
    let Some(case) = entry.case() else { return InjectedFault::Answered };
    let is_first = notes.of(case).filter(|earlier| earlier.is(call.method)).count() == 1;
    match (case, call.method) {
        (_, Method::Other) => InjectedFault::Answered,
        (Case::SilentNode, _) => InjectedFault::Silence,
        (Case::SmallQuota, _) if call.is_local => InjectedFault::Behind,
        (Case::CutLine, _) if call.is_local => InjectedFault::Answered,
        (Case::CutLine | Case::NoDonors, Method::CheckDonors) => InjectedFault::Stale,
        (Case::CutLine | Case::NoDonors, _) => InjectedFault::Silence,
        (Case::NewDonor, Method::CheckDonors) if is_first => InjectedFault::Unbound,
        (Case::CutOffNode, Method::CheckDonors)
            if notes.of(case).next().is_some_and(|first| first.node == *node) =>
        {
            InjectedFault::CutOff
        }
        (Case::StaleRestore, Method::CheckDonors) if notes.restore_time_of(case).is_some() => {
            InjectedFault::BeforeRestore
        }
        (Case::LateRequest, Method::Forecast) if is_first => InjectedFault::Slow,
        (Case::Election, Method::Forecast) if is_first => InjectedFault::Error(Reason::Overloaded),
        (Case::Election, Method::Submit) if is_first && !call.is_grpc => InjectedFault::Proxy,
        (_, Method::Submit) => choose_revision_fault(notes, case, entry),
        _ => InjectedFault::Answered,
    }
}

/// The case that currently keeps the platform's own node down. The outage ends when the bill is paid, another
/// case begins, or `OUTAGE_DURATION` has passed.
pub fn outage(notes: &CallLog, now: Instant) -> Option<Case> {
    let last = notes.calls.iter().rfind(|entry| entry.case().is_some())?;
    let case = last
        .case()
        .filter(|case| matches!(case, Case::NewNode | Case::RefusingNode | Case::SilentOwnNode))?;
    (now < last.at + OUTAGE_DURATION && notes.revisions(case).all(|sent| sent.told().is_none()))
        .then_some(case)
}

/// Besides a platform's own node, the node that it asked first is down, so that it cannot miss the fault.
fn is_down(notes: &CallLog, case: Case, node: usize) -> bool {
    let first = notes.of(case).next().map(|entry| entry.node);
    let is_last = node == NODE_COUNT - 1;
    node == OWN_NODE_INDEX
        || Some(node) == first
        || case == Case::NewNode && first == Some(OWN_NODE_INDEX) && !is_last
}

fn choose_revision_fault(notes: &CallLog, case: Case, entry: &Entry) -> InjectedFault {
    let call = &entry.call;
    let first = notes.revisions(case).next().unwrap_or(entry);
    let is_settlement = call.is_same_revision(&first.call);
    // Ignore the timer's revisions to 0 of a bill that never got aid.
    let since_aid = notes.revisions(case).skip_while(|sent| sent.told().is_none_or(|aid| aid == 0));
    let cancellations: Vec<&Call> = since_aid.map(|sent| &sent.call).filter(|sent| sent.fen() == 0).collect();
    let is_cancelled = !cancellations.is_empty();
    let numbers: BTreeSet<u32> = cancellations.iter().map(|sent| sent.revision.revision).collect();
    let has_new_message = notes.of(case).any(|later| later.is(Method::CheckDonors) && later.at > first.at);
    match (case, call.fen() > 0) {
        (Case::LostAnswer, true) if entry.bill() == first.bill() => InjectedFault::LostAnswer,
        // Drop the reversal too, so the quota stays used until the next dry run.
        (Case::LostAnswer, false) if !has_new_message => InjectedFault::LostRequest,
        (Case::LostReversal, true) if is_cancelled => InjectedFault::LostAnswer,
        (Case::LateRequest, true) => InjectedFault::Silence,
        (Case::LostCancellation, false) if is_cancelled && numbers.len() <= LOST_CANCELLATIONS => {
            InjectedFault::LostRequest
        }
        (Case::RefusedCancel, false) if is_cancelled => InjectedFault::Refused(Reason::RefundTooLate),
        (Case::RefusedReversal, true) if is_cancelled => InjectedFault::Refused(Reason::NotCovered),
        (Case::FinalError, true) => InjectedFault::Error(Reason::InvalidArgument),
        (Case::Election, true) if entry.at < first.at + ELECTION_DURATION || entry.node != OWN_NODE_INDEX => {
            InjectedFault::Error(Reason::NoLeader)
        }
        (Case::HungNode, true) if entry.node == first.node => InjectedFault::Hung,
        (Case::NightMissing | Case::NightOldRow, true) if is_settlement => InjectedFault::Forgotten,
        _ => InjectedFault::Answered,
    }
}
