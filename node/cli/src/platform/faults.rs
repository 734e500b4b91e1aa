//! Decides which fault to inject into each call, according to the call's case.

use super::call::{Call, Method};
use super::cases::Case;
use super::notes::{Entry, Fate, NODES, Notes, OWN_NODE};
use client::v1::Reason;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// How long a node stays down after a call. It is longer than a platform may retry for one hospital message.
pub const OUTAGE: Duration = Duration::from_secs(4);
/// The time for which the nodes have no leader.
const ELECTION: Duration = Duration::from_millis(500);
/// The number of cancelling revisions that `lost-cancellation` drops: the original one, and the timer's first
/// retry.
const LOST_CANCELLATIONS: usize = 2;

/// Chooses the fault, if any, for the latest call.
pub fn fate(notes: &Notes) -> Fate {
    let entry = notes.calls.last().expect("a call has arrived");
    let Entry { call, node, .. } = entry;
    if let Some(case) = outage(notes, entry.at)
        && (entry.case() == Some(case) || entry.is(Method::Restore))
        && is_down(notes, case, *node)
    {
        return match case {
            Case::NewNode => Fate::Error(Reason::NotFormed),
            Case::RefusingNode => Fate::LostRequest,
            _ => Fate::Silence,
        };
    }
    let last_case = notes.calls.iter().rev().find_map(Entry::case);
    if entry.is(Method::Restore) && last_case == Some(Case::SilentTimer) && *node < NODES - 1 {
        return Fate::Silence;
    }
    let Some(case) = entry.case() else { return Fate::Answered };
    let is_first = notes.of(case).filter(|earlier| earlier.is(call.method)).count() == 1;
    match (case, call.method) {
        (_, Method::Other) => Fate::Answered,
        (Case::SilentNode, _) => Fate::Silence,
        (Case::SmallQuota, _) if call.is_local => Fate::Behind,
        (Case::CutLine, _) if call.is_local => Fate::Answered,
        (Case::CutLine | Case::NoDonors, Method::CheckDonors) => Fate::Stale,
        (Case::CutLine | Case::NoDonors, _) => Fate::Silence,
        (Case::NewDonor, Method::CheckDonors) if is_first => Fate::Unbound,
        (Case::CutOffNode, Method::CheckDonors)
            if notes.of(case).next().is_some_and(|first| first.node == *node) =>
        {
            Fate::CutOff
        }
        (Case::StaleRestore, Method::CheckDonors) if notes.restored_by(case).is_some() => Fate::BeforeRestore,
        (Case::LateRequest, Method::Forecast) if is_first => Fate::Slow,
        (Case::Election, Method::Forecast) if is_first => Fate::Error(Reason::Overloaded),
        (Case::Election, Method::Submit) if is_first && !call.is_grpc => Fate::Proxy,
        (_, Method::Submit) => fate_of_revision(notes, case, entry),
        _ => Fate::Answered,
    }
}

/// The case that currently keeps the platform's own node down. The outage ends when the bill is paid, another
/// case begins, or `OUTAGE` has passed.
pub fn outage(notes: &Notes, now: Instant) -> Option<Case> {
    let last = notes.calls.iter().rfind(|entry| entry.case().is_some())?;
    let case = last
        .case()
        .filter(|case| matches!(case, Case::NewNode | Case::RefusingNode | Case::SilentOwnNode))?;
    (now < last.at + OUTAGE && notes.revisions(case).all(|sent| sent.told().is_none())).then_some(case)
}

/// Besides a platform's own node, the node that it asked first is down, so that it cannot miss the fault.
fn is_down(notes: &Notes, case: Case, node: usize) -> bool {
    let first = notes.of(case).next().map(|entry| entry.node);
    let is_last = node == NODES - 1;
    node == OWN_NODE || Some(node) == first || case == Case::NewNode && first == Some(OWN_NODE) && !is_last
}

fn fate_of_revision(notes: &Notes, case: Case, entry: &Entry) -> Fate {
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
        (Case::LostAnswer, true) if entry.bill() == first.bill() => Fate::LostAnswer,
        // Drop the reversal too, so the quota stays used until the next dry run.
        (Case::LostAnswer, false) if !has_new_message => Fate::LostRequest,
        (Case::LostReversal, true) if is_cancelled => Fate::LostAnswer,
        (Case::LateRequest, true) => Fate::Silence,
        (Case::LostCancellation, false) if is_cancelled && numbers.len() <= LOST_CANCELLATIONS => {
            Fate::LostRequest
        }
        (Case::RefusedCancel, false) if is_cancelled => Fate::Refused(Reason::RefundTooLate),
        (Case::RefusedReversal, true) if is_cancelled => Fate::Refused(Reason::NotCovered),
        (Case::FinalError, true) => Fate::Error(Reason::InvalidArgument),
        (Case::Election, true) if entry.at < first.at + ELECTION || entry.node != OWN_NODE => {
            Fate::Error(Reason::NoLeader)
        }
        (Case::HungNode, true) if entry.node == first.node => Fate::Hung,
        (Case::NightMissing | Case::NightOldRow, true) if is_settlement => Fate::Forgotten,
        _ => Fate::Answered,
    }
}
