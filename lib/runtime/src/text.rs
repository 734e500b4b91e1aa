//! Decodes text that people have saved or typed, however their program wrote it.
//!
//! A file is UTF-8 or GB18030, or UTF-16 with a byte order mark, and has the line ends of Windows, Unix or an old Mac.
//! Values may have full-width digits, other dashes, and invisible spaces.
//!
//! The encoding is decided once for a file. A single word cannot tell it: the bytes of 状态 in GB18030 are valid UTF-8.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, GB18030, GBK, UTF_8};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use i18n::tr;
use std::borrow::Cow;
use std::io::{self, BufRead, Read};
use std::path::Path;

/// The number of lines beyond ASCII that decide the encoding of a text.
const SAMPLE_LINES: usize = 1_000;
/// The most bytes of a line that are held at once while the encoding is decided.
const MAX_SAMPLE_LINE_BYTES: u64 = 16 << 10;
/// The character with which some programs of DOS end a file.
const CTRL_Z: char = '\u{1a}';

/// The encoding of a text: that of its byte order mark, or else UTF-8 or GB18030.
///
/// # Errors
/// The text has another encoding, or several.
pub fn detect_encoding(mut text: impl BufRead) -> io::Result<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(text.fill_buf()?) {
        return Ok(encoding);
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let mut sample = Vec::new();
    let mut line = Vec::new();
    let mut number = 1;
    while sample.len() < SAMPLE_LINES
        && (&mut text).take(MAX_SAMPLE_LINE_BYTES).read_until(b'\n', &mut line)? > 0
    {
        if !line.is_ascii() {
            detector.feed(&line, false);
            sample.push((number, line.clone()));
        }
        number += usize::from(line.ends_with(b"\n"));
        line.clear();
    }
    match detector.guess(Some(b"cn"), Utf8Detection::Allow) {
        encoding if encoding == UTF_8 => Ok(UTF_8),
        encoding if encoding == GBK => Ok(GB18030),
        _ => Err(unknown_encoding(&sample)),
    }
}

/// Names the first of these numbered lines that each encoding cannot read.
fn unknown_encoding(lines: &[(usize, Vec<u8>)]) -> io::Error {
    let [not_utf8, not_gbk] = [UTF_8, GB18030].map(|encoding| {
        let wrong = lines.iter().find(|(_, line)| encoding.decode_without_bom_handling(line).1);
        wrong.map_or(1, |(number, _)| *number)
    });
    let message = tr!(
        "line {not_utf8} is not UTF-8, and line {not_gbk} is not GBK: the file mixes encodings, or a character is cut \
         in half. Save all of it in one encoding",
        not_utf8,
        not_gbk
    );
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// Reads a text as UTF-8, without a byte order mark, and with `\n` at the end of each line. A text in UTF-8 keeps its
/// invalid bytes, so that the caller can name their line.
pub struct TextReader<R: Read> {
    text: DecodeReaderBytes<R, Vec<u8>>,
    /// True if the last byte was a carriage return. A line feed after it belongs to the same line end.
    after_carriage_return: bool,
}

impl<R: Read> TextReader<R> {
    /// Reads a text in an encoding, or in that of its byte order mark.
    pub fn new(file: R, encoding: &'static Encoding) -> TextReader<R> {
        let text = DecodeReaderBytesBuilder::new()
            .encoding(Some(encoding).filter(|encoding| *encoding != UTF_8))
            .bom_override(true)
            .strip_bom(true)
            .utf8_passthru(true)
            .build(file);
        TextReader { text, after_carriage_return: false }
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

/// Reads a whole text.
pub fn read_to_string(mut file: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let text = io::read_to_string(TextReader::new(&bytes[..], detect_encoding(&bytes[..])?))?;
    Ok(text.trim_end_matches(CTRL_Z).to_owned())
}

/// Reads a file with a key or a password. It is UTF-8 or has a byte order mark: a wrong guess would give another key.
pub fn read_unicode(path: &Path) -> io::Result<String> {
    match UTF_8.decode(&std::fs::read(path)?) {
        (text, _, false) => Ok(text.into_owned()),
        (_, _, true) => Err(io::Error::new(io::ErrorKind::InvalidData, tr!("it is not UTF-8"))),
    }
}

/// True for invisible characters: spaces of all kinds, control characters, and marks of the encoding and of the direction.
pub fn is_blank(character: char) -> bool {
    let is_mark =
        matches!(character, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}');
    character.is_whitespace() || character.is_control() || is_mark
}

/// Converts full-width characters, dashes and spaces to ASCII, for amounts, dates and ids: `１４－９` becomes `14-9`.
pub fn to_half_width(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let convert = |character: char| match character {
        // The full-width forms stand in the order of ASCII.
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(character) - 0xff01) as u8 + b'!'),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => ' ',
        other => other,
    };
    Cow::Owned(text.chars().map(convert).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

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
        ] {
            assert_eq!(read_to_string(&saved[..]).expect("a text"), text, "{saved:?}");
        }
        // A line end may lie between two reads.
        let parts = b"a\r".chain(&b"\nb\r"[..]).chain(&b"c"[..]);
        assert_eq!(io::read_to_string(TextReader::new(parts, UTF_8)).expect("a text"), "a\nb\nc");
    }

    #[test]
    fn a_word_far_down_decides_the_encoding_of_the_headings() {
        let text = format!("id,状态\n{}2,死亡\n", "1,1\n".repeat(100_000));
        assert!(read_to_string(&GB18030.encode(&text).0[..]).expect("a text") == text);
    }

    #[test]
    fn a_text_in_two_encodings_is_refused_with_their_lines() {
        let mixed = ["id\n参保人\n".as_bytes(), &GB18030.encode("\n死亡\n").0].concat();
        let error = read_to_string(&mixed[..]).expect_err("two encodings").to_string();
        assert!(error.starts_with("line 4 is not UTF-8, and line 2 is not GBK"), "{error}");
    }
}
