//! Collects the parts of another node's snapshot that this node lacks.
//!
//! The folder `snap/incoming/` begins as links to this node's own parts. The other node sends the list of its pages, with
//! the sum of the digests in each. Where this node has another sum, it asks for the names and digests, and then for the
//! parts that differ. What has arrived stays in the folder: after a restart, under a new leader, and for a newer snapshot.

use crate::mending::Named;
use crate::parts::{END, Page, PartWriter, Parts, is_part};
use crate::snapshot::{self, Head, Snapshot};
use crate::{State, Steps, files};
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The name of the folder.
pub(crate) const FOLDER: &str = "incoming";
/// Pages whose names are asked for at once.
const PAGES_ASKED: usize = 16;
/// Bytes that arrive before they are first made durable. Later, it is a quarter of all that have arrived.
const KEPT_FROM: u64 = 256 << 10;
pub(crate) const HINT: &str = "nothing: the parts are received again";

/// The right to use the folder.
struct Turn(State);

impl Turn {
    fn take(state: &State) -> Option<Turn> {
        (!state.inner.is_receiving.swap(true, Ordering::Acquire)).then(|| Turn(state.clone()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.inner.is_receiving.store(false, Ordering::Release);
    }
}

/// A snapshot that is being collected.
pub struct Incoming {
    /// None if no state is open.
    _turn: Option<Turn>,
    steps: Steps,
    folder: PathBuf,
    head: Head,
    /// The size of its parts.
    bytes: u64,
    /// Its pages, and the number of those that were compared.
    pages: (Vec<Page>, usize),
    has: Arc<Parts>,
    writer: Option<PartWriter>,
    /// The bytes that have arrived since the list did.
    arrived: u64,
}

impl State {
    /// Begins or continues to collect the snapshot whose list of pages is in this file. Returns none while another one
    /// is being collected. Fails if the list is damaged or of another cluster, or a file cannot be read or written.
    pub fn incoming(&self, list: &Path) -> Result<Option<Incoming>, Fault> {
        let Some(turn) = Turn::take(self) else { return Ok(None) };
        // No checkpoint may remove a file meanwhile.
        let link = |folder: &Path| self.inner.writing.lock().store.parts().link(folder, HINT);
        let incoming = Incoming::open(self.incoming_folder(), list, self.inner.cluster.get().copied(), link)?;
        Ok(Some(Incoming { _turn: Some(turn), steps: self.inner.settings.steps.clone(), ..incoming }))
    }

    fn incoming_folder(&self) -> PathBuf {
        self.inner.dir.join("snap").join(FOLDER)
    }

    /// Removes collected parts once the state has passed them, unless they are in use.
    pub(super) fn drop_incoming(&self, index: u64) -> Result<(), Fault> {
        let folder = self.incoming_folder();
        let is_needed = || snapshot::describe(&folder, None).is_ok_and(|found| found.applied.index() > index);
        match Turn::take(self) {
            Some(_turn) if folder.exists() && !is_needed() => snapshot::remove_folder(&folder),
            _ => Ok(()),
        }
    }

    /// The stored bytes of the first wanted parts, about so many. They are empty for a part that this node does not have.
    /// It looks in these snapshots, and in its last checkpoint. A single part mends damage, so all snapshots are searched.
    pub fn parts_for(&self, wanted: &[Named], sent: &[Arc<Parts>], most: usize) -> Vec<Vec<u8>> {
        let own = self.inner.store.read().parts();
        let mut found = Vec::new();
        let mut bytes = 0;
        for (name, digest) in wanted {
            let look = |parts: &Arc<Parts>| {
                let stored = self.doubting(parts.spare(name, *digest));
                stored.inspect_err(|fault| tracing::error!(%fault, "a part cannot be sent")).ok().flatten()
            };
            let in_older = || {
                let kept = self.inner.snapshots.lock().clone();
                kept.iter().find_map(|snapshot| look(&snapshot.by_parts().ok()?.1))
            };
            let stored = sent.iter().chain([&own]).find_map(&look);
            let stored =
                if wanted.len() == 1 { stored.or_else(in_older) } else { stored }.unwrap_or_default();
            bytes += stored.len();
            found.push(stored);
            if bytes >= most {
                break;
            }
        }
        found
    }

    /// The size of the parts in the last checkpoint.
    pub fn parts_bytes(&self) -> u64 {
        self.inner.store.read().parts().bytes()
    }
}

impl Incoming {
    /// Begins or continues to collect a snapshot in a data directory whose state cannot be opened.
    pub fn without_state(dir: &Path, list: &Path, cluster: Option<[u8; 16]>) -> Result<Incoming, Fault> {
        Incoming::open(dir.join("snap").join(FOLDER), list, cluster, |folder| {
            Parts::none(folder, HINT).link(folder, HINT)
        })
    }

    /// `first` links the parts with which a new folder begins.
    fn open(
        folder: PathBuf,
        list: &Path,
        cluster: Option<[u8; 16]>,
        first: impl FnOnce(&Path) -> Result<Parts, Fault>,
    ) -> Result<Incoming, Fault> {
        let (head, summary, pages) = snapshot::read_list(list, cluster)?;
        let has = match snapshot::parts(&folder, HINT) {
            Ok((_, has)) => has,
            Err(_) => {
                snapshot::remove_folder(&folder)?;
                files::make_dir(&folder)?;
                first(&folder)?
            }
        };
        has.sweep()?;
        let has = Arc::new(has.born_at(head.applied.index()));
        let bytes = summary.bytes();
        let pages = (pages, 0);
        Ok(Incoming {
            _turn: None,
            steps: Steps::default(),
            folder,
            head,
            bytes,
            pages,
            has,
            writer: None,
            arrived: 0,
        })
    }

    /// The id of the snapshot.
    pub fn id(&self) -> String {
        snapshot::id(&self.head.applied)
    }

    /// The size of its parts, and of those in the folder.
    pub fn bytes(&self) -> (u64, u64) {
        (self.bytes, self.has.bytes())
    }

    /// The number of pages that were compared, and of all.
    pub fn progress(&self) -> (u64, u64) {
        (self.pages.1 as u64, self.pages.0.len() as u64)
    }

    /// The first name of a page, or the end of all.
    fn first(&self, page: usize) -> &[u8] {
        self.pages.0.get(page).map_or(END, |page| &page.first)
    }

    fn has_page(&self, page: usize) -> Result<bool, Fault> {
        let from = self.first(page);
        let until = self.first(page + 1);
        let add = |sum: Digest, (_, digest): Named| sum.plus(digest);
        let sum = match self.has.sum_of_page(from, until) {
            Some(sum) => sum,
            None => self.has.names(from, until, usize::MAX)?.into_iter().fold(Digest::default(), add),
        };
        Ok(sum == self.pages.0[page].digest)
    }

    /// Passes over the pages that this node has. Returns the range of names in the next ones that differ, or none at the end.
    pub fn next_range(&mut self) -> Result<Option<Range<Vec<u8>>>, Fault> {
        self.mending(|this| {
            while this.pages.1 < this.pages.0.len() && this.has_page(this.pages.1)? {
                this.pages.1 += 1;
            }
            let first = this.pages.1;
            while this.pages.1 < this.pages.0.len().min(first + PAGES_ASKED)
                && !this.has_page(this.pages.1)?
            {
                this.pages.1 += 1;
            }
            Ok((first < this.pages.1).then(|| this.first(first).to_vec()..this.first(this.pages.1).to_vec()))
        })
    }

    /// Compares the snapshot's parts in a range with those here. Removes those that it does not have, and returns those that
    /// are lacking.
    pub fn lacking(
        &mut self,
        from: &[u8],
        until: &[u8],
        mut theirs: Vec<Named>,
    ) -> Result<Vec<Named>, Fault> {
        self.mending(|this| {
            let mut ours: BTreeMap<Vec<u8>, Digest> =
                this.has.names(from, until, usize::MAX)?.into_iter().collect();
            let is_name = |name: &[u8]| (from..until).contains(&name) && name.len() <= u8::MAX.into();
            theirs.retain(|(name, digest)| is_name(name) && ours.remove(name) != Some(*digest));
            for name in ours.keys() {
                this.writer()?.remove(name)?;
            }
            Ok(theirs)
        })
    }

    /// Takes the stored bytes of wanted parts. Returns those that are still wanted, because the bytes are not theirs.
    pub fn take(&mut self, parts: Vec<(Named, bytes::Bytes)>) -> Result<Vec<Named>, Fault> {
        self.mending(|this| {
            let mut missing = Vec::new();
            let index = this.head.applied.index();
            for ((name, digest), stored) in parts {
                if !is_part(&name, &stored, digest) {
                    missing.push((name, digest));
                    continue;
                }
                this.writer()?.stored(&name, &stored, digest, index)?;
                this.arrived += stored.len() as u64;
            }
            let is_much =
                |writer: &PartWriter| writer.is_full() || writer.bytes() >= KEPT_FROM.max(this.arrived / 4);
            if this.writer.as_ref().is_some_and(is_much) {
                this.keep()?;
            }
            Ok(missing)
        })
    }

    fn writer(&mut self) -> Result<&mut PartWriter, Fault> {
        if self.writer.is_none() {
            self.writer = Some(PartWriter::create(self.has.clone(), self.has.newest_file() + 1)?);
        }
        Ok(self.writer.as_mut().expect("it was made"))
    }

    /// Makes everything durable that has arrived.
    pub fn keep(&mut self) -> Result<(), Fault> {
        if let Some(writer) = self.writer.take() {
            let written = writer.finish(|_| (Vec::new(), Vec::new()), &Steps::default())?;
            written.publish()?;
            self.has = Arc::new(written.parts);
        }
        self.steps.at("parts received");
        snapshot::write_list(&self.folder, &self.head, &self.has, &Steps::default())?;
        self.has.sweep()
    }

    /// Returns the snapshot, if the digests add up. It stays in its folder for as long as this lives. Parts that this node
    /// had before are not read: each later read checks them.
    pub fn finish(&mut self) -> Result<Snapshot, Fault> {
        self.mending(|this| {
            this.keep()?;
            let wanted = this.pages.0.iter().fold(Digest::default(), |sum, page| sum.plus(page.digest));
            if this.has.digest() != wanted {
                return Err(Fault::corrupt(this.folder.display(), "its parts do not have its digest", HINT));
            }
            snapshot::describe(&this.folder, None)
        })
    }

    /// Does a step. If it meets damage, the folder is emptied. Its own parts may be the damaged ones, so it does not link
    /// them again.
    fn mending<T>(&mut self, step: impl FnOnce(&mut Incoming) -> Result<T, Fault>) -> Result<T, Fault> {
        let done = step(self);
        if matches!(done, Err(Fault::Corrupt { .. })) {
            self.writer = None;
            self.has = Arc::new(Parts::none(&self.folder, HINT));
            self.keep()?;
        }
        done
    }
}
