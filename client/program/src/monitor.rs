//! Shared code for the monitoring ports: their settings, health checks for `/readyz`, and the encoding of
//! metrics.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use serde::Deserialize;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::sync::Mutex;
use tokio::time::Instant;
use tonic::codegen::http::StatusCode;

/// The timeout of a check. A client fails over from a silent node in half of it.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// The time for which a result is cached, so that many requests cause one check.
const PROBE_CACHE_LIFETIME: Duration = Duration::from_secs(1);

/// The media type of metrics.
pub const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The section `[monitor]` of a settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MonitorSettings {
    /// `address:port` for monitoring.
    pub listen: Option<SocketAddr>,
}

/// Counters by one label.
pub type Counters = Family<[(&'static str, &'static str); 1], Counter>;

/// The present value of a gauge.
pub struct GaugeReading {
    pub name: &'static str,
    pub help: &'static str,
    pub value: f64,
}

/// The gauge for the expiry time of a service's ledger certificate. Without a certificate, it reports a time
/// in the far future.
pub fn certificate_expiry_gauge(expiry: Option<SystemTime>) -> GaugeReading {
    let seconds = |expiry: SystemTime| expiry.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
    GaugeReading {
        name: "ledger_certificate_expiry_timestamp_seconds",
        help: "The first end in the chain of the certificate for the ledger",
        value: expiry.map_or(f64::from(u32::MAX), seconds),
    }
}

/// Creates all series at once, so that an alert sees the first increase.
pub fn counters(label: &'static str, values: impl IntoIterator<Item = (&'static str, u64)>) -> Counters {
    let family = Counters::default();
    for (value, count) in values {
        family.get_or_create(&[(label, value)]).inc_by(count);
    }
    family
}

/// Begins the metrics of a service with the program's version and some gauges.
pub fn registry(prefix: &str, gauges: impl IntoIterator<Item = GaugeReading>) -> Registry {
    let mut registry = Registry::with_prefix(prefix);
    registry.register("build", "The program", Info::new([("version", env!("CARGO_PKG_VERSION"))]));
    for GaugeReading { name, help, value } in gauges {
        registry.register(name, help, ConstGauge::new(value));
    }
    registry
}

/// Writes metrics as text.
pub fn encode(registry: &Registry) -> String {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry).expect("writing to a String cannot fail");
    text
}

/// Builds the `/readyz` response from the state of each dependency. A dependency that was not checked gets no
/// line.
pub fn readiness(needs: impl IntoIterator<Item = (&'static str, Option<bool>)>) -> (StatusCode, String) {
    let mut status = StatusCode::OK;
    let mut text = String::new();
    for (name, is_up) in needs {
        match is_up {
            Some(true) => text += &format!("{name} up\n"),
            Some(false) => {
                text += &format!("{name} down\n");
                status = StatusCode::SERVICE_UNAVAILABLE;
            }
            None => {}
        }
    }
    (status, text)
}

/// A cached health check of one dependency.
pub struct Probe {
    name: &'static str,
    last: Mutex<Option<ProbeResult>>,
}

#[derive(Clone, Copy)]
struct ProbeResult {
    at: Instant,
    is_up: bool,
}

impl Probe {
    pub fn new(name: &'static str) -> Probe {
        Probe { name, last: Mutex::default() }
    }

    /// True if `check` succeeds in time, or has just done so. Logs each change.
    pub async fn is_up(&self, check: impl Future<Output = Result<(), String>>) -> bool {
        let mut last = self.last.lock().await;
        if let Some(cached) = *last
            && cached.at.elapsed() < PROBE_CACHE_LIFETIME
        {
            return cached.is_up;
        }

        let result = tokio::time::timeout(PROBE_TIMEOUT, check)
            .await
            .unwrap_or_else(|_| Err("no answer in time".into()));
        let was_up = last.is_none_or(|previous| previous.is_up);
        match (&result, was_up) {
            (Err(why), true) => tracing::warn!(%why, "the {} does not answer", self.name),
            (Ok(()), false) => tracing::info!("the {} answers again", self.name),
            _ => {}
        }
        *last = Some(ProbeResult { at: Instant::now(), is_up: result.is_ok() });
        result.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_result_holds_for_a_second() {
        let probe = Probe::new("platform");
        assert!(!probe.is_up(std::future::pending()).await);
        assert!(!probe.is_up(async { Ok(()) }).await);
        tokio::time::sleep(PROBE_CACHE_LIFETIME).await;
        assert!(probe.is_up(async { Ok(()) }).await);
    }
}
