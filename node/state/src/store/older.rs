//! The rows that older programs need.
//!
//! They know no pages: sled has the place of every part for them, and no part is compressed. Until the rules have level
//! 4, a node may go back to such a program. So the store writes these rows, too, and makes its pages from them if an older
//! program has written a checkpoint. From level 4 on, only the row of the ledger's own record stays. It tells an older
//! program that it is too old.

use super::{BATCH, HEAD, Head, Manifest, PAGES, REBUILD, Store, page_row};
use crate::Steps;
use crate::blocks::BlockReader;
use crate::parts::{self, END, Parts, Place, Row, RowChange, unpacked};
use ledger::codec;
use ledger::digest::Digest;
use ledger::state::OWN;
use platform::TableChange;
use platform::fault::Fault;

/// The first level of the rules that no older program knows.
const PAGES_ONLY_FROM: u16 = 4;

/// True if the ledger's own record says that no older program can open the store.
pub(super) fn is_left_behind(own: &[u8]) -> bool {
    let mut ledger = ledger::State::new();
    ledger.load(&[OWN], own).is_ok() && ledger.rule_level() >= PAGES_ONLY_FROM
}

/// The row of a part.
pub(super) fn row(name: &[u8], place: Option<Place>) -> TableChange {
    (name.to_vec(), place.map(|place| codec::encode(&place)))
}

impl Store {
    /// The manifest that older programs read and write.
    pub(super) fn older_manifest(&self) -> Result<Manifest, Fault> {
        self.sealed_row(END, "manifest")?.ok_or_else(|| self.corrupt("it has no manifest".into()))
    }

    /// Enters the rows of a file of parts, and then its manifest.
    pub(super) fn enter_rows(&self, number: u64, steps: &Steps) -> Result<(), Fault> {
        let mut reader = BlockReader::open(&self.path("parts", number), parts::MAGIC, false, REBUILD.into())?;
        let mut rows = Vec::new();
        let mut manifest = None;
        while let Some(block) = reader.block()? {
            for (name, stored) in block.changes() {
                if name == END {
                    manifest = stored.map(<[u8]>::to_vec);
                    continue;
                }
                let place = stored.map(|stored| Place {
                    file: number,
                    at: block.place_of(stored),
                    length: stored.len() as u32, // a block is much smaller than 4 GiB
                    // If it cannot be decompressed, the digests do not add up.
                    digest: Digest::of(name, &unpacked(stored.to_vec()).unwrap_or_default()),
                });
                rows.push(row(name, place));
            }
        }
        self.commit(rows.into_iter(), vec![(END.to_vec(), manifest)], steps)
    }

    /// Makes the pages from the rows.
    pub(super) fn pages_from_rows(&self, manifest: &Manifest, steps: &Steps) -> Result<Parts, Fault> {
        let mut rows: Vec<RowChange> = Vec::new();
        let mut sum = Digest::default();
        self.index.each(&[], END, &mut |name, row| {
            steps.at("row read");
            let place: Place = self.decoded(row, "a row of its index")?;
            sum = sum.plus(place.digest);
            rows.push((name.to_vec(), Some(Row { place, changed: manifest.applied.index() })));
            Ok(())
        })?;
        if sum != manifest.digest {
            let index = manifest.applied.index();
            return Err(self.corrupt(format!("its parts do not have the digest of index {index}")));
        }
        self.keys.discard_unowned()?;
        // Without a head, the old pages do not count, whatever a crash leaves of them.
        self.index.change(vec![(HEAD.to_vec(), None)])?;
        self.index.sync()?;
        self.remove_rows(&PAGES.0, &PAGES.1)?;
        let parts = Parts::none(&self.dir, REBUILD).of_rows(manifest.file, &rows, steps)?;
        let head = Head { manifest: manifest.clone(), summary: parts.summary(), is_alone: false };
        self.commit(parts.pages().iter().map(page_row), vec![head.row()], steps)?;
        Ok(parts)
    }

    /// Removes the rows of all parts but the ledger's own record.
    pub(super) fn leave_behind(&self) -> Result<(), Fault> {
        self.remove_rows(&[OWN + 1], END)
    }

    fn remove_rows(&self, from: &[u8], until: &[u8]) -> Result<(), Fault> {
        let mut gone = Vec::new();
        self.index.each(from, until, &mut |name, _| {
            gone.push((name.to_vec(), None));
            if gone.len() < BATCH { Ok(()) } else { self.index.change(std::mem::take(&mut gone)) }
        })?;
        if gone.is_empty() { Ok(()) } else { self.index.change(gone) }
    }
}
