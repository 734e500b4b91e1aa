//! Compares the details pages of two statements, row by row.

use super::{ComparedPage, Diff, Difference, PageKind, concerns, expected_area, new_diff, open, parse_area};
use crate::cli_error::CliError;
use crate::statement::data::Owner;
use crate::statement::words;
use crate::table::{TableReader, read_error};
use ledger::Area;
use ledger::state::Use;
use std::cmp::Ordering;
use std::fs::File;
use std::path::Path;
use std::vec;

/// The expected form of a row's name, for errors.
fn expected_row() -> String {
    tr!("row such as 1311-0-2: keep the column as text")
}

/// The name of a row: the log index and the position of its transaction, and the position within it.
type RowId = (u64, u32, u32);

/// The parts of a movement that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MovementRow {
    id: RowId,
    payer: Area,
    payee: Area,
    usage: Use,
    fen: i128,
}

pub fn diff(ours: &Path, theirs: &Path, max_listed: usize) -> Result<Diff, CliError> {
    let (our_page, ours_sorted) = inspect(ours)?;
    let (their_page, theirs_sorted) = inspect(theirs)?;
    let mut diff = new_diff(PageKind::Details, our_page, their_page)?;
    let between = diff.between;
    let mut ours = Rows::open(ours, ours_sorted, between)?;
    let mut theirs = Rows::open(theirs, theirs_sorted, between)?;
    let mut one = ours.take(&mut diff.ours)?;
    let mut other = theirs.take(&mut diff.theirs)?;
    loop {
        let order = match (&one, &other) {
            (None, None) => return Ok(diff),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(one), Some(other)) => one.id.cmp(&other.id),
        };
        // If a name appears twice in one file, its second row has no counterpart.
        let mine = one.filter(|_| order != Ordering::Greater);
        let yours = other.filter(|_| order != Ordering::Less);
        if mine != yours {
            diff.record(difference(mine, yours), max_listed);
        }
        if mine.is_some() {
            one = ours.take(&mut diff.ours)?;
        }
        if yours.is_some() {
            other = theirs.take(&mut diff.theirs)?;
        }
    }
}

fn difference(ours: Option<MovementRow>, theirs: Option<MovementRow>) -> Difference {
    let row = ours.or(theirs).expect("one of them was met");
    let mut also = Vec::new();
    if let (Some(ours), Some(theirs)) = (ours, theirs) {
        let mut compare = |column, ours: String, theirs: String| {
            if ours != theirs {
                also.push((column, ours, theirs));
            }
        };
        compare("payer", ours.payer.to_string(), theirs.payer.to_string());
        compare("payee", ours.payee.to_string(), theirs.payee.to_string());
        compare("use", words::usage(ours.usage).to_owned(), words::usage(theirs.usage).to_owned());
    }
    let (index, place, line) = row.id;
    Difference {
        row: format!("{index}-{place}-{line}"),
        payer: row.payer,
        payee: row.payee,
        usage: Some(row.usage),
        ours: ours.map(|row| row.fen),
        theirs: theirs.map(|row| row.fen),
        other_columns: also,
    }
}

/// Reads a file once to find its month and province, and to check if its rows are in order.
fn inspect(path: &Path) -> Result<(ComparedPage, bool), CliError> {
    let mut page = ComparedPage::new(path);
    let mut reader = open(path, PageKind::Details)?;
    let mut sorted = true;
    let mut last = None;
    let mut read_rows = || -> Result<(), String> {
        while reader.advance_past_totals("row")? {
            let name = reader.read("row", &expected_row(), parse_row_id)?;
            if last.is_none() {
                page.identity.read_from_row(&reader)?;
            }
            sorted &= last.is_none_or(|last| last <= name);
            last = Some(name);
        }
        Ok(())
    };
    read_rows().map_err(|error| read_error(path, error))?;
    Ok((page, sorted))
}

/// The rows of a file, in order.
enum Rows {
    /// Read from the file as they are needed.
    Streamed(Box<TableReader<File>>, Option<(Owner, Owner)>),
    /// Sorted in memory, because the file is not in order.
    Sorted(vec::IntoIter<MovementRow>, u64),
}

impl Rows {
    fn open(path: &Path, sorted: bool, between: Option<(Owner, Owner)>) -> Result<Rows, CliError> {
        let mut reader = open(path, PageKind::Details)?;
        if sorted {
            return Ok(Rows::Streamed(Box::new(reader), between));
        }
        let mut rows = Vec::new();
        let mut skipped = 0;
        let mut next =
            || next_row(&mut reader, between, &mut skipped).map_err(|error| read_error(path, error));
        while let Some(row) = next()? {
            rows.push(row);
        }
        rows.sort_by_key(|row| row.id);
        Ok(Rows::Sorted(rows.into_iter(), skipped))
    }

    /// Returns the next row and counts it.
    fn take(&mut self, page: &mut ComparedPage) -> Result<Option<MovementRow>, CliError> {
        let row = match self {
            Rows::Streamed(reader, between) => next_row(reader, *between, &mut page.skipped)
                .map_err(|error| read_error(&page.path, error))?,
            Rows::Sorted(rows, skipped) => {
                page.skipped += std::mem::take(skipped);
                rows.next()
            }
        };
        if let Some(row) = &row {
            page.rows += 1;
            page.fen += row.fen;
        }
        Ok(row)
    }
}

/// Returns the next row that must be compared.
fn next_row(
    reader: &mut TableReader<File>,
    between: Option<(Owner, Owner)>,
    skipped: &mut u64,
) -> Result<Option<MovementRow>, String> {
    while reader.advance_past_totals("row")? {
        let payer = reader.read("payer", &expected_area(), parse_area)?;
        let payee = reader.read("payee", &expected_area(), parse_area)?;
        if !concerns(between, payer, payee) {
            *skipped += 1;
            continue;
        }
        let usage = |text: &str| words::parse(text.as_bytes(), &Use::ALL, words::usage);
        let usage = reader.read("use", &tr!("use such as 零售药店 pharmacy"), usage)?;
        let name = reader.read("row", &expected_row(), parse_row_id)?;
        let fen = reader.fen("amount")?;
        return Ok(Some(MovementRow { id: name, payer, payee, usage, fen }));
    }
    Ok(None)
}

/// Reads a name such as `1311-0-2`. A date such as `2026-10-01` is refused, because a spreadsheet
/// has probably made it from a name.
fn parse_row_id(text: &str) -> Option<RowId> {
    let mut parts = text.split('-');
    let name = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    (format!("{}-{}-{}", name.0, name.1, name.2) == text).then_some(name)
}
