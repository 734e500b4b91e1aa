//! A file that can be read several times, also if it has come through a pipe.

use program::CliError;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// The most bytes of a row. Without a limit, a quotation mark without its end would read a whole file into
/// memory.
pub(crate) const MAX_ROW_BYTES: u64 = 4 << 20;

/// An open file. Each clone reads from a position of its own.
#[derive(Clone)]
pub struct Input {
    file: Arc<File>,
    position: u64,
}

impl Input {
    pub fn open(path: &Path) -> Result<Input, String> {
        let file = File::open(path).map_err(|error| error.to_string())?;
        if file.metadata().is_ok_and(|metadata| metadata.is_file()) {
            Ok(file.into())
        } else {
            Input::copy_of(file)
        }
    }

    /// Copies bytes into a temporary file without a name.
    pub fn copy_of(mut bytes: impl Read) -> Result<Input, String> {
        let copy = tempfile::tempfile().and_then(|mut file| io::copy(&mut bytes, &mut file).map(|_| file));
        Ok(copy.map_err(|error| error.to_string())?.into())
    }

    pub fn file(&self) -> &File {
        &self.file
    }

    /// The file from its beginning, for a library that seeks in it. Only one such reader is in use at a time.
    pub(crate) fn seekable(&self) -> Result<BufReader<File>, String> {
        let file = self.file.try_clone().and_then(|mut file| file.rewind().map(|()| file));
        file.map(BufReader::new).map_err(|error| error.to_string())
    }

    /// The first bytes.
    pub(crate) fn head(&self, bytes: u64) -> Result<Vec<u8>, String> {
        read_head(self.clone(), bytes)
    }
}

impl From<File> for Input {
    fn from(file: File) -> Input {
        Input { file: Arc::new(file), position: 0 }
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.position)?;
        self.position += read as u64;
        Ok(read)
    }
}

pub(crate) fn read_head(input: impl Read, bytes: u64) -> Result<Vec<u8>, String> {
    let mut head = Vec::new();
    input.take(bytes).read_to_end(&mut head).map_err(|error| error.to_string())?;
    Ok(head)
}

/// Opens a file, and passes it to `read`. An error names the file.
pub fn read_file<T>(path: &Path, read: impl FnOnce(&Input) -> Result<T, String>) -> Result<T, CliError> {
    Input::open(path).and_then(|input| read(&input)).map_err(|cause| read_error(path, cause))
}

/// The error for a file that was not understood.
pub fn read_error(path: &Path, cause: String) -> CliError {
    let next = tr!("correct the file, and try again");
    CliError::usage(tr!("cannot read {}", path.display())).because(cause).next(next)
}
