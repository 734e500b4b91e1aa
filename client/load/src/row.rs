//! A kind of rows, the verdict on a row, and the counts of verdicts.

use crate::agency::Agency;
use crate::table::{Rows, Table};
use client::v1::ExportTable;
use program::CliError;
use serde::{Deserialize, Serialize};
use spreadsheet::Kind;

/// A kind of row, and how it is read.
pub trait ReadRow: Sized + Send + 'static {
    const KIND: &'static Kind<'static>;

    /// Reads the current row. The error is the reason for which it is rejected.
    fn read(rows: &Rows) -> Result<Self, String>;
}

/// A kind of row that is loaded independently of the other rows.
#[allow(async_fn_in_trait, reason = "a load runs in one task, so its futures need not be Send")]
pub trait LoadRow: ReadRow {
    /// The name of the kind. It is a part of the name of the progress file.
    const NAME: &str;
    /// The table under which the ledger keeps the time of the last file.
    const TABLE: ExportTable;
    /// The most batches that are in flight. The version of the progress file must change with it.
    const MAX_BATCHES_IN_FLIGHT: usize;

    /// The verdict on a row with this amount, if an earlier, finished load of the file has accepted it.
    fn loaded_before(_fen: i64) -> Verdict {
        Verdict::AlreadyPresent(String::new())
    }

    /// Prepares the load of a file, or refuses all its rows.
    async fn prepare(_agency: &mut Agency, _table: &Table) -> Result<(), CliError> {
        Ok(())
    }

    /// Loads rows into the ledger, skipping the steps that are already done. Returns a verdict for each row.
    async fn load(agency: &Agency, rows: &[Self]) -> Result<Vec<Verdict>, CliError>;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The load has changed the ledger, which now has the row.
    Loaded,
    /// The ledger already had the row as it is. The value is the id of its person or its relation, or empty
    /// if an earlier load has finished the row.
    AlreadyPresent(String),
    /// The balance is zero, which needs no entry.
    Zero,
    /// The row is void, or only repeats another one.
    Skipped,
    /// The row has changed nothing, for this reason.
    Rejected(String),
    /// The ledger has the first step of the row, and has refused the second one.
    PartlyLoaded(String),
}

/// A number of rows, and the sum of their amounts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct RowSum {
    pub rows: u64,
    pub fen: i128,
}

impl RowSum {
    pub fn add(&mut self, other: RowSum) {
        self.rows += other.rows;
        self.fen += other.fen;
    }
}

/// The rows by their verdicts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct LoadTally {
    pub loaded: RowSum,
    /// The rows that were already present.
    pub there: RowSum,
    pub zero: RowSum,
    #[serde(default)]
    pub skipped: RowSum,
    pub rejected: RowSum,
    /// The number of rejected rows whose first step is in the ledger.
    pub partly: u64,
}

impl LoadTally {
    pub fn count(&mut self, verdict: &Verdict, fen: i64) {
        self.partly += u64::from(matches!(verdict, Verdict::PartlyLoaded(_)));
        let sum = match verdict {
            Verdict::Loaded => &mut self.loaded,
            Verdict::AlreadyPresent(_) => &mut self.there,
            Verdict::Zero => &mut self.zero,
            Verdict::Skipped => &mut self.skipped,
            Verdict::Rejected(_) | Verdict::PartlyLoaded(_) => &mut self.rejected,
        };
        sum.add(RowSum { rows: 1, fen: fen.into() });
    }

    pub fn all(&self) -> RowSum {
        let mut all = self.loaded;
        all.add(self.there);
        all.add(self.zero);
        all.add(self.skipped);
        all.add(self.rejected);
        all
    }

    pub fn rows(&self) -> u64 {
        self.all().rows
    }
}
