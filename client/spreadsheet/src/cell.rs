//! A raw cell, with the signs of how a spreadsheet may have altered it.

use crate::remarks::strip_text_escapes;
use crate::text::to_half_width;
use crate::workbook::{DATE_MARKER, MERGED_MARKER, NUMBER_MARKER};
use std::borrow::Cow;

/// The most digits that a spreadsheet keeps of a number.
const MAX_NUMBER_DIGITS: usize = 15;
/// The texts by which databases export an empty cell.
const NULL_WORDS: [&str; 6] = ["null", "\\N", "(null)", "<null>", "[null]", "none"];

/// The content of a cell. It still has the markers of [`crate::workbook`], and the characters with which
/// people protect a text from a spreadsheet.
#[derive(Clone, Copy, Debug, Default)]
pub struct RawCell<'a>(&'a str);

impl<'a> RawCell<'a> {
    pub fn new(content: &'a str) -> RawCell<'a> {
        RawCell(content)
    }

    /// The text without markers and protection. A database's word for a missing value is empty.
    pub fn text(self) -> &'a str {
        let text = strip_text_escapes(self.0);
        if NULL_WORDS.iter().any(|null| null.eq_ignore_ascii_case(text)) { "" } else { text }
    }

    /// The text with ASCII in place of full-width digits and signs.
    pub fn half_width(self) -> Cow<'a, str> {
        to_half_width(self.text())
    }

    /// True if several rows share the cell.
    pub fn is_merged(self) -> bool {
        self.0.ends_with(MERGED_MARKER)
    }

    /// True if a workbook holds the cell as a number.
    pub fn is_number(self) -> bool {
        self.0.starts_with(NUMBER_MARKER)
    }

    /// True if a program has made a date, a floating-point number or an error of what was written. An id is
    /// lost then.
    pub fn is_mangled(self) -> bool {
        let text = self.half_width();
        let is_number =
            |text: &str| !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.'));
        let is_float = text.split_once('+').is_some_and(|(mantissa, exponent)| {
            mantissa.strip_suffix(['E', 'e']).is_some_and(is_number) && is_number(exponent)
        }) || text.trim_end_matches('0').strip_suffix('.').is_some_and(is_number);
        let is_error = text.starts_with('#') && text.ends_with(['!', '?', '#']);
        is_float
            || is_error
            || self.0.starts_with(DATE_MARKER)
            || self.is_number() && text.len() > MAX_NUMBER_DIGITS
    }

    /// The trailing digits of a long number that a spreadsheet would round to zeros. None if the cell is
    /// protected from that.
    pub fn roundable_digits(self) -> Option<&'a str> {
        let text = self.text();
        let is_endangered = text.len() > MAX_NUMBER_DIGITS
            && text.bytes().all(|byte| byte.is_ascii_digit())
            && !text.starts_with('0')
            && !self.0.contains(['\'', '=']);
        is_endangered.then(|| &text[MAX_NUMBER_DIGITS..])
    }

    /// True if it has the form of an id: a digit, and neither Chinese nor spaces.
    pub(crate) fn resembles_id(self) -> bool {
        let text = self.half_width();
        text.bytes().all(|byte| byte.is_ascii_graphic()) && text.bytes().any(|byte| byte.is_ascii_digit())
    }
}
