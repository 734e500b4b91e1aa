//! Scrubs the files of a state in small steps, and repairs the damage that needs no other node.
//!
//! For other damage, a step returns a [`RepairRequest`]. `node/src/tasks/scrub.rs` sets the pace, and sends
//! these requests to the peers.

use crate::journal::segment;
use crate::journal::segment::repair::SegmentScrub;
use crate::recovery::{self, CurrentFile};
use crate::repair::{PartId, RepairRequest, ScrubStep, ScrubTarget};
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::store::keys::{RunPosition, Runs};
use crate::store::parts::{DamagedPart, PartLocation, Parts};
use crate::{State, files};
use host::fault::Fault;
use std::sync::Arc;

/// The progress of scrubbing one target.
pub struct StateScrub {
    state: State,
    target: ScrubTarget,
    cursor: ScrubCursor,
    /// Damaged parts that were not reported yet.
    damaged: Vec<DamagedPart>,
    /// The damaged part that was reported last.
    requested: Option<RequestedPart>,
}

/// A damaged part that is being requested from other nodes.
struct RequestedPart {
    /// The checkpoint or the snapshot that has it.
    parts: Arc<Parts>,
    name: Vec<u8>,
    location: PartLocation,
}

/// The data that the next step reads.
enum ScrubCursor {
    Start,
    /// A page of a checkpoint or snapshot, given by its first name. That is none after the last page.
    Page {
        parts: Arc<Parts>,
        next: Option<Vec<u8>>,
    },
    /// An index in a run of keys, with its blocks.
    Keys {
        store: Arc<Store>,
        runs: Runs,
        next: RunPosition,
    },
    /// Some records of a segment.
    Journal(SegmentScrub),
    End,
}

impl ScrubCursor {
    fn first_page(parts: Arc<Parts>) -> ScrubCursor {
        ScrubCursor::Page { parts, next: Some(Vec::new()) }
    }
}

impl State {
    /// All targets of the scrubber, with their sizes.
    pub fn scrub_targets(&self) -> Vec<(ScrubTarget, u64)> {
        let store = self.inner.store.read().clone();
        let mut targets = vec![
            (ScrubTarget::Marks, 0),
            (ScrubTarget::Checkpoint, store.parts().bytes()),
            (ScrubTarget::Keys, store.keys.runs().bytes()),
        ];
        let snapshots = self.inner.snapshots.lock();
        for snapshot in snapshots.iter() {
            targets.push((ScrubTarget::Snapshot(snapshot.id.clone()), snapshot.bytes));
        }
        for segment in self.inner.journal.files().segments.read().iter() {
            targets.push((ScrubTarget::Journal(segment.first), segment.length()));
        }
        for segment in self.inner.journal.files().backfills().segments() {
            targets.push((ScrubTarget::Backfill(segment.first), segment.length()));
        }
        targets
    }

    /// Begins to scrub a target.
    pub fn scrub(&self, target: ScrubTarget) -> StateScrub {
        StateScrub {
            state: self.clone(),
            target,
            cursor: ScrubCursor::Start,
            damaged: Vec::new(),
            requested: None,
        }
    }

    /// Sets the function that fetches a damaged part from other nodes, while the reader that has met it
    /// waits. `fetch` gets the membership and the part.
    pub fn set_part_fetcher(
        &self,
        fetch: impl Fn(&[u8], &PartId) -> Option<Vec<u8>> + Send + Sync + 'static,
    ) {
        let state = Arc::downgrade(&self.inner);
        let fetch = move |part: &PartId| {
            let membership = state.upgrade()?.applied.lock().membership.clone();
            fetch(&membership, part)
        };
        self.inner.repairs.fetch_part.get_or_init(|| Box::new(fetch));
    }

    /// Passes on the result of reading the checkpoint or a snapshot. If it reports corruption, the checkpoint
    /// and all snapshots are scrubbed next.
    pub fn scrub_on_corruption<T>(&self, result: Result<T, Fault>) -> Result<T, Fault> {
        if matches!(result, Err(Fault::Corrupt { .. })) {
            self.request_parts_scrub();
        }
        result
    }

    /// Marks the checkpoint and the snapshots as suspect, so that they are scrubbed next.
    pub fn request_parts_scrub(&self) {
        let targets = self.scrub_targets().into_iter().map(|(target, _)| target);
        let targets =
            targets.filter(|target| matches!(target, ScrubTarget::Checkpoint | ScrubTarget::Snapshot(_)));
        self.inner.repairs.suspects.lock().extend(targets);
    }

    /// Takes the targets in which readers have met damage.
    pub fn take_suspect_targets(&self) -> Vec<ScrubTarget> {
        std::mem::take(&mut *self.inner.repairs.suspects.lock()).into_iter().collect()
    }

    /// Logs and counts a repair.
    pub fn record_repair(&self, damage: &Fault, how: &str) {
        self.inner.repairs.record(damage, how);
    }

    /// The number of repairs since the state was opened.
    pub fn repair_count(&self) -> u64 {
        self.inner.repairs.count()
    }

    /// Poisons the state because of damage in its checkpoint or its keys. The next start builds them again.
    pub fn stop_for_rebuild(&self, target: &ScrubTarget, damage: Fault) {
        let store = self.inner.store.read().clone();
        let result: Result<(), Fault> = match target {
            ScrubTarget::Keys => files::on_corruption(Err(damage), || store.keys.discard_run_lists()),
            _ => store.mark_on_corruption(Err(damage)),
        };
        _ = self.inner.poison.set_on_error(result);
    }
}

impl StateScrub {
    /// Reports the next damaged part, or else reads some more. Fails if a file cannot be read or written.
    pub fn step(&mut self) -> Result<ScrubStep, Fault> {
        if let Some(DamagedPart { name, location, fault }) = self.damaged.pop()
            && let ScrubCursor::Page { parts, .. } = &self.cursor
        {
            self.requested = Some(RequestedPart { parts: parts.clone(), name: name.clone(), location });
            return Ok(ScrubStep::NeedsPeer(RepairRequest::Part((name, location.digest)), fault));
        }

        match std::mem::replace(&mut self.cursor, ScrubCursor::End) {
            ScrubCursor::Start => self.begin(),
            ScrubCursor::Page { parts, next: Some(name) } => self.scrub_page(parts, &name),
            ScrubCursor::Keys { store, runs, next } => self.scrub_keys(store, runs, next),
            ScrubCursor::Journal(mut segment) => {
                let inner = &self.state.inner;
                let result = segment.step(inner.journal.files(), &inner.repairs);
                self.cursor = ScrubCursor::Journal(segment);
                result
            }
            ScrubCursor::Page { next: None, .. } | ScrubCursor::End => Ok(ScrubStep::Done),
        }
    }

    /// Repairs the damage of the last step with the bytes of another node. Returns false if they do not fit.
    pub fn repair_with(&mut self, bytes: &[u8]) -> Result<bool, Fault> {
        match (&mut self.cursor, &self.requested) {
            (ScrubCursor::Journal(segment), _) => segment.repair(bytes),
            (_, Some(part)) => part.parts.repair_part(&part.name, part.location, bytes),
            _ => Ok(false),
        }
    }

    /// Tries to repair the damage found by the last step without a peer, when no peer has the bytes. Returns
    /// true if the damage is gone.
    pub fn repair_locally(&mut self, damage: &Fault) -> Result<bool, Fault> {
        match (&self.target, &self.requested) {
            (ScrubTarget::Snapshot(_), _) => self.replace_snapshot(damage).map(|_| true),
            // The other nodes may lack the part because it has changed since. Then a new checkpoint replaces
            // it.
            (ScrubTarget::Checkpoint, Some(part)) => {
                self.state.checkpoint()?;
                let latest = self.state.inner.store.read().parts();
                Ok(latest.locate(&part.name)? != Some(part.location))
            }
            _ => Ok(false),
        }
    }

    /// Ends a step that has read this number of bytes.
    fn advance(&mut self, cursor: ScrubCursor, bytes: u64) -> ScrubStep {
        self.cursor = cursor;
        ScrubStep::Read(bytes)
    }

    /// The snapshot that is being scrubbed, if the target is one that still exists.
    fn snapshot(&self) -> Option<Snapshot> {
        let ScrubTarget::Snapshot(id) = &self.target else { return None };
        self.state.inner.snapshots.lock().iter().find(|snapshot| snapshot.id == *id).cloned()
    }

    fn begin(&mut self) -> Result<ScrubStep, Fault> {
        let store = self.state.inner.store.read().clone();
        let cursor = match &self.target {
            ScrubTarget::Checkpoint => ScrubCursor::first_page(store.parts()),
            ScrubTarget::Keys => {
                ScrubCursor::Keys { runs: store.keys.runs(), store, next: RunPosition::default() }
            }
            ScrubTarget::Journal(first) => ScrubCursor::Journal(SegmentScrub::new(*first)),
            ScrubTarget::Backfill(first) => ScrubCursor::Journal(SegmentScrub::of_backfill(*first)),
            ScrubTarget::Marks => return self.repair_metadata_files().map(|()| ScrubStep::Done),
            ScrubTarget::Snapshot(_) => match self.open_snapshot() {
                Ok(cursor) => cursor,
                Err(fault) if fault.is_transient_io() => return Err(fault),
                Err(damage) => return self.replace_snapshot(&damage),
            },
        };
        Ok(self.advance(cursor, 0))
    }

    /// Opens the snapshot to be scrubbed. A single-file snapshot is verified at once.
    fn open_snapshot(&self) -> Result<ScrubCursor, Fault> {
        let Some(snapshot) = self.snapshot() else { return Ok(ScrubCursor::End) };
        if !snapshot.is_paged() {
            snapshot::verify(&snapshot.path, None)?;
            return Ok(ScrubCursor::End);
        }
        let parts = snapshot.open_parts()?;
        Ok(ScrubCursor::first_page(parts))
    }

    /// Verifies a page and its parts. Each step reads its page from the newest checkpoint, because a full
    /// pass may take days. In a snapshot, the parts shared with that checkpoint are skipped.
    fn scrub_page(&mut self, parts: Arc<Parts>, name: &[u8]) -> Result<ScrubStep, Fault> {
        let latest = self.state.inner.store.read().parts();
        let is_snapshot = self.target != ScrubTarget::Checkpoint;
        if is_snapshot && self.snapshot().is_none() {
            return Ok(ScrubStep::Done);
        }

        let parts = if is_snapshot { parts } else { latest.clone() };
        let skipped = if is_snapshot { Some(&*latest) } else { None };
        match parts.check_page(name, skipped) {
            Ok(checked) => {
                self.damaged = checked.damaged;
                Ok(self.advance(ScrubCursor::Page { parts, next: checked.next }, checked.bytes))
            }
            Err(fault) if fault.is_transient_io() => Err(fault),
            // The checkpoint has the damaged page, too, so a new snapshot would not help.
            Err(damage) if is_snapshot && latest.check_page(name, Some(&latest)).is_err() => Err(damage),
            Err(damage) if is_snapshot => self.replace_snapshot(&damage),
            Err(damage) => Ok(ScrubStep::NeedsRestart(damage)),
        }
    }

    /// Verifies an index of a run, and its blocks.
    fn scrub_keys(
        &mut self,
        store: Arc<Store>,
        runs: Runs,
        position: RunPosition,
    ) -> Result<ScrubStep, Fault> {
        match runs.verify_index(position) {
            Ok(Some((bytes, next))) => Ok(self.advance(ScrubCursor::Keys { store, runs, next }, bytes)),
            Ok(None) => Ok(ScrubStep::Done),
            Err(damage @ Fault::Corrupt { .. }) if store.keys.runs().contains_run(&runs, position.run) => {
                Ok(ScrubStep::NeedsRestart(damage))
            }
            // A merge has replaced the damaged run meanwhile.
            Err(Fault::Corrupt { .. }) => Ok(self.advance(ScrubCursor::Start, 0)),
            Err(fault) => Err(fault),
        }
    }

    fn replace_snapshot(&mut self, damage: &Fault) -> Result<ScrubStep, Fault> {
        self.cursor = ScrubCursor::End;
        self.damaged = Vec::new();
        if let Some(snapshot) = self.snapshot() {
            self.state.replace_snapshot(&snapshot)?;
            self.state.record_repair(damage, "the snapshot was replaced");
        }
        Ok(ScrubStep::Done)
    }

    /// Verifies `CURRENT`, `MARK` and the list of runs, and rewrites the damaged ones from memory.
    fn repair_metadata_files(&self) -> Result<(), Fault> {
        let inner = &self.state.inner;
        let writing = inner.writing.lock();
        if writing.is_closed {
            return Ok(());
        }
        inner.poison.check()?;
        if let CurrentFile::Damaged(what) = recovery::read_current_file(&inner.dir)? {
            recovery::make_current(&inner.dir, writing.store.number)?;
            let damage = Fault::corrupt(inner.dir.join("sm/CURRENT").display(), what, "");
            self.state.record_repair(&damage, "written again");
        }
        if let Some(damage) = files::damage_of(segment::read_mark(&inner.journal.files().dir))? {
            inner.journal.sync(writing.manifest.applied.index())?;
            self.state.record_repair(&damage, "written again");
        }
        if let Some(damage) = files::damage_of(writing.store.keys.check_run_list(&writing.manifest))? {
            writing.store.keys.commit(&writing.manifest)?;
            self.state.record_repair(&damage, "written again");
        }
        Ok(())
    }
}
