//! Metrics and the health checks. They name no person, and show no money.

use crate::call::{Action, reason_name};
use crate::error::BridgeError;
use crate::keeping::ledger_keeps_accounts;
use crate::ledger::{Ledger, LedgerStatus};
use axum::Router;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use client::v1::DeclineReason;
use parking_lot::Mutex;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use tokio::net::TcpListener;
use tokio::time::sleep;

/// The age of the ledger's last status up to which the ledger counts as reachable.
const MAX_STATUS_AGE: Duration = Duration::from_secs(10);
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Counters by one label.
pub type Counters = Family<[(&'static str, &'static str); 1], Counter>;

/// The way in which the bridge reaches the book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BookKind {
    Http,
    Procedures,
}

/// How far the bridge is with its work.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    pub next_index: i64,
    /// The applications that wait for the ledger, as far as they were read.
    pub applications: usize,
    /// The accounts that wait for a debit, as far as they were read.
    pub debits: usize,
    /// The log index since which the oldest pending debit has been waiting.
    pub oldest_debit: Option<i64>,
    /// The accounts for which the book has refused a call.
    pub refused: i64,
    /// The accounts with calls that wait, whether they were refused or have failed.
    pub waiting: i64,
    /// The accounts whose quotas do not pay, because the book does not cover them.
    pub uncovered: i64,
    /// The number of ids that a person has lost, and that are not used until an operator confirms them.
    pub freed_ids: i64,
    /// True once this process has tried every call that was waiting.
    pub has_tried_all: bool,
}

/// An index of the ledger, and the time at which the bridge has first seen it.
#[derive(Clone, Copy, Debug)]
pub struct SeenIndex {
    pub index: i64,
    pub seen_at: Instant,
}

/// The state that the bridge's tasks share.
#[derive(Debug, Default)]
pub struct BridgeState {
    pub ledger_status: Option<LedgerStatus>,
    /// An error of the ledger that ends the bridge.
    pub fatal: Option<BridgeError>,
    /// True unless the book or its database has failed since its last good answer.
    pub database_up: bool,
    pub progress: Progress,
    /// The next index that the cursor must pass. The time until it does is the lag.
    pub target: Option<SeenIndex>,
    /// The time of the last event that was booked, while further ones wait.
    pub booked_until: Option<SystemTime>,
}

impl BridgeState {
    fn ledger_up(&self) -> bool {
        self.ledger_status.as_ref().is_some_and(|ledger_status| ledger_status.at.elapsed() < MAX_STATUS_AGE)
    }

    fn ledger_keeps_accounts(&self) -> bool {
        self.ledger_status.as_ref().is_some_and(|status| !status.is_externally_held())
    }

    /// The age of the oldest entry that is due and not booked, as far as it is known.
    fn lag(&self) -> Duration {
        let mut lag = Duration::ZERO;
        if self.ledger_keeps_accounts() {
            return lag;
        }
        if let Some(target) = self.target
            && target.index >= self.progress.next_index
        {
            lag = target.seen_at.elapsed();
        }
        if let Some(status) = &self.ledger_status
            && let Some(booked_until) = self.booked_until
        {
            lag = lag.max(status.now().duration_since(booked_until).unwrap_or_default());
        }
        lag
    }
}

/// The bridge's state and its metrics.
#[derive(Debug)]
pub struct Monitor {
    pub state: Mutex<BridgeState>,
    pub events: Counter,
    pub calls: Counters,
    pub applications: Counters,
    declines: Counters,
    pub errors: Counters,
    pub transactions: Histogram,
    pub call_durations: Histogram,
    kind: BookKind,
    province: String,
    client: client::Client,
    max_lag: Duration,
    /// The sources of errors that have not recovered yet.
    failing: Mutex<BTreeSet<&'static str>>,
}

/// The decline reasons that only an operator can resolve, not the donor.
const OPERATOR_DECLINE_REASONS: [DeclineReason; 2] = [DeclineReason::AccountUnknown, DeclineReason::Other];

fn counters(label: &'static str, values: &[&'static str]) -> Counters {
    let family = Counters::default();
    for value in values {
        drop(family.get_or_create(&[(label, *value)]));
    }
    family
}

impl Monitor {
    pub fn new(province: &str, client: &client::Client, kind: BookKind, max_lag: Duration) -> Monitor {
        let actions = [Action::Freeze, Action::Spend, Action::GiveBack, Action::Unfreeze];
        Monitor {
            state: Mutex::default(),
            events: Counter::default(),
            calls: counters("procedure", &actions.map(Action::word)),
            applications: counters("end", &["funded", "declined", "lapsed"]),
            declines: counters("reason", &OPERATOR_DECLINE_REASONS.map(|reason| reason_name(Some(reason)))),
            errors: counters("source", &["book", "database", "ledger", "outbox"]),
            transactions: Histogram::new(exponential_buckets(0.001, 2.0, 14)),
            call_durations: Histogram::new(exponential_buckets(0.001, 2.0, 14)),
            kind,
            province: province.into(),
            client: client.clone(),
            max_lag,
            failing: Mutex::default(),
        }
    }

    /// Counts a declined application, and logs one that needs an operator.
    pub fn record_decline(&self, application: &str, reason: DeclineReason) {
        let word = reason_name(Some(reason));
        self.declines.get_or_create(&[("reason", word)]).inc();
        if OPERATOR_DECLINE_REASONS.contains(&reason) {
            tracing::warn!(
                application,
                reason = word,
                "an application is declined: gongji query application shows its donor"
            );
        }
    }

    /// Logs and counts an error after which the bridge tries again.
    pub fn record_error(&self, source: &'static str, message: &str) {
        self.failing.lock().insert(source);
        self.count_error(source, message);
    }

    /// Logs and counts an error that may concern only one account, so that no recovery is logged for it.
    pub fn count_error(&self, source: &'static str, message: &str) {
        self.errors.get_or_create(&[("source", source)]).inc();
        tracing::warn!(source, "{message}; trying again");
    }

    /// Logs that the service begins to wait because the ledger keeps the accounts.
    pub fn record_waiting(&self) {
        if self.failing.lock().insert("keeping") {
            let error = ledger_keeps_accounts(&self.province).for_log();
            tracing::error!(next = error.next, "{}", error.what);
        }
    }

    /// Logs that a source works again, if it has failed.
    pub fn record_recovery(&self, source: &'static str) {
        if self.failing.lock().remove(source) {
            tracing::info!(source, "it works again");
        }
    }

    fn reasons_not_ready(&self) -> Vec<String> {
        let state = self.state.lock();
        let mut reasons = Vec::new();
        if !state.database_up {
            reasons.push(match self.kind {
                BookKind::Http => "the book does not answer".into(),
                BookKind::Procedures => "the database does not work".into(),
            });
        }
        if !state.ledger_up() {
            reasons.push("the ledger does not answer".into());
        }
        if state.lag() > self.max_lag {
            reasons.push(format!("the bridge is {} s behind the ledger", state.lag().as_secs()));
        }
        if state.ledger_keeps_accounts() {
            let error = ledger_keeps_accounts(&self.province).for_log();
            reasons.push(format!("{}; {}", error.what, error.next));
        }
        reasons
    }

    /// The response to `/readyz`. It names uncovered accounts, but the bridge is ready for all others.
    fn readiness(&self) -> (StatusCode, String) {
        let mut lines = self.reasons_not_ready();
        let status = if lines.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        if lines.is_empty() {
            lines.push("ok".into());
        }
        let uncovered = self.state.lock().progress.uncovered;
        if uncovered > 0 {
            lines.push(format!("the book does not cover the quotas of {uncovered} accounts"));
        }
        (status, lines.join("\n") + "\n")
    }

    /// The text of `/metrics`.
    pub fn metrics(&self) -> String {
        let mut registry = Registry::with_prefix("gongji_bridge");
        let labels = [("version", env!("CARGO_PKG_VERSION").to_owned()), ("province", self.province.clone())];
        registry.register("build", "The program and its province", Info::new(labels));

        let is_healthy = self.reasons_not_ready().is_empty();
        let state = self.state.lock();
        let progress = &state.progress;
        let certificate = program::monitor::certificate_expiry_gauge(self.client.certificate_expiry());
        let gauges = [
            (certificate.name, certificate.help, certificate.value),
            ("healthy", "1 while the health check passes", f64::from(is_healthy)),
            ("book_up", "1 while the book answers", state.database_up.into()),
            ("database_up", "The older name of book_up", state.database_up.into()),
            ("ledger_up", "1 while the ledger answers", state.ledger_up().into()),
            (
                "ledger_keeps_accounts",
                "1 while the ledger keeps the accounts, and the bridge books nothing",
                state.ledger_keeps_accounts().into(),
            ),
            ("next_index", "All entries before this index are booked", progress.next_index as f64),
            ("lag_seconds", "The age of the oldest entry that is not booked", state.lag().as_secs_f64()),
            ("open_applications", "Applications that wait for the ledger", progress.applications as f64),
            ("open_debits", "Accounts that wait for a debit", progress.debits as f64),
            ("refused_accounts", "Accounts for which the book has refused a call", progress.refused as f64),
            (
                "waiting_accounts",
                "Accounts with calls that were refused or have failed",
                progress.waiting as f64,
            ),
            (
                "uncovered_accounts",
                "Accounts whose quotas the book does not cover",
                progress.uncovered as f64,
            ),
            ("freed_ids", "Freed ids that wait for a confirmation", progress.freed_ids as f64),
        ];
        for (name, help, value) in gauges {
            registry.register(name, help, ConstGauge::new(value));
        }
        drop(state);

        registry.register("events", "Events that this process has booked", self.events.clone());
        registry.register("calls", "Calls that the book has done", self.calls.clone());
        registry.register("applications", "Applications that have ended", self.applications.clone());
        registry.register("declines", "Applications that were declined", self.declines.clone());
        registry.register("errors", "Errors after which the bridge has tried again", self.errors.clone());
        let help = "The time of a transaction with events";
        registry.register("transaction_duration_seconds", help, self.transactions.clone());
        registry.register("call_duration_seconds", "The time of an HTTP call", self.call_durations.clone());
        let mut text = String::new();
        encode(&mut text, &registry).expect("writing to a String cannot fail");
        text
    }

    /// Serves the port for monitoring for ever.
    pub async fn serve(self: Arc<Monitor>, listener: TcpListener) {
        let monitor = self.clone();
        let metrics = get(move || std::future::ready(([(CONTENT_TYPE, OPEN_METRICS)], monitor.metrics())));
        let readiness = get(move || std::future::ready(self.readiness()));
        let routes = Router::new()
            .route("/metrics", metrics)
            .route("/livez", get(async || "ok\n"))
            .route("/readyz", readiness)
            .fallback(async |address: axum::http::Uri| {
                (StatusCode::NOT_FOUND, program::removed::step(address.path()).unwrap_or_default())
            });
        // The server tries again after every error.
        _ = axum::serve(listener, routes).await;
    }
}

/// Reads the ledger's status once a tick.
pub async fn poll_ledger(ledger: Ledger, monitor: Arc<Monitor>, tick: Duration) {
    loop {
        match ledger.status().await {
            Ok(status) => {
                monitor.record_recovery("ledger");
                let mut state = monitor.state.lock();
                if state.target.is_none_or(|target| target.index < state.progress.next_index) {
                    state.target = Some(SeenIndex { index: status.index, seen_at: status.at });
                }
                state.ledger_status = Some(status);
            }
            Err(error) if error.is_transient() => monitor.record_error("ledger", &error.for_log().summary()),
            Err(error) => monitor.state.lock().fatal = Some(error),
        }
        sleep(tick).await;
    }
}
