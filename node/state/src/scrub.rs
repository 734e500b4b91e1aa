//! Reads the files of a state in small steps, and mends what the node can mend alone.
//!
//! For the rest, a step says what is wanted from other nodes. `node/src/tasks/scrub.rs` sets the pace and asks them.

use crate::keys::{RunPosition, Runs};
use crate::mending::{PartId, RepairRequest, ScrubStep, ScrubTarget};
use crate::parts::{PartLocation, Parts};
use crate::recover::{self, Current};
use crate::segment::damage::SegmentScrub;
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::{State, segment};
use platform::fault::Fault;
use std::sync::Arc;

/// The scrubbing of one piece.
pub struct StateScrub {
    state: State,
    target: ScrubTarget,
    cursor: ScrubCursor,
    /// Damaged parts that were not reported yet.
    damaged: Vec<(Vec<u8>, PartLocation, Fault)>,
    /// The damaged part that was reported last.
    wanted: Option<(Arc<Parts>, Vec<u8>, PartLocation)>,
}

enum ScrubCursor {
    Start,
    /// The parts that were read last, and the first name of the next page.
    Page(Arc<Parts>, Option<Vec<u8>>),
    /// The runs, and the next run and index in them.
    Index(Arc<Store>, Runs, RunPosition),
    Record(SegmentScrub),
    End,
}

impl State {
    /// All pieces, with their sizes.
    pub fn scrub_targets(&self) -> Vec<(ScrubTarget, u64)> {
        let store = self.inner.store.read().clone();
        let mut targets = vec![
            (ScrubTarget::Marks, 0),
            (ScrubTarget::Checkpoint, store.parts().bytes()),
            (ScrubTarget::Keys, store.keys.runs().bytes()),
        ];
        let snapshots = self.inner.snapshots.lock();
        targets.extend(
            snapshots.iter().map(|snapshot| (ScrubTarget::Snapshot(snapshot.id.clone()), snapshot.bytes)),
        );
        let segments = self.inner.journal.files().segments.read();
        targets
            .extend(segments.iter().map(|segment| (ScrubTarget::Journal(segment.first), segment.length())));
        targets
    }

    /// Begins to scrub a piece.
    pub fn scrub(&self, target: ScrubTarget) -> StateScrub {
        StateScrub {
            state: self.clone(),
            target,
            cursor: ScrubCursor::Start,
            damaged: Vec::new(),
            wanted: None,
        }
    }

    /// Sets the way to the parts of other nodes. A reader that meets a damaged part waits for it. `fetch_part` also gets the
    /// membership.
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

    /// Passes on a result of reading the checkpoint or a snapshot. If it is damage, they are scrubbed next.
    pub fn suspect_on_corruption<T>(&self, result: Result<T, Fault>) -> Result<T, Fault> {
        if matches!(result, Err(Fault::Corrupt { .. })) {
            self.suspect_parts();
        }
        result
    }

    /// Has the checkpoint and the snapshots scrubbed next.
    pub fn suspect_parts(&self) {
        let targets = self.scrub_targets().into_iter().map(|(target, _)| target);
        let targets =
            targets.filter(|target| matches!(target, ScrubTarget::Checkpoint | ScrubTarget::Snapshot(_)));
        self.inner.repairs.suspects.lock().extend(targets);
    }

    /// Takes the pieces in which readers have met damage.
    pub fn take_suspects(&self) -> Vec<ScrubTarget> {
        std::mem::take(&mut *self.inner.repairs.suspects.lock()).into_iter().collect()
    }

    /// Notes that some damage is gone, and how.
    pub fn record_repair(&self, damage: &Fault, how: &str) {
        self.inner.repairs.record(damage, how);
    }

    /// The number of repairs since the state was opened.
    pub fn repair_count(&self) -> u64 {
        self.inner.repairs.count()
    }

    /// Ends the state because of damage in its checkpoint or its keys. The next start builds them again.
    pub fn stop_for_rebuild(&self, target: &ScrubTarget, damage: Fault) {
        let store = self.inner.store.read().clone();
        _ = self.inner.poison.set_on_error(match target {
            ScrubTarget::Keys => crate::files::on_corruption(Err::<(), _>(damage), || store.keys.discard()),
            _ => store.mark_on_corruption(Err(damage)),
        });
    }
}

impl StateScrub {
    /// Reads some more. Fails if a file cannot be read or written.
    pub fn step(&mut self) -> Result<ScrubStep, Fault> {
        if let (ScrubCursor::Page(parts, _), Some((name, location, fault))) =
            (&self.cursor, self.damaged.pop())
        {
            self.wanted = Some((parts.clone(), name.clone(), location));
            return Ok(ScrubStep::NeedsPeer(RepairRequest::Part((name, location.digest)), fault));
        }
        match std::mem::replace(&mut self.cursor, ScrubCursor::End) {
            ScrubCursor::Start => self.begin(),
            ScrubCursor::Page(parts, Some(name)) => self.scrub_page(parts, &name),
            ScrubCursor::Index(store, runs, cursor) => match runs.verify_index(cursor) {
                Ok(Some((bytes, next))) => Ok(self.advance(ScrubCursor::Index(store, runs, next), bytes)),
                // A merge may have replaced the run meanwhile.
                Err(damage @ Fault::Corrupt { .. }) if store.keys.runs().contains_run(&runs, cursor.0) => {
                    Ok(ScrubStep::NeedsRestart(damage))
                }
                Err(Fault::Corrupt { .. }) => Ok(self.advance(ScrubCursor::Start, 0)),
                other => other.map(|_| ScrubStep::Done),
            },
            ScrubCursor::Record(mut segment) => {
                let inner = &self.state.inner;
                let scrubbed = segment.step(inner.journal.files(), &inner.repairs);
                self.cursor = ScrubCursor::Record(segment);
                scrubbed
            }
            ScrubCursor::Page(_, None) | ScrubCursor::End => Ok(ScrubStep::Done),
        }
    }

    /// Mends the damage of the last step with the bytes of another node. Returns false if they do not fit.
    pub fn repair_with(&mut self, bytes: &[u8]) -> Result<bool, Fault> {
        match (&mut self.cursor, &self.wanted) {
            (ScrubCursor::Record(segment), _) => segment.repair(bytes),
            (_, Some((parts, name, location))) => parts.repair_part(name, *location, bytes),
            _ => Ok(false),
        }
    }

    /// Does without the bytes that the last step wanted. Returns true if the damage is gone all the same.
    pub fn repair_locally(&mut self, damage: &Fault) -> Result<bool, Fault> {
        match (&self.target, &self.wanted) {
            (ScrubTarget::Snapshot(_), _) => self.replace_snapshot(damage).map(|_| true),
            // Other nodes lack a part that has changed since.
            (ScrubTarget::Checkpoint, Some((_, name, location))) => {
                self.state.checkpoint()?;
                let latest = self.state.inner.store.read().parts();
                Ok(latest.locate(name)? != Some(*location))
            }
            _ => Ok(false),
        }
    }

    fn advance(&mut self, cursor: ScrubCursor, bytes: u64) -> ScrubStep {
        self.cursor = cursor;
        ScrubStep::Read(bytes)
    }

    fn snapshot(&self) -> Option<Snapshot> {
        let snapshots = self.state.inner.snapshots.lock();
        snapshots.iter().find(|snapshot| self.target == ScrubTarget::Snapshot(snapshot.id.clone())).cloned()
    }

    fn begin(&mut self) -> Result<ScrubStep, Fault> {
        let store = self.state.inner.store.read().clone();
        let cursor = match (&self.target, self.snapshot()) {
            (ScrubTarget::Checkpoint, _) => ScrubCursor::Page(store.parts(), Some(Vec::new())),
            (ScrubTarget::Keys, _) => ScrubCursor::Index(store.clone(), store.keys.runs(), (0, 0)),
            (ScrubTarget::Journal(first), _) => ScrubCursor::Record(SegmentScrub::new(*first)),
            (ScrubTarget::Marks, _) => return self.repair_marks().map(|()| ScrubStep::Done),
            (ScrubTarget::Snapshot(_), None) => ScrubCursor::End,
            (ScrubTarget::Snapshot(_), Some(snapshot)) => {
                let opened = match snapshot.has_pages() {
                    true => {
                        snapshot.open_parts().map(|(_, parts)| ScrubCursor::Page(parts, Some(Vec::new())))
                    }
                    false => snapshot::verify(&snapshot.path, None).map(|_| ScrubCursor::End),
                };
                match opened {
                    Ok(cursor) => cursor,
                    Err(damage) => return self.replace_snapshot(&damage),
                }
            }
        };
        Ok(self.advance(cursor, 0))
    }

    /// Reads a page. The checkpoint is always the newest one, however long it takes to read.
    fn scrub_page(&mut self, parts: Arc<Parts>, name: &[u8]) -> Result<ScrubStep, Fault> {
        let (latest, is_snapshot) =
            (self.state.inner.store.read().parts(), self.target != ScrubTarget::Checkpoint);
        let parts = if is_snapshot { parts } else { latest.clone() };
        if is_snapshot && self.snapshot().is_none() {
            return Ok(ScrubStep::Done);
        }
        match parts.check_page(name, is_snapshot.then_some(&*latest)) {
            Ok(checked) => {
                self.damaged = checked.damaged;
                Ok(self.advance(ScrubCursor::Page(parts, checked.next), checked.bytes))
            }
            // The new one would share the page.
            Err(damage) if is_snapshot && latest.check_page(name, Some(&latest)).is_err() => Err(damage),
            Err(damage) if is_snapshot => self.replace_snapshot(&damage),
            Err(damage) => Ok(ScrubStep::NeedsRestart(damage)),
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

    /// Writes the small files again that differ from what the node knows.
    fn repair_marks(&self) -> Result<(), Fault> {
        let inner = &self.state.inner;
        let writing = inner.writing.lock();
        if writing.is_closed {
            return Ok(());
        }
        inner.poison.check()?;
        if let Current::Damaged(what) = recover::read_current(&inner.dir)? {
            recover::make_current(&inner.dir, writing.store.number)?;
            self.state.record_repair(
                &Fault::corrupt(inner.dir.join("sm/CURRENT").display(), what, ""),
                "written again",
            );
        }
        if let Err(damage) = segment::read_mark(&inner.journal.files().dir) {
            inner.journal.sync(writing.manifest.applied.index())?;
            self.state.record_repair(&damage, "written again");
        }
        if let Err(damage) = writing.store.keys.check_list(&writing.manifest) {
            writing.store.keys.commit(&writing.manifest)?;
            self.state.record_repair(&damage, "written again");
        }
        Ok(())
    }
}
