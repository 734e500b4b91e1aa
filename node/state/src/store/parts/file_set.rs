//! The numbered files in a folder of parts or pages, and how much of each is live.
//!
//! Bytes are *live* while a page or the list of pages refers to them, and *stale* afterwards. Compaction
//! reclaims stale bytes.

use crate::files;
use host::fault::Fault;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Small files are merged when there are more than this many.
pub(crate) const MAX_SMALL_FILES: usize = 64;
/// Larger files are not merged.
const SMALL_FILE_BYTES: u64 = 256 << 20;
/// The number of stale bytes that never causes a compaction.
const TOLERATED_STALE_BYTES: u64 = 1 << 20;
/// The upper bound on the length of a part or page.
const MAX_READ_BYTES: u32 = 17 << 20;

pub(crate) fn file_name(number: u64) -> String {
    format!("{number:010}")
}

/// The number of live bytes in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LiveBytes {
    pub(crate) file: u64,
    pub(crate) bytes: u64,
}

#[derive(Clone, Default)]
struct LiveFile {
    /// None until it is opened. An open file can be read even after it was removed.
    file: Option<Arc<File>>,
    inode: u64,
    /// The length of the file.
    bytes: u64,
    /// The number of live bytes in it.
    live: u64,
}

/// The files with live bytes, by their numbers.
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

    /// The live bytes of each file.
    pub(super) fn live_bytes_per_file(&self) -> impl Iterator<Item = LiveBytes> {
        self.files.iter().map(|(number, entry)| LiveBytes { file: *number, bytes: entry.live })
    }

    /// Counts more live bytes in a file. [`FileSet::open`] must follow.
    pub(super) fn add_live_bytes(&mut self, number: u64, bytes: u64) {
        // An empty part or page counts as one byte, so that its file is kept.
        let live = &mut self.files.entry(number).or_default().live;
        *live = live.saturating_add(bytes.max(1));
    }

    /// Counts bytes as stale. A file without live ones is forgotten.
    pub(super) fn remove_live_bytes(&mut self, number: u64, bytes: u64) {
        if let Some(entry) = self.files.get_mut(&number) {
            entry.live = entry.live.saturating_sub(bytes.max(1));
            if entry.live == 0 {
                self.files.remove(&number);
            }
        }
    }

    /// Opens a file under this path, which may be a temporary one. Does nothing if it has no live bytes.
    pub(super) fn open_at(&mut self, number: u64, path: &Path, hint: &str) -> Result<(), Fault> {
        let Some(entry) = self.files.get_mut(&number) else { return Ok(()) };
        let file = File::open(path).map_err(|e| match e.kind() {
            ErrorKind::NotFound => Fault::corrupt(path.display(), "the file is gone", hint),
            _ => Fault::io("open file", path, e),
        })?;
        let metadata = file.metadata().map_err(|e| Fault::io("look at file", path, e))?;
        entry.inode = metadata.ino();
        entry.bytes = metadata.len();
        // This check also ensures that the sum of all live bytes cannot overflow.
        if entry.live > entry.bytes {
            return Err(Fault::corrupt(path.display(), "the file ends too early", hint));
        }
        entry.file = Some(Arc::new(file));
        Ok(())
    }

    /// Opens the files that are not open yet.
    pub(super) fn open(&mut self, hint: &str) -> Result<(), Fault> {
        let closed: Vec<u64> =
            self.files.iter().filter(|(_, entry)| entry.file.is_none()).map(|(number, _)| *number).collect();
        for number in closed {
            self.open_at(number, &self.path(number), hint)?;
        }
        Ok(())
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
        let path = self.path(number);
        match host::read_exact_at(file, &path, &mut bytes, offset) {
            Ok(()) => Ok(bytes),
            Err(e) if e.kind() == ErrorKind::UnexpectedEof => Err(cut_short()),
            Err(e) => Err(files::read_fault(&path, e, |what| self.damaged(number, offset, what, hint))),
        }
    }

    /// Writes over damaged bytes. Returns false if the file has been removed from this folder.
    pub(super) fn overwrite(&self, number: u64, offset: u64, bytes: &[u8]) -> Result<bool, Fault> {
        match files::overwrite(&self.path(number), offset, bytes) {
            Err(Fault::Io { source, .. }) if source.kind() == ErrorKind::NotFound => Ok(false),
            written => written.map(|()| true),
        }
    }

    /// True if the files with this number in both sets are hard links to the same inode.
    pub(super) fn is_same_file(&self, number: u64, other: &FileSet) -> bool {
        match (self.files.get(&number), other.files.get(&number)) {
            (Some(ours), Some(theirs)) => ours.inode == theirs.inode,
            _ => false,
        }
    }

    /// The files to compact: those that are mostly stale, and the smallest ones if there are too many. There
    /// are none while small files are few, and stale bytes take little space.
    pub(super) fn compaction_candidates(&self) -> BTreeSet<u64> {
        let total_bytes: u64 = self.files.values().map(|entry| entry.bytes).sum();
        let live_bytes: u64 = self.files.values().map(|entry| entry.live).sum();
        let is_wasteful = total_bytes > live_bytes.saturating_mul(2).saturating_add(TOLERATED_STALE_BYTES);
        let mut small: Vec<LiveBytes> =
            self.live_bytes_per_file().filter(|live| live.bytes < SMALL_FILE_BYTES).collect();
        let has_too_many = small.len() > MAX_SMALL_FILES;

        let mut candidates = BTreeSet::new();
        if is_wasteful || has_too_many {
            let stale = self.files.iter().filter(|(_, entry)| entry.live < entry.bytes / 2);
            candidates.extend(stale.map(|(number, _)| *number));
        }
        if has_too_many {
            small.sort_unstable_by_key(|live| (live.bytes, live.file));
            candidates.extend(small.iter().take(MAX_SMALL_FILES / 2).map(|live| live.file));
        }
        candidates
    }

    /// Hard-links all files into another folder.
    pub(super) fn link_into(&self, dir: PathBuf) -> Result<FileSet, Fault> {
        files::make_dir(&dir)?;
        let linked = FileSet { dir, files: self.files.clone() };
        for number in self.files.keys() {
            files::hard_link(&self.path(*number), &linked.path(*number))?;
        }
        Ok(linked)
    }

    /// Removes the files in the folder that are not in this set.
    pub(super) fn remove_unused(&self) -> Result<(), Fault> {
        for (name, path) in files::list(&self.dir)? {
            let is_live = name.parse().is_ok_and(|number| self.files.contains_key(&number));
            if !is_live {
                files::remove(&path)?;
            }
        }
        Ok(())
    }
}
