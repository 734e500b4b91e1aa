//! Runs the ledger's audit over the state of a running node, or over the files of a stopped one. The audit
//! does not block a running node.

use crate::offline::data_dir::DataDir;
use crate::raft::NodeId;
use host::fault::Fault;
use proto::v1 as pb;
use state::{DiskCheck, State, StateSettings};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

/// The number of the invariant that only the node can check: the state in memory is the same as on disk.
const MEMORY_INVARIANT_NUMBER: u32 = 18;

/// The progress of an audit.
#[derive(Debug, Default)]
pub struct AuditProgress {
    records: AtomicU64,
    stopped: AtomicBool,
}

impl AuditProgress {
    /// The number of records that have been read.
    pub fn records_read(&self) -> u64 {
        self.records.load(Ordering::Relaxed)
    }

    /// Stops the audit at its next read.
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::Relaxed);
    }
}

/// The reason why an audit ended early.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AuditError {
    /// The audit was stopped.
    #[error("the audit was stopped")]
    Stopped,
    /// The state cannot be read.
    #[error(transparent)]
    Fault(#[from] Fault),
}

/// Audits the current state as it is on disk. The node goes on meanwhile. Fails with the reason why the audit
/// ended early. A violated invariant is a finding, not an error.
pub fn audit(state: &State, node: NodeId, progress: &AuditProgress) -> Result<pb::AuditReport, AuditError> {
    let started = Instant::now();
    let should_continue = |records: usize| {
        progress.records.fetch_add(records as u64, Ordering::Relaxed);
        !progress.stopped.load(Ordering::Relaxed)
    };
    let check = state.check_disk(&should_continue)?.ok_or(AuditError::Stopped)?;
    let audit = state.audit(&check, &should_continue)?.ok_or(AuditError::Stopped)?;
    let DiskCheck { applied, same, different, .. } = check;
    let findings = |number: u8| {
        audit.findings.iter().filter(|finding| finding.invariant.number() == number).count() as u64
    };

    let of_ledger = audit.checks.iter().map(|(invariant, checked)| pb::AuditedInvariant {
        number: invariant.number().into(),
        what: invariant.counts().into(),
        checked: *checked,
        findings: findings(invariant.number()),
    });
    let (of_node, differs) = compare_memory_with_disk(same, different);
    let mut invariants: Vec<_> = of_ledger.chain([of_node]).collect();
    invariants.sort_by_key(|invariant| invariant.number);

    let listed = audit.findings.iter().map(|finding| pb::AuditFinding {
        invariant: finding.invariant.number().into(),
        place: finding.record.clone(),
        what: finding.message.into(),
    });
    Ok(pb::AuditReport {
        node,
        index: applied.index(),
        digest: hex::encode(applied.digest),
        invariants,
        findings: listed.chain(differs).collect(),
        more_findings: audit.omitted,
        took_ms: started.elapsed().as_millis() as u64,
    })
}

/// Reports on the invariant that only the node can check, given the numbers of equal and of different parts.
fn compare_memory_with_disk(same: u64, different: u64) -> (pb::AuditedInvariant, Option<pb::AuditFinding>) {
    let what = "parts of the state that are the same in memory and on disk".into();
    let finding = (different > 0).then(|| pb::AuditFinding {
        invariant: MEMORY_INVARIANT_NUMBER,
        place: "the state in memory".into(),
        what: "it is not the one on disk".into(),
    });
    (
        pb::AuditedInvariant {
            number: MEMORY_INVARIANT_NUMBER,
            what,
            checked: same + different,
            findings: different,
        },
        finding,
    )
}

/// Audits the files of a stopped node. The state is opened as in a normal start. Later log entries are
/// not read. Fails if the directory is in use, is not a node's, or cannot be read.
pub fn audit_stopped(dir: &Path, progress: &AuditProgress) -> Result<pb::AuditReport, AuditError> {
    let data_dir = DataDir::open(dir)?;
    let state = State::open(dir, StateSettings { cluster: data_dir.cluster(), ..StateSettings::offline() })?;
    let report = audit(&state, data_dir.node, progress);
    state.close();
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_differs_in_memory_is_a_finding() {
        let (invariant, finding) = compare_memory_with_disk(6, 1);
        assert_eq!((invariant.number, invariant.checked, invariant.findings), (18, 7, 1));
        assert_eq!(finding.expect("a finding").what, "it is not the one on disk");
        assert_eq!(compare_memory_with_disk(7, 0).1, None);
    }

    #[test]
    fn an_audit_that_nobody_wants_ends() {
        let dir = tempfile::tempdir().expect("a folder");
        let state = State::open(dir.path(), StateSettings::default()).expect("a fresh state");
        let progress = AuditProgress::default();
        progress.stop();
        assert!(matches!(audit(&state, 32_000_001, &progress), Err(AuditError::Stopped)));
        state.checkpoint().expect("nothing holds it up");
    }
}
