//! Reads and writes tables: csv files and workbooks, however people and their programs have saved them.
//!
//! ```
//! use spreadsheet::sheet::{Column, ColumnType};
//! use spreadsheet::{Input, Kind, TableReader};
//!
//! const PAYMENTS: Kind = Kind {
//!     columns: &[Column::new("row", ColumnType::Id, &["行号"]), Column::new("amount", ColumnType::Money, &["金额"])],
//!     key: &[&["row"]],
//!     required: &[&["amount"]],
//!     ..Kind::PLAIN
//! };
//!
//! # fn main() -> Result<(), String> {
//! let file = "某某医院\n行号,金额（元）\n1-0,\"1,008.60\"\n合计,\"1,008.60\"\n";
//! let mut table = TableReader::open(&Input::copy_of(file.as_bytes())?, &PAYMENTS)?;
//! while table.advance()? {
//!     assert_eq!(table.id("row")?, "1-0");
//!     assert_eq!(table.fen("amount")?, 100_860);
//! }
//! # Ok(())
//! # }
//! ```
//!
//! A [`Kind`] declares a table, and [`TableReader`] reads its rows. [`text`] decodes characters and dates,
//! and [`yuan`] parses and formats amounts. [`sheet`] writes csv, and [`xlsx_errors`] helps to write
//! workbooks.

// Every module uses `tr!`.
#[macro_use]
extern crate program;

mod cell;
mod continuation;
mod header;
mod input;
mod kind;
mod reader;
mod remarks;
pub mod sheet;
mod source;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod text;
mod values;
mod workbook;
pub mod xlsx_errors;
pub mod yuan;

pub use cell::RawCell;
pub use input::{Input, read_error, read_file};
pub use kind::Kind;
pub use reader::TableReader;
pub use remarks::{is_remark_heading, strip_text_escapes};
pub use source::{has_header, sheet_names};
