//! Mistakes in the aid of a platform's bills.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::cases::Case;
use spreadsheet::yuan;

pub fn refusal_taken_as_done(evidence: &Evidence) -> Option<String> {
    let mut refused = evidence
        .revisions()
        .filter(|sent| evidence.is_planned_refusal(sent) && sent.call.fen() != evidence.told(sent.bill()));
    let sent = refused.find(|sent| {
        evidence.bills.iter().any(|bill| bill.number == sent.bill() && bill.aid == sent.call.fen())
    })?;
    let advice = if evidence.case == Case::Refusal { evidence.case } else { Case::RefusedCancel }.advice();
    Some(tr!(
        "Revision {number} of {bill} was refused, but the export has its aid. Status 200 alone is not done. {advice}",
        sent.call.revision.revision,
        sent.bill(),
        advice
    ))
}

pub fn unconfirmed_aid(evidence: &Evidence) -> Option<String> {
    let is_promised = |number: &str, aid| match evidence.case {
        Case::LostReversal => aid <= evidence.told(number),
        _ => aid == 0 || evidence.revisions().any(|sent| sent.bill() == number && sent.told() >= Some(aid)),
    };
    let bill = evidence.bills.iter().find(|bill| !is_promised(&bill.number, bill.aid))?;
    let is_dry_run =
        evidence.calls().any(|entry| entry.is(Method::Forecast) && entry.told() == Some(bill.aid));
    let advice = match evidence.case {
        Case::LostReversal => evidence.case.advice(),
        _ if is_dry_run => tr!(
            "The forecast promises nothing. Take the aid of bill_revised in the answer to the revision, or else cash."
        ),
        _ => Case::Pay.advice(),
    };
    Some(tr!(
        "{bill} has {aid} of aid that no answer has given it. {advice}",
        bill.number,
        yuan::text(bill.aid),
        advice
    ))
}

pub fn wrong_amount(evidence: &Evidence) -> Option<String> {
    let plan = evidence.case.plan();
    let is_planned = |fen: i128| {
        fen == 0
            || fen == plan.quota
            || plan.revisions.contains(&fen)
            || plan.outcome.iter().any(|(aid, _)| *aid == fen)
    };
    // Only a settlement asks for more than the quota.
    let is_too_much = |fen: i128, is_exact: bool| is_exact && fen > plan.quota;
    let mut revisions = evidence.notes.revisions(evidence.case);
    let sent = revisions.find(|sent| {
        !is_planned(sent.call.fen()) || is_too_much(sent.call.fen(), sent.call.revision.exact)
    })?;
    let advice = match evidence.case {
        Case::Refund | Case::Recovery => evidence.case.advice(),
        Case::RefundReversal if sent.call.fen() > plan.quota => evidence.case.advice(),
        Case::RefundReversal => Case::Refund.advice(),
        _ => tr!("A change and the timer send the aid that is to stand, not the share or a difference."),
    };
    Some(tr!(
        "Revision {number} of {bill} asks for {amount}. {advice}",
        sent.call.revision.revision,
        sent.bill(),
        sent.call.revision.amount,
        advice
    ))
}

pub fn unexpected_outcome(evidence: &Evidence) -> Option<String> {
    let standing = evidence.bills.iter().map(|bill| (bill.aid, bill.share));
    let mut found: Vec<(i128, i128)> = standing.filter(|amounts| *amounts != (0, 0)).collect();
    found.sort_unstable();
    let expected = evidence.case.plan().outcome;
    if found.len() > expected.len().max(1) {
        return Some(tr!("This patient has too many bills. Play each case once, in a new check."));
    }
    (found != expected).then(|| {
        tr!(
            "The export has {found}, and should have {expected}. {advice}",
            describe(&found),
            describe(expected),
            evidence.case.advice()
        )
    })
}

/// Compares the platform with the ledger.
pub fn difference(evidence: &Evidence) -> Option<String> {
    evidence.bills.iter().filter(|_| !evidence.case.needs_reconciliation()).find_map(|bill| {
        let paid = evidence.paid(&bill.number);
        let is_open = evidence.last_revision(&bill.number).is_some_and(|last| last.told().is_none());
        if bill.is_unsent && (is_open || bill.aid != paid) {
            return Some(tr!("{} is still unsent. Wait for your timer and export again.", bill.number));
        }
        (bill.aid != paid).then(|| {
            tr!(
                "{bill} has {aid} of aid, but its revisions have left {paid} in the ledger. {advice}",
                bill.number,
                yuan::text(bill.aid),
                yuan::text(paid),
                evidence.case.advice()
            )
        })
    })
}

pub fn missing_bill(evidence: &Evidence) -> Option<String> {
    let is_exported = |number: &str| evidence.bills.iter().any(|bill| bill.number == number);
    let (number, paid) = evidence.ledger.iter().find(|(number, paid)| **paid > 0 && !is_exported(number))?;
    Some(tr!(
        "Relatives pay {paid} for {bill}, which the export lacks. Export all bills, and commit a row before you send.",
        yuan::text(*paid),
        number
    ))
}

fn describe(bills: &[(i128, i128)]) -> String {
    let describe = |(aid, share): &(i128, i128)| {
        tr!("a share of {share} with {aid} of aid", yuan::text(*share), yuan::text(*aid))
    };
    match bills {
        [] => tr!("no standing bill"),
        _ => bills.iter().map(describe).collect::<Vec<_>>().join(&tr!(", ")),
    }
}
