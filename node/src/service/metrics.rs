//! The node's metrics, as text in the format OpenMetrics.
//!
//! They name no person and no institution, and show no money. So they are open to everybody who can
//! reach the port. Almost all of them are computed at each scrape.

use crate::autopilot::AutopilotSettings;
use crate::health::last_survey::Survey;
use crate::health::start_progress::{PHASE_NAMES, Phase, StartProgress};
use crate::raft::consensus::Role;
use crate::raft::transport::ConnectionPool;
use crate::service::shared::NodeContext;
use crate::tasks::survey;
use crate::trust::identity::province_code;
use ledger::Refusal;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use proto::v1::{ExportTable, Fitness, Reason, Warning};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

/// Digests are shown at multiples of this log index, so that monitoring can compare those of different nodes.
const DIGEST_INTERVAL: u64 = 1_000;

/// The format of the metrics.
pub(crate) const OPEN_METRICS_CONTENT_TYPE: &str =
    "application/openmetrics-text; version=1.0.0; charset=utf-8";

struct Metrics(Registry);

impl Metrics {
    /// Begins with the metrics that identify a node.
    fn of_node(pool: &ConnectionPool, is_ready: bool) -> Metrics {
        let mut metrics = Metrics(Registry::with_prefix("gongji"));
        let node = pool.node();
        let labels = [
            ("node", node.to_string()),
            ("province", province_code(node).to_string()),
            ("cluster", pool.cluster().map(wire::cluster_to_proto).unwrap_or_default()),
        ];
        metrics.0.register("build", "The program", Info::new([("version", env!("CARGO_PKG_VERSION"))]));
        metrics.0.register("node", "The node", Info::new(labels));
        let help = "1 while the node can decide transactions and answer every query";
        metrics.add_gauge("ready", help, is_ready.into());
        metrics
    }

    fn text(&self) -> String {
        let mut text = String::new();
        encode(&mut text, &self.0).expect("writing to a String cannot fail");
        text
    }

    fn add_gauge(&mut self, name: &str, help: &str, value: f64) {
        self.0.register(name, help, ConstGauge::new(value));
    }

    /// Adds a value for each label.
    fn add_gauges(&mut self, name: &str, help: &str, label: &'static str, values: Vec<(String, u64)>) {
        let family = Family::<[(&str, String); 1], Gauge<u64, AtomicU64>>::default();
        for (label_value, value) in values {
            family.get_or_create(&[(label, label_value)]).set(value);
        }
        self.0.register(name, help, family);
    }

    /// Adds a counter for each label.
    fn counters(&mut self, name: &str, help: &str, label: &'static str, values: Vec<(String, u64)>) {
        let family = Family::<[(&str, String); 1], Counter>::default();
        for (label_value, value) in values {
            family.get_or_create(&[(label, label_value)]).inc_by(value);
        }
        self.0.register(name, help, family);
    }
}

/// All metrics of a node.
pub(crate) async fn render(shared: &Arc<NodeContext>) -> String {
    let (is_ready, survey) =
        tokio::join!(shared.is_ready(), shared.tasks.surveyor.survey(survey::CLIENT_TIMEOUT));
    let mut metrics = Metrics::of_node(&shared.pool, is_ready);
    add_fitness(&mut metrics, shared.tasks.health.fitness());
    add_consensus(&mut metrics, shared);
    add_autopilot(&mut metrics, shared);
    add_traffic(&mut metrics, shared);
    add_state(&mut metrics, shared, &survey);
    add_maintenance(&mut metrics, shared, &survey);
    add_scrubbing(&mut metrics, shared);
    add_backfill(&mut metrics, shared);
    add_startup(&mut metrics, None);
    metrics.text()
}

/// The metrics of a node that is starting.
pub(crate) fn render_starting(pool: &ConnectionPool, progress: &StartProgress) -> String {
    let mut metrics = Metrics::of_node(pool, false);
    add_fitness(&mut metrics, Fitness::Starting);
    add_startup(&mut metrics, Some(progress.phase()));
    metrics.text()
}

/// Adds the metrics of the startup. `phase` is none once the node has started.
fn add_startup(metrics: &mut Metrics, phase: Option<Phase>) {
    let current = phase.as_ref().map(Phase::name);
    let phases = PHASE_NAMES.map(|name| (name.to_owned(), (Some(name) == current).into())).to_vec();
    metrics.add_gauges("start_phase", "1 while the node's start is in this phase", "phase", phases);
    let ratio = phase.map_or(1.0, |phase| phase.percent() as f64 / 100.0);
    metrics.add_gauge("start_progress_ratio", "The finished part of that phase, if it is known", ratio);
}

fn add_fitness(metrics: &mut Metrics, verdict: Fitness) {
    let verdicts = (1..).map_while(|number| Fitness::try_from(number).ok());
    // Only the leader knows which voters lag.
    let reasons =
        verdicts.filter(|reason| !matches!(reason, Fitness::Fit | Fitness::LeftBehind)).map(|reason| {
            (reason.as_str_name().trim_start_matches("FITNESS_").to_lowercase(), (reason == verdict).into())
        });
    let help = "1 while the cluster cannot count on the node for this reason. gongji status describes it";
    metrics.add_gauges("unfit", help, "why", reasons.collect());
}

fn add_consensus(metrics: &mut Metrics, shared: &NodeContext) {
    let status = shared.consensus.status();
    let is_leader = status.role == Role::Leader;
    metrics.add_gauge("is_leader", "1 if the node leads", is_leader.into());
    metrics.add_gauge("term", "The term, which grows with each election", status.term as f64);
    let log = [("last", status.last_log), ("applied", status.applied)];
    let log = log.map(|(at, index)| (at.to_owned(), index)).to_vec();
    metrics.add_gauges("log_index", "The last entry in the log, and the last applied one", "at", log);
    if !status.voters.is_empty() {
        let spare = shared.tasks.health.margin(&status).spare.into();
        metrics.add_gauge("quorum_spare", "Voters that may still fail, as this node sees them", spare);
    }
    if is_leader {
        let lag = |node: &u64| match status.matched.get(node) {
            _ if *node == status.node => 0,
            matched => status.last_log.saturating_sub(matched.copied().unwrap_or(0)),
        };
        let lags = status.members.keys().map(|node| (node.to_string(), lag(node))).collect();
        metrics.add_gauges(
            "peer_lag_entries",
            "On the leader: entries that a member is missing",
            "peer",
            lags,
        );
    }
    let offset_seconds = shared.consensus.clock_skew_ms() as f64 / 1_000.0;
    metrics.add_gauge(
        "clock_ahead_seconds",
        "The lead of the node's clock over the voters' clocks",
        offset_seconds,
    );
}

fn add_autopilot(metrics: &mut Metrics, shared: &NodeContext) {
    let is_on = AutopilotSettings::of(&shared.consensus.status().members).is_some();
    metrics.add_gauge("autopilot_enabled", "1 while the autopilot of the cluster is on", is_on.into());
    let done = shared.tasks.autopilot.status.lock().done;
    let actions =
        [("replace", done.replacements), ("finish", done.finished_changes), ("hand_over", done.hand_overs)];
    let actions = actions.map(|(action, count)| (action.to_owned(), count)).to_vec();
    metrics.counters(
        "autopilot_actions",
        "What the autopilot has done while this node led",
        "action",
        actions,
    );
}

fn add_traffic(metrics: &mut Metrics, shared: &NodeContext) {
    let times = shared.proposer.commit_times().histogram();
    let help = "The time from proposing an entry until it was committed and applied";
    metrics.0.register("commit_duration_seconds", help, times);
    let help = "The time until new log entries were durable on this node";
    metrics.0.register("log_sync_duration_seconds", help, shared.consensus.sync_times());
    let help = "The time that an entry took to be applied";
    metrics.0.register("apply_duration_seconds", help, shared.state.apply_times());
    let reads = shared.state.read_metrics();
    metrics.0.register("cache_misses", "Blocks of the ledger that were read from disk", reads.misses);
    metrics.0.register(
        "locked_reads",
        "Reads from disk during which the ledger was locked",
        reads.locked_reads,
    );
    let help = "The time to read a block of the ledger from disk, and to verify it";
    metrics.0.register("read_duration_seconds", help, reads.read_times);
    let help = "The time that a query, a dry run or an entry waited for the ledger's lock";
    metrics.0.register("lock_wait_duration_seconds", help, reads.lock_waits);
    let help = "The time until a call was answered, or until the answers to a stream began";
    metrics.0.register("rpc_duration_seconds", help, shared.counters.call_times.family());
    let help = "Answers that a patient has no donors, given while the node had no leader";
    metrics.0.register(
        "stale_donor_checks",
        help,
        ConstCounter::new(shared.counters.stale_donor_checks.load(Ordering::Relaxed)),
    );
    let help = "Calls that were refused because the client has another pseudonymisation key";
    let wrong_keys = shared.counters.wrong_person_keys.load(Ordering::Relaxed);
    metrics.0.register("wrong_person_keys", help, ConstCounter::new(wrong_keys));
    // A series begins at zero, so that its first increase is seen.
    let unknown = ledger::Province::ALL.map(|code| {
        let counted = shared.counters.unknown_institutions.lock();
        (code.to_string(), counted.get(&code).copied().unwrap_or(0))
    });
    let help = "Dry runs that were refused because the institution is not registered";
    metrics.counters("unknown_institutions", help, "province", unknown.to_vec());

    // Entries that are applied again after a crash were counted before it.
    let total = shared.state.decisions();
    let replayed = shared.counters.replayed.get().unwrap_or(&total);
    let refused = total
        .refused
        .iter()
        .map(|(refusal, count)| (*refusal, count - replayed.refused.get(refusal).copied().unwrap_or(0)));
    let refused: BTreeMap<Refusal, u64> = refused.filter(|(_, count)| *count > 0).collect();
    let done = total.done - replayed.done;
    let repeated = total.repeated - replayed.repeated;
    let outcomes = [("done", done), ("refused", refused.values().sum()), ("repeated", repeated)];
    let outcomes = outcomes.map(|(outcome, count)| (outcome.to_owned(), count)).to_vec();
    metrics.counters("transactions", "Transactions in applied entries", "outcome", outcomes);
    let reason = |number: u16| Reason::try_from(i32::from(number)).unwrap_or_default().as_str_name();
    let refused = refused.iter();
    let refused = refused.map(|(refusal, count)| (reason(refusal.number()).to_owned(), *count)).collect();
    metrics.counters("refusals", "Refused transactions by reason", "reason", refused);

    let waiting = shared.proposer.waiting_bytes() as f64;
    metrics.add_gauge("proposals_waiting_bytes", "Transactions that wait to be proposed or decided", waiting);
    metrics.add_gauge(
        "watches",
        "Open watches",
        shared.counters.journal_readers.load(Ordering::Relaxed) as f64,
    );
}

fn add_state(metrics: &mut Metrics, shared: &NodeContext, survey: &Survey) {
    let sizes = survey.sizes;
    metrics.add_gauge("checkpoint_index", "The last entry in the checkpoint", sizes.checkpoint_index as f64);
    metrics.add_gauge("snapshot_index", "The last entry in the newest snapshot", sizes.snapshot_index as f64);
    metrics.add_gauge("state_bytes", "The size of the checkpoints on disk", sizes.store_bytes as f64);
    metrics.add_gauge("journal_bytes", "The size of the journal on disk", sizes.journal_bytes as f64);
    let help = "Provinces without a prepayment fund, while the policy has a hard stop";
    metrics.add_gauge("provinces_without_fund", help, survey.without_fund.len() as f64);
    if let Some(free) = survey.disk_free {
        metrics.add_gauge("disk_free_ratio", "The free part of the disk with the node's data", free);
    }

    let index = shared.state.applied().index() / DIGEST_INTERVAL * DIGEST_INTERVAL;
    // A number of 48 bits is exact in monitoring systems, which calculate with floats.
    let prefix =
        |digest: [u8; 32]| digest[..6].iter().fold(0_u64, |prefix, byte| prefix << 8 | u64::from(*byte));
    let (index, digest) = match shared.state.digest_at(index) {
        Some(digest) => (index, prefix(digest)),
        None => (0, 0),
    };
    metrics.add_gauge("digest_index", "The log index of gongji_digest_value", index as f64);
    metrics.add_gauge("digest_value", "A part of the state's digest, the same on all nodes", digest as f64);
}

fn add_scrubbing(metrics: &mut Metrics, shared: &NodeContext) {
    let scrubbing = shared.tasks.scrub.status.lock().clone();
    let help = "The part of the node's files that was checked for damage in this round";
    metrics.add_gauge("scrub_progress_ratio", help, f64::from(scrubbing.percent()) / 100.0);
    let at = scrubbing.finished.map_or(0, |at| at.0 / 1_000) as f64;
    metrics.add_gauge(
        "scrub_last_timestamp_seconds",
        "The end of the last whole round, or 0 before the first",
        at,
    );
    metrics.0.register(
        "scrub_read_bytes",
        "Bytes that were checked for damage",
        ConstCounter::new(scrubbing.bytes_read),
    );
    metrics.0.register(
        "repairs",
        "Damage that the node has mended",
        ConstCounter::new(shared.state.repair_count()),
    );
}

fn add_backfill(metrics: &mut Metrics, shared: &NodeContext) {
    let gaps = shared.state.journal_gaps_to_backfill().len() as f64;
    metrics.add_gauge("journal_gaps", "Ranges of entries that the journal lacks, and is set to keep", gaps);
    let bytes = ConstCounter::new(shared.tasks.backfill.received_bytes.load(Ordering::Relaxed));
    metrics.0.register("journal_backfill_bytes", "Bytes that other nodes have sent for these gaps", bytes);
}

fn add_exports(metrics: &mut Metrics, survey: &Survey) {
    let ages = Family::<[(&str, String); 2], Gauge<u64, AtomicU64>>::default();
    let failures = Family::<[(&str, String); 2], Gauge<u64, AtomicU64>>::default();
    let mut ages_of_persons = Vec::new();
    for export in &survey.exports {
        let status = wire::export_status_to_proto(export);
        let table = status.table().as_str_name().trim_start_matches("EXPORT_TABLE_").to_lowercase();
        let labels = [("office", status.office.clone()), ("table", table)];
        failures.get_or_create(&labels).set(status.failed_at.is_some().into());
        if let Some(since) = export.awaited_since {
            let age = survey.ledger_time.0.saturating_sub(since.0) / 1_000;
            ages.get_or_create(&labels).set(age);
            if status.table() == ExportTable::Persons {
                ages_of_persons.push((status.office, age));
            }
        }
    }
    let help = "The age of the last export of persons that a province or an area has loaded";
    metrics.add_gauges("export_age_seconds", help, "office", ages_of_persons);
    let help =
        "The age of the last export of each daily table that a province or an area has loaded or compared";
    metrics.0.register("export_table_age_seconds", help, ages);
    let help = "1 if the load or the comparison of a daily table has failed since its last success";
    metrics.0.register("export_table_failed", help, failures);
}

fn add_maintenance(metrics: &mut Metrics, shared: &NodeContext, survey: &Survey) {
    let common = shared.tasks.warnings.of_cluster();
    let kinds = (1..).map_while(|number| Warning::try_from(number).ok());
    let warnings = kinds.map(|kind| {
        let about = kind.as_str_name().trim_start_matches("WARNING_").to_lowercase();
        (about, survey.warnings.iter().chain(&common).any(|warning| warning.kind == kind).into())
    });
    let help = "1 while the node has a problem of this kind. gongji status describes it";
    metrics.add_gauges("warning", help, "about", warnings.collect());
    if let Some(until) = shared.pool.certificate().and_then(|certificate| certificate.expires_at()) {
        let until = until.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as f64;
        metrics.add_gauge("certificate_expiry_timestamp_seconds", "The end of the node's certificate", until);
    }
    if let Some(at) = shared.confirmed.backup.at() {
        let at = (at.0 / 1_000) as f64;
        metrics.add_gauge("backup_last_timestamp_seconds", "The time of the ledger's last backup", at);
    }
    let services =
        [("national", &shared.confirmed.archive), ("province", &shared.confirmed.provincial_archive)];
    let runs =
        services.iter().filter_map(|(service, last)| Some((service.to_string(), last.at()?.0 / 1_000)));
    let help = "The time up to which the folder of a backup service restores the ledger";
    metrics.add_gauges("archive_last_timestamp_seconds", help, "service", runs.collect());
    add_exports(metrics, survey);
    let catching_up = survey.catching_up.iter().map(|province| (province.to_string(), 1));
    let help = "1 for each province that is catching up after a restore";
    metrics.add_gauges("catching_up", help, "province", catching_up.collect());
    let findings = shared.counters.audit_findings.load(Ordering::Relaxed) as f64;
    metrics.add_gauge("audit_findings", "Violations that the last audit of this node has found", findings);
}
