//! The limit of the bytes of one row. Without it, a quotation mark without its end would read a whole file into memory.

use spreadsheet::RowError;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const MAX_ROW_BYTES: u64 = 4 << 20;

/// The number of bytes that were read for the current row. A file and its reader share it.
#[derive(Clone, Default)]
pub struct RowLimit(Arc<AtomicU64>);

impl RowLimit {
    pub fn begin_row(&self) {
        self.0.store(0, Ordering::Relaxed);
    }

    /// Counts bytes that were read, and returns their number. Fails if the row has too many.
    pub fn count(&self, bytes: usize) -> io::Result<usize> {
        let total = self.0.fetch_add(bytes as u64, Ordering::Relaxed) + bytes as u64;
        if total > MAX_ROW_BYTES { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(bytes) }
    }
}

/// The message for an error in the row below a line.
pub fn explain(error: RowError, above: u64) -> String {
    match error {
        RowError::Io(error) if error.kind() == io::ErrorKind::FileTooLarge => {
            tr!("the row below line {above} has no end: is a quotation mark missing?", above)
        }
        error => error.into(),
    }
}
