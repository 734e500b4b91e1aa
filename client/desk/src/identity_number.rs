//! Identity numbers: turns them into ids, and detects them in texts where they are not allowed.

use crate::error::{Error, Result};
use axum::http::StatusCode;
use identity::{DocumentFault, IdentityDocument, OddNumbers, PersonKey, half_width};
use program::text::is_blank;
use program::tr;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The length of a card's number, and that of the numbers before 1999.
const CARD_LENGTH: usize = 18;
const OLD_CARD_LENGTH: usize = 15;
/// The lengths of a number's parts: the place, the date of birth, and the rest.
const PART_LENGTHS: [usize; 3] = [6, 8, 4];

/// An identity document as a clerk has typed it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TypedDocument {
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(default)]
    number: String,
    #[serde(default)]
    allow_odd: bool,
}

/// What the desk keeps of a document.
#[derive(Serialize)]
pub struct IdentifiedPerson {
    pub person: String,
    pub mask: String,
    is_odd: bool,
}

/// Returns the id that follows from a document.
pub fn identify(key: Option<&PersonKey>, typed: &TypedDocument) -> Result<IdentifiedPerson> {
    let Some(key) = key else {
        let text = || tr!("this desk has no pseudonymisation key, so it takes no identity numbers");
        return Err(Error::new(StatusCode::CONFLICT, "NO_PERSON_KEY", text).at("number"));
    };
    let odd = if typed.allow_odd { OddNumbers::Admit } else { OddNumbers::Refuse };
    let document = IdentityDocument::parse(&typed.kind, &typed.number, odd).map_err(illegible)?;
    Ok(IdentifiedPerson {
        person: key.id(&document).to_string(),
        mask: crate::cards::mask(&typed.number),
        is_odd: document.oddity().is_some(),
    })
}

fn illegible(fault: DocumentFault) -> Error {
    let (reason, field) = match fault {
        DocumentFault::Type => ("TYPE", "type"),
        DocumentFault::TypeLetters => ("TYPE_LETTERS", "type"),
        DocumentFault::NoNumber => ("NO_NUMBER", "number"),
        DocumentFault::Masked => ("MASKED", "number"),
        DocumentFault::FloatingPoint => ("FLOATING_POINT", "number"),
        DocumentFault::StraySign => ("STRAY_SIGN", "number"),
        DocumentFault::Form => ("FORM", "number"),
        DocumentFault::BirthDate => ("BIRTH_DATE", "number"),
        DocumentFault::CheckDigit => ("CHECK_DIGIT", "number"),
    };
    Error::bad_request(reason, || fault.to_string()).at(field)
}

/// Refuses a text that has the number of an identity card in it.
pub fn refuse_number_in_text(text: &str) -> Result<()> {
    if !has_card_number(text) {
        return Ok(());
    }
    Err(Error::bad_request("IDENTITY_NUMBER", || tr!("an identity number must not be written here")))
}

/// Refuses an identity number in any field of a JSON value. `path` is the value's own path, for the error.
pub fn refuse_number_in_fields(value: &Value, path: &str) -> Result<()> {
    match value {
        Value::Object(fields) => fields.iter().try_for_each(|(name, value)| {
            refuse_number_in_fields(value, format!("{path}.{name}").trim_start_matches('.'))
        }),
        Value::Array(values) => values.iter().try_for_each(|value| refuse_number_in_fields(value, path)),
        Value::String(text) => refuse_number_in_text(text).map_err(|error| error.at(path)),
        _ => Ok(()),
    }
}

/// True if a text has a valid number of an identity card, whole or typed in groups.
///
/// A part of a longer run of digits does not count. Bank references contain a date, so one in eleven would
/// pass the check digit by chance.
fn has_card_number(text: &str) -> bool {
    let plain = |letter: char| if is_blank(letter) { ' ' } else { half_width(letter).to_ascii_uppercase() };
    let text: String = text.chars().map(plain).collect();
    let runs = digit_runs(&text);
    let is_whole = runs.iter().any(|run| is_card(run) || is_card(run.trim_end_matches('X')));
    let is_in_parts = runs
        .windows(PART_LENGTHS.len())
        .any(|parts| parts.iter().map(|part| part.len()).eq(PART_LENGTHS) && is_card(&parts.concat()));
    let mut stretches = text.split(|letter: char| !letter.is_ascii_digit() && !matches!(letter, ' ' | 'X'));
    is_whole || is_in_parts || stretches.any(has_spaced_card)
}

/// The runs of digits in a text, each with the X that may end it.
fn digit_runs(text: &str) -> Vec<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_digit() && letter != 'X');
    words.flat_map(|word| word.split_inclusive('X')).filter(|run| *run != "X").collect()
}

/// True if some groups of digits in a row, with spaces between them, make up a number.
fn has_spaced_card(stretch: &str) -> bool {
    let groups: Vec<&str> = stretch.split_whitespace().collect();
    (0..groups.len()).any(|first| {
        let mut number = String::new();
        for group in &groups[first..] {
            if number.len() >= CARD_LENGTH {
                break;
            }
            number += group;
        }
        number.len() == CARD_LENGTH && is_card(&number)
    })
}

fn is_card(number: &str) -> bool {
    [CARD_LENGTH, OLD_CARD_LENGTH].contains(&number.len())
        && IdentityDocument::parse("", number, OddNumbers::Refuse).is_ok()
        && has_region_code(number)
}

/// True if a number begins with a province, or with Taiwan, Hong Kong or Macao.
fn has_region_code(number: &str) -> bool {
    let code = &number[..2];
    wire::province_from_proto("", code).is_ok() || ["71", "81", "82", "83"].contains(&code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_is_found_however_it_is_typed() {
        for text in [
            "11010519491231002X",
            "身份证11010519491231002x，已核",
            "YB-11010519491231002X",
            "TX11010519491231002X1",
            "１１０１０５１９４９１２３１００２Ｘ",
            "110105 19491231 002X",
            "第 3 号 1101 0519 4912 3100 2X 7",
            "110105-19491231-002X",
            "110105491231002",
        ] {
            assert!(has_card_number(text), "{text}");
        }
    }

    #[test]
    fn references_of_banks_and_ids_pass() {
        for text in [
            "",
            "110105194912310021",
            "202610300000123456",
            "202610301231002",
            "991101051949123100290",
            "6222 0212 3456 7890 123",
            "11010549-1231-8002-8078-194912310021",
            "豫医保异〔2026〕3号",
        ] {
            assert!(!has_card_number(text), "{text}");
        }
    }
}
