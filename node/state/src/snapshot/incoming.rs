//! Receives another node's snapshot incrementally: only the parts that this node lacks are transferred.
//!
//! The folder `snap/incoming/` starts with hard links to this node's own parts. The sender lists its pages,
//! each with the sum of its parts' digests. For each page whose sum differs, this node asks for the names and
//! digests, and then for the parts that differ. Received parts stay in the folder, so the transfer resumes
//! after a restart, under a new leader, and for a newer snapshot.

use crate::repair::PartId;
use crate::snapshot::{self, PageList, Snapshot, SnapshotHead};
use crate::store::parts::{Page, PartWriter, Parts, TRAILER_NAME, Trailers, verify_part};
use crate::{State, Steps, files};
use host::fault::Fault;
use ledger::digest::Digest;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The name of the folder.
pub(crate) const INCOMING_FOLDER: &str = "incoming";
/// The number of pages whose names are asked for at once.
const PAGES_PER_REQUEST: usize = 16;
/// Received parts are synced once the unsynced ones reach both this size and a quarter of all bytes received
/// so far.
const MIN_PERSIST_BYTES: u64 = 256 << 10;
pub(crate) const RECEIVE_AGAIN_HINT: &str = "nothing: the parts are received again";

/// The exclusive right to use the folder `snap/incoming/`. It is released on drop.
struct ReceivePermit(State);

impl ReceivePermit {
    fn acquire(state: &State) -> Option<ReceivePermit> {
        let was_taken = state.inner.is_receiving.swap(true, Ordering::Acquire);
        if was_taken { None } else { Some(ReceivePermit(state.clone())) }
    }
}

impl Drop for ReceivePermit {
    fn drop(&mut self) {
        self.0.inner.is_receiving.store(false, Ordering::Release);
    }
}

/// A snapshot that is being received.
pub struct IncomingSnapshot {
    /// None if no state is open.
    _permit: Option<ReceivePermit>,
    steps: Steps,
    folder: PathBuf,
    head: SnapshotHead,
    /// The size of its parts.
    bytes: u64,
    /// Its pages, as the sender has listed them.
    pages: Vec<Page>,
    /// The number of those pages that were compared with the local parts.
    compared_pages: usize,
    /// The durable parts in the folder.
    parts: Arc<Parts>,
    /// The received parts that are not durable yet.
    writer: Option<PartWriter>,
    /// The bytes received since the page list arrived.
    received_bytes: u64,
}

impl State {
    /// Begins or resumes receiving the snapshot whose list of pages is in this file. Returns none while
    /// another one is being received. Fails if the list is damaged or of another cluster, or a file cannot be
    /// read or written.
    pub fn receive_snapshot(&self, list: &Path) -> Result<Option<IncomingSnapshot>, Fault> {
        let Some(permit) = ReceivePermit::acquire(self) else { return Ok(None) };
        // The lock prevents a checkpoint from removing a file while it is linked.
        let link =
            |folder: &Path| self.inner.writing.lock().store.parts().link_into(folder, RECEIVE_AGAIN_HINT);
        let incoming = IncomingSnapshot::open(self.incoming_folder(), list, self.inner.cluster(), link)?;
        Ok(Some(IncomingSnapshot {
            _permit: Some(permit),
            steps: self.inner.settings.steps.clone(),
            ..incoming
        }))
    }

    fn incoming_folder(&self) -> PathBuf {
        self.inner.snapshot_dir().join(INCOMING_FOLDER)
    }

    /// Removes the received parts if the state has reached the index of their snapshot, unless they are in
    /// use.
    pub(super) fn remove_obsolete_incoming(&self, index: u64) -> Result<(), Fault> {
        let Some(_permit) = ReceivePermit::acquire(self) else { return Ok(()) };
        let folder = self.incoming_folder();
        if !folder.exists() {
            return Ok(());
        }
        let is_needed = snapshot::describe(&folder, None).is_ok_and(|found| found.applied.index() > index);
        if is_needed { Ok(()) } else { snapshot::remove_folder(&folder) }
    }
}

impl IncomingSnapshot {
    /// Begins or resumes receiving a snapshot in a data directory whose state cannot be opened.
    pub fn open_without_state(
        dir: &Path,
        list: &Path,
        cluster: Option<[u8; 16]>,
    ) -> Result<IncomingSnapshot, Fault> {
        IncomingSnapshot::open(dir.join("snap").join(INCOMING_FOLDER), list, cluster, |folder| {
            Parts::empty(folder, RECEIVE_AGAIN_HINT).link_into(folder, RECEIVE_AGAIN_HINT)
        })
    }

    /// Opens the folder. If it has no usable content, `link_initial_parts` fills it.
    fn open(
        folder: PathBuf,
        list: &Path,
        cluster: Option<[u8; 16]>,
        link_initial_parts: impl FnOnce(&Path) -> Result<Parts, Fault>,
    ) -> Result<IncomingSnapshot, Fault> {
        let PageList { head, summary, pages } = snapshot::read_list(list, cluster)?;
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
        Ok(IncomingSnapshot {
            _permit: None,
            steps: Steps::default(),
            folder,
            head,
            bytes,
            pages,
            compared_pages: 0,
            parts,
            writer: None,
            received_bytes: 0,
        })
    }

    /// The id of the snapshot.
    pub fn id(&self) -> String {
        snapshot::id(&self.head.applied)
    }

    /// The size of all its parts.
    pub fn total_bytes(&self) -> u64 {
        self.bytes
    }

    /// The size of the parts that are in its folder already.
    pub fn stored_bytes(&self) -> u64 {
        self.parts.bytes()
    }

    /// The number of its pages.
    pub fn page_count(&self) -> u64 {
        self.pages.len() as u64
    }

    /// The number of pages that have been compared with this node's parts.
    pub fn compared_page_count(&self) -> u64 {
        self.compared_pages as u64
    }

    /// The first part name of a page, or `TRAILER_NAME` after the last page.
    fn first_part_name(&self, page: usize) -> &[u8] {
        self.pages.get(page).map_or(TRAILER_NAME, |page| &page.first_name)
    }

    /// True if the local parts in the range of a page have the same sum of digests as the sender's.
    fn has_page(&self, page: usize) -> Result<bool, Fault> {
        let from = self.first_part_name(page);
        let until = self.first_part_name(page + 1);
        let add = |sum: Digest, (_, digest): PartId| sum.plus(digest);
        let sum = match self.parts.page_digest(from, until) {
            Some(sum) => sum,
            None => self.parts.names(from, until, usize::MAX)?.into_iter().fold(Digest::default(), add),
        };
        Ok(sum == self.pages[page].digest)
    }

    /// Skips the pages that this node has. Returns the range of names in the next pages that differ, or none
    /// at the end.
    pub fn next_differing_range(&mut self) -> Result<Option<Range<Vec<u8>>>, Fault> {
        self.reset_on_corruption(IncomingSnapshot::compare_next_pages)
    }

    fn compare_next_pages(&mut self) -> Result<Option<Range<Vec<u8>>>, Fault> {
        while self.compared_pages < self.pages.len() && self.has_page(self.compared_pages)? {
            self.compared_pages += 1;
        }

        let first = self.compared_pages;
        let limit = self.pages.len().min(first + PAGES_PER_REQUEST);
        while self.compared_pages < limit && !self.has_page(self.compared_pages)? {
            self.compared_pages += 1;
        }
        if self.compared_pages == first {
            return Ok(None);
        }
        Ok(Some(self.first_part_name(first).to_vec()..self.first_part_name(self.compared_pages).to_vec()))
    }

    /// Compares the sender's parts in a range with the local ones. Removes the local parts that the sender
    /// does not have, and returns the parts that must be received.
    pub fn prune_and_list_missing(
        &mut self,
        from: &[u8],
        until: &[u8],
        mut theirs: Vec<PartId>,
    ) -> Result<Vec<PartId>, Fault> {
        self.reset_on_corruption(|incoming| {
            let mut ours: BTreeMap<Vec<u8>, Digest> =
                incoming.parts.names(from, until, usize::MAX)?.into_iter().collect();
            let is_valid = |name: &[u8]| (from..until).contains(&name) && name.len() <= u8::MAX.into();
            theirs.retain(|(name, digest)| is_valid(name) && ours.remove(name) != Some(*digest));
            for name in ours.keys() {
                incoming.writer()?.remove(name)?;
            }
            Ok(theirs)
        })
    }

    /// Verifies and stores received parts. Returns those that are still missing, because their bytes were
    /// wrong.
    pub fn store_parts(&mut self, parts: Vec<(PartId, bytes::Bytes)>) -> Result<Vec<PartId>, Fault> {
        self.reset_on_corruption(|incoming| {
            let mut missing = Vec::new();
            let index = incoming.head.applied.index();
            for ((name, digest), stored) in parts {
                if !verify_part(&name, &stored, digest) {
                    missing.push((name, digest));
                    continue;
                }
                incoming.writer()?.write_stored_part(&name, &stored, digest, index)?;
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
            self.writer = Some(PartWriter::create(self.parts.clone(), self.parts.newest_file_number() + 1)?);
        }
        Ok(self.writer.as_mut().expect("the writer was created above"))
    }

    /// Makes all received parts durable.
    pub fn persist(&mut self) -> Result<(), Fault> {
        if let Some(writer) = self.writer.take() {
            let written = writer.finish(|_| Trailers::default(), &Steps::default())?;
            written.publish()?;
            self.parts = Arc::new(written.parts);
        }
        self.steps.at("parts received");
        snapshot::write_list(&self.folder, &self.head, &self.parts, &Steps::default())?;
        self.parts.remove_unused_files()
    }

    /// Returns the complete snapshot, if the digests add up. It stays in its folder for as long as `self`
    /// lives. Parts that this node had before are not read now, because each later read verifies them.
    pub fn finish(&mut self) -> Result<Snapshot, Fault> {
        self.reset_on_corruption(|incoming| {
            incoming.persist()?;
            let expected = incoming.pages.iter().fold(Digest::default(), |sum, page| sum.plus(page.digest));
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

    /// Runs a step, and empties the folder if it finds corruption. The node's own parts are not linked in
    /// again, because they may be the damaged ones.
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
