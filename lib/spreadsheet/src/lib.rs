//! Reads and writes tables: csv files and workbooks, however people and their programs have saved them.
//!
//! ```
//! use spreadsheet::TableReader;
//!
//! # fn main() -> Result<(), String> {
//! let file = "某某医院\n行号,金额（元）\n1-0,\"1,008.60\"\n合计,\"1,008.60\"\n";
//! let mut table = TableReader::open(file.as_bytes(), &[&["row", "amount"]])?;
//! while table.advance_past_totals("row")? {
//!     assert_eq!(table.id("row")?, "1-0");
//!     assert_eq!(table.fen("amount")?, 100_860);
//! }
//! # Ok(())
//! # }
//! ```
//!
//! [`TableReader`] finds the columns by their headings, which [`naming`] turns into English names. [`text`] decodes
//! characters and dates, and [`yuan`] parses and formats amounts. [`sheet`] writes csv, and [`xlsx_errors`] helps to
//! write workbooks.

// Every module uses `tr!`.
#[macro_use]
extern crate i18n;

mod cell;
pub mod columns;
mod continuation;
mod header;
pub mod naming;
mod reader;
mod remarks;
pub mod sheet;
mod source;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod text;
pub mod workbook;
pub mod xlsx_errors;
pub mod yuan;

pub use cell::{RawCell, is_scientific_notation, merged_amount_error};
pub use reader::{RowError, TableReader, TotalRows, read_error, read_file};
pub use remarks::strip_protection;
pub use source::{TableInput, encoding_of, has_header, sheet_names};
