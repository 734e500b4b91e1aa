//! The first pass: reads every row, adds up the amounts, and finds duplicates.

use crate::book::{Book, BookRows};
use crate::documents::Rounding;
use crate::observer::Observer;
use crate::row::{ReadRow, row_amount};
use crate::sorter::{ExternalSorter, SortRow};
use runtime::{CliError, Exit};
use spreadsheet::yuan;
use std::sync::Arc;
use std::time::SystemTime;

/// The findings of the first pass.
#[derive(Clone, Default)]
pub struct CheckedFile {
    /// The number of rows.
    pub count: u64,
    /// The sum of the amounts that can be read.
    fen: i128,
    unreadable: Option<UnreadableAmounts>,
    /// The duplicates, in the order of their lines.
    duplicates: Arc<Vec<Duplicate>>,
    /// For an export, the time at which its oldest row was exported, or else at which the file was written.
    pub(crate) exported_at: Option<SystemTime>,
}

/// The amounts that cannot be read.
#[derive(Clone, Copy)]
struct UnreadableAmounts {
    count: u64,
    first_line: u64,
}

/// A line about the same person or pair as an earlier one.
struct Duplicate {
    line: u64,
    first_line: u64,
}

impl CheckedFile {
    /// Reads the whole file. Notes in `book` if a program has rounded its identity numbers.
    pub fn read<R: ReadRow>(book: &mut Book, observer: &dyn Observer) -> Result<CheckedFile, CliError> {
        let mut sorter = ExternalSorter::beside(&book.path);
        let add = |row: R, line| sorter.add(SortRow { key: row.key(), line, fen: 0 });
        let checked = CheckedFile::read_each(book, observer, add)?;
        Ok(CheckedFile { duplicates: Arc::new(find_duplicates(sorter)?), ..checked })
    }

    /// Like [`CheckedFile::read`], for an export, in which a person may have several rows.
    pub fn read_with_duplicates<R: ReadRow>(
        book: &mut Book,
        observer: &dyn Observer,
    ) -> Result<CheckedFile, CliError> {
        let checked = CheckedFile::read_each(book, observer, |_: R, _| Ok(()))?;
        Ok(CheckedFile { exported_at: checked.exported_at.or(book.written_at()), ..checked })
    }

    /// Passes each row that can be read to `visit`, with its line.
    fn read_each<R: ReadRow>(
        book: &mut Book,
        observer: &dyn Observer,
        mut visit: impl FnMut(R, u64) -> Result<(), CliError>,
    ) -> Result<CheckedFile, CliError> {
        let mut rows = book.rows()?;
        rows.check_unread_headings().map_err(|cause| book.read_error(cause))?;
        let unknown = rows.unknown_headings();
        if !unknown.is_empty() {
            observer.notice(&tr!("these columns are not read: {}", unknown.join(&tr!(", "))));
        }

        let mut checked = CheckedFile::default();
        let mut progress = observer.begin_pass(tr!("checking"), None);
        while rows.advance()? {
            checked.count += 1;
            progress.set(checked.count);
            let unreadable = |cause| book.read_error(tr!("line {line}: {cause}", rows.line(), cause));
            let exported_at = rows.exported_at().map_err(unreadable)?;
            checked.exported_at = checked.exported_at.into_iter().chain(exported_at).min();
            checked.add_amount(row_amount::<R>(&rows), rows.line());
            if let Ok(row) = R::read(&rows) {
                visit(row, rows.line())?;
            }
        }
        if checked.count == 0 && !R::MAY_BE_EMPTY {
            return Err(book.read_error(tr!("it has the headings, but no row below them")));
        }

        drop(progress);
        book.check_unchanged()?;

        book.rounding = rows.documents.rounding();
        if let Some(warning) = book.rounding.map(Rounding::warning).or_else(|| rows.documents.odd_warning()) {
            observer.warning(&warning);
        }
        Ok(checked)
    }

    fn add_amount(&mut self, fen: Option<i64>, line: u64) {
        match fen {
            Some(fen) => self.fen += i128::from(fen),
            None => {
                self.unreadable.get_or_insert(UnreadableAmounts { count: 0, first_line: line }).count += 1
            }
        }
    }

    /// Fails if the number of rows or their sum in fen differs from the one that is given.
    pub fn check_control_totals(
        &self,
        book: &Book,
        count: Option<u64>,
        sum: Option<i128>,
    ) -> Result<(), CliError> {
        let mut causes = Vec::new();
        if let Some(count) = count
            && count != self.count
        {
            causes.push(tr!("it has {} rows, and --count is {count}", self.count, count));
        }
        if let Some(sum) = sum
            && sum != self.fen
        {
            let difference = yuan::format_grouped(self.fen - sum);
            let found = yuan::format_grouped(self.fen);
            let sum = yuan::format_grouped(sum);
            causes.push(tr!(
                "its sum is {found} yuan, and --sum is {sum}: the difference is {more}",
                found,
                sum,
                difference
            ));
            if let Some(UnreadableAmounts { count, first_line }) = self.unreadable {
                causes.push(tr!(
                    "{count} amounts cannot be read and are not in the sum, the first in line {line}",
                    count,
                    first_line
                ));
            }
        }
        if causes.is_empty() {
            return Ok(());
        }

        let message = tr!("{} differs from the control totals; nothing was sent", book.path.display());
        Err(CliError::new(Exit::Differs, message)
            .because(causes.join("\n"))
            .next(tr!("export the file and its totals again")))
    }

    /// The current row, or the reason for which it is not sent.
    pub(crate) fn row<R: ReadRow>(&self, rows: &BookRows) -> Result<R, String> {
        let row = R::read(rows)?;
        if let Ok(index) = self.duplicates.binary_search_by_key(&rows.line(), |duplicate| duplicate.line) {
            let first_line = self.duplicates[index].first_line;
            return Err(tr!(
                "twice in the file: line {} has the same person, pair or institution",
                first_line
            ));
        }
        Ok(row)
    }
}

/// The rows that have the key of an earlier one, in the order of their lines.
fn find_duplicates(sorter: ExternalSorter) -> Result<Vec<Duplicate>, CliError> {
    let mut duplicates = Vec::new();
    let mut first_with_key: Option<SortRow> = None;
    sorter.for_each(|row| {
        match first_with_key {
            Some(first) if first.key == row.key => {
                duplicates.push(Duplicate { line: row.line, first_line: first.line })
            }
            _ => first_with_key = Some(row),
        }
        Ok(())
    })?;
    duplicates.sort_unstable_by_key(|duplicate| duplicate.line);
    Ok(duplicates)
}
