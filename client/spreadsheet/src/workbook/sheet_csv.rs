//! Writes the cells of a sheet as csv, whose lines are the rows of the sheet.

use super::{MERGED_MARKER, damaged, too_large_message};
use crate::input::MAX_ROW_BYTES;
use calamine::Dimensions;
use std::io::{self, Write};
use std::ops::Range;

/// The number of columns that are read. A cell further to the right was filled by accident.
const MAX_COLUMNS: u32 = 1_024;
/// The most rows of a sheet. Some programs write more than the million that a spreadsheet shows.
const MAX_ROWS: u32 = 1 << 24;

/// The text of a cell. Rows and columns count from 0.
pub(super) struct TextCell {
    pub row: u32,
    pub column: u32,
    pub text: String,
}

/// A merged range that extends into the current row, with the text of its first cell.
type OpenMerge = (Dimensions, String);

/// Writes cells, which must be in row order. Stops after the row that exceeds `enough_bytes`, and returns the
/// bytes written.
pub(super) fn write_csv(
    cells: impl Iterator<Item = Result<TextCell, String>>,
    mut merges: Vec<Dimensions>,
    out: &mut impl Write,
    enough_bytes: u64,
) -> Result<u64, String> {
    let is_blank = |cell: &TextCell| cell.text.is_empty() || cell.column >= MAX_COLUMNS;
    let mut cells = cells.filter(|cell| !cell.as_ref().is_ok_and(is_blank)).peekable();
    merges.sort_unstable_by_key(|merge| std::cmp::Reverse(merge.start));
    let mut open_merges = Vec::new();
    let mut csv = String::new();
    let mut bytes = 0;
    let mut next_row = 0;
    while bytes <= enough_bytes
        && let Some(first) = cells.next().transpose()?
    {
        let row = first.row;
        let mut texts = Vec::new();
        let mut row_bytes = 0;
        let mut next = Some(first);
        while let Some(cell) = next {
            row_bytes += cell.text.len() as u64;
            if row_bytes > MAX_ROW_BYTES {
                return Err(too_large_message());
            }
            *cell_mut(&mut texts, cell.column) = cell.text;
            next = cells.next_if(|cell| !cell.as_ref().is_ok_and(|cell| cell.row != row)).transpose()?;
        }
        let row_below = cells.peek().and_then(|cell| cell.as_ref().ok()).map_or(u32::MAX, |cell| cell.row);
        apply_merges(&mut merges, &mut open_merges, row..row_below, &mut texts);

        let empty_rows = row.checked_sub(next_row).filter(|_| row < MAX_ROWS).ok_or_else(damaged)?;
        next_row = row + 1;
        csv.clear();
        csv.extend(std::iter::repeat_n('\n', empty_rows as usize));
        for text in texts {
            csv.push('"');
            csv += &if text.contains('"') { text.replace('"', "\"\"") } else { text };
            csv += "\",";
        }
        csv.pop();
        csv.push('\n');
        out.write_all(csv.as_bytes()).map_err(write_error)?;
        bytes += csv.len() as u64;
    }
    Ok(bytes)
}

pub(super) fn write_error(error: io::Error) -> String {
    tr!(
        "its rows cannot be written to a temporary file in {place}: {why}",
        std::env::temp_dir().display(),
        error
    )
}

/// Repeats the text of each merged range in all its rows, and clears the cells that it covers. `below` holds
/// the ranges not yet reached, in reverse order. `rows` runs from the current row to the next non-empty row.
fn apply_merges(
    below: &mut Vec<Dimensions>,
    open: &mut Vec<OpenMerge>,
    rows: Range<u32>,
    texts: &mut Vec<String>,
) {
    while let Some(merge) = below.pop_if(|merge| merge.start.0 <= rows.start) {
        let (first_row, first_column) = merge.start;
        let mut text =
            texts.get(first_column as usize).filter(|_| first_row == rows.start).cloned().unwrap_or_default();
        if !text.is_empty() && merge.end.0 >= rows.end {
            text.push(MERGED_MARKER);
        }
        open.push((merge, text));
    }
    open.retain(|(merge, _)| merge.end.0 >= rows.start);

    for (Dimensions { start: (_, first_column), end: (_, last_column) }, text) in open {
        texts.iter_mut().take(*last_column as usize + 1).skip(*first_column as usize).for_each(String::clear);
        if !text.is_empty() {
            cell_mut(texts, *first_column).clone_from(text);
        }
    }
}

/// The cell at `column`, extending the row if it is too short.
fn cell_mut(texts: &mut Vec<String>, column: u32) -> &mut String {
    let column = column as usize;
    if texts.len() <= column {
        texts.resize(column + 1, String::new());
    }
    &mut texts[column]
}
