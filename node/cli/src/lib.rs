//! The program `gongji`: runs a command, and ends with an exit code for scripts.

/// Writes a line to stderr.
///
/// The standard library's macro of this name panics if the reader of stderr has exited, and blocks
/// if the reader hangs. Neither may stop a node, or a command that has done its work.
macro_rules! eprintln {
    ($($text:tt)*) => { program::log::write_line(&format!($($text)*)) };
}

// Every module uses `tr!`.
#[macro_use]
extern crate program;

mod audit_report;
mod backup;
mod bench;
mod cli;
mod cli_error;
mod config;
mod connect;
mod demo;
mod fault;
#[cfg(test)]
mod golden;
mod json;
mod log_filter;
mod person_key;
mod platform;
mod progress;
#[cfg(test)]
mod published_names;
mod remote;
mod scheme;
mod show;
mod temp_dir;
#[cfg(test)]
mod texts;
mod version;

use cli_error::{CliError, Exit};
use program::log;
use spreadsheet::xlsx_errors::is_workbook_write_panic;
use std::io;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::process::ExitCode;
use std::sync::OnceLock;

#[cfg(not(test))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The error of `println!`, once it has failed.
static STDOUT_ERROR: OnceLock<String> = OnceLock::new();
/// The beginning of the standard library's message for such an error.
const STDOUT_ERROR_PREFIX: &str = "failed printing to stdout: ";
/// The exit code of a program that was ended by SIGPIPE. Most programs end so when nobody reads their output.
const BROKEN_PIPE_EXIT_CODE: u8 = 128 + 13;

/// Runs the command in the arguments of the process.
pub fn main() -> ExitCode {
    // Huge pages are disabled. With them, the allocator needs up to three times more memory,
    // because it has a heap for each thread. Clearing them also takes 5 % of the time under load.
    // The call fails on kernels without huge pages.
    rustix::thread::disable_transparent_huge_pages(true).ok();
    node::listener::raise_open_file_limit();
    let default_hook = panic::take_hook();
    panic::set_hook(Box::new(move |panic| match stdout_error(panic) {
        Some(cause) => _ = STDOUT_ERROR.set(cause),
        None if is_workbook_write_panic(panic) => {}
        None if log::is_initialized() => log::log_panic(panic),
        None => default_hook(panic),
    }));
    // Child processes and temporary directories are removed while the stack unwinds.
    let result = panic::catch_unwind(AssertUnwindSafe(cli::run));
    let code = match result {
        Ok(Ok(exit)) => exit.code(),
        Ok(Err(error)) => report(&error),
        Err(_) => match STDOUT_ERROR.get() {
            Some(cause) => report_output_failure(cause.contains("Broken pipe"), cause),
            None => Exit::Bug.code(),
        },
    };
    log::flush();
    ExitCode::from(code)
}

/// Reports the error of a command. Returns the exit code.
fn report(error: &anyhow::Error) -> u8 {
    if let Some(error) = error.downcast_ref::<CliError>() {
        eprintln!("{error}");
        return error.exit;
    }
    // Only writing the output fails with a bare I/O error. Network errors come as a `CliError` that names the
    // address.
    if let Some(cause) = error.downcast_ref::<io::Error>()
        && matches!(cause.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::StorageFull)
    {
        return report_output_failure(cause.kind() == io::ErrorKind::BrokenPipe, cause);
    }
    // An unexpected error is a bug, so the whole chain is shown.
    eprintln!("{}", tr!("error: {}", format!("{error:#}")));
    Exit::Bug.code()
}

/// Reports that the output could not be written. If its reader has only exited, as in `gongji
/// status | head -1`, nothing is reported. Returns the exit code.
fn report_output_failure(is_broken_pipe: bool, cause: impl std::fmt::Display) -> u8 {
    if is_broken_pipe {
        return BROKEN_PIPE_EXIT_CODE;
    }
    let error = CliError::new(Exit::InputOutput, tr!("cannot write the output")).because(cause);
    eprintln!("{}", error.next(tr!("write it to a place that has room: df -h")));
    Exit::InputOutput.code()
}

/// The error of `println!`, if this panic comes from it.
fn stdout_error(panic: &PanicHookInfo<'_>) -> Option<String> {
    panic.payload_as_str()?.strip_prefix(STDOUT_ERROR_PREFIX).map(str::to_owned)
}
