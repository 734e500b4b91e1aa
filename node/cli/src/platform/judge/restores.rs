//! Mistakes after a restore. The check sees only whether a platform resends a lost bill, so it infers the
//! cause from which restore cases pass and which fail.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::cases::Case;
use crate::platform::notes::Entry;

/// Whether the first bill of a case was sent again in time after its restore. None if that was not played.
fn is_sent_again(evidence: &Evidence, case: Case) -> Option<bool> {
    let notes = evidence.notes;
    let restored = notes.restore_time_of(case)?;
    let first = notes.revisions(case).next()?;
    let deadline = match case {
        Case::IdleRestore => notes.restores.iter().map(|(_, at)| *at).find(|at| *at > restored),
        _ => {
            let forecast = notes.of(case).rfind(|entry| entry.is(Method::Forecast) && entry.at > restored)?;
            Some(forecast.at)
        }
    };
    let is_in_time = |sent: &Entry| sent.at > restored && deadline.is_none_or(|deadline| sent.at < deadline);
    Some(evidence.about(case).revisions().any(|sent| sent.bill() == first.bill() && is_in_time(sent)))
}

pub fn missed_restore(evidence: &Evidence) -> Option<String> {
    let case = evidence.case;
    let passes = |case| is_sent_again(evidence, case) == Some(true);
    let misses = |case| is_sent_again(evidence, case) == Some(false);
    if case == Case::KeptBill || !misses(case) {
        return None;
    }
    let first = evidence.revisions().next()?;
    let restored = evidence.notes.restore_time_of(case)?;
    let is_sent_later = evidence.revisions().any(|sent| sent.bill() == first.bill() && sent.at > restored);
    let holds_quota = super::rows::quota_returned_late(&evidence.about(Case::LostAnswer)).is_some();
    let cause = match case {
        _ if misses(Case::Restore) && passes(Case::LongRestore) => tr!(
            "It is sent if lost_after lies nine hours back, so your comparison with changed is hours off. It is in UTC: compare both as times, not as text, in one time zone, and subtract five minutes."
        ),
        _ if misses(Case::LongRestore) && passes(Case::Restore) && case != Case::IdleRestore => {
            tr!(
                "Mark the rows by lost_after, however long ago that is, and not by restored_at or by your clock."
            )
        }
        Case::IdleRestore if !misses(Case::Restore) => {
            tr!(
                "The timer must begin with the query restore, and mark the rows by its header. Let it run before you play the next case."
            )
        }
        Case::IdleRestore => case.advice(),
        _ if holds_quota => tr!("Send a patient's unsent rows before new aid."),
        Case::SlowClock if passes(Case::Restore) => {
            tr!(
                "It had changed four minutes before lost_after. Mark the rows from five minutes before that, because clocks differ."
            )
        }
        Case::StaleRestore if passes(Case::Restore) => {
            tr!(
                "Only the forecast's header showed the restore. Read that too, mark the rows, and go back to step 2."
            )
        }
        _ if passes(Case::IdleRestore) && is_sent_later => {
            tr!("Only the timer notices a restore. A dry run must read the headers too, and mark the rows.")
        }
        _ if passes(Case::IdleRestore) => {
            tr!("Only the first restore was noticed. Each restored_at that you have not stored is a new one.")
        }
        _ => case.advice(),
    };
    Some(tr!("The restore has lost {bill}, which was not sent again in time. {cause}", first.bill(), cause))
}

pub fn surviving_bill_resent(evidence: &Evidence) -> Option<String> {
    let first = evidence.revisions().next().filter(|_| evidence.case == Case::KeptBill)?;
    is_sent_again(evidence, Case::KeptBill)?.then(|| {
        tr!(
            "{} had changed an hour before lost_after, and was sent again. Hours of bills would delay the lost ones. Read lost_after in UTC, and mark only the rows from five minutes before it.",
            first.bill()
        )
    })
}

/// Checks the lost bills of patients with no later bill.
pub fn lost_bill_not_resent(evidence: &Evidence) -> Option<String> {
    let case = Some(evidence.case).filter(|case| matches!(case, Case::LostBill | Case::LostRefund))?;
    let lost = evidence.notes.lost_revision(case)?;
    let restored = evidence.notes.restore_time_of(Case::StaleRestore)?;
    let is_marked = |case| evidence.about(case).revisions().any(|sent| sent.at > restored);
    let advice = if is_marked(Case::LostBill) { case } else { Case::LostBill }.advice();
    (!is_marked(case) && !evidence.is_unsent(lost.bill())).then(|| {
        tr!("The restore has lost {bill}, which was not sent again in time. {cause}", lost.bill(), advice)
    })
}

pub fn missing(evidence: &Evidence) -> Option<String> {
    match evidence.case {
        Case::LostBill | Case::LostRefund if evidence.notes.lost_revision(evidence.case).is_none() => {
            Some(tr!("The case stale-restore must follow this one."))
        }
        case if case.restores() && evidence.notes.restore_time_of(case).is_none() => Some(tr!(
            "Nothing was restored. The first bill must get aid, before closed-month. Begin a new check."
        )),
        _ => None,
    }
}
