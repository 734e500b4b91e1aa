//! Writes the log of the process to stderr, in a thread of its own.
//!
//! Logging never waits or fails, even if the reader of stderr hangs or has exited. Lines may be lost instead.

mod modules;
mod repeats;

use parking_lot::{Condvar, Mutex};
use repeats::Repeats;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::sync::OnceLock;
use std::time::Duration;
use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// The most bytes of lines that wait to be written. Further lines are lost.
const WAITING_MAX: usize = 1 << 20;
/// The interval at which repeated warnings are checked.
const LOOK: Duration = Duration::from_secs(1);
/// The longest time for writing the last lines at the end of the process.
const LAST_LINES: Duration = Duration::from_secs(1);

static LOG: OnceLock<Log> = OnceLock::new();

/// Sends log lines to stderr. `filter` selects them, and `json` sets their format.
pub fn to_stderr(filter: &str, json: bool) -> Result<(), String> {
    // The library takes a misspelt level for the name of a module, and drops everything else.
    let is_level = |part: &&str| part.contains('=') || part.trim().parse::<LevelFilter>().is_ok();
    if let Some(wrong) = filter.split(',').find(|part| !is_level(part)) {
        return Err(format!("{} is not a level", wrong.trim()));
    }
    let filter: Targets = node::raft::with_quiet_libraries(&modules::with_moved(filter))
        .parse()
        .map_err(|problem: ParseError| problem.to_string())?;
    let log = start();
    let lines = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(|| LineWriter(log))
        .log_internal_errors(false);
    let installed = match json {
        true => lines.json().finish().with(log.repeats.clone()).with(filter).try_init(),
        false => lines.with_ansi(false).finish().with(log.repeats.clone()).with(filter).try_init(),
    };
    installed.map_err(|problem| problem.to_string())
}

/// Starts the thread that writes everything for stderr from now on.
pub fn start() -> &'static Log {
    LOG.get_or_init(|| {
        append_to_stderr();
        std::thread::spawn(|| LOG.wait().write_to(io::stderr()));
        Log::default()
    })
}

/// Writes at the end of stderr if it is a file, also after logrotate has cut the file (`copytruncate`). With `2>log`, the
/// shell lets programs write where they wrote last.
fn append_to_stderr() {
    let stderr = io::stderr();
    if let Ok(flags) = rustix::fs::fcntl_getfl(&stderr) {
        // If the system refuses, only the beginning of a rotated file is wrong.
        rustix::fs::fcntl_setfl(&stderr, flags | rustix::fs::OFlags::APPEND).ok();
    }
}

/// Writes a line to stderr. Errors are ignored.
pub fn line(text: &str) {
    let line = format!("{text}\n");
    match LOG.get() {
        Some(log) => log.add(line.as_bytes()),
        None => {
            // The reader may have exited.
            io::stderr().write_all(line.as_bytes()).ok();
        }
    }
}

/// True once this process has a log.
pub fn is_on() -> bool {
    LOG.get().is_some() && tracing::dispatcher::has_been_set()
}

/// Logs a panic, with a backtrace if `RUST_BACKTRACE` asks for one.
pub fn panicked(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    let thread = thread.name().unwrap_or("without a name");
    let from = Backtrace::capture();
    match from.status() {
        BacktraceStatus::Captured => tracing::error!("thread '{thread}' {panic}\n{from}"),
        _ => tracing::error!("thread '{thread}' {panic}"),
    }
}

/// Waits a moment for the last lines to be written.
pub fn finish() {
    if let Some(log) = LOG.get() {
        log.wait_until_written(LAST_LINES);
    }
}

/// Lines that wait to be written to stderr.
#[derive(Default)]
pub struct Log {
    waiting: Mutex<Waiting>,
    changed: Condvar,
    repeats: Repeats,
}

#[derive(Default)]
struct Waiting {
    lines: Vec<u8>,
    /// The number of lost lines that were not reported yet.
    lost: usize,
    /// True while the thread is writing.
    writing: bool,
}

impl Log {
    fn add(&self, line: &[u8]) {
        node::health::process::record_log(line);
        let mut waiting = self.waiting.lock();
        if waiting.lines.len() + line.len() > WAITING_MAX {
            waiting.lost += 1;
        } else {
            waiting.lines.extend_from_slice(line);
            self.changed.notify_all();
        }
    }

    /// Writes lines as they arrive, for ever.
    fn write_to(&self, mut out: impl Write) {
        loop {
            let lines = self.take();
            if !lines.is_empty() {
                let written = out.write_all(&lines);
                self.written(&lines, written.is_ok());
            }
            self.repeats.report();
        }
    }

    /// Takes all waiting lines. Returns nothing if no line arrives for a while.
    fn take(&self) -> Vec<u8> {
        let mut waiting = self.waiting.lock();
        if waiting.lines.is_empty() {
            self.changed.wait_for(&mut waiting, LOOK);
        }
        waiting.writing = !waiting.lines.is_empty();
        std::mem::take(&mut waiting.lines)
    }

    fn written(&self, lines: &[u8], well: bool) {
        let mut waiting = self.waiting.lock();
        waiting.writing = false;
        self.changed.notify_all();
        if !well {
            waiting.lost += lines.iter().filter(|byte| **byte == b'\n').count();
            return;
        }
        let lost = std::mem::take(&mut waiting.lost);
        drop(waiting);
        if lost > 0 {
            tracing::warn!(lines = lost, "log lines were lost: stderr did not accept them");
        }
    }

    fn wait_until_written(&self, limit: Duration) {
        let mut waiting = self.waiting.lock();
        let busy = |waiting: &mut Waiting| waiting.writing || !waiting.lines.is_empty();
        // The lines are lost once the time is up.
        self.changed.wait_while_for(&mut waiting, busy, limit);
    }
}

/// Takes the line of one event from the formatter.
struct LineWriter(&'static Log);

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.add(line);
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

    fn started(out: impl Write + Send + 'static) -> &'static Log {
        let log: &'static Log = Box::leak(Box::default());
        std::thread::spawn(move || log.write_to(out));
        log
    }

    #[test]
    fn a_misspelt_level_does_not_silence_the_log() {
        assert_eq!(to_stderr("node=debug, inof", false), Err("inof is not a level".into()));
    }

    #[test]
    fn a_reader_that_is_stuck_holds_nobody_up_and_costs_lines_only() {
        let (reader, writer) = io::pipe().expect("a pipe");
        let log = started(writer);
        let line = [b"x".repeat(1_023), b"\n".to_vec()].concat();
        // These are more lines than the pipe and the queue can hold.
        for _ in 0..4_096 {
            log.add(&line);
        }
        let lost = log.waiting.lock().lost;
        assert!(lost > 0 && log.waiting.lock().lines.len() <= WAITING_MAX);
        log.wait_until_written(Duration::from_millis(1));
        // Every line that was kept arrives complete once the reader continues.
        let mut lines = BufReader::new(reader).lines();
        for _ in 0..4_096 - lost {
            assert_eq!(lines.next().expect("a line").expect("it is read").len(), 1_023);
        }
        log.wait_until_written(Duration::from_secs(60));
        assert_eq!(log.waiting.lock().lost, 0, "the number of lost lines was not told");
    }

    #[test]
    fn a_reader_that_is_gone_costs_lines_only() {
        let (reader, writer) = io::pipe().expect("a pipe");
        let log = started(writer);
        log.add(b"first\n");
        let mut first = [0; 6];
        (&reader).read_exact(&mut first).expect("it is read");
        drop(reader);
        log.add(b"second\nthird\n");
        log.wait_until_written(Duration::from_secs(60));
        assert_eq!(log.waiting.lock().lost, 2);
    }
}
