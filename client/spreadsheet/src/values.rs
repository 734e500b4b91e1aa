//! Reads the values in the cells of the current row. Characters that a spreadsheet puts around ids and
//! amounts are stripped. A value that it has altered in any other way is refused.
//!
//! An error names the line and the column. It never quotes the cell, which may hold a name or an identity
//! number.

use crate::cell::RawCell;
use crate::kind::{Column, ColumnType};
use crate::reader::TableReader;
use crate::remarks::strip_text_escapes;
use crate::sheet::{Cell, text};
use crate::workbook::UNCALCULATED;
use crate::yuan;
use std::borrow::Cow;

/// The words for yes and for no.
const YES_OR_NO: &[(bool, &[&str])] = &[
    (true, &["yes", "y", "true", "t", "1", "是", "是 yes", "√", "退休"]),
    (false, &["", "no", "n", "false", "f", "0", "否", "否 no", "×", "在职"]),
];

impl TableReader {
    /// The unprocessed cell in column `name`. It is empty if the column is missing or the row ends before it.
    pub fn raw(&self, name: &str) -> RawCell<'_> {
        RawCell::new(
            self.header().position(name).and_then(|position| self.row().get(position)).unwrap_or_default(),
        )
    }

    /// The text of a cell in half width, without any check.
    pub fn text(&self, name: &str) -> Cow<'_, str> {
        self.raw(name).half_width()
    }

    /// The text of a cell as it was typed.
    ///
    /// # Errors
    /// The cell has a formula without a result.
    pub fn cell(&self, name: &str) -> Result<&str, String> {
        match self.raw(name).text() {
            UNCALCULATED => {
                let cause = tr!(
                    "it has a formula without a result. Open the file in a spreadsheet, and save it as xlsx"
                );
                Err(self.cell_error(name, &cause))
            }
            text => Ok(text),
        }
    }

    /// Fails if a cell is empty, and otherwise returns the name of its column.
    pub fn filled<'a>(&self, name: &'a str) -> Result<&'a str, String> {
        if self.cell(name)?.is_empty() {
            Err(self.cell_error(name, &tr!("the cell is empty")))
        } else {
            Ok(name)
        }
    }

    /// Reads a cell, unless it is empty.
    pub fn if_filled<T>(
        &self,
        name: &str,
        read: impl FnOnce(&str) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        if self.cell(name)?.is_empty() { Ok(None) } else { read(name).map(Some) }
    }

    /// An externally assigned id, such as the number of a bill.
    ///
    /// # Errors
    /// A spreadsheet has converted it to a date, or has rounded it.
    pub fn id(&self, name: &str) -> Result<Cow<'_, str>, String> {
        self.cell(name)?;
        if self.raw(name).is_mangled() { Err(self.mangled_cell_error(name)) } else { Ok(self.text(name)) }
    }

    /// Free text, such as a case number.
    ///
    /// # Errors
    /// A spreadsheet has converted it to a number or a date. The original cannot be recovered: leading zeros
    /// are lost, and `12-3` becomes a day in December.
    pub fn free_text(&self, name: &str) -> Result<String, String> {
        if self.raw(name).is_number() {
            Err(self.mangled_cell_error(name))
        } else {
            Ok(self.id(name)?.into_owned())
        }
    }

    fn mangled_cell_error(&self, name: &str) -> String {
        let cause = tr!(
            "a program has rounded it, or has made a number or a date of it. Take it from the source again, as text"
        );
        self.cell_error(name, &cause)
    }

    /// An amount in fen. An empty cell is zero, as in spreadsheets.
    pub fn fen(&self, name: &str) -> Result<i128, String> {
        let position =
            self.header().position(name).ok_or_else(|| tr!("there is no column {name:?}", name))?;
        // Only a short csv row is an error: workbook rows omit their trailing empty cells.
        if position >= self.row().len() && self.sheet().is_none() && self.header().needed.contains(&position)
        {
            return Err(tr!("line {line} ends before column {heading:?}", self.line(), self.heading(name)));
        }
        // A merged cell is ambiguous: its amount may apply once, or to each row.
        if self.raw(name).is_merged() {
            return Err(self.cell_error(
                name,
                &tr!("several rows share this merged cell. Give each row its own amount"),
            ));
        }
        let parse = |text: &str| if text.is_empty() { Some(0) } else { yuan::parse_lenient(text) };
        self.read(name, || tr!("an amount in yuan, such as 1234.50"), parse)
    }

    /// Parses a cell. `expected` describes a valid value, for the error.
    pub fn read<T>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, String> {
        self.cell(name)?;
        parse(self.text(name).trim()).ok_or_else(|| self.invalid_cell_error(name, &expected()))
    }

    /// Looks a cell up in a list of values, each with the words that stand for it.
    pub fn word<T: Copy>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        values: &[(T, &[&str])],
    ) -> Result<T, String> {
        self.read(name, expected, |text| {
            let found =
                values.iter().find(|(_, words)| words.iter().any(|word| word.eq_ignore_ascii_case(text)));
            found.map(|(value, _)| *value)
        })
    }

    /// True for yes. An empty cell is no.
    pub fn flag(&self, name: &str) -> Result<bool, String> {
        self.word(name, || tr!("yes or no"), YES_OR_NO)
    }

    /// The error for a cell that is not what was `expected`.
    pub fn invalid_cell_error(&self, name: &str, expected: &str) -> String {
        match self.raw(name).text() {
            "" => self.cell_error(name, &tr!("the cell is empty, and needs {}", expected)),
            _ => self.cell_error(name, &tr!("write {}", expected)),
        }
    }

    pub fn cell_error(&self, name: &str, cause: &str) -> String {
        tr!("line {line}, column {column:?}: {why}", self.line(), self.heading(name), cause)
    }

    /// Moves to the next row, and returns its cells with the types of their columns. None after the last row.
    pub fn next_cells(&mut self, columns: &[Column]) -> Result<Option<Vec<Cell>>, String> {
        if !self.advance()? {
            return Ok(None);
        }
        let typed_cell = |column: &Column| {
            let cell = self.header().position(column.en).and_then(|position| self.row().get(position));
            Ok(match (strip_text_escapes(cell.unwrap_or_default()), column.kind) {
                ("", _) => Cell::Blank,
                (_, ColumnType::Money) => Cell::Money(self.fen(column.en)?),
                (_, ColumnType::Count) => {
                    Cell::Count(self.read(column.en, || tr!("a whole number"), |text| text.parse().ok())?)
                }
                (cell, _) => text(cell.to_owned()),
            })
        };
        columns.iter().map(typed_cell).collect::<Result<_, _>>().map(Some)
    }
}
