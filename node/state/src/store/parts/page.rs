//! A page of the page table: the locations of parts, in the order of their names.
//!
//! ```text
//! row   name length u8 | name | file u32 | offset u64 | length u32 | log index of the last change u64 | digest 32
//! ```

use crate::files::crc_of;
use ledger::digest::Digest;
use serde::{Deserialize, Serialize};

pub(super) const MAX_ROWS_PER_PAGE: usize = 128;
/// The bytes of a row after its name.
const ROW_BYTES_AFTER_NAME: usize = 56;

/// The location of a part on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartLocation {
    pub(crate) file: u64,
    pub(crate) offset: u64,
    /// The length as it is stored.
    pub(crate) length: u32,
    /// The digest of its name and of its bytes before they were compressed.
    pub(crate) digest: Digest,
}

/// The entry of a part in a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) location: PartLocation,
    /// The part has not changed after this log index.
    pub(crate) changed_at: u64,
}

impl Row {
    pub(super) fn append(&self, name: &[u8], out: &mut Vec<u8>) {
        out.push(u8::try_from(name.len()).expect("a name has at most 41 bytes"));
        out.extend_from_slice(name);
        let file = u32::try_from(self.location.file)
            .expect("file numbers grow with the checkpoints, and fit into 32 bits");
        out.extend_from_slice(&file.to_le_bytes());
        out.extend_from_slice(&self.location.offset.to_le_bytes());
        out.extend_from_slice(&self.location.length.to_le_bytes());
        out.extend_from_slice(&self.changed_at.to_le_bytes());
        out.extend_from_slice(&self.location.digest.bytes());
    }
}

impl From<&[u8; ROW_BYTES_AFTER_NAME]> for Row {
    fn from(bytes: &[u8; ROW_BYTES_AFTER_NAME]) -> Row {
        let u32_at = |offset: usize| {
            u32::from_le_bytes(bytes[offset..offset + 4].try_into().expect("the field has four bytes"))
        };
        let u64_at = |offset: usize| {
            u64::from_le_bytes(bytes[offset..offset + 8].try_into().expect("the field has eight bytes"))
        };
        let digest =
            Digest::from_bytes(bytes[24..].try_into().expect("a row ends with a digest of 32 bytes"));
        Row {
            location: PartLocation { file: u32_at(0).into(), offset: u64_at(4), length: u32_at(12), digest },
            changed_at: u64_at(16),
        }
    }
}

/// The names in a page, each with the rest of its row.
pub(super) fn rows(mut page: &[u8]) -> impl Iterator<Item = (&[u8], &[u8; ROW_BYTES_AFTER_NAME])> {
    std::iter::from_fn(move || {
        let (length, rest) = page.split_first()?;
        let (name, rest) = rest.split_at_checked(usize::from(*length))?;
        let (row, rest) = rest.split_first_chunk()?;
        page = rest;
        Some((name, row))
    })
}

/// The location of a page on disk. The page covers all names from its first one up to the first one of the
/// next page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Page {
    /// The lower bound of the page's names. It is empty for the first page, and need not be the name of an
    /// existing part.
    pub(crate) first_name: Vec<u8>,
    pub(crate) file: u64,
    pub(super) offset: u64,
    pub(super) length: u32,
    crc: [u8; 4],
    /// The sum of the digests of its parts.
    pub(crate) digest: Digest,
}

impl Page {
    /// Describes the bytes of a page at an offset in a file.
    pub(crate) fn describe(first_name: &[u8], bytes: &[u8], file: u64, offset: u64) -> Page {
        let digest =
            rows(bytes).fold(Digest::default(), |sum, (_, row)| sum.plus(Row::from(row).location.digest));
        let length = bytes.len() as u32; // a block is much smaller than 4 GiB
        Page {
            first_name: first_name.to_vec(),
            file,
            offset,
            length,
            crc: crc_of(&[first_name, bytes]),
            digest,
        }
    }

    /// True if these bytes have the page's checksum.
    pub(super) fn checksum_matches(&self, bytes: &[u8]) -> bool {
        crc_of(&[&self.first_name, bytes]) == self.crc
    }
}
