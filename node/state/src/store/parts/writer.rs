//! Writes changed parts and their pages into new files. The old files stay as they are.

use super::page::{self, MAX_ROWS_PER_PAGE, Page, PartLocation, Row};
use super::{PAGES_MAGIC, PARTS_MAGIC, Parts, TRAILER_NAME};
use crate::files::container::{BlockWriter, Layout};
use crate::{Steps, files};
use host::fault::Fault;
use ledger::codec;
use ledger::digest::Digest;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};
use zstd::bulk::{Compressor, Decompressor};

/// The first bytes of compressed data. No part begins like this.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// Shorter parts are not compressed.
const MIN_BYTES_TO_COMPRESS: usize = 256;
/// The level of zstd. Level 1 builds a Huffman table for each part: 40 % more time for 2 % fewer bytes.
const ZSTD_LEVEL: i32 = -1;
/// The size of a part's [`checksum`].
pub(super) const CHECKSUM_BYTES: usize = 8;
/// A file is full when it has reached this size.
const MAX_FILE_BYTES: u64 = 1 << 30;
/// A file is also full when it has this number of parts.
const MAX_PARTS_PER_FILE: usize = 500_000;

/// The name of a part, and its row unless it was removed.
pub(crate) type RowChange = (Vec<u8>, Option<Row>);

/// The last records of a file of parts and of its file of pages.
#[derive(Default)]
pub(crate) struct Trailers {
    pub(crate) parts: Vec<u8>,
    pub(crate) pages: Vec<u8>,
}

/// Decompresses a stored part, if it is compressed. Returns none if that fails.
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

/// The compressed form of a part, unless it is no shorter.
pub(crate) fn compress_part(bytes: &[u8]) -> Option<Vec<u8>> {
    thread_local! {
        static COMPRESSOR: RefCell<Compressor<'static>> =
            RefCell::new(Compressor::new(ZSTD_LEVEL).expect("zstd has this level"));
    }
    if !(MIN_BYTES_TO_COMPRESS..=codec::MAX_VALUE_BYTES).contains(&bytes.len()) {
        return None;
    }
    let compressed = COMPRESSOR.with_borrow_mut(|compressor| compressor.compress(bytes));
    compressed.ok().filter(|compressed| compressed.len() < bytes.len())
}

/// The checksum that follows a stored part. Its seed ties it to the part's name and version.
pub(crate) fn checksum(stored: &[u8], digest: Digest) -> [u8; CHECKSUM_BYTES] {
    xxh3_64_with_seed(stored, xxh3_64(&digest.bytes())).to_le_bytes()
}

/// A file of parts that is being written.
pub(crate) struct PartWriter {
    old: Arc<Parts>,
    number: u64,
    writer: BlockWriter,
    changes: Vec<RowChange>,
}

/// Newly written parts whose file is durable, but still has its temporary name.
pub(crate) struct UnpublishedParts {
    pub(crate) parts: Parts,
    path: PathBuf,
}

impl UnpublishedParts {
    /// Renames the file. From then on, recovery finds it after a crash.
    pub(crate) fn publish(&self) -> Result<(), Fault> {
        files::rename(&self.path.with_extension("tmp"), &self.path)
    }
}

impl PartWriter {
    /// Begins the file with this number, beside those of the old parts.
    pub(crate) fn create(old: Arc<Parts>, number: u64) -> Result<PartWriter, Fault> {
        let path = old.files.path(number).with_extension("tmp");
        let writer = BlockWriter::create(&path, PARTS_MAGIC, &codec::encode(&number), Layout::Seekable)?;
        Ok(PartWriter { old, number, writer, changes: Vec::new() })
    }

    /// The size of the file so far.
    pub(crate) fn bytes(&self) -> u64 {
        self.writer.position()
    }

    /// True if further parts should go into another file.
    pub(crate) fn is_full(&self) -> bool {
        self.bytes() >= MAX_FILE_BYTES || self.changes.len() >= MAX_PARTS_PER_FILE
    }

    /// Writes a part in its stored form, which may be compressed. It has not changed after `changed_at`.
    pub(crate) fn write_stored_part(
        &mut self,
        name: &[u8],
        stored: &[u8],
        digest: Digest,
        changed_at: u64,
    ) -> Result<(), Fault> {
        let offset = self.writer.next_value_offset(name);
        let length = stored.len() as u32; // a block is much smaller than 4 GiB
        let location = PartLocation { file: self.number, offset, length, digest };
        self.changes.push((name.to_vec(), Some(Row { location, changed_at })));
        self.writer.append(name, Some(&[stored, &checksum(stored, digest)].concat()))
    }

    /// Removes a part, if it is there.
    pub(crate) fn remove(&mut self, name: &[u8]) -> Result<(), Fault> {
        self.changes.push((name.to_vec(), None));
        self.writer.append(name, None)
    }

    /// Writes the pages, and makes both files durable. `trailers` computes their last records from the new
    /// parts.
    pub(crate) fn finish(
        mut self,
        trailers: impl FnOnce(&Parts) -> Trailers,
        steps: &Steps,
    ) -> Result<UnpublishedParts, Fault> {
        self.changes.sort_by(|(name, _), (other, _)| name.cmp(other));
        let mut parts_trailer = Vec::new();
        let pages_trailer = |parts: &Parts| {
            let trailers = trailers(parts);
            parts_trailer = trailers.parts;
            trailers.pages
        };
        let mut parts = self.old.apply_row_changes(self.number, &self.changes, pages_trailer, steps)?;

        self.writer.append(TRAILER_NAME, Some(&parts_trailer))?;
        self.writer.finish()?;
        let path = parts.files.path(self.number);
        parts.files.open_at(self.number, &path.with_extension("tmp"), parts.hint)?;
        Ok(UnpublishedParts { parts, path })
    }
}

impl Parts {
    /// Writes pages for parts that are in this folder already. The rows must be in the order of their names.
    pub(crate) fn write_pages_for_rows(
        mut self,
        number: u64,
        rows: &[RowChange],
        steps: &Steps,
    ) -> Result<Parts, Fault> {
        self = self.apply_row_changes(number, rows, |_| Vec::new(), steps)?;
        self.files.open(self.hint)?;
        Ok(self)
    }

    /// Returns the parts with these changes. Writes the changed pages into a new file, together with the live
    /// pages of files that need compaction.
    fn apply_row_changes(
        &self,
        number: u64,
        mut changes: &[RowChange],
        trailer: impl FnOnce(&Parts) -> Vec<u8>,
        steps: &Steps,
    ) -> Result<Parts, Fault> {
        let path = self.page_files.path(number);
        let temporary = path.with_extension("tmp");
        let mut writer =
            BlockWriter::create(&temporary, PAGES_MAGIC, &codec::encode(&number), Layout::Seekable)?;
        let files = self.files.clone();
        let page_files = self.page_files.clone();
        let repairs = self.repairs.clone();
        let mut new = Parts { dir: self.dir.clone(), pages: Vec::new(), files, page_files, repairs, ..*self };

        // Unchanged pages stay in their files.
        let stale = self.page_files.compaction_candidates();
        if self.pages.is_empty() {
            new.write_pages(&[], &[], changes, number, &mut writer)?;
        }
        for (position, page) in self.pages.iter().enumerate() {
            let until = self.page_end_name(position);
            let change_count = changes.iter().take_while(|(name, _)| &name[..] < until).count();
            if change_count == 0 && !stale.contains(&page.file) {
                new.pages.push(page.clone());
                continue;
            }
            steps.at("page written");
            new.page_files.remove_live_bytes(page.file, page.length.into());
            let (page_changes, remaining) = changes.split_at(change_count);
            new.write_pages(&page.first_name, &self.read_page(page)?, page_changes, number, &mut writer)?;
            changes = remaining;
        }
        writer.append(TRAILER_NAME, Some(&trailer(&new)))?;
        writer.finish()?;
        files::rename(&temporary, &path)?;
        new.page_files.open(self.hint)?;
        Ok(new)
    }

    /// Appends an old page with its changes. If it has too many rows then, it is split evenly.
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
                    self.files.add_live_bytes(row.location.file, row.location.length.into());
                    rows.insert(name, *row)
                }
                None => rows.remove(&name[..]),
            };
            if let Some(Row { location, .. }) = replaced {
                self.files.remove_live_bytes(location.file, location.length.into());
            }
        }
        let rows: Vec<(&[u8], Row)> = rows.into_iter().collect();
        // A page stays even without rows. The list of pages therefore only grows, and replaying a file twice
        // does no harm.
        let count = rows.len().div_ceil(MAX_ROWS_PER_PAGE).max(1);
        for position in 0..count {
            let page_rows = &rows[rows.len() * position / count..rows.len() * (position + 1) / count];
            let first = if position == 0 { first } else { page_rows[0].0 };
            let mut bytes = Vec::new();
            for (name, row) in page_rows {
                row.append(name, &mut bytes);
            }
            let page = Page::describe(first, &bytes, number, writer.next_value_offset(first));
            writer.append(first, Some(&bytes))?;
            self.page_files.add_live_bytes(number, page.length.into());
            self.pages.push(page);
        }
        Ok(())
    }
}
