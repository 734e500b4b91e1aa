//! A key-value store for simulated machines. It replaces sled, whose threads are not deterministic.
//! Every sync writes the whole store to one file, so it is for small states only.

use ledger::codec;
use node::host::fault::{Fault, REBUILD_HINT};
use node::host::{self, KvChange, KvStore, KvVisitor};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

struct MemoryStore {
    folder: PathBuf,
    rows: RwLock<Rows>,
}

/// Opens the store in a folder. A file that does not match its checksum is a fault.
pub fn open(folder: &Path) -> Result<Box<dyn KvStore>, Fault> {
    let path = folder.join("rows");
    let rows = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Rows::new(),
        Err(error) => return Err(Fault::io("read file", &path, error)),
        Ok(bytes) => decode(&bytes).ok_or_else(|| Fault::Corrupt {
            place: path.display().to_string(),
            what: "it does not match its checksum".into(),
            hint: REBUILD_HINT.into(),
        })?,
    };
    Ok(Box::new(MemoryStore { folder: folder.to_path_buf(), rows: RwLock::new(rows) }))
}

fn decode(bytes: &[u8]) -> Option<Rows> {
    let (body, crc) = bytes.split_last_chunk::<4>()?;
    if crc32fast::hash(body).to_le_bytes() != *crc {
        return None;
    }
    codec::decode(body).ok()
}

impl MemoryStore {
    /// Replaces the store's file atomically and durably.
    fn replace_file(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let temporary = self.folder.join("rows.tmp");
        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        host::sync_all(&file, &temporary)?;
        fs::rename(&temporary, path)?;
        host::sync_all(&File::open(&self.folder)?, &self.folder)
    }
}

impl KvStore for MemoryStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.rows.read().get(key).cloned())
    }

    fn write_batch(&self, changes: Vec<KvChange>) -> Result<(), Fault> {
        let mut rows = self.rows.write();
        for (key, value) in changes {
            match value {
                Some(value) => rows.insert(key, value),
                None => rows.remove(&key),
            };
        }
        Ok(())
    }

    fn scan(&self, from: &[u8], until: &[u8], visit: KvVisitor<'_>) -> Result<(), Fault> {
        // `visit` may read the store, so the lock is not held.
        let rows = self.rows.read().clone();
        rows.range(from.to_vec()..until.to_vec()).try_for_each(|(key, value)| visit(key, value))
    }

    fn sync(&self) -> Result<(), Fault> {
        let mut bytes = codec::encode(&*self.rows.read());
        bytes.extend_from_slice(&crc32fast::hash(&bytes).to_le_bytes());
        let path = self.folder.join("rows");
        self.replace_file(&path, &bytes).map_err(|error| Fault::io("write file", &path, error))
    }
}
