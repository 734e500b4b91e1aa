//! The measurement: concurrent callers send a request, wait for its result, and send the next one.

use super::http;
use super::schedule::Schedule;
use crate::cli_error::CliError;
use client::v1::Transaction;
use client::{Client, Error, Outcome, Prepared, Submitter};
use hdrhistogram::Histogram;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};
use testbed::process;
use tokio::task::JoinSet;
use workload::{CreatedRecord, Family, Traffic, TrafficProfile};

/// The way in which transactions are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Mode {
    /// One `Submit` per transaction.
    Unary,
    /// One transaction per call of the SDK's batching submitter, which sends what waits over one stream.
    Stream,
    /// `SubmitBatch`.
    Batch,
    /// One transaction per request, by HTTP and JSON.
    Http,
}

/// The settings of a measurement.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The way in which transactions are sent.
    pub mode: Mode,
    /// Callers at once.
    pub clients: usize,
    /// Transactions per call.
    pub batch: usize,
    /// Transactions a second. Without a rate, a caller sends its next request as soon as it has a result.
    pub rate: Option<u32>,
    pub profile: TrafficProfile,
    /// The time before the measurement begins.
    pub warm_up: Duration,
    /// The length of the measurement.
    pub duration: Duration,
    /// The seed of the traffic.
    pub seed: u64,
    /// The processes of the nodes, where they are known.
    pub node_pids: Vec<u32>,
}

/// The results of a measurement.
#[derive(Clone, Debug)]
pub struct Measurement {
    pub elapsed: Duration,
    pub counts: Counts,
    /// Transactions that were due at the end, and that no caller was free to send.
    pub overdue: u64,
    /// The latency of calls, in microseconds.
    pub latency: Histogram<u64>,
    /// CPU of all nodes.
    pub cpu_nodes: Duration,
    /// CPU of this process.
    pub cpu_client: Duration,
    /// The highest peak memory of any node, in bytes.
    pub node_memory: u64,
    /// The peak memory of this process, in bytes.
    pub client_memory: u64,
}

/// Numbers of transactions.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    /// Successful transactions.
    pub done: u64,
    /// Refused transactions, by reason.
    pub refused: BTreeMap<&'static str, u64>,
    /// Transactions whose outcome stayed unknown.
    pub unknown: u64,
    /// Transactions that could not be sent, or were malformed.
    pub not_sent: u64,
    /// The message of the first such error.
    pub first_error: Option<String>,
}

impl Counts {
    fn add(&mut self, other: Counts) {
        self.done += other.done;
        self.unknown += other.unknown;
        self.not_sent += other.not_sent;
        self.first_error = self.first_error.take().or(other.first_error);
        for (reason, number) in other.refused {
            *self.refused.entry(reason).or_default() += number;
        }
    }
}

impl Measurement {
    /// Transactions decided.
    pub fn decided(&self) -> u64 {
        self.counts.done + self.counts.refused.values().sum::<u64>()
    }

    /// Transactions per second.
    pub fn per_second(&self) -> f64 {
        self.decided() as f64 / self.elapsed.as_secs_f64()
    }

    /// CPU per transaction, in microseconds.
    pub fn cpu_micros_per_transaction(&self, cpu: Duration) -> f64 {
        cpu.as_secs_f64() * 1e6 / (self.decided().max(1)) as f64
    }
}

/// The upper bound of the latency histogram, in microseconds.
const MAX_LATENCY_MICROS: u64 = 600_000_000;

/// The phases that callers see: warm up, measure, stop.
const PHASE_WARM_UP: u8 = 0;
const PHASE_MEASURE: u8 = 1;
const PHASE_STOP: u8 = 2;

/// Runs the workload, and returns its measurement.
pub async fn run(
    client: &Client,
    families: &Arc<[Family]>,
    workload: &Workload,
) -> Result<Measurement, CliError> {
    let phase = Arc::new(AtomicU8::new(PHASE_WARM_UP));
    let submitter = client.submitter();
    let schedule = workload
        .rate
        .map(|rate| Arc::new(Schedule::new(rate, workload.batch, workload.warm_up + workload.duration)));
    let mut callers = JoinSet::new();
    // Each caller draws from all families, so that contention on one account is rare, as in production.
    for number in 0..workload.clients as u64 {
        let traffic =
            Traffic::new(families.clone(), workload.profile.clone(), workload.seed.wrapping_add(number));
        let client = client.clone();
        let phase = phase.clone();
        let schedule = schedule.clone();
        let caller =
            Caller { client, traffic, phase, schedule, counts: Counts::default(), latencies: Vec::new() };
        match workload.mode {
            Mode::Batch => callers.spawn(caller.send_batches(workload.batch)),
            mode => callers.spawn(caller.send_singly(mode, submitter.clone())),
        };
    }

    tokio::time::sleep(workload.warm_up).await;
    let own_pid = std::process::id();
    let cpu =
        |processes: &[u32]| processes.iter().map(|process| process::cpu_time(*process)).sum::<Duration>();
    let nodes_cpu_before = cpu(&workload.node_pids);
    let client_cpu_before = process::cpu_time(own_pid);
    let started = Instant::now();
    phase.store(PHASE_MEASURE, Ordering::Relaxed);
    tokio::time::sleep(workload.duration).await;
    phase.store(PHASE_STOP, Ordering::Relaxed);
    let elapsed = started.elapsed();
    let cpu_nodes = cpu(&workload.node_pids).saturating_sub(nodes_cpu_before);
    let cpu_client = process::cpu_time(own_pid).saturating_sub(client_cpu_before);
    let node_peak =
        workload.node_pids.iter().map(|process| process::memory(*process).peak).max().unwrap_or(0);

    let mut measured = Measurement {
        elapsed,
        counts: Counts::default(),
        overdue: schedule.map_or(0, |schedule| schedule.remaining()),
        latency: Histogram::new_with_bounds(1, MAX_LATENCY_MICROS, 3).expect("the bounds are well-formed"),
        cpu_nodes,
        cpu_client,
        node_memory: node_peak,
        client_memory: process::memory(own_pid).peak,
    };
    while let Some(result) = callers.join_next().await {
        let (counts, latencies) =
            result.map_err(|error| CliError::usage(tr!("a caller ended early: {error}", error)))?;
        measured.counts.add(counts);
        for latency in latencies {
            measured.latency.saturating_record(u64::from(latency).max(1));
        }
    }
    Ok(measured)
}

/// A caller's turn to make a call.
#[derive(Clone, Copy)]
enum Turn {
    /// The call is due at this moment of the schedule.
    Scheduled(Instant),
    Immediate,
}

impl Turn {
    /// The moment from which the latency counts. On a schedule it includes the wait for a free
    /// caller, which avoids coordinated omission.
    fn start(self) -> Instant {
        match self {
            Turn::Scheduled(due) => due,
            Turn::Immediate => Instant::now(),
        }
    }
}

struct Caller {
    client: Client,
    traffic: Traffic,
    phase: Arc<AtomicU8>,
    schedule: Option<Arc<Schedule>>,
    counts: Counts,
    /// The latency of each call, in microseconds.
    latencies: Vec<u32>,
}

impl Caller {
    /// Waits until the next call is due. Returns none at the end.
    async fn next_turn(&self) -> Option<Turn> {
        if self.phase() == PHASE_STOP {
            return None;
        }
        match &self.schedule {
            Some(schedule) => schedule.next().await.map(Turn::Scheduled),
            None => Some(Turn::Immediate),
        }
    }

    /// The next transaction, and its encoded form.
    fn next_transaction(&mut self) -> (Transaction, Prepared) {
        let transaction = workload::transaction(self.traffic.next_request(node::host::clock::time_of_day()));
        let prepared = Prepared::new(&transaction).expect("a fresh request id is well-formed");
        (transaction, prepared)
    }

    async fn send_singly(mut self, mode: Mode, submitter: Submitter) -> (Counts, Vec<u32>) {
        while let Some(turn) = self.next_turn().await {
            let (transaction, prepared) = self.next_transaction();
            let sent_at = turn.start();
            let result = match mode {
                Mode::Stream => submitter.submit(prepared).await,
                Mode::Http => {
                    Ok(http::submit(self.client.channel(), prepared.request_id(), &transaction).await)
                }
                Mode::Unary | Mode::Batch => self.client.submit(&prepared).await,
            };
            self.record_latency(sent_at);
            self.record_result(CreatedRecord::of(transaction), result);
        }
        (self.counts, self.latencies)
    }

    async fn send_batches(mut self, size: usize) -> (Counts, Vec<u32>) {
        while let Some(turn) = self.next_turn().await {
            // Keep only each `CreatedRecord`: a thousand whole transactions would not fit into the CPU cache.
            let transactions = (0..size).map(|_| self.next_transaction());
            let (creations, batch): (Vec<_>, Vec<_>) = transactions
                .map(|(transaction, prepared)| (CreatedRecord::of(transaction), prepared))
                .unzip();
            let sent_at = turn.start();
            let results = self.client.submit_batch(&batch).await;
            self.record_latency(sent_at);
            for (creation, result) in creations.into_iter().zip(results) {
                self.record_result(creation, result);
            }
        }
        (self.counts, self.latencies)
    }

    fn phase(&self) -> u8 {
        self.phase.load(Ordering::Relaxed)
    }

    fn record_latency(&mut self, sent_at: Instant) {
        // On a schedule, a stall counts even if it outlasts the measurement.
        if self.phase() == PHASE_MEASURE || (self.phase() == PHASE_STOP && self.schedule.is_some()) {
            self.latencies.push(u32::try_from(sent_at.elapsed().as_micros()).unwrap_or(u32::MAX));
        }
    }

    fn record_result(&mut self, creation: CreatedRecord, result: Result<Outcome, Error>) {
        let is_measuring = self.phase() == PHASE_MEASURE;
        let counts = &mut self.counts;
        match result {
            Ok(Outcome::Done(success)) => {
                counts.done += u64::from(is_measuring);
                self.traffic.record_creation(creation, success.index, success.place);
            }
            Ok(Outcome::Refused(refused)) if is_measuring => {
                *counts.refused.entry(refused.reason.as_str_name()).or_default() += 1;
            }
            Ok(Outcome::Unknown(_)) => counts.unknown += 1,
            Ok(Outcome::Refused(_) | Outcome::Reversed { .. }) => {}
            Err(error) => {
                counts.not_sent += 1;
                counts.first_error.get_or_insert_with(|| error.to_string());
            }
        }
    }
}
