//! Incidents: messages whose aid may be lost or wrong, or that were refused. Each one is logged and counted
//! for the operator.

use crate::error::GatewayError;
use crate::message::{Request, mentions};
use crate::{ids, trace};
use client::Reason;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A kind of incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Incident {
    /// The patient pays a share in cash, although relatives might have covered it.
    AidLost,
    /// The aid that the ledger pays for a settlement may differ from what the hospital is told.
    AidAstray,
    /// A message about money went to the platform without the ledger.
    Unexamined,
    /// The answer to the hospital says that the outcome is unknown.
    OutcomeUnknown,
    /// An amount could not be read.
    AmountUnreadable,
    /// Sums or rows may still contain aid, or lack it.
    BooksUncertain,
    /// A cancellation was refused, because its aid is not known or cannot go back now.
    CancellationWaits,
    /// A message was refused for another reason, and did not reach the platform.
    Refused,
    /// The patient pays a share in cash, because a node without a leader, whose data may be stale, knows of
    /// no donor.
    StaleDonorCheck,
    /// A claim was refused, because its aid is not known or cannot be subtracted.
    ClaimWaits,
}

const NAMES: [&str; 10] = [
    "aid_lost",
    "aid_astray",
    "unexamined",
    "outcome_unknown",
    "amount_unreadable",
    "books_uncertain",
    "cancellation_waits",
    "refused",
    "stale_donor_check",
    "claim_waits",
];

/// The incidents of one gateway, by kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Incidents(Arc<[AtomicU64; NAMES.len()]>);

tokio::task_local! {
    static INCIDENTS: Incidents;
}

impl Incidents {
    /// The incidents of the gateway for which the current task works.
    pub fn current() -> Incidents {
        INCIDENTS.try_with(Incidents::clone).unwrap_or_default()
    }

    /// Runs some work, and counts what it reports.
    pub fn count_in<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        INCIDENTS.scope(self, work)
    }

    /// The number of each kind, with its name.
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        NAMES.into_iter().zip(&*self.0).map(|(name, count)| (name, count.load(Ordering::Relaxed))).collect()
    }
}

/// Logs and counts an incident. Of a `cause`, only its kind is logged, because a text may quote a field.
pub(crate) fn report(kind: Incident, request: &Request, message: &'static str, cause: Option<&GatewayError>) {
    Incidents::current().0[kind as usize].fetch_add(1, Ordering::Relaxed);
    trace::note(|trace| trace.has_failed = true);
    let cause = cause.and_then(|cause| match cause {
        GatewayError::Refused { reason: Reason::Unspecified, .. } => None,
        GatewayError::Refused { reason, .. } => Some(reason.as_str_name()),
        GatewayError::NotSent => Some("not sent"),
        GatewayError::Unknown => Some("no answer"),
    });
    let infno = &request.infno;
    let institution = &request.institution;
    let msgid = ids::reference(&request.msgid);
    tracing::warn!(incident = NAMES[kind as usize], %infno, %institution, %msgid, cause, "{message}");
}

/// Reports a request that is not a message of the national interface, but may be about money. Returns true if
/// it was reported.
pub(crate) fn report_non_national(query: Option<&str>, body: &[u8], peer: Option<IpAddr>) -> bool {
    let has = |name| mentions(body, name) || query.is_some_and(|query| mentions(query.as_bytes(), name));
    if has("fsUploadIn") {
        report_by_peer(Incident::BooksUncertain, peer, "a file passes in a form, so its rows keep their aid");
    } else if has("encData") || has("infno") {
        report_by_peer(
            Incident::Unexamined,
            peer,
            "an encrypted or wrapped message passes without the ledger",
        );
    } else {
        return false;
    }
    true
}

/// Reports a request that the gateway could not read, and that the platform's answer shows to be a
/// transaction.
pub(crate) fn report_unread_transaction(peer: Option<IpAddr>) {
    report_by_peer(
        Incident::Unexamined,
        peer,
        "the platform has done a transaction that the gateway could not read",
    );
}

fn report_by_peer(kind: Incident, peer: Option<IpAddr>, message: &'static str) {
    Incidents::current().0[kind as usize].fetch_add(1, Ordering::Relaxed);
    tracing::warn!(incident = NAMES[kind as usize], peer = peer.map(tracing::field::display), "{message}");
}
