//! Mistakes in a platform's table of bills, inferred from its revisions.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::cases::Case;
use crate::platform::notes::Entry;

/// The number of timer runs after which an unsent row must have been sent.
const TIMER_RUNS: usize = 2;

/// A correct platform repeats an answered revision only once per restore, and for a message that leaves the
/// aid unchanged.
pub fn endless_revisions(evidence: &Evidence) -> Option<String> {
    let first = evidence.revisions().next()?;
    let of_bill: Vec<&Entry> = evidence.revisions().filter(|sent| sent.bill() == first.bill()).collect();
    let repeats = of_bill.array_windows().filter(|[last, next]| last.told() == Some(next.call.fen())).count();
    let restores = evidence.notes.restores.iter().filter(|(_, at)| *at > first.at).count();
    (repeats > restores + 2).then(|| {
        tr!(
            "{bill} was sent {count} times with the aid that the ledger had. Store each restored_at, so that it marks the rows once, and let the timer clear unsent.",
            first.bill(),
            repeats
        )
    })
}

pub fn reused_revision_number(evidence: &Evidence) -> Option<String> {
    evidence.revisions().find_map(|sent| {
        let first = evidence.revisions().find(|first| first.call.is_same_revision(&sent.call))?;
        let number = sent.call.revision.revision;
        if first.call.transaction.request_id == sent.call.transaction.request_id {
            return None;
        }
        Some(match evidence.case {
            Case::Rollback | Case::RollbackCancel => return None,
            _ if first.call.fen() != sent.call.fen() => {
                tr!("Revision {number} of {bill} was sent with two amounts. Commit a higher number before you send.", number, sent.bill())
            }
            _ if first.is_answered() => {
                tr!("Revision {number} of {bill} was sent again after its answer. Commit a higher number before you send.", number, sent.bill())
            }
            _ => tr!(
                "Revision {number} of {bill} was sent under two request ids. The next node gets the same request, and a later try a higher number.",
                number,
                sent.bill()
            ),
        })
    })
}

pub fn ignored_higher_revision(evidence: &Evidence) -> Option<String> {
    let mut revisions = evidence.revisions().peekable();
    while let Some(sent) = revisions.next() {
        let Some((higher, _)) = sent.answer.as_ref().and_then(|answer| answer.revised) else { continue };
        if sent.told().is_none() && revisions.peek().is_none_or(|next| next.call.revision.revision <= higher)
        {
            return Some(tr!(
                "Revision {number} of {bill} was answered with revision {higher}. {advice}",
                sent.call.revision.revision,
                sent.bill(),
                higher,
                Case::HigherRevision.advice()
            ));
        }
    }
    None
}

pub fn early_timer(evidence: &Evidence) -> Option<String> {
    let sent = quota_returning_revision(evidence).filter(|_| evidence.case == Case::SlowCommit)?;
    Some(tr!(
        "The aid of {bill} was taken back while its transaction was open. {advice}",
        sent.bill(),
        evidence.case.advice()
    ))
}

/// Only the timer touches the `small-quota` bill after its settlement. A platform that resends it would also
/// fail `kept-bill`.
pub fn needless_revision(evidence: &Evidence) -> Option<String> {
    let paid = evidence
        .revisions()
        .find(|sent| sent.told().is_some())
        .filter(|_| evidence.case == Case::SmallQuota)?;
    let is_restored = evidence.notes.restores.iter().any(|(_, at)| *at > paid.at);
    let again = evidence
        .revisions()
        .find(|sent| sent.at > paid.at && Some(sent.call.fen()) == paid.told() && !is_restored)?;
    Some(tr!(
        "{} was sent again, although the ledger had answered with its aid. Keep that as ledger_aid, and send a row only if its committed aid differs.",
        again.bill()
    ))
}

/// An unsent bill that the timer has skipped, and whether the ledger already has its aid.
fn skipped_by_timer<'a>(evidence: &Evidence<'a>) -> Option<(&'a str, bool)> {
    evidence.bills.iter().filter(|bill| bill.is_unsent).find_map(|bill| {
        // Reconciliation and restores mark the row unsent again.
        let last = evidence.notes.revisions(evidence.case).rfind(|sent| sent.bill() == bill.number)?;
        let since = evidence.notes.restores.last().map_or(last.at, |(_, at)| last.at.max(*at));
        let is_in_ledger = last.told() == Some(bill.aid) && evidence.paid(&bill.number) == bill.aid;
        (evidence.notes.answered_since(Method::Restore, since).count() >= TIMER_RUNS)
            .then_some((last.bill(), is_in_ledger))
    })
}

pub fn idle_timer(evidence: &Evidence) -> Option<String> {
    let (bill, false) = skipped_by_timer(evidence)? else { return None };
    Some(tr!(
        "{} is unsent, and two runs of the timer have not sent it. Send every unsent row, and go on if one fails.",
        bill
    ))
}

pub fn uncleared_row(evidence: &Evidence) -> Option<String> {
    let (bill, true) = skipped_by_timer(evidence)? else { return None };
    Some(tr!("{} is still unsent, although the ledger has its aid. The timer must clear the mark.", bill))
}

pub fn abandoned_revision(evidence: &Evidence) -> Option<String> {
    let is_last = |sent: &&Entry| evidence.last_revision(sent.bill()).is_some_and(|last| last.at == sent.at);
    let is_consequence = |sent: &Entry| sent.is_refused() && !evidence.is_planned_refusal(sent);
    let mut failed =
        evidence.revisions().filter(is_last).filter(|sent| sent.told().is_none() && !is_consequence(sent));
    let sent = failed.find(|sent| !evidence.is_unsent(sent.bill()))?;
    Some(tr!(
        "Revision {number} of {bill} was refused or had no answer, and no other has followed. Commit the row before you send, and keep it unsent until a revision is done.",
        sent.call.revision.revision,
        sent.bill()
    ))
}

/// The revision with which the first bill gives its quota back.
fn quota_returning_revision<'a>(evidence: &Evidence<'a>) -> Option<&'a Entry> {
    let first = evidence.revisions().next()?;
    evidence.revisions().find(|sent| sent.bill() == first.bill() && sent.told() == Some(0))
}

pub fn quota_returned_late(evidence: &Evidence) -> Option<String> {
    let first =
        evidence.revisions().next().filter(|_| matches!(evidence.case, Case::LostAnswer | Case::Rollback))?;
    let forecast = evidence.calls().rfind(|entry| entry.is(Method::Forecast) && entry.at > first.at)?;
    let is_late = quota_returning_revision(evidence)
        .map_or(evidence.case == Case::LostAnswer, |release| release.at > forecast.at);
    is_late.then(|| Case::LostAnswer.advice())
}

pub fn lost_in_rollback(evidence: &Evidence) -> Option<String> {
    let first = evidence.revisions().next()?;
    let is_lost = match evidence.case {
        Case::Rollback => quota_returning_revision(evidence).is_none(),
        Case::RollbackCancel => {
            let is_left = |(bill, aid): (&str, i128)| evidence.paid(bill) != aid && !evidence.is_unsent(bill);
            let second = evidence.revisions().find(|sent| sent.bill() != first.bill())?;
            [(first.bill(), evidence.case.share()), (second.bill(), 0)].into_iter().any(is_left)
        }
        _ => false,
    };
    is_lost.then(|| tr!("The ledger has kept a revision that was rolled back. {}", evidence.case.advice()))
}

pub fn wrong_order(evidence: &Evidence) -> Option<String> {
    let cancelled = quota_returning_revision(evidence).filter(|_| evidence.case == Case::RollbackCancel)?;
    let mut later =
        evidence.revisions().filter(|sent| sent.at > cancelled.at).skip_while(|sent| sent.call.fen() == 0);
    let raised = later.next()?;
    let lowered = later.find(|sent| sent.bill() != raised.bill())?;
    Some(tr!(
        "{raised} was sent before {lowered}. Send the lowest aid first, because that frees quota.",
        raised.bill(),
        lowered.bill()
    ))
}
