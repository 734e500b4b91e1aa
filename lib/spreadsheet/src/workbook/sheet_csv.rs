//! Writes the cells of a sheet as csv, whose lines are the rows of the sheet.

use super::{MERGED_MARKER, damaged};
use calamine::Dimensions;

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

/// Merged cells that reach into the current row, with the text of the first.
type OpenMerge = (Dimensions, String);

/// The csv of cells that come row by row. It ends with the first row that passes `enough_bytes`.
pub(super) fn sheet_csv(
    cells: impl Iterator<Item = Result<TextCell, String>>,
    mut merges: Vec<Dimensions>,
    enough_bytes: usize,
) -> Result<Vec<u8>, String> {
    let is_blank = |cell: &TextCell| cell.text.is_empty() || cell.column >= MAX_COLUMNS;
    let mut cells = cells.filter(|cell| !cell.as_ref().is_ok_and(is_blank)).peekable();
    merges.sort_unstable_by_key(|merge| std::cmp::Reverse(merge.start));
    let mut open_merges = Vec::new();
    let mut csv = String::new();
    let mut next_row = 0;
    while csv.len() <= enough_bytes
        && let Some(first) = cells.next().transpose()?
    {
        let row = first.row;
        let mut texts = Vec::new();
        let mut next = Some(first);
        while let Some(cell) = next {
            *cell_mut(&mut texts, cell.column) = cell.text;
            next = cells.next_if(|cell| !cell.as_ref().is_ok_and(|cell| cell.row != row)).transpose()?;
        }
        apply_merges(&mut merges, &mut open_merges, row, &mut texts);

        let empty_rows = row.checked_sub(next_row).filter(|_| row < MAX_ROWS).ok_or_else(damaged)?;
        next_row = row + 1;
        csv += &"\n".repeat(empty_rows as usize);
        for text in texts {
            csv.push('"');
            csv += &if text.contains('"') { text.replace('"', "\"\"") } else { text };
            csv += "\",";
        }
        csv.pop();
        csv.push('\n');
    }
    Ok(csv.into_bytes())
}

/// Repeats the text of merged cells in each of their rows, and clears the cells that they hide. `below` has the merged cells
/// that have not begun, the last ones first.
fn apply_merges(below: &mut Vec<Dimensions>, open: &mut Vec<OpenMerge>, row: u32, texts: &mut Vec<String>) {
    while let Some(merge) = below.pop_if(|merge| merge.start.0 <= row) {
        let (first_row, first_column) = merge.start;
        let text = texts.get(first_column as usize).filter(|_| first_row == row);
        open.push((merge, text.cloned().unwrap_or_default()));
    }
    open.retain(|(merge, _)| merge.end.0 >= row);

    for (Dimensions { start: (first_row, first_column), end: (_, last_column) }, text) in open {
        texts.iter_mut().take(*last_column as usize + 1).skip(*first_column as usize).for_each(String::clear);
        if !text.is_empty() {
            *cell_mut(texts, *first_column) =
                if *first_row == row { text.clone() } else { format!("{text}{MERGED_MARKER}") };
        }
    }
}

/// The text of a column in a row, which grows to hold it.
fn cell_mut(texts: &mut Vec<String>, column: u32) -> &mut String {
    let column = column as usize;
    if texts.len() <= column {
        texts.resize(column + 1, String::new());
    }
    &mut texts[column]
}
