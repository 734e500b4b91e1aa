//! A page: the places of parts, in the order of their names.
//!
//! ```text
//! row   name length u8 | name | file u32 | position u64 | length u32 | log index of the last change u64 | digest 32
//! ```

use crate::files::crc_of;
use ledger::digest::Digest;
use serde::{Deserialize, Serialize};

/// The most rows in a page.
pub(super) const ROWS_MAX: usize = 128;
/// The bytes of a row behind its name.
const ROW: usize = 56;

/// The place of a part on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) file: u64,
    pub(crate) at: u64,
    /// The length as it is stored.
    pub(crate) length: u32,
    /// The digest of its name and of its bytes before they were compressed.
    pub(crate) digest: Digest,
}

/// The facts that a page has about a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) place: Place,
    /// The part has not changed after this log index.
    pub(crate) changed: u64,
}

impl Row {
    pub(super) fn append(&self, name: &[u8], out: &mut Vec<u8>) {
        out.push(u8::try_from(name.len()).expect("a name has at most 41 bytes"));
        out.extend_from_slice(name);
        out.extend_from_slice(&u32::try_from(self.place.file).expect("one file a checkpoint").to_le_bytes());
        out.extend_from_slice(&self.place.at.to_le_bytes());
        out.extend_from_slice(&self.place.length.to_le_bytes());
        out.extend_from_slice(&self.changed.to_le_bytes());
        out.extend_from_slice(&self.place.digest.bytes());
    }
}

impl From<&[u8; ROW]> for Row {
    fn from(bytes: &[u8; ROW]) -> Row {
        let word = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"));
        let long = |at: usize| u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"));
        let digest = Digest::from_bytes(bytes[24..].try_into().expect("32 bytes"));
        Row {
            place: Place { file: word(0).into(), at: long(4), length: word(12), digest },
            changed: long(16),
        }
    }
}

/// The names in a page, each with the rest of its row.
pub(super) fn rows(mut page: &[u8]) -> impl Iterator<Item = (&[u8], &[u8; ROW])> {
    std::iter::from_fn(move || {
        let (length, rest) = page.split_first()?;
        let (name, rest) = rest.split_at_checked(usize::from(*length))?;
        let (row, rest) = rest.split_first_chunk()?;
        page = rest;
        Some((name, row))
    })
}

/// The place of a page on disk. It has all names from its first one to the first one of the next page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Page {
    /// Empty for the first page. No part needs to have this name.
    pub(crate) first: Vec<u8>,
    pub(crate) file: u64,
    pub(super) at: u64,
    pub(super) length: u32,
    crc: [u8; 4],
    /// The sum of the digests of its parts.
    pub(crate) digest: Digest,
}

impl Page {
    /// Describes the bytes of a page at a position in a file.
    pub(crate) fn of(first: &[u8], bytes: &[u8], file: u64, at: u64) -> Page {
        let digest =
            rows(bytes).fold(Digest::default(), |sum, (_, row)| sum.plus(Row::from(row).place.digest));
        let length = bytes.len() as u32; // a block is much smaller than 4 GiB
        Page { first: first.to_vec(), file, at, length, crc: crc_of(&[first, bytes]), digest }
    }

    /// True if these are its bytes.
    pub(super) fn has(&self, bytes: &[u8]) -> bool {
        crc_of(&[&self.first, bytes]) == self.crc
    }
}
