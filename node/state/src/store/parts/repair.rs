//! Peer repair of parts: finds a damaged part, fetches an intact copy from another node, and writes it in
//! place.
//!
//! Writing over the damaged bytes repairs all hard links of the file at once, and serves all its readers. A
//! crash during the write leaves the part damaged, as it was before.

use super::page::{self, PartLocation, Row};
use super::writer::compress_part;
use super::{Parts, RowChange, decompress_part, verify_part};
use crate::Steps;
use crate::repair::ScrubTarget;
use host::fault::Fault;
use std::collections::BTreeMap;
use std::path::Path;

/// The number of rows that are in memory at once while pages are rebuilt.
const ROWS_PER_STEP: usize = if cfg!(test) { 5 } else { 500_000 };

/// A part that cannot be read.
pub(crate) struct DamagedPart {
    pub(crate) name: Vec<u8>,
    pub(crate) location: PartLocation,
    pub(crate) fault: Fault,
}

/// The result of verifying a page and its parts.
#[derive(Default)]
pub(crate) struct PageCheck {
    /// The number of bytes that were read.
    pub(crate) bytes: u64,
    pub(crate) intact: Vec<RowChange>,
    pub(crate) damaged: Vec<DamagedPart>,
    /// The first name of the next page.
    pub(crate) next: Option<Vec<u8>>,
}

impl Parts {
    /// Verifies the page to which a name belongs, and its parts. Skips the parts that `skipped` has in the
    /// very same file. Fails if the page itself is damaged.
    pub(crate) fn check_page(&self, name: &[u8], skipped: Option<&Parts>) -> Result<PageCheck, Fault> {
        let number = self.page_number_of(name);
        let Some(page) = self.pages.get(number) else { return Ok(PageCheck::default()) };
        let bytes = self.read_page(page)?;
        let next = self.pages.get(number + 1).map(|next| next.first_name.clone());

        let mut shared = BTreeMap::new();
        if let Some(skipped) = skipped {
            // An error only means that fewer parts are skipped.
            _ = skipped.scan(&page.first_name, self.page_end_name(number), |name, row| {
                if self.files.is_same_file(row.location.file, &skipped.files) {
                    shared.insert(name.to_vec(), row.location);
                }
                Ok(())
            });
        }

        let mut checked = PageCheck { bytes: page.length.into(), next, ..PageCheck::default() };
        for (name, row) in page::rows(&bytes) {
            let row = Row::from(row);
            if shared.get(name) == Some(&row.location) {
                continue;
            }
            checked.bytes += u64::from(row.location.length);
            match self.read_local(name, row.location) {
                Ok(_) => checked.intact.push((name.to_vec(), Some(row))),
                Err(fault) => {
                    checked.damaged.push(DamagedPart { name: name.to_vec(), location: row.location, fault })
                }
            }
        }
        Ok(checked)
    }

    /// Writes a peer's copy of a part over the damaged one. Returns false if the bytes are not this part, or
    /// do not fit.
    pub(crate) fn repair_part(
        &self,
        name: &[u8],
        location: PartLocation,
        stored: &[u8],
    ) -> Result<bool, Fault> {
        // One of the two nodes may have the part compressed, and the other one not.
        let plain = decompress_part(stored.to_vec()).unwrap_or_default();
        for encoding in [stored, &plain, &compress_part(&plain).unwrap_or_default()] {
            if encoding.len() == location.length as usize && verify_part(name, encoding, location.digest) {
                return self.files.overwrite(location.file, location.offset, encoding);
            }
        }
        Ok(false)
    }

    /// Fetches a damaged part from a peer, repairs it in place, and returns its stored bytes. The reader
    /// blocks meanwhile. Fails with `damage` if no peer sends an intact copy.
    pub(super) fn repair_from_peer(
        &self,
        name: &[u8],
        location: PartLocation,
        damage: Fault,
    ) -> Result<Vec<u8>, Fault> {
        let is_corrupt = matches!(damage, Fault::Corrupt { .. });
        let repairs = match &self.repairs {
            Some(repairs) if is_corrupt => repairs,
            _ => return Err(damage),
        };
        let Some(fetch_part) = repairs.fetch_part.get() else { return Err(damage) };
        let stored = match fetch_part(&(name.to_vec(), location.digest)) {
            Some(stored) if verify_part(name, &stored, location.digest) => stored,
            _ => return Err(damage),
        };

        // The reader gets the copy even if it cannot be written in place. Then the scrubber deals with the
        // damage.
        if self.repair_part(name, location, &stored)? {
            repairs.record(&damage, "mended from another node");
        } else {
            repairs.suspects.lock().insert(ScrubTarget::Checkpoint);
        }
        Ok(stored)
    }

    /// Hard-links the files into another folder, and writes pages there that name only the intact parts.
    pub(crate) fn link_intact_into(&self, dir: &Path, hint: &'static str) -> Result<Parts, Fault> {
        self.link_into(dir, hint)?;
        let mut intact = Parts::empty(dir, hint);
        let mut number = self.newest_file_number();
        let mut rows = Vec::new();
        for (position, page) in self.pages.iter().enumerate() {
            rows.extend(self.check_page(&page.first_name, None).unwrap_or_default().intact);
            if rows.len() >= ROWS_PER_STEP || position + 1 == self.pages.len() {
                number += 1;
                intact =
                    intact.write_pages_for_rows(number, &std::mem::take(&mut rows), &Steps::default())?;
            }
        }
        Ok(intact)
    }
}
