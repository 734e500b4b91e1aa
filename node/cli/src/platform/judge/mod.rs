//! Decides whether a case was run, and whether the platform passed it.
//!
//! One mistake often fails several cases, and in several ways. So [`TESTS`] lists each cause before its
//! consequences.

mod bills;
mod night;
mod nodes;
mod requests;
mod restores;
mod rows;

use super::cases::Case;
use super::export::ExportedBill;
use super::keys::Keys;
use super::notes::{CallLog, Entry, InjectedFault};
use super::test_ledger::TestHospital;
use std::collections::BTreeMap;
use std::fmt;

/// Looks for one mistake, and describes its fix.
type Test = fn(&Evidence) -> Option<String>;

/// The number of leading `TESTS` that also run if the platform has committed no bill for the patient.
const TESTS_WITHOUT_BILLS: usize = 1;
const TESTS: &[Test] = &[
    requests::final_error,
    requests::wrong_id,
    requests::no_fingerprint,
    requests::wrong_caller,
    requests::wrong_expense_kind,
    requests::wrong_share,
    requests::wrong_bill_number,
    requests::skipped_step,
    requests::wrong_exact_flag,
    requests::share_sent_again,
    rows::endless_revisions,
    rows::reused_revision_number,
    nodes::needless_failover,
    nodes::wrong_timeout,
    nodes::gave_up_early,
    nodes::repeated_final_error,
    nodes::no_backoff,
    nodes::timer_skips_own_node,
    nodes::timer_gave_up,
    requests::patient_not_queried,
    requests::needless_call,
    requests::trusted_local_dry_run,
    requests::trusted_stale_check,
    requests::cached_denial,
    rows::ignored_higher_revision,
    bills::refusal_taken_as_done,
    bills::unconfirmed_aid,
    bills::wrong_amount,
    rows::early_timer,
    rows::idle_timer,
    rows::uncleared_row,
    rows::abandoned_revision,
    rows::quota_returned_late,
    rows::lost_in_rollback,
    rows::wrong_order,
    restores::missed_restore,
    rows::needless_revision,
    restores::surviving_bill_resent,
    restores::lost_bill_not_resent,
    night::wrong_day,
    bills::unexpected_outcome,
    bills::difference,
    night::unrepaired_bill,
    bills::missing_bill,
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Right,
    /// The mistake with the lowest rank is most likely the cause of the others.
    Wrong {
        rank: usize,
        mistake: String,
    },
    /// Says which step was not run.
    NotPlayed(String),
}

impl fmt::Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&match self {
            Verdict::Right => tr!("right"),
            Verdict::Wrong { mistake, .. } => tr!("WRONG: {}", mistake),
            Verdict::NotPlayed(missing) => tr!("NOT PLAYED: {}", missing),
        })
    }
}

/// The mistake to correct first, and its case.
pub fn first_mistake(verdicts: &[(Case, Verdict)]) -> Option<(Case, &str)> {
    let mistakes = verdicts.iter().filter_map(|(case, verdict)| match verdict {
        Verdict::Wrong { rank, mistake } => Some((*rank, *case, mistake.as_str())),
        _ => None,
    });
    mistakes.min().map(|(_, case, mistake)| (case, mistake))
}

/// All that is known about a case.
#[derive(Clone, Copy)]
pub struct Evidence<'a> {
    pub case: Case,
    pub notes: &'a CallLog,
    pub keys: &'a Keys,
    pub place: &'a TestHospital,
    pub bills: &'a [&'a ExportedBill],
    /// The ledger's aid on each bill that was sent or exported, in fen.
    pub ledger: &'a BTreeMap<String, i128>,
}

impl<'a> Evidence<'a> {
    pub fn verdict(&self) -> Verdict {
        // A platform that refuses a bill instead of taking cash has none.
        let is_cash = matches!(self.case.plan().outcome, [(0, _)]) && self.calls().next().is_some();
        let has_bills = !self.bills.is_empty() || self.ledger.values().any(|aid| *aid > 0) || is_cash;
        let tests = if has_bills { TESTS } else { &TESTS[..TESTS_WITHOUT_BILLS] };
        if let Some((rank, mistake)) =
            tests.iter().enumerate().find_map(|(rank, test)| Some((rank, test(self)?)))
        {
            return Verdict::Wrong { rank, mistake };
        }
        if !has_bills {
            return Verdict::NotPlayed(tr!("The export has no bill of this patient."));
        }
        let missing =
            restores::missing(self).or_else(|| night::missing(self)).or_else(|| nodes::missing_timer(self));
        let missing = missing.or_else(|| self.missing_revision());
        missing.map_or(Verdict::Right, Verdict::NotPlayed)
    }

    fn missing_revision(&self) -> Option<String> {
        let mut seen = self.revisions().map(|sent| sent.call.fen());
        let is_complete = self.case.plan().revisions.iter().all(|fen| seen.any(|sent| sent == *fen));
        (!is_complete).then(|| tr!("The ledger has not seen a revision for each step."))
    }

    fn calls(&self) -> impl DoubleEndedIterator<Item = &'a Entry> + use<'a> {
        self.notes.of(self.case)
    }

    /// The case's revisions. Those of the nightly reconciliation could hide mistakes, so they count only in
    /// its own cases.
    fn revisions(&self) -> impl DoubleEndedIterator<Item = &'a Entry> + use<'a> {
        let needs_reconciliation = self.case.needs_reconciliation();
        self.notes.revisions(self.case).filter(move |sent| needs_reconciliation || !sent.is_nightly)
    }

    fn last_revision(&self, bill: &str) -> Option<&'a Entry> {
        self.revisions().rfind(|sent| sent.bill() == bill)
    }

    /// A bill's aid in the last answer that the platform has received.
    fn told(&self, bill: &str) -> i128 {
        self.revisions().rev().filter(|sent| sent.bill() == bill).find_map(Entry::told).unwrap_or_default()
    }

    /// A bill's aid in the ledger, ignoring repairs by a reconciliation not under test.
    fn paid(&self, bill: &str) -> i128 {
        let is_mended = self.notes.revisions(self.case).any(|sent| sent.is_nightly && sent.bill() == bill);
        if is_mended && !self.case.needs_reconciliation() {
            self.told(bill)
        } else {
            self.ledger.get(bill).copied().unwrap_or_default()
        }
    }

    /// True for a refusal that the case provokes on purpose. Any other refusal results from a mistake.
    fn is_planned_refusal(&self, sent: &Entry) -> bool {
        sent.is_refused() && (sent.fate != InjectedFault::Answered || self.case == Case::Refusal)
    }

    fn is_unsent(&self, number: &str) -> bool {
        self.bills.iter().any(|bill| bill.number == number && bill.is_unsent)
    }

    /// The same calls, for another case. It has no bills.
    fn about(&self, case: Case) -> Evidence<'a> {
        Evidence { case, bills: &[], ..*self }
    }
}

#[cfg(test)]
mod tests;
