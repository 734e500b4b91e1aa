//! Mistakes in the order and content of a platform's calls.

use super::Evidence;
use crate::platform::call::Method;
use crate::platform::cases::Case;
use crate::platform::keys::KeyInterpretation;
use crate::platform::notes::{Entry, InjectedFault};
use crate::platform::steps::Step;
use client::v1::{Reason, caller::Who};
use spreadsheet::yuan;

const DRY_RUN_BILL_NUMBER: &str = "dry-run";
const INPATIENT_MED_TYPE: &str = "21";

/// The calls for the case's patient, and the relevant calls that name no known patient.
fn all_calls<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = &'a Entry> + use<'a> {
    let case = evidence.case;
    let is_unheard = evidence.calls().next().is_none() && !evidence.bills.is_empty();
    let is_reconciling = !evidence.bills.is_empty() && case.needs_reconciliation();
    let is_timer = !evidence.bills.is_empty() && case == Case::IdleRestore;
    evidence.notes.calls.iter().filter(move |entry| match (entry.case(), entry.call.method) {
        (Some(own), _) => own == case,
        (None, Method::Restore) => is_timer,
        (None, Method::Day | Method::Bill) => is_reconciling,
        (None, _) => is_unheard,
    })
}

/// The case's dry runs and submitted revisions.
fn transactions<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = &'a Entry> + use<'a> {
    evidence.calls().filter(|entry| entry.is(Method::Forecast) || entry.is(Method::Submit))
}

/// True if a revision differs from the first revision of its bill.
fn is_change(evidence: &Evidence, sent: &Entry) -> bool {
    let first = evidence.notes.revisions(evidence.case).find(|first| first.bill() == sent.bill());
    first.is_some_and(|first| first.call.revision != sent.call.revision)
}

pub fn final_error(evidence: &Evidence) -> Option<String> {
    all_calls(evidence).filter(|entry| !matches!(entry.fate, InjectedFault::Error(_))).find_map(|entry| {
        let answer = entry.answer.as_ref()?;
        let error = answer.error.as_ref().filter(|error| error.is_final)?;
        let advice = match answer.reason {
            Reason::WrongPersonKey => wrong_fingerprint(evidence, entry)?,
            Reason::RequestReused => tr!("Each revision needs a new request id."),
            Reason::RequestTooEarly | Reason::RequestExpired => {
                tr!("A request id is a UUIDv7 with the present time, in milliseconds since 1970 in UTC.")
            }
            _ => error.message.clone(),
        };
        Some(tr!(
            "{path} was answered with {status} {reason}. {advice}",
            entry.call.path,
            error.status,
            answer.reason.as_str_name(),
            advice
        ))
    })
}

/// Explains a refused fingerprint. None if the case asked for the other key.
fn wrong_fingerprint(evidence: &Evidence, entry: &Entry) -> Option<String> {
    let stated = entry.call.fingerprint.as_deref().unwrap_or_default();
    let Some(source) = evidence.keys.derivation_of(stated) else {
        return Some(tr!(
            "The fingerprint {} is that of none of the check's keys. Use the check's key, and compute the fingerprint from the key in use.",
            stated
        ));
    };
    let is_expected = evidence.case == Case::OtherKey || !entry.is(Method::CheckDonors);
    describe_key_mistake(source.reading)
        .or_else(|| (!is_expected).then(|| tr!("Only the case other-key is played with other.key.")))
}

fn describe_key_mistake(reading: KeyInterpretation) -> Option<String> {
    match reading {
        KeyInterpretation::Right => None,
        KeyInterpretation::FromHex => {
            Some(tr!("The key was decoded from hex. The key is the text of its file."))
        }
        KeyInterpretation::WithLineEnd => {
            Some(tr!("The key was read with the end of its line. Remove the white space around it."))
        }
        KeyInterpretation::ShortType => {
            Some(tr!("The id was computed with the type 1. Write the type with two digits."))
        }
    }
}

pub fn wrong_id(evidence: &Evidence) -> Option<String> {
    evidence.calls().find_map(|entry| {
        let (_, source) = entry.patient?;
        let stated = entry.call.fingerprint.as_deref().and_then(|stated| evidence.keys.derivation_of(stated));
        if stated.is_some_and(|stated| stated.is_other_key != source.is_other_key) {
            return Some(tr!(
                "The id and the fingerprint come from different keys. Compute the fingerprint from the key in use, and never fix it or take it from the ledger."
            ));
        }
        let is_unplayed = evidence.case == Case::OtherKey && !source.is_other_key;
        describe_key_mistake(source.reading).or_else(|| is_unplayed.then(|| tr!("This case must be played with other.key.")))
    })
}

pub fn no_fingerprint(evidence: &Evidence) -> Option<String> {
    let entry = all_calls(evidence).find(|entry| entry.call.fingerprint.is_none())?;
    Some(tr!(
        "{path} was called without {header}, so a wrong key would go unnoticed. State it in every call.",
        entry.call.path,
        proto::KEY_FINGERPRINT
    ))
}

pub fn wrong_caller(evidence: &Evidence) -> Option<String> {
    let place = evidence.place;
    let is_premium = evidence.case.is_premium();
    let caller =
        if is_premium { Who::Agency(place.area.into()) } else { Who::Institution(place.institution.clone()) };
    let is_right = |entry: &Entry| {
        let who = entry.call.transaction.caller.as_ref().and_then(|caller| caller.who.as_ref());
        who == Some(&caller) && (entry.call.revision.premium != 0) == is_premium
    };
    let wrong = transactions(evidence).find(|entry| !is_right(entry))?;
    Some(match is_premium {
        true => tr!(
            "{bill} was not sent as a premium. Send it as the agency {area}, with its kind and its year.",
            wrong.bill(),
            place.area
        ),
        false => tr!(
            "{bill} was not sent as a bill of the institution {institution}.",
            wrong.bill(),
            place.institution
        ),
    })
}

pub fn wrong_expense_kind(evidence: &Evidence) -> Option<String> {
    let first = &transactions(evidence).next()?.call.revision;
    transactions(evidence).find_map(|entry| {
        let sent = &entry.call.revision;
        if sent.med_type.is_empty() && !evidence.case.is_premium() {
            return Some(tr!("{} was sent without med_type, so a stay in hospital would count as an outpatient's visit.", sent.bill));
        }
        let is_same = (&sent.med_type, sent.premium, sent.year) == (&first.med_type, first.premium, first.year);
        (!is_same || evidence.case == Case::Inpatient && sent.med_type != INPATIENT_MED_TYPE).then(|| {
            tr!("{} was sent with another med_type, or another premium or year, than the bill has. Keep them in its row.", sent.bill)
        })
    })
}

pub fn wrong_share(evidence: &Evidence) -> Option<String> {
    let share = evidence.case.share();
    let mut new =
        transactions(evidence).filter(|entry| entry.is(Method::Forecast) || !is_change(evidence, entry));
    let wrong = new.find(|entry| entry.call.fen() != share && entry.call.fen() > 0)?;
    Some(tr!(
        "{bill} asks for {amount}. A forecast and a settlement ask for the share of {share}, in yuan and to the fen.",
        wrong.bill(),
        wrong.call.revision.amount,
        yuan::text(share)
    ))
}

pub fn wrong_bill_number(evidence: &Evidence) -> Option<String> {
    if evidence.revisions().any(|sent| sent.bill() == DRY_RUN_BILL_NUMBER) {
        return Some(tr!("The bill dry-run was sent as a transaction. A dry run is only a forecast."));
    }
    let unsent =
        evidence.bills.iter().find(|bill| bill.aid > 0 && evidence.last_revision(&bill.number).is_none())?;
    let sent =
        evidence.revisions().find(|sent| evidence.bills.iter().all(|bill| bill.number != sent.bill()))?;
    Some(tr!(
        "The bill {number} was sent as {bill}. Its number is its setl_id, or the hash if the ledger does not take that.",
        unsent.number,
        sent.bill()
    ))
}

pub fn skipped_step(evidence: &Evidence) -> Option<String> {
    if !evidence.calls().next()?.is(Method::CheckDonors) {
        return Some(tr!(
            "The message did not begin with the donor check, so patients without donors would wait for the leader."
        ));
    }
    let first = transactions(evidence).next()?;
    (first.is(Method::Submit) && first.call.fen() > 0).then(|| {
        tr!("{} was sent without a forecast. A settlement makes its own dry run first.", first.bill())
    })
}

pub fn wrong_exact_flag(evidence: &Evidence) -> Option<String> {
    let mut revisions = evidence.notes.revisions(evidence.case).filter(|_| !evidence.case.is_premium());
    if let Some(exact) = transactions(evidence).find(|entry| {
        let is_new = entry.is(Method::Forecast) || !is_change(evidence, entry);
        is_new && entry.call.revision.exact && entry.call.fen() > 0 && !evidence.case.is_premium()
    }) {
        return Some(tr!("{bill} was sent with exact. {advice}", exact.bill(), Case::SmallQuota.advice()));
    }
    // A settlement that meets a higher revision, or has no answer, may be sent again under a new number.
    let was_told = |sent: &Entry| {
        evidence
            .revisions()
            .any(|earlier| earlier.bill() == sent.bill() && earlier.at < sent.at && earlier.told() > Some(0))
    };
    let inexact = revisions.find(|sent| {
        sent.call.fen() > 0 && !sent.call.revision.exact && is_change(evidence, sent) && was_told(sent)
    })?;
    Some(tr!(
        "Revision {number} of {bill} is not exact, so relatives could pay less than the till was told. Only a settlement is not exact.",
        inexact.call.revision.revision,
        inexact.bill()
    ))
}

pub fn needless_call(evidence: &Evidence) -> Option<String> {
    let was_sent = evidence.revisions().next().is_some();
    let has_gone_on = transactions(evidence).next().is_some();
    match evidence.case {
        Case::NoDonors if has_gone_on => Some(tr!(
            "A patient without donors had to wait for a forecast. Believe an old has_no_donors if no node has a newer answer."
        )),
        Case::SilentNode | Case::OtherKey if has_gone_on => {
            Some(tr!("The message went on although the donor check had no answer. Take cash at once."))
        }
        Case::NoAid if was_sent => Some(evidence.case.advice()),
        Case::CutLine if was_sent && transactions(evidence).any(|entry| entry.call.is_local) => Some(tr!(
            "A bill was sent to a node that is cut off. Read the donor check's age_ms as a number. If it is above 2000, make a linearizable forecast."
        )),
        Case::CutLine if was_sent => {
            Some(tr!("A bill was sent although its forecast had no answer. Take cash."))
        }
        _ => None,
    }
}

pub fn trusted_local_dry_run(evidence: &Evidence) -> Option<String> {
    (evidence.calls().next_back()?.fate == InjectedFault::Behind).then(|| {
        tr!("A node that was behind has denied the aid. If a local forecast gives no aid, repeat it as a linearizable one.")
    })
}

pub fn trusted_stale_check(evidence: &Evidence) -> Option<String> {
    (evidence.calls().next_back()?.fate == InjectedFault::CutOff)
        .then(|| tr!("A node that was cut off has denied the donors. {}", Case::CutOffNode.advice()))
}

pub fn cached_denial(evidence: &Evidence) -> Option<String> {
    (evidence.calls().next_back()?.fate == InjectedFault::Unbound && evidence.bills.len() > 1)
        .then(|| tr!("The second bill was settled without a donor check. {}", Case::NewDonor.advice()))
}

/// Only a reversal may raise a partly paid bill to its whole share.
pub fn share_sent_again(evidence: &Evidence) -> Option<String> {
    let share = (!evidence.case.plan().steps.contains(&Step::Reverse)).then(|| evidence.case.share())?;
    let paid = evidence.revisions().find(|sent| sent.told().is_some_and(|aid| (1..share).contains(&aid)))?;
    let mut later = evidence.notes.revisions(evidence.case).filter(|sent| sent.bill() == paid.bill());
    let again = later
        .find(|sent| sent.call.revision.revision > paid.call.revision.revision && sent.call.fen() == share)?;
    Some(tr!(
        "Revision {number} of {bill} asks for the whole share. The timer and the night send the committed aid, and never the share.",
        again.call.revision.revision,
        again.bill()
    ))
}

/// Donor checks for unknown ids distinguish a wrong id from an omitted call.
pub fn patient_not_queried(evidence: &Evidence) -> Option<String> {
    if evidence.calls().next().is_some() {
        return None;
    }
    let checks = || evidence.notes.calls.iter().filter(|entry| entry.is(Method::CheckDonors));
    let has_found = |is_found: bool| checks().any(|entry| entry.case().is_some() == is_found);
    Some(match (has_found(true), has_found(false)) {
        (true, false) => tr!(
            "The ledger was not asked about this patient, but about others. Ask it for every bill, also right after a failure, and export only this check's bills."
        ),
        (true, true) if evidence.case.certno().ends_with('X') => {
            tr!(
                "The id of this patient is wrong, and her number ends in X. Write that in upper case before you compute the id."
            )
        }
        _ => tr!(
            "The ledger was not asked about this patient. Compute the id with the check's key, and export only this check's bills."
        ),
    })
}
