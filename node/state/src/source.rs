//! Reads all parts of a snapshot or a backup, whatever form it has.

use crate::blocks::BlockReader;
use crate::linked::Linked;
use crate::parts::{END_NAME, PartVisitor, Parts, decompress_part};
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::VecDeque;

/// The parts of a snapshot or backup.
pub(crate) enum PartSource {
    /// One file has them.
    File(BlockReader),
    /// Files of parts have them, and pages their places.
    Pages(Parts),
    /// The same, but damaged ones are taken from other parts.
    Patched(Parts, Vec<Parts>),
    /// Files of parts have them, and a list of an earlier program their places.
    Links(BlockReader, Linked),
    /// One file has the names of all, and the bytes of those that have changed since another one.
    Changes {
        changes: BlockReader,
        base: Box<PartSource>,
        /// The sum of the digests of all parts.
        digest: Digest,
    },
}

impl PartSource {
    /// The parts, if they can be linked.
    pub(crate) fn parts(&self) -> Option<&Parts> {
        match self {
            PartSource::Pages(parts) => Some(parts),
            _ => None,
        }
    }

    /// Passes all parts to `visit`, and verifies everything.
    pub(crate) fn for_each(&mut self, visit: PartVisitor<'_>) -> Result<(), Fault> {
        match self {
            PartSource::File(reader) => visit_records(reader, visit),
            PartSource::Pages(parts) => parts.for_each(visit),
            PartSource::Patched(parts, fallbacks) => parts.scan(&[], END_NAME, |name, row| {
                let fallback = |fallback: &Parts| {
                    decompress_part(fallback.read_for_peer(name, row.location.digest).ok()??)
                };
                visit(
                    name,
                    &parts
                        .read(name, row.location)
                        .or_else(|damage| fallbacks.iter().find_map(fallback).ok_or(damage))?,
                )
            }),
            PartSource::Links(reader, linked) => visit_records(reader, &mut |name, place| {
                let hint = "replace this node by one with a new id (see docs/backup.md)";
                let damaged = || Fault::corrupt(linked.place(place), "not the part that was written", hint);
                visit(name, &linked.read(name, place)?.ok_or_else(damaged)?)
            }),
            PartSource::Changes { changes, base, digest } => {
                let mut merged =
                    ChangeMerger { changes, buffered: VecDeque::new(), sum: Digest::default(), visit };
                base.for_each(&mut |name, bytes| merged.visit_up_to(Some((name, bytes))))?;
                merged.visit_up_to(None)?;
                match merged.sum == *digest {
                    true => Ok(()),
                    false => {
                        Err(changes.damaged(changes.offset, "it does not fit the backup that it continues"))
                    }
                }
            }
        }
    }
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

/// Changes that are read beside the parts that they replace. Both are in the order of their names.
struct ChangeMerger<'a, 'b> {
    changes: &'a mut BlockReader,
    /// Records that were read. A part without bytes is as it was.
    buffered: VecDeque<(Vec<u8>, Option<Vec<u8>>)>,
    sum: Digest,
    visit: PartVisitor<'b>,
}

impl ChangeMerger<'_, '_> {
    /// Passes on the parts up to the name of an old one, or all that are left.
    fn visit_up_to(&mut self, old: Option<(&[u8], &[u8])>) -> Result<(), Fault> {
        loop {
            while self.buffered.is_empty() {
                let Some(block) = self.changes.next_block()? else { return Ok(()) };
                let records = block.records().into_iter();
                self.buffered.extend(records.map(|(name, bytes)| (name.to_vec(), bytes.map(<[u8]>::to_vec))));
            }
            if old.is_some_and(|(name, _)| name < &self.buffered[0].0[..]) {
                return Ok(());
            }
            let (name, new) = self.buffered.pop_front().expect("one waits");
            let unchanged = old.filter(|(old, _)| *old == name).map(|(_, bytes)| bytes);
            // If the old part is missing, the digests do not add up.
            if let Some(bytes) = new.as_deref().or(unchanged) {
                self.sum = self.sum.plus(Digest::of(&name, bytes));
                (self.visit)(&name, bytes)?;
            }
        }
    }
}
