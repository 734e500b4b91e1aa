//! The monthly statement of a province or of an area: its payables and receivables, as an Excel workbook and as csv files.
//!
//! [`StatementWriter`] writes it. The data comes from two sources: [`data`] has everything of limited
//! size, and the movements are written one by one as they are read. [`summary`] and [`check`] build
//! the small pages, and [`details`] builds the page of movements. [`forms`] builds the
//! sheets of the workbook that people print. [`crate::files`] makes sure that no incomplete file appears.
//! [`diff`] compares two statements, and [`marks`] reads what people have marked in a workbook.

pub mod check;
pub mod data;
pub mod details;
pub mod diff;
pub mod marks;
pub mod summary;

mod forms;
pub mod words;
mod workbook;

#[cfg(test)]
mod tests;

use crate::cli_error::CliError;
use crate::files::{self, Draft, WrittenFile, io_error};
use crate::table::TableReader;
use crate::table::columns::DETAILS;
use crate::table::sheet::{CsvWriter, Sheet};
use check::CheckItem;
use data::StatementData;
use details::MovementTotals;
use ledger::query::movements::Movement;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// A statement that is being written. If it is dropped before its end, no file appears.
pub struct StatementWriter {
    dir: PathBuf,
    max_detail_rows: u64,
    details: CsvWriter<Draft>,
    facts: StatementData,
    totals: MovementTotals,
}

/// The result of writing a statement.
#[derive(Clone, Debug)]
pub struct Report {
    pub files: Vec<WrittenFile>,
    /// The old and the new path of each file that somebody had changed, and that was therefore not replaced.
    pub moved_aside: Vec<(PathBuf, PathBuf)>,
    /// The values and comparisons of the check page.
    pub items: Vec<CheckItem>,
    /// The payables and receivables across the border in fen, according to the pages.
    pub across: (i128, i128),
    /// The amounts between areas of the province itself, in fen.
    pub inside: i128,
    /// The number of areas in other provinces with anything to settle.
    pub counterparties: usize,
    pub totals: MovementTotals,
}

impl Report {
    /// True if all compared values are equal.
    pub fn agrees(&self) -> bool {
        self.items.iter().all(|item| item.agrees() != Some(false))
    }
}

impl StatementWriter {
    /// Creates the files in a folder. The folder is created if it does not exist.
    pub fn create(data: StatementData, dir: &Path) -> Result<StatementWriter, CliError> {
        std::fs::create_dir_all(dir).map_err(|error| io_error("make", dir, &error))?;
        let draft = Draft::create(dir, format!("{}-details.csv", data.file_stem()))?;
        let details = CsvWriter::new(draft, DETAILS).map_err(|error| io_error("write", dir, &error))?;
        Ok(StatementWriter {
            dir: dir.to_owned(),
            max_detail_rows: workbook::MAX_DETAIL_ROWS,
            details,
            facts: data,
            totals: MovementTotals::default(),
        })
    }

    /// Writes a movement. Movements must come in the order of the log.
    pub fn write_movement(&mut self, write_movement: &Movement) -> Result<(), CliError> {
        self.totals.add(write_movement);
        let row = details::row(&self.facts, write_movement);
        self.details.write_row(&row).map_err(|error| io_error("write", &self.dir, &error))
    }

    /// Writes the other pages, and gives the files their final names.
    ///
    /// # Errors
    /// A page cannot be written. Then no file has changed, except that some may already have their
    /// final names.
    pub fn finish(self) -> Result<Report, CliError> {
        let StatementWriter { dir, max_detail_rows, details, facts: data, totals } = self;
        let mut details = details.finish().map_err(|error| io_error("write", &dir, &error))?;
        let pairs = summary::pairs(&data);
        let summary = summary::summary(&data, &pairs);
        let provinces = summary::provinces(&data, &pairs);

        let mut written = Vec::new();
        let mut drafts = Vec::new();
        for sheet in [&summary, &provinces] {
            let mut draft = write_csv(&dir, &data, sheet)?;
            written.push(draft.finish()?);
            drafts.push(draft);
        }
        written.push(details.finish()?);
        let items = check::items(&data, &pairs, &totals, &written);
        let check = check::sheet(&items);
        let mut draft = write_csv(&dir, &data, &check)?;
        written.push(draft.finish()?);
        drafts.push(draft);

        let mut draft = Draft::create(&dir, format!("{}.xlsx", data.file_stem()))?;
        let rows = match totals.rows > max_detail_rows {
            true => workbook::Details::Elsewhere(details.name.clone()),
            false => workbook::Details::Rows(Box::new(reopen(&details)?)),
        };
        let mut forms = vec![forms::cover(&data, &pairs), forms::pairs(&data, &pairs)];
        // Sheets keep their places, because programs count them.
        let mut trailing_forms = vec![forms::check(check)];
        if data.closed.is_some() {
            forms.push(forms::lines(&data, &pairs));
            trailing_forms.push(forms::order(&data, &pairs));
        }
        files::catch_workbook_errors(&dir.join(&draft.name), || {
            workbook::write(&mut draft, &dir, &data, &forms, rows, &trailing_forms)
        })?;
        written.push(draft.finish()?);
        drafts.extend([details, draft]);
        let moved_aside = files::publish(&dir, &format!(".{}.sha256", data.file_stem()), drafts)?;

        let sum = |inside: bool, amount: fn(&summary::AreaPair) -> i128| -> i128 {
            pairs.iter().filter(|pair| pair.is_inside() == inside).map(amount).sum()
        };
        let across = (sum(false, |pair| pair.payable.amount), sum(false, |pair| pair.receivable.amount));
        let inside = sum(true, |pair| pair.payable.amount + pair.receivable.amount);
        let others = pairs.iter().filter(|pair| !pair.is_inside()).map(|pair| pair.theirs);
        let others: BTreeSet<_> = others.collect();
        Ok(Report {
            files: written,
            moved_aside,
            items,
            across,
            inside,
            counterparties: others.len(),
            totals,
        })
    }
}

/// Writes a small page as a csv file.
fn write_csv(dir: &Path, data: &StatementData, sheet: &Sheet) -> Result<Draft, CliError> {
    let mut draft = Draft::create(dir, format!("{}-{}.csv", data.file_stem(), sheet.name))?;
    sheet.write_csv(&mut draft).map_err(|error| draft.write_error(&error))?;
    Ok(draft)
}

/// Opens the details that were just written.
fn reopen(details: &Draft) -> Result<TableReader<File>, CliError> {
    let file = File::open(&details.part.path).map_err(|error| details.write_error(&error))?;
    TableReader::open(file, &[&["row", "amount"]])
        .map_err(|error| details.write_error(&io::Error::other(error)))
}
