//! A cluster with test data, a load and all checks.

use crate::cluster::{Cluster, Options};
use crate::harness::{assert_clean, rng, wait_for};
use crate::read_values::{ObservedRead, ReadValueChecker};
use crate::recorder::World;
use crate::replay;
use crate::traffic::{Load, LoadConfig};
use client::{Client, Entry};
use rand::rngs::StdRng;
use std::time::{Duration, Instant, SystemTime};
use testbed::checker::{self, ReadTime, Violations};
use testbed::cluster::CONVERGE_MAX;
use testbed::entries::{EntryStream, STREAM_MAX};
use testbed::history::History;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// The kinds of event that every load must cause.
const KINDS: &[&str] = &["Settled", "Refunded", "QuotaSet", "QuotaReduced", "AccountCredited", "Refused"];

/// A cluster under test.
#[derive(Debug)]
pub struct Scenario {
    pub seed: u64,
    pub cluster: Cluster,
    /// Every call of the clients.
    pub history: History,
    /// The test data that the load works with.
    pub world: World,
    /// The last log index of the setup. Later entries are those of the load.
    pub setup_index: u64,
    /// Random numbers for the faults.
    pub rng: StdRng,
    /// Watches all entries from the start.
    pub follower: Follower,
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
    pub settled_later: usize,
}

impl Scenario {
    /// Starts a cluster, creates the test data, and starts to follow the entries.
    pub async fn start(seed: u64, options: Options) -> Scenario {
        Scenario::with_cluster(seed, Cluster::start(options).await).await
    }

    /// Creates the test data in a cluster, and starts to follow the entries.
    pub async fn with_cluster(seed: u64, cluster: Cluster) -> Scenario {
        let started = Instant::now();
        let history = History::new();
        let world = World::create(&cluster.client(0), &history, seed).await;
        let setup_index = history.last_index();
        let follower = Follower::start(&cluster.client(0));
        eprintln!(
            "set up a cluster of {} nodes in {:.1} s",
            cluster.nodes.len(),
            started.elapsed().as_secs_f64()
        );
        Scenario { seed, cluster, history, world, setup_index, rng: rng(seed, 2), follower }
    }

    /// Starts a load on all nodes. Loads with different `part` use different random numbers.
    pub fn load(&self, part: u64, config: &LoadConfig) -> Load {
        let clients: Vec<Client> =
            (0..self.cluster.nodes.len()).map(|place| self.cluster.client(place)).collect();
        Load::start(self.seed.wrapping_add(part << 32), config, &clients, &self.history, &self.world)
    }

    /// Waits until the load has started so many more calls.
    pub async fn progress(&self, calls: usize) {
        let wanted = self.history.sent() + calls;
        let what = format!("{calls} more calls under load");
        wait_for(CONVERGE_MAX, what, async || (self.history.sent() >= wanted).then_some(())).await;
    }

    /// Stops a load once it has done enough for the checks: so many transactions, and every kind of
    /// event. That works on machines of any speed.
    pub async fn stop(&self, load: Load, transactions: usize) {
        let what = format!("{transactions} transactions and every kind of event under load");
        wait_for(CONVERGE_MAX, what, async || {
            self.follower.missing_activity(self.setup_index, transactions).is_empty().then_some(())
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
        let mut report = CheckReport { settled_later: self.settle_unknown().await, ..CheckReport::default() };
        let nodes = self.cluster.converged().await;
        report.add("digests equal", checker::digests_equal(&nodes));
        let digest = nodes[0].digest.clone();
        report.index = nodes[0].digest_index;
        let index = report.index;

        // Keeps one stream in memory, and compares the others with it one by one.
        let mut whole = None;
        for place in self.cluster.running() {
            let stream = stream_of(&self.cluster, place, index).await;
            if stream.from <= 1 {
                whole = Some((place, stream));
                break;
            }
        }
        let (keeper, whole) = whole.expect("a node with a complete journal");
        let known = (format!("node {keeper}"), whole);
        report.add("stream in order", checker::stream_in_order(&known.0, &known.1.entries));
        for place in self.cluster.running().into_iter().filter(|place| *place != keeper) {
            let stream = stream_of(&self.cluster, place, index).await;
            report.compare(&known, &(format!("node {place}"), stream));
        }
        report.compare(&known, &("the follower".into(), self.follower.entries(index).await));
        let ops = self.history.ops();
        let entries = &known.1.entries;
        report.add("acknowledged once", checker::acknowledged_once(&ops, entries));
        report.add("only client requests", checker::only_client_requests(&ops, entries));
        report.add("all known", checker::all_known(&ops));
        let read_times: Vec<ReadTime> = reads.iter().map(|read| read.time).collect();
        report.add("real time", checker::real_time(&ops, &read_times));
        report.add("as expected", checker::as_expected(&ops));
        report.add("not vacuous", checker::not_vacuous(entries, self.setup_index, transactions, KINDS));
        let families = self.world.families.iter();
        let persons: Vec<&str> =
            families.flat_map(|family| [family.donor.as_str(), &family.beneficiary]).collect();
        for place in 0..self.cluster.nodes.len() {
            // A node that has never run has no log file.
            let log = std::fs::read(self.cluster.stderr_path(place)).unwrap_or_default();
            let log = String::from_utf8_lossy(&log);
            report.add("nobody named", checker::no_person_in_log(&format!("node {place}"), &log, &persons));
        }
        report.transactions = entries.iter().map(|entry| entry.decisions.len() as u64).sum();

        drop(known);
        let mut shown = ReadValueChecker::new(reads);
        report.add("reference ledger", self.replay(keeper, index, &digest, &mut shown).await);
        report.add("read values", shown.violations);
        report
    }

    /// Replays a node's journal in a reference ledger, and compares the results.
    async fn replay(
        &mut self,
        place: usize,
        index: u64,
        digest: &str,
        shown: &mut ReadValueChecker<'_>,
    ) -> Violations {
        // A snapshot makes the journal durable up to its index. Later entries are in the log only.
        let snapshot = self.cluster.snapshot(place).await;
        self.cluster.terminate(place).await;
        let copy = self.cluster.copy_data(place, &format!("replayed-{place}-{index}"));
        self.cluster.start_node(place).await;
        let replayed = match replay::replay_data(&copy, index.min(snapshot.index), |index, ledger| {
            shown.before(index, ledger)
        }) {
            Ok(replayed) => replayed,
            Err(problem) => {
                return vec![format!("the journal of node {place} cannot be replayed: {problem}")];
            }
        };
        let mut violations = replayed.violations.clone();
        if replayed.digest() != digest {
            let second = replayed.digest();
            violations.push(format!(
                "at index {index} the nodes have the digest {digest}, the reference ledger {second}"
            ));
        }
        violations.extend(replayed.audit());
        violations
    }

    /// Sends transactions with an unknown outcome again until it is known. Returns their number.
    async fn settle_unknown(&self) -> usize {
        let unknown = self.history.unknown();
        let settled = self.history.settle(&self.cluster.client(0), &unknown).await;
        settled.unwrap_or_else(|error| panic!("{error}")).len()
    }
}

impl Drop for Scenario {
    /// Saves the history next to the nodes' data when a test fails.
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Err(problem) = self.history.save(&self.cluster.path().join("history.txt"))
        {
            eprintln!("the history could not be saved: {problem}");
        }
    }
}

impl CheckReport {
    /// Checks a stream, and compares it with a complete one.
    fn compare(&mut self, whole: &(String, EntryStream), other: &(String, EntryStream)) {
        let ours = (whole.0.as_str(), &whole.1.entries[..]);
        let theirs = (other.0.as_str(), &other.1.entries[..]);
        self.add("stream in order", checker::stream_in_order(theirs.0, theirs.1));
        self.add("streams equal", checker::streams_equal(ours, theirs, other.1.from));
    }

    /// Adds the violations of one check: the first few, and the number of the others.
    pub fn add(&mut self, checker: &str, violations: Violations) {
        const SHOWN: usize = 4;
        let more = violations.len().saturating_sub(SHOWN);
        self.violations
            .extend(violations.into_iter().take(SHOWN).map(|violation| format!("[{checker}] {violation}")));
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
            self.settled_later,
            self.violations.len()
        );
        assert_clean(&self.violations);
    }
}

/// Reads the entries of a node up to an index, from the first that it still has.
pub async fn stream_of(cluster: &Cluster, place: usize, index: u64) -> EntryStream {
    let stream = EntryStream::read(&cluster.client_of(place), index).await;
    stream.unwrap_or_else(|error| panic!("node {place}: {error}"))
}

/// Watches all entries, and reconnects when nodes fail.
#[derive(Debug)]
pub struct Follower {
    task: JoinHandle<()>,
    seen: watch::Receiver<(u64, Vec<Entry>)>,
}

impl Follower {
    /// Starts with the first entry.
    pub fn start(client: &Client) -> Follower {
        let mut watch = client.watch(1).with_transactions();
        let (sender, seen) = watch::channel((0, Vec::new()));
        let task = tokio::spawn(async move {
            loop {
                let told = tokio::time::timeout(Duration::from_millis(50), watch.next()).await;
                let next = watch.next_index().unwrap_or_default();
                match told {
                    Ok(Ok(entry)) => sender.send_modify(|(reached, entries)| {
                        *reached = next;
                        entries.push(entry);
                    }),
                    Err(_) => sender.send_modify(|(reached, _)| *reached = next),
                    // The entries so far will be too few, and fail the checks.
                    Ok(Err(error)) => {
                        eprintln!("the follower failed: {error}");
                        return;
                    }
                }
            }
        });
        Follower { task, seen }
    }

    /// Milliseconds by which the ledger time of the newest entry is ahead of the clock; negative if
    /// it is behind.
    pub fn ahead_ms(&self) -> Option<i64> {
        let seen = self.seen.borrow();
        let time = seen.1.last()?.time;
        let now = SystemTime::now();
        let ms = |span: Duration| i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
        Some(time.duration_since(now).map_or_else(|behind| -ms(behind.duration()), ms))
    }

    /// The violations of [`checker::not_vacuous`] so far, after an index.
    fn missing_activity(&self, behind: u64, transactions: usize) -> Violations {
        checker::not_vacuous(&self.seen.borrow().1, behind, transactions, KINDS)
    }

    /// Waits for all entries up to an index.
    pub async fn entries(&self, index: u64) -> EntryStream {
        let mut seen = self.seen.clone();
        let reached = tokio::time::timeout(STREAM_MAX, seen.wait_for(|(reached, _)| *reached > index)).await;
        match reached {
            Ok(Ok(seen)) => {
                let entries = seen.1.iter().filter(|entry| entry.index <= index).cloned().collect();
                EntryStream { from: 1, entries }
            }
            Ok(Err(_)) | Err(_) => {
                panic!("the follower did not reach index {index}: it is at {}", self.seen.borrow().0)
            }
        }
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.task.abort();
    }
}
