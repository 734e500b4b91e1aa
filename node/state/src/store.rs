//! Stores the parts of the ledger as of the last checkpoint. No other file uses sled.
//!
//! A checkpoint (`store/writer.rs`) writes the changed parts into a new file, and their locations into pages.
//! When both are durable, it enters the pages into sled. If a crash comes in between, the next start replays
//! that step. The ledger reads evicted records through `store/reader.rs`.
//!
//! ```text
//! gen-N/parts/, pages/   the parts and their locations (`store/parts.rs`)
//! gen-N/index/           sled: first name of a page -> its location; the head
//! gen-N/keys/            the keys of the ledger's indexes (`store/keys.rs`)
//! ```
//!
//! The head is the store's summary: the log position of the parts, and the sum of their digests.
//! sled may hang, panic, lose keys or return old data. Each of these shows when a generation is
//! opened, because the digests do not add up to the head's. Then the generation is rebuilt
//! (`recovery.rs`). `flush()` of sled does not sync its files, so this module does.

pub(crate) mod block_id;
pub(crate) mod blocks;
pub(crate) mod keys;
mod legacy;
pub(crate) mod manifest;
pub(crate) mod parallel;
pub(crate) mod parts;
pub(crate) mod reader;
#[cfg(test)]
mod tests;
mod writer;

use crate::files::container::{BlockReader, Layout};
use crate::files::{self, on_corruption, strip_checksum, with_checksum};
use crate::repair::Repairs;
use crate::store::keys::KeyStore;
use crate::store::manifest::Manifest;
use crate::store::parts::{PAGES_MAGIC, Page, Parts, Summary, TRAILER_NAME, file_name};
use crate::{Applied, Steps};
use host::fault::{Fault, REBUILD_HINT};
use host::{KvChange, KvStore, KvVisitor};
use ledger::codec;
use parking_lot::RwLock;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The prefix of the keys of pages in sled. The rows of `legacy` come before it.
const PAGE_KEYS_START: &[u8] = &[0xff, 1];
/// The first key after those of the pages.
const PAGE_KEYS_END: &[u8] = &[0xff, 2];
/// The key of the head.
const HEAD_KEY: &[u8] = &[0xff, 2];
/// The number of rows that are written to sled at once.
const ROWS_PER_BATCH: usize = 4_096;
/// The file that tells the next start to rebuild the generation, because a part or page was found damaged.
const DAMAGED_MARKER: &str = "DAMAGED";

/// The store's summary row in sled. It identifies the checkpoint to which the pages belong.
#[derive(Serialize, Deserialize)]
struct StoreHead {
    manifest: Manifest,
    summary: Summary,
    /// False if sled also has the rows of `legacy`.
    is_pages_only: bool,
}

impl StoreHead {
    fn row(&self) -> KvChange {
        (HEAD_KEY.to_vec(), Some(with_checksum(codec::encode(self))))
    }
}

fn page_row(page: &Page) -> KvChange {
    ([PAGE_KEYS_START, &page.first_name].concat(), Some(with_checksum(codec::encode(page))))
}

/// An open generation of checkpoints.
pub(crate) struct Store {
    /// The locations of the pages, and the head.
    index: Box<dyn KvStore>,
    /// The generation's folder.
    pub(crate) dir: PathBuf,
    /// The generation's number.
    pub(crate) number: u64,
    /// The keys of the ledger's indexes.
    pub(crate) keys: KeyStore,
    /// The parts of the last checkpoint.
    parts: RwLock<Arc<Parts>>,
}

impl Store {
    /// Opens or creates the store in this folder. It has no parts until [`Store::recover`] finds them.
    ///
    /// sled may panic or hang if its files are damaged, so the caller must be prepared for both.
    pub(crate) fn open(dir: &Path, number: u64, cache_bytes: u64) -> Result<Store, Fault> {
        for folder in ["index", "parts", "pages"] {
            files::make_dir(&dir.join(folder))?;
        }
        let index_dir = dir.join("index");
        let index = host::open_kv_store(&index_dir, || SledStore::open(&index_dir, cache_bytes))?;
        let keys = KeyStore::open(&dir.join("keys"))?;
        let parts = Arc::new(Parts::empty(dir, REBUILD_HINT)).into();
        Ok(Store { index, dir: dir.to_path_buf(), number, keys, parts })
    }

    /// True if another process or thread still has the database open.
    pub(crate) fn is_busy(fault: &Fault) -> bool {
        matches!(fault, Fault::Io { source, .. } if source.to_string().contains("could not acquire lock"))
    }

    /// The parts of the last checkpoint.
    pub(crate) fn parts(&self) -> Arc<Parts> {
        self.parts.read().clone()
    }

    /// Lets the readers of this and all later checkpoints fetch damaged parts from peers. No checkpoint may
    /// be under way.
    pub(crate) fn enable_peer_repair(&self, repairs: &Arc<Repairs>) {
        let mut parts = self.parts.write();
        *parts = Arc::new(Parts::clone(&parts).with_repairs(repairs));
    }

    /// Finds the last checkpoint, and verifies the sum of its digests.
    ///
    /// A crash may have happened after a checkpoint file was published, but before it was recorded in sled.
    /// Such files are replayed first. Files after a gap in the numbering are removed, because sled has lost
    /// them, and their numbers will be reused.
    pub(crate) fn recover(&self, steps: &Steps) -> Result<Manifest, Fault> {
        loop {
            let head: Option<StoreHead> = self.read_checked_row(HEAD_KEY, "head")?;
            let Some(head) = head.filter(|head| head.is_pages_only) else {
                self.migrate_legacy_rows(steps)?;
                continue;
            };
            let next = head.manifest.file + 1;
            if self.path("parts", next).exists() {
                self.replay_pages(next, steps)?;
                continue;
            }
            self.set_current_parts(Arc::new(self.parts_from_index(&head)?))?;
            self.remove_legacy_rows()?;
            return Ok(head.manifest);
        }
    }

    /// Fills an empty store with hard links to the parts of a snapshot.
    pub(crate) fn adopt(&self, parts: &Parts, applied: &Applied, steps: &Steps) -> Result<Manifest, Fault> {
        let parts = parts.link_into(&self.dir, REBUILD_HINT)?;
        let manifest =
            Manifest { applied: applied.clone(), digest: parts.digest(), file: parts.newest_file_number() };
        let head = StoreHead { manifest, summary: parts.summary(), is_pages_only: true };
        self.commit(parts.pages().iter().map(page_row), head.row(), steps)?;
        self.set_current_parts(Arc::new(parts))?;
        Ok(head.manifest)
    }

    /// Opens the parts from the page locations stored in sled.
    fn parts_from_index(&self, head: &StoreHead) -> Result<Parts, Fault> {
        let mut pages = Vec::new();
        self.index.scan(PAGE_KEYS_START, PAGE_KEYS_END, &mut |_, row| {
            pages.push(self.decode_checked(row, "a row of its index")?);
            Ok(())
        })?;
        Parts::open(&self.dir, pages, &head.summary, REBUILD_HINT)
    }

    /// Enters the pages of a published checkpoint into sled, and then its head.
    fn replay_pages(&self, number: u64, steps: &Steps) -> Result<(), Fault> {
        let mut reader = BlockReader::open(
            &self.path("pages", number),
            PAGES_MAGIC,
            Layout::Seekable,
            REBUILD_HINT.into(),
        )?;
        let mut rows = Vec::new();
        let mut head = None;
        while let Some(block) = reader.next_block()? {
            for (first_name, bytes) in block.records() {
                let Some(bytes) = bytes else { continue };
                if first_name == TRAILER_NAME {
                    head = Some(self.decode_checked::<StoreHead>(bytes, "the end of its pages")?);
                } else {
                    rows.push(page_row(&Page::describe(first_name, bytes, number, block.offset_of(bytes))));
                }
            }
        }
        let head = head.filter(|head| head.manifest.file == number && head.is_pages_only);
        let head = head.ok_or_else(|| reader.damaged(reader.offset, "it does not end with its head"))?;
        self.commit(rows.into_iter(), head.row(), steps)
    }

    /// Writes rows to sled. When they are durable, writes the `last` row, which commits them.
    fn commit(
        &self,
        rows: impl Iterator<Item = KvChange>,
        last: KvChange,
        steps: &Steps,
    ) -> Result<(), Fault> {
        let mut batch = Vec::new();
        for row in rows {
            batch.push(row);
            if batch.len() >= ROWS_PER_BATCH {
                self.index.write_batch(std::mem::take(&mut batch))?;
                steps.at("parts entered");
            }
        }
        self.index.write_batch(batch)?;
        self.index.sync()?;
        steps.at("index synced");
        self.index.write_batch(vec![last])?;
        self.index.sync()?;
        steps.at("manifest synced");
        Ok(())
    }

    /// Makes these parts the current ones, and removes obsolete files and legacy rows.
    fn set_current_parts(&self, parts: Arc<Parts>) -> Result<(), Fault> {
        *self.parts.write() = parts.clone();
        parts.remove_unused_files()
    }

    fn path(&self, folder: &str, number: u64) -> PathBuf {
        self.dir.join(folder).join(file_name(number))
    }

    fn read_checked_row<T: DeserializeOwned>(&self, key: &[u8], what: &str) -> Result<Option<T>, Fault> {
        self.index.get(key)?.map(|bytes| self.decode_checked(&bytes, &format!("its {what}"))).transpose()
    }

    fn decode_checked<T: DeserializeOwned>(&self, bytes: &[u8], what: &str) -> Result<T, Fault> {
        self.decode(strip_checksum(bytes).map_err(|reason| self.corrupt(format!("{what}: {reason}")))?, what)
    }

    fn decode<T: DeserializeOwned>(&self, bytes: &[u8], what: &str) -> Result<T, Fault> {
        codec::decode(bytes).map_err(|e| self.corrupt(format!("{what}: {e}")))
    }

    /// Passes on a result of reading parts or pages. If it reports corruption, the next start rebuilds this
    /// generation.
    pub(crate) fn mark_on_corruption<T>(&self, result: Result<T, Fault>) -> Result<T, Fault> {
        on_corruption(result, || files::replace(&self.dir.join(DAMAGED_MARKER), b""))
    }

    /// True if a part was found damaged.
    pub(crate) fn is_marked_damaged(&self) -> bool {
        self.dir.join(DAMAGED_MARKER).exists()
    }

    /// The fault for damaged content.
    pub(crate) fn corrupt(&self, what: String) -> Fault {
        Fault::corrupt(self.dir.display(), what, REBUILD_HINT)
    }
}

/// The key-value store of a real machine.
struct SledStore {
    db: sled::Db,
    dir: PathBuf,
}

impl SledStore {
    fn open(dir: &Path, cache_bytes: u64) -> Result<Box<dyn KvStore>, Fault> {
        let config = sled::Config::new().path(dir).cache_capacity(cache_bytes).flush_every_ms(None);
        let db = config.open().map_err(|e| sled_fault("open sled", dir, e))?;
        Ok(Box::new(SledStore { db, dir: dir.to_path_buf() }))
    }
}

impl KvStore for SledStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        let value = self.db.get(key).map_err(|e| sled_fault("read sled", &self.dir, e))?;
        Ok(value.map(|value| value.to_vec()))
    }

    fn write_batch(&self, changes: Vec<KvChange>) -> Result<(), Fault> {
        let mut batch = sled::Batch::default();
        for (key, value) in changes {
            match value {
                Some(value) => batch.insert(key, value),
                None => batch.remove(key),
            }
        }
        self.db.apply_batch(batch).map_err(|e| sled_fault("write sled", &self.dir, e))
    }

    fn scan(&self, from: &[u8], until: &[u8], visit: KvVisitor<'_>) -> Result<(), Fault> {
        for row in self.db.range(from..until) {
            let (key, value) = row.map_err(|e| sled_fault("scan sled", &self.dir, e))?;
            visit(&key, &value)?;
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), Fault> {
        self.db.flush().map_err(|e| sled_fault("flush sled", &self.dir, e))?;
        files::sync_tree(&self.dir)
    }
}

fn sled_fault(step: &'static str, dir: &Path, error: sled::Error) -> Fault {
    match error {
        sled::Error::Io(_) if host::has_unreadable_file(dir) => {
            Fault::corrupt(dir.display(), files::UNREADABLE_MESSAGE, REBUILD_HINT)
        }
        sled::Error::Io(e) => Fault::io(step, dir, e),
        other => Fault::corrupt(dir.display(), format!("{step}: {other}"), REBUILD_HINT),
    }
}
