//! Collects the parts of another node's snapshot that this node lacks.
//!
//! The folder `snap/incoming/` begins as links to this node's own parts. The other node sends the list of its pages, with
//! the sum of the digests in each. Where this node has another sum, it asks for the names and digests, and then for the
//! parts that differ. What has arrived stays in the folder: after a restart, under a new leader, and for a newer snapshot.

use crate::mending::PartId;
use crate::parts::{END_NAME, Page, PartWriter, Parts, verify_part};
use crate::snapshot::{self, Snapshot, SnapshotHead};
use crate::{State, Steps, files};
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The name of the folder.
pub(crate) const INCOMING_FOLDER: &str = "incoming";
/// Pages whose names are asked for at once.
const PAGES_PER_REQUEST: usize = 16;
/// Bytes that arrive before they are first made durable. Later, it is a quarter of all that have arrived.
const MIN_PERSIST_BYTES: u64 = 256 << 10;
pub(crate) const RECEIVE_AGAIN_HINT: &str = "nothing: the parts are received again";

/// The right to use the folder.
struct ReceivePermit(State);

impl ReceivePermit {
    fn acquire(state: &State) -> Option<ReceivePermit> {
        (!state.inner.is_receiving.swap(true, Ordering::Acquire)).then(|| ReceivePermit(state.clone()))
    }
}

impl Drop for ReceivePermit {
    fn drop(&mut self) {
        self.0.inner.is_receiving.store(false, Ordering::Release);
    }
}

/// A snapshot that is being collected.
pub struct IncomingSnapshot {
    /// None if no state is open.
    _permit: Option<ReceivePermit>,
    steps: Steps,
    folder: PathBuf,
    head: SnapshotHead,
    /// The size of its parts.
    bytes: u64,
    /// Its pages, and the number of those that were compared.
    pages: (Vec<Page>, usize),
    parts: Arc<Parts>,
    writer: Option<PartWriter>,
    /// The bytes that have arrived since the list did.
    received_bytes: u64,
}

impl State {
    /// Begins or continues to collect the snapshot whose list of pages is in this file. Returns none while another one
    /// is being collected. Fails if the list is damaged or of another cluster, or a file cannot be read or written.
    pub fn receive_snapshot(&self, list: &Path) -> Result<Option<IncomingSnapshot>, Fault> {
        let Some(permit) = ReceivePermit::acquire(self) else { return Ok(None) };
        // No checkpoint may remove a file meanwhile.
        let link =
            |folder: &Path| self.inner.writing.lock().store.parts().link_into(folder, RECEIVE_AGAIN_HINT);
        let incoming =
            IncomingSnapshot::open(self.incoming_folder(), list, self.inner.cluster.get().copied(), link)?;
        Ok(Some(IncomingSnapshot {
            _permit: Some(permit),
            steps: self.inner.settings.steps.clone(),
            ..incoming
        }))
    }

    fn incoming_folder(&self) -> PathBuf {
        self.inner.dir.join("snap").join(INCOMING_FOLDER)
    }

    /// Removes collected parts once the state has passed them, unless they are in use.
    pub(super) fn remove_obsolete_incoming(&self, index: u64) -> Result<(), Fault> {
        let folder = self.incoming_folder();
        let is_needed = || snapshot::describe(&folder, None).is_ok_and(|found| found.applied.index() > index);
        match ReceivePermit::acquire(self) {
            Some(_permit) if folder.exists() && !is_needed() => snapshot::remove_folder(&folder),
            _ => Ok(()),
        }
    }

    /// The stored bytes of the first wanted parts, about so many. They are empty for a part that this node does not have.
    /// It looks in these snapshots, and in its last checkpoint. A single part mends damage, so all snapshots are searched.
    pub fn parts_for_peer(&self, wanted: &[PartId], sent: &[Arc<Parts>], max_bytes: usize) -> Vec<Vec<u8>> {
        let own = self.inner.store.read().parts();
        let mut found = Vec::new();
        let mut bytes = 0;
        for (name, digest) in wanted {
            let find_in = |parts: &Arc<Parts>| {
                let stored = self.suspect_on_corruption(parts.read_for_peer(name, *digest));
                stored.inspect_err(|fault| tracing::error!(%fault, "a part cannot be sent")).ok().flatten()
            };
            let find_in_snapshots = || {
                let snapshots = self.inner.snapshots.lock().clone();
                snapshots.iter().find_map(|snapshot| find_in(&snapshot.open_parts().ok()?.1))
            };
            let stored = sent.iter().chain([&own]).find_map(&find_in);
            let stored = if wanted.len() == 1 { stored.or_else(find_in_snapshots) } else { stored }
                .unwrap_or_default();
            bytes += stored.len();
            found.push(stored);
            if bytes >= max_bytes {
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

impl IncomingSnapshot {
    /// Begins or continues to collect a snapshot in a data directory whose state cannot be opened.
    pub fn without_state(
        dir: &Path,
        list: &Path,
        cluster: Option<[u8; 16]>,
    ) -> Result<IncomingSnapshot, Fault> {
        IncomingSnapshot::open(dir.join("snap").join(INCOMING_FOLDER), list, cluster, |folder| {
            Parts::empty(folder, RECEIVE_AGAIN_HINT).link_into(folder, RECEIVE_AGAIN_HINT)
        })
    }

    /// `first_name` links the parts with which a new folder begins.
    fn open(
        folder: PathBuf,
        list: &Path,
        cluster: Option<[u8; 16]>,
        link_initial_parts: impl FnOnce(&Path) -> Result<Parts, Fault>,
    ) -> Result<IncomingSnapshot, Fault> {
        let (head, summary, pages) = snapshot::read_list(list, cluster)?;
        let parts = match snapshot::open_folder(&folder, RECEIVE_AGAIN_HINT) {
            Ok((_, parts)) => parts,
            Err(_) => {
                snapshot::remove_folder(&folder)?;
                files::make_dir(&folder)?;
                link_initial_parts(&folder)?
            }
        };
        parts.remove_unused_files()?;
        let parts = Arc::new(parts.with_tracked_since(head.applied.index()));
        let bytes = summary.bytes();
        let pages = (pages, 0);
        Ok(IncomingSnapshot {
            _permit: None,
            steps: Steps::default(),
            folder,
            head,
            bytes,
            pages,
            parts,
            writer: None,
            received_bytes: 0,
        })
    }

    /// The id of the snapshot.
    pub fn id(&self) -> String {
        snapshot::id(&self.head.applied)
    }

    /// The size of its parts, and of those in the folder.
    pub fn bytes(&self) -> (u64, u64) {
        (self.bytes, self.parts.bytes())
    }

    /// The number of pages that were compared, and of all.
    pub fn progress(&self) -> (u64, u64) {
        (self.pages.1 as u64, self.pages.0.len() as u64)
    }

    /// The first name of a page, or the end of all.
    fn first_name(&self, page: usize) -> &[u8] {
        self.pages.0.get(page).map_or(END_NAME, |page| &page.first_name)
    }

    fn has_page(&self, page: usize) -> Result<bool, Fault> {
        let from = self.first_name(page);
        let until = self.first_name(page + 1);
        let add = |sum: Digest, (_, digest): PartId| sum.plus(digest);
        let sum = match self.parts.page_digest(from, until) {
            Some(sum) => sum,
            None => self.parts.names(from, until, usize::MAX)?.into_iter().fold(Digest::default(), add),
        };
        Ok(sum == self.pages.0[page].digest)
    }

    /// Passes over the pages that this node has. Returns the range of names in the next ones that differ, or none at the end.
    pub fn next_range(&mut self) -> Result<Option<Range<Vec<u8>>>, Fault> {
        self.reset_on_corruption(|incoming| {
            while incoming.pages.1 < incoming.pages.0.len() && incoming.has_page(incoming.pages.1)? {
                incoming.pages.1 += 1;
            }
            let first = incoming.pages.1;
            while incoming.pages.1 < incoming.pages.0.len().min(first + PAGES_PER_REQUEST)
                && !incoming.has_page(incoming.pages.1)?
            {
                incoming.pages.1 += 1;
            }
            Ok((first < incoming.pages.1)
                .then(|| incoming.first_name(first).to_vec()..incoming.first_name(incoming.pages.1).to_vec()))
        })
    }

    /// Compares the snapshot's parts in a range with those here. Removes those that it does not have, and returns those that
    /// are lacking.
    pub fn missing_parts(
        &mut self,
        from: &[u8],
        until: &[u8],
        mut theirs: Vec<PartId>,
    ) -> Result<Vec<PartId>, Fault> {
        self.reset_on_corruption(|incoming| {
            let mut ours: BTreeMap<Vec<u8>, Digest> =
                incoming.parts.names(from, until, usize::MAX)?.into_iter().collect();
            let is_name = |name: &[u8]| (from..until).contains(&name) && name.len() <= u8::MAX.into();
            theirs.retain(|(name, digest)| is_name(name) && ours.remove(name) != Some(*digest));
            for name in ours.keys() {
                incoming.writer()?.remove(name)?;
            }
            Ok(theirs)
        })
    }

    /// Takes the stored bytes of wanted parts. Returns those that are still wanted, because the bytes are not theirs.
    pub fn store_parts(&mut self, parts: Vec<(PartId, bytes::Bytes)>) -> Result<Vec<PartId>, Fault> {
        self.reset_on_corruption(|incoming| {
            let mut missing = Vec::new();
            let index = incoming.head.applied.index();
            for ((name, digest), stored) in parts {
                if !verify_part(&name, &stored, digest) {
                    missing.push((name, digest));
                    continue;
                }
                incoming.writer()?.write_stored(&name, &stored, digest, index)?;
                incoming.received_bytes += stored.len() as u64;
            }
            let should_persist = |writer: &PartWriter| {
                writer.is_full() || writer.bytes() >= MIN_PERSIST_BYTES.max(incoming.received_bytes / 4)
            };
            if incoming.writer.as_ref().is_some_and(should_persist) {
                incoming.persist()?;
            }
            Ok(missing)
        })
    }

    fn writer(&mut self) -> Result<&mut PartWriter, Fault> {
        if self.writer.is_none() {
            self.writer = Some(PartWriter::create(self.parts.clone(), self.parts.newest_file() + 1)?);
        }
        Ok(self.writer.as_mut().expect("it was made"))
    }

    /// Makes everything durable that has arrived.
    pub fn persist(&mut self) -> Result<(), Fault> {
        if let Some(writer) = self.writer.take() {
            let written = writer.finish(|_| (Vec::new(), Vec::new()), &Steps::default())?;
            written.publish()?;
            self.parts = Arc::new(written.parts);
        }
        self.steps.at("parts received");
        snapshot::write_list(&self.folder, &self.head, &self.parts, &Steps::default())?;
        self.parts.remove_unused_files()
    }

    /// Returns the snapshot, if the digests add up. It stays in its folder for as long as this lives. Parts that this node
    /// had before are not read: each later read checks them.
    pub fn finish(&mut self) -> Result<Snapshot, Fault> {
        self.reset_on_corruption(|incoming| {
            incoming.persist()?;
            let expected = incoming.pages.0.iter().fold(Digest::default(), |sum, page| sum.plus(page.digest));
            if incoming.parts.digest() != expected {
                return Err(Fault::corrupt(
                    incoming.folder.display(),
                    "its parts do not have its digest",
                    RECEIVE_AGAIN_HINT,
                ));
            }
            snapshot::describe(&incoming.folder, None)
        })
    }

    /// Does a step. If it meets damage, the folder is emptied. Its own parts may be the damaged ones, so it does not link
    /// them again.
    fn reset_on_corruption<T>(
        &mut self,
        step: impl FnOnce(&mut IncomingSnapshot) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        let result = step(self);
        if matches!(result, Err(Fault::Corrupt { .. })) {
            self.writer = None;
            self.parts = Arc::new(Parts::empty(&self.folder, RECEIVE_AGAIN_HINT));
            self.persist()?;
        }
        result
    }
}
