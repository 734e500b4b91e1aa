//! Reads the state from the disk once more, for an audit. The node goes on meanwhile.

use crate::disk::CheckpointReader;
use crate::sheet::ScratchSheet;
use crate::{Applied, State, StateSettings, load};
use ledger::audit::{Audit, StateSource};
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::HashMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The state as it is on the disk, and its comparison with the one in memory.
pub struct DiskCheck {
    /// Its position.
    pub applied: Applied,
    /// Its ledger. It reads its records when they are needed.
    pub ledger: Box<ledger::State>,
    /// The number of parts of which memory has the same records, or none.
    pub same: u64,
    /// The number of parts that differ, or that only memory has.
    pub different: u64,
}

/// Short hashes of the name and of the content of a part.
fn hashes(name: &[u8], bytes: &[u8]) -> (u64, u64) {
    (xxh3_64(name), xxh3_64(&Digest::of(name, bytes).bytes()))
}

impl State {
    /// Writes a checkpoint, verifies all its parts, and compares them with the records in memory. `should_continue` hears of each
    /// part. If it returns false, the work ends without a result. Fails if the disk cannot be read or written, or its
    /// content is damaged.
    pub fn check_disk(&self, should_continue: &dyn Fn(usize) -> bool) -> Result<Option<DiskCheck>, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if !should_continue(0) {
            return Ok(None);
        }
        let mut in_memory = HashMap::new();
        let mut inspect = |name: &[u8], bytes: &[u8]| {
            in_memory.extend([hashes(name, bytes)]);
            Ok(())
        };
        let applied = inner.checkpoint(&mut writing, Some(&mut inspect))?;
        let disk = Arc::new(CheckpointReader::pinned(writing.store.clone(), inner.poison.clone()));
        drop(writing);
        inner.poison.run("read state", &inner.dir, || {
            let parts = disk.parts();
            let mut same = 0;
            let mut different = 0;
            let mut is_cancelled = false;
            let read = parts.scan_while(&[], super::parts::END_NAME, &mut |name, row| {
                let (name, content) = hashes(name, &parts.read(name, row.location)?);
                match in_memory.remove(&name).is_none_or(|in_memory| in_memory == content) {
                    true => same += 1,
                    false => different += 1,
                }
                is_cancelled = !should_continue(1);
                Ok(if is_cancelled {
                    std::ops::ControlFlow::Break(())
                } else {
                    std::ops::ControlFlow::Continue(())
                })
            });
            disk.store.mark_on_corruption(read)?;
            if is_cancelled {
                return Ok(None);
            }
            let ledger = load::lazily(&disk, &inner.settings.for_audit(), &mut || {});
            let ledger = disk.store.mark_on_corruption(ledger)?;
            Ok(Some(DiskCheck { applied, ledger, same, different: different + in_memory.len() as u64 }))
        })
    }

    /// Audits a ledger that was read again, within an eighth of the memory for its records, and as much for its sums.
    /// `should_continue` gets the number of records in each step. If it returns false, the audit ends without a result. Fails if
    /// the disk cannot be read or written, or its content is damaged.
    pub fn audit(
        &self,
        ledger: &mut ledger::State,
        should_continue: &dyn Fn(usize) -> bool,
    ) -> Result<Option<Audit>, Fault> {
        let inner = &self.inner;
        let settings = self.inner.settings.for_audit();
        let memory = settings.memory_bytes.unwrap_or(usize::MAX);
        let mut sheet =
            ScratchSheet::new(&inner.dir.join("snap"), ledger::audit::worksheet_cells(ledger), memory)?;
        let audit = || {
            Ok(ledger::audit::audit_in_steps(
                &mut AuditContext { ledger, settings, should_continue },
                &mut sheet,
            ))
        };
        // Records that cannot be read have ended the state already. Anything else ends only the audit.
        let audit = super::poison::catch_panic("audit", &inner.dir, audit);
        inner.poison.check()?;
        sheet.check()?;
        audit
    }
}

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
        self.settings.evict_until_fit(self.ledger);
        self.ledger.trim_fetched();
        (self.should_continue)(records)
    }
}
