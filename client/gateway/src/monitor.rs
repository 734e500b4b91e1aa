//! The metrics, and the log lines about refused requests. They name no person, and show no money.

use crate::ids;
use crate::incidents::Incidents;
use crate::message::{MoneyTransaction, REVERSAL, Request};
use crate::refusal::Refusal;
use crate::trace::Trace;
use program::monitor::{Counters, GaugeReading, counters, encode, registry};
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use std::net::IpAddr;
use std::time::Duration;

const SLOW_REQUEST: Duration = Duration::from_secs(1);

/// The counters of a gateway.
#[derive(Debug)]
pub struct Monitor {
    requests: Counters,
    refusals: Counters,
    durations: Histogram,
    platform_errors: Counters,
    platform_durations: Histogram,
    pub incidents: Incidents,
}

impl Monitor {
    pub fn new() -> Monitor {
        let seconds = || Histogram::new(exponential_buckets(0.001, 2.0, 17));
        Monitor {
            requests: counters(
                "kind",
                ["forecast", "settle", "cancel", "reverse", "other", "foreign"].map(|kind| (kind, 0)),
            ),
            refusals: counters("reason", Refusal::ALL.map(|refusal| (refusal.name(), 0))),
            durations: seconds(),
            platform_errors: counters("cause", ["not_sent", "no_answer", "status"].map(|cause| (cause, 0))),
            platform_durations: seconds(),
            incidents: Incidents::default(),
        }
    }

    /// Logs and counts a refusal. Anybody may have written the request, so its fields are shown only if they
    /// have the form of codes.
    pub fn refused(
        &self,
        refusal: Refusal,
        peer: Option<IpAddr>,
        request: Option<&Request>,
        cause: Option<&str>,
    ) {
        let reason = refusal.name();
        let text = refusal.description();
        self.refusals.get_or_create(&[("reason", reason)]).inc();
        let infno = request.and_then(loggable_infno);
        let institution = request.and_then(loggable_institution);
        let peer = peer.map(tracing::field::display);
        tracing::warn!(reason, peer, infno, institution, cause, "refused at the door: {text}");
    }

    /// Counts and logs a request that was admitted. The gateway's own work is short, and counts as time in
    /// the ledger.
    pub fn answered(&self, request: &Request, status: u16, elapsed: Duration, trace: Trace) {
        let kind = match MoneyTransaction::of(&request.infno) {
            Some(MoneyTransaction::DryRun) => "forecast",
            Some(MoneyTransaction::Settle) => "settle",
            Some(MoneyTransaction::Cancel) => "cancel",
            None if request.infno == REVERSAL => "reverse",
            None => "other",
        };
        self.requests.get_or_create(&[("kind", kind)]).inc();
        self.durations.observe(elapsed.as_secs_f64());
        let infno = loggable_infno(request);
        let institution = loggable_institution(request);
        let msgid = tracing::field::display(ids::reference(&request.msgid));
        let request_id = trace.request_id.map(tracing::field::display);
        let ledger = elapsed.saturating_sub(trace.platform + trace.queued);
        let [ms, platform_ms, ledger_ms, queued_ms] =
            [elapsed, trace.platform, ledger, trace.queued].map(|time| time.as_millis() as u64);
        if trace.has_failed || elapsed >= SLOW_REQUEST {
            let outcome = if trace.has_failed { "has failed, or needs a look" } else { "was slow" };
            tracing::info!(
                infno,
                institution,
                msgid,
                status,
                ms,
                platform_ms,
                ledger_ms,
                queued_ms,
                request_id,
                "a request {outcome}"
            );
        } else {
            tracing::debug!(
                infno,
                institution,
                msgid,
                status,
                ms,
                platform_ms,
                ledger_ms,
                queued_ms,
                request_id,
                "a request is answered"
            );
        }
    }

    /// Counts a request that passes although it is no message of the national interface.
    pub fn count_non_national(&self) {
        self.requests.get_or_create(&[("kind", "foreign")]).inc();
    }

    /// Counts the time of an answer of the platform.
    pub fn record_platform_latency(&self, elapsed: Duration) {
        self.platform_durations.observe(elapsed.as_secs_f64());
    }

    /// Logs and counts a request that the platform has not answered.
    pub fn record_platform_failure(&self, cause: &'static str, why: &str) {
        self.platform_errors.get_or_create(&[("cause", cause)]).inc();
        tracing::warn!(cause, why, "a request to the platform has failed");
    }

    /// Writes all metrics.
    pub fn metrics(&self, gauges: impl IntoIterator<Item = GaugeReading>) -> String {
        let mut registry = registry("gongji_gateway", gauges);
        registry.register("requests", "Requests that were let in and answered", self.requests.clone());
        registry.register(
            "refusals",
            "Connections and requests that were turned away",
            self.refusals.clone(),
        );
        let incidents = counters("incident", self.incidents.counts());
        registry.register("incidents", "Messages that lost aid or need a look", incidents);
        registry.register("platform_errors", "Failed requests to the platform", self.platform_errors.clone());
        let help = "The time from a whole request to its answer";
        registry.register("request_duration_seconds", help, self.durations.clone());
        let help = "The time that the platform takes for an answer";
        registry.register("platform_duration_seconds", help, self.platform_durations.clone());
        encode(&registry)
    }
}

/// The number of a request's transaction, if it has the national form.
fn loggable_infno(request: &Request) -> Option<&str> {
    if are_digits(&request.infno, 4) { Some(&request.infno) } else { None }
}

/// The code of a request's institution, if it has the national form.
fn loggable_institution(request: &Request) -> Option<&str> {
    let digits = request.institution.strip_prefix(['H', 'P'])?;
    if are_digits(digits, 11) { Some(&request.institution) } else { None }
}

fn are_digits(text: &str, count: usize) -> bool {
    text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit())
}
