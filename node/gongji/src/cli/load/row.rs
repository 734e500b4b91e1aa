//! A kind of rows, the verdict on a row, and the counts of verdicts.

use super::agency::Agency;
use crate::book::BookRows;
use crate::cli_error::CliError;
use serde::{Deserialize, Serialize};

/// A row that was read.
pub trait LoadRow: Sized + Send + 'static {
    /// The name of the command.
    const NAME: &str;
    /// The sets of columns of which a file must have one.
    const LAYOUTS: &[&[&str]];
    /// The columns that may have the amount. The first one that the file has counts.
    const AMOUNT_COLUMNS: &[&str];
    /// The most batches that are under way.
    const MAX_BATCHES_IN_FLIGHT: usize;

    /// Reads the current row. The error is the reason for which it is rejected.
    fn read(rows: &BookRows) -> Result<Self, String>;

    /// A number that two rows share if they are about the same thing.
    fn key(&self) -> u128;

    /// The verdict on a row with this amount that an earlier load has not rejected.
    fn loaded_before(_fen: i64) -> Verdict {
        Verdict::AlreadyPresent(String::new())
    }

    /// Prepares the load of so many rows, or refuses all of them.
    async fn prepare(agency: &mut Agency, rows: u64) -> Result<(), CliError>;

    /// Brings rows into the ledger, whichever of their steps were done before. Returns a verdict for each.
    async fn load(agency: &Agency, rows: &[Self]) -> Result<Vec<Verdict>, CliError>;
}

/// The amount of the current row, also of one that is rejected. None if it cannot be read.
pub fn row_amount<R: LoadRow>(rows: &BookRows) -> Option<i64> {
    let column = rows.first_of(R::AMOUNT_COLUMNS).filter(|column| !rows.text(column).is_empty());
    column.map_or(Some(0), |column| rows.fen(column).ok())
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The load has changed the ledger, which now has the row.
    Loaded,
    /// The ledger had the row as it is. This is the id of its person or its relation.
    AlreadyPresent(String),
    /// The balance is zero, which needs no entry.
    Zero,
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
    pub there: RowSum,
    pub zero: RowSum,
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
            Verdict::Rejected(_) | Verdict::PartlyLoaded(_) => &mut self.rejected,
        };
        sum.add(RowSum { rows: 1, fen: fen.into() });
    }

    pub fn all(&self) -> RowSum {
        let mut all = self.loaded;
        [self.there, self.zero, self.rejected].into_iter().for_each(|sum| all.add(sum));
        all
    }

    pub fn rows(&self) -> u64 {
        self.all().rows
    }
}
