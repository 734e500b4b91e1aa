//! Reads all parts of a snapshot or a backup, whatever form it has.

use crate::blocks::BlockReader;
use crate::linked::Linked;
use crate::parts::{END, EachPart, Parts, unpacked};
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

    /// Passes all parts to `take`, and verifies everything.
    pub(crate) fn each(&mut self, take: EachPart<'_>) -> Result<(), Fault> {
        match self {
            PartSource::File(reader) => records(reader, take),
            PartSource::Pages(parts) => parts.each(take),
            PartSource::Patched(parts, spares) => parts.rows(&[], END, |name, row| {
                let spare = |spare: &Parts| unpacked(spare.spare(name, row.place.digest).ok()??);
                take(
                    name,
                    &parts
                        .read(name, row.place)
                        .or_else(|damage| spares.iter().find_map(spare).ok_or(damage))?,
                )
            }),
            PartSource::Links(reader, linked) => records(reader, &mut |name, place| {
                let hint = "replace this node by one with a new id (see docs/backup.md)";
                let damaged = || Fault::corrupt(linked.place(place), "not the part that was written", hint);
                take(name, &linked.read(name, place)?.ok_or_else(damaged)?)
            }),
            PartSource::Changes { changes, base, digest } => {
                let mut merged = Merged { changes, waiting: VecDeque::new(), sum: Digest::default(), take };
                base.each(&mut |name, bytes| merged.up_to(Some((name, bytes))))?;
                merged.up_to(None)?;
                match merged.sum == *digest {
                    true => Ok(()),
                    false => Err(changes.damaged(changes.at, "it does not fit the backup that it continues")),
                }
            }
        }
    }
}

/// Passes on all records of a file.
fn records(reader: &mut BlockReader, take: EachPart<'_>) -> Result<(), Fault> {
    let mut at = reader.at;
    while let Some(block) = reader.block()? {
        for (name, bytes) in block.changes() {
            take(name, bytes.ok_or_else(|| reader.damaged(at, "a removed part"))?)?;
        }
        at = reader.at;
    }
    Ok(())
}

/// Changes that are read beside the parts that they replace. Both are in the order of their names.
struct Merged<'a, 'b> {
    changes: &'a mut BlockReader,
    /// Records that were read. A part without bytes is as it was.
    waiting: VecDeque<(Vec<u8>, Option<Vec<u8>>)>,
    sum: Digest,
    take: EachPart<'b>,
}

impl Merged<'_, '_> {
    /// Passes on the parts up to the name of an old one, or all that are left.
    fn up_to(&mut self, old: Option<(&[u8], &[u8])>) -> Result<(), Fault> {
        loop {
            while self.waiting.is_empty() {
                let Some(block) = self.changes.block()? else { return Ok(()) };
                let records = block.changes().into_iter();
                self.waiting.extend(records.map(|(name, bytes)| (name.to_vec(), bytes.map(<[u8]>::to_vec))));
            }
            if old.is_some_and(|(name, _)| name < &self.waiting[0].0[..]) {
                return Ok(());
            }
            let (name, new) = self.waiting.pop_front().expect("one waits");
            let kept = old.filter(|(old, _)| *old == name).map(|(_, bytes)| bytes);
            // If the old part is missing, the digests do not add up.
            if let Some(bytes) = new.as_deref().or(kept) {
                self.sum = self.sum.plus(Digest::of(&name, bytes));
                (self.take)(&name, bytes)?;
            }
        }
    }
}
