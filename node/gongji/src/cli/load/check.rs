//! The first pass: reads every row, adds them up, and finds those that stand twice.

use super::row::{LoadRow, row_amount};
use crate::book::sorter::{ExternalSorter, SortRow};
use crate::book::{Book, BookRows};
use crate::cli_error::{CliError, Exit};
use crate::show::{self, RowProgress};
use crate::yuan;
use std::sync::Arc;

/// The findings of the first pass.
#[derive(Clone, Default)]
pub struct CheckedFile {
    pub count: u64,
    fen: i128,
    /// The number of amounts that cannot be read, and the line of the first one.
    unreadable: Option<(u64, u64)>,
    /// The lines that repeat an earlier one, in order, each with that one.
    duplicates: Arc<Vec<(u64, u64)>>,
    /// True if most rows with Chinese are GB18030.
    pub has_gbk: bool,
}

impl CheckedFile {
    pub fn read<R: LoadRow>(book: &mut Book) -> Result<CheckedFile, CliError> {
        let mut rows = book.rows()?;
        let mut checked = CheckedFile::default();
        let mut gbk_majority = 0_i64;
        let unknown = rows.unknown_headings();
        if !unknown.is_empty() {
            eprintln!("{}", tr!("these columns are not read: {}", unknown.join(&tr!(", "))));
        }
        let mut sorter = ExternalSorter::beside(&book.path);
        let mut progress = RowProgress::new(tr!("checking"), None);
        while rows.advance()? {
            checked.count += 1;
            progress.set(checked.count);
            gbk_majority += rows.is_gbk().map_or(0, |is_gbk| if is_gbk { 1 } else { -1 });
            match row_amount::<R>(&rows) {
                Some(fen) => checked.fen += i128::from(fen),
                None => checked.unreadable.get_or_insert((0, rows.line())).0 += 1,
            }
            if let Ok(row) = R::read(&rows) {
                sorter.add(SortRow { key: row.key(), line: rows.line(), fen: 0 })?;
            }
        }
        if checked.count == 0 {
            return Err(book.read_error(tr!("it has the headings, but no row below them")));
        }
        let mut duplicates = Vec::new();
        let mut first = None::<SortRow>;
        sorter.for_each(|row| {
            match first.filter(|first| first.key == row.key) {
                Some(first) => duplicates.push((row.line, first.line)),
                None => first = Some(row),
            }
            Ok(())
        })?;
        duplicates.sort_unstable();
        drop(progress);
        book.check_unchanged()?;
        book.is_rounded = rows.zeros.get().are_rounded();
        if book.is_rounded {
            show::warning(tr!(
                "a spreadsheet has rounded numbers in this file, so all that end with 000 are rejected"
            ));
        }
        Ok(CheckedFile { duplicates: Arc::new(duplicates), has_gbk: gbk_majority > 0, ..checked })
    }

    /// Fails if the file differs from its control totals.
    pub fn check_control_totals(
        &self,
        book: &Book,
        count: Option<u64>,
        sum: Option<i128>,
    ) -> Result<(), CliError> {
        let mut cause = Vec::new();
        if let Some(count) = count.filter(|count| *count != self.count) {
            cause.push(tr!("it has {} rows, and --count is {count}", self.count, count));
        }
        if let Some(sum) = sum.filter(|sum| *sum != self.fen) {
            let [found, sum, difference] = [self.fen, sum, self.fen - sum].map(yuan::format_grouped);
            cause.push(tr!(
                "its sum is {found} yuan, and --sum is {sum}: the difference is {more}",
                found,
                sum,
                difference
            ));
            cause.extend(self.unreadable.map(|(count, line)| {
                tr!(
                    "{count} amounts cannot be read and are not in the sum, the first in line {line}",
                    count,
                    line
                )
            }));
        }
        if cause.is_empty() {
            return Ok(());
        }
        let what = tr!("{} differs from the control totals; nothing was sent", book.path.display());
        Err(CliError::new(Exit::Differs, what)
            .because(cause.join("\n"))
            .next(tr!("export the file and its totals again")))
    }

    /// The current row, or the reason for which it is not sent.
    pub fn row<R: LoadRow>(&self, rows: &BookRows) -> Result<R, String> {
        let row = R::read(rows)?;
        let line = rows.line();
        match self.duplicates.binary_search_by_key(&line, |(line, _)| *line) {
            Ok(index) => {
                Err(tr!("twice in the file: line {} has the same person or pair", self.duplicates[index].1))
            }
            Err(_) => Ok(row),
        }
    }
}
