//! Decides whether a case was played, and whether it is right.

use super::cases::{Case, SHARE};
use super::export::Bill;
use super::notes::{Notes, Sent};
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The longest waits that docs/platform.md allows: for a node's word on donors, and for a whole message.
const CHECK_BUDGET: Duration = Duration::from_millis(500);
const MESSAGE_BUDGET: Duration = Duration::from_secs(3);
/// What a busy machine may add to them.
const TOLERANCE: Duration = Duration::from_millis(900);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Right,
    /// The mistake, and what to change.
    Wrong(String),
    /// What is missing.
    NotPlayed(String),
}

impl fmt::Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&match self {
            Verdict::Right => tr!("right"),
            Verdict::Wrong(mistake) => tr!("WRONG: {}", mistake),
            Verdict::NotPlayed(missing) => tr!("NOT PLAYED: {}", missing),
        })
    }
}

/// All that is known about a case.
pub struct Evidence<'a> {
    pub case: Case,
    pub notes: &'a Notes,
    pub bills: &'a [&'a Bill],
    /// The ledger's aid on each bill that was sent or exported, in fen.
    pub ledger: &'a BTreeMap<String, i128>,
}

impl Evidence<'_> {
    pub fn verdict(&self) -> Verdict {
        let Notes { checked, has_forecast, revisions, has_happened, .. } = self.notes;
        if self.bills.is_empty() && self.ledger.values().all(|aid| *aid == 0) {
            return Verdict::NotPlayed(tr!("The export has no bill of this patient."));
        }
        if checked.is_none() && !has_forecast && revisions.is_empty() {
            return Verdict::Wrong(tr!(
                "The ledger was not asked about this patient. Compute the id with the check's key, and export only this check's bills."
            ));
        }
        if self.case == Case::Restore && !has_happened {
            return Verdict::NotPlayed(tr!(
                "Nothing was restored. The first bill must get aid, before closed-month. Begin a new check."
            ));
        }
        if self.case == Case::LostBill && !has_happened {
            return Verdict::NotPlayed(tr!("This bill must get aid, and the case restore must follow it."));
        }
        let tests = [
            Self::missing_kind,
            Self::reused_number,
            Self::inexact_change,
            Self::trusted_local_forecast,
            Self::delay,
            Self::unpromised_aid,
            Self::missing_bill,
            Self::other_outcome,
            Self::difference,
        ];
        if let Some(mistake) = tests.iter().find_map(|test| test(self)) {
            return Verdict::Wrong(mistake);
        }
        let mut seen = revisions.iter().map(|sent| sent.step());
        if !self.case.revisions().iter().all(|step| seen.any(|sent| sent == *step)) {
            return Verdict::NotPlayed(tr!("The ledger has not seen a revision for each step."));
        }
        Verdict::Right
    }

    fn missing_kind(&self) -> Option<String> {
        let sent = self.notes.revisions.iter().find(|sent| !sent.has_kind)?;
        Some(tr!(
            "{} was sent without med_type, so a stay in hospital would count as an outpatient's visit.",
            sent.bill
        ))
    }

    fn reused_number(&self) -> Option<String> {
        let mut amounts = BTreeMap::new();
        let mut revisions = self.notes.revisions.iter();
        let reused = revisions
            .find(|sent| *amounts.entry((&sent.bill, sent.revision)).or_insert(sent.fen) != sent.fen)?;
        Some(tr!(
            "Revision {number} of {bill} was sent with two amounts. Commit a higher number before you send.",
            reused.revision,
            reused.bill
        ))
    }

    fn inexact_change(&self) -> Option<String> {
        let revisions = &self.notes.revisions;
        let is_change = |later: &Sent| {
            revisions
                .iter()
                .any(|sent| sent.bill == later.bill && sent.revision < later.revision && sent.told > Some(0))
        };
        let inexact = revisions.iter().find(|sent| sent.fen > 0 && !sent.is_exact && is_change(sent))?;
        Some(tr!(
            "Revision {number} of {bill} is not exact, so relatives could pay less than the till was told. Only a settlement is not exact.",
            inexact.revision,
            inexact.bill
        ))
    }

    fn trusted_local_forecast(&self) -> Option<String> {
        let was_sent = !self.notes.revisions.is_empty();
        if self.notes.was_behind && !was_sent {
            return Some(tr!(
                "A node that was behind has denied the aid. If a local forecast gives no aid, repeat it as a linearizable one."
            ));
        }
        (self.case == Case::CutLine && was_sent).then(|| {
            tr!("A bill was sent to a node that is cut off. If the donor check's age_ms is above 2000, make a linearizable forecast.")
        })
    }

    fn delay(&self) -> Option<String> {
        let is_ordinary = self.case.quota().is_none();
        if is_ordinary && (self.notes.has_forecast || !self.notes.revisions.is_empty()) {
            return Some(tr!(
                "A patient without donors waited for the leader. Believe has_no_donors at any age, and take cash if no node answers."
            ));
        }
        let budget = if is_ordinary { CHECK_BUDGET } else { MESSAGE_BUDGET };
        (self.notes.longest_wait > budget + TOLERANCE).then(|| {
            tr!(
                "The patient waited {waited} ms for an answer. Give up after {budget} ms, and close the connection.",
                self.notes.longest_wait.as_millis(),
                budget.as_millis()
            )
        })
    }

    fn unpromised_aid(&self) -> Option<String> {
        let bill = self.bills.iter().find(|bill| bill.aid > self.notes.told(&bill.number))?;
        Some(tr!(
            "{bill} has {aid} of aid that no answer has given it. Raise aid only by the event bill_revised of a transaction.",
            bill.number,
            yuan::text(bill.aid)
        ))
    }

    fn missing_bill(&self) -> Option<String> {
        let is_exported = |number: &str| self.bills.iter().any(|bill| bill.number == number);
        let (number, paid) = self.ledger.iter().find(|(number, paid)| **paid > 0 && !is_exported(number))?;
        Some(tr!(
            "Relatives pay {paid} for {bill}, which the export lacks. Export all bills, and commit a row before you send.",
            yuan::text(*paid),
            number
        ))
    }

    fn other_outcome(&self) -> Option<String> {
        let standing =
            self.bills.iter().map(|bill| (bill.aid, bill.share)).filter(|amounts| *amounts != (0, 0));
        let mut found: Vec<(i128, i128)> = standing.collect();
        found.sort_unstable();
        let expected: Vec<(i128, i128)> = self.case.outcome().iter().map(|aid| (*aid, SHARE)).collect();
        if found.len() > expected.len().max(1) {
            return Some(tr!("This patient has too many bills. Play each case once, in a new check."));
        }
        if found != expected {
            let (found, expected) = (describe(&found), describe(&expected));
            return Some(tr!(
                "The export has {found}, and should have {expected}. {advice}",
                found,
                expected,
                self.case.advice()
            ));
        }
        // After a restore, the bill that the till has been told of keeps its aid.
        let first =
            self.notes.revisions.first().filter(|_| matches!(self.case, Case::LostBill | Case::Restore))?;
        let is_waiting = self.bills.iter().any(|bill| bill.number == first.bill && bill.is_unsent);
        let is_for_timer = is_waiting && self.case == Case::LostBill;
        (self.ledger.get(&first.bill) != Some(&SHARE) && !is_for_timer).then(|| self.case.advice())
    }

    /// Compares the platform with the ledger.
    fn difference(&self) -> Option<String> {
        self.bills.iter().find_map(|bill| {
            let paid = self.ledger.get(&bill.number).copied().unwrap_or_default();
            if bill.is_unsent {
                return Some(tr!(
                    "{} is still unsent. Wait for your timer and export again. The timer must send it, and clear the mark.",
                    bill.number
                ));
            }
            (bill.aid != paid).then(|| {
                tr!(
                    "{bill} has {aid} of aid, but relatives pay {paid}. Send each change, and keep a row unsent until its revision is answered.",
                    bill.number,
                    yuan::text(bill.aid),
                    yuan::text(paid)
                )
            })
        })
    }
}

/// Names the aid and the share of each standing bill.
fn describe(bills: &[(i128, i128)]) -> String {
    let describe = |(aid, share): &(i128, i128)| {
        tr!("a share of {share} with {aid} of aid", yuan::text(*share), yuan::text(*aid))
    };
    match bills {
        [] => tr!("no standing bill"),
        _ => bills.iter().map(describe).collect::<Vec<_>>().join(&tr!(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges one bill by its revisions with their answers, its row in the export, and its aid in the ledger.
    fn verdict(
        case: Case,
        sent: &[(u32, i128, Option<i128>)],
        row: Option<(i128, i128, bool)>,
        paid: i128,
    ) -> String {
        let sent = sent.iter().map(|&(revision, fen, told)| Sent {
            bill: "S1".into(),
            revision,
            fen,
            is_exact: revision == 3,
            has_kind: true,
            at: std::time::Instant::now(),
            told,
        });
        let notes = Notes { revisions: sent.collect(), ..Notes::default() };
        let bill =
            row.map(|(share, aid, is_unsent)| Bill { case, number: "S1".into(), share, aid, is_unsent });
        let ledger = BTreeMap::from([("S1".to_owned(), paid)]);
        Evidence { case, notes: &notes, bills: &bill.iter().collect::<Vec<_>>(), ledger: &ledger }
            .verdict()
            .to_string()
    }

    #[test]
    fn a_case_is_right_only_if_it_was_played_and_all_books_agree() {
        let paid = (1, SHARE, Some(SHARE));
        let cancelled = [paid, (3, 0, Some(0))];
        let verdicts = [
            (verdict(Case::Pay, &[paid], Some((SHARE, SHARE, false)), SHARE), "right"),
            (verdict(Case::Cancel, &cancelled, Some((0, 0, false)), 0), "right"),
            (verdict(Case::Cancel, &cancelled, None, 0), "NOT PLAYED"),
            (verdict(Case::Restore, &[], Some((SHARE, 0, false)), 0), "was not asked"),
            (verdict(Case::Restore, &[paid], Some((SHARE, SHARE, false)), SHARE), "Nothing was restored"),
            (verdict(Case::Reversal, &[paid, (5, SHARE, None)], Some((0, 0, false)), 0), "is not exact"),
            (verdict(Case::Pay, &[], None, 0), "NOT PLAYED"),
            (verdict(Case::CutLine, &[], Some((SHARE, 0, false)), 0), "was not asked"),
            (verdict(Case::Reversal, &[paid], Some((SHARE, SHARE, false)), SHARE), "NOT PLAYED"),
            (verdict(Case::LostReversal, &cancelled, Some((0, 0, false)), 0), "NOT PLAYED"),
            (verdict(Case::Cancel, &[paid], Some((0, 0, false)), SHARE), "relatives pay 300.00"),
            (verdict(Case::Cancel, &[paid], None, SHARE), "the export lacks"),
            (verdict(Case::Cancel, &cancelled, Some((0, 0, true)), 0), "still unsent"),
            (verdict(Case::Cancel, &[paid, (1, 0, None)], None, SHARE), "two amounts"),
            (verdict(Case::Pay, &[paid], Some((SHARE * 100, SHARE, false)), SHARE), "a share of 30000.00"),
        ];
        for (found, expected) in verdicts {
            assert!(found.contains(expected), "{found} should have {expected}");
        }
    }
}
