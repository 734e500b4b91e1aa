//! The results of a load: the rejected rows, the ids of persons, and the counts.

use super::check::CheckedFile;
use super::row::{LoadRow, LoadTally, RowSum};
use crate::book::cells::PERSON;
use crate::book::rejects::RejectsWriter;
use crate::book::{Book, BookRows, FileFormat};
use crate::cli_error::{CliError, Exit};
use crate::files::{PartialFile, with_suffix};
use crate::show::{self, Output, RowProgress};
use crate::yuan;
use comfy_table::Cell;
use serde_json::json;
use std::path::{Path, PathBuf};

/// The error for a file that is not overwritten.
pub fn name_taken(path: &Path) -> CliError {
    CliError::usage(tr!("{place} already exists", path.display()))
        .next(tr!("move it away, or give another name"))
}

/// Copies the rows for which `reason` has one. Returns the name of the file, if there are any.
pub fn write_rejects(
    book: &Book,
    checked: &CheckedFile,
    given: Option<&Path>,
    mut reason: impl FnMut(&BookRows) -> Result<Option<String>, CliError>,
) -> Result<Option<PathBuf>, CliError> {
    let name = |number: u32| given.map_or_else(|| rejects_name(book, number), Path::to_owned);
    let mut rows = book.rows()?;
    let mut rejects = None;
    let mut progress = RowProgress::new(tr!("copying rejected rows"), Some(checked.count));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        let Some(reason) = reason(&rows)? else { continue };
        let rejects = match &mut rejects {
            Some(rejects) => rejects,
            None => {
                let part = PartialFile::create(with_suffix(&name(1), ".part"))?;
                rejects.insert(RejectsWriter::new(part, &rows, checked.has_gbk)?)
            }
        };
        rejects.add(&rows, &reason)?;
    }
    book.check_unchanged()?;
    let Some(rejects) = rejects else { return Ok(None) };
    // Somebody may have corrected an earlier file, so another name is taken.
    let max_names = if given.is_some() { 1 } else { u32::MAX };
    rejects.finish()?.persist_as_any((1..=max_names).map(name))?.ok_or_else(|| name_taken(&name(1))).map(Some)
}

/// A name for the rejected rows: `persons.rejects.csv`, then `persons.rejects-2.csv`.
fn rejects_name(book: &Book, number: u32) -> PathBuf {
    let stem = book.path.file_stem().unwrap_or_default().to_string_lossy();
    let stem = stem.split(".rejects").next().unwrap_or_default();
    let ending = match book.format {
        FileFormat::Workbook => "xlsx".into(),
        _ => book.path.extension().map_or("csv".into(), |ending| ending.to_string_lossy()),
    };
    let number = if number == 1 { String::new() } else { format!("-{number}") };
    book.path.with_file_name(format!("{stem}.rejects{number}.{ending}"))
}

/// Writes the certificate and the id of each person whose row can be read, as plain csv for a database.
pub fn write_ids<R: LoadRow>(book: &Book, checked: &CheckedFile, path: &Path) -> Result<(), CliError> {
    let mut rows = book.rows()?;
    if !rows.has(PERSON.number) {
        return Err(book.read_error(tr!("it has no identity numbers for --ids-out")));
    }
    let mut part = PartialFile::create(with_suffix(path, ".part"))?;
    let first_column = usize::from(!rows.has("psn_no"));
    let mut write = |cells: [&str; 4]| part.write(crate::table::csv_line(&cells[first_column..]).as_bytes());
    write(["psn_no", PERSON.kind, PERSON.number, PERSON.id])?;
    let mut progress = RowProgress::new(tr!("writing ids"), Some(checked.count));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        progress.set(count);
        if let (Ok(row), Ok((kind, number))) = (checked.row::<R>(&rows), rows.identity_document(PERSON)) {
            write([&rows.text("psn_no"), &kind, &number, &uuid::Uuid::from_u128(row.key()).to_string()])?;
        }
    }
    book.check_unchanged()?;
    part.persist_as_any([path.to_owned()])?.map(drop).ok_or_else(|| name_taken(path))
}

/// Prints the counts, and returns the exit code. After a check, the loaded rows are those that can be read.
pub fn report<R: LoadRow>(tally: &LoadTally, rejects: Option<&Path>, is_check: bool, output: Output) -> Exit {
    let mut sums = vec![("file", tr!("in the file"), tally.all())];
    if is_check {
        sums.push(("readable", tr!("can be read"), tally.loaded));
    } else {
        sums.push(("loaded", tr!("loaded"), tally.loaded));
        sums.push(("already", tr!("already in the ledger"), tally.there));
        sums.push(("zero", tr!("zero, nothing to book"), tally.zero));
    }
    sums.push(("rejected", tr!("rejected"), tally.rejected));
    if output == Output::Json {
        let mut all = json!({ "partly": tally.partly, "rejects": rejects.map(Path::to_string_lossy) });
        for (name, _, RowSum { rows, fen }) in sums {
            all[name] = json!({ "rows": rows, "amount": yuan::text(fen) });
        }
        show::line(all);
    } else {
        let columns = if R::AMOUNT_COLUMNS.is_empty() { 2 } else { 3 };
        let mut table = show::bare_table();
        table.add_row(
            [Cell::new(""), show::number(tr!("ROWS")), show::number(tr!("YUAN"))].into_iter().take(columns),
        );
        for (_, words, RowSum { rows, fen }) in
            sums.into_iter().filter(|(name, _, sum)| *name != "zero" || sum.rows > 0)
        {
            let cells = [Cell::new(words), show::number(rows), show::number(yuan::format_grouped(fen))];
            table.add_row(cells.into_iter().take(columns));
        }
        show::line(show::render(&table));
        if tally.partly > 0 {
            show::line(tr!(
                "{} of the rejected rows are in the ledger in part, as their reasons say",
                tally.partly
            ));
        }
        if let Some(path) = rejects {
            show::next_step(tr!(
                "{} has the rejected rows with their reasons: correct it, and load it",
                path.display()
            ));
        }
    }
    if tally.rejected.rows > 0 { Exit::Refused } else { Exit::Done }
}
