//! Compares the details pages of two statements, row by row.

use super::{Copy, Diff, DiffLine, PageKind, area, begin, concerns, expected_area, open};
use crate::cli_error::CliError;
use crate::statement::facts::Owner;
use crate::statement::words;
use crate::table::{Records, unread};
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
    name: RowId,
    payer: Area,
    payee: Area,
    usage: Use,
    fen: i128,
}

pub fn diff(ours: &Path, theirs: &Path, most: usize) -> Result<Diff, CliError> {
    let (one, one_sorted) = inspect(ours)?;
    let (other, other_sorted) = inspect(theirs)?;
    let mut diff = begin(PageKind::Details, one, other)?;
    let between = diff.between;
    let mut ours = Rows::open(ours, one_sorted, between)?;
    let mut theirs = Rows::open(theirs, other_sorted, between)?;
    let mut one = ours.take(&mut diff.ours)?;
    let mut other = theirs.take(&mut diff.theirs)?;
    loop {
        let order = match (&one, &other) {
            (None, None) => return Ok(diff),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(one), Some(other)) => one.name.cmp(&other.name),
        };
        // If a name appears twice in one file, its second row has no counterpart.
        let mine = one.filter(|_| order != Ordering::Greater);
        let yours = other.filter(|_| order != Ordering::Less);
        if mine != yours {
            diff.note(line(mine, yours), most);
        }
        if mine.is_some() {
            one = ours.take(&mut diff.ours)?;
        }
        if yours.is_some() {
            other = theirs.take(&mut diff.theirs)?;
        }
    }
}

fn line(ours: Option<MovementRow>, theirs: Option<MovementRow>) -> DiffLine {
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
    let (index, place, line) = row.name;
    DiffLine {
        row: format!("{index}-{place}-{line}"),
        payer: row.payer,
        payee: row.payee,
        usage: Some(row.usage),
        ours: ours.map(|row| row.fen),
        theirs: theirs.map(|row| row.fen),
        also,
    }
}

/// Reads a file once to find its month and province, and to check if its rows are in order.
fn inspect(path: &Path) -> Result<(Copy, bool), CliError> {
    let mut copy = Copy::new(path);
    let mut records = open(path, PageKind::Details)?;
    let mut sorted = true;
    let mut last = None;
    let mut read_rows = || -> Result<(), String> {
        while records.advance_to("row")? {
            let name = records.read("row", &expected_row(), name)?;
            if last.is_none() {
                copy.identity.of_row(&records)?;
            }
            sorted &= last.is_none_or(|last| last <= name);
            last = Some(name);
        }
        Ok(())
    };
    read_rows().map_err(|why| unread(path, why))?;
    Ok((copy, sorted))
}

/// The rows of a file, in order.
enum Rows {
    /// Read from the file as they are needed.
    Passing(Box<Records<File>>, Option<(Owner, Owner)>),
    /// Sorted in memory, because the file is not in order.
    Held(vec::IntoIter<MovementRow>, u64),
}

impl Rows {
    fn open(path: &Path, sorted: bool, between: Option<(Owner, Owner)>) -> Result<Rows, CliError> {
        let mut records = open(path, PageKind::Details)?;
        if sorted {
            return Ok(Rows::Passing(Box::new(records), between));
        }
        let mut rows = Vec::new();
        let mut passed_over = 0;
        let mut next = || next(&mut records, between, &mut passed_over).map_err(|why| unread(path, why));
        while let Some(row) = next()? {
            rows.push(row);
        }
        rows.sort_by_key(|row| row.name);
        Ok(Rows::Held(rows.into_iter(), passed_over))
    }

    /// Returns the next row and counts it.
    fn take(&mut self, copy: &mut Copy) -> Result<Option<MovementRow>, CliError> {
        let row = match self {
            Rows::Passing(records, between) => {
                next(records, *between, &mut copy.passed_over).map_err(|why| unread(&copy.path, why))?
            }
            Rows::Held(rows, passed_over) => {
                copy.passed_over += std::mem::take(passed_over);
                rows.next()
            }
        };
        if let Some(row) = &row {
            copy.rows += 1;
            copy.fen += row.fen;
        }
        Ok(row)
    }
}

/// Returns the next row that must be compared.
fn next(
    records: &mut Records<File>,
    between: Option<(Owner, Owner)>,
    passed_over: &mut u64,
) -> Result<Option<MovementRow>, String> {
    while records.advance_to("row")? {
        let payer = records.read("payer", &expected_area(), area)?;
        let payee = records.read("payee", &expected_area(), area)?;
        if !concerns(between, payer, payee) {
            *passed_over += 1;
            continue;
        }
        let usage = |text: &str| words::meant(text.as_bytes(), &Use::ALL, words::usage);
        let usage = records.read("use", &tr!("use such as 零售药店 pharmacy"), usage)?;
        let name = records.read("row", &expected_row(), name)?;
        let fen = records.fen("amount")?;
        return Ok(Some(MovementRow { name, payer, payee, usage, fen }));
    }
    Ok(None)
}

/// Reads a name such as `1311-0-2`. A date such as `2026-10-01` is refused, because a spreadsheet
/// has probably made it from a name.
fn name(text: &str) -> Option<RowId> {
    let mut parts = text.split('-');
    let name = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    (format!("{}-{}-{}", name.0, name.1, name.2) == text).then_some(name)
}
