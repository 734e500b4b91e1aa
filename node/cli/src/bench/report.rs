//! The report of a measurement, as text and as JSON.

use super::run::{Measurement, Mode, Workload};
use clap::ValueEnum;
use client::v1;
use serde_json::{Value, json};
use std::fmt::Write;

const PERCENTILES: [(&str, f64); 3] = [("p50", 50.0), ("p99", 99.0), ("p999", 99.9)];

/// The name of a mode, as the command line takes it.
fn mode_name(mode: Mode) -> String {
    mode.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
}

fn mib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// Rounds to one decimal place, because a measurement is not more precise.
fn round(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}

/// The report for programs.
pub fn json(workload: &Workload, measured: &Measurement, status: &v1::StatusResponse) -> Value {
    let mut latency = serde_json::Map::new();
    for (name, percentile) in PERCENTILES {
        latency.insert(name.into(), json!(measured.latency.value_at_percentile(percentile) as f64 / 1_000.0));
    }
    latency.insert("max".into(), json!(measured.latency.max() as f64 / 1_000.0));
    json!({
        "mode": mode_name(workload.mode),
        "clients": workload.clients,
        "batch": workload.batch,
        "rate": workload.rate,
        "overdue": measured.overdue,
        "nodes": status.nodes.len(),
        "seconds": round(measured.elapsed.as_secs_f64()),
        "transactions": measured.decided(),
        "per_second": measured.per_second().round(),
        "latency_ms": latency,
        "cpu_us_per_transaction": {
            "nodes": round(measured.cpu_micros_per_transaction(measured.cpu_nodes)),
            "client": round(measured.cpu_micros_per_transaction(measured.cpu_client)),
        },
        "memory_mib": { "node_max": round(mib(measured.node_memory)), "client": round(mib(measured.client_memory)) },
        "done": measured.counts.done,
        "refused": measured.counts.refused,
        "unknown": measured.counts.unknown,
        "not_sent": measured.counts.not_sent,
        "digests_equal": status.compared_index > 0 && status.digests_equal,
        "compared_index": status.compared_index.to_string(),
    })
}

/// Compares HTTP with gRPC.
pub fn compare_http_with_grpc(grpc: &Measurement, http: &Measurement) -> String {
    let p99 = |measured: &Measurement| measured.latency.value_at_percentile(99.0) as f64;
    format!(
        "HTTP and JSON: {:.0} % of the transactions a second of gRPC, and {:.2} times its p99",
        100.0 * http.per_second() / grpc.per_second().max(1.0),
        p99(http) / p99(grpc).max(1.0)
    )
}

/// The report for people.
pub fn table(workload: &Workload, measured: &Measurement, status: &v1::StatusResponse) -> String {
    let mut text = String::new();
    let mut line = |name: &str, value: String| {
        writeln!(text, "{name:<22}{value}").expect("writing to a String cannot fail")
    };

    let per_call =
        if workload.batch > 1 { format!(", {} transactions a call", workload.batch) } else { String::new() };
    line(
        "sent by",
        format!(
            "{} callers, {}{per_call}, to {} nodes",
            workload.clients,
            mode_name(workload.mode),
            status.nodes.len()
        ),
    );
    line("transactions", format!("{} in {:.1} s", measured.decided(), measured.elapsed.as_secs_f64()));
    line("per second", format!("{:.0}", measured.per_second()));
    if let Some(rate) = workload.rate {
        line("schedule", format!("{rate} a second, {} overdue at the end", measured.overdue));
    }

    let latency = |percentile: f64| measured.latency.value_at_percentile(percentile) as f64 / 1_000.0;
    let latencies: Vec<String> =
        PERCENTILES.iter().map(|(name, percentile)| format!("{name} {:.1}", latency(*percentile))).collect();
    line(
        "latency of a call, ms",
        format!("{}  max {:.1}", latencies.join("  "), measured.latency.max() as f64 / 1_000.0),
    );

    let client = measured.cpu_micros_per_transaction(measured.cpu_client);
    let cpu = if workload.node_pids.is_empty() {
        format!("client {client:.1} (that of the nodes is known with --local only)")
    } else {
        let nodes = measured.cpu_micros_per_transaction(measured.cpu_nodes);
        let each = nodes / workload.node_pids.len() as f64;
        format!("nodes {nodes:.1} ({each:.1} each), client {client:.1}, together {:.1}", nodes + client)
    };
    line("CPU, µs a transaction", cpu);
    if !workload.node_pids.is_empty() {
        line(
            "memory at most, MiB",
            format!("a node {:.0}, client {:.0}", mib(measured.node_memory), mib(measured.client_memory)),
        );
    }

    line("done", measured.counts.done.to_string());
    line("refused", measured.counts.refused.values().sum::<u64>().to_string());
    for (reason, number) in &measured.counts.refused {
        line("", format!("{number} {reason}"));
    }
    line("unknown", measured.counts.unknown.to_string());
    if measured.counts.not_sent > 0 {
        line(
            "not sent",
            format!(
                "{}: {}",
                measured.counts.not_sent,
                measured.counts.first_error.as_deref().unwrap_or_default()
            ),
        );
    }

    let verdict = match (status.compared_index, status.digests_equal) {
        (0, _) => "could not be compared".to_owned(),
        (index, true) => format!("equal on all {} nodes at index {index}", status.nodes.len()),
        (index, false) => format!("DIFFERENT at index {index}"),
    };
    line("state digests", verdict);
    text.trim_end().to_owned()
}
