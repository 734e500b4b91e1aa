//! Turns the failures of rust_xlsxwriter into errors. It keeps the rows of a large sheet in a temporary file,
//! and panics if it cannot write that file, for example on a full disk.

use program::CliError;
use rust_xlsxwriter::XlsxError;
use std::io;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::path::Path;
use zip::result::ZipError;

/// Runs code that writes the workbook at `path`. An I/O error is returned as an error, even if it came as a
/// panic.
pub fn catch_workbook_errors<T>(
    path: &Path,
    write: impl FnOnce() -> anyhow::Result<T>,
) -> Result<T, CliError> {
    let error = match panic::catch_unwind(AssertUnwindSafe(write)) {
        Ok(Ok(written)) => return Ok(written),
        Ok(Err(error)) => to_io_error(error),
        Err(panic) => match panic.downcast_ref::<String>().and_then(|text| os_error_in(text)) {
            Some(error) => error,
            None => panic::resume_unwind(panic),
        },
    };
    Err(program::files::write_error(path, &error))
}

/// True for a panic that [`catch_workbook_errors`] returns as an error. A panic hook should not print it.
pub fn is_workbook_write_panic(panic: &PanicHookInfo<'_>) -> bool {
    panic.location().is_some_and(|location| location.file().contains("rust_xlsxwriter"))
        && panic.payload_as_str().and_then(os_error_in).is_some()
}

fn to_io_error(error: anyhow::Error) -> io::Error {
    match error.downcast() {
        Ok(XlsxError::IoError(error) | XlsxError::TempFileError(_, error)) => error,
        Ok(XlsxError::ZipError(ZipError::Io(error))) => error,
        Ok(error) => io::Error::other(error),
        Err(error) => io::Error::other(error),
    }
}

/// Extracts the OS error from a panic message.
fn os_error_in(message: &str) -> Option<io::Error> {
    let (_, details) = message.split_once("Os { code: ")?;
    let (code, _) = details.split_once(',')?;
    code.parse().ok().map(io::Error::from_raw_os_error)
}
