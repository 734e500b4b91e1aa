//! All parts of a state at one moment, in immutable files, and the page table that finds them.
//!
//! ```text
//! parts/<number>   "GJPART01" | head: the number | the name of a part -> its bytes, and a checksum | a trailer
//! pages/<number>   "GJPAGE01" | head: the number | the first name of a page -> the locations of its parts | a trailer
//! ```
//!
//! A page has the locations of up to 128 parts, in the order of their names. Only the list of the pages is in
//! memory. Newer parts go into a new file, and so do the pages that point to them (`parts/writer.rs`). An
//! older version therefore stays readable for as long as a snapshot, an audit or a transfer to another node
//! holds its list and its files.
//!
//! A page is verified against the checksum in the list, and a part against the digest in its page. A cache
//! miss needs the digest only if the part's checksum is wrong, or absent as in files up to 0.7.0. A damaged
//! part is repaired with the copy of a peer (`parts/repair.rs`).

mod file_set;
mod page;
mod repair;
mod writer;

#[cfg(test)]
pub(crate) use file_set::MAX_SMALL_FILES;
pub(crate) use file_set::file_name;
pub(crate) use page::{Page, PartLocation, Row};
pub(crate) use repair::DamagedPart;
pub(crate) use writer::{PartWriter, RowChange, Trailers, checksum, compress_part, decompress_part};

use crate::files::sync_tree;
use crate::repair::Repairs;
use crate::store::block_id::{Block, BlockKind};
use crate::store::blocks::BlockAccess;
use file_set::{FileSet, LiveBytes};
use host::fault::Fault;
use ledger::digest::Digest;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use writer::CHECKSUM_BYTES;

/// The first bytes of a file of parts, and of a file of pages.
pub(crate) const PARTS_MAGIC: &[u8; 8] = b"GJPART01";
pub(crate) const PAGES_MAGIC: &[u8; 8] = b"GJPAGE01";
/// The key of the trailer, the last record in a file of parts or pages. It sorts after the names of all
/// parts.
pub(crate) const TRAILER_NAME: &[u8] = &[0xff];

/// Receives the name and the bytes of a part.
pub(crate) type PartVisitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Result<(), Fault>;
/// Receives the name and the row of a part, and says if more are wanted.
type RowVisitor<'a> = &'a mut dyn FnMut(&[u8], Row) -> Result<ControlFlow<()>, Fault>;

/// The totals that are stored beside the list of pages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Summary {
    /// The sum of the digests of all parts.
    pub(crate) digest: Digest,
    /// The rows' `changed_at` is reliable only for changes after this log index.
    pub(crate) tracked_since: u64,
    /// The files with live parts.
    pub(crate) live: Vec<LiveBytes>,
}

impl Summary {
    /// The size of all parts.
    pub(crate) fn bytes(&self) -> u64 {
        self.live.iter().fold(0, |sum, live| sum.saturating_add(live.bytes))
    }
}

/// All parts of a state at one moment.
#[derive(Clone)]
pub struct Parts {
    dir: PathBuf,
    /// Sorted by their first names.
    pages: Vec<Page>,
    /// See [`Summary::tracked_since`].
    tracked_since: u64,
    /// The files of parts.
    files: FileSet,
    page_files: FileSet,
    /// The next step for an operator if something is damaged.
    hint: &'static str,
    /// Fetches intact copies of damaged parts from peers. Without it, a damaged part is an error.
    repairs: Option<Arc<Repairs>>,
}

impl std::fmt::Debug for Parts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Parts({})", self.dir.display())
    }
}

impl Parts {
    /// No parts at all, in this folder.
    pub(crate) fn empty(dir: &Path, hint: &'static str) -> Parts {
        let files = FileSet::new(dir.join("parts"));
        let page_files = FileSet::new(dir.join("pages"));
        Parts {
            dir: dir.to_path_buf(),
            pages: Vec::new(),
            tracked_since: 0,
            files,
            page_files,
            hint,
            repairs: None,
        }
    }

    /// Opens the files of these pages. The digests of the pages must add up to that of the summary.
    pub(crate) fn open(
        dir: &Path,
        pages: Vec<Page>,
        summary: &Summary,
        hint: &'static str,
    ) -> Result<Parts, Fault> {
        let mut parts = Parts { pages, tracked_since: summary.tracked_since, ..Parts::empty(dir, hint) };
        let are_sorted = parts.pages.first().is_none_or(|page| page.first_name.is_empty())
            && parts.pages.is_sorted_by(|page, next| page.first_name < next.first_name);
        if !are_sorted || parts.digest() != summary.digest {
            return Err(Fault::corrupt(dir.display(), "its parts do not have its digest", hint));
        }
        for live in &summary.live {
            parts.files.add_live_bytes(live.file, live.bytes);
        }
        for page in &parts.pages {
            parts.page_files.add_live_bytes(page.file, page.length.into());
        }
        parts.files.open(hint)?;
        parts.page_files.open(hint)?;
        Ok(parts)
    }

    pub(crate) fn pages(&self) -> &[Page] {
        &self.pages
    }

    /// The sum of the digests of all parts.
    pub(crate) fn digest(&self) -> Digest {
        self.pages.iter().fold(Digest::default(), |sum, page| sum.plus(page.digest))
    }

    pub(crate) fn summary(&self) -> Summary {
        Summary {
            digest: self.digest(),
            tracked_since: self.tracked_since,
            live: self.files.live_bytes_per_file().collect(),
        }
    }

    /// The size of all parts on disk.
    pub(crate) fn bytes(&self) -> u64 {
        self.files.live_bytes_per_file().map(|live| live.bytes).sum()
    }

    /// The highest number that a file has.
    pub(crate) fn newest_file_number(&self) -> u64 {
        self.files
            .live_bytes_per_file()
            .chain(self.page_files.live_bytes_per_file())
            .map(|live| live.file)
            .max()
            .unwrap_or(0)
    }

    /// Treats every part as if it had changed at this log index or later.
    pub(crate) fn with_tracked_since(self, tracked_since: u64) -> Parts {
        Parts { tracked_since, ..self }
    }

    pub(crate) fn with_repairs(self, repairs: &Arc<Repairs>) -> Parts {
        Parts { repairs: Some(repairs.clone()), ..self }
    }

    /// True if a part may have changed after this log index.
    pub(crate) fn has_changed(&self, row: &Row, index: u64) -> bool {
        row.changed_at.max(self.tracked_since) > index
    }

    /// The files of parts that are mostly stale, or small among many.
    pub(crate) fn compaction_candidates(&self) -> BTreeSet<u64> {
        self.files.compaction_candidates()
    }

    /// The number of the page to which a name belongs.
    fn page_number_of(&self, name: &[u8]) -> usize {
        self.pages.partition_point(|page| &page.first_name[..] <= name).saturating_sub(1)
    }

    /// The first name after the page with this number.
    fn page_end_name(&self, number: usize) -> &[u8] {
        self.pages.get(number + 1).map_or(TRAILER_NAME, |next| &next.first_name)
    }

    /// Reads and verifies a page.
    fn read_page(&self, page: &Page) -> Result<Vec<u8>, Fault> {
        let bytes = self.page_files.read(page.file, page.offset, page.length, self.hint)?;
        if !page.checksum_matches(&bytes) {
            return Err(self.page_files.damaged(
                page.file,
                page.offset,
                "not the page that was written",
                self.hint,
            ));
        }
        Ok(bytes)
    }

    fn read_page_cached(&self, page: &Page, blocks: &BlockAccess) -> Result<Block, Fault> {
        blocks.get(BlockKind::Page, page.file, page.offset, || self.read_page(page))
    }

    /// Visits the rows with `from <= name < until` in order, until `visit` breaks.
    pub(crate) fn scan_while(&self, from: &[u8], until: &[u8], visit: RowVisitor<'_>) -> Result<(), Fault> {
        self.scan_cached(from, until, &BlockAccess::UNCACHED, visit)
    }

    fn scan_cached(
        &self,
        from: &[u8],
        until: &[u8],
        blocks: &BlockAccess,
        visit: RowVisitor<'_>,
    ) -> Result<(), Fault> {
        let pages = self.pages.iter().skip(self.page_number_of(from));
        for page in pages.take_while(|page| &page.first_name[..] < until) {
            let bytes = self.read_page_cached(page, blocks)?;
            for (name, row) in page::rows(&bytes).skip_while(|(name, _)| *name < from) {
                if name >= until || visit(name, Row::from(row))?.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Visits all rows with `from <= name < until`, in order.
    pub(crate) fn scan(
        &self,
        from: &[u8],
        until: &[u8],
        mut visit: impl FnMut(&[u8], Row) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        self.scan_while(from, until, &mut |name, row| visit(name, row).map(ControlFlow::Continue))
    }

    /// The names and digests of the first `limit` parts in a range.
    pub fn names(&self, from: &[u8], until: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Digest)>, Fault> {
        self.names_and_digests_cached(from, until, limit, &BlockAccess::UNCACHED)
    }

    pub(super) fn names_and_digests_cached(
        &self,
        from: &[u8],
        until: &[u8],
        limit: usize,
        blocks: &BlockAccess,
    ) -> Result<Vec<(Vec<u8>, Digest)>, Fault> {
        let mut names = Vec::new();
        self.scan_cached(from, until, blocks, &mut |name, row| {
            names.push((name.to_vec(), row.location.digest));
            Ok(if names.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        Ok(names)
    }

    /// Visits the names of the parts that an older version lacks, or has with other bytes.
    pub(crate) fn for_each_changed(
        &self,
        older: &Parts,
        mut visit: impl FnMut(&[u8]) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        for (number, page) in self.pages.iter().enumerate() {
            let until = self.page_end_name(number);
            if older.page_digest(&page.first_name, until) == Some(page.digest) {
                continue;
            }
            let old: BTreeMap<_, _> = older.names(&page.first_name, until, usize::MAX)?.into_iter().collect();
            self.scan(&page.first_name, until, |name, row| {
                if old.get(name) != Some(&row.location.digest) {
                    visit(name)?;
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    /// The sum of the digests in a range of names, if a page covers exactly this range. This needs no disk
    /// read.
    pub(crate) fn page_digest(&self, from: &[u8], until: &[u8]) -> Option<Digest> {
        let number = self.page_number_of(from);
        let page = self.pages.get(number)?;
        if page.first_name == from && self.page_end_name(number) == until { Some(page.digest) } else { None }
    }

    /// The location of a part.
    pub(crate) fn locate(&self, name: &[u8]) -> Result<Option<PartLocation>, Fault> {
        self.locate_cached(name, &BlockAccess::UNCACHED)
    }

    fn locate_cached(&self, name: &[u8], blocks: &BlockAccess) -> Result<Option<PartLocation>, Fault> {
        let Some(page) = self.pages.get(self.page_number_of(name)) else { return Ok(None) };
        let bytes = self.read_page_cached(page, blocks)?;
        let found = page::rows(&bytes).find(|(other, _)| *other == name);
        Ok(found.map(|(_, row)| Row::from(row).location))
    }

    /// The name and the location of the last part of a table.
    pub(crate) fn last_part_of(&self, table: u8) -> Result<Option<(Vec<u8>, PartLocation)>, Fault> {
        let end = self.pages.partition_point(|page| page.first_name.first() <= Some(&table));
        for page in self.pages[..end].iter().rev() {
            let bytes = self.read_page(page)?;
            let last = page::rows(&bytes).filter(|(name, _)| name.first() == Some(&table)).last();
            if last.is_some() || page.first_name.first() < Some(&table) {
                return Ok(last.map(|(name, row)| (name.to_vec(), Row::from(row).location)));
            }
        }
        Ok(None)
    }

    fn stored_bytes(&self, location: PartLocation) -> Result<Vec<u8>, Fault> {
        self.files.read(location.file, location.offset, location.length, self.hint)
    }

    fn damaged(&self, location: PartLocation) -> Fault {
        self.files.damaged(location.file, location.offset, "not the part that was written", self.hint)
    }

    /// Reads, decompresses and verifies a part. A damaged one is repaired from a peer.
    pub(crate) fn read(&self, name: &[u8], location: PartLocation) -> Result<Vec<u8>, Fault> {
        let damage = match self.stored_bytes(location).map(decompress_part) {
            Ok(Some(bytes)) if Digest::of(name, &bytes) == location.digest => return Ok(bytes),
            Ok(_) => self.damaged(location),
            Err(fault) => fault,
        };
        let stored = self.repair_from_peer(name, location, damage)?;
        decompress_part(stored).ok_or_else(|| self.damaged(location))
    }

    /// Like [`Parts::read`], but the digest is computed only if the part's checksum does not match.
    pub(crate) fn read_by_checksum(&self, name: &[u8], location: PartLocation) -> Result<Vec<u8>, Fault> {
        let PartLocation { file, offset, length, digest } = location;
        let with_checksum = length.saturating_add(CHECKSUM_BYTES as u32);
        let mut stored = match self.files.read(file, offset, with_checksum, self.hint) {
            Err(Fault::Corrupt { .. }) => return self.read(name, location),
            read => read?,
        };
        let (part, found) = stored.split_at(length as usize);
        let has_checksum = found == checksum(part, digest);
        stored.truncate(length as usize);
        let verified =
            decompress_part(stored).filter(|bytes| has_checksum || Digest::of(name, bytes) == digest);
        verified.map_or_else(|| self.read(name, location), Ok)
    }

    /// Like [`Parts::read`], but returns the part as it is stored, perhaps compressed.
    pub(crate) fn read_stored(&self, name: &[u8], location: PartLocation) -> Result<Vec<u8>, Fault> {
        self.read_local(name, location).or_else(|damage| self.repair_from_peer(name, location, damage))
    }

    /// The stored bytes of the part with this name and digest, if there is one. No other node is asked.
    pub(crate) fn read_for_peer(&self, name: &[u8], digest: Digest) -> Result<Option<Vec<u8>>, Fault> {
        let location = self.locate(name)?.filter(|location| location.digest == digest);
        location.map(|location| self.read_local(name, location)).transpose()
    }

    /// Reads and verifies the stored bytes of a part, without a repair.
    fn read_local(&self, name: &[u8], location: PartLocation) -> Result<Vec<u8>, Fault> {
        let stored = self.stored_bytes(location)?;
        if verify_part(name, &stored, location.digest) { Ok(stored) } else { Err(self.damaged(location)) }
    }

    /// The bytes of the part with this name, if there is one.
    pub(super) fn find_cached(
        &self,
        name: &[u8],
        kind: BlockKind,
        blocks: &BlockAccess,
    ) -> Result<Option<Vec<u8>>, Fault> {
        let Some(location) = self.locate_cached(name, blocks)? else { return Ok(None) };
        let part =
            blocks.get(kind, location.file, location.offset, || self.read_by_checksum(name, location))?;
        Ok(Some(Arc::unwrap_or_clone(part)))
    }

    pub(super) fn missing_part_fault(&self, name: &[u8]) -> Fault {
        Fault::corrupt(self.dir.display(), format!("part {} is gone", hex::encode(name)), self.hint)
    }

    /// Passes all parts to `visit`, in the order of their names.
    pub(crate) fn for_each(&self, visit: PartVisitor<'_>) -> Result<(), Fault> {
        self.scan(&[], TRAILER_NAME, |name, row| visit(name, &self.read(name, row.location)?))
    }

    /// Hard-links all files into another folder, and makes this durable. Returns the parts as they are there.
    pub(crate) fn link_into(&self, dir: &Path, hint: &'static str) -> Result<Parts, Fault> {
        let files = self.files.link_into(dir.join("parts"))?;
        let page_files = self.page_files.link_into(dir.join("pages"))?;
        sync_tree(&dir.join("parts"))?;
        sync_tree(&dir.join("pages"))?;
        Ok(Parts {
            dir: dir.to_path_buf(),
            pages: self.pages.clone(),
            tracked_since: self.tracked_since,
            files,
            page_files,
            hint,
            repairs: None,
        })
    }

    /// Removes the files in the folder that these parts do not need.
    pub(crate) fn remove_unused_files(&self) -> Result<(), Fault> {
        self.files.remove_unused()?;
        self.page_files.remove_unused()
    }
}

/// True if stored bytes are the part with this name and digest.
pub fn verify_part(name: &[u8], stored: &[u8], digest: Digest) -> bool {
    decompress_part(stored.to_vec()).is_some_and(|bytes| Digest::of(name, &bytes) == digest)
}
