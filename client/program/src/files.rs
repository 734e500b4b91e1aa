//! Atomic writes: a file appears as a whole or not at all. It is written under a temporary name, synced, and
//! then renamed.
//!
//! A [`PartialFile`] never replaces another file. A [`Draft`] replaces its own earlier version, and is hashed
//! while it is written.
//!
//! ```no_run
//! # use std::path::Path;
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let path = Path::new("journal.jsonl");
//! let mut file = program::files::PartialFile::create(program::files::with_suffix(path, ".part"))?;
//! file.write(b"{}\n")?;
//! file.sync()?;
//! file.rename(path)?;
//! # Ok(())
//! # }
//! ```

mod target;

pub use target::Target;

use crate::tr;
use crate::{CliError, Exit};
use ring::digest::{Context, SHA256};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use std::fs::{self, File, TryLockError};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The mode of a file that only its owner may read and write.
const PRIVATE_MODE: u32 = 0o600;
/// The mode of a file whose permissions the umask decides.
const SHARED_MODE: u32 = 0o666;
const WRITE_BUFFER_BYTES: usize = 1 << 20;
const HASH_BUFFER_BYTES: usize = 256 << 10;

/// A file with a temporary name. If it is dropped before it is renamed, it is deleted.
pub struct PartialFile {
    pub path: PathBuf,
    out: BufWriter<File>,
    is_kept: bool,
}

impl PartialFile {
    /// Creates the file, unless another process is writing it. Only the owner may read it, because it
    /// has everybody's accounts.
    pub fn create(path: PathBuf) -> Result<PartialFile, CliError> {
        PartialFile::create_with_mode(path, PRIVATE_MODE)
    }

    fn create_with_mode(path: PathBuf, mode: u32) -> Result<PartialFile, CliError> {
        // The file is truncated only once it is locked. So the remains of a killed process are overwritten,
        // but a file that another process is writing is not.
        let file = File::options().create(true).truncate(false).write(true).mode(mode).open(&path);
        let file = file.map_err(|error| write_error(&path, &error))?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(CliError::usage(tr!("{} is being written by another export", path.display()))
                    .next(tr!("fuser -v {}; wait for it, or give another --out", path.display())));
            }
            Err(TryLockError::Error(error)) => return Err(write_error(&path, &error)),
        }
        let opened = file.metadata().map_err(|error| write_error(&path, &error))?;
        if fs::symlink_metadata(&path).map_or(0, |metadata| metadata.ino()) != opened.ino() {
            // Another export has renamed or deleted the file after it was opened here.
            return PartialFile::create_with_mode(path, mode);
        }
        file.set_len(0).map_err(|error| write_error(&path, &error))?;
        Ok(PartialFile { path, out: BufWriter::with_capacity(WRITE_BUFFER_BYTES, file), is_kept: false })
    }

    pub fn write(&mut self, bytes: &[u8]) -> Result<(), CliError> {
        self.out.write_all(bytes).map_err(|error| write_error(&self.path, &error))
    }

    /// The buffered file, for encoders that write to it themselves. [`write_error`] explains their errors.
    pub fn writer(&mut self) -> &mut impl Write {
        &mut self.out
    }

    pub fn sync(&mut self) -> Result<(), CliError> {
        let synced = self.out.flush().and_then(|()| self.out.get_ref().sync_all());
        synced.map_err(|error| write_error(&self.path, &error))
    }

    /// Gives up the lock. The caller must keep other processes away.
    pub fn unlock(&self) -> Result<(), CliError> {
        self.out.get_ref().unlock().map_err(|error| write_error(&self.path, &error))
    }

    /// Leaves the file under its temporary name.
    pub fn keep(mut self) -> PathBuf {
        self.is_kept = true;
        self.path.clone()
    }

    /// Syncs the file, and renames it to the first of these names that is free. If a name already has an
    /// identical file, that file is used instead. Returns the name, or none if all are taken by other files.
    pub fn persist_as_first_free(
        mut self,
        names: impl IntoIterator<Item = PathBuf>,
    ) -> Result<Option<PathBuf>, CliError> {
        self.sync()?;
        let hash = |path: &Path| File::open(path).and_then(|file| hash(&file)).ok();
        for name in names {
            if fs::symlink_metadata(&name).is_err() {
                return self.rename(&name).map(|()| Some(name));
            }
            if name.is_file() && hash(&name).is_some_and(|existing| Some(existing) == hash(&self.path)) {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }

    /// Gives the file its final name. Fails if another file has that name.
    pub fn rename(mut self, path: &Path) -> Result<(), CliError> {
        match renameat_with(CWD, &self.path, CWD, path, RenameFlags::NOREPLACE) {
            Ok(()) => {}
            // Another process has created the file meanwhile. The export stays under its temporary name.
            Err(Errno::EXIST) => {
                let kept = self.keep();
                return Err(already_exists(path).because(tr!("the export is in {}", kept.display())));
            }
            // Some file systems do not support this.
            Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
                fs::rename(&self.path, path).map_err(|error| write_error(path, &error))?;
            }
            Err(error) => return Err(write_error(path, &error.into())),
        }
        self.is_kept = true;
        let folder = folder_of(path);
        sync_folder(folder).map_err(|error| write_error(folder, &error))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        if !self.is_kept {
            // A file that cannot be deleted does no harm, because its name shows that it is temporary.
            fs::remove_file(&self.path).ok();
        }
    }
}

/// A file that replaces an older one. Its bytes are counted and hashed.
pub struct Draft {
    /// The final name.
    pub name: String,
    pub part: PartialFile,
    hash: Context,
    bytes: u64,
}

/// A file that was written and synced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenFile {
    pub name: String,
    pub bytes: u64,
    /// In hexadecimal.
    pub sha256: String,
}

impl Draft {
    /// Creates a hidden temporary file in `dir`, which [`publish`] renames to `name`.
    pub fn create(dir: &Path, name: String) -> Result<Draft, CliError> {
        let temporary = dir.join(format!(".{name}.{}.part", std::process::id()));
        let part = PartialFile::create_with_mode(temporary, SHARED_MODE)?;
        Ok(Draft { name, part, hash: Context::new(&SHA256), bytes: 0 })
    }

    /// The error of a failed write.
    pub fn write_error(&self, error: &io::Error) -> CliError {
        write_error(&folder_of(&self.part.path).join(&self.name), error)
    }

    /// Syncs the file.
    pub fn finish(&mut self) -> Result<WrittenFile, CliError> {
        self.part.sync()?;
        let sha256 = hex::encode(self.hash.clone().finish().as_ref());
        Ok(WrittenFile { name: self.name.clone(), bytes: self.bytes, sha256 })
    }
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.part.out.write(bytes)?;
        self.hash.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.part.out.flush()
    }
}

/// A file that was renamed to make way for a new one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedFile {
    pub from: PathBuf,
    pub to: PathBuf,
}

/// Renames finished drafts to their final names. Returns the files that were moved aside for them.
///
/// The file `manifest` lists the SHA-256 of the files that were published last. These are replaced. Any other
/// file with the name of a draft may hold somebody's work, so it is moved aside.
///
/// # Errors
/// A file cannot be renamed. The files before it already have their final names.
pub fn publish(dir: &Path, manifest: &str, drafts: Vec<Draft>) -> Result<Vec<MovedFile>, CliError> {
    let published = fs::read_to_string(dir.join(manifest)).unwrap_or_default();
    let mut manifest = Draft::create(dir, manifest.to_owned())?;
    let mut moved = Vec::new();

    for Draft { name, mut part, hash, .. } in drafts {
        let path = dir.join(&name);
        let manifest_line = |hash: Context| format!("{}  {name}", hex::encode(hash.finish().as_ref()));
        let new_line = manifest_line(hash);

        let is_ours =
            |existing: String| existing == new_line || published.lines().any(|line| line == existing);
        if fs::symlink_metadata(&path).is_ok() && !sha256(&path).map(manifest_line).is_ok_and(is_ours) {
            moved.push(MovedFile { from: path.clone(), to: move_aside(&path)? });
        }

        fs::rename(&part.path, &path).map_err(|error| write_error(&path, &error))?;
        part.is_kept = true;
        writeln!(manifest, "{new_line}").map_err(|error| manifest.write_error(&error))?;
    }

    manifest.finish()?;
    fs::rename(&manifest.part.path, dir.join(&manifest.name))
        .map_err(|error| manifest.write_error(&error))?;
    manifest.part.is_kept = true;
    sync_folder(dir).map_err(|error| io_error("sync", dir, &error))?;
    Ok(moved)
}

fn sha256(path: &Path) -> io::Result<Context> {
    let mut file = File::open(path)?;
    let mut hash = Context::new(&SHA256);
    let mut buffer = vec![0; HASH_BUFFER_BYTES];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hash),
            read => hash.update(&buffer[..read]),
        }
    }
}

/// Renames `a.xlsx` to `a-kept-1.xlsx`, or to the next such name that is free.
fn move_aside(path: &Path) -> Result<PathBuf, CliError> {
    let stem = path.file_stem().unwrap_or_default().display();
    let suffix = path.extension().unwrap_or_default().display();
    let mut names = (1..).map(|number: u64| path.with_file_name(format!("{stem}-kept-{number}.{suffix}")));
    let free = names
        .find(|name| fs::symlink_metadata(name).is_err())
        .expect("an endless sequence of names contains a free one");
    fs::rename(path, &free).map_err(|error| write_error(&free, &error))?;
    Ok(free)
}

/// Writes a small file in place of an older one. Only the owner may read it.
pub fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    let mut part = PartialFile::create(with_suffix(path, ".part"))?;
    part.write(text.as_bytes())?;
    part.sync()?;
    fs::rename(&part.path, path).map_err(|error| write_error(path, &error))?;
    part.is_kept = true;
    sync_folder(folder_of(path)).map_err(|error| write_error(path, &error))
}

/// The hash of a file's bytes.
pub fn hash(file: &File) -> io::Result<blake3::Hash> {
    let mut hasher = blake3::Hasher::new();
    let mut buffer = vec![0; HASH_BUFFER_BYTES];
    loop {
        match file.read_at(&mut buffer, hasher.count())? {
            0 => return Ok(hasher.finalize()),
            read => _ = hasher.update(&buffer[..read]),
        }
    }
}

/// Makes the names in a folder durable. Some network file systems cannot do this and report an
/// invalid request. They store names themselves, so that error is ignored.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    match File::open(folder).and_then(|folder| folder.sync_all()) {
        Err(error) if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => {
            Ok(())
        }
        synced => synced,
    }
}

/// The folder of a file.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Appends a suffix to the name of a file: `day.jsonl.ids`.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// The owner of a file, if it is another user. None if its metadata cannot be read, which the caller's next
/// step will report.
pub fn other_owner(path: &Path) -> Option<u32> {
    let owner = fs::metadata(path).ok()?.uid();
    (owner != rustix::process::geteuid().as_raw()).then_some(owner)
}

/// Writes a text. The path may be a pipe or a terminal, so nothing is renamed.
pub fn write(path: &Path, text: &str) -> Result<(), CliError> {
    fs::write(path, text).map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot write {}", path.display())).because(error)
    })
}

/// The error for a file that must not be there yet.
pub fn already_exists(path: &Path) -> CliError {
    let place = path.display();
    CliError::usage(tr!("{place} already exists", place))
        .next(tr!("ls -l {place}; give another --out", place))
}

/// The error for a file that was named by `--out` and cannot be written.
pub fn write_error(path: &Path, error: &io::Error) -> CliError {
    let place = path.display();
    let folder = folder_of(path).display();
    let next = match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            tr!("df -h {folder}; make room, or give an --out elsewhere", folder)
        }
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => format!("ls -ld {folder}"),
        _ => tr!("df -h {folder}; dmesg | tail", folder),
    };
    CliError::new(Exit::InputOutput, tr!("cannot write {place}", place)).because(error).next(next)
}

/// The error for a failed step on any other file.
pub fn io_error(step: &str, path: &Path, error: &io::Error) -> CliError {
    let exit = if error.kind() == io::ErrorKind::NotFound { Exit::NotFound } else { Exit::InputOutput };
    let folder = folder_of(path).display();
    let place = path.display();
    let next = match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => format!("df -h {folder}; make room"),
        _ => format!("ls -ld {folder} {place}"),
    };
    let message = match step {
        "read" => tr!("cannot read {place}", place),
        "write" => tr!("cannot write {place}", place),
        _ => format!("cannot {step} {place}"),
    };
    CliError::new(exit, message).because(error).next(next)
}
