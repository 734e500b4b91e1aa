//! The program `gongji`: runs a command, and ends with an exit code for scripts.

/// Writes a line to stderr.
///
/// The standard library's macro of this name panics if the reader of stderr has exited, and waits
/// if the reader hangs. Neither may stop a node, or a command that has done its work.
macro_rules! eprintln {
    ($($text:tt)*) => { $crate::log::line(&format!($($text)*)) };
}

#[macro_use]
mod language;

mod bench;
mod book;
mod cli;
mod cli_error;
mod config;
mod demo;
mod files;
#[cfg(test)]
mod golden;
mod json;
mod log;
#[cfg(test)]
mod names;
mod person_key;
mod provinces;
mod remote;
#[cfg(test)]
mod saved;
mod scheme;
mod show;
mod statement;
mod table;
mod temp_dir;
mod text;
#[cfg(test)]
mod texts;
mod version;
mod yuan;

use cli_error::{CliError, Exit};
use std::io;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::process::ExitCode;
use std::sync::OnceLock;

#[cfg(not(test))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The error of `println!`, once it has failed.
static UNPRINTED: OnceLock<String> = OnceLock::new();
/// The beginning of the standard library's message for such an error.
const UNPRINTED_TEXT: &str = "failed printing to stdout: ";
/// The exit code of a program that was ended by SIGPIPE. Most programs end so when nobody reads their output.
const READER_GONE: u8 = 128 + 13;

fn main() -> ExitCode {
    // Huge pages are disabled. With them, the allocator needs up to three times more memory,
    // because it has a heap for each thread. Clearing them also takes 5 % of the time under load.
    // The call fails on kernels without huge pages.
    rustix::thread::disable_transparent_huge_pages(true).ok();
    node::listener::raise_open_files();
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |panic| match unprinted(panic) {
        Some(why) => _ = UNPRINTED.set(why),
        None if files::is_unspooled(panic) => {}
        None if log::is_on() => log::panicked(panic),
        None => usual(panic),
    }));
    // Child processes and temporary directories are removed while the stack unwinds.
    let ran = panic::catch_unwind(AssertUnwindSafe(cli::run));
    let code = match ran {
        Ok(Ok(exit)) => exit.code(),
        Ok(Err(error)) => report(&error),
        Err(_) => match UNPRINTED.get() {
            Some(why) => output_failed(why.contains("Broken pipe"), why),
            None => Exit::Bug.code(),
        },
    };
    log::finish();
    ExitCode::from(code)
}

/// Reports the error of a command. Returns the exit code.
fn report(error: &anyhow::Error) -> u8 {
    if let Some(problem) = error.downcast_ref::<CliError>() {
        eprintln!("{problem}");
        return problem.exit;
    }
    // Only output fails in this way. Network errors come as a `CliError` that names the place.
    if let Some(why) = error.downcast_ref::<io::Error>()
        && matches!(why.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::StorageFull)
    {
        return output_failed(why.kind() == io::ErrorKind::BrokenPipe, why);
    }
    // An unexpected error is a bug, so the whole chain is shown.
    eprintln!("{}", tr!("error: {}", format!("{error:#}")));
    Exit::Bug.code()
}

/// Reports that the output could not be written. If its reader has only exited, as in `gongji
/// status | head -1`, nothing is reported. Returns the exit code.
fn output_failed(reader_gone: bool, why: impl std::fmt::Display) -> u8 {
    if reader_gone {
        return READER_GONE;
    }
    let problem = CliError::new(Exit::InputOutput, tr!("cannot write the output")).because(why);
    eprintln!("{}", problem.next(tr!("write it to a place that has room: df -h")));
    Exit::InputOutput.code()
}

/// The error of `println!`, if this panic comes from it.
fn unprinted(panic: &PanicHookInfo<'_>) -> Option<String> {
    panic.payload_as_str()?.strip_prefix(UNPRINTED_TEXT).map(str::to_owned)
}
