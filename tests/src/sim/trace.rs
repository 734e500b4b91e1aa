//! The history of the simulated clients, and the trace of everything that happens.

use crate::read_values::ObservedRead;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::fmt;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;
use testbed::history::Op;
use tokio::time::Instant;

/// The calls of all clients.
#[derive(Clone, Debug, Default)]
pub struct SimHistory {
    /// In the order in which they were first sent.
    pub ops: Vec<Op>,
    /// In the order of their answers.
    pub reads: Vec<ObservedRead>,
}

/// The lines of a trace that are kept or printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TraceMode {
    /// Keeps the last lines.
    Last,
    /// Keeps all lines.
    All,
    /// Prints all lines at once.
    Print,
}

const MAX_RECENT_LINES: usize = 200;

/// The trace of a simulation: a hash of all lines, the last lines, and the clients' history.
#[derive(Clone)]
pub struct Trace(Arc<Mutex<TraceState>>);

struct TraceState {
    started: Instant,
    hash: blake3::Hasher,
    last: VecDeque<String>,
    all: Option<String>,
    is_printed: bool,
    line_count: u64,
    history: SimHistory,
}

impl Trace {
    /// Starts an empty trace.
    pub fn begin(mode: TraceMode) -> Trace {
        Trace(Arc::new(Mutex::new(TraceState {
            started: Instant::now(),
            hash: blake3::Hasher::new(),
            last: VecDeque::new(),
            all: (mode == TraceMode::All).then(String::new),
            is_printed: mode == TraceMode::Print,
            line_count: 0,
            history: SimHistory::default(),
        })))
    }

    /// The time since the start.
    pub fn now(&self) -> Duration {
        self.0.lock().started.elapsed()
    }

    /// Adds a line.
    pub fn note(&self, message: fmt::Arguments<'_>) {
        let mut state = self.0.lock();
        let state = &mut *state;
        let micros = state.started.elapsed().as_micros();
        let mut line = String::with_capacity(120);
        write!(line, "{:>4}.{:06} {message}", micros / 1_000_000, micros % 1_000_000).ok();
        state.hash.update(line.as_bytes());
        state.hash.update(b"\n");
        state.line_count += 1;
        if state.is_printed {
            println!("{line}");
        }
        if let Some(all) = &mut state.all {
            all.push_str(&line);
            all.push('\n');
        }
        if state.last.len() == MAX_RECENT_LINES {
            state.last.pop_front();
        }
        state.last.push_back(line);
    }

    /// Reads or changes the clients' history.
    pub fn history<T>(&self, work: impl FnOnce(&mut SimHistory) -> T) -> T {
        work(&mut self.0.lock().history)
    }

    /// The hash of all lines so far.
    pub fn hash(&self) -> String {
        self.0.lock().hash.finalize().to_hex()[..16].to_string()
    }

    /// The number of lines.
    pub fn lines(&self) -> u64 {
        self.0.lock().line_count
    }

    pub fn last(&self) -> Vec<String> {
        self.0.lock().last.iter().cloned().collect()
    }

    /// All lines, if they were kept.
    pub fn all(&self) -> Option<String> {
        self.0.lock().all.clone()
    }
}

/// Adds a line to the trace. Takes arguments like `format!`.
#[macro_export]
macro_rules! note {
    ($trace:expr, $($what:tt)*) => { $trace.note(format_args!($($what)*)) };
}
