//! Migrates a store that releases up to 0.7.0 have written below rule level 4. There, sled has a row with the
//! location of every part. The first start builds the pages from these rows, and removes them.

use super::{
    HEAD_KEY, Manifest, PAGE_KEYS_END, PAGE_KEYS_START, REBUILD_HINT, ROWS_PER_BATCH, Store, StoreHead,
    page_row,
};
use crate::Steps;
use crate::files::container::{BlockReader, Layout};
use crate::store::parts::{
    self, PartLocation, Parts, Row, RowChange, TRAILER_NAME, checksum, decompress_part,
};
use host::fault::Fault;
use ledger::codec;
use ledger::digest::Digest;

impl Store {
    /// Enters the pages of the last checkpoint into sled. After a crash, it begins again.
    pub(super) fn migrate_legacy_rows(&self, steps: &Steps) -> Result<(), Fault> {
        loop {
            let manifest: Option<Manifest> = self.read_checked_row(TRAILER_NAME, "manifest")?;
            let manifest = manifest.ok_or_else(|| self.corrupt("it has no manifest".into()))?;
            if !self.path("parts", manifest.file + 1).exists() {
                return self.pages_from_rows(manifest, steps);
            }
            self.replay_rows(manifest.file + 1, steps)?;
        }
    }

    /// Enters the rows of a published checkpoint into sled, and then its manifest.
    fn replay_rows(&self, number: u64, steps: &Steps) -> Result<(), Fault> {
        let mut reader = BlockReader::open(
            &self.path("parts", number),
            parts::PARTS_MAGIC,
            Layout::Seekable,
            REBUILD_HINT.into(),
        )?;
        let mut rows = Vec::new();
        let mut manifest = None;
        while let Some(block) = reader.next_block()? {
            for (name, stored) in block.records() {
                if name == TRAILER_NAME {
                    manifest = stored.map(<[u8]>::to_vec);
                    continue;
                }
                let location = stored.map(|value| {
                    let (stored, digest) = split_part(name, value);
                    let length = stored.len() as u32; // a block is much smaller than 4 GiB
                    PartLocation { file: number, offset: block.offset_of(stored), length, digest }
                });
                rows.push((name.to_vec(), location.map(|location| codec::encode(&location))));
            }
        }
        self.commit(rows.into_iter(), (TRAILER_NAME.to_vec(), manifest), steps)
    }

    /// Builds the pages from the legacy rows, and enters them into sled.
    fn pages_from_rows(&self, manifest: Manifest, steps: &Steps) -> Result<(), Fault> {
        let mut rows: Vec<RowChange> = Vec::new();
        let mut sum = Digest::default();
        self.index.scan(&[], TRAILER_NAME, &mut |name, row| {
            steps.at("row read");
            let location: PartLocation = self.decode(row, "a row of its index")?;
            sum = sum.plus(location.digest);
            rows.push((name.to_vec(), Some(Row { location, changed_at: manifest.applied.index() })));
            Ok(())
        })?;
        if sum != manifest.digest {
            let index = manifest.applied.index();
            return Err(self.corrupt(format!("its parts do not have the digest of index {index}")));
        }
        // Remove the head first, so that any old pages left by a crash are ignored.
        self.index.write_batch(vec![(HEAD_KEY.to_vec(), None)])?;
        self.index.sync()?;
        self.remove_rows(PAGE_KEYS_START, PAGE_KEYS_END)?;
        let parts =
            Parts::empty(&self.dir, REBUILD_HINT).write_pages_for_rows(manifest.file, &rows, steps)?;
        let head = StoreHead { manifest, summary: parts.summary(), is_pages_only: true };
        self.commit(parts.pages().iter().map(page_row), head.row(), steps)
    }

    /// Removes the rows of the parts, and their manifest.
    pub(super) fn remove_legacy_rows(&self) -> Result<(), Fault> {
        self.remove_rows(&[], PAGE_KEYS_START)
    }

    fn remove_rows(&self, from: &[u8], until: &[u8]) -> Result<(), Fault> {
        let mut removals = Vec::new();
        self.index.scan(from, until, &mut |name, _| {
            removals.push((name.to_vec(), None));
            if removals.len() >= ROWS_PER_BATCH {
                self.index.write_batch(std::mem::take(&mut removals))?;
            }
            Ok(())
        })?;
        if removals.is_empty() { Ok(()) } else { self.index.write_batch(removals) }
    }
}

/// The stored part in the value of a record, and its digest. If sled has lost the migration, later files have
/// a checksum after each part.
fn split_part<'a>(name: &[u8], value: &'a [u8]) -> (&'a [u8], Digest) {
    // If it cannot be decompressed, the digests do not add up.
    let digest_of = |stored: &[u8]| Digest::of(name, &decompress_part(stored.to_vec()).unwrap_or_default());
    if let Some((stored, found)) = value.split_last_chunk()
        && let digest = digest_of(stored)
        && *found == checksum(stored, digest)
    {
        return (stored, digest);
    }
    (value, digest_of(value))
}
