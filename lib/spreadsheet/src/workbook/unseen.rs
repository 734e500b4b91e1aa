//! Refuses a workbook whose meaning depends on something that calamine shows only of xlsx.
//!
//! That is a number format which adds leading zeros or a unit, and in ods, cells that are merged over rows. Without them, a
//! cell that shows `001234` is another person's id, and one that shows `1.25万元` is 1.25 yuan.

use super::display::{NumberFormat, UNITS};
use encoding_rs::UTF_16LE;

/// The type of the record that has a number format in xls.
const FORMAT_RECORD: [u8; 2] = [0x1e, 0x04];

pub(super) fn check_xls(file: &[u8]) -> Result<(), String> {
    let mut codes =
        (0..file.len()).filter_map(|offset| format_code(file[offset..].strip_prefix(&FORMAT_RECORD)?));
    if codes
        .any(|code| !matches!(NumberFormat::from_code(&code), NumberFormat::Plain | NumberFormat::Padded(1)))
    {
        return Err(unseen_format());
    }
    Ok(())
}

/// The code in the record of a format. None if the two lengths in it disagree, because the bytes are then no such record.
fn format_code(record: &[u8]) -> Option<String> {
    let (&[low, high, _, _, characters, 0, is_wide @ (0 | 1)], rest) = record.split_first_chunk()? else {
        return None;
    };
    let code = rest.get(..usize::from(characters) << is_wide)?;
    (usize::from(u16::from_le_bytes([low, high])) == 5 + code.len()).then(|| match is_wide {
        0 => String::from_utf8_lossy(code).into_owned(),
        _ => UTF_16LE.decode_without_bom_handling(code).0.into_owned(),
    })
}

/// Checks the XML of the cells or of the styles of an ods file.
pub(super) fn check_ods(xml: &str) -> Result<(), String> {
    let is_above_one =
        |attribute| texts_between(xml, attribute, '"').any(|number| !["0", "1"].contains(&number));
    if is_above_one(":number-rows-spanned=\"") {
        return Err(tr!("it has merged cells, which are not read from ods: save it as xlsx"));
    }
    let has_unit =
        texts_between(xml, "<number:text>", '<').any(|text| UNITS.iter().any(|unit| text.contains(unit)));
    if has_unit || is_above_one(":min-integer-digits=\"") { Err(unseen_format()) } else { Ok(()) }
}

fn texts_between<'a>(xml: &'a str, start: &'a str, end: char) -> impl Iterator<Item = &'a str> {
    xml.split(start).skip(1).filter_map(move |rest| rest.split(end).next())
}

fn unseen_format() -> String {
    tr!("it has a number format with leading zeros or a unit, which is read only from xlsx: save it as xlsx")
}
