//! Finds damaged parts, and puts whole ones in their places.
//!
//! A part is written over its damaged bytes. That mends all names of the file at once, and all who are reading it. A crash
//! in between leaves damage, as before.

use super::page::{self, PartLocation, Row};
use super::writer::compress_part;
use super::{Parts, RowChange, decompress_part, verify_part};
use crate::Steps;
use platform::fault::Fault;
use std::collections::BTreeMap;
use std::path::Path;

/// Rows that are in memory at once while pages are written anew.
const ROWS_PER_STEP: usize = if cfg!(test) { 5 } else { 500_000 };

/// The result of reading a page and its parts.
#[derive(Default)]
pub(crate) struct PageCheck {
    pub(crate) bytes: u64,
    pub(crate) intact: Vec<RowChange>,
    pub(crate) damaged: Vec<(Vec<u8>, PartLocation, Fault)>,
    /// The first name of the next page.
    pub(crate) next: Option<Vec<u8>>,
}

impl Parts {
    /// Reads the page to which a name belongs, and its parts. Leaves out parts that `known` has in the very same file.
    /// Fails if the page is damaged.
    pub(crate) fn check_page(&self, name: &[u8], known: Option<&Parts>) -> Result<PageCheck, Fault> {
        let number = self.page_of(name);
        let Some(page) = self.pages.get(number) else { return Ok(PageCheck::default()) };
        let bytes = self.read_page(page)?;
        let next = self.pages.get(number + 1).map(|next| next.first_name.clone());
        let mut shared = BTreeMap::new();
        if let Some(known) = known {
            // If its page is damaged, all parts are read.
            _ = known.scan(
                &page.first_name,
                next.as_deref().unwrap_or(super::END_NAME),
                |name, Row { location: place, .. }| {
                    shared.extend(
                        self.files.is_same_file(place.file, &known.files).then(|| (name.to_vec(), place)),
                    );
                    Ok(())
                },
            );
        }
        let mut checked = PageCheck { bytes: page.length.into(), next, ..PageCheck::default() };
        let rows = page::rows(&bytes).map(|(name, row)| (name, Row::from(row)));
        for (name, row) in rows.filter(|(name, row)| shared.get(*name) != Some(&row.location)) {
            checked.bytes += u64::from(row.location.length);
            match self.read_local(name, row.location) {
                Ok(_) => checked.intact.push((name.to_vec(), Some(row))),
                Err(fault) => checked.damaged.push((name.to_vec(), row.location, fault)),
            }
        }
        Ok(checked)
    }

    /// Writes a part that another node has stored into its place here. Returns false if the bytes are not the part, or
    /// do not fit.
    pub(crate) fn repair_part(&self, name: &[u8], place: PartLocation, stored: &[u8]) -> Result<bool, Fault> {
        // One of the nodes may have written it before parts were compressed.
        let plain = decompress_part(stored.to_vec()).unwrap_or_default();
        let forms = [stored, &plain, &compress_part(&plain)];
        let fits =
            |form: &&[u8]| form.len() == place.length as usize && verify_part(name, form, place.digest);
        forms
            .into_iter()
            .find(fits)
            .map_or(Ok(false), |form| self.files.overwrite(place.file, place.offset, form))
    }

    /// Waits for a damaged part from another node, and returns its stored bytes.
    pub(super) fn repair_from_peer(
        &self,
        name: &[u8],
        location: PartLocation,
        damage: Fault,
    ) -> Result<Vec<u8>, Fault> {
        let repairs = self.repairs.as_ref().filter(|_| matches!(damage, Fault::Corrupt { .. }));
        let fetched =
            repairs.and_then(|repairs| repairs.fetch_part.get()?(&(name.to_vec(), location.digest)));
        let fetched = fetched.filter(|stored| verify_part(name, stored, location.digest));
        let Some((repairs, stored)) = repairs.zip(fetched) else { return Err(damage) };
        if self.repair_part(name, location, &stored)? {
            repairs.record(&damage, "mended from another node");
        } else {
            repairs.suspects.lock().insert(crate::ScrubTarget::Checkpoint);
        }
        Ok(stored)
    }

    /// Links the files into another folder, and writes pages there that name only the undamaged parts.
    pub(crate) fn link_intact_into(&self, dir: &Path, hint: &'static str) -> Result<Parts, Fault> {
        self.link_into(dir, hint)?;
        let mut intact = Parts::empty(dir, hint);
        let mut number = self.newest_file();
        let mut rows = Vec::new();
        for (position, page) in self.pages.iter().enumerate() {
            rows.extend(self.check_page(&page.first_name, None).unwrap_or_default().intact);
            if rows.len() >= ROWS_PER_STEP || position + 1 == self.pages.len() {
                number += 1;
                intact = intact.with_rows(number, &std::mem::take(&mut rows), &Steps::default())?;
            }
        }
        Ok(intact)
    }
}
