//! Parses the values of a row. An error names the column and the cause, and never repeats the cell.

use super::BookRows;
use ledger::Fen;
use spreadsheet::text::is_blank;
use spreadsheet::{RawCell, is_scientific_notation, merged_amount_error, yuan};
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

/// The code for the type of the resident's identity card.
const IDENTITY_CARD_CODE: &str = "01";
/// The names of that type. It is also the default.
const IDENTITY_CARD_NAMES: [&str; 4] = ["", "居民身份证", "身份证", "居民身份证(户口簿)"];
/// The length of the number of an identity card.
const IDENTITY_CARD_DIGITS: usize = 18;

/// An identity document, as the national platform has it.
pub struct IdentityDocument {
    /// The code of its type, such as `01`.
    pub kind: String,
    pub number: String,
}

/// The counts of identity numbers that end with three zeros, as every number does that a spreadsheet has rounded.
#[derive(Clone, Copy, Debug, Default)]
pub struct TrailingZeros {
    /// The count of those with a wrong check digit.
    invalid: u64,
    valid: u64,
}

impl TrailingZeros {
    /// True if rounding explains them. One rounded number in eleven has the right check digit by chance.
    pub fn are_rounded(self) -> bool {
        self.invalid > self.valid
    }
}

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
            let document = self.identity_document(columns)?;
            return Ok(
                Uuid::try_parse(&key.person(&document.kind, &document.number)).expect("the key makes UUIDs")
            );
        }
        let parse = |text: &str| wire::person_from_proto("", text).ok().map(|id| Uuid::from_bytes(id.0));
        self.value(columns.id, || tr!("the person's id in the ledger, which is a UUID"), parse)
    }

    pub fn identity_document(&self, columns: PersonColumns) -> Result<IdentityDocument, String> {
        let kind =
            self.value(columns.kind, || tr!("the code of the type, such as 01"), parse_document_type)?;

        let number = self.text(columns.number).to_ascii_uppercase();
        if self.is_rounded_number(columns, &number) {
            let cause = tr!(
                "a spreadsheet has rounded the number, and its last digits are lost. Take it from the source again, \
                 as text"
            );
            return Err(self.cell_error(columns.number, &cause));
        }

        let is_forbidden = |character: char| is_blank(character) || "*#?,;'\"\u{fffd}".contains(character);
        if !number.contains(|character: char| character.is_ascii_digit()) || number.contains(is_forbidden) {
            return Err(
                self.invalid_cell_error(columns.number, &tr!("the whole number, without spaces or stars"))
            );
        }
        Ok(IdentityDocument { kind, number })
    }

    /// False if a spreadsheet has made a date or a rounded number of a cell. Databases also write `4.1e+17` in lower case.
    pub fn is_intact(&self, name: &str) -> bool {
        let cell = self.cell(name);
        !cell.is_mangled() && !is_scientific_notation(&cell.half_width().to_ascii_uppercase())
    }

    /// True for a number of which a spreadsheet has kept only the first digits. Counts those with trailing zeros.
    fn is_rounded_number(&self, columns: PersonColumns, number: &str) -> bool {
        let is_float =
            number.contains('.') && number.bytes().all(|byte| byte.is_ascii_digit() || b".E".contains(&byte));
        if is_float || !self.is_intact(columns.number) {
            return true;
        }
        let is_card_number =
            number.len() == IDENTITY_CARD_DIGITS && number.bytes().all(|byte| byte.is_ascii_digit());
        if !is_card_number || !number.ends_with("000") {
            return false;
        }

        let is_valid = has_check_digit(number);
        let mut zeros = self.zeros.get();
        if is_valid {
            zeros.valid += 1;
        } else {
            zeros.invalid += 1;
        }
        self.zeros.set(zeros);
        !is_valid || self.book.is_rounded
    }
}

/// Parses an amount within the limits of the ledger.
fn parse_fen(text: &str) -> Option<i64> {
    // Oracle leaves out the zero before the point.
    let with_zero = || yuan::parse_lenient(&format!("0.{}", text.strip_prefix('.')?));
    let fen = i64::try_from(yuan::parse_lenient(text).or_else(with_zero)?).ok()?;
    Fen::new(fen.unsigned_abs())?;
    Some(fen)
}

fn parse_document_type(text: &str) -> Option<String> {
    if (1..=3).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit()) {
        // A spreadsheet makes 1 of 01.
        Some(format!("{text:0>2}"))
    } else if IDENTITY_CARD_NAMES.contains(&text) {
        Some(IDENTITY_CARD_CODE.to_owned())
    } else {
        None
    }
}

/// True if the last of these digits is the check digit of GB 11643.
fn has_check_digit(digits: &str) -> bool {
    let weights = std::iter::successors(Some(1), |weight| Some(weight * 2 % 11));
    let sum: u32 =
        digits.bytes().rev().zip(weights).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    sum % 11 == 1
}
