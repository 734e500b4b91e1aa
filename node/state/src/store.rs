//! Stores the parts of the ledger as of the last checkpoint. No other file uses sled.
//!
//! A checkpoint writes the parts that have changed into a new file, and their places into pages (`parts.rs`). When both
//! are durable, it enters the pages into sled. If a crash comes in between, the next start enters them.
//!
//! ```text
//! gen-N/parts/, pages/   the parts and their places (`parts.rs`)
//! gen-N/index/           sled: first name of a page -> its place; the head; rows for older programs (`older.rs`)
//! gen-N/keys/            the keys of the ledger's indexes (`keys.rs`)
//! ```
//!
//! The head is the store's summary: the log position of the parts, and the sum of their digests.
//! sled may hang, panic, lose keys or return old data. Each of these shows when a generation is
//! opened, because the digests do not add up to the head's. Then the generation is rebuilt
//! (`recover.rs`). `flush()` of sled does not sync its files, so this module does.

use crate::blocks::BlockReader;
use crate::files::{self, noted, sealed, unsealed};
use crate::keys::KeyFiles;
use crate::manifest::Manifest;
use crate::mending::Mending;
use crate::parts::{END, PAGES_MAGIC, Page, Parts, Summary, file_name};
use crate::{Applied, Steps};
use ledger::codec;
use ledger::state::OWN;
use parking_lot::RwLock;
use platform::fault::Fault;
use platform::{EachRow, Table, TableChange};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

mod checkpoint;
mod older;
#[cfg(test)]
mod tests;

/// The keys of the pages begin with the first of these, and end before the second. Older programs look at no key behind
/// [`END`].
const PAGES: ([u8; 2], [u8; 2]) = ([0xff, 1], [0xff, 2]);
/// The key of the head.
const HEAD: &[u8] = &[0xff, 2];
/// Rows that are written to sled at once.
const BATCH: usize = 4_096;
/// This file says that a part was found damaged.
const DAMAGED: &str = "DAMAGED";
const REBUILD: &str = "start the node again: it sets this folder aside and rebuilds it from snapshot and log";

/// The checkpoint to which the pages in sled belong.
#[derive(Serialize, Deserialize)]
struct Head {
    manifest: Manifest,
    summary: Summary,
    /// True if no older program can open the store.
    is_alone: bool,
}

impl Head {
    fn row(&self) -> TableChange {
        (HEAD.to_vec(), Some(sealed(codec::encode(self))))
    }

    /// Its row, and that of the manifest for older programs.
    fn rows(&self) -> Vec<TableChange> {
        vec![(END.to_vec(), Some(sealed(codec::encode(&self.manifest)))), self.row()]
    }
}

fn page_row(page: &Page) -> TableChange {
    ([&PAGES.0, &page.first[..]].concat(), Some(sealed(codec::encode(page))))
}

/// An open generation of checkpoints.
pub(crate) struct Store {
    /// The places of the pages, and the head.
    index: Box<dyn Table>,
    /// The generation's folder.
    pub(crate) dir: PathBuf,
    /// The generation's number.
    pub(crate) number: u64,
    /// The keys of the ledger's indexes.
    pub(crate) keys: KeyFiles,
    parts: RwLock<Arc<Parts>>,
    /// True if no older program can open the store.
    is_alone: AtomicBool,
}

impl Store {
    /// Opens or creates the store in this folder. It has no parts until [`Store::recover`] finds them.
    ///
    /// sled may panic or hang if its files are damaged, so the caller must be prepared for both.
    pub(crate) fn open(dir: &Path, number: u64, cache_bytes: u64) -> Result<Store, Fault> {
        for folder in ["index", "parts", "pages"] {
            files::make_dir(&dir.join(folder))?;
        }
        let place = dir.join("index");
        let index = platform::open_table(&place, || SledTable::open(&place, cache_bytes))?;
        let keys = KeyFiles::open(&dir.join("keys"))?;
        let parts = Arc::new(Parts::none(dir, REBUILD)).into();
        Ok(Store { index, dir: dir.to_path_buf(), number, keys, parts, is_alone: AtomicBool::new(false) })
    }

    /// True if another process or thread still has the database open.
    pub(crate) fn is_busy(fault: &Fault) -> bool {
        matches!(fault, Fault::Io { source, .. } if source.to_string().contains("could not acquire lock"))
    }

    /// The parts of the last checkpoint.
    pub(crate) fn parts(&self) -> Arc<Parts> {
        self.parts.read().clone()
    }

    /// Lets the readers of this and all later checkpoints wait for damaged parts. None must be under way.
    pub(crate) fn mend_with(&self, mending: &Arc<Mending>) {
        let mut parts = self.parts.write();
        *parts = Arc::new(Parts::clone(&parts).mended_by(mending));
    }

    /// Finds the last checkpoint, and verifies the sum of its digests. Complete files that a crash has prevented from being
    /// entered are entered first. Files after a gap are removed, because sled has forgotten them and their numbers will be
    /// used again.
    pub(crate) fn recover(&self, steps: &Steps) -> Result<Manifest, Fault> {
        loop {
            let head: Option<Head> = self.sealed_row(HEAD, "head")?;
            let is_alone = head.as_ref().is_some_and(|head| head.is_alone);
            let manifest = match &head {
                Some(head) if is_alone => head.manifest.clone(),
                _ => self.older_manifest()?,
            };
            let next = manifest.file + 1;
            if self.path("parts", next).exists() {
                if is_alone { self.enter_pages(next, steps) } else { self.enter_rows(next, steps) }?;
                continue;
            }
            let parts = match head.filter(|head| head.manifest == manifest).map(|head| self.listed(&head)) {
                Some(listed) if is_alone || listed.is_ok() => listed?,
                _ => self.pages_from_rows(&manifest, steps)?,
            };
            self.use_parts(Arc::new(parts), is_alone)?;
            return Ok(manifest);
        }
    }

    /// Takes over the parts of a state by links, if no older program will need their rows. The store must be empty.
    pub(crate) fn adopt(
        &self,
        parts: &Parts,
        applied: &Applied,
        steps: &Steps,
    ) -> Result<Option<Manifest>, Fault> {
        if !older::is_left_behind(&parts.get(&[OWN])?) {
            return Ok(None);
        }
        let parts = parts.link(&self.dir, REBUILD)?;
        let manifest =
            Manifest { applied: applied.clone(), digest: parts.digest(), file: parts.newest_file() };
        let head = Head { manifest, summary: parts.summary(), is_alone: true };
        let rows = parts.pages().iter().map(page_row).chain([older::row(&[OWN], parts.place(&[OWN])?)]);
        self.commit(rows, head.rows(), steps)?;
        self.use_parts(Arc::new(parts), true)?;
        Ok(Some(head.manifest))
    }

    /// The parts whose pages are in sled.
    fn listed(&self, head: &Head) -> Result<Parts, Fault> {
        let mut pages = Vec::new();
        self.index.each(&PAGES.0, &PAGES.1, &mut |_, row| {
            pages.push(self.unsealed(row, "a row of its index")?);
            Ok(())
        })?;
        Parts::open(&self.dir, pages, &head.summary, REBUILD)
    }

    /// Enters the pages of a file, and then its head.
    fn enter_pages(&self, number: u64, steps: &Steps) -> Result<(), Fault> {
        let mut reader = BlockReader::open(&self.path("pages", number), PAGES_MAGIC, false, REBUILD.into())?;
        let mut rows = Vec::new();
        let mut head = None;
        while let Some(block) = reader.block()? {
            for (first, bytes) in
                block.changes().into_iter().filter_map(|(first, bytes)| Some((first, bytes?)))
            {
                match first {
                    END => head = Some(self.unsealed::<Head>(bytes, "the end of its pages")?),
                    _ => rows.push(page_row(&Page::of(first, bytes, number, block.place_of(bytes)))),
                }
            }
        }
        let head = head.filter(|head| head.manifest.file == number && head.is_alone);
        let head = head.ok_or_else(|| reader.damaged(reader.at, "it does not end with its head"))?;
        self.index.change(rows)?;
        let own = self.listed(&head)?.place(&[OWN])?;
        self.commit([older::row(&[OWN], own)].into_iter(), head.rows(), steps)
    }

    /// Enters rows into the index. When they are durable, enters the last ones, which make them count.
    fn commit(
        &self,
        rows: impl Iterator<Item = TableChange>,
        last: Vec<TableChange>,
        steps: &Steps,
    ) -> Result<(), Fault> {
        let mut batch = Vec::new();
        for row in rows {
            batch.push(row);
            if batch.len() >= BATCH {
                self.index.change(std::mem::take(&mut batch))?;
                steps.at("parts entered");
            }
        }
        self.index.change(batch)?;
        self.index.sync()?;
        steps.at("index synced");
        self.index.change(last)?;
        self.index.sync()?;
        steps.at("manifest synced");
        Ok(())
    }

    /// Makes these parts the current ones, and removes what they do not need.
    fn use_parts(&self, parts: Arc<Parts>, is_alone: bool) -> Result<(), Fault> {
        *self.parts.write() = parts.clone();
        if is_alone && !self.is_alone.swap(true, Ordering::Relaxed) {
            self.leave_behind()?;
        }
        parts.sweep()
    }

    fn path(&self, folder: &str, number: u64) -> PathBuf {
        self.dir.join(folder).join(file_name(number))
    }

    fn sealed_row<T: DeserializeOwned>(&self, key: &[u8], what: &str) -> Result<Option<T>, Fault> {
        self.index.get(key)?.map(|bytes| self.unsealed(&bytes, &format!("its {what}"))).transpose()
    }

    fn unsealed<T: DeserializeOwned>(&self, bytes: &[u8], what: &str) -> Result<T, Fault> {
        self.decoded(unsealed(bytes).map_err(|why| self.corrupt(format!("{what}: {why}")))?, what)
    }

    fn decoded<T: DeserializeOwned>(&self, bytes: &[u8], what: &str) -> Result<T, Fault> {
        codec::decode(bytes).map_err(|e| self.corrupt(format!("{what}: {e}")))
    }

    /// Passes on a result of reading parts or pages. If one is damaged, the next start sets this generation aside.
    pub(crate) fn noting_damage<T>(&self, read: Result<T, Fault>) -> Result<T, Fault> {
        noted(read, || files::replace(&self.dir.join(DAMAGED), b""))
    }

    /// True if a part was found damaged.
    pub(crate) fn is_condemned(&self) -> bool {
        self.dir.join(DAMAGED).exists()
    }

    /// The fault for damaged content.
    pub(crate) fn corrupt(&self, what: String) -> Fault {
        Fault::corrupt(self.dir.display(), what, REBUILD)
    }
}

struct SledTable {
    db: sled::Db,
    dir: PathBuf,
}

impl SledTable {
    fn open(dir: &Path, cache_bytes: u64) -> Result<Box<dyn Table>, Fault> {
        let config = sled::Config::new().path(dir).cache_capacity(cache_bytes).flush_every_ms(None);
        let db = config.open().map_err(|e| fault("open sled", dir, e))?;
        Ok(Box::new(SledTable { db, dir: dir.to_path_buf() }))
    }
}

impl Table for SledTable {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        let value = self.db.get(key).map_err(|e| fault("read sled", &self.dir, e))?;
        Ok(value.map(|value| value.to_vec()))
    }

    fn change(&self, changes: Vec<TableChange>) -> Result<(), Fault> {
        let mut batch = sled::Batch::default();
        for (key, value) in changes {
            match value {
                Some(value) => batch.insert(key, value),
                None => batch.remove(key),
            }
        }
        self.db.apply_batch(batch).map_err(|e| fault("write sled", &self.dir, e))
    }

    fn each(&self, from: &[u8], until: &[u8], take: EachRow<'_>) -> Result<(), Fault> {
        for row in self.db.range(from..until) {
            let (key, value) = row.map_err(|e| fault("scan sled", &self.dir, e))?;
            take(&key, &value)?;
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), Fault> {
        self.db.flush().map_err(|e| fault("flush sled", &self.dir, e))?;
        files::sync_tree(&self.dir)
    }
}

fn fault(step: &'static str, dir: &Path, error: sled::Error) -> Fault {
    match error {
        sled::Error::Io(e) => Fault::io(step, dir, e),
        other => Fault::corrupt(dir.display(), format!("{step}: {other}"), REBUILD),
    }
}
