//! The safety checks at the end of a simulation. The oracle is a reference ledger that replays the
//! log: the clients' history, the watchers' streams and every node must agree with it.

use super::{MAX_VIOLATIONS_PER_CHECK, SimReport, Simulation};
use crate::bills::BillChecker;
use crate::note;
use crate::read_values::ReadValueChecker;
use crate::replay::{content_digest, replay};
use crate::sim::checker::digests::Digests;
use crate::sim::checker::{Log, Violations, api, audit, journals};
use crate::sim::nodes::{SimNodes, read_state};
use crate::sim::trace::SimHistory;
use client::{Entry, Outcome};
use ledger::digest::Digest;
use node::Node;
use node::raft::NodeId;
use std::sync::atomic::Ordering;
use testbed::checker::{self, NamedEntries, TimedRead};
use testbed::history::Attempt;

/// The page size when whole journals are read again. It is small, so that there are many pages.
const SMALL_PAGE_BYTES: usize = 5_000;

/// Collects the violations of the final checks.
struct Findings<'a> {
    nodes: &'a SimNodes,
    violations: Violations,
}

impl Findings<'_> {
    /// Adds the first violations of a check, each with the name of the check.
    fn add(&mut self, checker: &str, violations: Violations) {
        for violation in violations.iter().take(MAX_VIOLATIONS_PER_CHECK) {
            self.violations.push(format!("[{checker}] {}", self.nodes.strip_folder(violation)));
        }
    }
}

impl Simulation {
    /// Runs all checks. Every node has applied `last_index`.
    pub(super) async fn check(&self, last_index: u64) -> SimReport {
        self.stopped.store(true, Ordering::Relaxed);
        self.check_disks().await;
        for id in self.nodes().up() {
            let Some((node, _)) = self.nodes().node(id) else { continue };
            self.read_journal(id, &node);
        }

        // Replay the log, and compare reads and digests on the way.
        let history = self.trace().history(|history| history.clone());
        let log = self.log.lock().clone();
        let mut reads = ReadValueChecker::new(&history.reads);
        let mut audits = audit::PeriodicAudit::default();
        let mut digests: Digests = self.digests.lock().clone();
        let mut final_content = None;
        let reference = replay(log.values(), |index, state| {
            // A tick may follow the last entry that every node has applied.
            if index > last_index {
                final_content.get_or_insert_with(|| content_digest(state));
            }
            reads.before_entry(index, state);
            audits.before_entry(index, state);
            digests.record_reference(index, state.digest);
        });

        let entries = api::entries(&log);
        let mut findings = Findings { nodes: self.nodes(), violations: Violations::new() };
        findings.add("reference ledger", reference.violations);
        findings.add("reads", reads.violations);
        check_history(&history, &entries, &mut findings);
        let bills = BillChecker::new(&entries);
        findings.add("bills", bills.check(&reference.state));
        findings.add("audit", audits.violations);
        findings.add("audit", audit::check("the reference ledger", &reference.state));
        findings.add("digests", digests.check());
        self.check_streams(&entries, &mut findings);
        self.check_final_states(&log, last_index, final_content, &mut findings);
        for id in self.nodes().all() {
            let unexplained =
                self.nodes().with_node(id, |sim_node| std::mem::take(&mut sim_node.unexplained));
            findings.add("nodes", unexplained.unwrap_or_default());
        }

        for violation in &findings.violations {
            note!(self.trace(), "VIOLATION: {violation}");
        }
        let mut violations = self.violations.lock().clone();
        violations.extend(findings.violations);

        let is_unknown = |attempt: &Attempt| matches!(attempt.reply, Ok(Outcome::Unknown(_)));
        let unknown = history.ops.iter().filter(|op| op.attempts.iter().any(is_unknown));
        SimReport {
            transactions: log.values().map(|record| record.answers.len() as u64).sum(),
            cases: bills.cases,
            reads: history.reads.len() as u64,
            unknown: unknown.count() as u64,
            digests: digests.count() as u64,
            violations,
            ..SimReport::default()
        }
    }

    /// Checks that each node's state on disk equals the one in its memory.
    async fn check_disks(&self) {
        for id in self.nodes().up() {
            let Some((node, machine)) = self.nodes().node(id) else { continue };
            let count_differences = async move {
                node.state().check_disk(&|_| true).map(|check| check.map(|check| check.different))
            };
            match machine.run(count_differences).await {
                Some(Ok(Some(0))) => {}
                // This may be the first read of a flipped bit.
                Some(Err(fault)) => self.nodes().check_fault(id, &machine, &fault, "cannot be read again"),
                different => self.report_violation(
                    "digests",
                    &format!("memory and disk of node {id} differ: {different:?}"),
                ),
            }
        }
    }

    /// Checks that each watcher has received every entry once, in order.
    fn check_streams(&self, entries: &[Entry], findings: &mut Findings<'_>) {
        for (number, stream) in self.streams.lock().iter().enumerate() {
            let name = format!("watcher {number}");
            let expected = &entries[..entries.partition_point(|entry| entry.index < stream.next)];
            findings.add("streams", checker::check_stream_in_order(&name, &stream.entries));
            let watched = NamedEntries { name: &name, entries: &stream.entries };
            let logged = NamedEntries { name: "the log", entries: expected };
            findings.add("streams", checker::check_streams_equal(watched, logged, 1));
        }
    }

    /// Checks each node's journal, membership, records and audit.
    fn check_final_states(
        &self,
        log: &Log,
        last_index: u64,
        final_content: Option<Digest>,
        findings: &mut Findings<'_>,
    ) {
        let mut members = None;
        for id in self.nodes().up() {
            let Some((node, machine)) = self.nodes().node(id) else { continue };
            let name = format!("node {id}");
            let read =
                read_state(node.state(), |reader| (content_digest(reader), audit::check(&name, reader)));
            let (content, audit_violations) = match read {
                Ok(read) => read,
                Err(fault) => {
                    self.nodes().check_fault(id, &machine, &fault, "cannot be read");
                    continue;
                }
            };

            let applied = node.state().applied().index();
            let entered = node::host::enter(machine.clone());
            findings.add("journals", self.check_journal(id, &node, log, applied));
            drop(entered);

            let status = node.consensus().status();
            if applied == last_index {
                let known = (status.voters, status.members);
                if *members.get_or_insert(known.clone()) != known {
                    findings.add(
                        "members",
                        vec![format!("{name} has the members {known:?}, another node {members:?}")],
                    );
                }
                if Some(content) != final_content {
                    findings.add(
                        "digests",
                        vec![format!("{name} ends with another state than the reference ledger")],
                    );
                }
            }
            findings.add("audit", audit_violations);
        }
    }

    fn check_journal(&self, id: NodeId, node: &Node, log: &Log, applied: u64) -> Violations {
        let incarnation = self.nodes().with_node(id, |sim_node| sim_node.incarnation).unwrap_or_default();
        let all = self.nodes().all();
        let repaired_until = |id: &NodeId| self.nodes().with_node(*id, |sim_node| sim_node.journal_gap_end);
        let allowed = journals::AllowedGaps {
            // What remains of a gap after a backfill ends where the gap of another node does.
            received_snapshot: &|index| all.iter().any(|id| self.clients.net.sent_snapshot(*id, index)),
            repaired_until: all.iter().filter_map(repaired_until).max().unwrap_or_default(),
            is_damaged: self
                .nodes()
                .with_node(id, |sim_node| sim_node.has_flip_in("journal") || sim_node.has_flip_in("backfill"))
                .unwrap_or_default(),
            streamed: self.streamed.lock().get(&(id, incarnation)).cloned().unwrap_or_default(),
        };
        let read_page = |from| node.state().journal_read(from, SMALL_PAGE_BYTES);
        journals::check(&format!("node {id}"), log, applied, &allowed, read_page)
    }
}

/// Checks that the history is linearizable, and that each transaction took effect exactly once.
fn check_history(history: &SimHistory, entries: &[Entry], findings: &mut Findings<'_>) {
    let read_times: Vec<TimedRead> = history.reads.iter().map(|read| read.time).collect();
    findings.add("real time", checker::check_real_time_order(&history.ops, &read_times));
    findings.add("once", checker::check_acknowledged_once(&history.ops, entries));
    findings.add("once", checker::check_only_client_requests(&history.ops, entries));
}
