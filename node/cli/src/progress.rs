//! Shows how far a pass over the rows of a file has come.

use crate::show::{self, progress_bar};
use indicatif::ProgressBar;
use load::{Observer, PassProgress};
use std::time::{Duration, Instant};

/// The interval between two lines of progress, where there is no terminal for a bar.
const PROGRESS_LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Shows the messages and the progress of reading a table on stderr.
pub struct TerminalObserver;

impl Observer for TerminalObserver {
    fn notice(&self, text: &str) {
        eprintln!("{text}");
    }

    fn warning(&self, text: &str) {
        show::warning(text);
    }

    fn begin_pass(&self, step: String, total: Option<u64>) -> Box<dyn PassProgress> {
        Box::new(RowProgress::new(step, total))
    }
}

/// The progress of a pass over many rows: a bar on a terminal, and otherwise a line every ten seconds.
pub struct RowProgress {
    bar: ProgressBar,
    step: String,
    total: Option<u64>,
    last_report: Instant,
}

impl RowProgress {
    pub fn new(step: String, total: Option<u64>) -> RowProgress {
        let template =
            if total.is_some() { "{msg} {wide_bar} {pos}/{len}  {eta}" } else { "{spinner} {msg} {pos}" };
        let bar = progress_bar(template).with_message(step.clone());
        if let Some(total) = total {
            bar.set_length(total);
        }
        RowProgress { bar, step, total, last_report: Instant::now() }
    }
}

impl PassProgress for RowProgress {
    fn start_at(&mut self, rows: u64) {
        self.bar.set_position(rows);
        self.bar.reset_eta();
    }

    fn set(&mut self, rows: u64) {
        self.bar.set_position(rows);
        if self.last_report.elapsed() >= PROGRESS_LINE_INTERVAL && self.bar.is_hidden() {
            self.last_report = Instant::now();
            let step = &self.step;
            let text = match self.total {
                Some(total) => tr!("{step}: {rows} of {count} rows", step, rows, total),
                None => tr!("{step}: {rows} rows", step, rows),
            };
            eprintln!("{text}");
        }
    }
}

impl Drop for RowProgress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}
