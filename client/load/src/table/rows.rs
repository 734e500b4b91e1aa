//! One pass over a table. [`Rows::parse`] applies the checks that all kinds of table share to the current
//! row.

use super::Table;
use super::rounding::{self, TrailingZeroTally};
use crate::kinds::{BENEFICIARY, COMMON_COLUMNS, DONOR, PERSON, PersonColumns};
use identity::{DocumentFault, IdentityDocument, OddNumbers};
use ledger::Fen;
use program::CliError;
use spreadsheet::TableReader;
use spreadsheet::sheet::{Column, ColumnType};
use spreadsheet::text::parse_time;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Deref;
use std::time::SystemTime;
use uuid::Uuid;

pub(super) const ALL_PERSON_COLUMNS: [PersonColumns; 3] = [PERSON, DONOR, BENEFICIARY];

/// How a row relates to another row with the same key.
#[derive(Clone, Copy)]
pub(super) enum Repeat {
    /// The row is void or has lower priority, and a valid row has the same key.
    Yields,
    /// The row duplicates the given line.
    Agrees(u64),
    Contradicts(u64),
}

/// A pass over a table, at its current row. It derefs to the reader of that row's cells.
pub struct Rows {
    table: Table,
    reader: TableReader,
    /// The column that counts for each part of the key.
    key: Vec<&'static str>,
    /// The kind's other columns that the file has, except the document types and the columns common to all
    /// kinds.
    content: Vec<Column>,
}

impl Deref for Rows {
    type Target = TableReader;

    fn deref(&self) -> &TableReader {
        &self.reader
    }
}

impl Rows {
    pub(super) fn new(table: Table, reader: TableReader) -> Rows {
        let parts = table.kind.key;
        // If a file has both the id and the identity document, the document is used, provided that there is a
        // person key.
        let counts = |names: &&[&'static str]| match ALL_PERSON_COLUMNS
            .iter()
            .find(|columns| [columns.number, columns.id] == **names)
        {
            Some(columns) if table.key().is_none() && reader.has(columns.id) => Some(columns.id),
            _ => reader.first_of(names),
        };
        let is_content = |column: &&Column| {
            !parts.iter().any(|names| names.contains(&column.en))
                && ALL_PERSON_COLUMNS.iter().all(|columns| columns.kind != column.en)
                && !COMMON_COLUMNS.contains(column)
        };
        let key = parts.iter().filter_map(counts).collect();
        let content = reader.columns().filter(is_content).copied().collect();
        Rows { table, reader, key, content }
    }

    /// Moves to the next row that is not empty, a total or a note. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, CliError> {
        let has_row = self.reader.advance();
        if has_row != Ok(true) {
            self.table.check_unchanged()?;
        }
        has_row.map_err(|cause| self.table.read_error(cause))
    }

    /// Reads the current row with `read`. None if it is skipped, because it is void or only repeats another
    /// one. The error is the reason for which it is rejected.
    pub fn parse<T>(&self, read: impl FnOnce(&Rows) -> Result<T, String>) -> Result<Option<T>, String> {
        let repeat = self.table.findings.repeats.get(&self.line());
        if self.is_skipped_as_void() || matches!(repeat, Some(Repeat::Yields)) {
            return Ok(None);
        }
        self.check_cells()?;
        match repeat {
            Some(Repeat::Contradicts(other)) => Err(tr!(
                "lines {first} and {second} contradict each other: keep the one that is right",
                self.line().min(*other),
                self.line().max(*other)
            )),
            // Not skipped: the duplicate may be a second amount.
            Some(Repeat::Agrees(first)) if self.amount() != Some(0) => {
                Err(tr!("line {line} repeats line {first}, whose amount counts once", self.line(), first))
            }
            Some(_) => Ok(None),
            None => read(self).map(Some),
        }
    }

    /// Checks each cell by the type of its column.
    fn check_cells(&self) -> Result<(), String> {
        self.is_void()?;
        self.document_columns().try_for_each(|columns| match self.document(columns, OddNumbers::Admit) {
            Err(cause)
                if self.parse_document(columns, OddNumbers::Admit) == Err(DocumentFault::FloatingPoint) =>
            {
                Err(cause)
            }
            _ => Ok(()),
        })?;
        for name in self.id_columns() {
            self.id(name)?;
            if self.table.findings.rounded_columns.contains(&name)
                && TrailingZeroTally::is_suspect(self.raw(name))
            {
                let cause = tr!(
                    "a spreadsheet has rounded the numbers of this column, which end with zeros. Take them from the source again, \
                     as text. If this one is right, put an apostrophe before it"
                );
                return Err(self.cell_error(name, &cause));
            }
        }
        self.content.iter().try_for_each(|column| match column.kind {
            ColumnType::Money if self.raw(column.en).is_merged() => self.fen(column.en).map(drop),
            _ => self.cell(column.en).map(drop),
        })
    }

    /// The columns with ids that are read, apart from identity documents.
    pub(super) fn id_columns(&self) -> impl Iterator<Item = &'static str> {
        let is_read = |column: &&Column| {
            self.key.contains(&column.en) || self.content.iter().any(|own| own.en == column.en)
        };
        self.columns().filter(|column| column.kind == ColumnType::Id).filter(is_read).map(|column| column.en)
    }

    /// The columns that name persons by their identity documents.
    fn document_columns(&self) -> impl Iterator<Item = PersonColumns> {
        ALL_PERSON_COLUMNS
            .into_iter()
            .filter(|columns| self.has(columns.number) && !self.key.contains(&columns.id))
    }

    /// The documents of the row that are legible.
    pub(super) fn documents(&self) -> impl Iterator<Item = IdentityDocument> {
        self.document_columns().filter_map(|columns| {
            IdentityDocument::parse(&self.text(columns.kind), &self.text(columns.number), OddNumbers::Admit)
                .ok()
        })
    }

    /// The column that has the first part of the key.
    pub fn key_column(&self) -> &'static str {
        self.key[0]
    }

    /// True if `vali_flag` marks the row as withdrawn in its source system.
    pub fn is_void(&self) -> Result<bool, String> {
        let words: &[(bool, &[&str])] = &[(false, &["", "1", "有效", "是"]), (true, &["0", "无效", "否"])];
        self.word("vali_flag", || tr!("1 for a valid row, or 0 for a void one"), words)
    }

    pub(super) fn is_skipped_as_void(&self) -> bool {
        !self.table.kind.reads_void_rows && self.is_void() == Ok(true)
    }

    /// True if a valid row with the same key takes precedence over this one.
    pub(super) fn is_superseded(&self) -> bool {
        self.is_void() == Ok(true)
            || self.table.kind.yields_with.iter().any(|(name, words)| words.contains(&&*self.text(name)))
    }

    /// A hash of the row's key. None if the key is empty or illegible.
    pub(super) fn key_hash(&self) -> Option<[u8; 16]> {
        let mut hasher = blake3::Hasher::new();
        for name in &self.key {
            let part = match ALL_PERSON_COLUMNS.into_iter().find(|columns| columns.number == *name) {
                Some(columns) => {
                    let document = self.parse_document(columns, OddNumbers::Admit).ok()?;
                    format!("{} {}", document.kind(), document.number())
                }
                None => self.id(self.filled(name).ok()?).ok()?.to_uppercase(),
            };
            hasher.update(part.as_bytes()).update(b"\n");
        }
        hasher.finalize().as_bytes().first_chunk().copied()
    }

    /// A hash of the row's other cells.
    pub(super) fn content_hash(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.is_void().ok().hash(&mut hasher);
        for column in &self.content {
            match (column.kind == ColumnType::Money).then(|| self.fen(column.en)) {
                Some(Ok(fen)) => fen.hash(&mut hasher),
                _ => self.text(column.en).hash(&mut hasher),
            }
        }
        hasher.finish()
    }

    /// The amount in the kind's first column of money, even if the row is rejected. It is zero without one,
    /// and none if it cannot be read.
    pub fn amount(&self) -> Option<i64> {
        match self.table.kind.columns.iter().find(|column| column.kind == ColumnType::Money) {
            Some(column) if self.has(column.en) => self.ledger_fen(column.en).ok(),
            _ => Some(0),
        }
    }

    /// An amount in fen within the limits of the ledger. It may be negative.
    pub fn ledger_fen(&self, name: &str) -> Result<i64, String> {
        let fen = i64::try_from(self.fen(name)?).ok().filter(|fen| Fen::new(fen.unsigned_abs()).is_some());
        fen.ok_or_else(|| self.invalid_cell_error(name, &tr!("an amount in yuan, such as 1234.50")))
    }

    /// An amount that can be booked.
    pub fn non_negative_fen(&self, name: &str) -> Result<i64, String> {
        Some(self.ledger_fen(name)?)
            .filter(|fen| *fen >= 0)
            .ok_or_else(|| self.cell_error(name, &tr!("the amount is negative")))
    }

    /// The id of a person in the ledger.
    pub fn person(&self, columns: PersonColumns) -> Result<Uuid, String> {
        if self.key.contains(&columns.id) {
            let parse = |text: &str| wire::person_from_proto("", text).ok().map(|id| Uuid::from_bytes(id.0));
            return self.read(columns.id, || tr!("the person's id in the ledger, which is a UUID"), parse);
        }
        self.id_of(&self.document(columns, self.table.options.odd_numbers)?)
    }

    pub fn id_of(&self, document: &IdentityDocument) -> Result<Uuid, String> {
        Ok(self.table.key().ok_or_else(needs_key)?.id(document))
    }

    pub fn document(&self, columns: PersonColumns, odd: OddNumbers) -> Result<IdentityDocument, String> {
        self.parse_document(columns, odd).map_err(|fault| {
            let is_type = matches!(fault, DocumentFault::Type | DocumentFault::TypeLetters);
            self.cell_error(if is_type { columns.kind } else { columns.number }, &fault.to_string())
        })
    }

    fn parse_document(
        &self,
        columns: PersonColumns,
        odd: OddNumbers,
    ) -> Result<IdentityDocument, DocumentFault> {
        if self.raw(columns.number).is_mangled() {
            return Err(DocumentFault::FloatingPoint);
        }
        rounding::parse_document(
            &self.text(columns.kind),
            &self.text(columns.number),
            odd,
            self.table.findings.rounding,
        )
    }

    /// The time in the column `exported_at`, if the row has one. Without a zone, it is that of Beijing.
    pub fn exported_at(&self) -> Result<Option<SystemTime>, String> {
        // A workbook shows a time at midnight as a bare date.
        let parse =
            |text: &str| parse_time(text).or_else(|| parse_time(&format!("{text} 00:00")))?.try_into().ok();
        self.if_filled("exported_at", |name| {
            self.read(name, || tr!("a time such as 2027-01-05 02:00:00"), parse)
        })
    }

    pub fn table(&self) -> &Table {
        &self.table
    }
}

pub(super) fn needs_key() -> String {
    tr!("it has identity numbers, whose ids need --person-key")
}
