//! Reads all parts of a snapshot or a backup, whatever form it has.

use crate::files::container::BlockReader;

use crate::store::parts::{PartLocation, PartVisitor, Parts, TRAILER_NAME, decompress_part};
use host::fault::Fault;
use ledger::digest::Digest;
use std::collections::VecDeque;

/// The parts of a snapshot or backup.
pub(crate) enum PartSource {
    /// A single file has all parts.
    File(BlockReader),
    /// A folder has files of parts and pages.
    Pages(Parts),
    /// Like `Pages`, but a damaged part is taken from one of the fallbacks.
    Patched { parts: Parts, fallbacks: Vec<Parts> },
    /// A differential backup: its file has the names of all parts, but only the bytes of those that differ
    /// from its base.
    Changes {
        changes: BlockReader,
        base: Box<PartSource>,
        /// The sum of the digests of all parts.
        digest: Digest,
    },
}

impl PartSource {
    /// The parts, if their files can be hard-linked.
    pub(crate) fn parts(&self) -> Option<&Parts> {
        match self {
            PartSource::Pages(parts) => Some(parts),
            _ => None,
        }
    }

    /// Reads and verifies all parts.
    pub(crate) fn verify(&mut self) -> Result<(), Fault> {
        self.for_each(&mut |_, _| Ok(()))
    }

    /// Passes all parts to `visit`, and verifies everything.
    pub(crate) fn for_each(&mut self, visit: PartVisitor<'_>) -> Result<(), Fault> {
        match self {
            PartSource::File(reader) => visit_records(reader, visit),
            PartSource::Pages(parts) => parts.for_each(visit),
            PartSource::Patched { parts, fallbacks } => parts.scan(&[], TRAILER_NAME, |name, row| {
                visit(name, &read_with_fallbacks(parts, fallbacks, name, row.location)?)
            }),
            PartSource::Changes { changes, base, digest } => {
                let mut merger =
                    DifferentialMerger { changes, buffered: VecDeque::new(), sum: Digest::default(), visit };
                base.for_each(&mut |name, bytes| merger.visit_up_to(Some((name, bytes))))?;
                merger.visit_up_to(None)?;
                if merger.sum != *digest {
                    return Err(
                        changes.damaged(changes.offset, "it does not fit the backup that it continues")
                    );
                }
                Ok(())
            }
        }
    }
}

/// Reads a part. If it is damaged, takes it from the first fallback that has an intact copy.
fn read_with_fallbacks(
    parts: &Parts,
    fallbacks: &[Parts],
    name: &[u8],
    location: PartLocation,
) -> Result<Vec<u8>, Fault> {
    let damage = match parts.read(name, location) {
        Ok(bytes) => return Ok(bytes),
        Err(damage) => damage,
    };
    for fallback in fallbacks {
        if let Ok(Some(stored)) = fallback.read_for_peer(name, location.digest)
            && let Some(bytes) = decompress_part(stored)
        {
            return Ok(bytes);
        }
    }
    Err(damage)
}

/// Passes on all records of a file.
fn visit_records(reader: &mut BlockReader, visit: PartVisitor<'_>) -> Result<(), Fault> {
    let mut offset = reader.offset;
    while let Some(block) = reader.next_block()? {
        for (name, bytes) in block.records() {
            visit(name, bytes.ok_or_else(|| reader.damaged(offset, "a removed part"))?)?;
        }
        offset = reader.offset;
    }
    Ok(())
}

/// A record of a differential backup.
struct DifferentialRecord {
    name: Vec<u8>,
    /// None if the part is the same as in the base.
    bytes: Option<Vec<u8>>,
}

/// Merges a differential backup with the parts of its base. Both are sorted by name.
struct DifferentialMerger<'a, 'b> {
    changes: &'a mut BlockReader,
    /// The records that were read, but not visited yet.
    buffered: VecDeque<DifferentialRecord>,
    /// The sum of the digests of the visited parts.
    sum: Digest,
    visit: PartVisitor<'b>,
}

impl DifferentialMerger<'_, '_> {
    /// Visits all parts up to and including `old`, the name and bytes of a part of the base. If `old` is
    /// none, visits all remaining parts.
    fn visit_up_to(&mut self, old: Option<(&[u8], &[u8])>) -> Result<(), Fault> {
        loop {
            while self.buffered.is_empty() {
                let Some(block) = self.changes.next_block()? else { return Ok(()) };
                for (name, bytes) in block.records() {
                    self.buffered.push_back(DifferentialRecord {
                        name: name.to_vec(),
                        bytes: bytes.map(<[u8]>::to_vec),
                    });
                }
            }
            if old.is_some_and(|(name, _)| name < &self.buffered[0].name[..]) {
                return Ok(());
            }
            let DifferentialRecord { name, bytes: new } =
                self.buffered.pop_front().expect("the buffer is not empty");
            let unchanged = old.filter(|(old, _)| *old == name).map(|(_, bytes)| bytes);
            // If the old part is missing, the digests do not add up.
            if let Some(bytes) = new.as_deref().or(unchanged) {
                self.sum = self.sum.plus(Digest::of(&name, bytes));
                (self.visit)(&name, bytes)?;
            }
        }
    }
}
