//! The files that a load writes for its user: the rejected rows, and the ids of persons.

use crate::kinds::PERSON;
use crate::observer::Observer;
use crate::row::ReadRow;
use crate::sorter::ExternalSorter;
use crate::table::{Rows, Table};
use identity::OddNumbers;
use program::CliError;
use program::files::{PartialFile, with_suffix, write_error};
use prost_types::Timestamp;
use spreadsheet::RawCell;
use spreadsheet::sheet::{BYTE_ORDER_MARK, Column, ColumnType, PlainCsvWriter};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The headings of the columns added to rejected rows. The last is added only if the table lacks that column.
const ADDED_HEADINGS: [&str; 3] =
    ["原行号 source line", "未导入原因 reject reason", "原导出时间 exported at"];

/// The error for a file that is not overwritten.
pub fn file_exists_error(path: &Path) -> CliError {
    CliError::usage(tr!("{place} already exists", path.display()))
        .next(tr!("move it away, or give another name"))
}

/// Copies the rows for which `reason` returns a text into a CSV file, at the `given` path or beside the
/// table. Returns the path if there are any such rows.
pub fn write_rejects(
    table: &Table,
    given: Option<&Path>,
    observer: &dyn Observer,
    mut reason: impl FnMut(&Rows) -> Result<Option<String>, CliError>,
) -> Result<Option<PathBuf>, CliError> {
    let first_choice = given.map_or_else(|| rejects_name(table, 1), Path::to_owned);
    let mut rows = table.rows()?;
    let mut file = None;
    // The line and reason columns of an earlier load are replaced. `exported_at` is kept, because editing the
    // file changes its modification time.
    let is_kept = |position: &usize| {
        rows.column_at(*position).is_none_or(|column| !["source_line", "reject_reason"].contains(&column.en))
    };
    let kept: Vec<usize> = (0..rows.headings().len()).filter(is_kept).collect();
    let width = kept.len() + ADDED_HEADINGS.len() - usize::from(rows.has("exported_at"));
    let csv_line = |rows: &Rows, cells: &[&str], added: [&str; 3]| {
        let cell = |position: &usize| {
            escape_for_spreadsheet(rows.column_at(*position), cells.get(*position).unwrap_or(&""))
        };
        let cells = kept.iter().map(cell).chain(added.map(str::to_owned)).take(width);
        cells.map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect::<Vec<_>>().join(",") + "\r\n"
    };
    let exported_at = format_time(table.exported_at());
    let mut progress = observer.begin_pass(tr!("copying rejected rows"), Some(table.count()));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        let Some(reason) = reason(&rows)? else { continue };
        let file = match &mut file {
            Some(file) => file,
            None => {
                let file = file.insert(PartialFile::create(with_suffix(&first_choice, ".part"))?);
                let headings: Vec<&str> = rows.headings().iter().map(String::as_str).collect();
                file.write(
                    &[BYTE_ORDER_MARK, csv_line(&rows, &headings, ADDED_HEADINGS).as_bytes()].concat(),
                )?;
                file
            }
        };
        let cells: Vec<&str> = rows.row().iter().collect();
        file.write(csv_line(&rows, &cells, [&rows.line().to_string(), &reason, &exported_at]).as_bytes())?;
    }

    let Some(file) = file else { return Ok(None) };
    let path = match given {
        Some(given) => file.persist_as_first_free([given.to_owned()])?,
        // Somebody may have corrected an earlier file of rejects, so it is never replaced.
        None => file.persist_as_first_free((1..=u32::MAX).map(|number| rejects_name(table, number)))?,
    };
    path.map(Some).ok_or_else(|| file_exists_error(&first_choice))
}

/// A cell in a form that a spreadsheet neither rounds nor calculates. Amounts stay numbers, so that people
/// can add them up.
fn escape_for_spreadsheet(column: Option<&Column>, content: &str) -> String {
    let cell = RawCell::new(content);
    let text = cell.text();
    match column.map(|column| column.kind) {
        // Mark merged or mangled cells, so that they are still rejected as text.
        Some(ColumnType::Money) if cell.is_merged() => format!("#{text}?"),
        Some(ColumnType::Id | ColumnType::Document)
            if cell.is_mangled() && !RawCell::new(text).is_mangled() =>
        {
            format!("#{text}?")
        }
        Some(ColumnType::Money) if spreadsheet::yuan::parse(text).is_some() => text.to_owned(),
        _ if text.is_ascii() && text.starts_with(|first: char| first.is_ascii_digit()) => format!("{text}\t"),
        _ if text.starts_with(['=', '+', '-', '@']) => format!("'{text}"),
        _ => text.to_owned(),
    }
}

/// A time in a form that spreadsheets leave alone.
pub fn format_time(time: SystemTime) -> String {
    let time = Timestamp::from(time);
    // The ledger keeps milliseconds.
    Timestamp { nanos: time.nanos / 1_000_000 * 1_000_000, ..time }.to_string()
}

/// A name for the rejected rows: `persons.rejects.csv`, then `persons.rejects-2.csv`.
fn rejects_name(table: &Table, number: u32) -> PathBuf {
    let stem = table.path.file_stem().unwrap_or_default().to_string_lossy();
    let stem = stem.split(".rejects").next().unwrap_or_default();
    let number = if number == 1 { String::new() } else { format!("-{number}") };
    table.path.with_file_name(format!("{stem}.rejects{number}.csv"))
}

/// Writes the identity document and the id of each person whose row can be read, as plain csv for a database.
pub fn write_ids<R: ReadRow>(table: &Table, path: &Path, observer: &dyn Observer) -> Result<(), CliError> {
    let mut rows = table.rows()?;
    if !rows.has(PERSON.number) {
        return Err(table.read_error(tr!("it has no identity numbers for --ids-out")));
    }
    // The province's own number for a person is copied only if the table has it.
    let first_column = if rows.has("psn_no") { 0 } else { 1 };

    let mut first_lines = first_line_per_person::<R>(table)?.into_sorted()?;

    let temporary = with_suffix(path, ".part");
    let unwritten = |error| write_error(&temporary, &error);
    let mut file = PartialFile::create(temporary.clone())?;
    let mut csv = PlainCsvWriter::new(file.writer());
    csv.write_row(&["psn_no", PERSON.kind, PERSON.number, PERSON.id][first_column..]).map_err(unwritten)?;

    let mut progress = observer.begin_pass(tr!("writing ids"), Some(table.count()));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        if first_lines.next_if(|line| *line == rows.line())?.is_some()
            && let (Ok(id), Ok(document)) = (rows.person(PERSON), rows.document(PERSON, OddNumbers::Admit))
        {
            let id = id.to_string();
            let cells: [&str; 4] = [&rows.text("psn_no"), document.kind(), document.number(), &id];
            csv.write_row(&cells[first_column..]).map_err(unwritten)?;
        }
    }
    csv.finish().map_err(unwritten)?;

    file.persist_as_first_free([path.to_owned()])?.ok_or_else(|| file_exists_error(path))?;
    Ok(())
}

/// For each person, the number of the first readable line.
fn first_line_per_person<R: ReadRow>(table: &Table) -> Result<ExternalSorter<u64>, CliError> {
    let mut persons = ExternalSorter::beside(&table.path);
    let mut rows = table.rows()?;
    while rows.advance()? {
        if let (Ok(Some(_)), Ok(person)) = (rows.parse(R::read), rows.person(PERSON)) {
            persons.add((person.into_bytes(), rows.line()))?;
        }
    }
    let mut lines = ExternalSorter::beside(&table.path);
    let mut persons = persons.into_sorted()?;
    while let Some(rows) = persons.next_group(|(person, _)| *person)? {
        lines.add(rows[0].1)?;
    }
    Ok(lines)
}
