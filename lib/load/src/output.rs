//! The files that a load writes for its user: the rejected rows, and the ids of persons.

use crate::book::cells::PERSON;
use crate::book::rejects::RejectsWriter;
use crate::book::{Book, BookRows};
use crate::check::CheckedFile;
use crate::observer::Observer;
use crate::row::ReadRow;
use files::{PartialFile, with_suffix, write_error};
use runtime::CliError;
use spreadsheet::sheet::PlainCsvWriter;
use std::path::{Path, PathBuf};
use uuid::Uuid;

/// The error for a file that is not overwritten.
pub fn name_taken(path: &Path) -> CliError {
    CliError::usage(tr!("{place} already exists", path.display()))
        .next(tr!("move it away, or give another name"))
}

/// Copies the rows for which `reason` returns one, to the `given` path or beside the book. Returns the path, if there are
/// any such rows.
pub fn write_rejects(
    book: &Book,
    checked: &CheckedFile,
    given: Option<&Path>,
    observer: &dyn Observer,
    mut reason: impl FnMut(&BookRows) -> Result<Option<String>, CliError>,
) -> Result<Option<PathBuf>, CliError> {
    let first_choice = given.map_or_else(|| rejects_name(book, 1), Path::to_owned);
    let mut rows = book.rows()?;
    let mut writer = None;
    let mut progress = observer.begin_pass(tr!("copying rejected rows"), Some(checked.count));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        let Some(reason) = reason(&rows)? else { continue };
        let writer = match &mut writer {
            Some(writer) => writer,
            None => {
                let file = PartialFile::create(with_suffix(&first_choice, ".part"))?;
                writer.insert(RejectsWriter::new(file, &rows, checked.exported_at)?)
            }
        };
        writer.add(&rows, &reason)?;
    }
    book.check_unchanged()?;

    let Some(writer) = writer else { return Ok(None) };
    let file = writer.finish()?;
    let path = match given {
        Some(given) => file.persist_as_any([given.to_owned()])?,
        // Somebody may have corrected an earlier file of rejects, so it is never replaced.
        None => file.persist_as_any((1..=u32::MAX).map(|number| rejects_name(book, number)))?,
    };
    path.map(Some).ok_or_else(|| name_taken(&first_choice))
}

/// A name for the rejected rows: `persons.rejects.csv`, then `persons.rejects-2.csv`.
fn rejects_name(book: &Book, number: u32) -> PathBuf {
    let stem = book.path.file_stem().unwrap_or_default().to_string_lossy();
    let stem = stem.split(".rejects").next().unwrap_or_default();
    let own_extension = book.path.extension().map_or("csv".into(), |extension| extension.to_string_lossy());
    let extension = if book.is_workbook { "xlsx".into() } else { own_extension };
    let number = if number == 1 { String::new() } else { format!("-{number}") };
    book.path.with_file_name(format!("{stem}.rejects{number}.{extension}"))
}

/// Writes the identity document and the id of each person whose row can be read, as plain csv for a database.
pub fn write_ids<R: ReadRow>(
    book: &Book,
    checked: &CheckedFile,
    path: &Path,
    observer: &dyn Observer,
) -> Result<(), CliError> {
    let mut rows = book.rows()?;
    if !rows.has(PERSON.number) {
        return Err(book.read_error(tr!("it has no identity numbers for --ids-out")));
    }
    // The province's own number for a person is copied only if the book has it.
    let first_column = if rows.has("psn_no") { 0 } else { 1 };

    let temporary = with_suffix(path, ".part");
    let unwritten = |error| write_error(&temporary, &error);
    let mut file = PartialFile::create(temporary.clone())?;
    let mut csv = PlainCsvWriter::new(file.writer());
    csv.write_row(&["psn_no", PERSON.kind, PERSON.number, PERSON.id][first_column..]).map_err(unwritten)?;

    let mut progress = observer.begin_pass(tr!("writing ids"), Some(checked.count));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        if let (Ok(row), Ok(document)) = (checked.row::<R>(&rows), rows.identity_document(PERSON)) {
            let id = Uuid::from_u128(row.key()).to_string();
            let cells: [&str; 4] = [&rows.text("psn_no"), document.kind(), document.number(), &id];
            csv.write_row(&cells[first_column..]).map_err(unwritten)?;
        }
    }
    csv.finish().map_err(unwritten)?;
    book.check_unchanged()?;

    file.persist_as_any([path.to_owned()])?.ok_or_else(|| name_taken(path))?;
    Ok(())
}
