//! The legacy rows in sled, with which a node can be downgraded to an older program.
//!
//! Such a program knows no pages: it expects the location of every part in sled, and no part may be compressed. Until the
//! rules have level 4, a node may go back to it. So the store writes these rows, too, and builds its pages from them if an
//! older program has written a checkpoint. From level 4 on, only the row of the ledger's own record stays. It tells an
//! older program that it is too old.

use super::{
    HEAD_KEY, Manifest, PAGE_KEYS_END, PAGE_KEYS_START, REBUILD_HINT, ROWS_PER_BATCH, Store, StoreHead,
    page_row,
};
use crate::Steps;
use crate::files::container::{BlockReader, Layout};
use crate::store::parts::{self, END_NAME, PartLocation, Parts, Row, RowChange, decompress_part};
use host::KvChange;
use host::fault::Fault;
use ledger::codec;
use ledger::digest::Digest;
use ledger::state::LEDGER_TABLE;

/// True if the ledger's own record says that no older program can open the store.
pub(super) fn is_pages_only(ledger_part: &[u8]) -> bool {
    let mut ledger = ledger::State::new();
    ledger.load_part(&[LEDGER_TABLE], ledger_part).is_ok()
        && ledger.rule_level() >= ledger::level::PAGED_CHECKPOINTS
}

/// The legacy row of a part. Without a location, the row is removed.
pub(super) fn row(name: &[u8], location: Option<PartLocation>) -> KvChange {
    (name.to_vec(), location.map(|location| codec::encode(&location)))
}

impl Store {
    /// The manifest that older programs read and write.
    pub(super) fn legacy_manifest(&self) -> Result<Manifest, Fault> {
        self.read_checked_row(END_NAME, "manifest")?.ok_or_else(|| self.corrupt("it has no manifest".into()))
    }

    /// Enters the legacy rows of a published checkpoint into sled, and then its manifest.
    pub(super) fn replay_rows(&self, number: u64, steps: &Steps) -> Result<(), Fault> {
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
                if name == END_NAME {
                    manifest = stored.map(<[u8]>::to_vec);
                    continue;
                }
                let location = stored.map(|stored| PartLocation {
                    file: number,
                    offset: block.offset_of(stored),
                    length: stored.len() as u32, // a block is much smaller than 4 GiB
                    // If it cannot be decompressed, the digests do not add up.
                    digest: Digest::of(name, &decompress_part(stored.to_vec()).unwrap_or_default()),
                });
                rows.push(row(name, location));
            }
        }
        self.commit(rows.into_iter(), vec![(END_NAME.to_vec(), manifest)], steps)
    }

    /// Builds the pages from the legacy rows, and enters them into sled.
    pub(super) fn pages_from_rows(&self, manifest: &Manifest, steps: &Steps) -> Result<Parts, Fault> {
        let mut rows: Vec<RowChange> = Vec::new();
        let mut sum = Digest::default();
        self.index.scan(&[], END_NAME, &mut |name, row| {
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
        // Without a head, the old pages do not count, whatever a crash leaves of them.
        self.index.write_batch(vec![(HEAD_KEY.to_vec(), None)])?;
        self.index.sync()?;
        self.remove_rows(PAGE_KEYS_START, PAGE_KEYS_END)?;
        let parts = Parts::empty(&self.dir, REBUILD_HINT).with_rows(manifest.file, &rows, steps)?;
        let head = StoreHead { manifest: manifest.clone(), summary: parts.summary(), is_pages_only: false };
        self.commit(parts.pages().iter().map(page_row), vec![head.row()], steps)?;
        Ok(parts)
    }

    /// Removes the rows of all parts but the ledger's own record.
    pub(super) fn remove_legacy_rows(&self) -> Result<(), Fault> {
        self.remove_rows(&[LEDGER_TABLE + 1], END_NAME)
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
