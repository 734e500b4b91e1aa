//! Reads the files of a state in small steps, and mends what the node can mend alone.
//!
//! For the rest, a step says what is wanted from other nodes. `node/src/tasks/scrub.rs` sets the pace and asks them.

use crate::keys::{RunIndex, Runs};
use crate::mending::{Named, Piece, Scrubbed, Want};
use crate::parts::{Parts, Place};
use crate::recover::{self, Current};
use crate::segment::damage::SegmentScrub;
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::{State, segment};
use platform::fault::Fault;
use std::sync::Arc;

/// The scrubbing of one piece.
pub struct Scrub {
    state: State,
    piece: Piece,
    at: At,
    /// Damaged parts that were not reported yet.
    damaged: Vec<(Vec<u8>, Place, Fault)>,
    /// The damaged part that was reported last.
    wanted: Option<(Arc<Parts>, Vec<u8>, Place)>,
}

enum At {
    Beginning,
    /// The parts that were read last, and the first name of the next page.
    Page(Arc<Parts>, Option<Vec<u8>>),
    /// The runs, and the next run and index in them.
    Index(Arc<Store>, Runs, RunIndex),
    Record(SegmentScrub),
    End,
}

impl State {
    /// All pieces, with their sizes.
    pub fn pieces(&self) -> Vec<(Piece, u64)> {
        let store = self.inner.store.read().clone();
        let mut pieces = vec![
            (Piece::Marks, 0),
            (Piece::Checkpoint, store.parts().bytes()),
            (Piece::Keys, store.keys.runs().bytes()),
        ];
        let snapshots = self.inner.snapshots.lock();
        pieces
            .extend(snapshots.iter().map(|snapshot| (Piece::Snapshot(snapshot.id.clone()), snapshot.bytes)));
        let segments = self.inner.journal.files().segments.read();
        pieces.extend(segments.iter().map(|segment| (Piece::Journal(segment.first), segment.length())));
        pieces
    }

    /// Begins to scrub a piece.
    pub fn scrub(&self, piece: Piece) -> Scrub {
        Scrub { state: self.clone(), piece, at: At::Beginning, damaged: Vec::new(), wanted: None }
    }

    /// Sets the way to the parts of other nodes. A reader that meets a damaged part waits for it. `fetch` also gets the
    /// membership.
    pub fn fetch_parts_with(&self, fetch: impl Fn(&[u8], &Named) -> Option<Vec<u8>> + Send + Sync + 'static) {
        let state = Arc::downgrade(&self.inner);
        let fetch = move |part: &Named| {
            let membership = state.upgrade()?.applied.lock().membership.clone();
            fetch(&membership, part)
        };
        self.inner.mending.fetch.get_or_init(|| Box::new(fetch));
    }

    /// Passes on a result of reading the checkpoint or a snapshot. If it is damage, they are scrubbed next.
    pub fn doubting<T>(&self, read: Result<T, Fault>) -> Result<T, Fault> {
        if matches!(read, Err(Fault::Corrupt { .. })) {
            self.doubt_parts();
        }
        read
    }

    /// Has the checkpoint and the snapshots scrubbed next.
    pub fn doubt_parts(&self) {
        let pieces = self.pieces().into_iter().map(|(piece, _)| piece);
        let pieces = pieces.filter(|piece| matches!(piece, Piece::Checkpoint | Piece::Snapshot(_)));
        self.inner.mending.doubts.lock().extend(pieces);
    }

    /// Takes the pieces in which readers have met damage.
    pub fn take_doubts(&self) -> Vec<Piece> {
        std::mem::take(&mut *self.inner.mending.doubts.lock()).into_iter().collect()
    }

    /// Notes that some damage is gone, and how.
    pub fn repaired(&self, damage: &Fault, how: &str) {
        self.inner.mending.repaired(damage, how);
    }

    /// The number of repairs since the state was opened.
    pub fn repairs(&self) -> u64 {
        self.inner.mending.repairs()
    }

    /// Ends the state because of damage in its checkpoint or its keys. The next start builds them again.
    pub fn start_anew(&self, piece: &Piece, damage: Fault) {
        let store = self.inner.store.read().clone();
        _ = self.inner.poison.guard(match piece {
            Piece::Keys => crate::files::noted(Err::<(), _>(damage), || store.keys.discard()),
            _ => store.noting_damage(Err(damage)),
        });
    }
}

impl Scrub {
    /// Reads some more. Fails if a file cannot be read or written.
    pub fn step(&mut self) -> Result<Scrubbed, Fault> {
        if let (At::Page(parts, _), Some((name, place, fault))) = (&self.at, self.damaged.pop()) {
            self.wanted = Some((parts.clone(), name.clone(), place));
            return Ok(Scrubbed::Wanted(Want::Part((name, place.digest)), fault));
        }
        match std::mem::replace(&mut self.at, At::End) {
            At::Beginning => self.begin(),
            At::Page(parts, Some(name)) => self.page(parts, &name),
            At::Index(store, runs, at) => match runs.check(at) {
                Ok(Some((bytes, next))) => Ok(self.go_on(At::Index(store, runs, next), bytes)),
                // A merge may have replaced the run meanwhile.
                Err(damage @ Fault::Corrupt { .. }) if store.keys.runs().has(&runs, at.0) => {
                    Ok(Scrubbed::Lost(damage))
                }
                Err(Fault::Corrupt { .. }) => Ok(self.go_on(At::Beginning, 0)),
                other => other.map(|_| Scrubbed::Done),
            },
            At::Record(mut segment) => {
                let inner = &self.state.inner;
                let scrubbed = segment.step(inner.journal.files(), &inner.mending);
                self.at = At::Record(segment);
                scrubbed
            }
            At::Page(_, None) | At::End => Ok(Scrubbed::Done),
        }
    }

    /// Mends the damage of the last step with the bytes of another node. Returns false if they do not fit.
    pub fn supply(&mut self, bytes: &[u8]) -> Result<bool, Fault> {
        match (&mut self.at, &self.wanted) {
            (At::Record(segment), _) => segment.mend(bytes),
            (_, Some((parts, name, place))) => parts.mend(name, *place, bytes),
            _ => Ok(false),
        }
    }

    /// Does without the bytes that the last step wanted. Returns true if the damage is gone all the same.
    pub fn do_without(&mut self, damage: &Fault) -> Result<bool, Fault> {
        match (&self.piece, &self.wanted) {
            (Piece::Snapshot(_), _) => self.replace_snapshot(damage).map(|_| true),
            // Other nodes lack a part that has changed since.
            (Piece::Checkpoint, Some((_, name, place))) => {
                self.state.checkpoint()?;
                let now = self.state.inner.store.read().parts();
                Ok(now.place(name)? != Some(*place))
            }
            _ => Ok(false),
        }
    }

    fn go_on(&mut self, at: At, bytes: u64) -> Scrubbed {
        self.at = at;
        Scrubbed::Read(bytes)
    }

    fn snapshot(&self) -> Option<Snapshot> {
        let snapshots = self.state.inner.snapshots.lock();
        snapshots.iter().find(|snapshot| self.piece == Piece::Snapshot(snapshot.id.clone())).cloned()
    }

    fn begin(&mut self) -> Result<Scrubbed, Fault> {
        let store = self.state.inner.store.read().clone();
        let at = match (&self.piece, self.snapshot()) {
            (Piece::Checkpoint, _) => At::Page(store.parts(), Some(Vec::new())),
            (Piece::Keys, _) => At::Index(store.clone(), store.keys.runs(), (0, 0)),
            (Piece::Journal(first), _) => At::Record(SegmentScrub::new(*first)),
            (Piece::Marks, _) => return self.marks().map(|()| Scrubbed::Done),
            (Piece::Snapshot(_), None) => At::End,
            (Piece::Snapshot(_), Some(snapshot)) => {
                let opened = match snapshot.has_pages() {
                    true => snapshot.by_parts().map(|(_, parts)| At::Page(parts, Some(Vec::new()))),
                    false => snapshot::verify(&snapshot.path, None).map(|_| At::End),
                };
                match opened {
                    Ok(at) => at,
                    Err(damage) => return self.replace_snapshot(&damage),
                }
            }
        };
        Ok(self.go_on(at, 0))
    }

    /// Reads a page. The checkpoint is always the newest one, however long it takes to read.
    fn page(&mut self, parts: Arc<Parts>, name: &[u8]) -> Result<Scrubbed, Fault> {
        let (now, is_snapshot) = (self.state.inner.store.read().parts(), self.piece != Piece::Checkpoint);
        let parts = if is_snapshot { parts } else { now.clone() };
        if is_snapshot && self.snapshot().is_none() {
            return Ok(Scrubbed::Done);
        }
        match parts.check_page(name, is_snapshot.then_some(&*now)) {
            Ok(checked) => {
                self.damaged = checked.damaged;
                Ok(self.go_on(At::Page(parts, checked.next), checked.bytes))
            }
            // The new one would share the page.
            Err(damage) if is_snapshot && now.check_page(name, Some(&now)).is_err() => Err(damage),
            Err(damage) if is_snapshot => self.replace_snapshot(&damage),
            Err(damage) => Ok(Scrubbed::Lost(damage)),
        }
    }

    fn replace_snapshot(&mut self, damage: &Fault) -> Result<Scrubbed, Fault> {
        self.at = At::End;
        self.damaged = Vec::new();
        if let Some(snapshot) = self.snapshot() {
            self.state.replace_snapshot(&snapshot)?;
            self.state.repaired(damage, "the snapshot was replaced");
        }
        Ok(Scrubbed::Done)
    }

    /// Writes the small files again that differ from what the node knows.
    fn marks(&self) -> Result<(), Fault> {
        let inner = &self.state.inner;
        let writing = inner.writing.lock();
        if writing.closed {
            return Ok(());
        }
        inner.poison.check()?;
        if let Current::Damaged(what) = recover::current(&inner.dir)? {
            recover::make_current(&inner.dir, writing.store.number)?;
            self.state
                .repaired(&Fault::corrupt(inner.dir.join("sm/CURRENT").display(), what, ""), "written again");
        }
        if let Err(damage) = segment::read_mark(&inner.journal.files().dir) {
            inner.journal.sync(writing.manifest.applied.index())?;
            self.state.repaired(&damage, "written again");
        }
        if let Err(damage) = writing.store.keys.check_list(&writing.manifest) {
            writing.store.keys.commit(&writing.manifest)?;
            self.state.repaired(&damage, "written again");
        }
        Ok(())
    }
}
