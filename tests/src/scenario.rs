//! A scenario: a cluster of real nodes with its fixture, a workload, and all checkers.

use crate::bills::{BillChecker, Cases};
use crate::cluster::{Cluster, Options};
use crate::harness::{assert_clean, rng, wait_for};
use crate::read_values::{ObservedRead, ReadValueChecker};
use crate::recorder::Fixture;
use crate::replay::{self, ReferenceLedger};
use crate::traffic::{Load, LoadConfig};
use client::{Client, Entry};
use rand::rngs::StdRng;
use std::time::{Duration, Instant, SystemTime};
use testbed::checker::{self, NamedEntries, TimedRead, Violations};
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::entries::{EntryStream, STREAM_TIMEOUT};
use testbed::history::History;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// The kinds of event that every load must cause.
const REQUIRED_EVENTS: &[&str] =
    &["BillRevised", "Settled", "Refunded", "QuotaSet", "QuotaReduced", "AccountCredited", "Refused"];

/// A cluster under test.
#[derive(Debug)]
pub struct Scenario {
    pub seed: u64,
    pub cluster: Cluster,
    /// Every call of the clients.
    pub history: History,
    /// The test data that the load works with.
    pub fixture: Fixture,
    /// The last log index of the setup. Later entries are those of the load.
    pub setup_index: u64,
    /// Random numbers for the faults.
    pub rng: StdRng,
    /// Watches all entries from the start.
    pub watcher: Watcher,
}

/// The result of all checks.
#[derive(Clone, Debug, Default)]
pub struct CheckReport {
    pub violations: Violations,
    /// The log index at which everything was compared.
    pub index: u64,
    /// The number of transactions in the ledger.
    pub transactions: u64,
    /// Transactions whose outcome was unknown at first.
    pub resolved_later: usize,
    /// What the payments have done.
    pub cases: Cases,
}

impl Scenario {
    /// Starts a cluster, creates the fixture, and starts to watch the entries.
    pub async fn start(seed: u64, options: Options) -> Scenario {
        Scenario::with_cluster(seed, Cluster::start(options).await).await
    }

    /// Creates the fixture in a cluster, and starts to watch the entries.
    pub async fn with_cluster(seed: u64, cluster: Cluster) -> Scenario {
        let started = Instant::now();
        let history = History::new();
        let fixture = Fixture::create(&cluster.client(0), &history, seed).await;
        let setup_index = history.last_index();
        let watcher = Watcher::start(&cluster.client(0));
        eprintln!(
            "set up a cluster of {} nodes in {:.1} s",
            cluster.nodes.len(),
            started.elapsed().as_secs_f64()
        );
        Scenario { seed, cluster, history, fixture, setup_index, rng: rng(seed, 2), watcher }
    }

    /// Starts a workload on all nodes. Each `stream` has its own random numbers.
    pub fn load(&self, stream: u64, config: &LoadConfig) -> Load {
        let clients: Vec<Client> =
            (0..self.cluster.nodes.len()).map(|node_index| self.cluster.client(node_index)).collect();
        Load::start(self.seed.wrapping_add(stream << 32), config, &clients, &self.history, &self.fixture)
    }

    /// Waits until the load has started so many more calls.
    pub async fn wait_for_calls(&self, calls: usize) {
        let wanted = self.history.sent() + calls;
        let what = format!("{calls} more calls under load");
        wait_for(CONVERGE_TIMEOUT, what, async || (self.history.sent() >= wanted).then_some(())).await;
    }

    /// Stops a load once it has done enough for the checks: so many transactions, and every kind of
    /// event. That works on machines of any speed.
    pub async fn stop(&self, load: Load, transactions: usize) {
        let what = format!("{transactions} transactions and every kind of event under load");
        wait_for(CONVERGE_TIMEOUT, what, async || {
            self.watcher.missing_activity(self.setup_index, transactions).is_empty().then_some(())
        })
        .await;
        load.stop().await;
    }

    /// Runs all checks. Compares the history with what all nodes stream, and replays the journal of
    /// one node in a reference ledger. That node is restarted. All nodes must run, and no load.
    pub async fn check(&mut self, transactions: usize) -> CheckReport {
        self.check_with_reads(transactions, &[]).await
    }

    /// Runs all checks, with those of linearizable reads.
    pub async fn check_with_reads(&mut self, transactions: usize, reads: &[ObservedRead]) -> CheckReport {
        let mut report =
            CheckReport { resolved_later: self.resolve_unknown().await, ..CheckReport::default() };
        let nodes = self.cluster.converged().await;
        report.add("digests equal", checker::check_digests_equal(&nodes));
        let digest = nodes[0].digest.clone();
        report.index = nodes[0].digest_index;
        let index = report.index;

        // Keeps one stream in memory, and compares the others with it one by one.
        let (full_journal_node, stream) = self.complete_stream(index).await;
        let reference = NamedStream { name: format!("node {full_journal_node}"), stream };
        report.add(
            "stream in order",
            checker::check_stream_in_order(&reference.name, &reference.stream.entries),
        );
        for node_index in
            self.cluster.running().into_iter().filter(|node_index| *node_index != full_journal_node)
        {
            let stream = stream_of(&self.cluster, node_index, index).await;
            report.compare(&reference, &NamedStream { name: format!("node {node_index}"), stream });
        }
        let stream = self.watcher.entries(index).await;
        report.compare(&reference, &NamedStream { name: "the watcher".into(), stream });
        let ops = self.history.ops();
        let entries = &reference.stream.entries;
        report.add("acknowledged once", checker::check_acknowledged_once(&ops, entries));
        report.add("only client requests", checker::check_only_client_requests(&ops, entries));
        report.add("all known", checker::check_all_outcomes_known(&ops));
        let read_times: Vec<TimedRead> = reads.iter().map(|read| read.time).collect();
        report.add("real time", checker::check_real_time_order(&ops, &read_times));
        report.add("as expected", checker::check_outcomes_as_expected(&ops));
        report.add(
            "not vacuous",
            checker::check_workload_progress(entries, self.setup_index, transactions, REQUIRED_EVENTS),
        );
        self.check_logs(&mut report);
        report.transactions = entries.iter().map(|entry| entry.decisions.len() as u64).sum();

        let bills = BillChecker::new(entries);
        drop(reference);
        let mut read_checker = ReadValueChecker::new(reads);
        match self.replay(full_journal_node, index, &digest, &mut read_checker).await {
            Ok(replayed) => {
                report.add("bills", bills.check(&replayed.state));
                report.add("reference ledger", replayed.violations);
            }
            Err(error) => report.add("reference ledger", vec![error]),
        }
        report.cases = bills.cases;
        report.add("read values", read_checker.violations);
        report
    }

    /// Finds a running node whose journal has no gap. Returns it with its entries up to an index.
    async fn complete_stream(&self, index: u64) -> (usize, EntryStream) {
        for node_index in self.cluster.running() {
            let stream = stream_of(&self.cluster, node_index, index).await;
            if stream.from <= 1 {
                return (node_index, stream);
            }
        }
        panic!("no node has a complete journal");
    }

    /// Checks that no node's log names a person.
    fn check_logs(&self, report: &mut CheckReport) {
        let families = self.fixture.families.iter();
        let persons: Vec<&str> =
            families.flat_map(|family| [family.donor.as_str(), &family.beneficiary]).collect();
        for node_index in 0..self.cluster.nodes.len() {
            // A node that has never run has no log file.
            let log = std::fs::read(self.cluster.stderr_path(node_index)).unwrap_or_default();
            let log = String::from_utf8_lossy(&log);
            report.add(
                "nobody named",
                checker::check_no_person_in_log(&format!("node {node_index}"), &log, &persons),
            );
        }
    }

    /// Replays a node's journal in a reference ledger, and compares the results.
    async fn replay(
        &mut self,
        node_index: usize,
        index: u64,
        digest: &str,
        read_checker: &mut ReadValueChecker<'_>,
    ) -> Result<ReferenceLedger, String> {
        // A snapshot makes the journal durable up to its index. Later entries are in the log only.
        let snapshot = self.cluster.snapshot(node_index).await;
        self.cluster.terminate(node_index).await;
        let copy = self.cluster.copy_data(node_index, &format!("replayed-{node_index}-{index}"));
        self.cluster.start_node(node_index).await;
        let mut replayed = replay::replay_data(&copy, index.min(snapshot.index), |index, ledger| {
            read_checker.before_entry(index, ledger)
        })
        .map_err(|error| format!("the journal of node {node_index} cannot be replayed: {error}"))?;
        if replayed.digest() != digest {
            let reference_digest = replayed.digest();
            replayed.violations.push(format!(
                "at index {index} the nodes have the digest {digest}, the reference ledger {reference_digest}"
            ));
        }
        replayed.violations.extend(replayed.audit());
        Ok(replayed)
    }

    /// Sends transactions with an unknown outcome again until it is known. Returns their number.
    async fn resolve_unknown(&self) -> usize {
        let unknown = self.history.unknown();
        let resolved = self.history.resolve(&self.cluster.client(0), &unknown).await;
        resolved.unwrap_or_else(|error| panic!("{error}")).len()
    }
}

impl Drop for Scenario {
    /// Saves the history next to the nodes' data when a test fails.
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Err(error) = self.history.save(&self.cluster.path().join("history.txt"))
        {
            eprintln!("the history could not be saved: {error}");
        }
    }
}

/// Entries with the name of their source, for the messages of violations.
struct NamedStream {
    name: String,
    stream: EntryStream,
}

impl CheckReport {
    /// Checks a stream, and compares it with a complete one.
    fn compare(&mut self, complete: &NamedStream, other: &NamedStream) {
        let expected = NamedEntries { name: &complete.name, entries: &complete.stream.entries };
        let actual = NamedEntries { name: &other.name, entries: &other.stream.entries };
        self.add("stream in order", checker::check_stream_in_order(&other.name, &other.stream.entries));
        self.add("streams equal", checker::check_streams_equal(expected, actual, other.stream.from));
    }

    /// Adds the violations of one check: the first few, and the number of the others.
    pub fn add(&mut self, checker: &str, violations: Violations) {
        const MAX_SHOWN: usize = 4;
        let more = violations.len().saturating_sub(MAX_SHOWN);
        self.violations.extend(
            violations.into_iter().take(MAX_SHOWN).map(|violation| format!("[{checker}] {violation}")),
        );
        if more > 0 {
            self.violations.push(format!("[{checker}] and {more} more"));
        }
    }

    /// Prints a summary, and panics if there are violations.
    pub fn assert_clean(&self, what: &str) {
        eprintln!(
            "{what}: {} transactions up to index {}, {} unknown at first, {} violations",
            self.transactions,
            self.index,
            self.resolved_later,
            self.violations.len()
        );
        assert_clean(&self.violations);
    }
}

/// Reads the entries of a node up to an index, from the first that it still has.
pub async fn stream_of(cluster: &Cluster, node_index: usize, index: u64) -> EntryStream {
    let stream = EntryStream::read(&cluster.client_of(node_index), index).await;
    stream.unwrap_or_else(|error| panic!("node {node_index}: {error}"))
}

/// Watches all entries, and reconnects when nodes fail.
#[derive(Debug)]
pub struct Watcher {
    task: JoinHandle<()>,
    received: watch::Receiver<Received>,
}

/// The progress of a [`Watcher`].
#[derive(Debug, Default)]
struct Received {
    /// All entries before this index were received.
    next_index: u64,
    entries: Vec<Entry>,
    /// The reason why the watcher has ended.
    failure: Option<String>,
}

impl Watcher {
    /// Starts with the first entry.
    pub fn start(client: &Client) -> Watcher {
        let mut watch = client.watch(1).with_transactions();
        let (sender, received) = watch::channel(Received::default());
        let task = tokio::spawn(async move {
            loop {
                let result = tokio::time::timeout(Duration::from_millis(50), watch.next()).await;
                let next = watch.next_index().unwrap_or_default();
                match result {
                    Ok(Ok(entry)) => sender.send_modify(|received| {
                        received.next_index = next;
                        received.entries.push(entry);
                    }),
                    Err(_) => sender.send_modify(|received| received.next_index = next),
                    // The entries so far will be too few, and fail the checks.
                    Ok(Err(error)) => {
                        let failure = format!("the watcher failed: {error}");
                        eprintln!("{failure}");
                        sender.send_modify(|received| received.failure = Some(failure));
                        return;
                    }
                }
            }
        });
        Watcher { task, received }
    }

    /// The reason why it has ended, such as a node that has lost entries which it had sent.
    pub fn failure(&self) -> Option<String> {
        self.received.borrow().failure.clone()
    }

    /// Milliseconds by which the ledger time of the newest entry is ahead of the clock; negative if
    /// it is behind.
    pub fn ledger_skew_ms(&self) -> Option<i64> {
        let received = self.received.borrow();
        let time = received.entries.last()?.time;
        let now = SystemTime::now();
        let ms = |span: Duration| i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
        Some(time.duration_since(now).map_or_else(|lag| -ms(lag.duration()), ms))
    }

    /// The violations of [`checker::check_workload_progress`] so far, after an index.
    fn missing_activity(&self, after_index: u64, transactions: usize) -> Violations {
        checker::check_workload_progress(
            &self.received.borrow().entries,
            after_index,
            transactions,
            REQUIRED_EVENTS,
        )
    }

    /// Waits for all entries up to an index.
    pub async fn entries(&self, index: u64) -> EntryStream {
        let mut received = self.received.clone();
        let reached =
            tokio::time::timeout(STREAM_TIMEOUT, received.wait_for(|received| received.next_index > index))
                .await;
        match reached {
            Ok(Ok(received)) => {
                let entries = received.entries.iter().filter(|entry| entry.index <= index).cloned().collect();
                EntryStream { from: 1, entries }
            }
            Ok(Err(_)) | Err(_) => {
                panic!(
                    "the watcher did not reach index {index}: it is at {}",
                    self.received.borrow().next_index
                )
            }
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.task.abort();
    }
}
