//! Writes the log of the process to stderr, in a thread of its own.
//!
//! Logging never blocks or fails, even if the reader of stderr hangs or has exited. Lines may be lost instead.

mod repeats;

use crate::tr;
use parking_lot::{Condvar, Mutex};
use repeats::Repeats;
use serde::Deserialize;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::sync::OnceLock;
use std::time::Duration;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

pub use tracing_subscriber::filter::{LevelFilter, Targets};

/// The capacity of the queue of lines. Further lines are lost.
const MAX_QUEUED_BYTES: usize = 1 << 20;
/// The longest time between two checks for repeated warnings that must be reported.
const REPEATS_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for writing the last lines at the end of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

static LOG: OnceLock<Log> = OnceLock::new();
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

/// Parses the setting `log.level`: a level such as `info`, or levels by module, such as `info,node::raft=debug`.
pub fn parse_filter(text: &str) -> Result<Targets, String> {
    let directives: Vec<&str> =
        text.split(',').map(str::trim).filter(|directive| !directive.is_empty()).collect();
    // The library would take a misspelt level for the name of a module, and drop the lines of all other modules.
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
    let log = writer();
    let lines = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(|| LineWriter(log))
        .log_internal_errors(false);
    match format {
        LogFormat::Text => lines.with_ansi(false).finish().with(log.repeats.clone()).with(filter).init(),
        LogFormat::Json => lines.json().finish().with(log.repeats.clone()).with(filter).init(),
    }
}

/// Starts the thread of the log before [`init`], so that [`write_line`] cannot block from now on. `observer` gets a copy
/// of every line.
pub fn start_with_observer(observer: fn(&[u8])) {
    OBSERVER.get_or_init(|| observer);
    writer();
}

/// Returns the log, and starts its thread at the first call.
fn writer() -> &'static Log {
    LOG.get_or_init(|| {
        append_to_stderr();
        std::thread::spawn(|| LOG.wait().write_to(io::stderr()));
        Log::default()
    })
}

/// Makes every write go to the end of stderr if it is a file. With `2>log`, the shell does not open the file in this
/// mode, and a write after logrotate has truncated the file (`copytruncate`) would leave a hole.
fn append_to_stderr() {
    let stderr = io::stderr();
    if let Ok(flags) = rustix::fs::fcntl_getfl(&stderr) {
        // If the system refuses, only the beginning of a rotated file is wrong.
        rustix::fs::fcntl_setfl(&stderr, flags | rustix::fs::OFlags::APPEND).ok();
    }
}

/// Writes a line to stderr, through the queue if the log has started. Errors are ignored.
pub fn write_line(text: &str) {
    let line = format!("{text}\n");
    match LOG.get() {
        Some(log) => log.enqueue(line.as_bytes()),
        None => {
            // The reader may have exited.
            io::stderr().write_all(line.as_bytes()).ok();
        }
    }
}

/// True once [`init`] has run.
pub fn is_initialized() -> bool {
    LOG.get().is_some() && tracing::dispatcher::has_been_set()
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

/// Waits until the queued lines are written, or until a short timeout has passed.
pub fn flush() {
    if let Some(log) = LOG.get() {
        log.wait_until_written(FLUSH_TIMEOUT);
    }
}

/// The state that the logging threads share with the thread that writes to stderr.
#[derive(Default)]
struct Log {
    queue: Mutex<Queue>,
    queue_changed: Condvar,
    repeats: Repeats,
}

#[derive(Default)]
struct Queue {
    lines: Vec<u8>,
    /// The number of lost lines that were not reported yet.
    lost: usize,
    /// True while the thread writes the lines that it has taken.
    is_writing: bool,
}

impl Log {
    fn enqueue(&self, line: &[u8]) {
        if let Some(observer) = OBSERVER.get() {
            observer(line);
        }
        let mut queue = self.queue.lock();
        if queue.lines.len() + line.len() > MAX_QUEUED_BYTES {
            queue.lost += 1;
        } else {
            queue.lines.extend_from_slice(line);
            self.queue_changed.notify_all();
        }
    }

    /// Writes lines as they arrive, for ever.
    fn write_to(&self, mut output: impl Write) {
        loop {
            let lines = self.take();
            if !lines.is_empty() {
                let result = output.write_all(&lines);
                self.finish_write(&lines, &result);
            }
            self.repeats.report();
        }
    }

    /// Takes all queued lines. Returns nothing if no line arrives for a while.
    fn take(&self) -> Vec<u8> {
        let mut queue = self.queue.lock();
        if queue.lines.is_empty() {
            self.queue_changed.wait_for(&mut queue, REPEATS_CHECK_INTERVAL);
        }
        queue.is_writing = !queue.lines.is_empty();
        std::mem::take(&mut queue.lines)
    }

    /// Counts the lines of a failed write as lost. After a successful one, it reports the lines that were lost before.
    fn finish_write(&self, lines: &[u8], result: &io::Result<()>) {
        let mut queue = self.queue.lock();
        queue.is_writing = false;
        self.queue_changed.notify_all();
        if result.is_err() {
            queue.lost += lines.iter().filter(|byte| **byte == b'\n').count();
            return;
        }
        let lost = std::mem::take(&mut queue.lost);
        drop(queue);
        if lost > 0 {
            tracing::warn!(lines = lost, "log lines were lost: stderr did not accept them");
        }
    }

    fn wait_until_written(&self, timeout: Duration) {
        let mut queue = self.queue.lock();
        let is_busy = |queue: &mut Queue| queue.is_writing || !queue.lines.is_empty();
        // The lines are lost once the timeout has passed.
        self.queue_changed.wait_while_for(&mut queue, is_busy, timeout);
    }
}

/// Takes the line of one event from the formatter.
struct LineWriter(&'static Log);

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.enqueue(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, Read};
    use tracing::Level;

    fn start_log(output: impl Write + Send + 'static) -> &'static Log {
        let log: &'static Log = Box::leak(Box::default());
        std::thread::spawn(move || log.write_to(output));
        log
    }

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

    #[test]
    fn a_reader_that_is_stuck_blocks_nobody_and_costs_lines_only() {
        let (reader, writer) = io::pipe().expect("a pipe");
        let log = start_log(writer);
        let line = [b"x".repeat(1_023), b"\n".to_vec()].concat();
        // These are more lines than the pipe and the queue can hold.
        for _ in 0..4_096 {
            log.enqueue(&line);
        }
        let lost = log.queue.lock().lost;
        assert!(lost > 0 && log.queue.lock().lines.len() <= MAX_QUEUED_BYTES);
        log.wait_until_written(Duration::from_millis(1));

        // Every queued line arrives complete once the reader continues.
        let mut lines = BufReader::new(reader).lines();
        for _ in 0..4_096 - lost {
            assert_eq!(lines.next().expect("a line").expect("it is read").len(), 1_023);
        }
        log.wait_until_written(Duration::from_secs(60));
        assert_eq!(log.queue.lock().lost, 0, "the number of lost lines was not reported");
    }

    #[test]
    fn a_reader_that_is_gone_costs_lines_only() {
        let (reader, writer) = io::pipe().expect("a pipe");
        let log = start_log(writer);
        log.enqueue(b"first\n");
        let mut first = [0; 6];
        (&reader).read_exact(&mut first).expect("it is read");
        drop(reader);

        log.enqueue(b"second\nthird\n");
        log.wait_until_written(Duration::from_secs(60));
        assert_eq!(log.queue.lock().lost, 2);
    }
}
