//! Backup files: full backups, differential backups (`changes`), and archives of the log entries after a
//! backup.
//!
//! All are containers (`files/container.rs`). Their heads are JSON, so that every later version can read
//! them. Restoring an archive applies its log entries again. Only the same program version is sure to produce
//! the same results, so the head names the version.
//!
//! An older backup program must be able to store the files of newer nodes. So the magic numbers, the
//! container format and the fields of the heads must not change.
//!
//! ```text
//! backup   "GJBACK02" | head | the parts of a snapshot                    state at one index
//! changes  "GJCHNG01" | head | all names, and the parts that have changed   state at one index, with a backup
//! archive  "GJLOGS01" | head | index, 8 bytes big-endian -> entry's bytes   log entries from one index to another
//! ```

use crate::files::container::{
    BlockReader, BlockWriter, FOOTER_BYTES, HEAD_OFFSET, Layout, encode_footer, encode_header,
};
use crate::recovery::{build_generation, create_folders, make_current};
use crate::snapshot::source::PartSource;
use crate::store::parts::TRAILER_NAME;
use crate::{Applied, LogId, Snapshot, StateSettings, files, snapshot};
use host::fault::Fault;
use ledger::Stamp;
use ledger::digest::Digest;
use ledger::state::LEDGER_TABLE;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const BACKUP_MAGIC: &[u8; 8] = b"GJBACK02";
/// The first version of backups. Its records were different.
const BACKUP_V1_MAGIC: &[u8; 8] = b"GJBACK01";
const DIFFERENTIAL_MAGIC: &[u8; 8] = b"GJCHNG01";
const ARCHIVE_MAGIC: &[u8; 8] = b"GJLOGS01";
/// Bytes that are read from a snapshot at a time.
const READ_CHUNK_BYTES: u64 = 1 << 20;

/// The head of a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHead {
    /// The cluster's id, as a UUID.
    pub cluster: String,
    /// The last log index in the state.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    /// The state's digest in hexadecimal.
    pub digest: String,
    /// Ledger time, in milliseconds since 1970.
    pub ledger_time: u64,
    /// The node that wrote the backup.
    pub node: u64,
    /// The time at which it was written, by the clock of that node, in milliseconds since 1970.
    pub written: u64,
    /// The version of the program that wrote it.
    pub program: String,
    /// For a differential backup, the full backup that has the unchanged parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<BaseBackup>,
    /// The version of the program whose panic has stopped an earlier cluster of this ledger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub panicked_version: Option<String>,
}

/// The full backup on which a differential backup is based.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BaseBackup {
    /// Its last log index.
    pub index: u64,
    /// The sum of the digests of all parts once the changes are applied, in hexadecimal.
    pub parts: String,
}

impl BackupHead {
    /// True if this is the full backup on which the differential backup `changes` is based.
    pub fn is_base_of(&self, changes: &BackupHead) -> bool {
        let index = changes.base.as_ref().map(|base| base.index);
        self.base.is_none() && self.cluster == changes.cluster && Some(self.index) == index
    }

    /// True if a later version than this one has written the backup, so that it may have records of unknown
    /// kinds.
    pub fn is_from_later_version(&self) -> bool {
        let numbers =
            |version: &str| version.split('.').map_while(|part| part.parse().ok()).collect::<Vec<u64>>();
        numbers(&self.program) > numbers(env!("CARGO_PKG_VERSION"))
    }

    /// Reads the head from the first bytes of a file. They are not verified.
    pub fn from_file_start(beginning: &[u8]) -> Option<BackupHead> {
        let rest =
            beginning.strip_prefix(BACKUP_MAGIC).or_else(|| beginning.strip_prefix(DIFFERENTIAL_MAGIC))?;
        let length = u32::from_le_bytes(rest.first_chunk().copied()?);
        serde_json::from_slice(beginning.get(HEAD_OFFSET as usize..)?.get(..length as usize)?).ok()
    }
}

/// The head of an archive of log entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveHead {
    /// The cluster's id, as a UUID.
    pub cluster: String,
    /// The first log index.
    pub from: u64,
    /// The last log index.
    pub until: u64,
    /// The state's digest at the last index, in hexadecimal. Empty if the node did not know it any more.
    pub digest: String,
    /// The version of the program that applied the entries.
    pub program: String,
}

/// A backup that is being sent. It has the blocks of a snapshot and a head of its own.
pub struct BackupStream {
    path: PathBuf,
    file: File,
    /// None once it has been sent.
    header: Option<Vec<u8>>,
    /// The bytes of the blocks that have not been sent yet.
    remaining_bytes: u64,
    /// The number of records, for the footer.
    records: u64,
    /// The hash of everything that has been sent, for the footer.
    hasher: blake3::Hasher,
    /// The length of the whole backup.
    bytes: u64,
    /// True once the footer has been sent.
    is_finished: bool,
}

impl BackupStream {
    /// Opens a snapshot as a backup, after writing it into a temporary file. `cluster` is a UUID.
    ///
    /// `since` is the index of an earlier backup. With it, the backup is differential: it has only the parts
    /// that have changed since then, if the snapshot knows them. Fails if the snapshot cannot be read, or the
    /// file cannot be written.
    pub fn open(
        snapshot: &Snapshot,
        since: Option<u64>,
        cluster: String,
        node: u64,
        now: Stamp,
        panicked_version: Option<String>,
    ) -> Result<BackupStream, Fault> {
        let head = BackupHead {
            cluster,
            index: snapshot.applied.index(),
            term: snapshot.applied.log.map_or(0, |log| log.term),
            digest: hex::encode(snapshot.applied.digest),
            ledger_time: snapshot.applied.time.0,
            node,
            written: now.0,
            program: env!("CARGO_PKG_VERSION").into(),
            base: None,
            panicked_version,
        };
        if !snapshot.path.is_dir() {
            return BackupStream::with_header(&snapshot.path, encode_header(BACKUP_MAGIC, &to_json(&head)));
        }
        let path = snapshot.path.with_extension(format!("{:x}.tmp", host::random()));
        let opened = match base_index(snapshot, since) {
            None => BackupStream::write_full(snapshot, &head, &path),
            Some(base) => BackupStream::write_changes(snapshot, base, head, &path),
        };
        // An unlinked file takes space only until the backup has been sent.
        files::remove(&path)?;
        opened
    }

    /// Writes all parts of a snapshot into a file, and opens it.
    fn write_full(snapshot: &Snapshot, head: &BackupHead, path: &Path) -> Result<BackupStream, Fault> {
        snapshot.write_single_file(path)?;
        BackupStream::with_header(path, encode_header(BACKUP_MAGIC, &to_json(head)))
    }

    /// Writes the names of all parts into a file, with the bytes of those that have changed after a log
    /// index. Opens it.
    fn write_changes(
        snapshot: &Snapshot,
        base: u64,
        mut head: BackupHead,
        path: &Path,
    ) -> Result<BackupStream, Fault> {
        let parts = snapshot.open_parts()?;
        head.base = Some(BaseBackup { index: base, parts: hex::encode(parts.digest().bytes()) });
        let mut writer = BlockWriter::create(path, snapshot::MAGIC, &[], Layout::Archival)?;
        parts.scan(&[], TRAILER_NAME, |name, row| {
            if parts.has_changed(&row, base) {
                writer.append(name, Some(&parts.read(name, row.location)?))
            } else {
                writer.append(name, None)
            }
        })?;
        writer.finish()?;
        BackupStream::with_header(path, encode_header(DIFFERENTIAL_MAGIC, &to_json(&head)))
    }

    /// Estimates the size of the file that [`BackupStream::open`] writes. Fails if the snapshot cannot be
    /// read.
    pub fn disk_bytes_needed(snapshot: &Snapshot, since: Option<u64>) -> Result<u64, Fault> {
        let Some(index) = base_index(snapshot, since) else { return Ok(snapshot.bytes) };
        let parts = snapshot.open_parts()?;
        let mut bytes = 0;
        parts.scan(&[], TRAILER_NAME, |name, row| {
            let changed = if parts.has_changed(&row, index) { row.location.length } else { 0 };
            bytes += name.len() as u64 + u64::from(changed);
            Ok(())
        })?;
        Ok(bytes)
    }

    /// Opens a snapshot file, to send its blocks with `header` in place of its own header.
    fn with_header(path: &Path, header: Vec<u8>) -> Result<BackupStream, Fault> {
        let blocks_start = open(path, snapshot::MAGIC)?.offset;
        let mut hasher = blake3::Hasher::new();
        hasher.update(&header);
        let io_fault = |e| Fault::io("read file", path, e);
        let mut file = File::open(path).map_err(io_fault)?;
        let mut records = [0; 8];
        let bytes = file.metadata().map_err(io_fault)?.len();
        let blocks_end = bytes - FOOTER_BYTES;
        // The number of records follows the tag of the footer.
        file.seek(SeekFrom::Start(blocks_end + 1))
            .and_then(|_| file.read_exact(&mut records))
            .map_err(io_fault)?;
        file.seek(SeekFrom::Start(blocks_start)).map_err(io_fault)?;
        Ok(BackupStream {
            path: path.to_path_buf(),
            file,
            bytes: header.len() as u64 + bytes - blocks_start,
            header: Some(header),
            remaining_bytes: blocks_end - blocks_start,
            records: u64::from_le_bytes(records),
            hasher,
            is_finished: false,
        })
    }

    /// The length of the whole file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The next bytes of the file, or none at its end. The first chunk is the whole header. Fails if the
    /// snapshot cannot be read.
    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, Fault> {
        if let Some(header) = self.header.take() {
            return Ok(Some(header));
        }
        if self.is_finished {
            return Ok(None);
        }
        if self.remaining_bytes == 0 {
            self.is_finished = true;
            return Ok(Some(encode_footer(self.records, *self.hasher.finalize().as_bytes())));
        }
        let mut chunk = vec![
            0;
            usize::try_from(self.remaining_bytes.min(READ_CHUNK_BYTES))
                .expect("a chunk has at most READ_CHUNK_BYTES")
        ];
        self.file.read_exact(&mut chunk).map_err(|e| Fault::io("read file", &self.path, e))?;
        self.remaining_bytes -= chunk.len() as u64;
        self.hasher.update(&chunk);
        Ok(Some(chunk))
    }
}

/// Returns `since` if the snapshot can tell which parts have changed after that index.
fn base_index(snapshot: &Snapshot, since: Option<u64>) -> Option<u64> {
    since.filter(|index| *index <= snapshot.applied.index() && snapshot.is_paged())
}

/// Writes an archive.
pub struct ArchiveWriter(BlockWriter);

impl ArchiveWriter {
    /// Creates a file, or overwrites it. Fails if it cannot be written.
    pub fn create(path: &Path, head: &ArchiveHead) -> Result<ArchiveWriter, Fault> {
        BlockWriter::create(path, ARCHIVE_MAGIC, &to_json(head), Layout::Archival).map(ArchiveWriter)
    }

    /// Appends an entry. Indexes must ascend. Fails if it cannot be written.
    pub fn append(&mut self, index: u64, bytes: &[u8]) -> Result<(), Fault> {
        self.0.append(&index.to_be_bytes(), Some(bytes))
    }

    /// Makes the file durable. Fails if it cannot be written.
    pub fn finish(self) -> Result<(), Fault> {
        self.0.finish()
    }
}

/// Reads the head of a backup. Fails if the file cannot be read, or is not a backup.
pub fn backup_head(path: &Path) -> Result<BackupHead, Fault> {
    read_head(&open_backup(path)?)
}

/// Reads the head of an archive. Fails if the file cannot be read, or is not an archive.
pub fn archive_head(path: &Path) -> Result<ArchiveHead, Fault> {
    read_head(&open(path, ARCHIVE_MAGIC)?)
}

fn open_backup(path: &Path) -> Result<BlockReader, Fault> {
    open(path, DIFFERENTIAL_MAGIC).or_else(|_| open(path, BACKUP_MAGIC))
}

/// The digest with these hexadecimal digits.
fn parse_digest(digits: &str, reader: &BlockReader) -> Result<[u8; 32], Fault> {
    let digest = blake3::Hash::from_hex(digits)
        .map_err(|_| reader.damaged(HEAD_OFFSET, "its head names no digest"))?;
    Ok(*digest.as_bytes())
}

/// A backup whose parts can be read.
struct OpenedBackup {
    head: BackupHead,
    /// The digest of its state, as the head names it.
    digest: [u8; 32],
    source: PartSource,
}

/// Opens the parts of a backup. A differential backup needs its base in the same folder.
fn open_parts(path: &Path) -> Result<OpenedBackup, Fault> {
    let reader = open_backup(path)?;
    let head: BackupHead = read_head(&reader)?;
    let digest = parse_digest(&head.digest, &reader)?;
    let source = match &head.base {
        None => PartSource::File(reader),
        Some(base) => {
            let parts_digest = Digest::from_bytes(&parse_digest(&base.parts, &reader)?);
            let base = PartSource::File(open(&find_base(path, &head)?, BACKUP_MAGIC)?);
            PartSource::Changes { changes: reader, base: Box::new(base), digest: parts_digest }
        }
    };
    Ok(OpenedBackup { head, digest, source })
}

/// Finds the base of a differential backup in the same folder.
fn find_base(changes: &Path, head: &BackupHead) -> Result<PathBuf, Fault> {
    let folder = changes.parent().filter(|folder| folder.is_dir()).unwrap_or(Path::new("."));
    for (name, path) in files::list(folder)? {
        if name.ends_with(".backup") && backup_head(&path).is_ok_and(|other| other.is_base_of(head)) {
            return Ok(path);
        }
    }
    Err(missing_base_fault(changes, head))
}

/// The fault for a differential backup whose base is missing.
pub fn missing_base_fault(path: &Path, head: &BackupHead) -> Fault {
    let index = head.base.as_ref().map_or(0, |base| base.index);
    let what =
        format!("it has the changes since the backup of log index {index}, which is not in its folder");
    Fault::corrupt(path.display(), what, "copy that backup into the folder, or use another backup")
}

/// Reads a whole backup, and verifies its checksums, its parts and its digest. Keeps none of them in memory.
/// Fails if it is damaged, or cannot be read.
pub fn verify_backup(path: &Path) -> Result<BackupHead, Fault> {
    let OpenedBackup { head, digest, mut source } = open_parts(path)?;
    if head.is_from_later_version() {
        // The hash at the end of the file covers all its bytes.
        return source.for_each(&mut |_, _| Ok(())).map(|()| head);
    }
    let mut ledger = ledger::State::new();
    let mut damage = None;
    source.for_each(&mut |name, bytes| {
        let checked = if name == [LEDGER_TABLE] {
            ledger.load_part(name, bytes).map(drop)
        } else {
            ledger::State::check_part(name, bytes)
        };
        damage = damage.take().or(checked.err());
        Ok(())
    })?;
    let damaged = |what: String| Err(Fault::corrupt(path.display(), what, damaged_backup_hint(path)));
    match damage {
        Some(what) => damaged(format!("a part of its state: {what}")),
        None if ledger.digest != digest => {
            damaged("its state does not have the digest that its head names".into())
        }
        None => Ok(head),
    }
}

/// Creates a state from a backup in a new data directory. It has no membership yet. Fails if the backup is
/// damaged, or a file cannot be read or written.
pub fn restore_backup(path: &Path, dir: &Path) -> Result<BackupHead, Fault> {
    let OpenedBackup { head, digest, source } = open_parts(path)?;
    let log = Some(LogId { term: head.term, node: head.node, index: head.index });
    let time = Stamp(head.ledger_time);
    match create_state(dir, Applied { log, membership: Vec::new(), digest, time }, source) {
        Err(Fault::Corrupt { .. } | Fault::Outdated { .. }) if head.is_from_later_version() => {
            let program = verify_backup(path)?.program;
            let what =
                format!("{} is intact, but only gongji {program} or later can read it", path.display());
            Err(Fault::config(what, format!("install gongji {program} on this machine")))
        }
        created => created.map(|()| head),
    }
}

/// Passes the index and the bytes of each entry in an archive to `visit`, in order. Fails if the archive is
/// damaged or cannot be read, or `visit` fails.
pub fn read_archive(
    path: &Path,
    mut visit: impl FnMut(u64, &[u8]) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let mut reader = open(path, ARCHIVE_MAGIC)?;
    let head: ArchiveHead = read_head(&reader)?;
    let mut last = head.from.saturating_sub(1);
    let mut block_offset = reader.offset;
    while let Some(block) = reader.next_block()? {
        for (key, value) in block.records() {
            let index = <[u8; 8]>::try_from(key).map(u64::from_be_bytes);
            match (index, value) {
                (Ok(index), Some(value)) if index > last && index <= head.until => {
                    visit(index, value)?;
                    last = index;
                }
                _ => return Err(reader.damaged(block_offset, "an entry that does not belong there")),
            }
        }
        block_offset = reader.offset;
    }
    Ok(())
}

/// Creates a state from these parts in a new data directory.
pub(crate) fn create_state(dir: &Path, applied: Applied, source: PartSource) -> Result<(), Fault> {
    create_folders(dir)?;
    let generation =
        build_generation(dir, Some((applied, source)), None, &StateSettings::offline(), &Arc::default())?
            .open_or_build_keys(&StateSettings::offline())?;
    make_current(dir, generation.store.number)
}

/// The hint for the operator if a backup file is damaged.
fn damaged_backup_hint(path: &Path) -> String {
    format!("ls -l {}; use another backup", path.parent().unwrap_or(Path::new(".")).display())
}

fn open(path: &Path, magic: &[u8; 8]) -> Result<BlockReader, Fault> {
    let hint = damaged_backup_hint(path);
    if magic == BACKUP_MAGIC
        && let Ok(reader) = BlockReader::open(path, BACKUP_V1_MAGIC, Layout::Archival, hint.clone())
    {
        let head: BackupHead = read_head(&reader)?;
        let what = format!("{} is in the layout of gongji {}", path.display(), head.program);
        let hint = "restore it with that version, and take another backup with this one";
        return Err(Fault::config(what, hint));
    }
    BlockReader::open(path, magic, Layout::Archival, hint)
}

fn read_head<T: DeserializeOwned>(reader: &BlockReader) -> Result<T, Fault> {
    serde_json::from_slice(&reader.head).map_err(|e| reader.damaged(HEAD_OFFSET, &format!("its head: {e}")))
}

fn to_json(head: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(head).expect("a head is plain data")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_records_of_a_later_version_are_no_damage() {
        let folder = tempfile::tempdir().expect("a folder");
        let written_by = |program: &str| {
            let path = folder.path().join(program);
            let head =
                BackupHead { program: program.into(), digest: "ab".repeat(32), ..BackupHead::default() };
            let mut file =
                BlockWriter::create(&path, BACKUP_MAGIC, &to_json(&head), Layout::Archival).expect("a file");
            file.append(&[200, 1], Some(b"a record of a new table")).expect("written");
            file.finish().expect("written");
            path
        };
        verify_backup(&written_by("0.4.0")).expect_err("that version had no such table");
        let later = written_by("99.0.0");
        verify_backup(&later).expect("it is intact");
        let dir = tempfile::tempdir().expect("a folder");
        let refused = restore_backup(&later, dir.path()).expect_err("unreadable").to_string();
        assert!(refused.contains("is intact, but only gongji 99.0.0"), "{refused}");
    }
}
