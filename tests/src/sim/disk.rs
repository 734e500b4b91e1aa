//! A simulated disk on top of a real folder. It knows the durable data, and simulates the loss of
//! the rest in a power cut.
//!
//! Nodes write real files, but report each sync instead of making it. A crash copies the folder in a state
//! that the power cut may have left. Unsynced data may be there, missing, cut short, or zeros. Without a sync
//! of its folder, a new file may be missing, and a replaced or removed one may be back.
//!
//! If a sync failed because the disk was full, a random part of its data is on the disk. That holds
//! after kill -9 too.

use rand::RngExt;
use rand::rngs::SmallRng;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Removed files are closed whenever so many more files are open.
const CLEANUP_INTERVAL_FILES: usize = 32;

/// The durable part of a file. The open handle keeps its data if the file is removed.
struct DurableFile {
    file: File,
    length: u64,
}

/// A folder and its durable state.
pub struct Disk {
    root: PathBuf,
    /// Durable files by inode.
    files: BTreeMap<u64, DurableFile>,
    /// The durable names in each folder, with their inodes.
    names: BTreeMap<PathBuf, BTreeMap<String, u64>>,
    /// Inodes of files and folders whose last sync failed.
    failed_syncs: BTreeSet<u64>,
    /// The number of durable files after the last [`Disk::close_removed`].
    files_after_cleanup: usize,
}

/// The part of the unsynced data that is left after a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unsynced {
    /// Everything, as after kill -9.
    Kept,
    /// Nothing.
    Lost,
    /// A random part, which may cut files short.
    Random,
}

/// The losses of one crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// Lost unsynced bytes of the log.
    pub log_bytes: u64,
    /// Lost unsynced bytes of other files.
    pub other_bytes: u64,
    /// Bytes that became zeros.
    pub zeros: u64,
    /// Names that are missing or back.
    pub names: u64,
}

/// The files of a log and the lengths that were written.
pub type LogLengths = Vec<(PathBuf, u64)>;

impl Disk {
    /// Creates a disk on which all existing data is durable.
    pub fn with_durable_contents(root: &Path) -> io::Result<Disk> {
        let mut disk = Disk {
            root: root.to_path_buf(),
            files: BTreeMap::new(),
            names: BTreeMap::new(),
            failed_syncs: BTreeSet::new(),
            files_after_cleanup: 0,
        };
        disk.sync_tree(root)?;
        Ok(disk)
    }

    fn sync_tree(&mut self, folder: &Path) -> io::Result<()> {
        self.sync(folder)?;
        for (_, path) in list(folder)? {
            if path.is_dir() {
                self.sync_tree(&path)?;
            } else {
                self.sync(&path)?;
            }
        }
        Ok(())
    }

    /// Makes a file, or the names in a folder, durable.
    pub fn sync(&mut self, path: &Path) -> io::Result<()> {
        let meta = fs::metadata(path)?;
        self.failed_syncs.remove(&meta.ino());
        if meta.is_dir() {
            let mut names = BTreeMap::new();
            for (name, path) in list(path)? {
                names.insert(name, fs::symlink_metadata(&path)?.ino());
            }
            self.names.insert(path.to_path_buf(), names);
            if self.files.len() > self.files_after_cleanup + CLEANUP_INTERVAL_FILES {
                self.close_removed();
            }
        } else {
            self.files.insert(meta.ino(), DurableFile { file: File::open(path)?, length: meta.len() });
        }
        Ok(())
    }

    /// Closes the files that no crash can bring back. A long run would use up the handles of the process.
    fn close_removed(&mut self) {
        let named: BTreeSet<u64> = self.names.values().flat_map(BTreeMap::values).copied().collect();
        self.files.retain(|inode, durable| {
            let is_removed = durable.file.metadata().is_ok_and(|meta| meta.nlink() == 0);
            // Another file may get the inode of a closed one.
            !is_removed || named.contains(inode) || self.failed_syncs.contains(inode)
        });
        self.files_after_cleanup = self.files.len();
    }

    /// Records that a sync failed because the disk is full. The path of the log's folder stands for
    /// all of its files.
    pub fn fail_sync(&mut self, path: &Path) {
        // A removed file needs no space.
        self.failed_syncs.extend(fs::metadata(path).map(|meta| meta.ino()));
    }

    /// The log's current files and lengths.
    pub fn log_lengths(folder: &Path) -> io::Result<LogLengths> {
        let mut lengths = LogLengths::new();
        for (_, path) in list(folder)? {
            let length = fs::metadata(&path)?.len();
            lengths.push((path, length));
        }
        Ok(lengths)
    }

    /// Makes the log durable up to these lengths, and the names of its files too, because raft-log
    /// syncs the folder itself.
    pub fn log_synced(&mut self, folder: &Path, lengths: &LogLengths) -> io::Result<()> {
        self.failed_syncs.remove(&fs::metadata(folder)?.ino());
        let mut names = BTreeMap::new();
        for (path, length) in lengths {
            // The file was removed since. A later sync covers that.
            let Ok(meta) = fs::metadata(path) else { continue };
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            names.insert(name, meta.ino());
            match self.files.get_mut(&meta.ino()) {
                Some(durable) => durable.length = durable.length.max(*length),
                None => {
                    self.files.insert(meta.ino(), DurableFile { file: File::open(path)?, length: *length });
                }
            }
        }
        self.names.insert(folder.to_path_buf(), names);
        Ok(())
    }

    /// Copies the folder as a crash leaves it, with this part of the unsynced data.
    pub fn crash_image_with(&self, to: &Path, survival: Unsynced, rng: &mut SmallRng) -> io::Result<Loss> {
        let mut loss = Loss::default();
        self.copy_folder(&self.root.clone(), to, survival, rng, &mut loss)?;
        Ok(loss)
    }

    fn copy_folder(
        &self,
        from: &Path,
        to: &Path,
        survival: Unsynced,
        rng: &mut SmallRng,
        loss: &mut Loss,
    ) -> io::Result<()> {
        fs::create_dir_all(to)?;
        let no_names = BTreeMap::new();
        let durable = self.names.get(from).unwrap_or(&no_names);
        let current: BTreeMap<String, PathBuf> = list(from)?.into_iter().collect();
        let names: BTreeSet<&String> = durable.keys().chain(current.keys()).collect();
        let is_log = from.file_name().is_some_and(|name| name == "log");
        let folder_sync_failed = self.failed_syncs.contains(&fs::metadata(from)?.ino());

        // Data whose sync failed may be lost even by kill -9.
        let survival_of = |has_failed_sync: bool| {
            if has_failed_sync && survival == Unsynced::Kept { Unsynced::Random } else { survival }
        };

        // raft-log writes to a new file only after it has synced the previous one.
        let mut newest_written = None;
        for (name, path) in &current {
            if is_log && fs::metadata(path)?.len() > 0 {
                newest_written = newest_written.max(Some(name));
            }
        }

        for name in names {
            let target = to.join(name);
            let new = match current.get(name) {
                Some(path) => Some((fs::symlink_metadata(path)?, path)),
                None => None,
            };
            let is_unchanged = durable.get(name).copied() == new.as_ref().map(|(meta, _)| meta.ino());
            // raft-log syncs its folder whenever a file is created or removed.
            let name_survival = survival_of(folder_sync_failed);
            let survives =
                name_survival == Unsynced::Kept || (name_survival == Unsynced::Random && rng.random());
            let is_current = is_unchanged || is_log || survives;
            if !is_current {
                loss.names += 1;
            }

            match (is_current, new, durable.get(name)) {
                (true, Some((meta, path)), _) if meta.is_dir() => {
                    self.copy_folder(path, &target, survival, rng, loss)?;
                }
                (true, Some((meta, path)), _) => {
                    let bytes = fs::read(path)?;
                    let durable_length = if newest_written > Some(name) {
                        meta.len()
                    } else {
                        self.files.get(&meta.ino()).map_or(0, |durable| durable.length)
                    };
                    let survival = survival_of(
                        self.failed_syncs.contains(&meta.ino()) || (is_log && folder_sync_failed),
                    );
                    let bytes = if survival == Unsynced::Kept {
                        bytes
                    } else {
                        tear(bytes, durable_length, survival, is_log, rng, loss)
                    };
                    fs::write(&target, bytes)?;
                }
                (false, _, Some(old)) => {
                    if let Some(durable) = self.files.get(old) {
                        fs::write(&target, read_durable(durable)?)?;
                    }
                }
                (true, None, _) | (false, _, None) => {}
            }
        }
        Ok(())
    }
}

/// Returns a file's bytes after a crash, if the first `durable_length` of them are durable.
fn tear(
    mut bytes: Vec<u8>,
    durable_length: u64,
    survival: Unsynced,
    is_log: bool,
    rng: &mut SmallRng,
    loss: &mut Loss,
) -> Vec<u8> {
    let durable_length = durable_length.min(bytes.len() as u64) as usize;
    let unsynced = bytes.len() - durable_length;
    if unsynced == 0 {
        return bytes;
    }
    let surviving = match rng.random_range(0..4) {
        _ if survival == Unsynced::Lost => 0,
        0 => 0,
        1 => unsynced,
        _ => rng.random_range(0..=unsynced),
    };
    let lost = (unsynced - surviving) as u64;
    // Some file systems keep the length and lose the bytes. The log is not on such a file system.
    if !is_log && lost > 0 && rng.random_ratio(1, 4) {
        bytes[durable_length + surviving..].fill(0);
        loss.zeros += lost;
        return bytes;
    }

    bytes.truncate(durable_length + surviving);
    if is_log {
        loss.log_bytes += lost;
    } else {
        loss.other_bytes += lost;
    }
    bytes
}

fn read_durable(durable: &DurableFile) -> io::Result<Vec<u8>> {
    let mut file = &durable.file;
    file.seek(SeekFrom::Start(0))?;
    let mut bytes = Vec::new();
    file.take(durable.length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Lists a folder by name.
pub fn list(folder: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        entries.push((entry.file_name().to_string_lossy().into_owned(), entry.path()));
    }
    entries.sort();
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::random::rng;

    #[test]
    fn a_removed_file_stays_open_only_while_it_can_come_back() {
        let root = tempfile::tempdir().expect("a folder");
        let [from, to] = ["from", "to"].map(|name| root.path().join(name));
        let busy = from.join("busy");
        fs::create_dir_all(&busy).expect("made");
        fs::write(from.join("old"), b"old").expect("written");
        let mut disk = Disk::with_durable_contents(&from).expect("settled");
        fs::remove_file(from.join("old")).expect("removed");
        for _ in 0..300 {
            fs::write(busy.join("next"), b"new").expect("written");
            disk.sync(&busy.join("next")).expect("synced");
            fs::rename(busy.join("next"), busy.join("mark")).expect("renamed");
            disk.sync(&busy).expect("synced");
        }
        assert!(disk.files.len() < 50, "{} files are open", disk.files.len());
        disk.crash_image_with(&to, Unsynced::Lost, &mut rng(0, 0)).expect("copied");
        assert_eq!(fs::read(to.join("old")).expect("its removal was not synced"), b"old");
    }

    #[test]
    fn synced_data_survives_and_the_rest_may_be_lost() {
        let root = tempfile::tempdir().expect("a folder");
        let from = root.path().join("from");
        let to = root.path().join("to");
        fs::create_dir(&from).expect("made");
        fs::write(from.join("a"), b"synced").expect("written");
        fs::write(from.join("old"), b"old").expect("written");
        let mut disk = Disk::with_durable_contents(&from).expect("settled");
        fs::write(from.join("a"), b"synced and more").expect("written");
        fs::write(from.join("b"), b"new").expect("written");
        fs::remove_file(from.join("old")).expect("removed");
        let mut cut = 0;
        let mut missing = 0;
        let mut back = 0;
        let mut all = 0;
        for seed in 0..200 {
            let loss = disk.crash_image_with(&to, Unsynced::Random, &mut rng(seed, 0)).expect("copied");
            let a = fs::read(to.join("a")).expect("it was synced");
            assert!(a.starts_with(b"synced"), "{a:?}");
            cut += u32::from(a.len() < 15);
            missing += u32::from(!to.join("b").exists());
            back += u32::from(to.join("old").exists());
            all += u32::from(loss == Loss::default());
            fs::remove_dir_all(&to).expect("removed");
        }
        assert!([cut, missing, back, all].iter().all(|count| *count > 0), "{cut} {missing} {back} {all}");
        disk.sync(&from.join("a")).expect("synced");
        disk.sync(&from.join("b")).expect("synced");
        disk.sync(&from).expect("synced");
        for seed in 0..20 {
            assert_eq!(
                disk.crash_image_with(&to, Unsynced::Random, &mut rng(seed, 0)).expect("copied"),
                Loss::default()
            );
            assert_eq!(fs::read(to.join("a")).expect("there"), b"synced and more");
            assert!(to.join("b").exists() && !to.join("old").exists());
            fs::remove_dir_all(&to).expect("removed");
        }
    }

    #[test]
    fn data_of_a_failed_sync_may_be_lost_without_a_power_cut() {
        let root = tempfile::tempdir().expect("a folder");
        let from = root.path().join("from");
        let to = root.path().join("to");
        fs::create_dir(&from).expect("made");
        fs::write(from.join("a"), b"synced").expect("written");
        fs::write(from.join("b"), b"old").expect("written");
        let mut disk = Disk::with_durable_contents(&from).expect("settled");
        fs::write(from.join("a"), b"synced and more").expect("written");
        fs::write(from.join("new"), b"new").expect("written");
        fs::rename(from.join("new"), from.join("b")).expect("renamed");
        let after_kill = |disk: &Disk, seed: u64| {
            let loss = disk.crash_image_with(&to, Unsynced::Kept, &mut rng(seed, 0)).expect("copied");
            let read = |name: &str| fs::read(to.join(name)).expect("there");
            let found = (read("a"), read("b"), loss);
            fs::remove_dir_all(&to).expect("removed");
            found
        };
        let intact = (b"synced and more".to_vec(), b"new".to_vec(), Loss::default());
        assert_eq!(after_kill(&disk, 1), intact);
        disk.fail_sync(&from.join("a"));
        disk.fail_sync(&from);
        let mut half = 0;
        let mut back = 0;
        let mut all = 0;
        for seed in 0..200 {
            let found = after_kill(&disk, seed);
            let (a, b, _) = &found;
            assert!(a.starts_with(b"synced"), "{found:?}");
            half += u32::from(a.len() < 15);
            back += u32::from(b == b"old");
            all += u32::from(found == intact);
        }
        assert!([half, back, all].iter().all(|count| *count > 0), "{half} {back} {all}");
        // There is space again.
        disk.sync(&from.join("a")).expect("synced");
        disk.sync(&from).expect("synced");
        assert_eq!(after_kill(&disk, 1), intact);
    }
}
