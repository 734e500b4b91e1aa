//! Writes a file in a folder of its own, and sends it to the browser.

use crate::error::{Error, Result};
use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use program::tr;
use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::io::ReaderStream;
use uuid::Uuid;

/// The most files that are written at once. Further ones wait, to leave CPU time for the clerks at the
/// counters.
const MAX_CONCURRENT: usize = 2;
const CHUNK_BYTES: usize = 64 << 10;

/// The place in which files are written.
pub struct Downloads {
    dir: PathBuf,
    permits: Arc<Semaphore>,
}

/// An open file that is already unlinked from its folder.
pub struct Download {
    pub name: String,
    file: File,
    bytes: u64,
}

/// A folder that is removed when it is dropped.
struct Scratch(PathBuf);

impl Drop for Scratch {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

fn remove(dir: &Path) {
    if let Err(error) = fs::remove_dir_all(dir)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(folder = %dir.display(), why = %error, "temporary files cannot be removed");
    }
}

impl Downloads {
    /// Removes what a desk that was killed has left behind. No other desk may use `data_dir`.
    pub fn new(data_dir: &Path) -> Downloads {
        let dir = data_dir.join("statements");
        remove(&dir);
        Downloads { dir, permits: Arc::new(Semaphore::new(MAX_CONCURRENT)) }
    }

    /// Waits for a turn to do long work.
    pub async fn turn(&self) -> Result<OwnedSemaphorePermit> {
        self.permits.clone().acquire_owned().await.map_err(|_| Error::bug())
    }

    /// Runs `work` on a blocking thread. It must write a file into the given new folder, and return the
    /// file's name. The thread owns the folder, so the folder is removed even if the browser disconnects.
    pub async fn write(
        &self,
        work: impl FnOnce(&Path) -> Result<String> + Send + 'static,
    ) -> Result<Download> {
        let permit = self.turn().await?;
        let dir = self.dir.join(Uuid::now_v7().to_string());
        let task = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            fs::create_dir_all(&dir).map_err(unwritten)?;
            let scratch = Scratch(dir);
            let name = work(&scratch.0)?;
            let file = File::open(scratch.0.join(&name)).map_err(unwritten)?;
            let bytes = file.metadata().map_err(unwritten)?.len();
            Ok(Download { name, file, bytes })
        });
        task.await.map_err(|_| Error::bug())?
    }
}

/// The error for a file that cannot be written. Only the log has the cause, which names the desk's folders.
pub fn unwritten(cause: impl Display) -> Error {
    tracing::error!(why = %cause, "a file cannot be written");
    let text =
        || tr!("the desk cannot write the file; its disk may be full. Tell the operators of the system");
    Error::new(StatusCode::INTERNAL_SERVER_ERROR, "STATEMENT_UNWRITTEN", text)
}

impl Download {
    /// Sends the file piece by piece. Its length lets the browser notice if it is cut off.
    pub fn into_response(self) -> Response {
        let media_type = match self.name.rsplit('.').next() {
            Some("xlsx") => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Some("csv") => "text/csv; charset=utf-8",
            _ => "application/zip",
        };
        let chunks = ReaderStream::with_capacity(tokio::fs::File::from_std(self.file), CHUNK_BYTES);
        let headers = [
            (header::CONTENT_TYPE, media_type.to_owned()),
            (header::CONTENT_LENGTH, self.bytes.to_string()),
            (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", self.name)),
        ];
        (headers, Body::from_stream(chunks)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_a_desk_that_was_killed_are_removed() {
        let data_dir = tempfile::tempdir().expect("a folder");
        let left = data_dir.path().join("statements/1");
        fs::create_dir_all(&left).expect("a folder");
        Downloads::new(data_dir.path());
        assert!(!left.exists());
    }
}
