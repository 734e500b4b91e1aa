//! Reads a segment in sequence, and fails at an unreadable sector only when it gets there.

use crate::files::SECTOR_BYTES;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// An open segment. A buffer reads far ahead, and a bad sector there must not hide the intact records before it.
pub(crate) struct SegmentFile {
    file: File,
    path: PathBuf,
    offset: u64,
    /// True after a read has met a bad sector. From then on, a read ends with its sector.
    is_near_damage: bool,
}

impl SegmentFile {
    pub(super) fn open(path: &Path, offset: u64) -> io::Result<SegmentFile> {
        Ok(SegmentFile { file: File::open(path)?, path: path.to_path_buf(), offset, is_near_damage: false })
    }

    fn read_on(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        host::check_readable(&self.path, self.offset..self.offset + buffer.len() as u64)?;
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

impl Read for SegmentFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !self.is_near_damage {
            match self.read_on(buffer) {
                Err(error) if host::is_unreadable(&error) => self.is_near_damage = true,
                read => return read,
            }
        }
        let rest_of_sector = SECTOR_BYTES - (self.offset % SECTOR_BYTES as u64) as usize;
        let count = buffer.len().min(rest_of_sector);
        self.read_on(&mut buffer[..count])
    }
}
