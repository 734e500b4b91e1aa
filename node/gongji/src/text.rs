//! Text that people have saved or typed, however their program wrote it.
//!
//! A file may be UTF-8, UTF-16 or GB18030, with the line ends of Windows, Unix or an old Mac. Values may
//! have full-width digits, other dashes, and spaces that nobody sees. Everything that people give to the
//! program is read here.

use encoding_rs::{Encoding, GB18030, UTF_16BE, UTF_16LE};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::io::{self, Chain, Cursor, Read};

/// The part of a file by which UTF-16 without a mark is recognized, in bytes.
const SNIFF_BYTES: usize = 4 << 10;

/// The text of a file. UTF-16 becomes UTF-8, a byte order mark is left out, and each line ends with `\n`.
/// Characters of GB18030 stay as they are, for [`decode`].
pub struct TextReader<R: Read> {
    text: DecodeReaderBytes<Chain<Cursor<Vec<u8>>, R>, Vec<u8>>,
    /// True if the last byte was a carriage return. A line feed behind it belongs to the same line end.
    after_carriage_return: bool,
}

impl<R: Read> TextReader<R> {
    /// Begins to read. Waits for the first bytes only, because another program may write them as it goes.
    pub fn new(mut file: R) -> io::Result<TextReader<R>> {
        let mut head = vec![0; SNIFF_BYTES];
        let mut filled = 0;
        while filled < 2 {
            match file.read(&mut head[filled..]) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        head.truncate(filled);
        let encoding = detect_utf16_without_bom(&head);
        let mut text = DecodeReaderBytesBuilder::new();
        let text = text.encoding(encoding).bom_override(true).strip_bom(true).utf8_passthru(true);
        Ok(TextReader { text: text.build(Cursor::new(head).chain(file)), after_carriage_return: false })
    }
}

impl<R: Read> Read for TextReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.text.read(buffer)?;
            let mut written = 0;
            for index in 0..read {
                let byte = buffer[index];
                if !(self.after_carriage_return && byte == b'\n') {
                    buffer[written] = if byte == b'\r' { b'\n' } else { byte };
                    written += 1;
                }
                self.after_carriage_return = byte == b'\r';
            }
            if written > 0 || read == 0 {
                return Ok(written);
            }
        }
    }
}

/// The encoding of a file that begins like this, if it is UTF-16.
pub fn detect_utf16(head: &[u8]) -> Option<&'static Encoding> {
    let encoding =
        Encoding::for_bom(head).map(|(encoding, _)| encoding).or_else(|| detect_utf16_without_bom(head));
    encoding.filter(|encoding| [UTF_16LE, UTF_16BE].contains(encoding))
}

/// The encoding of UTF-16 without a mark. Its letters, commas and line ends have a zero byte.
fn detect_utf16_without_bom(head: &[u8]) -> Option<&'static Encoding> {
    let zeros = |first: usize| head.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    // A single zero may stand behind a text, as programs with fixed columns write it.
    let even = zeros(0);
    let odd = zeros(1);
    let min_zeros = head.len() / 20;
    match even.cmp(&odd) {
        Ordering::Less if odd > min_zeros => Some(UTF_16LE),
        Ordering::Greater if even > min_zeros => Some(UTF_16BE),
        _ => None,
    }
}

/// Decodes a line or a cell from UTF-8, or else from GB18030, which programs in China use.
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    std::str::from_utf8(bytes).map_or_else(|_| GB18030.decode_without_bom_handling(bytes).0, Cow::Borrowed)
}

/// Reads a whole text.
pub fn read_to_string(file: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    TextReader::new(file)?.read_to_end(&mut bytes)?;
    // Some programs of DOS end a file with Ctrl-Z.
    Ok(decode(&bytes).trim_end_matches('\u{1a}').to_owned())
}

/// True for characters at the ends of a text that nobody sees: spaces of all kinds, marks of the encoding
/// and of the direction, and the Ctrl-Z at the end of some files.
pub fn is_blank(character: char) -> bool {
    let is_mark =
        matches!(character, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}');
    character.is_whitespace() || character.is_control() || is_mark
}

/// A value with the letters that programs expect, for amounts, dates and ids: `１４－９` becomes `14-9`.
pub fn to_half_width(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let character = |character: char| match character {
        // The full-width forms stand in the order of ASCII.
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(character) - 0xff01) as u8 + b'!'),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => ' ',
        other => other,
    };
    Cow::Owned(text.chars().map(character).collect())
}

/// The English part of a text in lower case. It follows the Chinese part and a space, so it is
/// found in any encoding. In GBK, the last byte of a character may look like a letter.
pub fn english_part(text: &[u8]) -> String {
    let chinese = text.iter().rposition(|byte| !byte.is_ascii());
    let rest = chinese.map_or(text, |last| {
        let space = text[last..].iter().position(|byte| *byte == b' ');
        space.map_or(&[][..], |space| &text[last + space..])
    });
    String::from_utf8_lossy(rest).trim().to_ascii_lowercase()
}

/// A day as `2026-12-01`, from the ways in which people write it with the year first. A day that begins
/// with another number may be meant in two ways, so it is not read.
pub fn parse_day(text: &str) -> Option<String> {
    let text = to_half_width(text);
    // Spreadsheets add a time to each date.
    let text =
        text.trim().trim_end_matches(" 00:00:00").trim_end_matches(" 0:00:00").trim_end_matches(" 0:00");
    let parts = split_numbers(text)?;
    let [(year, "-" | "/" | "." | "年"), (month, separator), (day, end)] = parts[..] else { return None };
    let is_well_formed = match separator {
        "月" => matches!(end, "日" | ""),
        _ => end.is_empty() && separator == parts[0].1,
    };
    let month: u8 = month.parse().ok()?;
    let day: u8 = day.parse().ok()?;
    let day = format!("{year}-{month:02}-{day:02}");
    (is_well_formed && year.len() == 4 && node::wire::day_from_proto("", &day).is_ok()).then_some(day)
}

/// A month as `2026-10`, from the ways in which people write it.
pub fn parse_month(text: &str) -> Option<String> {
    let text = to_half_width(text);
    let parts = split_numbers(text.trim())?;
    let [(year, "-" | "/" | "." | "年"), (month, "" | "月")] = parts[..] else { return None };
    let month = format!("{year}-{:02}", month.parse::<u8>().ok()?);
    node::wire::month_from_proto("", &month).is_ok().then_some(month)
}

/// Splits a text into numbers, each with the text behind it.
fn split_numbers(text: &str) -> Option<Vec<(&str, &str)>> {
    let mut rest = text;
    let mut found = Vec::new();
    while !rest.is_empty() {
        let digits = rest.find(|character: char| !character.is_ascii_digit()).unwrap_or(rest.len());
        let (number, tail) = rest.split_at(digits);
        let end = tail.find(|character: char| character.is_ascii_digit()).unwrap_or(tail.len());
        let (separator, tail) = tail.split_at(end);
        if number.is_empty() {
            return None;
        }
        found.push((number, separator.trim()));
        rest = tail;
    }
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::saved::check_text;
    use client::proof::{Proof, WitnessPolicy};
    use std::fs;
    use std::path::Path;

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        let text = "省份,province\n\"江苏\",32\n";
        let utf16 =
            |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let marked = format!("\u{feff}{text}");
        for saved in [
            text.into(),
            marked.clone().into(),
            text.replace('\n', "\r\n").into(),
            text.replace('\n', "\r").into(),
            GB18030.encode(text).0.into_owned(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            utf16(text, u16::to_le_bytes),
            utf16(text, u16::to_be_bytes),
        ] {
            assert_eq!(read_to_string(&saved[..]).expect("a text"), text, "{saved:?}");
        }
        // A line end may lie between two reads.
        let parts = Cursor::new("a\r").chain(Cursor::new("\nb\r")).chain(Cursor::new("c"));
        assert_eq!(read_to_string(parts).expect("a text"), "a\nb\nc");
    }

    #[test]
    fn receipts_and_keys_are_the_same_however_they_were_saved() {
        let vector = |name: &str| {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/vectors").join(name);
            fs::read_to_string(path).expect("a vector")
        };
        let text = |bytes: &[u8]| read_to_string(bytes).map_err(|error| error.to_string());
        check_text("verify", &vector("receipt.tlog-proof"), &|bytes| {
            text(bytes)?.parse::<Proof>().map(|read| format!("{read:?}")).map_err(|error| error.to_string())
        });
        check_text("verify --witnesses", &vector("witnesses"), &|bytes| {
            text(bytes)?
                .parse::<WitnessPolicy>()
                .map(|read| format!("{read:?}"))
                .map_err(|error| error.to_string())
        });
    }

    #[test]
    fn days_and_months_are_read_with_the_year_first() {
        for text in [
            "2027-02-03",
            "2027/2/3",
            "2027年2月3日",
            "2027.2.3",
            "２０２７－０２－０３",
            "2027/2/3 0:00",
            "2027年02月03",
        ] {
            assert_eq!(parse_day(text).as_deref(), Some("2027-02-03"), "{text}");
        }
        for text in [
            "",
            "3/2/2027",
            "2/3",
            "27-2-3",
            "2027-2-30",
            "2027-2/3",
            "2027-2-3-",
            "2027-2",
            "+2027-2-3",
            "46359",
        ] {
            assert_eq!(parse_day(text), None, "{text}");
        }
        for text in ["2026-10", "2026/10", "2026年10月", "2026．10"] {
            assert_eq!(parse_month(text).as_deref(), Some("2026-10"), "{text}");
        }
        for text in ["10-2026", "2026-13", "2026", "2026-10-03", "Oct-26"] {
            assert_eq!(parse_month(text), None, "{text}");
        }
    }
}
