//! Parses the values of a row. An error names the column and the cause, and never repeats the cell.

use super::BookRows;
use crate::documents::DocumentReader;
use identity::{DocumentFault, IdentityDocument, OddNumbers};
use ledger::Fen;
use spreadsheet::{RawCell, TableReader, is_scientific_notation, merged_amount_error, yuan};
use std::io::Read;
use uuid::Uuid;

/// The columns that name a person: by the id, or by the type and the number of an identity document.
#[derive(Clone, Copy, Debug)]
pub struct PersonColumns {
    pub id: &'static str,
    pub kind: &'static str,
    pub number: &'static str,
}

pub const PERSON: PersonColumns = PersonColumns { id: "person", kind: "cert_type", number: "certno" };
pub const DONOR: PersonColumns =
    PersonColumns { id: "donor", kind: "donor_cert_type", number: "donor_certno" };
pub const BENEFICIARY: PersonColumns =
    PersonColumns { id: "beneficiary", kind: "beneficiary_cert_type", number: "beneficiary_certno" };
pub const PERSON_COLUMNS: [PersonColumns; 3] = [PERSON, DONOR, BENEFICIARY];

/// The words for yes and for no. An empty cell is no.
pub const YES_OR_NO: &[(bool, &[&str])] = &[
    (true, &["yes", "y", "true", "1", "是", "√", "退休"]),
    (false, &["", "no", "n", "false", "0", "否", "×", "在职"]),
];

impl BookRows {
    /// A cell. It is empty without such a column.
    fn cell(&self, name: &str) -> RawCell<'_> {
        self.table.optional(name).unwrap_or_default()
    }

    /// The text of a cell. It is empty without such a column.
    pub fn text(&self, name: &str) -> String {
        self.cell(name).half_width().into_owned()
    }

    /// The error for a cell, with the heading of its column.
    pub fn cell_error(&self, name: &str, cause: &str) -> String {
        tr!("{}: {}", self.heading(name), cause)
    }

    /// The error for a cell that is not what was `expected`.
    pub fn invalid_cell_error(&self, name: &str, expected: &str) -> String {
        let cause =
            if self.text(name).is_empty() { tr!("the cell is empty") } else { tr!("write {}", expected) };
        self.cell_error(name, &cause)
    }

    /// Parses a cell. `expected` describes a valid value, for the error.
    pub fn value<T>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, String> {
        parse(&self.text(name)).ok_or_else(|| self.invalid_cell_error(name, &expected()))
    }

    /// Looks a cell up in a list of values, each with the words that stand for it.
    pub fn word<T: Copy>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        values: &[(T, &[&str])],
    ) -> Result<T, String> {
        self.value(name, expected, |text| {
            let (value, _) =
                values.iter().find(|(_, words)| words.iter().any(|word| word.eq_ignore_ascii_case(text)))?;
            Some(*value)
        })
    }

    /// An amount in fen, which may be negative.
    pub fn fen(&self, name: &str) -> Result<i64, String> {
        if self.cell(name).is_merged() {
            return Err(self.cell_error(name, &merged_amount_error()));
        }
        self.value(name, || tr!("an amount in yuan, such as 1234.50"), parse_fen)
    }

    /// An amount that can be booked.
    pub fn non_negative_fen(&self, name: &str) -> Result<i64, String> {
        let fen = self.fen(name)?;
        if fen < 0 {
            return Err(self.cell_error(name, &tr!("the amount is negative")));
        }
        Ok(fen)
    }

    /// The id of a person. If the file has both the id and the identity document, the document counts when there is a key.
    pub fn person(&self, columns: PersonColumns) -> Result<Uuid, String> {
        if let Some(key) = &self.book.key
            && self.has(columns.number)
        {
            return Ok(key.id(&self.identity_document(columns)?));
        }
        let parse = |text: &str| wire::person_from_proto("", text).ok().map(|id| Uuid::from_bytes(id.0));
        self.value(columns.id, || tr!("the person's id in the ledger, which is a UUID"), parse)
    }

    pub fn identity_document(&self, columns: PersonColumns) -> Result<IdentityDocument, String> {
        read_document(&self.table, columns, &self.documents)
    }

    /// A document and its id, whatever its check digit. It says nothing about the file's other numbers.
    pub(crate) fn unchecked_document(
        &self,
        columns: PersonColumns,
    ) -> Result<(Uuid, IdentityDocument), String> {
        let Some(key) = &self.book.key else {
            return Err(tr!("it has identity numbers, whose ids need --person-key"));
        };
        let document = read_document(&self.table, columns, &DocumentReader::new(OddNumbers::Admit, None))?;
        Ok((key.id(&document), document))
    }

    /// False if a spreadsheet has made a date or a rounded number of a cell.
    pub fn is_intact(&self, name: &str) -> bool {
        is_intact(&self.cell(name))
    }
}

/// The identity document in the current row of a table.
pub(crate) fn read_document(
    table: &TableReader<impl Read>,
    columns: PersonColumns,
    documents: &DocumentReader,
) -> Result<IdentityDocument, String> {
    let kind = table.optional(columns.kind).unwrap_or_default();
    let number = table.optional(columns.number).unwrap_or_default();
    let document = if number.is_mangled() {
        Err(DocumentFault::FloatingPoint)
    } else {
        documents.read(table.line(), &kind.half_width(), &number.half_width())
    };
    document.map_err(|fault| {
        let is_type = matches!(fault, DocumentFault::Type | DocumentFault::TypeLetters);
        tr!("{}: {}", table.heading(if is_type { columns.kind } else { columns.number }), fault)
    })
}

/// False if a spreadsheet has made a date or a rounded number of a cell. Databases also write `4.1e+17` in lower case.
pub(crate) fn is_intact(cell: &RawCell<'_>) -> bool {
    !cell.is_mangled() && !is_scientific_notation(&cell.half_width().to_ascii_uppercase())
}

/// Parses an amount within the limits of the ledger.
fn parse_fen(text: &str) -> Option<i64> {
    let fen = i64::try_from(yuan::parse_lenient(text)?).ok()?;
    Fen::new(fen.unsigned_abs())?;
    Some(fen)
}
