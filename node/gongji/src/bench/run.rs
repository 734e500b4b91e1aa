//! The measurement: callers that ask, wait for the answer, and ask again.

use super::http;
use super::schedule::Schedule;
use crate::cli_error::CliError;
use client::v1::Transaction;
use client::{Client, Error, Outcome, Prepared, Submitter};
use country::{Creation, Family, Habits, Traffic};
use hdrhistogram::Histogram;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};
use testbed::process;
use tokio::task::JoinSet;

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
pub struct Work {
    /// The way in which transactions are sent.
    pub mode: Mode,
    /// Callers at once.
    pub clients: usize,
    /// Transactions per call.
    pub batch: usize,
    /// Transactions a second. Without it, a caller asks again as soon as it has its answer.
    pub rate: Option<u32>,
    /// The traffic.
    pub habits: Habits,
    /// Before measuring.
    pub warm_up: Duration,
    /// Measuring.
    pub length: Duration,
    /// Of the traffic.
    pub seed: u64,
    /// The processes of the nodes, where they are known.
    pub servers: Vec<u32>,
}

/// The results of a measurement.
#[derive(Clone, Debug)]
pub struct Measured {
    /// For how long.
    pub time: Duration,
    /// The transactions.
    pub counts: Counts,
    /// Transactions that were due at the end, and that no caller was free to send.
    pub overdue: u64,
    /// Of calls, in microseconds.
    pub latency: Histogram<u64>,
    /// CPU of all nodes.
    pub cpu_servers: Duration,
    /// CPU of this process.
    pub cpu_client: Duration,
    /// The most memory of one node, and of this process, in bytes.
    pub memory: (u64, u64),
}

/// Numbers of transactions.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    /// Those that were done.
    pub done: u64,
    /// Those that were refused, by reason.
    pub refused: BTreeMap<&'static str, u64>,
    /// Those whose outcome stayed unknown.
    pub unknown: u64,
    /// Those that could not be sent, or were malformed.
    pub not_sent: u64,
    /// The first of those, in words.
    pub trouble: Option<String>,
}

impl Measured {
    /// Transactions decided.
    pub fn decided(&self) -> u64 {
        self.counts.done + self.counts.refused.values().sum::<u64>()
    }

    /// Transactions per second.
    pub fn per_second(&self) -> f64 {
        self.decided() as f64 / self.time.as_secs_f64()
    }

    /// CPU per transaction, in microseconds.
    pub fn per_transaction(&self, cpu: Duration) -> f64 {
        cpu.as_secs_f64() * 1e6 / (self.decided().max(1)) as f64
    }
}

/// The longest latency that is told apart, in microseconds.
const LATENCY_MAX: u64 = 600_000_000;

/// The phases that callers see: warm up, measure, stop.
const WARM_UP: u8 = 0;
const MEASURE: u8 = 1;
const STOP: u8 = 2;

/// Lets the callers work, and counts.
pub async fn run(client: &Client, families: &Arc<[Family]>, work: &Work) -> Result<Measured, CliError> {
    let phase = Arc::new(AtomicU8::new(WARM_UP));
    let submitter = client.submitter();
    let schedule =
        work.rate.map(|rate| Arc::new(Schedule::new(rate, work.batch, work.warm_up + work.length)));
    let mut callers = JoinSet::new();
    // Each caller draws from all families: two callers rarely meet at one account, as in life.
    for number in 0..work.clients as u64 {
        let traffic = Traffic::new(families.clone(), work.habits.clone(), work.seed.wrapping_add(number));
        let client = client.clone();
        let phase = phase.clone();
        let schedule = schedule.clone();
        let (counts, latencies) = Default::default();
        let caller = Caller { client, traffic, phase, schedule, counts, latencies };
        match work.mode {
            Mode::Batch => callers.spawn(caller.batches(work.batch)),
            mode => callers.spawn(caller.singles(mode, submitter.clone())),
        };
    }
    tokio::time::sleep(work.warm_up).await;
    let own = std::process::id();
    let cpu = |processes: &[u32]| processes.iter().map(|process| process::cpu(*process)).sum::<Duration>();
    let servers = cpu(&work.servers);
    let this = process::cpu(own);
    let began = Instant::now();
    phase.store(MEASURE, Ordering::Relaxed);
    tokio::time::sleep(work.length).await;
    phase.store(STOP, Ordering::Relaxed);
    let time = began.elapsed();
    let cpu_servers = cpu(&work.servers).saturating_sub(servers);
    let cpu_client = process::cpu(own).saturating_sub(this);
    let most = work.servers.iter().map(|process| process::memory(*process).0).max().unwrap_or(0);

    let mut measured = Measured {
        time,
        counts: Counts::default(),
        overdue: schedule.map_or(0, |schedule| schedule.left()),
        latency: Histogram::new_with_bounds(1, LATENCY_MAX, 3).expect("the bounds are well-formed"),
        cpu_servers,
        cpu_client,
        memory: (most, process::memory(own).0),
    };
    while let Some(ended) = callers.join_next().await {
        let (counts, latencies) =
            ended.map_err(|problem| CliError::usage(tr!("a caller ended early: {error}", problem)))?;
        let all = &mut measured.counts;
        all.done += counts.done;
        all.unknown += counts.unknown;
        all.not_sent += counts.not_sent;
        all.trouble = all.trouble.take().or(counts.trouble);
        for (reason, number) in counts.refused {
            *all.refused.entry(reason).or_default() += number;
        }
        for latency in latencies {
            measured.latency.saturating_record(u64::from(latency).max(1));
        }
    }
    Ok(measured)
}

/// One caller.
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
    /// Waits until the next call is due. Returns none at the end, and else the moment that a schedule has set for it.
    async fn turn(&self) -> Option<Option<Instant>> {
        match &self.schedule {
            _ if self.phase() == STOP => None,
            Some(schedule) => Some(Some(schedule.next().await?)),
            None => Some(None),
        }
    }

    /// The next transaction, and its encoded form.
    fn ask(&mut self) -> (Transaction, Prepared) {
        let transaction = country::transaction(self.traffic.ask(node::platform::clock::time_of_day()));
        let prepared = Prepared::new(&transaction).expect("a fresh request id is well-formed");
        (transaction, prepared)
    }

    /// Sends one transaction after the other.
    async fn singles(mut self, mode: Mode, submitter: Submitter) -> (Counts, Vec<u32>) {
        while let Some(due) = self.turn().await {
            let (transaction, prepared) = self.ask();
            let asked = due.unwrap_or_else(Instant::now);
            let answer = match mode {
                Mode::Stream => submitter.submit(prepared).await,
                Mode::Http => {
                    Ok(http::submit(self.client.channel(), prepared.request_id(), &transaction).await)
                }
                Mode::Unary | Mode::Batch => self.client.submit(&prepared).await,
            };
            self.answered(asked);
            self.heard(Creation::of(transaction.call), answer);
        }
        (self.counts, self.latencies)
    }

    async fn batches(mut self, size: usize) -> (Counts, Vec<u32>) {
        while let Some(due) = self.turn().await {
            // A thousand whole transactions would not fit into the processor's cache.
            let asks = (0..size).map(|_| self.ask());
            let (creations, batch): (Vec<_>, Vec<_>) =
                asks.map(|(transaction, prepared)| (Creation::of(transaction.call), prepared)).unzip();
            let asked = due.unwrap_or_else(Instant::now);
            let answers = self.client.submit_batch(&batch).await;
            self.answered(asked);
            for (creation, answer) in creations.into_iter().zip(answers) {
                self.heard(creation, answer);
            }
        }
        (self.counts, self.latencies)
    }

    fn phase(&self) -> u8 {
        self.phase.load(Ordering::Relaxed)
    }

    fn answered(&mut self, asked: Instant) {
        // On a schedule, a pause counts even if it outlasts the measurement.
        if self.phase() == MEASURE || (self.phase() == STOP && self.schedule.is_some()) {
            self.latencies.push(u32::try_from(asked.elapsed().as_micros()).unwrap_or(u32::MAX));
        }
    }

    fn heard(&mut self, creation: Creation, answer: Result<Outcome, Error>) {
        let measuring = self.phase() == MEASURE;
        let counts = &mut self.counts;
        match answer {
            Ok(Outcome::Done(receipt)) => {
                counts.done += u64::from(measuring);
                self.traffic.created(creation, receipt.index, receipt.place);
            }
            Ok(Outcome::Refused(refused)) if measuring => {
                *counts.refused.entry(refused.reason.as_str_name()).or_default() += 1;
            }
            Ok(Outcome::Unknown(_)) => counts.unknown += 1,
            Ok(Outcome::Refused(_) | Outcome::Reversed { .. }) => {}
            Err(error) => {
                counts.not_sent += 1;
                counts.trouble.get_or_insert_with(|| error.to_string());
            }
        }
    }
}
