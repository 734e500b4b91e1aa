//! Writes a checkpoint, and compacts the files of earlier ones.

use super::{Head, Manifest, Store, older, page_row};
use crate::files::sealed;
use crate::parts::{END, EachPart, PartWriter, Parts};
use crate::{Applied, Steps};
use ledger::codec;
use ledger::state::{OWN, Part};
use platform::fault::Fault;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A compaction may write so many bytes at once, and twice as many as the checkpoint before it.
const COMPACTED_MIN: u64 = 256 << 20;

/// A checkpoint that is being written.
pub(crate) struct Checkpoint<'a> {
    store: &'a Store,
    writer: PartWriter,
    manifest: Manifest,
    /// True if no older program can open the store after it.
    is_alone: bool,
}

impl Store {
    /// Begins a checkpoint at this position, after the one of the last manifest.
    pub(crate) fn begin(&self, last: &Manifest, applied: &Applied) -> Result<Checkpoint<'_>, Fault> {
        let manifest = Manifest { applied: applied.clone(), digest: last.digest, file: last.file + 1 };
        let writer = PartWriter::create(self.parts(), manifest.file)?;
        Ok(Checkpoint { store: self, writer, manifest, is_alone: self.is_alone.load(Ordering::Relaxed) })
    }

    /// Writes all parts of a state into an empty store. `source` passes them on.
    pub(crate) fn fill(
        &self,
        applied: &Applied,
        source: impl FnOnce(EachPart<'_>) -> Result<(), Fault>,
        steps: &Steps,
    ) -> Result<Manifest, Fault> {
        let mut open = Some(self.begin(&Manifest::default(), applied)?);
        source(&mut |name, bytes| {
            if let Some(full) = open.take_if(|checkpoint| checkpoint.writer.is_full()) {
                let next = open.insert(self.begin(&full.end(steps)?, applied)?);
                if next.is_alone {
                    next.writer.compress()?;
                }
            }
            open.as_mut().expect("one follows the other").part(name, Some(bytes))
        })?;
        open.expect("one follows the other").end(steps)
    }

    /// Rewrites current parts of files that are mostly outdated. If there are many files, small ones are merged. Payments
    /// need the next checkpoint soon, so the rest of a large file waits for the next call.
    pub(crate) fn compact(&self, last: Manifest, steps: &Steps) -> Result<Manifest, Fault> {
        let parts = self.parts();
        let chosen = parts.worth_compacting();
        if chosen.is_empty() {
            return Ok(last);
        }
        let newest = parts.summary().live.into_iter().find(|(file, _)| *file == last.file);
        let most = COMPACTED_MIN + 2 * newest.map_or(0, |(_, live)| live);
        let mut checkpoint = self.begin(&last, &last.applied)?;
        parts.rows_while(&[], END, &mut |name, row| {
            // Only current parts are read, so damage elsewhere in the file does not matter.
            if chosen.contains(&row.place.file) {
                steps.at("compacting");
                let stored = parts.read_stored(name, row.place)?;
                checkpoint.writer.stored(name, &stored, row.place.digest, row.changed)?;
            }
            Ok(if checkpoint.writer.bytes() < most {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            })
        })?;
        checkpoint.end(steps)
    }
}

impl Checkpoint<'_> {
    /// Writes the parts that have changed. Passes all of them to `look`, if it is given.
    pub(crate) fn parts(
        &mut self,
        parts: Vec<Part>,
        mut look: Option<EachPart<'_>>,
        steps: &Steps,
    ) -> Result<(), Fault> {
        let mut bytes = Vec::new();
        for part in parts {
            bytes.clear();
            let there = part.write(&mut bytes);
            if let Some(look) = look.as_mut().filter(|_| there) {
                look(part.name(), &bytes)?;
                steps.at("part compared");
            }
            if part.has_changed() {
                self.part(part.name(), there.then_some(bytes.as_slice()))?;
                steps.at("part written");
            }
        }
        Ok(())
    }

    /// Writes a part, or removes it if there are no bytes. The ledger's own record comes first.
    pub(crate) fn part(&mut self, name: &[u8], bytes: Option<&[u8]>) -> Result<(), Fault> {
        let Some(bytes) = bytes else { return self.writer.remove(name) };
        self.writer.part(name, bytes, self.manifest.applied.index())?;
        if name == [OWN] && older::is_left_behind(bytes) {
            self.is_alone = true;
            self.writer.compress()?;
        }
        Ok(())
    }

    /// Makes the checkpoint durable and current. Then removes files without current parts.
    pub(crate) fn end(self, steps: &Steps) -> Result<Manifest, Fault> {
        let Checkpoint { store, writer, manifest, is_alone } = self;
        let head = |parts: &Parts| {
            let summary = parts.summary();
            Head { manifest: Manifest { digest: summary.digest, ..manifest.clone() }, summary, is_alone }
        };
        let ends = |parts: &Parts| {
            let head = head(parts);
            (sealed(codec::encode(&head.manifest)), sealed(codec::encode(&head)))
        };
        let written = writer.finish(ends, steps)?;
        steps.at("checkpoint written");
        let head = head(&written.parts);
        store.keys.commit(&head.manifest)?;
        steps.at("keys listed");
        written.publish()?;
        steps.at("checkpoint renamed");
        let changes = written.changes.iter().filter(|(name, _)| !is_alone || name[..] == [OWN]);
        let rows = changes.map(|(name, row)| older::row(name, row.map(|row| row.place)));
        let pages = written.parts.pages().iter().filter(|page| page.file == manifest.file).map(page_row);
        store.commit(rows.chain(pages), head.rows(), steps)?;
        store.use_parts(Arc::new(written.parts), is_alone)?;
        Ok(head.manifest)
    }
}
