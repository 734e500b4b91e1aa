//! The messages and the progress of a load, for a caller that wants to show them.

/// The receiver of everything that a load reports while it runs. Texts are in the language of the user.
pub trait Observer {
    /// Receives a fact that the user should know, such as the columns that are not read.
    fn notice(&self, text: &str);

    fn warning(&self, text: &str);

    /// Begins a pass over the rows of the file. `total` is their number, if it is known. The pass ends when
    /// the returned value is dropped.
    fn begin_pass(&self, step: String, total: Option<u64>) -> Box<dyn PassProgress>;
}

/// The progress of one pass over the rows.
pub trait PassProgress {
    /// Skips rows that an earlier run has finished, so that they do not count for the speed.
    fn start_at(&mut self, rows: u64);

    /// Sets the number of finished rows.
    fn set(&mut self, rows: u64);
}

/// An observer that ignores everything.
pub struct Silent;

impl Observer for Silent {
    fn notice(&self, _text: &str) {}

    fn warning(&self, _text: &str) {}

    fn begin_pass(&self, _step: String, _total: Option<u64>) -> Box<dyn PassProgress> {
        Box::new(Silent)
    }
}

impl PassProgress for Silent {
    fn start_at(&mut self, _rows: u64) {}

    fn set(&mut self, _rows: u64) {}
}
