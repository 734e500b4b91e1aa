//! The monthly statement of a province or of an area: its payables and receivables, as a workbook and as csv
//! files.
//!
//! ```no_run
//! use ledger::query::movements::Movement;
//! use statement::StatementWriter;
//! use statement::data::StatementData;
//! use std::path::Path;
//!
//! fn write(data: StatementData, movements: &[Movement]) -> Result<(), Box<dyn std::error::Error>> {
//!     let mut writer = StatementWriter::create(data, Path::new("ours"))?;
//!     for movement in movements {
//!         writer.write_movement(movement)?;
//!     }
//!     assert!(writer.finish()?.agrees());
//!
//!     let pages = statement::diff::diff(Path::new("ours"), Path::new("theirs"), 100)?;
//!     assert!(pages.iter().all(|page| page.is_equal()));
//!     Ok(())
//! }
//! ```
//!
//! [`data`] has everything of limited size, and the movements are written one by one as they are read.
//! [`summary`] and [`check`] build the small pages, and [`details`] builds the page of movements. No
//! incomplete file ever appears. [`read`] gets all of it from the nodes. [`diff`] compares two statements,
//! and [`marks`] reads what people have marked in a workbook.

// Every module uses `tr!`.
#[macro_use]
extern crate program;

pub mod check;
pub mod data;
pub mod details;
pub mod diff;
pub mod error;
pub mod list;
pub mod marks;
pub mod payees;
pub mod rankings;
pub mod read;
pub mod summary;

mod columns;
mod forms;
pub mod words;
mod workbook;

#[cfg(test)]
mod tests;

use crate::columns::DETAIL_COLUMNS;
use check::CheckItem;
use data::{CrossBorder, StatementData};
use details::MovementTotals;
use ledger::query::movements::Movement;
use payees::{MonthTotals, Payees, Standing};
use program::CliError;
use program::files::{Draft, MovedFile, WrittenFile, io_error};
use spreadsheet::sheet::{CsvWriter, Sheet};
use spreadsheet::xlsx_errors::catch_workbook_errors;
use spreadsheet::{Input, Kind, TableReader};
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use summary::AreaPair;

/// The rows of one page of a query.
pub const PAGE_ROWS: u32 = 1_000;

/// A statement that is being written. If it is dropped before it is finished, no file appears.
pub struct StatementWriter {
    dir: PathBuf,
    max_detail_rows: u64,
    details: CsvWriter<Draft>,
    data: StatementData,
    totals: MovementTotals,
    payee_totals: MonthTotals,
    standing: Standing,
}

/// The result of writing a statement.
#[derive(Clone, Debug)]
pub struct Report {
    pub files: Vec<WrittenFile>,
    /// Existing files that somebody had edited, which were renamed instead of overwritten.
    pub moved_aside: Vec<MovedFile>,
    /// The values and comparisons of the check page.
    pub items: Vec<CheckItem>,
    /// The total payable to and receivable from areas outside the owner, summed from the pages.
    pub across: CrossBorder,
    /// The amounts between areas of the province itself, in fen.
    pub inside: i128,
    /// The number of areas in other provinces with anything to settle.
    pub counterparties: usize,
    pub totals: MovementTotals,
    pub payees: Payees,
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
        let details =
            CsvWriter::new(draft, DETAIL_COLUMNS).map_err(|error| io_error("write", dir, &error))?;
        Ok(StatementWriter {
            dir: dir.to_owned(),
            max_detail_rows: workbook::MAX_DETAIL_ROWS,
            details,
            data,
            totals: MovementTotals::default(),
            payee_totals: MonthTotals::default(),
            standing: Standing::default(),
        })
    }

    /// Writes a movement. Movements must come in the order of the log.
    pub fn write_movement(&mut self, movement: &Movement) -> Result<(), CliError> {
        if self.data.owner.contains(movement.payee) {
            self.payee_totals.add(movement);
        }
        if movement.is_local() {
            return Ok(());
        }
        self.totals.add(movement);
        let row = details::row(&self.data, movement);
        self.details.write_row(&row).map_err(|error| io_error("write", &self.dir, &error))
    }

    /// Writes the other pages, and gives the files their final names.
    ///
    /// # Errors
    /// A page cannot be written. Then no file has changed, except that some may already have their final
    /// names.
    pub fn finish(self) -> Result<Report, CliError> {
        let StatementWriter { dir, max_detail_rows, details, data, totals, payee_totals, standing } = self;
        let payees = Payees::new(data.month, payee_totals, standing);
        let mut details = details.finish().map_err(|error| io_error("write", &dir, &error))?;
        let pairs = summary::pairs(&data);

        let mut summary = write_csv(&dir, &data, &summary::summary(&data, &pairs))?;
        let mut files = vec![summary.finish()?];
        let mut provinces = write_csv(&dir, &data, &summary::provinces(&data, &pairs))?;
        files.push(provinces.finish()?);
        files.push(details.finish()?);
        let mut payees_page = write_csv(&dir, &data, &payees.sheet())?;
        files.push(payees_page.finish()?);

        // The check page lists the hashes of the files before it.
        let items = check::items(&data, &pairs, &totals, &files);
        let check_sheet = check::sheet(&items);
        let mut check = write_csv(&dir, &data, &check_sheet)?;
        files.push(check.finish()?);

        let detail_rows = if totals.rows > max_detail_rows {
            workbook::Details::Elsewhere(details.name.clone())
        } else {
            workbook::Details::Rows(Box::new(reopen_details(&details)?))
        };
        let mut workbook = write_workbook(&dir, &data, &pairs, payees.form(), check_sheet, detail_rows)?;
        files.push(workbook.finish()?);

        // Programs may find a file by its position in the list, so the payees file goes last.
        files.sort_by_key(|file| payees_page.name == file.name);
        let manifest = format!(".{}.sha256", data.file_stem());
        let drafts = vec![payees_page, summary, provinces, check, details, workbook];
        let moved_aside = program::files::publish(&dir, &manifest, drafts)?;

        let mut across = CrossBorder::default();
        let mut inside = 0;
        let mut counterparties = BTreeSet::new();
        for pair in &pairs {
            if pair.is_inside() {
                inside += pair.payable.amount + pair.receivable.amount;
            } else {
                across.payable += pair.payable.amount;
                across.receivable += pair.receivable.amount;
                counterparties.insert(pair.theirs);
            }
        }
        Ok(Report {
            files,
            moved_aside,
            items,
            across,
            inside,
            counterparties: counterparties.len(),
            totals,
            payees,
        })
    }
}

/// Writes the payment order of a closed month as a workbook of its own, for the bank. Returns the name of its
/// file.
pub fn write_payment_order(data: &StatementData, dir: &Path) -> Result<String, CliError> {
    write_form(data, dir, "order", &forms::order(data, &summary::pairs(data)))
}

/// Writes the sheet of payees as a workbook of its own. Returns the name of its file.
pub fn write_payees(data: &StatementData, payees: &Payees, dir: &Path) -> Result<String, CliError> {
    write_form(data, dir, "payees", &payees.form())
}

fn write_form(data: &StatementData, dir: &Path, kind: &str, form: &forms::Form) -> Result<String, CliError> {
    let name = format!("{}-{kind}.xlsx", data.file_stem());
    let path = dir.join(&name);
    let mut draft = Draft::create(dir, name.clone())?;
    catch_workbook_errors(&path, || workbook::write_single_sheet(&mut draft, data, form))?;
    draft.finish()?;
    draft.part.rename(&path)?;
    Ok(name)
}

fn write_csv(dir: &Path, data: &StatementData, sheet: &Sheet) -> Result<Draft, CliError> {
    let mut draft = Draft::create(dir, format!("{}-{}.csv", data.file_stem(), sheet.name))?;
    sheet.write_csv(&mut draft).map_err(|error| draft.write_error(&error))?;
    Ok(draft)
}

fn write_workbook(
    dir: &Path,
    data: &StatementData,
    pairs: &[AreaPair],
    payees: forms::Form,
    check: Sheet,
    details: workbook::Details,
) -> Result<Draft, CliError> {
    let mut draft = Draft::create(dir, format!("{}.xlsx", data.file_stem()))?;

    // The order of the sheets never changes, because programs find them by their position.
    let mut before_details = vec![forms::cover_form(data, pairs), forms::pairs(data, pairs)];
    let mut after_details = vec![forms::check(check)];
    if data.closed.is_some() {
        before_details.push(forms::lines(data, pairs));
        after_details.push(forms::order(data, pairs));
    }
    after_details.push(payees);

    catch_workbook_errors(&dir.join(&draft.name), || {
        workbook::write(&mut draft, dir, data, &before_details, details, &after_details)
    })?;
    Ok(draft)
}

/// Opens the details that were just written.
fn reopen_details(details: &Draft) -> Result<TableReader, CliError> {
    let file = File::open(&details.part.path).map_err(|error| details.write_error(&error))?;
    TableReader::open(&Input::from(file), &Kind { columns: DETAIL_COLUMNS, key: &[&["row"]], ..Kind::PLAIN })
        .map_err(|error| details.write_error(&io::Error::other(error)))
}
