//! Compares the details pages of two statements by merging their rows in order.

use super::{ColumnDifference, ComparedPage, Diff, Difference, Owners, PageKind};
use super::{concerns_both_owners, expected_area, new_diff, open, parse_area};
use crate::data::Parties;
use crate::words;
use ledger::Area;
use ledger::state::Use;
use program::CliError;
use spreadsheet::{TableReader, read_error};
use std::cmp::Ordering;
use std::path::Path;
use std::{fmt, vec};

/// The id of a movement: `1311-0-2`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct RowId {
    /// The log index of its transaction.
    index: u64,
    /// The place of that transaction in its log entry.
    place: u32,
    /// The number of the movement within the transaction.
    movement: u32,
}

impl RowId {
    fn read(reader: &TableReader) -> Result<RowId, String> {
        reader.read("row", || tr!("a row such as 1311-0-2: keep the column as text"), RowId::parse)
    }

    /// Refuses a date such as `2026-10-01`, because a spreadsheet has probably made it from an id.
    fn parse(text: &str) -> Option<RowId> {
        let mut numbers = text.split('-');
        let id = RowId {
            index: numbers.next()?.parse().ok()?,
            place: numbers.next()?.parse().ok()?,
            movement: numbers.next()?.parse().ok()?,
        };
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for RowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}", self.index, self.place, self.movement)
    }
}

/// The columns of a movement that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MovementRow {
    id: RowId,
    payer: Area,
    payee: Area,
    usage: Use,
    fen: i128,
}

pub fn diff(ours: &Path, theirs: &Path, max_listed: usize) -> Result<Diff, CliError> {
    let our_scan = Scan::of(ours)?;
    let their_scan = Scan::of(theirs)?;
    let mut diff = new_diff(PageKind::Details, our_scan.page, their_scan.page)?;
    let mut our_rows = Rows::open(&mut diff.ours, our_scan.is_sorted, diff.between)?;
    let mut their_rows = Rows::open(&mut diff.theirs, their_scan.is_sorted, diff.between)?;

    let mut our_next = our_rows.take(&mut diff.ours)?;
    let mut their_next = their_rows.take(&mut diff.theirs)?;
    loop {
        let order = match (&our_next, &their_next) {
            (None, None) => return Ok(diff),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(ours), Some(theirs)) => ours.id.cmp(&theirs.id),
        };
        // The row with the smaller id is missing from the other file. A duplicate id within one file is
        // treated the same way.
        let ours = if order.is_le() { our_next } else { None };
        let theirs = if order.is_ge() { their_next } else { None };
        if ours != theirs {
            diff.record(difference(ours, theirs), max_listed);
        }

        if ours.is_some() {
            our_next = our_rows.take(&mut diff.ours)?;
        }
        if theirs.is_some() {
            their_next = their_rows.take(&mut diff.theirs)?;
        }
    }
}

fn difference(ours: Option<MovementRow>, theirs: Option<MovementRow>) -> Difference {
    let mut other_columns = Vec::new();
    if let (Some(ours), Some(theirs)) = (ours, theirs) {
        let mut compare = |column, ours: String, theirs: String| {
            if ours != theirs {
                other_columns.push(ColumnDifference { column, ours, theirs });
            }
        };
        compare("payer", ours.payer.to_string(), theirs.payer.to_string());
        compare("payee", ours.payee.to_string(), theirs.payee.to_string());
        compare("use", words::usage(ours.usage).to_owned(), words::usage(theirs.usage).to_owned());
    }

    let row = ours.or(theirs).expect("at least one of the two statements has the row");
    Difference {
        row: row.id.to_string(),
        payer: row.payer,
        payee: row.payee,
        usage: Some(row.usage),
        ours: ours.map(|row| row.fen),
        theirs: theirs.map(|row| row.fen),
        other_columns,
    }
}

/// The result of the first pass over a file.
struct Scan {
    /// The page, with its month and its province.
    page: ComparedPage,
    /// True if the rows are in the order of their ids.
    is_sorted: bool,
}

impl Scan {
    fn of(path: &Path) -> Result<Scan, CliError> {
        let mut scan = Scan { page: ComparedPage::new(path), is_sorted: true };
        scan.read_rows(open(path, PageKind::Details)?).map_err(|cause| read_error(path, cause))?;
        Ok(scan)
    }

    fn read_rows(&mut self, mut reader: TableReader) -> Result<(), String> {
        let mut previous = None;
        while reader.advance()? {
            let id = RowId::read(&reader)?;
            match previous {
                None => self.page.identity.read_from_row(&reader)?,
                Some(previous) => self.is_sorted &= previous <= id,
            }
            previous = Some(id);
        }
        Ok(())
    }
}

/// The rows of a file that must be compared, in the order of their ids.
enum Rows {
    /// The rows are read from the file as they are needed.
    Streamed { reader: Box<TableReader>, between: Option<Owners> },
    /// The rows were sorted in memory, because the file is not in order.
    Sorted(vec::IntoIter<MovementRow>),
}

impl Rows {
    fn open(page: &mut ComparedPage, is_sorted: bool, between: Option<Owners>) -> Result<Rows, CliError> {
        let mut reader = open(&page.path, PageKind::Details)?;
        if is_sorted {
            return Ok(Rows::Streamed { reader: Box::new(reader), between });
        }

        let mut rows = Vec::new();
        while let Some(row) = next_row(&mut reader, between, &mut page.skipped)
            .map_err(|cause| read_error(&page.path, cause))?
        {
            rows.push(row);
        }
        rows.sort_by_key(|row| row.id);
        Ok(Rows::Sorted(rows.into_iter()))
    }

    /// Returns the next row, and counts it in its page.
    fn take(&mut self, page: &mut ComparedPage) -> Result<Option<MovementRow>, CliError> {
        let row = match self {
            Rows::Streamed { reader, between } => next_row(reader, *between, &mut page.skipped)
                .map_err(|cause| read_error(&page.path, cause))?,
            Rows::Sorted(rows) => rows.next(),
        };
        if let Some(row) = &row {
            page.rows += 1;
            page.fen += row.fen;
        }
        Ok(row)
    }
}

/// Reads the next row that must be compared, and counts those that are skipped.
fn next_row(
    reader: &mut TableReader,
    between: Option<Owners>,
    skipped: &mut u64,
) -> Result<Option<MovementRow>, String> {
    while reader.advance()? {
        let payer = reader.read("payer", expected_area, parse_area)?;
        let payee = reader.read("payee", expected_area, parse_area)?;
        if !concerns_both_owners(between, Parties { payer, payee }) {
            *skipped += 1;
            continue;
        }

        let parse_use = |text: &str| words::parse(text, &Use::ALL, words::usage);
        let usage = reader.read("use", || tr!("a use such as 零售药店 pharmacy"), parse_use)?;
        let id = RowId::read(reader)?;
        let fen = reader.fen("amount")?;
        return Ok(Some(MovementRow { id, payer, payee, usage, fen }));
    }
    Ok(None)
}
