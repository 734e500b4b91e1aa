//! Writes newer parts and their pages into new files. The old files stay as they are.

use super::page::{self, MAX_ROWS_PER_PAGE, Page, PartLocation, Row};
use super::{END_NAME, PAGES_MAGIC, PARTS_MAGIC, Parts};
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
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// Shorter parts are not compressed.
const MIN_COMPRESSED_BYTES: usize = 256;
/// The level of zstd. Level 1 builds a Huffman table for each part: 40 % more time for 2 % fewer bytes.
const ZSTD_LEVEL: i32 = -1;
/// A file that has reached this size, or this number of parts, is full.
const FULL: (u64, usize) = (1 << 30, 500_000);

/// The name of a part, and its row unless it was removed.
pub(crate) type RowChange = (Vec<u8>, Option<Row>);

/// The bytes of a part that is stored like this. None if they cannot be decompressed.
pub(crate) fn decompress_part(stored: Vec<u8>) -> Option<Vec<u8>> {
    thread_local! {
        static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
    }
    if !stored.starts_with(&ZSTD_MAGIC) {
        return Some(stored);
    }
    let length = zstd::zstd_safe::get_frame_content_size(&stored).ok()??;
    let length = usize::try_from(length).ok().filter(|length| *length <= codec::MAX_VALUE_BYTES)?;
    DECOMPRESSOR.with_borrow_mut(|decompressor| decompressor.decompress(&stored, length)).ok()
}

/// The compressed form of a part.
pub(super) fn compress_part(bytes: &[u8]) -> Vec<u8> {
    zstd::bulk::compress(bytes, ZSTD_LEVEL).unwrap_or_default()
}

/// A file of parts that is being written.
pub(crate) struct PartWriter {
    old: Arc<Parts>,
    number: u64,
    writer: BlockWriter,
    compressor: Option<Compressor<'static>>,
    changes: Vec<RowChange>,
}

/// Newer parts whose file does not have its name yet.
pub(crate) struct UnpublishedParts {
    pub(crate) parts: Parts,
    pub(crate) changes: Vec<RowChange>,
    path: PathBuf,
}

impl UnpublishedParts {
    /// Gives the file its name. From then on, it counts after a crash.
    pub(crate) fn publish(&self) -> Result<(), Fault> {
        files::rename(&self.path.with_extension("tmp"), &self.path)
    }
}

impl PartWriter {
    /// Begins the file with this number, beside those of the old parts.
    pub(crate) fn create(old: Arc<Parts>, number: u64) -> Result<PartWriter, Fault> {
        let path = old.files.path(number).with_extension("tmp");
        let writer = BlockWriter::create(&path, PARTS_MAGIC, &codec::encode(&number), false)?;
        Ok(PartWriter { old, number, writer, compressor: None, changes: Vec::new() })
    }

    /// Compresses the parts from here on.
    pub(crate) fn enable_compression(&mut self) -> Result<(), Fault> {
        self.compressor =
            Some(Compressor::new(ZSTD_LEVEL).map_err(|e| Fault::io("start zstd", &self.old.dir, e))?);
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
    pub(crate) fn write_part(&mut self, name: &[u8], bytes: &[u8], changed_at: u64) -> Result<(), Fault> {
        let compressor = self
            .compressor
            .as_mut()
            .filter(|_| (MIN_COMPRESSED_BYTES..=codec::MAX_VALUE_BYTES).contains(&bytes.len()));
        let compressed = compressor.map(|compressor| compressor.compress(bytes)).transpose();
        let compressed = compressed.map_err(|e| Fault::io("compress part", &self.old.dir, e))?;
        let stored =
            compressed.as_deref().filter(|compressed| compressed.len() < bytes.len()).unwrap_or(bytes);
        self.write_stored(name, stored, Digest::of(name, bytes), changed_at)
    }

    /// Writes a part as it is stored elsewhere.
    pub(crate) fn write_stored(
        &mut self,
        name: &[u8],
        stored: &[u8],
        digest: Digest,
        changed_at: u64,
    ) -> Result<(), Fault> {
        let offset = self.writer.next_value_offset(name);
        let length = stored.len() as u32; // a block is much smaller than 4 GiB
        self.changes.push((
            name.to_vec(),
            Some(Row { location: PartLocation { file: self.number, offset, length, digest }, changed_at }),
        ));
        self.writer.append(name, Some(stored))
    }

    /// Removes a part, if it is there.
    pub(crate) fn remove(&mut self, name: &[u8]) -> Result<(), Fault> {
        self.changes.push((name.to_vec(), None));
        self.writer.append(name, None)
    }

    /// Writes the pages, and makes both files durable. `ends` gives their last records: that of the parts, and that of
    /// the pages.
    pub(crate) fn finish(
        mut self,
        trailers: impl FnOnce(&Parts) -> (Vec<u8>, Vec<u8>),
        steps: &Steps,
    ) -> Result<UnpublishedParts, Fault> {
        self.changes.sort_by(|one, other| one.0.cmp(&other.0));
        let mut end = Vec::new();
        let of_pages = |parts: &Parts| {
            let trailers = trailers(parts);
            end = trailers.0;
            trailers.1
        };
        let mut parts = self.old.with_pages(self.number, &self.changes, of_pages, steps)?;
        self.writer.append(END_NAME, Some(&end))?;
        self.writer.finish()?;
        let path = parts.files.path(self.number);
        parts.files.open_at(self.number, &path.with_extension("tmp"), parts.hint)?;
        Ok(UnpublishedParts { parts, changes: self.changes, path })
    }
}

impl Parts {
    /// Writes pages for parts that are in this folder already. The rows must be in the order of their names.
    pub(crate) fn with_rows(
        mut self,
        number: u64,
        rows: &[RowChange],
        steps: &Steps,
    ) -> Result<Parts, Fault> {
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
        let mending = self.repairs.clone();
        let mut new =
            Parts { dir: self.dir.clone(), pages: Vec::new(), files, page_files, repairs: mending, ..*self };
        let stale = self.page_files.compaction_candidates();
        if self.pages.is_empty() {
            new.write_pages(&[], &[], changes, number, &mut writer)?;
        }
        for (position, page) in self.pages.iter().enumerate() {
            let until = self.pages.get(position + 1).map_or(END_NAME, |next| &next.first_name);
            let change_count = changes.iter().take_while(|(name, _)| &name[..] < until).count();
            if change_count == 0 && !stale.contains(&page.file) {
                new.pages.push(page.clone());
                continue;
            }
            steps.at("page written");
            new.page_files.remove_live(page.file, page.length.into());
            new.write_pages(
                &page.first_name,
                &self.read_page(page)?,
                &changes[..change_count],
                number,
                &mut writer,
            )?;
            changes = &changes[change_count..];
        }
        writer.append(END_NAME, Some(&end(&new)))?;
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
                    self.files.add_live(row.location.file, row.location.length.into());
                    rows.insert(name, *row)
                }
                None => rows.remove(&name[..]),
            };
            if let Some(Row { location: place, .. }) = replaced {
                self.files.remove_live(place.file, place.length.into());
            }
        }
        let rows: Vec<(&[u8], Row)> = rows.into_iter().collect();
        // A page stays even without rows. So the list only grows, and entering a file twice does no harm.
        let count = rows.len().div_ceil(MAX_ROWS_PER_PAGE).max(1);
        for position in 0..count {
            let page_rows = &rows[rows.len() * position / count..rows.len() * (position + 1) / count];
            let first = if position == 0 { first } else { page_rows[0].0 };
            let mut bytes = Vec::new();
            page_rows.iter().for_each(|(name, row)| row.append(name, &mut bytes));
            let page = Page::describe(first, &bytes, number, writer.next_value_offset(first));
            writer.append(first, Some(&bytes))?;
            self.page_files.add_live(number, page.length.into());
            self.pages.push(page);
        }
        Ok(())
    }
}
