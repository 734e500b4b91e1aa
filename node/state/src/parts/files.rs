//! The numbered files in a folder of parts or pages, and how much of each is current.

use crate::files;
use platform::fault::Fault;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The number of small files from which on they are merged.
pub(crate) const MAX_SMALL_FILES: usize = 64;
/// Larger files are not merged.
const SMALL_FILE_BYTES: u64 = 256 << 20;
/// Outdated bytes that never cause a compaction.
const TOLERATED_STALE_BYTES: u64 = 1 << 20;
/// No part and no page is longer.
const MAX_READ_BYTES: u32 = 17 << 20;

pub(crate) fn file_name(number: u64) -> String {
    format!("{number:010}")
}

#[derive(Clone, Default)]
struct LiveFile {
    /// It can be read even after it was removed.
    file: Option<Arc<File>>,
    inode: u64,
    bytes: u64,
    /// The size of what is current in it.
    live: u64,
}

/// Files with current content.
#[derive(Clone)]
pub(super) struct FileSet {
    dir: PathBuf,
    files: BTreeMap<u64, LiveFile>,
}

impl FileSet {
    pub(super) fn new(dir: PathBuf) -> FileSet {
        FileSet { dir, files: BTreeMap::new() }
    }

    pub(super) fn path(&self, number: u64) -> PathBuf {
        self.dir.join(file_name(number))
    }

    /// The number of each file, and its current bytes.
    pub(super) fn live(&self) -> impl Iterator<Item = (u64, u64)> {
        self.files.iter().map(|(number, entry)| (*number, entry.live))
    }

    /// Counts more current bytes in a file. [`FileSet::open`] must follow.
    pub(super) fn add_live(&mut self, number: u64, bytes: u64) {
        // Even something empty needs its file.
        let live = &mut self.files.entry(number).or_default().live;
        *live = live.saturating_add(bytes.max(1));
    }

    /// Counts bytes as outdated. A file without current ones is forgotten.
    pub(super) fn remove_live(&mut self, number: u64, bytes: u64) {
        if let Some(entry) = self.files.get_mut(&number) {
            entry.live = entry.live.saturating_sub(bytes.max(1));
            if entry.live == 0 {
                self.files.remove(&number);
            }
        }
    }

    /// Opens a file that has another name for now, if anything in it is current.
    pub(super) fn open_at(&mut self, number: u64, path: &Path, hint: &str) -> Result<(), Fault> {
        let Some(entry) = self.files.get_mut(&number) else { return Ok(()) };
        let file = File::open(path).map_err(|e| match e.kind() {
            ErrorKind::NotFound => Fault::corrupt(path.display(), "the file is gone", hint),
            _ => Fault::io("open file", path, e),
        })?;
        let metadata = file.metadata().map_err(|e| Fault::io("look at file", path, e))?;
        entry.inode = metadata.ino();
        entry.bytes = metadata.len();
        // So the current bytes of all files can be added up.
        if entry.live > entry.bytes {
            return Err(Fault::corrupt(path.display(), "the file ends too early", hint));
        }
        entry.file = Some(Arc::new(file));
        Ok(())
    }

    /// Opens the files that are not open yet.
    pub(super) fn open(&mut self, hint: &str) -> Result<(), Fault> {
        let closed = self.files.iter().filter(|(_, entry)| entry.file.is_none()).map(|(number, _)| *number);
        closed
            .collect::<Vec<u64>>()
            .into_iter()
            .try_for_each(|number| self.open_at(number, &self.path(number), hint))
    }

    /// The fault for damage in a file.
    pub(super) fn damaged(&self, number: u64, offset: u64, what: &str, hint: &str) -> Fault {
        Fault::corrupt(format!("{} at byte {offset}", self.path(number).display()), what, hint)
    }

    pub(super) fn read(&self, number: u64, offset: u64, length: u32, hint: &str) -> Result<Vec<u8>, Fault> {
        let is_in_bounds = |entry: &&LiveFile| {
            length <= MAX_READ_BYTES && offset.saturating_add(length.into()) <= entry.bytes
        };
        let file = self.files.get(&number).filter(is_in_bounds).and_then(|entry| entry.file.as_ref());
        let cut_short = || self.damaged(number, offset, "the file ends too early", hint);
        let file = file.ok_or_else(cut_short)?;
        let mut bytes = vec![0; length as usize];
        match file.read_exact_at(&mut bytes, offset) {
            Ok(()) => Ok(bytes),
            Err(e) if e.kind() == ErrorKind::UnexpectedEof => Err(cut_short()),
            Err(e) => Err(Fault::io("read file", &self.path(number), e)),
        }
    }

    /// Writes over damaged bytes. Returns false if the file no longer has its name here.
    pub(super) fn overwrite(&self, number: u64, offset: u64, bytes: &[u8]) -> Result<bool, Fault> {
        match files::overwrite(&self.path(number), offset, bytes) {
            Err(Fault::Io { source, .. }) if source.kind() == ErrorKind::NotFound => Ok(false),
            written => written.map(|()| true),
        }
    }

    /// True if a file is another name of the one that others have with its number.
    pub(super) fn is_same_file(&self, number: u64, others: &FileSet) -> bool {
        self.files
            .get(&number)
            .zip(others.files.get(&number))
            .is_some_and(|(one, other)| one.inode == other.inode)
    }

    /// The files whose current content is to be written again. There are none while small files are few, and outdated
    /// content takes little space.
    pub(super) fn compaction_candidates(&self) -> BTreeSet<u64> {
        let (bytes, live) =
            self.files.values().fold((0, 0), |sums, entry| (sums.0 + entry.bytes, sums.1 + entry.live));
        let sizes = self.files.iter().map(|(number, entry)| (entry.live, *number));
        let mut small: Vec<(u64, u64)> = sizes.filter(|(live, _)| *live < SMALL_FILE_BYTES).collect();
        let has_too_many = small.len() > MAX_SMALL_FILES;
        if bytes <= live.saturating_mul(2).saturating_add(TOLERATED_STALE_BYTES) && !has_too_many {
            return BTreeSet::new();
        }
        small.sort_unstable();
        small.truncate(if has_too_many { MAX_SMALL_FILES / 2 } else { 0 });
        let stale =
            self.files.iter().filter(|(_, entry)| entry.live < entry.bytes / 2).map(|(number, _)| *number);
        stale.chain(small.into_iter().map(|(_, number)| number)).collect()
    }

    /// Links all files into another folder.
    pub(super) fn link_into(&self, dir: PathBuf) -> Result<FileSet, Fault> {
        files::make_dir(&dir)?;
        let linked = FileSet { dir, files: self.files.clone() };
        for number in self.files.keys() {
            files::hard_link(&self.path(*number), &linked.path(*number))?;
        }
        Ok(linked)
    }

    /// Removes all other files from the folder.
    pub(super) fn remove_unused(&self) -> Result<(), Fault> {
        let is_live = |name: &str| name.parse().is_ok_and(|number| self.files.contains_key(&number));
        let others = files::list(&self.dir)?.into_iter().filter(|(name, _)| !is_live(name));
        others.into_iter().try_for_each(|(_, path)| files::remove(&path))
    }
}
