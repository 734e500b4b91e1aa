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
pub(crate) const FILES_MAX: usize = 64;
/// Larger files are not merged.
const SMALL: u64 = 256 << 20;
/// Outdated bytes that never cause a compaction.
const STALE_MIN: u64 = 1 << 20;
/// No part and no page is longer.
const LENGTH_MAX: u32 = 17 << 20;

pub(crate) fn file_name(number: u64) -> String {
    format!("{number:010}")
}

#[derive(Clone, Default)]
struct Held {
    /// It can be read even after it was removed.
    file: Option<Arc<File>>,
    inode: u64,
    bytes: u64,
    /// The size of what is current in it.
    live: u64,
}

/// Files with current content.
#[derive(Clone)]
pub(super) struct Files {
    dir: PathBuf,
    held: BTreeMap<u64, Held>,
}

impl Files {
    pub(super) fn new(dir: PathBuf) -> Files {
        Files { dir, held: BTreeMap::new() }
    }

    pub(super) fn path(&self, number: u64) -> PathBuf {
        self.dir.join(file_name(number))
    }

    /// The number of each file, and its current bytes.
    pub(super) fn live(&self) -> impl Iterator<Item = (u64, u64)> {
        self.held.iter().map(|(number, held)| (*number, held.live))
    }

    /// Counts more current bytes in a file. [`Files::open`] must follow.
    pub(super) fn add(&mut self, number: u64, bytes: u64) {
        // Even something empty needs its file.
        let live = &mut self.held.entry(number).or_default().live;
        *live = live.saturating_add(bytes.max(1));
    }

    /// Counts bytes as outdated. A file without current ones is forgotten.
    pub(super) fn outdate(&mut self, number: u64, bytes: u64) {
        if let Some(held) = self.held.get_mut(&number) {
            held.live = held.live.saturating_sub(bytes.max(1));
            if held.live == 0 {
                self.held.remove(&number);
            }
        }
    }

    /// Opens a file that has another name for now, if anything in it is current.
    pub(super) fn open_at(&mut self, number: u64, path: &Path, hint: &str) -> Result<(), Fault> {
        let Some(held) = self.held.get_mut(&number) else { return Ok(()) };
        let file = File::open(path).map_err(|e| match e.kind() {
            ErrorKind::NotFound => Fault::corrupt(path.display(), "the file is gone", hint),
            _ => Fault::io("open file", path, e),
        })?;
        let about = file.metadata().map_err(|e| Fault::io("look at file", path, e))?;
        held.inode = about.ino();
        held.bytes = about.len();
        // So the current bytes of all files can be added up.
        if held.live > held.bytes {
            return Err(Fault::corrupt(path.display(), "the file ends too early", hint));
        }
        held.file = Some(Arc::new(file));
        Ok(())
    }

    /// Opens the files that are not open yet.
    pub(super) fn open(&mut self, hint: &str) -> Result<(), Fault> {
        let closed = self.held.iter().filter(|(_, held)| held.file.is_none()).map(|(number, _)| *number);
        closed
            .collect::<Vec<u64>>()
            .into_iter()
            .try_for_each(|number| self.open_at(number, &self.path(number), hint))
    }

    /// The fault for damage in a file.
    pub(super) fn damaged(&self, number: u64, at: u64, what: &str, hint: &str) -> Fault {
        Fault::corrupt(format!("{} at byte {at}", self.path(number).display()), what, hint)
    }

    pub(super) fn read(&self, number: u64, at: u64, length: u32, hint: &str) -> Result<Vec<u8>, Fault> {
        let has_it = |held: &&Held| length <= LENGTH_MAX && at.saturating_add(length.into()) <= held.bytes;
        let file = self.held.get(&number).filter(has_it).and_then(|held| held.file.as_ref());
        let cut = || self.damaged(number, at, "the file ends too early", hint);
        let file = file.ok_or_else(cut)?;
        let mut bytes = vec![0; length as usize];
        match file.read_exact_at(&mut bytes, at) {
            Ok(()) => Ok(bytes),
            Err(e) if e.kind() == ErrorKind::UnexpectedEof => Err(cut()),
            Err(e) => Err(Fault::io("read file", &self.path(number), e)),
        }
    }

    /// Writes over damaged bytes. Returns false if the file no longer has its name here.
    pub(super) fn overwrite(&self, number: u64, at: u64, bytes: &[u8]) -> Result<bool, Fault> {
        match files::overwrite(&self.path(number), at, bytes) {
            Err(Fault::Io { source, .. }) if source.kind() == ErrorKind::NotFound => Ok(false),
            written => written.map(|()| true),
        }
    }

    /// True if a file is another name of the one that others have with its number.
    pub(super) fn shares(&self, number: u64, others: &Files) -> bool {
        self.held
            .get(&number)
            .zip(others.held.get(&number))
            .is_some_and(|(one, other)| one.inode == other.inode)
    }

    /// The files whose current content is to be written again. There are none while small files are few, and outdated
    /// content takes little space.
    pub(super) fn worth_compacting(&self) -> BTreeSet<u64> {
        let (bytes, live) =
            self.held.values().fold((0, 0), |sums, held| (sums.0 + held.bytes, sums.1 + held.live));
        let sizes = self.held.iter().map(|(number, held)| (held.live, *number));
        let mut small: Vec<(u64, u64)> = sizes.filter(|(live, _)| *live < SMALL).collect();
        let many = small.len() > FILES_MAX;
        if bytes <= live.saturating_mul(2).saturating_add(STALE_MIN) && !many {
            return BTreeSet::new();
        }
        small.sort_unstable();
        small.truncate(if many { FILES_MAX / 2 } else { 0 });
        let stale =
            self.held.iter().filter(|(_, held)| held.live < held.bytes / 2).map(|(number, _)| *number);
        stale.chain(small.into_iter().map(|(_, number)| number)).collect()
    }

    /// Links all files into another folder.
    pub(super) fn link(&self, dir: PathBuf) -> Result<Files, Fault> {
        files::make_dir(&dir)?;
        let linked = Files { dir, held: self.held.clone() };
        for number in self.held.keys() {
            files::link(&self.path(*number), &linked.path(*number))?;
        }
        Ok(linked)
    }

    /// Removes all other files from the folder.
    pub(super) fn sweep(&self) -> Result<(), Fault> {
        let is_held = |name: &str| name.parse().is_ok_and(|number| self.held.contains_key(&number));
        let others = files::list(&self.dir)?.into_iter().filter(|(name, _)| !is_held(name));
        others.into_iter().try_for_each(|(_, path)| files::remove(&path))
    }
}
