//! Reads the values of a row. An error names the column and the cause, and never the cell.

use super::BookRows;
use crate::table::workbook::{DATE_MARKER, MERGED_MARKER, NUMBER_MARKER};
use crate::table::{MAX_NUMBER_DIGITS, is_scientific_notation, merged_amount_error, strip_protection};
use crate::text::{decode, is_blank, to_half_width};
use crate::yuan;
use ledger::Fen;
use uuid::Uuid;

/// The columns that name a person: by the id, or by a certificate.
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

/// The answers of a cell. An empty one is no.
pub const YES_OR_NO: &[(bool, &[&str])] = &[
    (true, &["yes", "y", "true", "1", "是", "√", "退休"]),
    (false, &["", "no", "n", "false", "0", "否", "×", "在职"]),
];

/// The type of the resident's identity card, and its names.
const IDENTITY_CARD: (&str, &[&str]) = ("01", &["", "居民身份证", "身份证", "居民身份证(户口簿)"]);

/// The counts of identity numbers that end with three zeros, as every number does that a spreadsheet has rounded.
#[derive(Clone, Copy, Debug, Default)]
pub struct TrailingZeros {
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
    /// The text of a cell. Empty without such a column.
    pub fn text(&self, name: &str) -> String {
        to_half_width(strip_protection(&decode(self.raw(name).unwrap_or_default()))).into_owned()
    }

    /// The problem of a cell, with its column.
    pub fn cell_error(&self, name: &str, cause: &str) -> String {
        tr!("{}: {}", self.heading(name), cause)
    }

    /// The value of a cell. `forms` says what may be written there.
    pub fn value<T>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, String> {
        let text = self.text(name);
        read(&text).ok_or_else(|| match text.is_empty() {
            true => self.cell_error(name, &tr!("the cell is empty")),
            false => self.cell_error(name, &tr!("write {}", expected())),
        })
    }

    /// The value that has the word of a cell among its words.
    pub fn word<T: Copy>(
        &self,
        name: &str,
        expected: impl FnOnce() -> String,
        words: &[(T, &[&str])],
    ) -> Result<T, String> {
        self.value(name, expected, |text| {
            let has = |words: &[&str]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
            words.iter().find(|(_, words)| has(words)).map(|(value, _)| *value)
        })
    }

    /// An amount in fen, which may be negative.
    pub fn fen(&self, name: &str) -> Result<i64, String> {
        if decode(self.raw(name).unwrap_or_default()).ends_with(MERGED_MARKER) {
            return Err(self.cell_error(name, &merged_amount_error()));
        }
        self.value(
            name,
            || tr!("an amount in yuan, such as 1234.50"),
            |text| {
                // Oracle leaves out the zero before the point.
                let whole = || yuan::parse_lenient(&format!("0.{}", text.strip_prefix('.')?));
                let fen = i64::try_from(yuan::parse_lenient(text).or_else(whole)?).ok()?;
                Fen::new(fen.unsigned_abs()).map(|_| fen)
            },
        )
    }

    /// An amount that can be booked.
    pub fn non_negative_fen(&self, name: &str) -> Result<i64, String> {
        let fen = self.fen(name)?;
        if fen < 0 { Err(self.cell_error(name, &tr!("the amount is negative"))) } else { Ok(fen) }
    }

    /// The id of a person. With a key, the certificate counts if the file has both.
    pub fn person(&self, columns: PersonColumns) -> Result<Uuid, String> {
        let Some(key) = self.book.key.as_ref().filter(|_| self.has(columns.number)) else {
            let id =
                |text: &str| node::wire::person_from_proto("", text).ok().map(|id| Uuid::from_bytes(id.0));
            return self.value(columns.id, || tr!("the person's id in the ledger, which is a UUID"), id);
        };
        let (kind, number) = self.identity_document(columns)?;
        Ok(Uuid::try_parse(&key.person(&kind, &number)).expect("the key makes UUIDs"))
    }

    /// The type and the number of a certificate, as the national platform has them.
    pub fn identity_document(&self, columns: PersonColumns) -> Result<(String, String), String> {
        let kind = self.value(
            columns.kind,
            || tr!("the code of the type, such as 01"),
            |text| {
                let is_code = (1..=3).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
                // A spreadsheet makes 1 of 01.
                let code = is_code.then(|| format!("{text:0>2}"));
                code.or_else(|| IDENTITY_CARD.1.contains(&text).then(|| IDENTITY_CARD.0.to_owned()))
            },
        )?;
        let number = self.text(columns.number).to_ascii_uppercase();
        if self.is_rounded_number(columns, &number) {
            let cause = tr!(
                "a spreadsheet has rounded the number, and its last digits are lost. Take it from the source again, \
                 as text"
            );
            return Err(self.cell_error(columns.number, &cause));
        }
        let is_forbidden = |character: char| is_blank(character) || "*#?,;'\"\u{fffd}".contains(character);
        let is_number =
            number.contains(|character: char| character.is_ascii_digit()) && !number.contains(is_forbidden);
        self.value(
            columns.number,
            || tr!("the whole number, without spaces or stars"),
            |_| is_number.then_some(()),
        )?;
        Ok((kind, number))
    }

    /// False if a spreadsheet has made a date or a rounded number of a cell, such as `4.1E+17`.
    pub fn is_intact(&self, name: &str) -> bool {
        let raw = self.raw(name).unwrap_or_default();
        let text = self.text(name);
        let is_typed = |mark: char| raw.first().is_some_and(|first| char::from(*first) == mark);
        let is_long = is_typed(NUMBER_MARKER) && text.len() > MAX_NUMBER_DIGITS;
        !(is_long || is_typed(DATE_MARKER) || is_scientific_notation(&text.to_ascii_uppercase()))
    }

    /// True for a number of which a spreadsheet has kept only the first digits.
    fn is_rounded_number(&self, columns: PersonColumns, number: &str) -> bool {
        let is_calculated =
            number.contains('.') && number.bytes().all(|byte| byte.is_ascii_digit() || b".E".contains(&byte));
        if is_calculated || !self.is_intact(columns.number) {
            return true;
        }
        if number.len() != 18 || !number.ends_with("000") || !number.bytes().all(|byte| byte.is_ascii_digit())
        {
            return false;
        }
        let is_valid = has_check_digit(number);
        let TrailingZeros { invalid: wrong, valid: right } = self.zeros.get();
        self.zeros
            .set(TrailingZeros { invalid: wrong + u64::from(!is_valid), valid: right + u64::from(is_valid) });
        !is_valid || self.book.is_rounded
    }
}

/// True if the last of these digits is the check digit of GB 11643.
fn has_check_digit(digits: &str) -> bool {
    let weights = std::iter::successors(Some(1), |weight| Some(weight * 2 % 11));
    digits.bytes().rev().zip(weights).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum::<u32>()
        % 11
        == 1
}
