//! The proxy's log: each call with its fault and answer, and the restores.

use super::call::{Call, Method};
use super::cases::Case;
use super::keys::Source;
use super::reply::Answer;
use client::v1::Reason;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The number of simulated nodes, and the index of the province's own node among them.
pub const NODE_COUNT: usize = 3;
pub const OWN_NODE_INDEX: usize = 0;

#[derive(Debug, Default)]
pub struct CallLog {
    /// In the order of their arrival.
    pub calls: Vec<Entry>,
    /// The case that triggered each restore, and its time.
    pub restores: Vec<(Case, Instant)>,
    /// The cases whose one-time change to the ledger has been made.
    pub happened: BTreeSet<Case>,
}

#[derive(Clone, Debug)]
pub struct Entry {
    pub call: Call,
    pub node: usize,
    /// The patient that it names, and what the id was computed from.
    pub patient: Option<(Case, Source)>,
    pub at: Instant,
    /// The day of its arrival, in Beijing.
    pub today: String,
    /// The time at which it was answered, or the platform has hung up.
    pub ended: Option<Instant>,
    pub fate: InjectedFault,
    /// The answer that the platform has got.
    pub answer: Option<Answer>,
    /// True for a revision that the nightly reconciliation has sent.
    pub is_nightly: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedFault {
    Answered,
    /// It is answered, but uses up much of the message's time.
    Slow,
    /// A node answers that has long been cut off.
    Stale,
    /// Like `Stale`, and the node does not know the patient's donor.
    CutOff,
    /// The patient has no donor yet.
    Unbound,
    /// A node answers that has not heard of the last restore.
    BeforeRestore,
    /// A node answers that does not have the patient's quota yet.
    Behind,
    Error(Reason),
    /// A proxy answers in place of the node.
    Proxy,
    Refused(Reason),
    /// The platform is told that the revision is done, but the ledger never receives it.
    Forgotten,
    Silence,
    /// The ledger applies the call, but no answer is sent.
    Hung,
    LostRequest,
    LostAnswer,
}

impl Entry {
    pub fn case(&self) -> Option<Case> {
        self.patient.map(|(case, _)| case)
    }

    pub fn is(&self, method: Method) -> bool {
        self.call.method == method
    }

    pub fn bill(&self) -> &str {
        &self.call.revision.bill
    }

    /// True if the platform has got an answer that is no error.
    pub fn is_answered(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.error.is_none())
    }

    pub fn is_refused(&self) -> bool {
        self.is_answered() && self.answer.as_ref().is_some_and(|answer| answer.revised.is_none())
    }

    /// The aid in the answer, if the ledger has applied this revision.
    pub fn told(&self) -> Option<i128> {
        let (revision, aid) = self.answer.as_ref()?.revised?;
        (revision == self.call.revision.revision).then_some(aid)
    }

    pub fn waited(&self) -> Duration {
        self.ended.unwrap_or_else(Instant::now) - self.at
    }
}

impl CallLog {
    pub fn of(&self, case: Case) -> impl DoubleEndedIterator<Item = &Entry> {
        self.calls.iter().filter(move |entry| entry.case() == Some(case))
    }

    pub fn revisions(&self, case: Case) -> impl DoubleEndedIterator<Item = &Entry> {
        self.of(case).filter(|entry| entry.is(Method::Submit))
    }

    /// The answered calls of a method since a moment.
    pub fn answered_since(&self, method: Method, since: Instant) -> impl Iterator<Item = &Entry> {
        self.calls.iter().filter(move |entry| entry.is(method) && entry.is_answered() && entry.at > since)
    }

    /// True if the latest query belongs to the nightly reconciliation.
    pub fn is_reconciling(&self) -> bool {
        let last = self.calls.iter().rfind(|entry| !entry.is(Method::Submit));
        last.is_some_and(|last| last.is(Method::Day) || last.is(Method::Bill))
            && self.calls.iter().any(|entry| entry.is(Method::Day))
    }

    pub fn restore_time_of(&self, case: Case) -> Option<Instant> {
        self.restores.iter().find(|(cause, _)| *cause == case).map(|(_, at)| *at)
    }

    /// The revision of `lost-refund` or `lost-bill` that the restore of `stale-restore` loses, or will lose.
    pub fn lost_revision(&self, case: Case) -> Option<&Entry> {
        let restored = self.restore_time_of(Case::StaleRestore)?;
        let previous = self.restores.iter().map(|(_, at)| *at).rfind(|at| *at < restored);
        let aid = if case == Case::LostRefund { 0 } else { case.share() };
        self.revisions(case)
            .find(|sent| sent.told() == Some(aid) && sent.at < restored && Some(sent.at) > previous)
    }
}
