//! The files that a load writes for its user: the rejected rows, and the ids of persons.

use crate::kinds::PERSON;
use crate::observer::Observer;
use crate::row::ReadRow;
use crate::sorter::ExternalSorter;
use crate::table::rejects::RejectsWriter;
use crate::table::{Rows, Table};
use files::{PartialFile, with_suffix, write_error};
use identity::OddNumbers;
use runtime::CliError;
use spreadsheet::sheet::PlainCsvWriter;
use std::path::{Path, PathBuf};

/// The error for a file that is not overwritten.
pub fn name_taken(path: &Path) -> CliError {
    CliError::usage(tr!("{place} already exists", path.display()))
        .next(tr!("move it away, or give another name"))
}

/// Copies the rows for which `reason` returns one, to the `given` path or beside the table. Returns the path, if there are
/// any such rows.
pub fn write_rejects(
    table: &Table,
    given: Option<&Path>,
    observer: &dyn Observer,
    mut reason: impl FnMut(&Rows) -> Result<Option<String>, CliError>,
) -> Result<Option<PathBuf>, CliError> {
    let first_choice = given.map_or_else(|| rejects_name(table, 1), Path::to_owned);
    let mut rows = table.rows()?;
    let mut writer = None;
    let mut progress = observer.begin_pass(tr!("copying rejected rows"), Some(table.count()));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        let Some(reason) = reason(&rows)? else { continue };
        let writer = match &mut writer {
            Some(writer) => writer,
            None => {
                let file = PartialFile::create(with_suffix(&first_choice, ".part"))?;
                writer.insert(RejectsWriter::new(file, &rows)?)
            }
        };
        writer.add(&rows, &reason)?;
    }

    let Some(writer) = writer else { return Ok(None) };
    let file = writer.finish()?;
    let path = match given {
        Some(given) => file.persist_as_any([given.to_owned()])?,
        // Somebody may have corrected an earlier file of rejects, so it is never replaced.
        None => file.persist_as_any((1..=u32::MAX).map(|number| rejects_name(table, number)))?,
    };
    path.map(Some).ok_or_else(|| name_taken(&first_choice))
}

/// A name for the rejected rows: `persons.rejects.csv`, then `persons.rejects-2.csv`.
fn rejects_name(table: &Table, number: u32) -> PathBuf {
    let stem = table.path.file_stem().unwrap_or_default().to_string_lossy();
    let stem = stem.split(".rejects").next().unwrap_or_default();
    let own_extension = table.path.extension().map_or("csv".into(), |extension| extension.to_string_lossy());
    let extension = if table.header().sheet().is_some() { "xlsx".into() } else { own_extension };
    let number = if number == 1 { String::new() } else { format!("-{number}") };
    table.path.with_file_name(format!("{stem}.rejects{number}.{extension}"))
}

/// Writes the identity document and the id of each person whose row can be read, as plain csv for a database.
pub fn write_ids<R: ReadRow>(table: &Table, path: &Path, observer: &dyn Observer) -> Result<(), CliError> {
    let mut rows = table.rows()?;
    if !rows.has(PERSON.number) {
        return Err(table.read_error(tr!("it has no identity numbers for --ids-out")));
    }
    // The province's own number for a person is copied only if the table has it.
    let first_column = if rows.has("psn_no") { 0 } else { 1 };

    let mut first_lines = first_lines::<R>(table)?.into_sorted()?;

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

    file.persist_as_any([path.to_owned()])?.ok_or_else(|| name_taken(path))?;
    Ok(())
}

/// The first line that can be read of each person.
fn first_lines<R: ReadRow>(table: &Table) -> Result<ExternalSorter<u64>, CliError> {
    let mut persons = ExternalSorter::beside(&table.path);
    let mut rows = table.rows()?;
    while rows.advance()? {
        if let (Ok(Some(_)), Ok(person)) = (rows.parse(R::read), rows.person(PERSON)) {
            persons.add((person.into_bytes(), rows.line()))?;
        }
    }
    let mut lines = ExternalSorter::beside(&table.path);
    let mut last = None;
    persons.for_each(
        |(person, line)| if last.replace(person) == Some(person) { Ok(()) } else { lines.add(line) },
    )?;
    Ok(lines)
}
