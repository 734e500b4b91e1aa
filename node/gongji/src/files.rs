//! Writes files that appear as a whole or not at all. Each one is written under a temporary name,
//! synced, and then renamed.

use crate::cli_error::{CliError, Exit};
use crate::text;
use node::platform::fault::hex;
use ring::digest::{Context, SHA256};
use rust_xlsxwriter::XlsxError;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;
use std::fs::{self, File, TryLockError};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::path::{Path, PathBuf};

/// A file with a temporary name. If it is dropped before it is renamed, it is deleted.
pub struct Part {
    pub path: PathBuf,
    out: BufWriter<File>,
    keep: bool,
}

impl Part {
    /// Creates the file, unless another process is writing it. Only the owner may read it, because it
    /// has everybody's accounts.
    pub fn begin(path: PathBuf) -> Result<Part, CliError> {
        Part::create(path, 0o600)
    }

    fn create(path: PathBuf, mode: u32) -> Result<Part, CliError> {
        // The rest of an export that was killed is overwritten, but a file that another process is
        // writing is not.
        let file = File::options().create(true).truncate(false).write(true).mode(mode).open(&path);
        let file = file.map_err(|why| unwritten(&path, &why))?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(CliError::usage(tr!("{} is being written by another export", path.display()))
                    .next(tr!("fuser -v {}; wait for it, or give another --out", path.display())));
            }
            Err(TryLockError::Error(why)) => return Err(unwritten(&path, &why)),
        }
        let opened = file.metadata().map_err(|why| unwritten(&path, &why))?;
        if fs::symlink_metadata(&path).map_or(0, |found| found.ino()) != opened.ino() {
            // Another export has renamed or deleted the file after it was opened here.
            return Part::create(path, mode);
        }
        file.set_len(0).map_err(|why| unwritten(&path, &why))?;
        Ok(Part { path, out: BufWriter::with_capacity(1 << 20, file), keep: false })
    }

    pub fn write(&mut self, bytes: &[u8]) -> Result<(), CliError> {
        self.out.write_all(bytes).map_err(|why| unwritten(&self.path, &why))
    }

    pub fn sync(&mut self) -> Result<(), CliError> {
        let synced = self.out.flush().and_then(|()| self.out.get_ref().sync_all());
        synced.map_err(|why| unwritten(&self.path, &why))
    }

    /// Gives up the lock. The caller must keep other processes away.
    pub fn unlock(&self) -> Result<(), CliError> {
        self.out.get_ref().unlock().map_err(|why| unwritten(&self.path, &why))
    }

    /// Leaves the file under its temporary name.
    pub fn keep(mut self) -> PathBuf {
        self.keep = true;
        self.path.clone()
    }

    /// Syncs the file, and gives it the first of these names that is free or has the same bytes. None if there is none.
    pub fn place(mut self, names: impl IntoIterator<Item = PathBuf>) -> Result<Option<PathBuf>, CliError> {
        self.sync()?;
        let hash = |path: &Path| File::open(path).and_then(|file| hash(&file)).ok();
        for name in names {
            if fs::symlink_metadata(&name).is_err() {
                return self.rename(&name).map(|()| Some(name));
            }
            if name.is_file() && hash(&name).is_some_and(|there| Some(there) == hash(&self.path)) {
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
                return Err(exists(path).because(tr!("the export is in {}", kept.display())));
            }
            // Some file systems do not support this.
            Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
                fs::rename(&self.path, path).map_err(|why| unwritten(path, &why))?;
            }
            Err(why) => return Err(unwritten(path, &why.into())),
        }
        self.keep = true;
        let folder = folder_of(path);
        sync_folder(folder).map_err(|why| unwritten(folder, &why))
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        if !self.keep {
            // A file that cannot be deleted does no harm, because its name shows that it is temporary.
            fs::remove_file(&self.path).ok();
        }
    }
}

/// A file that replaces an older one. Its bytes are counted and hashed.
pub struct Draft {
    /// The final name.
    pub name: String,
    pub part: Part,
    hash: Context,
    bytes: u64,
}

/// A file that was written and synced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    pub name: String,
    pub bytes: u64,
    /// In hexadecimal.
    pub sha256: String,
}

impl Draft {
    pub fn begin(dir: &Path, name: String) -> Result<Draft, CliError> {
        let part = Part::create(dir.join(format!(".{name}.{}.part", std::process::id())), 0o666)?;
        Ok(Draft { name, part, hash: Context::new(&SHA256), bytes: 0 })
    }

    /// The error of a failed write.
    pub fn failed(&self, why: &io::Error) -> CliError {
        unwritten(&folder_of(&self.part.path).join(&self.name), why)
    }

    /// Syncs the file.
    pub fn finish(&mut self) -> Result<Written, CliError> {
        self.part.sync()?;
        let sha256 = hex(self.hash.clone().finish().as_ref());
        Ok(Written { name: self.name.clone(), bytes: self.bytes, sha256 })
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

/// Renames finished files to their final names. The file `list` has the SHA-256 of those that were published last.
/// They are replaced. Any other file with such a name may hold somebody's work, so it gets another name. Returns
/// the old and the new path of each of those.
///
/// # Errors
/// A file cannot be renamed. The files before it already have their final names.
pub fn publish(dir: &Path, list: &str, drafts: Vec<Draft>) -> Result<Vec<(PathBuf, PathBuf)>, CliError> {
    let before = fs::read_to_string(dir.join(list)).unwrap_or_default();
    let mut list = Draft::begin(dir, list.to_owned())?;
    let mut kept = Vec::new();
    for Draft { name, mut part, hash, .. } in drafts {
        let path = dir.join(&name);
        let line = |hash: Context| format!("{}  {name}", hex(hash.finish().as_ref()));
        let own = line(hash);
        let is_ours = |there: String| there == own || before.lines().any(|line| line == there);
        if fs::symlink_metadata(&path).is_ok() && !sha256(&path).map(line).is_ok_and(is_ours) {
            kept.push((path.clone(), put_aside(&path)?));
        }
        fs::rename(&part.path, &path).map_err(|why| unwritten(&path, &why))?;
        part.keep = true;
        writeln!(list, "{own}").map_err(|why| list.failed(&why))?;
    }
    list.finish()?;
    fs::rename(&list.part.path, dir.join(&list.name)).map_err(|why| list.failed(&why))?;
    list.part.keep = true;
    sync_folder(dir).map_err(|why| failed("sync", dir, &why))?;
    Ok(kept)
}

fn sha256(path: &Path) -> io::Result<Context> {
    let mut file = File::open(path)?;
    let mut hash = Context::new(&SHA256);
    let mut buffer = vec![0; 1 << 18];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hash),
            read => hash.update(&buffer[..read]),
        }
    }
}

/// Renames `a.xlsx` to `a-kept-1.xlsx`, or to the next such name that is free.
fn put_aside(path: &Path) -> Result<PathBuf, CliError> {
    let [stem, ending] = [path.file_stem(), path.extension()].map(|part| part.unwrap_or_default().display());
    let mut names = (1..).map(|number: u64| path.with_file_name(format!("{stem}-kept-{number}.{ending}")));
    let free = names.find(|name| fs::symlink_metadata(name).is_err()).expect("the numbers have no end");
    fs::rename(path, &free).map_err(|why| unwritten(&free, &why))?;
    Ok(free)
}

/// Writes a workbook, whose library keeps the rows in a temporary file beside `path`. The library panics if it cannot
/// write them, and this returns the error instead.
pub fn spooling<T>(path: &Path, write: impl FnOnce() -> anyhow::Result<T>) -> Result<T, CliError> {
    let why = match panic::catch_unwind(AssertUnwindSafe(write)) {
        Ok(Ok(written)) => return Ok(written),
        Ok(Err(why)) => match why.downcast() {
            Ok(XlsxError::IoError(why) | XlsxError::TempFileError(_, why)) => why,
            Ok(XlsxError::ZipError(zip::result::ZipError::Io(why))) => why,
            Ok(why) => io::Error::other(why),
            Err(why) => io::Error::other(why),
        },
        Err(panic) => match panic.downcast_ref::<String>().and_then(|text| system_error(text)) {
            Some(why) => why,
            None => panic::resume_unwind(panic),
        },
    };
    Err(unwritten(path, &why))
}

/// True for a panic that [`spooling`] reports as an error.
pub fn is_unspooled(panic: &PanicHookInfo<'_>) -> bool {
    panic.location().is_some_and(|place| place.file().contains("rust_xlsxwriter"))
        && panic.payload_as_str().and_then(system_error).is_some()
}

/// The error of the operating system in the text of a panic.
fn system_error(text: &str) -> Option<io::Error> {
    let (code, _) = text.split_once("Os { code: ")?.1.split_once(',')?;
    code.parse().ok().map(io::Error::from_raw_os_error)
}

/// Writes a small file in place of an older one. Only the owner may read it.
pub fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    let mut part = Part::begin(with_ending(path, ".part"))?;
    part.write(text.as_bytes())?;
    part.sync()?;
    fs::rename(&part.path, path).map_err(|why| unwritten(path, &why))?;
    part.keep = true;
    sync_folder(folder_of(path)).map_err(|why| unwritten(path, &why))
}

/// The hash of a file's bytes.
pub fn hash(file: &File) -> io::Result<blake3::Hash> {
    let mut hasher = blake3::Hasher::new();
    let mut buffer = vec![0; 1 << 18];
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
        Err(why) if matches!(why.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => Ok(()),
        synced => synced,
    }
}

/// The folder of a file.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// A path with an ending behind its name: `day.jsonl.ids`.
pub fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

/// The owner of a file, if it is another user. None if the file cannot be looked at, which the next step
/// will report.
pub fn other_owner(path: &Path) -> Option<u32> {
    let owner = fs::metadata(path).ok()?.uid();
    (owner != rustix::process::geteuid().as_raw()).then_some(owner)
}

/// Reads a text.
pub fn read(path: &Path) -> Result<String, CliError> {
    let text = File::open(path).and_then(text::read_to_string);
    text.map_err(|why| CliError::new(Exit::InputOutput, tr!("cannot read {}", path.display())).because(why))
}

/// Writes a text. The path may be a pipe or a terminal, so nothing is renamed.
pub fn write(path: &Path, text: &str) -> Result<(), CliError> {
    fs::write(path, text)
        .map_err(|why| CliError::new(Exit::InputOutput, tr!("cannot write {}", path.display())).because(why))
}

/// The error for a file that must not be there yet.
pub fn exists(path: &Path) -> CliError {
    let place = path.display();
    CliError::usage(tr!("{place} already exists", place))
        .next(tr!("ls -l {place}; give another --out", place))
}

/// The error for a file that was named by `--out` and cannot be written.
pub fn unwritten(path: &Path, why: &io::Error) -> CliError {
    let place = path.display();
    let folder = folder_of(path).display();
    let next = match why.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            tr!("df -h {folder}; make room, or give an --out elsewhere", folder)
        }
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => format!("ls -ld {folder}"),
        _ => tr!("df -h {folder}; dmesg | tail", folder),
    };
    CliError::new(Exit::InputOutput, tr!("cannot write {place}", place)).because(why).next(next)
}

/// The error for a failed step on any other file.
pub fn failed(step: &str, path: &Path, why: &io::Error) -> CliError {
    let exit = if why.kind() == io::ErrorKind::NotFound { Exit::NotFound } else { Exit::InputOutput };
    let folder = folder_of(path).display();
    let place = path.display();
    let next = match why.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => format!("df -h {folder}; make room"),
        _ => format!("ls -ld {folder} {place}"),
    };
    let what = match step {
        "read" => tr!("cannot read {place}", place),
        "write" => tr!("cannot write {place}", place),
        _ => format!("cannot {step} {place}"),
    };
    CliError::new(exit, what).because(why).next(next)
}
