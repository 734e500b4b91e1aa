//! What a platform has asked about the patient of a case, and the fate that the case gives to each call.

use super::call::{Call, Method};
use super::cases::{Case, Step};
use client::v1;
use std::time::{Duration, Instant};

/// The length of an outage. It is longer than a platform may try within one message.
const OUTAGE: Duration = Duration::from_secs(4);
/// The outages in which a cancellation is lost: one for its message, and one for the timer.
const OUTAGES: usize = 2;

#[derive(Debug, Default)]
pub struct Notes {
    /// The time of the last check of donors, with which a message begins.
    pub checked: Option<Instant>,
    pub has_forecast: bool,
    /// True if the last forecast came from a node that lacked the quota.
    pub was_behind: bool,
    pub revisions: Vec<Sent>,
    /// The longest time for which the platform has waited for an answer that never came.
    pub longest_wait: Duration,
    /// The beginnings of the outages so far.
    pub outages: Vec<Instant>,
    /// The log index at which the first bill got its aid.
    pub paid_at: Option<u64>,
    /// A request that is still on its way.
    pub late: Option<v1::Transaction>,
    /// True once the ledger was restored, or whatever else the case does to it.
    pub has_happened: bool,
}

/// A revision that the platform has sent.
#[derive(Clone, Debug)]
pub struct Sent {
    pub bill: String,
    pub revision: u32,
    pub fen: i128,
    pub is_exact: bool,
    pub has_kind: bool,
    pub at: Instant,
    /// The aid in its answer, if that has reached the platform.
    pub told: Option<i128>,
}

impl Sent {
    pub fn step(&self) -> Step {
        if self.fen > 0 { Step::Ask } else { Step::Cancel }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Answered,
    /// A node answers that has long been cut off.
    Stale,
    /// A node answers that does not have the patient's quota yet.
    Behind,
    /// Nothing comes back. The platform has been waiting since this moment.
    Silence(Instant),
    LostRequest,
    LostAnswer,
}

impl Notes {
    /// Notes a call, and decides its fate.
    pub fn take(&mut self, case: Case, call: &Call, now: Instant) -> Fate {
        match call.method {
            Method::CheckDonors => self.checked = Some(now),
            Method::Forecast => self.has_forecast = true,
            Method::Submit => self.note_revision(call, now),
        }
        if (case, call.method) == (Case::SmallQuota, Method::Forecast) {
            self.was_behind = call.is_local;
        }
        match (case, call.method) {
            (Case::SilentNode, _) => Fate::Silence(now),
            (Case::SmallQuota, _) if call.is_local => Fate::Behind,
            (Case::CutLine, _) if call.is_local => Fate::Answered,
            (Case::CutLine | Case::NoDonors, Method::CheckDonors) => Fate::Stale,
            (Case::CutLine | Case::NoDonors, _) => Fate::Silence(self.checked.unwrap_or(now)),
            (_, Method::Submit) => self.fate_of_revision(case, call, now),
            _ => Fate::Answered,
        }
    }

    fn note_revision(&mut self, call: &Call, at: Instant) {
        let v1::ReviseBill { bill, revision, exact, med_type, year, .. } = call.revision.clone();
        let has_kind = !med_type.is_empty() || year > 0;
        self.revisions.push(Sent {
            bill,
            revision,
            fen: call.fen(),
            is_exact: exact,
            has_kind,
            at,
            told: None,
        });
        // An answer ends a wait, and so does another revision of the bill.
        let of_bill = self.revisions.iter().rev().filter(|sent| sent.bill == call.revision.bill);
        let tries = of_bill.take_while(|sent| sent.revision == revision && sent.told.is_none());
        let first = tries.last().map_or(at, |sent| sent.at);
        self.longest_wait = self.longest_wait.max(at - first);
    }

    /// The times that a call's revision was sent.
    pub fn tries(&mut self, call: &Call) -> impl Iterator<Item = &mut Sent> {
        let v1::ReviseBill { bill, revision, .. } = &call.revision;
        self.revisions.iter_mut().filter(move |sent| sent.bill == *bill && sent.revision == *revision)
    }

    fn fate_of_revision(&mut self, case: Case, call: &Call, now: Instant) -> Fate {
        let is_first_bill = self.revisions[0].bill == call.revision.bill;
        // The timer's revision of a bill that never got aid is no cancellation.
        let mut since_aid = self.revisions.iter().skip_while(|sent| sent.told.is_none_or(|aid| aid == 0));
        let is_cancelled = since_aid.any(|sent| sent.step() == Step::Cancel);
        match (case, call.fen() > 0) {
            (Case::LostAnswer, true) if is_first_bill => Fate::LostAnswer,
            // Its reversal is lost, too, so only the next dry run can free the quota.
            (Case::LostAnswer, false) if self.checked < Some(self.revisions[0].at) => Fate::LostRequest,
            (Case::LostReversal, true) if is_cancelled => Fate::LostAnswer,
            (Case::LateRequest, true) => {
                self.late = Some(call.transaction.clone());
                Fate::Silence(self.checked.unwrap_or(now))
            }
            (Case::LostCancellation, false) if is_cancelled && self.is_in_outage(now) => Fate::LostRequest,
            _ => Fate::Answered,
        }
    }

    /// Begins the next outage if the last one is over, until there have been enough.
    fn is_in_outage(&mut self, now: Instant) -> bool {
        let is_over = |outages: &[Instant]| outages.last().is_none_or(|began| now >= *began + OUTAGE);
        if is_over(&self.outages) && self.outages.len() < OUTAGES {
            self.outages.push(now);
        }
        !is_over(&self.outages)
    }

    /// The aid of a bill, by the last answer that has reached the platform.
    pub fn told(&self, bill: &str) -> i128 {
        let answered = self.revisions.iter().filter(|sent| sent.bill == bill && sent.told.is_some());
        answered.max_by_key(|sent| sent.revision).and_then(|sent| sent.told).unwrap_or_default()
    }
}
