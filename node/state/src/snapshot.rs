//! Snapshots: whole states, for other nodes, for backups, and for a node whose checkpoint is damaged.
//!
//! A node takes a snapshot after a set number of log entries (`snapshot/build.rs`). It does not copy the
//! state: the snapshot is a folder with hard links to the files of the checkpoint, and a list of its pages.
//! Other nodes get that list, ask for the parts that they lack (`snapshot/incoming.rs`, `snapshot/serve.rs`),
//! and install the result (`snapshot/install.rs`). Only for a backup are the parts written into a single
//! file.
//!
//! This file has the formats:
//!
//! ```text
//! snap/<id>.pages/LIST            "GJLIST01" | head | the location of each page
//! snap/<id>.pages/parts/, pages/  hard links to the files (`store/parts.rs`)
//! snap/<id>.snap                  "GJSNAP02" | head | the name of each part -> its bytes
//! ```
//!
//! All heads have the cluster, the log position, the membership and the digest. A file gets its name only
//! after it was synced, and a folder gets its list last. A snapshot is verified whenever it is used. A
//! damaged one is replaced, and that is reported.

mod build;
pub(crate) mod incoming;
mod install;
mod serve;
pub(crate) mod source;

use crate::files;
use crate::files::container::{BlockReader, BlockWriter, HEAD_OFFSET, Layout};
use crate::snapshot::source::PartSource;
use crate::store::parts::{Page, Parts, Summary};
use crate::{Applied, LogId, Steps};
use host::fault::Fault;
use ledger::codec;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) const MAGIC: &[u8; 8] = b"GJSNAP02";
const LIST_MAGIC: &[u8; 8] = b"GJLIST01";
const LIST_FILE: &str = "LIST";
/// The cluster id of a node that has not joined a cluster yet.
const UNKNOWN_CLUSTER: [u8; 16] = [0; 16];
/// The hint for the operator if a snapshot is damaged. The current state may share the damaged file.
pub const DAMAGED_SNAPSHOT_HINT: &str = "other running nodes can mend this; without them: gongji recover or gongji restore (see docs/operator/restore.md)";

/// A snapshot on this node.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The name: index, term, node, and the first digits of the digest.
    pub id: String,
    /// The position, the membership and the digest of the state.
    pub applied: Applied,
    /// Its file, or the folder with its hard links.
    pub path: PathBuf,
    /// The size of that file, or of all parts.
    pub bytes: u64,
}

impl Snapshot {
    /// Writes all parts into a file.
    pub fn write_single_file(&self, path: &Path) -> Result<(), Fault> {
        let OpenedSnapshot { head, mut source, .. } = open(&self.path, None)?;
        let mut writer = BlockWriter::create(path, MAGIC, &codec::encode(&head), Layout::Archival)?;
        source.for_each(&mut |name, bytes| writer.append(name, Some(bytes)))?;
        writer.finish()
    }

    /// True if the snapshot is a folder with a page list, rather than a single file.
    pub fn is_paged(&self) -> bool {
        self.path.extension().is_some_and(|extension| extension == "pages")
    }

    /// The file with the list of its pages.
    pub fn list_path(&self) -> PathBuf {
        self.path.join(LIST_FILE)
    }

    /// Opens its parts. They can be read even after the snapshot was removed.
    pub fn open_parts(&self) -> Result<Arc<Parts>, Fault> {
        let (_, parts) = open_folder(&self.path, DAMAGED_SNAPSHOT_HINT)?;
        Ok(Arc::new(parts))
    }

    /// True if a file begins like a list of pages.
    pub fn is_list(path: &Path) -> bool {
        BlockReader::open(path, LIST_MAGIC, Layout::Archival, String::new()).is_ok()
    }

    /// Removes both the snapshot's folder and its single-file copy.
    pub(crate) fn remove(&self) -> Result<(), Fault> {
        files::remove(&self.path.with_extension("snap"))?;
        remove_folder(&self.path.with_extension("pages"))
    }
}

/// The description of a snapshot, at the start of its file or its list.
#[derive(Serialize, Deserialize)]
pub(crate) struct SnapshotHead {
    /// The cluster's id, or zeros if it was not known yet.
    cluster: [u8; 16],
    pub(crate) applied: Applied,
}

impl SnapshotHead {
    fn into_snapshot(self, path: &Path, bytes: u64) -> Snapshot {
        Snapshot { id: id(&self.applied), applied: self.applied, path: path.to_path_buf(), bytes }
    }
}

/// The content of the file `LIST`.
pub(crate) struct PageList {
    pub(crate) head: SnapshotHead,
    pub(crate) summary: Summary,
    pub(crate) pages: Vec<Page>,
}

/// A snapshot whose parts can be read.
pub(crate) struct OpenedSnapshot {
    pub(crate) head: SnapshotHead,
    pub(crate) source: PartSource,
    /// The size of its file, or of all its parts.
    bytes: u64,
}

/// The id for a snapshot of this state.
pub(crate) fn id(applied: &Applied) -> String {
    let LogId { index, term, node } = applied.log.unwrap_or(LogId { index: 0, term: 0, node: 0 });
    format!("{index:020}-{term}-{node}-{}", hex::encode(&applied.digest[..4]))
}

/// Takes a snapshot of these parts.
pub(crate) fn take(
    dir: &Path,
    cluster: [u8; 16],
    applied: &Applied,
    parts: &Parts,
    steps: &Steps,
) -> Result<Snapshot, Fault> {
    let id = id(applied);
    let path = dir.join(format!("{id}.pages"));
    remove_folder(&path)?;
    files::make_dir(&path)?;
    let linked = parts.link_into(&path, DAMAGED_SNAPSHOT_HINT)?;
    write_list(&path, &SnapshotHead { cluster, applied: applied.clone() }, &linked, steps)?;
    Ok(Snapshot { id, applied: applied.clone(), path, bytes: parts.bytes() })
}

/// Writes the list of the pages in a folder, or replaces it.
pub(crate) fn write_list(
    folder: &Path,
    head: &SnapshotHead,
    parts: &Parts,
    steps: &Steps,
) -> Result<(), Fault> {
    let temporary = folder.join("LIST.tmp");
    let mut writer = BlockWriter::create(
        &temporary,
        LIST_MAGIC,
        &codec::encode(&(head, parts.summary())),
        Layout::Archival,
    )?;
    for page in parts.pages() {
        steps.at("snapshot part");
        writer.append(&[], Some(&codec::encode(page)))?;
    }
    writer.finish()?;
    steps.at("snapshot written");
    files::rename(&temporary, &folder.join(LIST_FILE))?;
    steps.at("snapshot renamed");
    Ok(())
}

/// Reads a list of pages of this cluster.
pub(crate) fn read_list(path: &Path, cluster: Option<[u8; 16]>) -> Result<PageList, Fault> {
    let snapshot = path.parent().filter(|_| path.ends_with(LIST_FILE)).unwrap_or(path);
    let mut reader = open_container(path, LIST_MAGIC)?;
    let (head, summary): (SnapshotHead, Summary) = decode_head(&reader)?;
    check_cluster(snapshot, &head, cluster)?;

    let mut pages = Vec::new();
    while let Some(block) = reader.next_block()? {
        for (_, page) in block.records() {
            let page = codec::decode(page.unwrap_or_default());
            pages.push(page.map_err(|e| reader.damaged(reader.offset, &format!("a page: {e}")))?);
        }
    }
    Ok(PageList { head, summary, pages })
}

/// Opens the parts in a folder with a list of pages.
pub(crate) fn open_folder(folder: &Path, hint: &'static str) -> Result<(SnapshotHead, Parts), Fault> {
    let PageList { head, summary, pages } = read_list(&folder.join(LIST_FILE), None)?;
    Ok((head, Parts::open(folder, pages, &summary, hint)?))
}

/// Reads a whole snapshot, and verifies its checksums and its cluster.
pub(crate) fn verify(path: &Path, cluster: Option<[u8; 16]>) -> Result<Snapshot, Fault> {
    let mut opened = open(path, cluster)?;
    opened.source.verify()?;
    Ok(opened.head.into_snapshot(path, opened.bytes))
}

pub(crate) fn is_snapshot_name(name: &str) -> bool {
    name.ends_with(".snap") || name.ends_with(".pages")
}

/// A snapshot that cannot be used.
pub(crate) struct DamagedSnapshot {
    pub(crate) path: PathBuf,
    pub(crate) fault: Fault,
}

impl DamagedSnapshot {
    /// Its log index, by its name.
    pub(crate) fn index(&self) -> u64 {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        name.split('-').next().and_then(|index| index.parse().ok()).unwrap_or(0)
    }
}

/// Moves damaged snapshots into the quarantine folder, replacing any that were quarantined before.
pub(crate) fn set_aside(dir: &Path, damaged: &[DamagedSnapshot]) -> Result<(), Fault> {
    let quarantine = dir.join("quarantine").join("snap");
    if !damaged.is_empty() {
        remove_folder(&quarantine)?;
        files::make_dir(&quarantine)?;
    }
    damaged.iter().try_for_each(|DamagedSnapshot { path, .. }| {
        files::rename(path, &quarantine.join(path.file_name().unwrap_or_default()))
    })
}

/// Returns all snapshots, the newest first, and those with a damaged head. Reads only their heads. Removes
/// unfinished ones, because after a power failure they may have the right length and wrong content.
pub(crate) fn list(
    dir: &Path,
    cluster: Option<[u8; 16]>,
) -> Result<(Vec<Snapshot>, Vec<DamagedSnapshot>), Fault> {
    let mut found: Vec<Snapshot> = Vec::new();
    let mut damaged = Vec::new();
    for (name, path) in files::list(dir)? {
        if path.is_dir() && matches!(path.join(LIST_FILE).try_exists(), Ok(false)) {
            remove_folder(&path)?;
        } else if is_snapshot_name(&name) {
            let snapshot = match describe(&path, cluster) {
                Err(fault @ Fault::Corrupt { .. }) => {
                    damaged.push(DamagedSnapshot { path, fault });
                    continue;
                }
                described => described?,
            };
            // `<id>.snap` follows `<id>.pages` in the listing. Such a copy was written for another node or a
            // backup.
            match found.last_mut() {
                Some(previous) if previous.id == snapshot.id && path.is_dir() => *previous = snapshot,
                Some(previous) if previous.id == snapshot.id => files::remove(&path)?,
                _ => found.push(snapshot),
            }
        } else if name.ends_with(".tmp") || name.ends_with(".part") {
            tracing::debug!(path = %path.display(), "removing an unfinished snapshot");
            files::remove(&path)?;
        }
    }
    found.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.applied.index()));
    Ok((found, damaged))
}

/// Describes a snapshot of this cluster by its head.
pub(crate) fn describe(path: &Path, cluster: Option<[u8; 16]>) -> Result<Snapshot, Fault> {
    if !path.is_dir() {
        let opened = open(path, cluster)?;
        return Ok(opened.head.into_snapshot(path, opened.bytes));
    }
    let reader = open_container(&path.join(LIST_FILE), LIST_MAGIC)?;
    let (head, summary): (SnapshotHead, Summary) = decode_head(&reader)?;
    check_cluster(path, &head, cluster)?;
    Ok(head.into_snapshot(path, summary.bytes()))
}

/// Opens a snapshot of this cluster, whether it is a folder or a single file.
pub(crate) fn open(path: &Path, cluster: Option<[u8; 16]>) -> Result<OpenedSnapshot, Fault> {
    let opened = if path.is_dir() {
        let (head, parts) = open_folder(path, DAMAGED_SNAPSHOT_HINT)?;
        OpenedSnapshot { head, bytes: parts.bytes(), source: PartSource::Pages(parts) }
    } else {
        let reader = open_container(path, MAGIC)?;
        OpenedSnapshot {
            head: decode_head(&reader)?,
            source: PartSource::File(reader),
            bytes: file_length(path)?,
        }
    };
    check_cluster(path, &opened.head, cluster)?;
    Ok(opened)
}

fn open_container(path: &Path, magic: &[u8; 8]) -> Result<BlockReader, Fault> {
    BlockReader::open(path, magic, Layout::Archival, DAMAGED_SNAPSHOT_HINT.into())
}

fn decode_head<T: DeserializeOwned>(reader: &BlockReader) -> Result<T, Fault> {
    codec::decode(&reader.head).map_err(|e| reader.damaged(HEAD_OFFSET, &format!("its head: {e}")))
}

/// Fails if a snapshot belongs to another cluster. An unknown cluster matches any other.
fn check_cluster(path: &Path, head: &SnapshotHead, cluster: Option<[u8; 16]>) -> Result<(), Fault> {
    let ours = cluster.unwrap_or(UNKNOWN_CLUSTER);
    if ours != head.cluster && ours != UNKNOWN_CLUSTER && head.cluster != UNKNOWN_CLUSTER {
        let theirs = hex::encode(head.cluster);
        let ours = hex::encode(ours);
        let what = format!("it is a snapshot of cluster {theirs}, this node is of {ours}");
        let hint = format!("move {} elsewhere; check which peers this node is given", path.display());
        return Err(Fault::wrong_directory(path, what, hint));
    }
    Ok(())
}

fn file_length(path: &Path) -> Result<u64, Fault> {
    Ok(std::fs::metadata(path).map_err(|e| Fault::io("look at file", path, e))?.len())
}

/// Removes a folder with its content, if it exists.
pub(crate) fn remove_folder(path: &Path) -> Result<(), Fault> {
    match std::fs::remove_dir_all(path) {
        Err(e) if e.kind() != std::io::ErrorKind::NotFound => Err(Fault::io("remove folder", path, e)),
        _ => Ok(()),
    }
}
