//! Mistakes in a platform's nightly reconciliation.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::notes::Entry;
use spreadsheet::yuan;

/// For a case that tests the reconciliation: its first revision, and the `Day` queries answered after it.
fn reconciliation_calls<'a>(evidence: &Evidence<'a>) -> Option<(&'a Entry, Vec<&'a Entry>)> {
    let settled = evidence.revisions().next().filter(|_| evidence.case.needs_reconciliation())?;
    Some((settled, evidence.notes.answered_since(Method::Day, settled.at).collect()))
}

pub fn wrong_day(evidence: &Evidence) -> Option<String> {
    let (settled, queries) = reconciliation_calls(evidence)?;
    let last = queries.last()?;
    queries.iter().all(|query| query.call.day != settled.today).then(|| {
        tr!(
            "The night has compared {day}, but by Beijing time the bills are of {today}.",
            last.call.day,
            settled.today
        )
    })
}

pub fn unrepaired_bill(evidence: &Evidence) -> Option<String> {
    reconciliation_calls(evidence).filter(|(_, queries)| !queries.is_empty())?;
    let bill = evidence.bills.iter().find(|bill| bill.aid != evidence.paid(&bill.number))?;
    Some(tr!(
        "After the night, {bill} has {aid} of aid, but relatives pay {paid}. {advice}",
        bill.number,
        yuan::text(bill.aid),
        yuan::text(evidence.paid(&bill.number)),
        evidence.case.advice()
    ))
}

pub fn missing(evidence: &Evidence) -> Option<String> {
    let (settled, queries) = reconciliation_calls(evidence)?;
    let Some(night) = queries.first() else {
        return Some(tr!("The night's comparison has not run since this bill."));
    };
    let is_early = evidence.revisions().any(|sent| {
        !sent.call.is_same_revision(&settled.call) && sent.told().is_some() && sent.at < night.at
    });
    is_early.then(|| tr!("The bill was sent again before the night, which then had nothing to find."))
}
