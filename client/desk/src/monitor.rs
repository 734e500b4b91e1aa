//! The port for monitoring: metrics and health checks. They name no person, and show no money.

use crate::desk::Desk;
use crate::item::{Item, State};
use axum::Router;
use axum::extract::{RawQuery, State as Shared};
use axum::http::{StatusCode, header};
use axum::routing::get;
use program::monitor::{self, GaugeReading, OPEN_METRICS};
use prometheus_client::metrics::counter::ConstCounter;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::SystemTime;
use tokio::net::TcpListener;

/// Serves the port for ever.
pub async fn serve(desk: Arc<Desk>, listener: TcpListener) {
    let metrics = async |Shared(desk): Shared<Arc<Desk>>| {
        ([(header::CONTENT_TYPE, OPEN_METRICS)], metrics(&desk).await)
    };
    let pages = Router::new()
        .route("/livez", get("ok\n"))
        .route("/readyz", get(readiness))
        .route("/metrics", get(metrics));
    // The server tries again after every error.
    _ = axum::serve(listener, pages.with_state(desk)).await;
}

async fn readiness(Shared(desk): Shared<Arc<Desk>>, RawQuery(query): RawQuery) -> (StatusCode, String) {
    let needs_ledger = query.as_deref() != Some("exclude=ledger");
    let ledger = if needs_ledger { Some(ledger_is_up(&desk).await) } else { None };
    monitor::readiness([("store", Some(desk.workflow.store.is_up())), ("ledger", ledger)])
}

async fn ledger_is_up(desk: &Desk) -> bool {
    let client = desk.probing_client();
    desk.ledger_probe
        .is_up(async { client.policy().await.map(drop).map_err(|error| error.to_string()) })
        .await
}

async fn metrics(desk: &Desk) -> String {
    let gauges = [service_gauges(desk, ledger_is_up(desk).await), item_gauges(desk)];
    let mut registry = monitor::registry("gongji_desk", gauges.into_iter().flatten());
    let workflow = &desk.workflow;
    registry.register("requests", "Answered requests, by the class of their status", desk.requests.clone());
    registry.register("sign_in_failures", "Requests of nobody on the staff", desk.sign_in_failures.clone());
    registry.register("items", "Items that have ended", workflow.outcomes.clone());
    let errors = ConstCounter::new(workflow.store.error_count());
    registry.register("store_errors", "Failures to read or save items", errors);
    monitor::encode(&registry)
}

fn service_gauges(desk: &Desk, ledger_is_up: bool) -> Vec<GaugeReading> {
    let credentials = desk.credentials();
    let max_connections = f64::from(desk.settings.max_connections);
    let connections = max_connections - desk.connections.available_permits() as f64;
    let is_current = desk.has_current_settings.load(Ordering::Relaxed);
    let expires = credentials.certificate.expires as f64;
    let gauge = |name, help, value| GaugeReading { name, help, value };
    vec![
        gauge("ledger_up", "1 while the ledger answers with a quorum", ledger_is_up.into()),
        gauge("connections", "Open connections of browsers and of the proxy", connections),
        gauge("max_connections", "The limit of connections", max_connections),
        gauge("staff", "Members of staff in the settings", credentials.staff.len() as f64),
        gauge("last_reload_successful", "0 while the last reload has been refused", is_current.into()),
        gauge("certificate_expiry_timestamp_seconds", "The end of tls_cert_file", expires),
        monitor::certificate_expiry_gauge(desk.client.certificate_expiry()),
    ]
}

fn item_gauges(desk: &Desk) -> Vec<GaugeReading> {
    let open = desk.workflow.store.open_items();
    let since = |item: &Arc<Item>| item.released_at.unwrap_or(item.made_at);
    let times = |state| open.iter().filter(|item| item.state == state).map(since).collect::<Vec<_>>();
    let waiting = times(State::Waiting);
    let unknown = times(State::Unknown);
    let gauge = |name, help, value| GaugeReading { name, help, value };
    vec![
        gauge("waiting_items", "Items that wait for a second person", waiting.len() as f64),
        gauge("oldest_waiting_item_age_seconds", "The age of the oldest of them", greatest_age(&waiting)),
        gauge("unknown_items", "Items that the desk is sending", unknown.len() as f64),
        gauge("oldest_unknown_item_age_seconds", "The time since the first was sent", greatest_age(&unknown)),
    ]
}

fn greatest_age(times: &[SystemTime]) -> f64 {
    times.iter().min().and_then(|time| time.elapsed().ok()).unwrap_or_default().as_secs() as f64
}
