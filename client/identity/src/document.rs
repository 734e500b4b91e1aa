//! The parser of identity documents, for all commands and the gateway. The Java library has the same rules,
//! and `tests/vectors/documents.tsv` holds both to the same answers. `docs/province/persons.md` describes
//! them.

use program::text::is_blank;
use program::tr;
use std::fmt;
use std::ops::RangeInclusive;
use time::{Date, Month};

/// The type of the resident's identity card (`psn_cert_type`).
const IDENTITY_CARD_TYPE: &str = "01";
/// The names of that type. It is also the default.
const IDENTITY_CARD_NAMES: [&str; 4] = ["", "居民身份证", "身份证", "居民身份证(户口簿)"];
/// The length of the platform's longest types, such as 990201 for a birth certificate.
const MAX_TYPE_LENGTH: usize = 6;

/// The beginning of the numbers in the manual and in the sandbox, which no real document has.
const MADE_UP_PREFIX: &str = "TEST-";
/// The signs that programs show in place of hidden digits.
const MASK_CHARS: [char; 7] = ['*', '#', '?', '×', '•', '●', '○'];
/// Characters that indicate leftover table syntax or a wrong encoding.
const STRAY_CHARS: [char; 6] = [',', ';', '\'', '"', '`', '\u{fffd}'];

/// The length of the number of an identity card (GB 11643).
const CARD_LENGTH: usize = 18;
/// The length of the numbers before 1999, which have neither a century nor a check digit.
const OLD_CARD_LENGTH: usize = 15;
/// The valid years of birth. The range is fixed, so that a number's validity never depends on the current
/// date.
const BIRTH_YEARS: RangeInclusive<i32> = 1880..=2099;

/// How to treat an *odd* number: one that is legible, but invalid for its document type. Registers have a
/// few.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OddNumbers {
    /// Reject the number. Used when enrolling persons.
    Refuse,
    /// Accept the number. Used for known exceptions, and for lookups.
    Admit,
}

/// The reason why a text is no identity document. Its message never repeats the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DocumentFault {
    /// The type is neither a code nor a name of the identity card.
    Type,
    /// The number has no digit.
    NoNumber,
    /// Digits of the number are hidden.
    Masked,
    /// The number is written as a floating-point number.
    FloatingPoint,
    /// The number has a quotation mark, a separator, or a character that was not decoded.
    StraySign,
    /// Odd: the code of the type has letters.
    TypeLetters,
    /// Odd: the number of an identity card has another length, or other characters.
    Form,
    /// Odd: the number of an identity card has no date of birth.
    BirthDate,
    /// Odd: the number of an identity card has a wrong check digit.
    CheckDigit,
}

impl fmt::Display for DocumentFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            DocumentFault::Type | DocumentFault::TypeLetters => {
                tr!("the type is not a code of up to six digits, such as 01")
            }
            DocumentFault::NoNumber => tr!("the number is missing"),
            DocumentFault::Masked => tr!("the number is masked. Write the whole number"),
            DocumentFault::FloatingPoint => tr!(
                "a program has rounded the number, and its last digits are lost. Take it from the source again, as text"
            ),
            DocumentFault::StraySign => {
                tr!("the number has a quotation mark, a separator or an unreadable character")
            }
            DocumentFault::Form => tr!("the number has neither the 18 nor the 15 digits of an identity card"),
            DocumentFault::BirthDate => tr!("the number has no valid date of birth"),
            DocumentFault::CheckDigit => tr!("the number has a wrong check digit"),
        })
    }
}

/// An identity document in the form from which its id follows.
#[derive(Clone, PartialEq, Eq)]
pub struct IdentityDocument {
    kind: String,
    number: String,
    oddity: Option<DocumentFault>,
}

impl IdentityDocument {
    /// Parses a type (`psn_cert_type`) and a number. An empty type is the identity card.
    pub fn parse(kind: &str, number: &str, odd: OddNumbers) -> Result<IdentityDocument, DocumentFault> {
        let kind = parse_type(kind)?;
        let number = strip_and_normalise(number).to_ascii_uppercase();
        check_legible(&kind, &number)?;

        let oddity = if !is_digits(&kind) {
            Some(DocumentFault::TypeLetters)
        } else if kind == IDENTITY_CARD_TYPE && !number.starts_with(MADE_UP_PREFIX) {
            check_card(&number).err()
        } else {
            None
        };
        match (oddity, odd) {
            (Some(fault), OddNumbers::Refuse) => Err(fault),
            _ => Ok(IdentityDocument { kind, number, oddity }),
        }
    }

    /// The code of the type, such as `01`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// The number, without spaces and in capitals.
    pub fn number(&self) -> &str {
        &self.number
    }

    /// What is wrong with the number, if it was accepted as an odd one.
    pub fn oddity(&self) -> Option<DocumentFault> {
        self.oddity
    }

    /// True for the type of the resident's identity card.
    pub fn is_identity_card(&self) -> bool {
        self.kind == IDENTITY_CARD_TYPE
    }
}

impl fmt::Debug for IdentityDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("IdentityDocument")
    }
}

/// Converts a full-width character, as Chinese keyboards type it, to ASCII.
pub fn half_width(letter: char) -> char {
    match letter {
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        _ => letter,
    }
}

fn strip_and_normalise(text: &str) -> String {
    text.chars().filter(|letter| !is_blank(*letter)).map(half_width).collect()
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn parse_type(text: &str) -> Result<String, DocumentFault> {
    let text = strip_and_normalise(text);
    if IDENTITY_CARD_NAMES.contains(&text.as_str()) {
        Ok(IDENTITY_CARD_TYPE.to_owned())
    } else if is_digits(&text) && text.len() == 1 {
        // Spreadsheets and JSON turn 01 into 1.
        Ok(format!("0{text}"))
    } else if text.len() <= MAX_TYPE_LENGTH && text.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        Ok(text)
    } else {
        Err(DocumentFault::Type)
    }
}

/// Refuses a number that is missing, masked or corrupted, because it would not identify one person.
fn check_legible(kind: &str, number: &str) -> Result<(), DocumentFault> {
    let is_made_up = number.starts_with(MADE_UP_PREFIX);
    let is_crossed_out = kind == IDENTITY_CARD_TYPE && !is_made_up && number.contains("XXX");
    if number.contains(MASK_CHARS) || is_crossed_out {
        Err(DocumentFault::Masked)
    } else if number.contains(STRAY_CHARS) {
        Err(DocumentFault::StraySign)
    } else if !is_made_up && !number.contains(|letter: char| letter.is_ascii_digit()) {
        Err(DocumentFault::NoNumber)
    } else if is_floating_point(number) {
        Err(DocumentFault::FloatingPoint)
    } else {
        Ok(())
    }
}

/// True for `3.2E+17`, `3E+17`, `3.2E17` and `320.0`. A passport may have the number `32E17`.
fn is_floating_point(number: &str) -> bool {
    let is_decimal = |text: &str| {
        text.split_once('.').is_some_and(|(whole, fraction)| is_digits(whole) && is_digits(fraction))
    };
    if let Some((mantissa, exponent)) = number.split_once("E+") {
        (is_digits(mantissa) || is_decimal(mantissa)) && is_digits(exponent)
    } else if let Some((mantissa, exponent)) = number.split_once('E') {
        is_decimal(mantissa) && is_digits(exponent)
    } else {
        is_decimal(number) && number.trim_end_matches('0').ends_with('.')
    }
}

/// Checks the number of an identity card: six digits of a place, the date of birth, three digits, and the
/// check digit.
fn check_card(number: &str) -> Result<(), DocumentFault> {
    let birth = match number.len() {
        _ if number.starts_with('0') => return Err(DocumentFault::Form),
        CARD_LENGTH if is_digits(number.strip_suffix('X').unwrap_or(number)) => number[6..14].to_owned(),
        OLD_CARD_LENGTH if is_digits(number) => format!("19{}", &number[6..12]),
        _ => return Err(DocumentFault::Form),
    };
    if !parse_date(&birth).is_some_and(|date| BIRTH_YEARS.contains(&date.year())) {
        return Err(DocumentFault::BirthDate);
    }
    if number.len() == CARD_LENGTH && !has_valid_check_digit(number) {
        return Err(DocumentFault::CheckDigit);
    }
    Ok(())
}

/// Parses eight digits, such as `19491231`.
fn parse_date(digits: &str) -> Option<Date> {
    let month = Month::try_from(digits[4..6].parse::<u8>().ok()?).ok()?;
    Date::from_calendar_date(digits[..4].parse().ok()?, month, digits[6..].parse().ok()?).ok()
}

/// True if the last character is the check digit of ISO 7064, MOD 11-2. `X` stands for ten.
fn has_valid_check_digit(number: &str) -> bool {
    number.chars().fold(0, |sum, digit| (sum * 2 + digit.to_digit(10).unwrap_or(10)) % 11) == 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PersonKey;
    use fuzz::{Decoded, Format, INPUTS};

    const CARD: &str = "11010519491231002X";

    fn vectors() -> impl Iterator<Item = [&'static str; 5]> {
        let lines = include_str!("../../../tests/vectors/documents.tsv").lines().skip(1);
        lines.map(|line| line.split('\t').collect::<Vec<_>>().try_into().expect("five cells"))
    }

    #[test]
    fn documents_have_the_verdicts_of_the_vectors() {
        let key = PersonKey::new("made-up-key");
        assert!(vectors().count() > 40);
        for row @ [kind, number, verdict, fault, id] in vectors() {
            let answer = |odd| match IdentityDocument::parse(kind, number, odd) {
                Ok(document) => key.id(&document).to_string(),
                Err(fault) => format!("{fault:?}"),
            };
            let expected = match verdict {
                "good" => [id, id],
                "odd" => [fault, id],
                _ => [fault, fault],
            };
            assert_eq!([OddNumbers::Refuse, OddNumbers::Admit].map(answer), expected, "{row:?}");
        }
    }

    #[test]
    fn every_wrong_digit_and_every_swap_is_noticed() {
        let is_good = |bytes: &[u8]| {
            IdentityDocument::parse("01", str::from_utf8(bytes).expect("ASCII"), OddNumbers::Refuse).is_ok()
        };
        for place in 0..CARD_LENGTH {
            for digit in *b"0123456789X" {
                let mut typed = CARD.as_bytes().to_vec();
                typed[place] = digit;
                assert_eq!(is_good(&typed), typed == CARD.as_bytes(), "{typed:?}");
            }
            let mut swapped = CARD.as_bytes().to_vec();
            swapped.swap(place, place.saturating_sub(1));
            assert_eq!(is_good(&swapped), swapped == CARD.as_bytes(), "{swapped:?}");
        }
    }

    #[test]
    fn fuzz_identity_documents() {
        let key = PersonKey::new("made-up-key");
        let legible = vectors().filter(|[_, _, verdict, ..]| *verdict != "refused");
        let format = Format {
            name: "identity-document",
            test: "--lib fuzz_identity_documents",
            samples: legible.map(|[kind, number, ..]| format!("{kind}\t{number}").into_bytes()).collect(),
            dictionary: &[b"E+", b".0", b"X", b"TEST-", b"0229", "１".as_bytes(), "\u{202d}".as_bytes()],
            fix_checksums: None,
            inputs: INPUTS,
            memory_per_byte: 0,
        };
        fuzz::run(&format, |bytes| {
            let text = String::from_utf8_lossy(bytes);
            let (kind, number) = text.split_once('\t').unwrap_or(("", &text));
            let strict = IdentityDocument::parse(kind, number, OddNumbers::Refuse);
            let document = match IdentityDocument::parse(kind, number, OddNumbers::Admit) {
                Ok(document) => document,
                Err(fault) => {
                    assert_eq!(strict, Err(fault));
                    return Decoded::Refused(format!("{fault:?}"));
                }
            };
            assert_eq!(strict.err(), document.oddity());
            // Only invisible characters that are no white space make the id differ from that of the text as
            // it is.
            if kind == document.kind()
                && !number.contains(|letter| is_blank(letter) && !letter.is_whitespace())
            {
                assert_eq!(key.id(&document).to_string(), key.person(kind, number));
            }
            Decoded::Equivalent(format!("{}\t{}", document.kind(), document.number()).into_bytes())
        });
    }
}
