//! Writes a checkpoint, and compacts the files of earlier ones.

use super::{Manifest, Store, StoreHead, page_row};
use crate::files::with_checksum;
use crate::store::parallel::run_jobs;
use crate::store::parts::{PartVisitor, PartWriter, Parts, TRAILER_NAME, Trailers, compress_part};
use crate::{Applied, StateSettings, Steps};
use host::fault::Fault;
use ledger::codec;
use ledger::digest::Digest;
use ledger::state::{LEDGER_TABLE, Part};
use std::ops::ControlFlow;
use std::sync::{Arc, OnceLock};

/// One compaction may write this number of bytes, plus twice the size of the checkpoint before it.
const BASE_COMPACTION_BYTES: u64 = 256 << 20;
/// The number of parts whose evicted records are read at a time.
const PARTS_PER_READ: usize = 32;
/// The size of the parts that a restore compresses at a time.
const BYTES_PER_BATCH: usize = 4 << 20;

/// The name of a part, and its bytes.
type NamedBytes = (Vec<u8>, Vec<u8>);

/// What has to be computed before a part can be written.
struct PackedPart {
    digest: Digest,
    compressed: Option<Vec<u8>>,
}

impl PackedPart {
    fn new(name: &[u8], bytes: &[u8], is_compressed: bool) -> PackedPart {
        let compressed = if is_compressed { compress_part(bytes) } else { None };
        PackedPart { digest: Digest::of(name, bytes), compressed }
    }
}

/// A checkpoint that is being written.
pub(crate) struct CheckpointWriter<'a> {
    store: &'a Store,
    writer: PartWriter,
    manifest: Manifest,
    /// True once its parts are compressed.
    is_compressed: bool,
}

impl Store {
    /// Begins a checkpoint at the position `applied`, as the successor of `last`.
    pub(crate) fn begin_checkpoint(
        &self,
        last: &Manifest,
        applied: &Applied,
    ) -> Result<CheckpointWriter<'_>, Fault> {
        let manifest = Manifest { applied: applied.clone(), digest: last.digest, file: last.file + 1 };
        let writer = PartWriter::create(self.parts(), manifest.file)?;
        Ok(CheckpointWriter { store: self, writer, manifest, is_compressed: false })
    }

    /// Copies all parts of a state into an empty store. `source` passes them to a visitor. A large state
    /// takes several checkpoints, because the size of a file is limited.
    pub(crate) fn fill(
        &self,
        applied: &Applied,
        source: impl FnOnce(PartVisitor<'_>) -> Result<(), Fault>,
        settings: &StateSettings,
    ) -> Result<Manifest, Fault> {
        let steps = &settings.steps;
        let mut open = Some(self.begin_checkpoint(&Manifest::default(), applied)?);
        let mut write = |parts: Vec<NamedBytes>| {
            if let Some(full) = open.take_if(|checkpoint| checkpoint.writer.is_full()) {
                let is_compressed = full.is_compressed;
                let next = self.begin_checkpoint(&full.finish(steps)?, applied)?;
                open = Some(CheckpointWriter { is_compressed, ..next });
            }
            let checkpoint = open.as_mut().expect("the writer is open until it is finished");
            checkpoint.write_in_parallel(&parts, settings.scan_threads)
        };
        let (mut waiting, mut waiting_bytes) = (Vec::new(), 0);
        source(&mut |name, bytes| {
            waiting.push((name.to_vec(), bytes.to_vec()));
            waiting_bytes += bytes.len();
            // The ledger's own record says whether the parts after it are compressed.
            if waiting_bytes >= BYTES_PER_BATCH || name == [LEDGER_TABLE] {
                waiting_bytes = 0;
                write(std::mem::take(&mut waiting))?;
            }
            Ok(())
        })?;
        write(waiting)?;
        open.expect("the writer is open until it is finished").finish(steps)
    }

    /// Compaction: copies the live parts of mostly stale files, or of many small files, into a new file. Each
    /// call copies a limited amount, so that the next checkpoint is not delayed.
    pub(crate) fn compact(&self, last: Manifest, steps: &Steps) -> Result<Manifest, Fault> {
        let parts = self.parts();
        let candidates = parts.compaction_candidates();
        if candidates.is_empty() {
            return Ok(last);
        }
        let newest = parts.summary().live.into_iter().find(|live| live.file == last.file);
        let max_bytes = BASE_COMPACTION_BYTES + 2 * newest.map_or(0, |live| live.bytes);
        let mut checkpoint = self.begin_checkpoint(&last, &last.applied)?;
        parts.scan_while(&[], TRAILER_NAME, &mut |name, row| {
            // Only live parts are read, so damage elsewhere in the file does not matter.
            if candidates.contains(&row.location.file) {
                steps.at("compacting");
                let stored = parts.read_stored(name, row.location)?;
                checkpoint.writer.write_stored_part(name, &stored, row.location.digest, row.changed_at)?;
            }
            Ok(if checkpoint.writer.bytes() < max_bytes {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            })
        })?;
        checkpoint.finish(steps)
    }
}

impl CheckpointWriter<'_> {
    /// Writes the parts that have changed. The `inspector` also gets the unchanged ones.
    pub(crate) fn write_parts(
        &mut self,
        parts: Vec<Part>,
        mut inspector: Option<PartVisitor<'_>>,
        steps: &Steps,
    ) -> Result<(), Fault> {
        for (part, bytes) in parts.iter().zip(parts.chunks(PARTS_PER_READ).flat_map(Part::bytes_of)) {
            if let Some((bytes, inspector)) = bytes.as_ref().zip(inspector.as_mut()) {
                inspector(part.name(), bytes)?;
                steps.at("part compared");
            }
            if part.has_changed() {
                self.write_part(part.name(), bytes.as_deref())?;
                steps.at("part written");
            }
        }
        Ok(())
    }

    /// Writes a part, or removes it if there are no bytes. The ledger's root record must be written first.
    pub(crate) fn write_part(&mut self, name: &[u8], bytes: Option<&[u8]>) -> Result<(), Fault> {
        let Some(bytes) = bytes else { return self.writer.remove(name) };
        self.append(name, bytes, PackedPart::new(name, bytes, self.is_compressed))
    }

    /// Like [`Self::write_part`], but this many threads compress and hash the parts.
    fn write_in_parallel(&mut self, parts: &[NamedBytes], threads: usize) -> Result<(), Fault> {
        let is_compressed = self.is_compressed;
        let packed: Vec<OnceLock<PackedPart>> = parts.iter().map(|_| OnceLock::new()).collect();
        run_jobs(parts.len(), threads, |position| {
            let (name, bytes) = &parts[position];
            packed[position].get_or_init(|| PackedPart::new(name, bytes, is_compressed));
            Ok(())
        })?;
        parts.iter().zip(packed).try_for_each(|((name, bytes), packed)| {
            self.append(name, bytes, packed.into_inner().expect("each job has run"))
        })
    }

    fn append(&mut self, name: &[u8], bytes: &[u8], packed: PackedPart) -> Result<(), Fault> {
        self.is_compressed |= name == [LEDGER_TABLE] && allows_compression(bytes);
        let stored = packed.compressed.as_deref().unwrap_or(bytes);
        self.writer.write_stored_part(name, stored, packed.digest, self.manifest.applied.index())
    }

    /// Makes the checkpoint durable and current. Then removes files without live parts.
    pub(crate) fn finish(self, steps: &Steps) -> Result<Manifest, Fault> {
        let CheckpointWriter { store, writer, manifest, .. } = self;
        let head_of = |parts: &Parts| {
            let summary = parts.summary();
            StoreHead {
                manifest: Manifest { digest: summary.digest, ..manifest.clone() },
                summary,
                is_pages_only: true,
            }
        };
        // Each file ends with the rows that commit it, so that recovery can redo the update of sled.
        let trailers = |parts: &Parts| {
            let head = head_of(parts);
            Trailers {
                parts: with_checksum(codec::encode(&head.manifest)),
                pages: with_checksum(codec::encode(&head)),
            }
        };
        let written = writer.finish(trailers, steps)?;
        steps.at("checkpoint written");

        let head = head_of(&written.parts);
        store.keys.commit(&head.manifest)?;
        steps.at("keys listed");

        // From here on, the checkpoint survives a crash.
        written.publish()?;
        steps.at("checkpoint renamed");

        let page_rows = written.parts.pages().iter().filter(|page| page.file == manifest.file).map(page_row);
        store.commit(page_rows, head.row(), steps)?;
        store.set_current_parts(Arc::new(written.parts))?;
        Ok(head.manifest)
    }
}

/// True if the ledger's own record has the rule level from which parts are compressed.
fn allows_compression(ledger_part: &[u8]) -> bool {
    let mut ledger = ledger::State::new();
    ledger.load_part(&[LEDGER_TABLE], ledger_part).is_ok()
        && ledger.rule_level() >= ledger::level::PAGED_CHECKPOINTS
}
