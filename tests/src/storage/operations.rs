//! Records the file operations in a folder in their order, and restores the folder as it was between two of
//! them. Kill -9 leaves such a state, and so does a power cut on a disk that keeps the order.
//!
//! inotify reports that a file was written to, but not how much. So between two writes a file may
//! have any length in between. The recorded operations must explain the difference between two
//! scans of the folder; else `take` panics.

use rand::RngExt;
use rand::rngs::SmallRng;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// An operation in a folder. Paths are relative to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileOperation {
    /// A file was written to or truncated.
    Write(PathBuf),
    /// A file or folder was created, empty.
    New(PathBuf),
    /// A file or folder was renamed. It replaces what had the new name.
    Rename(PathBuf, PathBuf),
    /// A file or folder was removed.
    Remove(PathBuf),
}

impl FileOperation {
    pub fn kind(&self) -> &'static str {
        match self {
            FileOperation::Write(_) => "write",
            FileOperation::New(_) => "new name",
            FileOperation::Rename(..) => "rename",
            FileOperation::Remove(_) => "removal",
        }
    }

    /// The path after the operation.
    pub fn path(&self) -> &Path {
        match self {
            FileOperation::Write(path)
            | FileOperation::New(path)
            | FileOperation::Rename(_, path)
            | FileOperation::Remove(path) => path,
        }
    }
}

impl fmt::Display for FileOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FileOperation::Write(path) | FileOperation::New(path) | FileOperation::Remove(path) => {
                write!(f, "{} of {}", self.kind(), path.display())
            }
            FileOperation::Rename(from, to) => write!(f, "rename of {} to {}", from.display(), to.display()),
        }
    }
}

/// The file or folder that has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum NameTarget {
    Folder,
    /// A file by its inode.
    File(u64),
    /// A file or folder that was created since the last scan, by the number of that operation.
    Fresh(usize),
}

type Names = BTreeMap<PathBuf, NameTarget>;

/// Open files by inode.
type Files = BTreeMap<u64, OpenFile>;

/// An open file. It can be read after its name was removed.
struct OpenFile {
    file: File,
    length: u64,
}

/// The contents of a folder at one moment.
struct FolderState {
    names: Names,
    open_files: Files,
    /// By inode. Includes files whose name was removed since the last scan.
    contents: BTreeMap<u64, Vec<u8>>,
}

/// Records the operations in a folder.
pub struct FolderWatcher {
    root: PathBuf,
    inotify_fd: OwnedFd,
    /// Watched folders by the number of their watch.
    watched: BTreeMap<i32, PathBuf>,
    names: Names,
    open_files: Files,
}

/// The operations between two scans.
pub struct RecordedOperations {
    pub operations: Vec<FileOperation>,
    /// The names before the first operation, and after each.
    names: Vec<Names>,
    files: BTreeMap<NameTarget, FileContents>,
}

/// A file during the recorded operations.
struct FileContents {
    bytes: Vec<u8>,
    /// The length before them.
    initial_length: usize,
    /// The numbers of the operations that wrote to it.
    writes: Vec<usize>,
}

impl FolderWatcher {
    /// Starts to watch a folder.
    pub fn new(root: &Path) -> io::Result<FolderWatcher> {
        let inotify_fd = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC)?;
        let mut watcher = FolderWatcher {
            root: root.to_path_buf(),
            inotify_fd,
            watched: BTreeMap::new(),
            names: Names::new(),
            open_files: Files::new(),
        };
        watcher.watch()?;
        (watcher.names, watcher.open_files) = watcher.scan()?;
        Ok(watcher)
    }

    /// Returns the operations since the last call.
    pub fn take(&mut self) -> io::Result<RecordedOperations> {
        let (mut operations, FolderState { names: now, open_files, mut contents }) = self.read_stable()?;
        let mut names = vec![self.names.clone()];
        for (number, operation) in operations.iter().enumerate() {
            names.push(names_after(names.last().expect("the first"), operation, number));
        }

        // Entries of a new folder that were created before it was watched.
        for path in now.keys() {
            let last = names.last().expect("the first");
            if !last.contains_key(path) {
                let operation = FileOperation::New(path.clone());
                names.push(names_after(last, &operation, operations.len()));
                operations.push(operation);
            }
        }
        let last = names.last().expect("the first").clone();
        let paths = |names: &Names| names.keys().cloned().collect::<Vec<_>>();
        assert_eq!(paths(&last), paths(&now), "the folder's contents do not result from {operations:?}");

        // Replaces the number of an operation by the inode of the file that it created. A file
        // without a name cannot be read any more.
        let known: BTreeMap<NameTarget, NameTarget> =
            last.into_iter().map(|(path, target)| (target, now[&path])).collect();
        for target in names.iter_mut().flat_map(|names| names.values_mut()) {
            if matches!(target, NameTarget::Fresh(_)) {
                *target = known.get(target).copied().unwrap_or(*target);
            }
        }

        let mut files = BTreeMap::new();
        let targets: BTreeSet<NameTarget> = names.iter().flat_map(|names| names.values().copied()).collect();
        for target in targets {
            let NameTarget::File(inode) = target else { continue };
            let initial_length =
                self.open_files.get(&inode).map_or(0, |open_files| open_files.length as usize);
            let bytes = contents.remove(&inode).expect("it had a name before or after");
            let writes = operations.iter().enumerate().filter(|(number, operation)| match operation {
                FileOperation::Write(path) => names[*number].get(path) == Some(&target),
                FileOperation::New(_) | FileOperation::Rename(..) | FileOperation::Remove(_) => false,
            });
            let writes = writes.map(|(number, _)| number).collect();
            files.insert(target, FileContents { bytes, initial_length, writes });
        }

        self.names = now;
        self.open_files = open_files;
        Ok(RecordedOperations { operations, names, files })
    }

    /// Returns the operations and the contents after them. Other threads may write, so it scans again
    /// until nothing changes meanwhile.
    fn read_stable(&mut self) -> io::Result<(Vec<FileOperation>, FolderState)> {
        let mut operations = self.read_events()?;
        loop {
            let state = self.watch().and_then(|()| self.read_state());
            let concurrent = self.read_events()?;
            match state {
                Ok(state) if concurrent.is_empty() => return Ok((operations, state)),
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => operations.extend(concurrent),
            }
        }
    }

    /// Reads the current contents.
    fn read_state(&self) -> io::Result<FolderState> {
        let (names, open_files) = self.scan()?;
        let mut contents = BTreeMap::new();
        for (inode, OpenFile { file, .. }) in self.open_files.iter().chain(&open_files) {
            let mut file = file;
            let mut bytes = Vec::new();
            file.seek(SeekFrom::Start(0))?;
            file.read_to_end(&mut bytes)?;
            contents.insert(*inode, bytes);
        }
        Ok(FolderState { names, open_files, contents })
    }

    /// Reads the events of inotify.
    fn read_events(&mut self) -> io::Result<Vec<FileOperation>> {
        let mut operations = Vec::new();
        let mut buffer = [MaybeUninit::uninit(); 16 << 10];
        let mut reader = inotify::Reader::new(self.inotify_fd.as_fd(), &mut buffer);
        let mut from: Option<(u32, PathBuf)> = None;
        loop {
            let event = match reader.next() {
                Ok(event) => event,
                Err(Errno::WOULDBLOCK) => {
                    operations.extend(from.map(|(_, old)| FileOperation::Remove(old)));
                    return Ok(operations);
                }
                Err(error) => return Err(error.into()),
            };
            let flags = event.events();
            // It was moved to a new folder that is not watched yet.
            if let Some((_, old)) = from.take_if(|(cookie, _)| *cookie != event.cookie()) {
                operations.push(FileOperation::Remove(old));
            }
            assert!(!flags.contains(ReadFlags::QUEUE_OVERFLOW), "too many operations between two looks");
            if flags.contains(ReadFlags::IGNORED) {
                self.watched.remove(&event.wd());
                continue;
            }
            let Some(folder) = self.watched.get(&event.wd()) else { continue };
            let name = event.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            let path = folder.join(name);
            if flags.contains(ReadFlags::MODIFY) {
                operations.push(FileOperation::Write(path));
            } else if flags.contains(ReadFlags::CREATE) {
                operations.push(FileOperation::New(path));
            } else if flags.contains(ReadFlags::DELETE) {
                operations.push(FileOperation::Remove(path));
            } else if flags.contains(ReadFlags::MOVED_FROM) {
                from = Some((event.cookie(), path));
            } else if flags.contains(ReadFlags::MOVED_TO) {
                let Some((_, old)) = from.take() else {
                    operations.push(FileOperation::New(path));
                    continue;
                };
                for folder in self.watched.values_mut() {
                    if let Ok(rest) = folder.strip_prefix(&old) {
                        *folder = path.join(rest);
                    }
                }
                operations.push(FileOperation::Rename(old, path));
            }
        }
    }

    /// Watches new folders.
    fn watch(&mut self) -> io::Result<()> {
        let all = WatchFlags::CREATE | WatchFlags::MODIFY | WatchFlags::DELETE | WatchFlags::MOVE;
        let mut folders = vec![PathBuf::new()];
        while let Some(folder) = folders.pop() {
            let absolute = self.root.join(&folder);
            let number = inotify::add_watch(&self.inotify_fd, &absolute, all | WatchFlags::ONLYDIR)?;
            self.watched.insert(number, folder.clone());
            for entry in fs::read_dir(&absolute)? {
                let entry = entry?;
                if entry.file_type()?.is_dir() {
                    folders.push(folder.join(entry.file_name()));
                }
            }
        }
        Ok(())
    }

    fn scan(&self) -> io::Result<(Names, Files)> {
        let mut names = Names::new();
        let mut open_files = BTreeMap::new();
        let mut folders = vec![PathBuf::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(self.root.join(&folder))? {
                let entry = entry?;
                let path = folder.join(entry.file_name());
                let meta = entry.metadata()?;
                if meta.is_dir() {
                    folders.push(path.clone());
                    names.insert(path, NameTarget::Folder);
                } else {
                    let file = File::open(entry.path())?;
                    open_files.insert(meta.ino(), OpenFile { file, length: meta.len() });
                    names.insert(path, NameTarget::File(meta.ino()));
                }
            }
        }
        Ok((names, open_files))
    }
}

/// The names after an operation.
fn names_after(names: &Names, operation: &FileOperation, number: usize) -> Names {
    let mut names = names.clone();
    match operation {
        FileOperation::Write(_) => {}
        FileOperation::New(path) => drop(names.insert(path.clone(), NameTarget::Fresh(number))),
        FileOperation::Remove(path) => names.retain(|name, _| !name.starts_with(path)),
        FileOperation::Rename(from, to) => {
            names.retain(|name, _| !name.starts_with(to));
            names = names
                .into_iter()
                .map(|(name, target)| match name.strip_prefix(from) {
                    // Joining an empty rest would add a slash.
                    Ok(rest) if rest.as_os_str().is_empty() => (to.clone(), target),
                    Ok(rest) => (to.join(rest), target),
                    Err(_) => (name, target),
                })
                .collect();
        }
    }
    names
}

impl RecordedOperations {
    /// Restores the folder after the first `done` operations. With `is_partial`, the last of them is a
    /// write that was interrupted. Returns false if a file is unknown because it was created and
    /// removed in between.
    pub fn image(&self, done: usize, is_partial: bool, to: &Path, rng: &mut SmallRng) -> io::Result<bool> {
        let names = &self.names[done];
        if names.values().any(|target| matches!(target, NameTarget::Fresh(_))) {
            return Ok(false);
        }
        fs::create_dir_all(to)?;
        // A folder comes before its entries.
        for (name, target) in names {
            let absolute = to.join(name);
            let Some(FileContents { bytes, initial_length, writes }) = self.files.get(target) else {
                fs::create_dir_all(&absolute)?;
                continue;
            };
            let initial_length = (*initial_length).min(bytes.len());
            let end = bytes.len();
            let has_no_write = writes.first().is_none_or(|first| *first >= done);
            let has_all_writes = writes.last().is_none_or(|last| *last < done);
            let is_torn = is_partial && writes.contains(&(done.wrapping_sub(1)));
            let length = if has_all_writes && !is_torn {
                end
            } else if has_no_write {
                initial_length
            } else {
                rng.random_range(initial_length..=end)
            };
            fs::write(absolute, &bytes[..length])?;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::random::rng;
    use std::io::Write;

    fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
        let found = crate::sim::disk::list(folder).expect("listed");
        found.into_iter().map(|(name, path)| (name, fs::read(path).expect("read"))).collect()
    }

    #[test]
    fn the_state_between_two_operations_is_restored() {
        let root = tempfile::tempdir().expect("a folder");
        let from = root.path().join("from");
        let to = root.path().join("to");
        fs::create_dir(&from).expect("made");
        fs::write(from.join("log"), b"old.").expect("written");
        fs::write(from.join("purged"), b"kept open").expect("written");
        let mut watcher = FolderWatcher::new(&from).expect("a watcher");
        let mut log = File::options().append(true).open(from.join("log")).expect("open");
        log.write_all(b"new").expect("written");
        fs::write(from.join("tmp"), b"whole").expect("written");
        fs::rename(from.join("tmp"), from.join("CURRENT")).expect("renamed");
        fs::remove_file(from.join("purged")).expect("removed");
        let recorded = watcher.take().expect("operations");
        let kinds: Vec<&str> = recorded.operations.iter().map(FileOperation::kind).collect();
        assert_eq!(kinds, ["write", "new name", "write", "rename", "removal"], "{:?}", recorded.operations);
        let seen = |done, is_partial| {
            assert!(recorded.image(done, is_partial, &to, &mut rng(1, done as u64)).expect("restored"));
            let found = files(&to);
            fs::remove_dir_all(&to).expect("removed");
            found
        };
        assert_eq!(seen(0, false)["log"], b"old.");
        assert_eq!(seen(1, false)["log"], b"old.new");
        assert_eq!(seen(2, false)["tmp"], b"");
        assert!(b"whole".starts_with(&seen(3, true)["tmp"]));
        assert!(seen(3, false)["tmp"] == b"whole" && !seen(3, false).contains_key("CURRENT"));
        assert!(seen(4, false)["CURRENT"] == b"whole" && seen(4, false)["purged"] == b"kept open");
        assert_eq!(seen(5, false), files(&from));
        assert!(watcher.take().expect("operations").operations.is_empty());
    }

    #[test]
    fn new_and_renamed_folders_are_watched() {
        let root = tempfile::tempdir().expect("a folder");
        let mut watcher = FolderWatcher::new(root.path()).expect("a watcher");
        fs::create_dir(root.path().join("gen-1")).expect("made");
        fs::write(root.path().join("gen-1").join("early"), b"e").expect("written");
        assert_eq!(watcher.take().expect("operations").operations.len(), 2);
        fs::rename(root.path().join("gen-1"), root.path().join("gen-2")).expect("renamed");
        fs::write(root.path().join("gen-2").join("late"), b"l").expect("written");
        let recorded = watcher.take().expect("operations");
        assert_eq!(
            recorded.operations.last(),
            Some(&FileOperation::Write("gen-2/late".into())),
            "{:?}",
            recorded.operations
        );
        let to = tempfile::tempdir().expect("a folder");
        assert!(recorded.image(1, false, to.path(), &mut rng(1, 1)).expect("restored"));
        assert_eq!(fs::read(to.path().join("gen-2").join("early")).expect("moved"), b"e");
        fs::remove_dir_all(root.path().join("gen-2")).expect("removed");
        assert!(matches!(
            watcher.take().expect("operations").operations.last(),
            Some(FileOperation::Remove(_))
        ));
    }

    /// A state that never existed would show errors that nobody made. Here that would be a second
    /// file that is longer than the first, which is written to first.
    #[test]
    fn writes_during_a_scan_keep_their_order() {
        let root = tempfile::tempdir().expect("a folder");
        let image_folder = tempfile::tempdir().expect("a folder");
        let mut watcher = FolderWatcher::new(root.path()).expect("a watcher");
        let folder = root.path().to_path_buf();
        let first = folder.join("first");
        let second = folder.join("second");
        let writer = std::thread::spawn(move || {
            let mut first = File::create(first)?;
            let mut second = File::create(second)?;
            for _ in 0..5_000 {
                first.write_all(b".")?;
                second.write_all(b".")?;
            }
            Ok::<(), io::Error>(())
        });
        let mut scans = 0;
        let mut ended = false;
        while !ended {
            ended = writer.is_finished();
            let recorded = watcher.take().expect("operations");
            let to = image_folder.path().join(format!("{scans}"));
            assert!(
                recorded.image(recorded.operations.len(), false, &to, &mut rng(1, scans)).expect("restored")
            );
            let length = |name| fs::read(to.join(name)).map_or(0, |bytes| bytes.len());
            let first = length("first");
            let second = length("second");
            assert!(first == second || first == second + 1, "look {scans}: {first} and {second} bytes");
            scans += 1;
        }
        writer.join().expect("ended").expect("written");
    }

    #[test]
    fn a_file_that_was_created_and_removed_is_unknown() {
        let root = tempfile::tempdir().expect("a folder");
        let mut watcher = FolderWatcher::new(root.path()).expect("a watcher");
        fs::write(root.path().join("a"), b"a").expect("written");
        fs::remove_file(root.path().join("a")).expect("removed");
        let recorded = watcher.take().expect("operations");
        let to = tempfile::tempdir().expect("a folder");
        assert!(!recorded.image(1, false, to.path(), &mut rng(1, 1)).expect("nothing"));
        assert!(recorded.image(0, false, to.path(), &mut rng(1, 1)).expect("restored"));
    }
}
