//! Background tasks of a simulation. They restart nodes, read journals and digests, and watch the entries.

use super::{JOURNAL_PAGE_BYTES, SUPERVISE_INTERVAL, Simulation, WatchedStream};
use crate::note;
use crate::sim::coverage::FaultEffect;
use crate::sim::machine::CrashKind;
use crate::sim::nodes::NodeEvent;
use crate::sim::random::{rng, stream};
use crate::sim::scheduler::MachineId;
use futures::StreamExt;
use node::host::fault::Fault;
use node::raft::consensus::Role;
use node::raft::{NodeId, clocks};
use node::state::JournalRecord;
use proto::encoded::ledger_server::Ledger;
use proto::v1::watch_response::Kind;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The most that ledger time may be ahead of real time, in milliseconds. It may be an hour while
/// two clocks disagree and neither is known to be right.
const MAX_LEDGER_AHEAD_MS: u64 = 3_660_000;
const OBSERVE_INTERVAL: Duration = Duration::from_millis(100);
/// A damaged node has caught up when it lags by fewer entries.
const CAUGHT_UP_LAG_ENTRIES: u64 = 10;
/// Digests are also sampled at multiples of this index, so that several nodes report the same ones.
const DIGEST_INTERVAL_ENTRIES: u64 = 16;

impl Simulation {
    /// Restarts nodes that are down, takes down those that have stopped, and records the phase of
    /// the cluster.
    pub(super) async fn supervise(
        self: Arc<Self>,
        mut events: mpsc::UnboundedReceiver<NodeEvent>,
        mut power_cuts: mpsc::UnboundedReceiver<MachineId>,
    ) {
        let mut rng = rng(self.injector.config.seed, stream::SUPERVISOR);
        loop {
            tokio::select! {
                biased;
                Some(machine) = power_cuts.recv() => self.handle_power_cut(machine).await,
                Some(NodeEvent::Stopped(node, machine, fault)) = events.recv() => {
                    self.handle_stop(node, machine, &fault).await;
                }
                () = tokio::time::sleep(SUPERVISE_INTERVAL) => {}
            }

            self.nodes().free_expired_disks();
            self.check_nodes();
            let is_changing = self.injector.running_changes.load(Ordering::Relaxed) > 0;
            self.injector.coverage.enter(self.nodes().phase(is_changing));
            self.restart_nodes(&mut rng);
        }
    }

    async fn handle_power_cut(&self, machine: MachineId) {
        let Some(node) = self.nodes().node_on(machine) else { return };
        note!(self.trace(), "node {node} loses its power during a write");
        self.injector.coverage.hit(FaultEffect::PowerCut);
        self.nodes().crash(node, CrashKind::PowerCut).await;
    }

    /// Takes down a node that has stopped by itself, and checks that it had a reason.
    async fn handle_stop(&self, node: NodeId, machine: MachineId, fault: &Fault) {
        if self.nodes().node_on(machine) != Some(node) {
            return;
        }
        note!(self.trace(), "node {node} stops: {}", self.nodes().strip_folder(&fault.to_string()));
        if let Fault::Diverged { .. } = fault {
            self.report_violation("digests", &format!("node {node}: {fault}"));
        } else if let Some((_, machine)) = self.nodes().node(node) {
            self.nodes().check_fault(node, &machine, fault, "stopped");
        }

        self.nodes().crash(node, CrashKind::Kill).await;
        if let Fault::WrongDirectory { .. } = fault {
            self.nodes().follow_advice(node, fault);
        }
    }

    /// Reports nodes that ignore failed log syncs, and faults that no damage explains.
    fn check_nodes(&self) {
        for node in self.nodes().up() {
            let ignores_errors =
                self.nodes().node(node).is_some_and(|(_, machine)| machine.ignores_sync_errors());
            if ignores_errors && self.ignoring_sync_errors.lock().insert(node) {
                self.report_violation("nodes", &format!("node {node} goes on although its log syncs fail"));
            }
        }
        for node in self.nodes().all() {
            let unexplained =
                self.nodes().with_node(node, |sim_node| std::mem::take(&mut sim_node.unexplained));
            for violation in unexplained.unwrap_or_default() {
                self.report_violation("nodes", &violation);
            }
        }
    }

    /// Starts nodes whose downtime is over.
    fn restart_nodes(self: &Arc<Self>, rng: &mut SmallRng) {
        for node in self.nodes().down() {
            let stays_down = self
                .nodes()
                .with_node(node, |sim_node| sim_node.down_until.is_some_and(|until| Instant::now() < until));
            // Nodes do not all start at the same instant.
            if stays_down == Some(false) && rng.random_ratio(1, 3) {
                let this = self.clone();
                node::host::spawn(async move { this.nodes().start(node).await });
            }
        }
    }

    /// Reads the nodes' journals and digests all the time.
    pub(super) async fn observe(self: Arc<Self>) {
        while !self.stopped.load(Ordering::Relaxed) {
            tokio::time::sleep(OBSERVE_INTERVAL).await;
            for id in self.nodes().up() {
                let Some((node, machine)) = self.nodes().node(id) else { continue };
                let this = self.clone();
                machine.run(async move { this.read_journal(id, &node) }).await;
            }
        }
    }

    /// Reads the new entries of a node's journal into the log, and samples its digests and its time.
    pub(super) fn read_journal(&self, id: NodeId, node: &node::Node) {
        let mut next = self.cursors.lock().get(&id).copied().unwrap_or(1);
        let incarnation = self.nodes().with_node(id, |sim_node| sim_node.incarnation).unwrap_or_default();
        loop {
            // A node with a fault reports it itself.
            let Ok(page) = node.state().journal_read(next, JOURNAL_PAGE_BYTES) else { return };
            let indexes = page.entries.iter().map(|entry| entry.index);
            self.streamed.lock().entry((id, incarnation)).or_default().extend(indexes);
            if let Err(index) = self.merge_into_log(page.entries) {
                self.report_violation(
                    "journals",
                    &format!("node {id} has another entry {index} than other nodes"),
                );
                return;
            }
            if let Some((from, to)) = page.missing {
                self.count_gap(id, from, to);
            }

            let has_more = page.next > next && page.next <= page.covered;
            next = next.max(page.next);
            if !has_more {
                break;
            }
        }
        self.cursors.lock().insert(id, next);

        let applied = node.state().applied().index();
        let newest = self.log.lock().last_key_value().map_or(0, |(index, _)| *index);
        if applied + CAUGHT_UP_LAG_ENTRIES > newest {
            self.nodes().with_node(id, |sim_node| sim_node.damaged = false);
        }
        self.sample_digests(id, node, applied);
        self.count_clock_effects(id, node, applied);
        self.check_time(id, node);
    }

    /// Adds entries to the log. Stops at one that differs from the log's, and returns its index.
    fn merge_into_log(&self, records: Vec<JournalRecord>) -> Result<(), u64> {
        let mut log = self.log.lock();
        for record in records {
            match log.get(&record.index) {
                Some(known) if *known != record => return Err(record.index),
                Some(_) => {}
                None => {
                    log.insert(record.index, record);
                }
            }
        }
        Ok(())
    }

    /// Counts a new gap in a journal as a long absence, if the node has caught up by a snapshot.
    fn count_gap(&self, id: NodeId, from: u64, to: u64) {
        let is_new = self.gaps.lock().insert((id, from));
        // A new node was not absent, and a gap after damage needs no snapshot from the leader.
        if is_new
            && from > 1
            && self.clients.net.sent_snapshot(id, to)
            && self.nodes().with_node(id, |sim_node| sim_node.journal_gap_end) < Some(to)
        {
            self.injector.coverage.hit(FaultEffect::LongAbsence);
        }
    }

    fn sample_digests(&self, id: NodeId, node: &node::Node, applied: u64) {
        let aligned = applied - applied % DIGEST_INTERVAL_ENTRIES;
        for index in [applied, aligned] {
            let Some(digest) = node.state().digest_at(index) else { continue };
            let violations = self.digests.lock().record_node(id, index, digest);
            for violation in violations {
                self.report_violation("digests", &violation);
            }
        }
    }

    /// Counts changed clocks with which a leader has stamped an applied entry.
    fn count_clock_effects(&self, id: NodeId, node: &node::Node, applied: u64) {
        let status = node.consensus().status();
        let log = self.log.lock();
        self.injector.clock_changes.lock().retain(|change| {
            if change.node != id {
                return true;
            }
            // While the node leads in this term, no other node adds to its log.
            let leads = status.role == Role::Leader && status.term == change.term;
            let stamped = log.range(change.last_log + 1..).next().is_some_and(|(index, _)| *index <= applied);
            let took_effect = match change.fault {
                FaultEffect::ClockOff => !leads && clocks::is_skewed(node.consensus().clock_skew_ms()),
                _ => leads && stamped,
            };
            if took_effect {
                self.injector.coverage.hit_in(change.fault, change.phase);
            }
            leads && !took_effect
        });
    }

    /// Checks that ledger time is not far ahead of real time.
    fn check_time(&self, id: NodeId, node: &node::Node) {
        let ahead_ms = node.state().applied().time.0.saturating_sub(self.clients.now().0);
        if ahead_ms > MAX_LEDGER_AHEAD_MS {
            self.report_violation("time", &format!("ledger time is {ahead_ms} ms ahead at node {id}"));
        }
    }

    /// Watches all entries from the first one, at one node after another.
    pub(super) async fn watch(self: Arc<Self>, number: usize) {
        let mut rng = rng(self.injector.config.seed, stream::watcher(number as u64));
        let stream_index = {
            let mut streams = self.streams.lock();
            streams.push(WatchedStream { next: 1, entries: Vec::new() });
            streams.len() - 1
        };
        while !self.stopped.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(rng.random_range(20..200))).await;
            let up = self.nodes().up();
            let Some((node, machine)) = up.choose(&mut rng).and_then(|id| self.nodes().node(*id)) else {
                continue;
            };
            let from = self.streams.lock()[stream_index].next;
            let this = self.clone();
            let duration = Duration::from_millis(rng.random_range(100..4_000));
            let watching = async move {
                let request = proto::v1::WatchRequest {
                    from_index: Some(from),
                    with_transactions: true,
                    ..Default::default()
                };
                let mut request = tonic::Request::new(request);
                request.extensions_mut().insert(node::trust::identity::Identity::Anyone);
                let Ok(stream) = node.ledger_service().watch(request).await else {
                    return;
                };
                drop(node);
                let mut stream = stream.into_inner();
                while let Some(Ok(response)) = stream.next().await {
                    this.add_to_stream(stream_index, response);
                }
            };
            // The time limit applies on the node's machine. Otherwise two streams could add the same entries.
            machine.run(tokio::time::timeout(duration, watching)).await;
        }
    }

    fn add_to_stream(&self, stream_index: usize, response: proto::v1::WatchResponse) {
        let stream = &mut self.streams.lock()[stream_index];
        match response.kind {
            Some(Kind::Entry(entry)) => {
                stream.next = entry.index + 1;
                stream.entries.push(client::Entry::from_proto(entry).expect("a well-formed entry"));
            }
            Some(Kind::Heartbeat(heartbeat)) => stream.next = stream.next.max(heartbeat.next),
            None => {}
        }
    }
}
