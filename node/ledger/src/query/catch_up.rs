//! What a restored ledger may still lack (rules `restore-catch-up`, `restore-programs`, `restore-sums` and
//! `restore-lost-bill`).
//!
//! A restore leaves no trace in the state, so the node says when its cluster has begun.

use crate::command::{Caller, ExportTable};
use crate::id::{Institution, PaymentId, Position, Province, Reference};
use crate::level;
use crate::stamp::{DAY_MS, Stamp};
use crate::state::{CatchUp, Issuer, Moment, State, SumsReport};
use alloc::vec::Vec;
use core::ops::Bound::Included;
use core::ops::Range;
use core::time::Duration;

/// How long provinces count as catching up after a restore, at rule levels at which they cannot report that
/// they have finished.
const DEFAULT_CATCH_UP_MS: u64 = 30 * DAY_MS;

/// An upper bound for the log entries that a cluster writes per millisecond, since each takes a sync. A
/// restored cluster's first log index is its founding time in milliseconds multiplied by this, and so lies
/// beyond all lost entries.
pub const MAX_ENTRIES_PER_MS: u64 = 10;

/// The time by which a platform's clock may be behind the ledger's.
pub const CLOCK_MARGIN_MS: u64 = 10 * 60_000;

/// The name under which a platform reports that it has sent its bills again.
pub const BILLS_PROGRAM_NAME: &str = "bills";

/// The longest time for which a program delays work that could prevent lost bills from being paid again.
pub const MAX_WAIT_FOR_BILLS: Duration = Duration::from_millis(DAY_MS);

const MAX_LATE_INSTITUTIONS: usize = 100;

/// How far back from a restore the losses of earlier restores are looked for.
const LOSS_LOOKBACK_MS: u64 = 45 * DAY_MS;

/// The smallest gap in log indexes that counts as a loss. Normal gaps are shorter.
const MIN_LOST_ENTRIES: u64 = 1_000;

/// A part of the log that a restore has lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Its log indexes.
    pub indexes: Range<u64>,
    /// Nothing of it was decided before this time.
    pub after: Stamp,
    /// The time of the first transaction after it. None for the last restore.
    resumed_at: Option<Stamp>,
}

/// A program that must repeat its work after a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    /// Its province or area.
    pub office: Caller,
    /// Its name.
    pub name: Reference,
    /// True once it has reported for the last restore.
    pub has_repeated: bool,
    /// The number of [`LastRestore::losses`] that lie before its last report.
    pub settled_losses: usize,
}

/// What a province must do to catch up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checklist {
    /// Each program but the platform.
    pub programs: Vec<Program>,
    /// The first institutions whose sums do not agree with the platform's yet. Empty once the platform has
    /// reported.
    pub late_institutions: Vec<Institution>,
    /// True if the province's book has not agreed with the ledger since the last report of a program.
    pub awaits_book: bool,
}

impl Checklist {
    /// True if the province may report that it has caught up.
    pub fn is_done(&self) -> bool {
        self.programs.iter().all(|program| program.has_repeated)
            && self.late_institutions.is_empty()
            && !self.awaits_book
    }
}

/// The last restore of a ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastRestore {
    /// The time of the restore, by the clock of the machine that has done it. It tells two restores of one
    /// backup apart.
    pub at: Stamp,
    /// The time of the last payment that was kept, or the beginning of 1970. Only later ones can be lost.
    pub lost_after: Stamp,
    /// The last log index that was kept.
    kept: u64,
    /// The first log index of the restored cluster.
    begins: u64,
}

impl LastRestore {
    /// A restore that has kept the log up to the index `kept`, and goes on at `begins`.
    pub fn new(state: &State, at: Stamp, kept: u64, begins: u64) -> LastRestore {
        LastRestore { at, lost_after: last_payment_time_until(state, kept), kept, begins }
    }

    /// True until the province has entered again what was lost.
    pub fn is_catching_up(&self, state: &State, province: Province) -> bool {
        match state.activation_of(level::RESTORE_CATCH_UP) {
            Some(_) => {
                self.needs_reports(state) && !self.precedes_report(reports_of(state, province).reported)
            }
            None => self.is_recent(state.time()),
        }
    }

    /// What this restore and recent ones before it have lost, the oldest first. Below rule level 10, clerks
    /// have repeated the work themselves, so those losses are left out.
    pub fn losses(&self, state: &State) -> Vec<Loss> {
        let activation =
            state.activation_of(level::RESTORE_CHECKLISTS).filter(|start| start.index < self.begins);
        let Some(activation) = activation else { return Vec::new() };
        let mut losses = Vec::new();
        let mut time = activation.at.max(Stamp(self.at.0.saturating_sub(LOSS_LOOKBACK_MS)));
        // Find the last entry of the cluster that ran at `time`. Its indexes stay below `limit`, which grows
        // as `time` advances.
        while let Some(limit) = time.0.checked_mul(MAX_ENTRIES_PER_MS).filter(|limit| *limit <= self.kept) {
            let limit = Position::first_of(limit);
            let Some(last) = state.submissions.numbers_before(limit).next_back() else { break };
            let after = state.submissions[last].at;
            if after > time {
                time = after;
                continue;
            }
            let Some((next, resumed)) = state.submissions.range(limit, Position::MAX).next() else { break };
            let indexes = state.submissions.key(last).index + 1..next.index;
            if next.index >= self.begins || resumed.at <= time {
                break;
            }
            time = resumed.at;
            if indexes.end - indexes.start >= MIN_LOST_ENTRIES {
                losses.push(Loss { indexes, after, resumed_at: Some(time) });
            }
        }
        // Two restores with no transaction between them are one loss.
        let last = state.submissions.numbers_before(Position::first_of(self.kept + 1)).next_back();
        let last = last.map_or(self.kept, |last| state.submissions.key(last).index);
        let first = if self.kept - last >= MIN_LOST_ENTRIES { last } else { self.kept } + 1;
        losses.push(Loss { indexes: first..self.begins, after: self.lost_after, resumed_at: None });
        losses
    }

    /// What a province must do. None below rule level 10.
    pub fn checklist(&self, state: &State, province: Province) -> Option<Checklist> {
        state.activation_of(level::RESTORE_CHECKLISTS)?;
        let losses = self.losses(state);
        let withdrawn_at = reports_of(state, province).withdrawn.map(|withdrawal| withdrawal.at);
        let mut programs = Vec::new();
        let mut has_bills = false;
        let mut last_report = self.resumed_at(state).max(withdrawn_at);
        for (&(office, name), report) in state.program_reports.iter() {
            let is_own = office == Caller::Province(province)
                || matches!(office, Caller::Agency(area) if area.province() == province);
            let has_repeated = report.restored_at == Some(self.at);
            if is_own && has_repeated {
                last_report = last_report.max(Some(report.at));
            }
            if is_own && name.as_str() != BILLS_PROGRAM_NAME {
                let is_settled =
                    |loss: &&Loss| has_repeated || loss.resumed_at.is_some_and(|at| at <= report.at);
                let settled_losses = losses.iter().filter(is_settled).count();
                programs.push(Program { office, name, has_repeated, settled_losses });
            } else if office == Caller::Province(province) {
                has_bills = has_repeated && Some(report.at) > withdrawn_at;
            }
        }
        let institutions = state.institutions_of(province, 0).take_while(|_| !has_bills);
        let open = institutions.filter(|number| state.institutions[*number].wallet_open);
        let late = open
            .map(|number| state.institutions.key(number))
            .filter(|code| self.awaits_reconciliation(state, *code));
        let book = state.export(Caller::Province(province), ExportTable::Book);
        let has_agreed =
            book.failed_at.is_none() && last_report.is_some() && book.succeeded_at >= last_report;
        Some(Checklist {
            programs,
            late_institutions: late.take(MAX_LATE_INSTITUTIONS).collect(),
            awaits_book: super::book::is_externally_held(state, province) && !has_agreed,
        })
    }

    /// The log index at which the restored cluster has begun.
    pub fn resumed_index(&self) -> u64 {
        self.begins
    }

    /// The ledger time of the first transaction that anybody has sent to the restored cluster.
    fn resumed_at(&self, state: &State) -> Option<Stamp> {
        let mut later = state.submissions.range(Position::first_of(self.begins), Position::MAX);
        later.next().map(|(_, submission)| submission.at)
    }

    /// True until an institution's sums agree with the platform's for each lost day, whatever its province
    /// has reported. Only the institution knows what its till has recorded, and the till would refund lost
    /// aid in cash.
    pub fn awaits_reconciliation(&self, state: &State, institution: Institution) -> bool {
        let Some(record) = state.institutions.get(institution) else { return false };
        let withdrawn = reports_of(state, record.area.province()).withdrawn;
        let counts = |report: Moment| {
            self.precedes_report(Some(report))
                && withdrawn.is_none_or(|withdrawn| withdrawn.position < report.position)
        };
        if !self.needs_reports(state) || last_institution_report(state, institution).is_some_and(counts) {
            return false;
        }
        let sums: Vec<SumsReport> =
            sums_reports_of(state, institution).filter(|sums| counts(sums.moment)).collect();
        if sums.is_empty() || sums.iter().any(|sums| !sums.agree) {
            return true;
        }
        // Without a kept payment, nothing tells when the loss has begun. And the restoring machine's clock
        // may have been ahead.
        let lost_after = self.unrecovered_since(state, &[], Some(institution));
        let last = self.at.max(lost_after).min(self.resumed_at(state).unwrap_or(self.at)).day();
        let first = if lost_after == Stamp(0) {
            last
        } else {
            Stamp(lost_after.0.saturating_sub(CLOCK_MARGIN_MS)).day()
        };
        (first.0..=last.0).any(|day| sums.iter().all(|sums| sums.day.0 != day))
    }

    /// False below `level::RESTORE_CATCH_UP`, and for a restore that was already old at its activation.
    fn needs_reports(&self, state: &State) -> bool {
        state
            .activation_of(level::RESTORE_CATCH_UP)
            .is_some_and(|activation| activation.index < self.begins || self.is_recent(activation.at))
    }

    fn is_recent(&self, now: Stamp) -> bool {
        // The machine that has restored the ledger may have had a wrong clock.
        now <= self.at.max(self.lost_after).plus_ms(DEFAULT_CATCH_UP_MS)
    }

    fn precedes_report(&self, report: Option<Moment>) -> bool {
        report.is_some_and(|report| report.position.index >= self.begins)
    }

    /// [`LastRestore::lost_after`], or that of an earlier restore with which one of these provinces or the
    /// institution has not caught up.
    pub fn unrecovered_since(
        &self,
        state: &State,
        provinces: &[Province],
        institution: Option<Institution>,
    ) -> Stamp {
        let Some(activation) = state.activation_of(level::RESTORE_CATCH_UP) else { return self.lost_after };
        let reports = provinces.iter().map(|province| reports_of(state, *province));
        let own = institution.map(|code| {
            let agreed = sums_reports_of(state, code).filter(|sums| sums.agree).map(|sums| sums.moment);
            let earlier = agreed
                .filter(|report| !self.precedes_report(Some(*report)))
                .chain(last_institution_report(state, code));
            earlier.max_by_key(|report| report.position)
        });
        let reports = reports.map(|reports| reports.reported.or(reports.withdrawn)).chain(own);
        let Some(mut time) = reports.map(|report| report.map_or(activation.at, |report| report.at)).min()
        else {
            return self.lost_after;
        };
        // Find the last payment of the cluster that ran at `time`. Its indexes stay below `limit`, which
        // grows as `time` advances.
        while let Some(limit) = time.0.checked_mul(MAX_ENTRIES_PER_MS).filter(|limit| *limit < self.kept) {
            match last_payment_time_until(state, limit) {
                last if last > time => time = last,
                last => return last,
            }
        }
        self.lost_after
    }

    /// The provinces that are catching up. One without areas has nothing to lose.
    pub fn provinces_catching_up(&self, state: &State) -> Vec<Province> {
        let mut provinces: Vec<Province> = state.areas.iter().map(|(area, _)| area.province()).collect();
        provinces.dedup();
        provinces.retain(|province| self.is_catching_up(state, *province));
        provinces
    }
}

/// True if a till may have aid on a bill whose payments and revisions a restore has lost.
pub fn may_be_lost(
    state: &State,
    restore: Option<LastRestore>,
    institution: Institution,
    bill: Reference,
) -> bool {
    let codes = || state.codes_sharing_bills(institution);
    let is_catching_up = restore.zip(state.institutions.get(institution)).is_some_and(|(restore, record)| {
        restore.is_catching_up(state, record.area.province())
            || restore.awaits_reconciliation(state, institution)
    });
    let is_marked = |code| state.lost_bills.get((code, bill)).is_some();
    // Lost bills come back in files, in which a spreadsheet may have dropped the leading zeros.
    let short = Reference::new(bill.as_str().trim_start_matches('0')).filter(|_| restore.is_some());
    let is_misnamed =
        |code| short.is_some_and(|short| state.payment_of_bill(Issuer::Institution(code), short).is_some());
    (is_catching_up || codes().any(|code| is_marked(code) || is_misnamed(code)))
        && !is_bill_known(state, institution, bill)
}

/// The bills that an institution has reported as lost, and of which the ledger still has no record.
pub fn lost_bills(state: &State, institution: Institution) -> impl Iterator<Item = Reference> {
    let of_code = |code| {
        state.lost_bills.range(code, (Included((code, Reference::MIN)), Included((code, Reference::MAX))))
    };
    let reported = state.codes_sharing_bills(institution).flat_map(of_code).map(|((_, bill), _)| bill);
    reported.filter(move |bill| !is_bill_known(state, institution, *bill))
}

/// The time at which the institution's province last withdrew its catch-up report. Older files may lack the
/// cancellations that were let through because of that report.
pub fn withdrawn_at(state: &State, institution: Institution) -> Option<Stamp> {
    let province = state.institutions.get(institution)?.area.province();
    Some(reports_of(state, province).withdrawn?.at)
}

fn reports_of(state: &State, province: Province) -> CatchUp {
    state.provinces.get(province).and_then(|record| record.catch_up).unwrap_or_default()
}

/// The last report that an institution has caught up, under any of its codes.
fn last_institution_report(state: &State, institution: Institution) -> Option<Moment> {
    let reports =
        state.codes_sharing_bills(institution).filter_map(|code| state.institutions.get(code)?.caught_up);
    reports.max_by_key(|report| report.position)
}

fn sums_reports_of(state: &State, institution: Institution) -> impl Iterator<Item = SumsReport> {
    state.codes_sharing_bills(institution).filter_map(|code| state.sums_reports.get(code)).flatten()
}

/// True if the ledger has a payment or a revision of a bill.
fn is_bill_known(state: &State, institution: Institution, bill: Reference) -> bool {
    state.codes_sharing_bills(institution).map(Issuer::Institution).any(|issuer| {
        state.revisions.get((issuer, bill)).is_some() || state.payment_of_bill(issuer, bill).is_some()
    })
}

/// The time of the last payment up to a log index, or the beginning of 1970 if there is none.
fn last_payment_time_until(state: &State, index: u64) -> Stamp {
    let first_later =
        state.payments.range(PaymentId(Position::first_of(index + 1)), PaymentId(Position::MAX)).next();
    let count = first_later
        .and_then(|(id, _)| state.payments.find(*id))
        .map_or(state.payments.len(), |later| later.row_id());
    state.payments.within(count.saturating_sub(1)..count).next().map_or(Stamp(0), |(_, _, record)| record.at)
}
