//! Background tasks of a simulation. They restart nodes, read journals and digests, and watch the
//! entries.

use super::{JOURNAL_PAGE_BYTES, Simulation, WatchedStream};
use crate::note;
use crate::sim::coverage::FaultEffect;
use crate::sim::nodes::NodeEvent;
use crate::sim::scheduler::rng;
use futures::StreamExt;
use node::raft::consensus::Role;
use node::raft::{NodeId, clocks};
use proto::encoded::ledger_server::Ledger;
use proto::v1::watch_response::Kind;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The most that ledger time may be ahead of real time, in milliseconds. It may be an hour while
/// two clocks disagree and neither is known to be right.
const MAX_LEDGER_AHEAD_MS: u64 = 3_660_000;

impl Simulation {
    /// Restarts nodes that are down, takes down those that have stopped, and records the phase of
    /// the cluster.
    pub(super) async fn supervise(
        self: Arc<Self>,
        mut events: mpsc::UnboundedReceiver<NodeEvent>,
        mut power_cuts: mpsc::UnboundedReceiver<u64>,
    ) {
        let mut random = rng(self.injector.config.seed, 12);
        loop {
            tokio::select! {
                biased;
                Some(machine) = power_cuts.recv() => {
                    if let Some(node) = self.nodes().node_on(machine) {
                        note!(self.trace(), "node {node} loses its power during a write");
                        self.injector.coverage.hit(FaultEffect::PowerCut);
                        self.nodes().crash(node, false).await;
                    }
                }
                Some(NodeEvent::Stopped(node, machine, fault)) = events.recv() => {
                    if self.nodes().node_on(machine) == Some(node) {
                        note!(self.trace(), "node {node} stops: {}", self.nodes().strip_folder(&fault.to_string()));
                        if let node::platform::fault::Fault::Diverged { .. } = fault {
                            self.report_violation("digests", &format!("node {node}: {fault}"));
                        } else if let Some((_, machine)) = self.nodes().node(node) {
                            self.nodes().check_fault(node, &machine, &fault, "stopped");
                        }
                        self.nodes().crash(node, true).await;
                        if let node::platform::fault::Fault::WrongDirectory { .. } = fault {
                            self.nodes().follow_advice(node, &fault);
                        }
                    }
                }
                () = tokio::time::sleep(Duration::from_millis(20)) => {}
            }
            self.nodes().free_disks(false);
            for node in self.nodes().up() {
                let ignoring_sync_errors =
                    self.nodes().node(node).is_some_and(|(_, machine)| machine.ignores_sync_errors());
                if ignoring_sync_errors && self.ignoring_sync_errors.lock().insert(node) {
                    self.report_violation(
                        "nodes",
                        &format!("node {node} goes on although its log syncs fail"),
                    );
                }
            }
            for node in self.nodes().all() {
                let unexplained =
                    self.nodes().with_node(node, |sim_node| std::mem::take(&mut sim_node.unexplained));
                for violation in unexplained.unwrap_or_default() {
                    self.report_violation("nodes", &violation);
                }
            }
            let changing = self.injector.running_changes.load(Ordering::Relaxed) > 0;
            self.injector.coverage.enter(self.nodes().phase(changing));
            for node in self.nodes().down() {
                let stays_down = self.nodes().with_node(node, |sim_node| {
                    sim_node.down_until.is_some_and(|until| Instant::now() < until)
                });
                // Nodes do not all start at the same instant.
                if stays_down == Some(false) && random.random_ratio(1, 3) {
                    let this = self.clone();
                    node::platform::spawn(async move { this.nodes().start(node).await });
                }
            }
        }
    }

    /// Reads the nodes' journals and digests all the time.
    pub(super) async fn observe(self: Arc<Self>) {
        while !self.stopped.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(100)).await;
            for id in self.nodes().up() {
                let Some((node, machine)) = self.nodes().node(id) else { continue };
                let this = self.clone();
                machine.run(async move { this.read_journal(id, &node) }).await;
            }
        }
    }

    pub(super) fn read_journal(&self, id: NodeId, node: &node::Node) {
        let mut next = self.cursors.lock().get(&id).copied().unwrap_or(1);
        let incarnation = self.nodes().with_node(id, |sim_node| sim_node.incarnation).unwrap_or_default();
        loop {
            // A node with a fault reports it itself.
            let Ok(page) = node.state().journal_read(next, JOURNAL_PAGE_BYTES) else { return };
            let mut log = self.log.lock();
            self.streamed
                .lock()
                .entry((id, incarnation))
                .or_default()
                .extend(page.entries.iter().map(|entry| entry.index));
            for record in page.entries {
                match log.get(&record.index) {
                    Some(known) if *known != record => {
                        let index = record.index;
                        drop(log);
                        self.report_violation(
                            "journals",
                            &format!("node {id} has another entry {index} than other nodes"),
                        );
                        return;
                    }
                    Some(_) => {}
                    None => drop(log.insert(record.index, record)),
                }
            }
            drop(log);
            // A new node was not away, and a gap after damage needs no snapshot from the leader.
            if let Some((from, to)) = page.missing
                && self.gaps.lock().insert((id, from))
                && from > 1
                && self.clients.net.sent_snapshot(id, to)
                && self.nodes().with_node(id, |sim_node| sim_node.journal_gap_end) < Some(to)
            {
                self.injector.coverage.hit(FaultEffect::LongAbsence);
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
        if applied + 10 > newest {
            self.nodes().with_node(id, |sim_node| sim_node.damaged = false);
        }
        let aligned = applied.saturating_sub(applied % 16);
        for index in [applied, aligned] {
            if let Some(root) = node.state().digest_at(index) {
                let violations = self.digests.lock().record_node(id, index, root);
                violations.iter().for_each(|violation| self.report_violation("digests", violation));
            }
        }
        self.count_clock_effects(id, node, applied);
        self.check_time(id, node);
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
        let mut random = rng(self.injector.config.seed, 20 + number as u64);
        let stream_index = {
            let mut streams = self.streams.lock();
            streams.push(WatchedStream { next: 1, entries: Vec::new() });
            streams.len() - 1
        };
        while !self.stopped.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(random.random_range(20..200))).await;
            let up = self.nodes().up();
            let Some((node, machine)) = up.choose(&mut random).and_then(|id| self.nodes().node(*id)) else {
                continue;
            };
            let from = self.streams.lock()[stream_index].next;
            let this = self.clone();
            let duration = Duration::from_millis(random.random_range(100..4_000));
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
            // The time limit applies on the node's machine. Otherwise two streams could add the
            // same entries.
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
