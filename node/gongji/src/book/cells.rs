//! Reads the values of a row. An error names the column and the cause, and never the cell.

use super::BookRows;
use crate::table::workbook::{DATE, MERGED, NUMBER};
use crate::table::{DIGITS_MAX, is_shortened, merged_amount, plain};
use crate::text::{decoded, is_blank, narrow};
use crate::yuan;
use ledger::Fen;
use uuid::Uuid;

/// The columns that name a person: by the id, or by a certificate.
#[derive(Clone, Copy, Debug)]
pub struct Role {
    pub id: &'static str,
    pub kind: &'static str,
    pub number: &'static str,
}

pub const PERSON: Role = Role { id: "person", kind: "cert_type", number: "certno" };
pub const DONOR: Role = Role { id: "donor", kind: "donor_cert_type", number: "donor_certno" };
pub const BENEFICIARY: Role =
    Role { id: "beneficiary", kind: "beneficiary_cert_type", number: "beneficiary_certno" };
pub const ROLES: [Role; 3] = [PERSON, DONOR, BENEFICIARY];

/// The answers of a cell. An empty one is no.
pub const YES_OR_NO: &[(bool, &[&str])] = &[
    (true, &["yes", "y", "true", "1", "是", "√", "退休"]),
    (false, &["", "no", "n", "false", "0", "否", "×", "在职"]),
];

/// The type of the resident's identity card, and its names.
const IDENTITY_CARD: (&str, &[&str]) = ("01", &["", "居民身份证", "身份证", "居民身份证(户口簿)"]);

/// The counts of identity numbers that end with three zeros, as every number does that a spreadsheet has rounded.
#[derive(Clone, Copy, Debug, Default)]
pub struct Zeros {
    wrong: u64,
    right: u64,
}

impl Zeros {
    /// True if rounding explains them. One rounded number in eleven has the right check digit by chance.
    pub fn are_rounded(self) -> bool {
        self.wrong > self.right
    }
}

impl BookRows {
    /// The text of a cell. Empty without such a column.
    pub fn text(&self, name: &str) -> String {
        narrow(plain(&decoded(self.raw(name).unwrap_or_default()))).into_owned()
    }

    /// The problem of a cell, with its column.
    pub fn wrong(&self, name: &str, why: &str) -> String {
        tr!("{}: {}", self.heading(name), why)
    }

    /// The value of a cell. `forms` says what may be written there.
    pub fn value<T>(
        &self,
        name: &str,
        forms: impl FnOnce() -> String,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, String> {
        let text = self.text(name);
        read(&text).ok_or_else(|| match text.is_empty() {
            true => self.wrong(name, &tr!("the cell is empty")),
            false => self.wrong(name, &tr!("write {}", forms())),
        })
    }

    /// The value that has the word of a cell among its words.
    pub fn word<T: Copy>(
        &self,
        name: &str,
        forms: impl FnOnce() -> String,
        words: &[(T, &[&str])],
    ) -> Result<T, String> {
        self.value(name, forms, |text| {
            let has = |words: &[&str]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
            words.iter().find(|(_, words)| has(words)).map(|(value, _)| *value)
        })
    }

    /// An amount in fen, which may be negative.
    pub fn fen(&self, name: &str) -> Result<i64, String> {
        if decoded(self.raw(name).unwrap_or_default()).ends_with(MERGED) {
            return Err(self.wrong(name, &merged_amount()));
        }
        self.value(
            name,
            || tr!("an amount in yuan, such as 1234.50"),
            |text| {
                // Oracle leaves out the zero before the point.
                let whole = || yuan::written(&format!("0.{}", text.strip_prefix('.')?));
                let fen = i64::try_from(yuan::written(text).or_else(whole)?).ok()?;
                Fen::new(fen.unsigned_abs()).map(|_| fen)
            },
        )
    }

    /// An amount that can be booked.
    pub fn money(&self, name: &str) -> Result<i64, String> {
        let fen = self.fen(name)?;
        if fen < 0 { Err(self.wrong(name, &tr!("the amount is negative"))) } else { Ok(fen) }
    }

    /// The id of a person. With a key, the certificate counts if the file has both.
    pub fn person(&self, role: Role) -> Result<Uuid, String> {
        let Some(key) = self.book.key.as_ref().filter(|_| self.has(role.number)) else {
            let id =
                |text: &str| node::wire::person_from_proto("", text).ok().map(|id| Uuid::from_bytes(id.0));
            return self.value(role.id, || tr!("the person's id in the ledger, which is a UUID"), id);
        };
        let (kind, number) = self.certificate(role)?;
        Ok(Uuid::try_parse(&key.person(&kind, &number)).expect("the key makes UUIDs"))
    }

    /// The type and the number of a certificate, as the national platform has them.
    pub fn certificate(&self, role: Role) -> Result<(String, String), String> {
        let kind = self.value(
            role.kind,
            || tr!("the code of the type, such as 01"),
            |text| {
                let is_code = (1..=3).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
                // A spreadsheet makes 1 of 01.
                let code = is_code.then(|| format!("{text:0>2}"));
                code.or_else(|| IDENTITY_CARD.1.contains(&text).then(|| IDENTITY_CARD.0.to_owned()))
            },
        )?;
        let number = self.text(role.number).to_ascii_uppercase();
        if self.is_ruined(role, &number) {
            let why = tr!(
                "a spreadsheet has rounded the number, and its last digits are lost. Take it from the source again, \
                 as text"
            );
            return Err(self.wrong(role.number, &why));
        }
        let is_odd = |letter: char| is_blank(letter) || "*#?,;'\"\u{fffd}".contains(letter);
        let is_number = number.contains(|letter: char| letter.is_ascii_digit()) && !number.contains(is_odd);
        self.value(
            role.number,
            || tr!("the whole number, without spaces or stars"),
            |_| is_number.then_some(()),
        )?;
        Ok((kind, number))
    }

    /// False if a spreadsheet has made a date or a rounded number of a cell, such as `4.1E+17`.
    pub fn is_whole(&self, name: &str) -> bool {
        let raw = self.raw(name).unwrap_or_default();
        let text = self.text(name);
        let is_typed = |mark: char| raw.first().is_some_and(|first| char::from(*first) == mark);
        let is_long = is_typed(NUMBER) && text.len() > DIGITS_MAX;
        !(is_long || is_typed(DATE) || is_shortened(&text.to_ascii_uppercase()))
    }

    /// True for a number of which a spreadsheet has kept only the first digits.
    fn is_ruined(&self, role: Role, number: &str) -> bool {
        let is_calculated =
            number.contains('.') && number.bytes().all(|byte| byte.is_ascii_digit() || b".E".contains(&byte));
        if is_calculated || !self.is_whole(role.number) {
            return true;
        }
        if number.len() != 18 || !number.ends_with("000") || !number.bytes().all(|byte| byte.is_ascii_digit())
        {
            return false;
        }
        let is_right = has_check_digit(number);
        let Zeros { wrong, right } = self.zeros.get();
        self.zeros.set(Zeros { wrong: wrong + u64::from(!is_right), right: right + u64::from(is_right) });
        !is_right || self.book.is_rounded
    }
}

/// True if the last of these digits is the check digit of GB 11643.
fn has_check_digit(digits: &str) -> bool {
    let weights = std::iter::successors(Some(1), |weight| Some(weight * 2 % 11));
    digits.bytes().rev().zip(weights).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum::<u32>()
        % 11
        == 1
}
