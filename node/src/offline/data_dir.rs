//! The data directory of a node, and the checks that it is the right one.
//!
//! The file `VERSION` names the format, the node, the directory's own id and, once known, the
//! cluster. The file `LOCK` is held while the process runs. A directory of another node, cluster or
//! format is refused before anything is changed.
//!
//! If a voter restarts without entries that it has acknowledged, payments can be lost. So a directory is
//! created only for a new node. `VERSION` also contains its own inode number. If the file has another inode,
//! the directory is a copy, which may be older than the last acknowledgement. `VERSION` is written as a new
//! file at each start and every hour. So even a backup that is restored in place is recognized as one. A copy
//! is opened only if the operator says so, and then the node does not vote until it has caught up.

use crate::raft::types::DataDirId;
use host::fault::Fault;
use parking_lot::Mutex;
use proto::{Text, text};
use state::files;
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use uuid::Uuid;

/// The format of a data directory. It is raised whenever an older program could not read what a
/// newer one writes.
///
/// Format 2 has stored values and log entries for all rules ([`ledger::codec::VERSION`] 2). Format
/// 3 has the directory's own id, and stored values of version 3. Format 4 has the state in
/// parts, and format 5 stored values of version 4.
const FORMAT: u64 = 5;
const VERSION: &str = "VERSION";
/// The keys of the lines in `VERSION`.
const VERSION_KEYS: [&str; 6] = ["format", "node", "instance", "file", "cluster", "check"];
const LOCK: &str = "LOCK";
/// This file exists from the first start with a copied directory until the node has caught up.
const COPIED: &str = "COPIED";
/// This file exists while `gongji restore` or another command fills the directory. What it has written is
/// removed at the next try, because it may be incomplete.
const UNFINISHED: &str = "UNFINISHED";
/// The files and folders that such a command writes.
const RESTORED_FILES: [&str; 9] =
    ["snap", "sm", "quarantine", "journal", "log", "old-log", "VOTE", "RESTORES", UNFINISHED];
/// This file exists once the node knows that it was removed from its cluster.
const REMOVED: &str = "REMOVED";
/// The files of a directory whose first `VERSION` was not written because of a crash.
const LEFTOVER_FILES: [&str; 5] = [LOCK, UNFINISHED, "UNFINISHED.tmp", "VERSION.tmp", "lost+found"];

/// The expected state of a data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ExpectedDirState {
    /// The directory exists, and nobody has moved it since the node's last stop.
    #[default]
    Existing,
    /// The node is new. The directory is created if it does not exist.
    New,
    /// The directory was copied from another disk after the node's last stop.
    Copied,
}

/// An open, locked data directory.
#[derive(Debug)]
pub struct DataDir {
    pub(crate) path: PathBuf,
    pub(crate) node: u64,
    /// The directory's own id.
    pub(crate) instance: DataDirId,
    cluster: Mutex<Option<[u8; 16]>>,
    _lock: DirLock,
}

/// The open lock file of a data directory.
#[derive(Debug)]
struct DirLock(File);

impl Drop for DirLock {
    /// Unlocks explicitly. Closing the file is not enough, because a child process that is being started
    /// shares it for a moment.
    fn drop(&mut self) {
        // After an error, the lock ends when the file is closed.
        self.0.unlock().ok();
    }
}

#[derive(Default)]
struct VersionFile {
    format: u64,
    node: u64,
    instance: DataDirId,
    /// The id of the file when this was written: see [`host::file_id`].
    recorded_file_id: String,
    /// The id of the file from which this was read. It differs in a copy.
    actual_file_id: String,
    cluster: Option<[u8; 16]>,
}

impl DataDir {
    /// Opens the directory of a node, or creates it if the node is new. Fails if the directory belongs to
    /// something else, is missing, is a copy, is in use, or cannot be read or written.
    pub fn open_for_node(path: &Path, node: u64, expected: ExpectedDirState) -> Result<DataDir, Fault> {
        let version = match read_version(&path.join(VERSION))? {
            Some(version) => version,
            None if expected == ExpectedDirState::New && !is_partly_restored(path) => {
                let dir = DataDir::reserve(path, node)?;
                dir.write_version(None)?;
                return Ok(dir);
            }
            None => return Err(missing_fault(path, node)),
        };
        check_format_and_node(path, &version, node)?;
        let dir = DataDir::lock_with_version(path, &version)?;
        if expected == ExpectedDirState::Copied {
            // The mark is written first, because later starts cannot see that the directory is a copy. It is
            // written even if the file id is unchanged, which is the case after a whole disk was reverted.
            files::replace(&path.join(COPIED), b"")?;
        } else if !host::is_same_file(&version.recorded_file_id, &version.actual_file_id) {
            return Err(copied_fault(path, node));
        }
        dir.rewrite_version()?;
        restrict_permissions(&path.canonicalize().unwrap_or_else(|_| path.to_path_buf()));
        Ok(dir)
    }

    /// Locks or creates an empty directory for a new node. No node can start there before
    /// [`DataDir::set_cluster`] is called. Fails if the directory is not empty, is in use, or cannot be
    /// created.
    pub fn reserve(path: &Path, node: u64) -> Result<DataDir, Fault> {
        fs::create_dir_all(path).map_err(|error| Fault::io("create data directory", path, error))?;
        let is_unfinished = path.join(UNFINISHED).exists() && !path.join(VERSION).exists();
        if !is_unfinished {
            check_unused(path)?;
        }
        let lock = lock(path)?;
        if is_unfinished {
            remove_restored_files(path)?;
        }
        files::replace(&path.join(UNFINISHED), b"")?;
        if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            files::sync_dir(parent)?;
        }
        restrict_permissions(&path.canonicalize().unwrap_or_else(|_| path.to_path_buf()));
        let instance = host::random_id();
        let cluster = Mutex::new(None);
        Ok(DataDir { path: path.to_path_buf(), node, instance, cluster, _lock: lock })
    }

    fn lock_with_version(path: &Path, version: &VersionFile) -> Result<DataDir, Fault> {
        Ok(DataDir {
            path: path.to_path_buf(),
            node: version.node,
            instance: version.instance,
            cluster: Mutex::new(version.cluster),
            _lock: lock(path)?,
        })
    }

    /// Opens the directory of any stopped node. Never creates one.
    pub fn open(path: &Path) -> Result<DataDir, Fault> {
        let Some(version) = read_version(&path.join(VERSION))? else {
            let listed = fs::read_dir(path).map_err(|error| Fault::io("open data directory", path, error));
            let hint = text!("ls -la {}; give the data_dir of a node's settings", path.display());
            let unnamed = || Fault::wrong_directory(path, "it has no VERSION file", hint);
            return Err(listed.err().unwrap_or_else(unnamed));
        };
        check_format_and_node(path, &version, version.node)?;
        DataDir::lock_with_version(path, &version)
    }

    /// True from the first start with a copied directory until [`DataDir::set_caught_up`].
    pub(crate) fn is_copy(&self) -> bool {
        self.path.join(COPIED).exists()
    }

    /// Forgets that the directory was copied.
    pub(crate) fn set_caught_up(&self) -> Result<(), Fault> {
        files::remove(&self.path.join(COPIED))?;
        files::sync_dir(&self.path)
    }

    /// True once the node knows that it was removed from its cluster.
    pub(crate) fn is_removed(&self) -> bool {
        self.path.join(REMOVED).exists()
    }

    /// Remembers that the node was removed from its cluster.
    pub(crate) fn set_removed(&self) -> Result<(), Fault> {
        files::replace(&self.path.join(REMOVED), b"")
    }

    /// The cluster that it belongs to, once known.
    pub fn cluster(&self) -> Option<[u8; 16]> {
        *self.cluster.lock()
    }

    /// Binds the directory to a cluster, durably. This happens when the cluster is formed, or at
    /// the first contact with it.
    pub fn set_cluster(&self, cluster: [u8; 16]) -> Result<(), Fault> {
        match self.cluster() {
            Some(known) if known == cluster => Ok(()),
            Some(known) => Err(other_cluster_fault(&self.path, known, cluster)),
            None => self.write_version(Some(cluster)),
        }
    }

    /// Writes `VERSION` as a new file. From now on, all earlier backups of the directory are
    /// recognized as copies.
    pub fn rewrite_version(&self) -> Result<(), Fault> {
        self.write_version(self.cluster())
    }

    /// Repairs `VERSION` if it is damaged. Returns that damage.
    pub(crate) fn repair(&self) -> Result<Option<Fault>, Fault> {
        let Err(damage) = read_version(&self.path.join(VERSION)) else { return Ok(None) };
        self.rewrite_version()?;
        Ok(Some(damage))
    }

    fn write_version(&self, cluster: Option<[u8; 16]>) -> Result<(), Fault> {
        files::replace_with(&self.path.join(VERSION), |file| {
            let instance = Uuid::from_bytes(self.instance).simple();
            let mut text = format!("format {FORMAT}\nnode {}\ninstance {instance}\n", self.node);
            text += &format!("file {}\n", host::file_id(file)?);
            if let Some(cluster) = cluster {
                text += &format!("cluster {}\n", Uuid::from_bytes(cluster));
            }
            Ok(text.clone() + &checksum_line(&text))
        })?;
        files::remove(&self.path.join(UNFINISHED))?;
        *self.cluster.lock() = cluster;
        Ok(())
    }
}

/// True if an interrupted command has left a part of a ledger. A new, empty node there could be mistaken for
/// the restored one.
fn is_partly_restored(path: &Path) -> bool {
    path.join(UNFINISHED).exists()
        && RESTORED_FILES.iter().any(|name| *name != UNFINISHED && path.join(name).exists())
}

/// Removes what an interrupted command has written.
fn remove_restored_files(path: &Path) -> Result<(), Fault> {
    for name in RESTORED_FILES {
        let path = path.join(name);
        let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        match removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(Fault::io("remove folder", &path, error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// The last line of `VERSION`, a checksum. Without it, a flipped bit could name another node or cluster.
fn checksum_line(text: &str) -> String {
    format!("check {:08x}\n", crc32fast::hash(text.as_bytes()))
}

/// Removes the access rights of other users, because the directory has people's accounts.
fn restrict_permissions(path: &Path) {
    if let Err(error) = try_restrict_permissions(path)
        && !path.ends_with("lost+found")
    {
        tracing::warn!(path = %path.display(), %error, "others may be able to read this: chmod go= it");
    }
}

fn try_restrict_permissions(path: &Path) -> io::Result<()> {
    let metadata = fs::symlink_metadata(path)?;
    if !metadata.is_symlink() && metadata.mode() & 0o077 != 0 {
        fs::set_permissions(path, fs::Permissions::from_mode(metadata.mode() & 0o700))?;
    }
    if metadata.is_dir() {
        fs::read_dir(path)?.flatten().for_each(|entry| restrict_permissions(&entry.path()));
    }
    Ok(())
}

fn lock(path: &Path) -> Result<DirLock, Fault> {
    let lock_path = path.join(LOCK);
    let file = File::options().create(true).truncate(false).write(true).open(&lock_path);
    let file = file.map_err(|error| Fault::io("open lock file", &lock_path, error))?;
    match file.try_lock() {
        Ok(()) => Ok(DirLock(file)),
        Err(TryLockError::WouldBlock) => Err(Fault::InUse { path: path.to_path_buf() }),
        Err(TryLockError::Error(error)) => Err(Fault::io("lock data directory", &lock_path, error)),
    }
}

/// Reads the bytes and the id of a file, both from one handle.
fn read_with_file_id(path: &Path) -> io::Result<(Vec<u8>, String)> {
    host::read(path, 0..u64::MAX, || {
        let mut file = File::open(path)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok((bytes, host::file_id(&file)?))
    })
}

fn read_version(path: &Path) -> Result<Option<VersionFile>, Fault> {
    let damaged = |what: &str| {
        let hint = "keep the directory for study, and replace this node under a new id: gongji start --new, gongji cluster replace";
        Fault::corrupt(path.display(), what, hint)
    };
    let (bytes, actual_file_id) = match read_with_file_id(path) {
        Ok(read) => read,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) if host::is_unreadable(&error) => return Err(damaged(files::UNREADABLE_MESSAGE)),
        Err(error) => return Err(Fault::io("read VERSION", path, error)),
    };

    let text = String::from_utf8(bytes).map_err(|_| damaged("it is not text"))?;
    let mut fields = BTreeMap::new();
    for line in text.lines() {
        let field = line.split_once(' ').filter(|(key, _)| !fields.contains_key(key));
        let (key, value) = field.ok_or_else(|| damaged(&format!("line {line:?} is not understood")))?;
        fields.insert(key, value);
    }

    let wrong = |key: &str| damaged(&format!("its {key} is wrong or missing"));
    let number = |key| fields.get(key)?.parse::<u64>().ok();
    let (format, node) = number("format").zip(number("node")).ok_or_else(|| wrong("format or node"))?;
    if fields.contains_key("check")
        && !text.ends_with(&checksum_line(text.split("check ").next().unwrap_or("")))
    {
        return Err(damaged("its checksum does not match"));
    }
    if format != FORMAT {
        // Other formats have other lines, and are refused by their number.
        return Ok(Some(VersionFile { format, node, actual_file_id, ..VersionFile::default() }));
    }
    if let Some(key) = fields.keys().find(|key| !VERSION_KEYS.contains(key)) {
        return Err(damaged(&format!("line {key:?} is not understood")));
    }

    // An id has one canonical form.
    let id = |key: &str, form: fn(Uuid) -> String| match fields.get(key) {
        Some(text) => match Uuid::try_parse(text) {
            Ok(id) if form(id) == *text => Ok(Some(id.into_bytes())),
            _ => Err(wrong(key)),
        },
        None => Ok(None),
    };
    let instance = id("instance", |id| id.simple().to_string())?.ok_or_else(|| wrong("instance"))?;
    let file = fields.get("file").ok_or_else(|| wrong("file"))?.to_string();
    Ok(Some(VersionFile {
        format,
        node,
        instance,
        recorded_file_id: file,
        actual_file_id,
        cluster: id("cluster", |id| id.to_string())?,
    }))
}

fn check_format_and_node(path: &Path, version: &VersionFile, node: u64) -> Result<(), Fault> {
    let format = text!("its format is {}, this binary reads {known}", version.format, FORMAT);
    if version.format > FORMAT {
        return Err(Fault::wrong_directory(path, format, "start it with the newer gongji that wrote it"));
    }
    if version.format < FORMAT {
        let hint = "bring its ledger over: gongji ledger export with the older gongji, then gongji ledger import with this one";
        return Err(Fault::wrong_directory(path, format, hint));
    }
    if version.node != node {
        let what = text!("it belongs to node {}, not to node {node}", version.node, node);
        let hint =
            text!("set the data directory of node {node}, or start this one as node {}", node, version.node);
        return Err(Fault::wrong_directory(path, what, hint));
    }
    Ok(())
}

/// The command that replaces a node whose data directory is lost or may be incomplete.
pub(crate) fn replacement_hint(node: u64) -> Text {
    let new = node + 1;
    text!(
        "set node id {new} and an empty data directory in its settings, gongji start --new, then gongji cluster replace {node} {new}=PEER_ADDR,API_ADDR",
        new,
        node,
        new
    )
}

fn missing_fault(path: &Path, node: u64) -> Fault {
    if path.join(UNFINISHED).exists() {
        return Fault::wrong_directory(
            path,
            "there is no VERSION file",
            "repeat the interrupted command that was to fill it",
        );
    }
    let hint = text!(
        "check that its disk is mounted; if this node was never started before, add --new; if its data is lost: {}",
        replacement_hint(node)
    );
    Fault::wrong_directory(path, "there is no VERSION file", hint)
}

fn copied_fault(path: &Path, node: u64) -> Fault {
    let what =
        "it is a copy, as VERSION shows, and may lack what the node has acknowledged since it was made";
    let hint = text!(
        "{}; only if it was copied after the node's last stop: add --copied to this start",
        replacement_hint(node)
    );
    Fault::wrong_directory(path, what, hint)
}

fn other_cluster_fault(path: &Path, theirs: [u8; 16], ours: [u8; 16]) -> Fault {
    let [theirs, ours] = [theirs, ours].map(Uuid::from_bytes);
    let what = text!("it belongs to cluster {}, not to cluster {}", theirs, ours);
    let hint = "start this node with its own data directory, or check the addresses of the cluster's members";
    Fault::wrong_directory(path, what, hint)
}

/// Refuses a directory that has files. Without `VERSION`, it may belong to something else.
fn check_unused(path: &Path) -> Result<(), Fault> {
    if path.join(VERSION).exists() {
        let hint = "if an earlier run of this command has filled it, start the node; otherwise give an empty directory";
        return Err(Fault::wrong_directory(path, "it already has the data of a node", hint));
    }
    let entries = fs::read_dir(path).map_err(|error| Fault::io("list data directory", path, error))?;
    for entry in entries {
        let name = entry.map_err(|error| Fault::io("list data directory", path, error))?.file_name();
        if !LEFTOVER_FILES.iter().any(|ours| name == *ours) {
            let what = text!("it has no VERSION file but holds {:?}", name.to_string_lossy());
            let hint = text!("ls -la {}; give an empty directory", path.display());
            return Err(Fault::wrong_directory(path, what, hint));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
