//! Writes the log of the process to stderr, in a thread of its own.
//!
//! Logging never blocks or fails, even if the reader of stderr hangs or has exited. Lines may be lost
//! instead.

mod throttle;

use crate::tr;
use parking_lot::Mutex;
use serde::Deserialize;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::sync::{OnceLock, mpsc};
use std::time::Duration;
use throttle::EventKind;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

pub use throttle::Throttle;
pub use tracing_subscriber::filter::{LevelFilter, Targets};

/// The capacity of the queue of lines. Further lines are lost.
const MAX_QUEUED_LINES: usize = 4_096;
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

static QUEUE: OnceLock<NonBlocking> = OnceLock::new();
/// Ends the thread of the log when it is dropped.
static WORKER: Mutex<Option<WorkerGuard>> = Mutex::new(None);
static OBSERVER: OnceLock<fn(&[u8])> = OnceLock::new();

/// The section `[log]` of a settings file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogSettings {
    /// A level, or levels by module. See [`parse_filter`].
    pub level: String,
    pub format: LogFormat,
}

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings { level: "info".into(), format: LogFormat::Text }
    }
}

/// The format of the log's lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    Text,
    Json,
}

/// Parses the setting `log.level`: a level such as `info`, or levels by module, such as
/// `info,node::raft=debug`.
pub fn parse_filter(text: &str) -> Result<Targets, String> {
    let directives: Vec<&str> =
        text.split(',').map(str::trim).filter(|directive| !directive.is_empty()).collect();
    // The library would take a misspelt level for the name of a module, and drop the lines of all other
    // modules.
    for directive in &directives {
        let level = directive.rsplit_once('=').map_or(*directive, |(_, level)| level);
        if level.parse::<LevelFilter>().is_err() {
            return Err(tr!("{level} is not a level; the levels are error, warn, info, debug, trace", level));
        }
    }
    directives.join(",").parse().map_err(|error: ParseError| error.to_string())
}

/// Begins to log the events that pass a filter.
///
/// # Panics
/// The process has a log already.
pub fn init(filter: Targets, format: LogFormat) {
    start_thread();
    let throttle = Throttle::<EventKind>::default();
    let lines = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(|| LineWriter)
        .log_internal_errors(false);
    match format {
        LogFormat::Text => lines.with_ansi(false).finish().with(throttle).with(filter).init(),
        LogFormat::Json => lines.json().finish().with(throttle).with(filter).init(),
    }
}

/// Starts the thread of the log before [`init`], so that [`write_line`] cannot block from now on. `observer`
/// gets a copy of every line.
pub fn start_with_observer(observer: fn(&[u8])) {
    OBSERVER.get_or_init(|| observer);
    start_thread();
}

fn start_thread() {
    QUEUE.get_or_init(|| {
        append_to_stderr();
        let builder = NonBlockingBuilder::default().buffered_lines_limit(MAX_QUEUED_LINES);
        let (queue, worker) = builder.finish(Stderr { reported_losses: 0 });
        *WORKER.lock() = Some(worker);
        queue
    });
}

/// Makes every write go to the end of stderr if it is a file. With `2>log`, the shell does not open the file
/// in this mode, and a write after logrotate has truncated the file (`copytruncate`) would leave a hole.
fn append_to_stderr() {
    let stderr = io::stderr();
    if let Ok(flags) = rustix::fs::fcntl_getfl(&stderr) {
        // If this fails, the only harm is a hole at the start of a rotated file.
        rustix::fs::fcntl_setfl(&stderr, flags | rustix::fs::OFlags::APPEND).ok();
    }
}

/// Writes a line to stderr, through the queue if the log has started. Errors are ignored.
pub fn write_line(text: &str) {
    // The reader may have exited.
    LineWriter.write_all(format!("{text}\n").as_bytes()).ok();
}

/// True once [`init`] has run.
pub fn is_initialized() -> bool {
    QUEUE.get().is_some() && tracing::dispatcher::has_been_set()
}

/// Logs a panic, with a backtrace if `RUST_BACKTRACE` asks for one.
pub fn log_panic(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    let thread = thread.name().unwrap_or("without a name");
    let backtrace = Backtrace::capture();
    match backtrace.status() {
        BacktraceStatus::Captured => {
            tracing::error!("thread '{thread}' {panic}\n{backtrace}")
        }
        _ => tracing::error!("thread '{thread}' {panic}"),
    }
}

/// Ends the log. Waits until the queued lines are written, or until a short timeout has passed.
pub fn flush() {
    let Some(worker) = WORKER.lock().take() else { return };
    // If the queue is full, the library says so on stdout, which may hang, too.
    let (done, ended) = mpsc::channel::<()>();
    std::thread::spawn(move || drop((worker, done)));
    ended.recv_timeout(FLUSH_TIMEOUT).ok();
}

/// Takes whole lines, and queues them if the log has started.
struct LineWriter;

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if let Some(observer) = OBSERVER.get() {
            observer(line);
        }
        QUEUE.get().map_or_else(|| io::stderr().write(line), |queue| queue.clone().write(line))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The output of the log's thread, which flushes it whenever the queue is empty.
struct Stderr {
    reported_losses: usize,
}

impl Write for Stderr {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        io::stderr().write(line)
    }

    fn flush(&mut self) -> io::Result<()> {
        let lost = QUEUE.get().map_or(0, |queue| queue.error_counter().dropped_lines());
        if let lines @ 1.. = lost - std::mem::replace(&mut self.reported_losses, lost) {
            tracing::warn!(lines, "log lines were lost: stderr did not accept them");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn a_misspelt_level_does_not_silence_the_log() {
        for filter in ["warning", "node=debug, warning", "info,node=warning"] {
            let error = parse_filter(filter).expect_err(filter);
            assert!(error.starts_with("warning is not a level"), "{error}");
        }
        let filter = parse_filter("WARN, node=debug,").expect("a filter");
        assert!(
            filter.would_enable("node::raft", &Level::DEBUG) && !filter.would_enable("state", &Level::INFO)
        );
    }
}
