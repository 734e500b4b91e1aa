//! Writes newer parts and their pages into new files. The old files stay as they are.

use super::page::{self, Page, Place, ROWS_MAX, Row};
use super::{END, MAGIC, PAGES_MAGIC, Parts};
use crate::blocks::BlockWriter;
use crate::{Steps, files};
use ledger::codec;
use ledger::digest::Digest;
use platform::fault::Fault;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use zstd::bulk::{Compressor, Decompressor};

/// The first bytes of compressed data. No part begins like this.
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// Shorter parts are not compressed.
const PACKED_FROM: usize = 256;
/// The level of zstd. Level 1 builds a Huffman table for each part: 40 % more time for 2 % fewer bytes.
const LEVEL: i32 = -1;
/// A file that has reached this size, or this number of parts, is full.
const FULL: (u64, usize) = (1 << 30, 500_000);

/// The name of a part, and its row unless it was removed.
pub(crate) type RowChange = (Vec<u8>, Option<Row>);

/// The bytes of a part that is stored like this. None if they cannot be decompressed.
pub(crate) fn unpacked(stored: Vec<u8>) -> Option<Vec<u8>> {
    thread_local! {
        static UNPACKER: RefCell<Decompressor<'static>> = RefCell::default();
    }
    if !stored.starts_with(&ZSTD) {
        return Some(stored);
    }
    let length = zstd::zstd_safe::get_frame_content_size(&stored).ok()??;
    let length = usize::try_from(length).ok().filter(|length| *length <= codec::VALUE_MAX)?;
    UNPACKER.with_borrow_mut(|unpacker| unpacker.decompress(&stored, length)).ok()
}

/// The compressed form of a part.
pub(super) fn packed(bytes: &[u8]) -> Vec<u8> {
    zstd::bulk::compress(bytes, LEVEL).unwrap_or_default()
}

/// A file of parts that is being written.
pub(crate) struct PartWriter {
    old: Arc<Parts>,
    number: u64,
    writer: BlockWriter,
    packer: Option<Compressor<'static>>,
    changes: Vec<RowChange>,
}

/// Newer parts whose file does not have its name yet.
pub(crate) struct Written {
    pub(crate) parts: Parts,
    pub(crate) changes: Vec<RowChange>,
    path: PathBuf,
}

impl Written {
    /// Gives the file its name. From then on, it counts after a crash.
    pub(crate) fn publish(&self) -> Result<(), Fault> {
        files::rename(&self.path.with_extension("tmp"), &self.path)
    }
}

impl PartWriter {
    /// Begins the file with this number, beside those of the old parts.
    pub(crate) fn create(old: Arc<Parts>, number: u64) -> Result<PartWriter, Fault> {
        let path = old.files.path(number).with_extension("tmp");
        let writer = BlockWriter::create(&path, MAGIC, &codec::encode(&number), false)?;
        Ok(PartWriter { old, number, writer, packer: None, changes: Vec::new() })
    }

    /// Compresses the parts from here on.
    pub(crate) fn compress(&mut self) -> Result<(), Fault> {
        self.packer = Some(Compressor::new(LEVEL).map_err(|e| Fault::io("start zstd", &self.old.dir, e))?);
        Ok(())
    }

    /// The size of the file so far.
    pub(crate) fn bytes(&self) -> u64 {
        self.writer.position()
    }

    /// True if further parts should go into another file.
    pub(crate) fn is_full(&self) -> bool {
        self.bytes() >= FULL.0 || self.changes.len() >= FULL.1
    }

    /// Writes a part that has not changed after this log index.
    pub(crate) fn part(&mut self, name: &[u8], bytes: &[u8], changed: u64) -> Result<(), Fault> {
        let packer = self.packer.as_mut().filter(|_| (PACKED_FROM..=codec::VALUE_MAX).contains(&bytes.len()));
        let packed = packer.map(|packer| packer.compress(bytes)).transpose();
        let packed = packed.map_err(|e| Fault::io("compress part", &self.old.dir, e))?;
        let stored = packed.as_deref().filter(|packed| packed.len() < bytes.len()).unwrap_or(bytes);
        self.stored(name, stored, Digest::of(name, bytes), changed)
    }

    /// Writes a part as it is stored elsewhere.
    pub(crate) fn stored(
        &mut self,
        name: &[u8],
        stored: &[u8],
        digest: Digest,
        changed: u64,
    ) -> Result<(), Fault> {
        let at = self.writer.place_of_next(name);
        let length = stored.len() as u32; // a block is much smaller than 4 GiB
        self.changes.push((
            name.to_vec(),
            Some(Row { place: Place { file: self.number, at, length, digest }, changed }),
        ));
        self.writer.record(name, Some(stored))
    }

    /// Removes a part, if it is there.
    pub(crate) fn remove(&mut self, name: &[u8]) -> Result<(), Fault> {
        self.changes.push((name.to_vec(), None));
        self.writer.record(name, None)
    }

    /// Writes the pages, and makes both files durable. `ends` gives their last records: that of the parts, and that of
    /// the pages.
    pub(crate) fn finish(
        mut self,
        ends: impl FnOnce(&Parts) -> (Vec<u8>, Vec<u8>),
        steps: &Steps,
    ) -> Result<Written, Fault> {
        self.changes.sort_by(|one, other| one.0.cmp(&other.0));
        let mut end = Vec::new();
        let of_pages = |parts: &Parts| {
            let ends = ends(parts);
            end = ends.0;
            ends.1
        };
        let mut parts = self.old.with_pages(self.number, &self.changes, of_pages, steps)?;
        self.writer.record(END, Some(&end))?;
        self.writer.finish()?;
        let path = parts.files.path(self.number);
        parts.files.open_at(self.number, &path.with_extension("tmp"), parts.hint)?;
        Ok(Written { parts, changes: self.changes, path })
    }
}

impl Parts {
    /// Writes pages for parts that are in this folder already. The rows must be in the order of their names.
    pub(crate) fn of_rows(mut self, number: u64, rows: &[RowChange], steps: &Steps) -> Result<Parts, Fault> {
        self = self.with_pages(number, rows, |_| Vec::new(), steps)?;
        self.files.open(self.hint)?;
        Ok(self)
    }

    /// Writes the pages that these changes concern into a new file, and those in files that are mostly outdated.
    fn with_pages(
        &self,
        number: u64,
        mut changes: &[RowChange],
        end: impl FnOnce(&Parts) -> Vec<u8>,
        steps: &Steps,
    ) -> Result<Parts, Fault> {
        let path = self.page_files.path(number);
        let temporary = path.with_extension("tmp");
        let mut writer = BlockWriter::create(&temporary, PAGES_MAGIC, &codec::encode(&number), false)?;
        let files = self.files.clone();
        let page_files = self.page_files.clone();
        let mending = self.mending.clone();
        let mut new = Parts { dir: self.dir.clone(), pages: Vec::new(), files, page_files, mending, ..*self };
        let stale = self.page_files.worth_compacting();
        if self.pages.is_empty() {
            new.write_pages(&[], &[], changes, number, &mut writer)?;
        }
        for (place, page) in self.pages.iter().enumerate() {
            let until = self.pages.get(place + 1).map_or(END, |next| &next.first);
            let own = changes.iter().take_while(|(name, _)| &name[..] < until).count();
            if own == 0 && !stale.contains(&page.file) {
                new.pages.push(page.clone());
                continue;
            }
            steps.at("page written");
            new.page_files.outdate(page.file, page.length.into());
            new.write_pages(&page.first, &self.page(page)?, &changes[..own], number, &mut writer)?;
            changes = &changes[own..];
        }
        writer.record(END, Some(&end(&new)))?;
        writer.finish()?;
        files::rename(&temporary, &path)?;
        new.page_files.open(self.hint)?;
        Ok(new)
    }

    /// Appends an old page with its changes. If it has too many rows then, it becomes several.
    fn write_pages(
        &mut self,
        first: &[u8],
        old: &[u8],
        changes: &[RowChange],
        number: u64,
        writer: &mut BlockWriter,
    ) -> Result<(), Fault> {
        let mut rows: BTreeMap<&[u8], Row> = page::rows(old).map(|(name, row)| (name, row.into())).collect();
        for (name, row) in changes {
            let replaced = match row {
                Some(row) => {
                    self.files.add(row.place.file, row.place.length.into());
                    rows.insert(name, *row)
                }
                None => rows.remove(&name[..]),
            };
            if let Some(Row { place, .. }) = replaced {
                self.files.outdate(place.file, place.length.into());
            }
        }
        let rows: Vec<(&[u8], Row)> = rows.into_iter().collect();
        // A page stays even without rows. So the list only grows, and entering a file twice does no harm.
        let count = rows.len().div_ceil(ROWS_MAX).max(1);
        for place in 0..count {
            let own = &rows[rows.len() * place / count..rows.len() * (place + 1) / count];
            let first = if place == 0 { first } else { own[0].0 };
            let mut bytes = Vec::new();
            own.iter().for_each(|(name, row)| row.append(name, &mut bytes));
            let page = Page::of(first, &bytes, number, writer.place_of_next(first));
            writer.record(first, Some(&bytes))?;
            self.page_files.add(number, page.length.into());
            self.pages.push(page);
        }
        Ok(())
    }
}
