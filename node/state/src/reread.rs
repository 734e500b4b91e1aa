//! Reads the state from the disk once more, for an audit. The node goes on meanwhile.

use crate::disk::Disk;
use crate::sheet::ScratchSheet;
use crate::{Applied, State, StateSettings, load};
use ledger::audit::{Audit, Desk};
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::HashMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The state as it is on the disk, and its comparison with the one in memory.
pub struct Reread {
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
    /// Writes a checkpoint, verifies all its parts, and compares them with the records in memory. `goes_on` hears of each
    /// part. If it returns false, the work ends without a result. Fails if the disk cannot be read or written, or its
    /// content is damaged.
    pub fn reread(&self, goes_on: &dyn Fn(usize) -> bool) -> Result<Option<Reread>, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if !goes_on(0) {
            return Ok(None);
        }
        let mut held = HashMap::new();
        let mut look = |name: &[u8], bytes: &[u8]| {
            held.extend([hashes(name, bytes)]);
            Ok(())
        };
        let applied = inner.checkpoint(&mut writing, Some(&mut look))?;
        let disk = Arc::new(Disk::as_now(writing.store.clone(), inner.poison.clone()));
        drop(writing);
        inner.poison.attempt("read state", &inner.dir, || {
            let parts = disk.parts();
            let mut same = 0;
            let mut different = 0;
            let mut ended = false;
            let read = parts.rows_while(&[], super::parts::END, &mut |name, row| {
                let (name, content) = hashes(name, &parts.read(name, row.place)?);
                match held.remove(&name).is_none_or(|held| held == content) {
                    true => same += 1,
                    false => different += 1,
                }
                ended = !goes_on(1);
                Ok(if ended { std::ops::ControlFlow::Break(()) } else { std::ops::ControlFlow::Continue(()) })
            });
            disk.store.noting_damage(read)?;
            if ended {
                return Ok(None);
            }
            let ledger = load::lazily(&disk, &inner.settings.for_audit(), &mut || {});
            let ledger = disk.store.noting_damage(ledger)?;
            Ok(Some(Reread { applied, ledger, same, different: different + held.len() as u64 }))
        })
    }

    /// Audits a ledger that was read again, within an eighth of the memory for its records, and as much for its sums.
    /// `goes_on` gets the number of records in each step. If it returns false, the audit ends without a result. Fails if
    /// the disk cannot be read or written, or its content is damaged.
    pub fn audit(
        &self,
        ledger: &mut ledger::State,
        goes_on: &dyn Fn(usize) -> bool,
    ) -> Result<Option<Audit>, Fault> {
        let inner = &self.inner;
        let settings = self.inner.settings.for_audit();
        let memory = settings.memory_bytes.unwrap_or(usize::MAX);
        let mut sheet = ScratchSheet::new(&inner.dir.join("snap"), ledger::audit::cells(ledger), memory)?;
        let audit = || Ok(ledger::audit::audit_at(&mut Auditing { ledger, settings, goes_on }, &mut sheet));
        // Records that cannot be read have ended the state already. Anything else ends only the audit.
        let audit = super::poison::caught("audit", &inner.dir, audit);
        inner.poison.check()?;
        sheet.check()?;
        audit
    }
}

struct Auditing<'a> {
    ledger: &'a mut ledger::State,
    settings: StateSettings,
    goes_on: &'a dyn Fn(usize) -> bool,
}

impl Desk for Auditing<'_> {
    fn state(&self) -> &ledger::State {
        self.ledger
    }

    fn clear(&mut self, records: usize) -> bool {
        self.settings.make_room(self.ledger);
        self.ledger.settle();
        (self.goes_on)(records)
    }
}
