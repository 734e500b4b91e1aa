//! Finds damaged parts, and puts whole ones in their places.
//!
//! A part is written over its damaged bytes. That mends all names of the file at once, and all who are reading it. A crash
//! in between leaves damage, as before.

use super::page::{self, Place, Row};
use super::writer::packed;
use super::{Parts, RowChange, is_part, unpacked};
use crate::Steps;
use platform::fault::Fault;
use std::collections::BTreeMap;
use std::path::Path;

/// Rows that are in memory at once while pages are written anew.
const ROWS_AT_ONCE: usize = if cfg!(test) { 5 } else { 500_000 };

/// The result of reading a page and its parts.
#[derive(Default)]
pub(crate) struct Checked {
    pub(crate) bytes: u64,
    pub(crate) sound: Vec<RowChange>,
    pub(crate) damaged: Vec<(Vec<u8>, Place, Fault)>,
    /// The first name of the next page.
    pub(crate) next: Option<Vec<u8>>,
}

impl Parts {
    /// Reads the page to which a name belongs, and its parts. Leaves out parts that `known` has in the very same file.
    /// Fails if the page is damaged.
    pub(crate) fn check_page(&self, name: &[u8], known: Option<&Parts>) -> Result<Checked, Fault> {
        let number = self.page_of(name);
        let Some(page) = self.pages.get(number) else { return Ok(Checked::default()) };
        let bytes = self.page(page)?;
        let next = self.pages.get(number + 1).map(|next| next.first.clone());
        let mut shared = BTreeMap::new();
        if let Some(known) = known {
            // If its page is damaged, all parts are read.
            _ = known.rows(&page.first, next.as_deref().unwrap_or(super::END), |name, Row { place, .. }| {
                shared.extend(self.files.shares(place.file, &known.files).then(|| (name.to_vec(), place)));
                Ok(())
            });
        }
        let mut checked = Checked { bytes: page.length.into(), next, ..Checked::default() };
        let rows = page::rows(&bytes).map(|(name, row)| (name, Row::from(row)));
        for (name, row) in rows.filter(|(name, row)| shared.get(*name) != Some(&row.place)) {
            checked.bytes += u64::from(row.place.length);
            match self.read_own(name, row.place) {
                Ok(_) => checked.sound.push((name.to_vec(), Some(row))),
                Err(fault) => checked.damaged.push((name.to_vec(), row.place, fault)),
            }
        }
        Ok(checked)
    }

    /// Writes a part that another node has stored into its place here. Returns false if the bytes are not the part, or
    /// do not fit.
    pub(crate) fn mend(&self, name: &[u8], place: Place, stored: &[u8]) -> Result<bool, Fault> {
        // One of the nodes may have written it before parts were compressed.
        let plain = unpacked(stored.to_vec()).unwrap_or_default();
        let forms = [stored, &plain, &packed(&plain)];
        let fits = |form: &&[u8]| form.len() == place.length as usize && is_part(name, form, place.digest);
        forms
            .into_iter()
            .find(fits)
            .map_or(Ok(false), |form| self.files.overwrite(place.file, place.at, form))
    }

    /// Waits for a damaged part from another node, and returns its stored bytes.
    pub(super) fn fetch(&self, name: &[u8], place: Place, damage: Fault) -> Result<Vec<u8>, Fault> {
        let mending = self.mending.as_ref().filter(|_| matches!(damage, Fault::Corrupt { .. }));
        let fetched = mending.and_then(|mending| mending.fetch.get()?(&(name.to_vec(), place.digest)));
        let fetched = fetched.filter(|stored| is_part(name, stored, place.digest));
        let Some((mending, stored)) = mending.zip(fetched) else { return Err(damage) };
        if self.mend(name, place, &stored)? {
            mending.repaired(&damage, "mended from another node");
        } else {
            mending.doubts.lock().insert(crate::Piece::Checkpoint);
        }
        Ok(stored)
    }

    /// Links the files into another folder, and writes pages there that name only the undamaged parts.
    pub(crate) fn without_damage(&self, dir: &Path, hint: &'static str) -> Result<Parts, Fault> {
        self.link(dir, hint)?;
        let mut sound = Parts::none(dir, hint);
        let mut number = self.newest_file();
        let mut rows = Vec::new();
        for (place, page) in self.pages.iter().enumerate() {
            rows.extend(self.check_page(&page.first, None).unwrap_or_default().sound);
            if rows.len() >= ROWS_AT_ONCE || place + 1 == self.pages.len() {
                number += 1;
                sound = sound.of_rows(number, &std::mem::take(&mut rows), &Steps::default())?;
            }
        }
        Ok(sound)
    }
}
