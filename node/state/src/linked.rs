//! Reads the snapshots of earlier programs that are links to files of parts, with a list of the place of every part.

use crate::files;
use crate::parts::{PartLocation, file_name};
use ledger::codec;
use ledger::digest::Digest;
use platform::fault::Fault;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The files of such a snapshot.
pub(crate) struct Linked {
    folder: PathBuf,
    files: BTreeMap<String, File>,
}

impl Linked {
    /// Opens all files. They can be read even if the folder is removed.
    pub(crate) fn open(folder: &Path) -> Result<Linked, Fault> {
        let open = |(name, path): (String, PathBuf)| {
            let file = File::open(&path).map_err(|e| Fault::io("open file", &path, e))?;
            Ok((name, file))
        };
        let files = files::list(folder)?.into_iter().map(open).collect::<Result<_, Fault>>()?;
        Ok(Linked { folder: folder.to_path_buf(), files })
    }

    /// Names the place of a part.
    pub(crate) fn place(&self, recorded: &[u8]) -> String {
        match codec::decode::<PartLocation>(recorded) {
            Ok(place) => {
                format!("{} at byte {}", self.folder.join(file_name(place.file)).display(), place.offset)
            }
            Err(_) => self.folder.display().to_string(),
        }
    }

    /// Reads the part whose place was recorded. Returns none if it is damaged.
    pub(crate) fn read(&self, name: &[u8], recorded: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        let Ok(place) = codec::decode::<PartLocation>(recorded) else { return Ok(None) };
        let Some(file) = self.files.get(&file_name(place.file)) else { return Ok(None) };
        let mut bytes = vec![0; place.length as usize];
        match file.read_exact_at(&mut bytes, place.offset) {
            Ok(()) => Ok(Some(bytes).filter(|bytes| Digest::of(name, bytes) == place.digest)),
            Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            Err(e) => Err(Fault::io("read file", &self.folder.join(file_name(place.file)), e)),
        }
    }
}
