//! Audits: reads the state back from the disk, compares it with memory, and checks the ledger's invariants.
//! Entries are applied meanwhile.

use crate::poison::catch_panic;
use crate::read::sheet::SpillingWorksheet;
use crate::recovery::load;
use crate::store::parallel::run_jobs;
use crate::store::parts::{PartLocation, Parts, TRAILER_NAME};
use crate::store::reader::CheckpointReader;
use crate::{Applied, State, StateSettings};
use host::fault::Fault;
use ledger::audit::{Audit, Pass, StateSource, audit_in_steps};
use ledger::digest::Digest;
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::{Arc, OnceLock};
use xxhash_rust::xxh3::xxh3_64;

/// The state as it is on the disk, and its comparison with the one in memory.
pub struct DiskCheck {
    /// Its position.
    pub applied: Applied,
    disk: Arc<CheckpointReader>,
    /// The number of parts that have the same records in memory, or are not resident.
    pub same: u64,
    /// The number of parts that differ, or that only memory has.
    pub different: u64,
}

/// The number of parts that are read back together, by several threads.
const PARTS_PER_STEP: usize = 512;

/// A short hash of the digest of a part.
fn content_hash(digest: Digest) -> u64 {
    xxh3_64(&digest.bytes())
}

/// Reads parts, which verifies them against their digests.
fn verify_parts(parts: &Parts, located: &[(Vec<u8>, PartLocation)], threads: usize) -> Result<(), Fault> {
    run_jobs(located.len(), threads, |position| {
        let (name, location) = &located[position];
        parts.read(name, *location).map(drop)
    })
}

impl State {
    /// Writes a checkpoint, verifies all its parts, and compares them with the records in memory.
    ///
    /// `should_continue` is called after each part. If it returns false, the check ends without a result.
    /// Fails if the disk cannot be read or written, or its content is damaged.
    pub fn check_disk(&self, should_continue: &dyn Fn(usize) -> bool) -> Result<Option<DiskCheck>, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if !should_continue(0) {
            return Ok(None);
        }
        // Maps the name of each resident part to its content. Both are hashed to save memory.
        let mut in_memory = HashMap::new();
        let mut inspect = |name: &[u8], bytes: &[u8]| {
            in_memory.insert(xxh3_64(name), content_hash(Digest::of(name, bytes)));
            Ok(())
        };
        let applied = inner.checkpoint(&mut writing, Some(&mut inspect))?;
        let settings = inner.settings.for_audit_pass();
        let disk = Arc::new(CheckpointReader::pinned(writing.store.clone(), inner.poison.clone(), &settings));
        drop(writing);
        // Read every part back, and compare it.
        inner.poison.run("read state", &inner.dir, || {
            let parts = disk.parts();
            let mut same = 0;
            let mut different = 0;
            let mut is_cancelled = false;
            let mut unread = Vec::new();
            let threads = inner.settings.scan_threads;
            let scanned = parts.scan_while(&[], TRAILER_NAME, &mut |name, row| {
                unread.push((name.to_vec(), row.location));
                if unread.len() == PARTS_PER_STEP {
                    verify_parts(&parts, &std::mem::take(&mut unread), threads)?;
                }
                let on_disk = content_hash(row.location.digest);
                match in_memory.remove(&xxh3_64(name)) {
                    Some(resident) if resident != on_disk => different += 1,
                    _ => same += 1,
                }
                is_cancelled = !should_continue(1);
                Ok(if is_cancelled { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            });
            disk.store.mark_on_corruption(scanned.and_then(|()| verify_parts(&parts, &unread, threads)))?;
            if is_cancelled {
                return Ok(None);
            }
            Ok(Some(DiskCheck { applied, disk, same, different: different + in_memory.len() as u64 }))
        })
    }

    /// Audits the ledger of a [`DiskCheck`], with a thread for each pass if there are enough. Its records and
    /// its running totals may each take an eighth of the memory.
    ///
    /// `should_continue` gets the number of records in each step. If it returns false, the audit ends without
    /// a result. Fails if the disk cannot be read or written, or its content is damaged.
    pub fn audit(
        &self,
        check: &DiskCheck,
        should_continue: &(dyn Fn(usize) -> bool + Sync),
    ) -> Result<Option<Audit>, Fault> {
        let reports = Pass::ALL.map(|_| OnceLock::new());
        run_jobs(reports.len(), self.inner.settings.scan_threads, |position| {
            let mut ledger = self.ledger_to_audit(check)?;
            let report = self.audit_pass(Pass::ALL[position], &mut ledger, should_continue)?;
            reports[position].get_or_init(|| report);
            Ok(())
        })?;
        Ok(Audit::combine(reports.map(|report| report.into_inner().flatten())))
    }

    /// Opens the ledger of a check. It reads its records when they are needed.
    pub(crate) fn ledger_to_audit(
        &self,
        DiskCheck { disk, .. }: &DiskCheck,
    ) -> Result<Box<ledger::State>, Fault> {
        let inner = &self.inner;
        let load =
            || disk.store.mark_on_corruption(load::load_for_audit(disk, &inner.settings.for_audit_pass()));
        inner.poison.run("read state", &inner.dir, load)
    }

    pub(crate) fn audit_pass(
        &self,
        pass: Pass,
        ledger: &mut ledger::State,
        should_continue: &dyn Fn(usize) -> bool,
    ) -> Result<Option<Audit>, Fault> {
        let inner = &self.inner;
        let cells = if pass == Pass::Sums { ledger::audit::worksheet_cell_count(ledger) } else { 0 };
        let mut sheet = SpillingWorksheet::new(&inner.dir.join("snap"), cells, inner.settings.audit_bytes())?;
        let mut context = AuditContext { ledger, settings: inner.settings.for_audit_pass(), should_continue };

        // A record that cannot be read has poisoned the state already. Any other panic ends only the audit.
        let audit = catch_panic("audit", &inner.dir, || Ok(audit_in_steps(pass, &mut context, &mut sheet)));
        inner.poison.check()?;
        sheet.check()?;
        audit
    }
}

/// The ledger that is audited. Its records are evicted after each step.
struct AuditContext<'a> {
    ledger: &'a mut ledger::State,
    settings: StateSettings,
    should_continue: &'a dyn Fn(usize) -> bool,
}

impl StateSource for AuditContext<'_> {
    fn state(&self) -> &ledger::State {
        self.ledger
    }

    fn step_done(&mut self, records: usize) -> bool {
        self.ledger.drop_fetched_history();
        self.settings.evict_until_fit(|evict| evict(self.ledger));
        (self.should_continue)(records)
    }
}
