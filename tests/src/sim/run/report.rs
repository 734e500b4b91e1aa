//! Runs all checks at the end of a simulation.

use super::{SimReport, Simulation};
use crate::note;
use crate::read_values::ReadValueChecker;
use crate::replay::{content_digest, replay};
use crate::sim::checker::{Violations, api, audit, journals};
use crate::sim::nodes::read_state;
use client::Outcome;
use std::sync::atomic::Ordering;
use testbed::checker::{self, ReadTime};
use testbed::history::Attempt;

/// The page size when whole journals are read again. It is small, so that there are many pages.
const SMALL_PAGE_BYTES: usize = 5_000;

impl Simulation {
    /// Runs all checks. `last` is the index that every node has applied.
    pub(super) async fn check(&self, last_index: u64) -> SimReport {
        self.stopped.store(true, Ordering::Relaxed);
        for id in self.nodes().up() {
            let Some((node, machine)) = self.nodes().node(id) else { continue };
            let reread = async move {
                node.state().check_disk(&|_| true).map(|again| again.map(|again| again.different))
            };
            match machine.run(reread).await {
                Some(Ok(Some(0))) => {}
                // Nobody may have needed a flipped bit until now.
                Some(Err(fault)) => self.nodes().check_fault(id, &machine, &fault, "cannot be read again"),
                different => self.report_violation(
                    "digests",
                    &format!("memory and disk of node {id} differ: {different:?}"),
                ),
            }
        }
        for id in self.nodes().up() {
            let Some((node, _)) = self.nodes().node(id) else { continue };
            self.read_journal(id, &node);
        }
        let history = self.trace().history(|history| history.clone());
        let log = self.log.lock().clone();
        let mut violations = Violations::new();
        let mut reads = ReadValueChecker::new(&history.reads);
        let mut audits = audit::PeriodicAudit::default();
        let mut digests = self.digests.lock().clone();
        let mut last_content = None;
        let reference = replay(log.values(), |index, state| {
            // A tick may follow the last entry that every node has applied.
            if index > last_index {
                last_content.get_or_insert_with(|| content_digest(state));
            }
            reads.before_entry(index, state);
            audits.before_entry(index, state);
            digests.record_reference(index, state.digest);
        });
        let mut add = |checker: &str, found: Violations| {
            let labelled =
                |violation: &String| format!("[{checker}] {}", self.nodes().strip_folder(violation));
            violations.extend(found.iter().take(5).map(labelled));
        };
        let reference_state = reference.state;
        add("reference ledger", reference.violations);
        add("reads", reads.violations);
        let ops = &history.ops[..];
        let entries = api::entries(&log);
        let read_times: Vec<ReadTime> = history.reads.iter().map(|read| read.time).collect();
        add("real time", checker::real_time(ops, &read_times));
        add("once", checker::acknowledged_once(ops, &entries));
        add("once", checker::only_client_requests(ops, &entries));
        add("audit", audits.violations);
        add("audit", audit::check("the reference ledger", &reference_state));
        add("digests", digests.check());
        for (number, stream) in self.streams.lock().iter().enumerate() {
            let name = format!("watcher {number}");
            let expected = &entries[..entries.partition_point(|entry| entry.index < stream.next)];
            add("streams", checker::stream_in_order(&name, &stream.entries));
            add("streams", checker::streams_equal((&name, &stream.entries), ("the log", expected), 1));
        }
        let mut members = None;
        for id in self.nodes().up() {
            let Some((node, machine)) = self.nodes().node(id) else { continue };
            let name = format!("node {id}");
            let read =
                read_state(node.state(), |reader| (content_digest(reader), audit::check(&name, reader)));
            let (content, findings) = match read {
                Ok(read) => read,
                Err(fault) => {
                    self.nodes().check_fault(id, &machine, &fault, "cannot be read");
                    continue;
                }
            };
            let applied = node.state().applied();
            let received_snapshot = |index| self.clients.net.sent_snapshot(id, index);
            let (incarnation, repaired_until, is_damaged) = self
                .nodes()
                .with_node(id, |sim_node| {
                    (sim_node.incarnation, sim_node.journal_gap_end, sim_node.has_flip_in("journal"))
                })
                .unwrap_or_default();
            let streamed = self.streamed.lock().get(&(id, incarnation)).cloned().unwrap_or_default();
            let allowed = journals::AllowedGaps {
                received_snapshot: &received_snapshot,
                repaired_until,
                is_damaged,
                streamed,
            };
            let read = |from| node.state().journal_read(from, SMALL_PAGE_BYTES);
            add("journals", journals::check(&name, &log, applied.index(), &allowed, read));
            let status = node.consensus().status();
            let known = (status.voters, status.members);
            let agrees = applied.index() != last_index || *members.get_or_insert(known.clone()) == known;
            let violation =
                (!agrees).then(|| format!("{name} has the members {known:?}, another node {members:?}"));
            add("members", violation.into_iter().collect());
            if applied.index() == last_index && Some(content) != last_content {
                add("digests", vec![format!("{name} ends with another state than the reference ledger")]);
            }
            add("audit", findings);
        }
        for id in self.nodes().all() {
            let unexplained =
                self.nodes().with_node(id, |sim_node| std::mem::take(&mut sim_node.unexplained));
            add("nodes", unexplained.unwrap_or_default());
        }
        for violation in &violations {
            note!(self.trace(), "VIOLATION: {violation}");
        }
        violations.splice(0..0, self.violations.lock().iter().cloned());
        let is_unknown = |attempt: &Attempt| matches!(attempt.reply, Ok(Outcome::Unknown(_)));
        let unknown = ops.iter().filter(|op| op.attempts.iter().any(is_unknown));
        SimReport {
            transactions: log.values().map(|record| record.answers.len() as u64).sum(),
            reads: history.reads.len() as u64,
            unknown: unknown.count() as u64,
            digests: digests.count() as u64,
            violations,
            ..SimReport::default()
        }
    }
}
