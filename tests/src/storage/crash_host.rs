//! A host that takes crash images of a storage: at every sync, and between two syncs.

use crate::sim::disk::{Disk, Loss, Unsynced};
use crate::sim::table;
use crate::storage::operations::{FolderWatcher, RecordedOperations};
use futures::future::BoxFuture;
use node::host::fault::Fault;
use node::host::{KvStore, SimulatedMachine, SyncCallback};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A vote that is handed to the log.
#[derive(Clone, Copy, Debug)]
pub struct SavedVote {
    pub term: u64,
    pub candidate: u64,
    /// True if a quorum has granted it.
    pub is_committed: bool,
}

impl SavedVote {
    pub fn committed(term: u64, candidate: u64) -> SavedVote {
        SavedVote { term, candidate, is_committed: true }
    }

    pub fn uncommitted(term: u64, candidate: u64) -> SavedVote {
        SavedVote { term, candidate, is_committed: false }
    }
}

/// The durability that a storage has promised so far, and its running operations.
#[derive(Clone, Debug, Default)]
pub struct Promises {
    /// The last acknowledged vote.
    pub vote: Option<SavedVote>,
    /// A vote that is being saved. It may already be there.
    pub pending_vote: Option<SavedVote>,
    /// The last synced log index.
    pub synced: u64,
    /// The last index that was handed to the log.
    pub written: u64,
    /// The first index of entries that a new leader will truncate.
    pub conflict: Option<u64>,
    /// True if these entries were removed. The next sync of the log makes that durable.
    pub is_truncated: bool,
    /// The last applied index.
    pub applied: u64,
    /// The last index that may have been purged from the log.
    pub purged: u64,
    /// True while the log is being purged. It deletes files after a sync of its own, so earlier
    /// data can no longer be lost.
    pub is_purging: bool,
    /// The applied index at the last checkpoint.
    pub checkpoint: u64,
    /// The last index that came with a snapshot.
    pub installed: u64,
}

/// The files that a crash has left.
pub struct CrashImage<'a> {
    pub path: &'a Path,
    /// A description of the moment of the crash.
    pub point: String,
    pub promises: Promises,
    pub loss: Loss,
    /// The kind of the last file operation, if the crash was not at a sync.
    pub operation: Option<&'static str>,
    /// The path that was synced or changed, relative to the storage. Empty for the storage's own folder.
    pub place: &'a Path,
}

/// Called for every image.
pub type OnImage = Box<dyn FnMut(&CrashImage<'_>) + Send>;

/// A host without background tasks. The power may be cut at every sync.
pub struct CrashHost {
    inner: Mutex<CrashHostState>,
}

struct CrashHostState {
    root: PathBuf,
    disk: Disk,
    image_folder: PathBuf,
    rng: SmallRng,
    promises: Promises,
    on_image: Option<OnImage>,
    /// Records the file operations between syncs. None if no images of them are wanted.
    watcher: Option<FolderWatcher>,
    /// The number of random images before and after each sync, and between two syncs.
    random_images: u32,
    points: u64,
    /// The source of the host's random numbers.
    last_random: u64,
}

impl CrashHost {
    /// Watches the storage in `root`, and creates images in another folder.
    pub fn new(
        root: &Path,
        image_folder: &Path,
        random_images: u32,
        rng: SmallRng,
        on_image: OnImage,
    ) -> io::Result<Arc<CrashHost>> {
        let inner = CrashHostState {
            root: root.to_path_buf(),
            disk: Disk::with_durable_contents(root)?,
            image_folder: image_folder.to_path_buf(),
            rng,
            promises: Promises::default(),
            on_image: Some(on_image),
            watcher: (random_images > 0).then(|| FolderWatcher::new(root)).transpose()?,
            random_images,
            points: 0,
            last_random: 0,
        };
        Ok(Arc::new(CrashHost { inner: Mutex::new(inner) }))
    }

    /// Updates the promises.
    pub fn promise(&self, update: impl FnOnce(&mut Promises)) {
        let mut inner = self.inner.lock();
        // Earlier operations happened under the earlier promises.
        inner.images_between();
        update(&mut inner.promises);
    }

    /// The current promises.
    pub fn promises(&self) -> Promises {
        self.inner.lock().promises.clone()
    }

    /// The number of crash points so far.
    pub fn points(&self) -> u64 {
        self.inner.lock().points
    }

    /// Takes images of the current files.
    pub fn take_images(&self, name: &str) {
        let mut inner = self.inner.lock();
        inner.next_point();
        inner.images(name, Path::new(""));
    }
}

impl CrashHostState {
    /// Starts a new crash point.
    fn next_point(&mut self) {
        self.images_between();
        self.points += 1;
    }

    /// Takes images of random moments since the last crash point: after a file operation, or in the
    /// middle of a write.
    fn images_between(&mut self) {
        let Some(watcher) = &mut self.watcher else { return };
        let recorded = watcher.take().expect("the folder is looked at");
        let Some(mut on_image) = self.on_image.take() else { return };
        // The moment after the last operation is the next crash point, but the middle of that operation is
        // not. Purges get more images, because they are rare and have no crash points within.
        let max_images = if self.promises.is_purging { 4 * self.random_images } else { self.random_images };
        for _ in 0..max_images.min(recorded.operations.len() as u32) {
            let done = self.rng.random_range(1..=recorded.operations.len());
            let is_partial = self.rng.random();
            self.image_between(&recorded, done, is_partial, &mut on_image);
        }
        self.on_image = Some(on_image);
    }

    fn image_between(
        &mut self,
        recorded: &RecordedOperations,
        done: usize,
        is_partial: bool,
        on_image: &mut OnImage,
    ) {
        let path = self.image_folder.join("image");
        if recorded.image(done, is_partial, &path, &mut self.rng).expect("an image") {
            let last = &recorded.operations[done - 1];
            let total = recorded.operations.len();
            let suffix = if is_partial { ", in part" } else { "" };
            let point = format!("after point {}, operation {done} of {total} ({last}{suffix})", self.points);
            let promises = self.promises.clone();
            let operation = Some(last.kind());
            let place = last.path();
            on_image(&CrashImage { path: &path, point, promises, loss: Loss::default(), operation, place });
            std::fs::remove_dir_all(&path).expect("an image is removed");
        }
    }

    /// The path of a sync relative to the storage. Empty if the parent folder is synced to make the
    /// storage's own name durable.
    fn place<'a>(&self, path: &'a Path) -> &'a Path {
        path.strip_prefix(&self.root).unwrap_or(Path::new(""))
    }

    /// Takes the images of one crash point: with all unsynced data, with none, and with random parts.
    fn images(&mut self, name: &str, place: &Path) {
        let Some(mut on_image) = self.on_image.take() else { return };
        let mut survivals = vec![Unsynced::Kept];
        if !self.promises.is_purging {
            survivals.push(Unsynced::Lost);
            survivals.extend((0..self.random_images).map(|_| Unsynced::Random));
        }

        for survival in survivals {
            let path = self.image_folder.join("image");
            let loss =
                self.disk.crash_image_with(&path, survival, &mut self.rng).expect("the disk is copied");
            let point = format!("point {} ({name}), {survival:?}", self.points);
            let promises = self.promises.clone();
            on_image(&CrashImage { path: &path, point, promises, loss, operation: None, place });
            std::fs::remove_dir_all(&path).expect("an image is removed");
        }
        self.on_image = Some(on_image);
    }
}

impl SimulatedMachine for CrashHost {
    fn spawn(&self, _task: BoxFuture<'static, ()>) -> u64 {
        unreachable!("storage starts no tasks")
    }

    fn abort(&self, _task: u64) {}

    fn random(&self) -> u64 {
        let mut inner = self.inner.lock();
        inner.last_random += 1;
        inner.last_random
    }

    fn disk_id(&self) -> u64 {
        0
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        let mut inner = self.inner.lock();
        inner.next_point();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let place = inner.place(path);
        inner.images(&format!("before the sync of {name}"), place);
        inner.disk.sync(path)?;
        inner.images(&format!("after the sync of {name}"), place);
        Ok(())
    }

    fn sync_log(&self, folder: &Path, done: SyncCallback) {
        let mut inner = self.inner.lock();
        inner.next_point();
        let place = inner.place(folder);
        inner.images("before the sync of the log", place);
        let synced = Disk::log_lengths(folder).and_then(|lengths| inner.disk.log_synced(folder, &lengths));
        if synced.is_ok() {
            inner.promises.synced = inner.promises.written;
            if inner.promises.is_truncated {
                inner.promises.conflict = None;
                inner.promises.is_truncated = false;
            }
        }
        inner.images("after the sync of the log", place);
        drop(inner);
        done(synced);
    }

    fn open_kv_store(&self, folder: &Path) -> Result<Box<dyn KvStore>, Fault> {
        table::open(folder)
    }
}

/// A host for opening an image. It loses nothing, and remembers the synced paths.
#[derive(Default)]
pub struct FaultFreeHost(pub Mutex<Vec<PathBuf>>);

impl SimulatedMachine for FaultFreeHost {
    fn spawn(&self, _task: BoxFuture<'static, ()>) -> u64 {
        unreachable!("storage starts no tasks")
    }

    fn abort(&self, _task: u64) {}

    fn random(&self) -> u64 {
        7
    }

    fn disk_id(&self) -> u64 {
        0
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        self.0.lock().push(path.to_path_buf());
        Ok(())
    }

    fn sync_log(&self, _folder: &Path, done: SyncCallback) {
        done(Ok(()));
    }

    fn open_kv_store(&self, folder: &Path) -> Result<Box<dyn KvStore>, Fault> {
        table::open(folder)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::random::rng;
    use std::fs;

    /// The numbers of images that lack a file.
    #[derive(Clone, Copy, Debug, Default, PartialEq)]
    struct Lacking {
        at_syncs: u32,
        between_syncs: u32,
    }

    /// Replaces a file many times, and counts the images without it.
    fn lacking(replace: impl Fn(&Path, &Path)) -> Lacking {
        let root = tempfile::tempdir().expect("a folder");
        let image_folder = tempfile::tempdir().expect("a folder");
        let file = root.path().join("CURRENT");
        let new = root.path().join("tmp");
        fs::write(&file, b"gen-1").expect("written");
        let lacking = Arc::new(Mutex::new(Lacking::default()));
        let counted = lacking.clone();
        let on_image = move |image: &CrashImage<'_>| {
            let lacks = u32::from(!image.path.join("CURRENT").exists());
            let mut counted = counted.lock();
            match image.operation {
                None => counted.at_syncs += lacks,
                Some(_) => counted.between_syncs += lacks,
            }
        };
        let crash_host = CrashHost::new(root.path(), image_folder.path(), 2, rng(7, 2), Box::new(on_image))
            .expect("a crash host");
        for _ in 0..20 {
            fs::write(&new, b"gen-2").expect("written");
            crash_host.sync(&new).expect("synced");
            replace(&new, &file);
            crash_host.sync(root.path()).expect("synced");
        }
        *lacking.lock()
    }

    #[test]
    fn a_state_between_two_syncs_is_found() {
        assert_eq!(lacking(|new, file| fs::rename(new, file).expect("renamed")), Lacking::default());
        let planted = lacking(|new, file| {
            fs::remove_file(file).expect("removed");
            fs::rename(new, file).expect("renamed");
        });
        assert!(planted.at_syncs == 0 && planted.between_syncs > 0, "{planted:?}");
    }
}
