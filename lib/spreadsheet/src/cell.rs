//! One cell as it was read, with the traces that a spreadsheet has left in it.

use crate::remarks::strip_protection;
use crate::text::to_half_width;
use crate::workbook::{DATE_MARKER, MERGED_MARKER, NUMBER_MARKER};
use std::borrow::Cow;

/// The most digits that a spreadsheet keeps of a number.
const MAX_NUMBER_DIGITS: usize = 15;

/// The decoded content of a cell. It still has the markers of [`crate::workbook`], and the characters with which people
/// protect a text from a spreadsheet.
#[derive(Clone, Debug, Default)]
pub struct RawCell<'a>(Cow<'a, str>);

impl<'a> RawCell<'a> {
    /// A cell of a row or a heading that a reader has returned as bytes.
    pub fn new(bytes: &'a [u8]) -> RawCell<'a> {
        RawCell(String::from_utf8_lossy(bytes))
    }

    /// The text without markers and protection.
    pub fn text(&self) -> &str {
        strip_protection(&self.0)
    }

    pub(crate) fn into_text(self) -> Cow<'a, str> {
        match self.0 {
            Cow::Borrowed(text) => Cow::Borrowed(strip_protection(text)),
            Cow::Owned(text) => Cow::Owned(strip_protection(&text).to_owned()),
        }
    }

    /// The text with ASCII in place of full-width digits and signs.
    pub fn half_width(&self) -> Cow<'_, str> {
        to_half_width(self.text())
    }

    /// True if the cell is merged with the one above it, and only repeats its text.
    pub fn is_merged(&self) -> bool {
        self.0.ends_with(MERGED_MARKER)
    }

    /// True if a workbook holds the cell as a number or a date.
    pub fn is_number_or_date(&self) -> bool {
        self.0.starts_with([NUMBER_MARKER, DATE_MARKER])
    }

    /// True if a spreadsheet has made a date or a rounded number of what was written. An id is lost then.
    pub fn is_mangled(&self) -> bool {
        let is_rounded = self.0.starts_with(NUMBER_MARKER) && self.text().len() > MAX_NUMBER_DIGITS;
        is_rounded || self.0.starts_with(DATE_MARKER) || is_scientific_notation(self.text())
    }
}

/// True for `4.1E+10`, which a spreadsheet shows in place of a long number.
pub fn is_scientific_notation(text: &str) -> bool {
    let is_number =
        |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    text.split_once("E+").is_some_and(|(mantissa, exponent)| is_number(mantissa) && is_number(exponent))
}

/// The error for an amount in merged cells. It may be meant once, or for each row.
pub fn merged_amount_error() -> String {
    tr!("the cell is merged with the one above it. Give each row its own amount")
}
