//! Decodes text that people have saved or typed, however their program wrote it.
//!
//! A file is UTF-8 or GB18030, or UTF-16 with a byte order mark, and has the line ends of Windows, Unix or an
//! old Mac. Values may have full-width digits, other dashes, and invisible spaces.
//!
//! The encoding is decided once for a file. A single word cannot tell it: the bytes of 状态 in GB18030 are
//! valid UTF-8.

use crate::tr;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{DecoderResult, Encoding, GB18030, GBK, UTF_8};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// The number of non-ASCII lines that are sampled to detect the encoding.
const SAMPLE_LINES: usize = 1_000;
/// The most bytes of a line that are held at once while the encoding is decided.
const MAX_SAMPLE_LINE_BYTES: u64 = 16 << 10;
/// The character with which some programs of DOS end a file.
const CTRL_Z: char = '\u{1a}';

/// The encoding of a text: that of its byte order mark, or else UTF-8 or GB18030. Each clone of `text` reads
/// all of it.
///
/// # Errors
/// The text has another encoding, or bytes that are invalid in its own.
pub fn detect_encoding(text: impl Read + Clone) -> io::Result<&'static Encoding> {
    let invalid = |message| Err(io::Error::new(io::ErrorKind::InvalidData, message));
    let mut lines = BufReader::new(text.clone());
    if let Some((encoding, _)) = Encoding::for_bom(lines.fill_buf()?) {
        let Some(line) = first_invalid_line(text, encoding)? else { return Ok(encoding) };
        return invalid(tr!(
            "line {line} is not {encoding}: a character is cut in half, or has another encoding",
            line,
            encoding.name()
        ));
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let mut line = Vec::new();
    let mut sampled = 0;
    while sampled < SAMPLE_LINES && (&mut lines).take(MAX_SAMPLE_LINE_BYTES).read_until(b'\n', &mut line)? > 0
    {
        if !line.is_ascii() {
            detector.feed(&line, false);
            sampled += 1;
        }
        line.clear();
    }
    // The detector names an encoding even if it has ruled all of them out.
    let guess = detector.guess(Some(b"cn"), Utf8Detection::Allow);
    let encoding = if guess == GBK { GB18030 } else { guess };
    if [UTF_8, GB18030].contains(&encoding) && first_invalid_line(text.clone(), encoding)?.is_none() {
        return Ok(encoding);
    }
    let not_utf8 = first_invalid_line(text.clone(), UTF_8)?.unwrap_or(1);
    let not_gbk = first_invalid_line(text, GB18030)?.unwrap_or(not_utf8);
    invalid(tr!(
        "line {not_utf8} is not UTF-8, and line {not_gbk} is not GBK: the file mixes encodings, or a character is cut \
         in half. Save all of it in one encoding",
        not_utf8,
        not_gbk
    ))
}

/// The line of the first bytes that the decoder reports as malformed.
fn first_invalid_line(text: impl Read, encoding: &'static Encoding) -> io::Result<Option<usize>> {
    let mut text = BufReader::new(text);
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let mut decoded = [0; 16 << 10];
    let mut line = 1;
    loop {
        let bytes = text.fill_buf()?;
        let is_last = bytes.is_empty();
        let (result, read, written) =
            decoder.decode_to_utf8_without_replacement(bytes, &mut decoded, is_last);
        text.consume(read);
        line += decoded[..written].iter().filter(|byte| **byte == b'\n').count();
        match result {
            DecoderResult::Malformed(..) => return Ok(Some(line)),
            _ if is_last => return Ok(None),
            _ => {}
        }
    }
}

/// Reads a text as UTF-8, without a byte order mark, and with `\n` at the end of each line. A text in UTF-8
/// keeps its invalid bytes, so that the caller can name their line.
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

/// Reads a file with a key or a password. It must be UTF-8 or have a byte order mark, because a wrongly
/// guessed encoding would change the key.
pub fn read_unicode(path: &Path) -> io::Result<String> {
    match UTF_8.decode(&std::fs::read(path)?) {
        (text, _, false) => Ok(text.into_owned()),
        (_, _, true) => Err(io::Error::new(io::ErrorKind::InvalidData, tr!("it is not UTF-8"))),
    }
}

/// True for invisible characters: spaces of all kinds, control characters, and marks of the encoding and of
/// the direction.
pub fn is_blank(character: char) -> bool {
    let is_mark =
        matches!(character, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}');
    character.is_whitespace() || character.is_control() || is_mark
}

/// Converts full-width characters, dashes and spaces to ASCII, for amounts, dates and ids: `１４－９` becomes
/// `14-9`.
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
    fn a_character_that_is_cut_in_half_is_named_in_each_encoding() {
        let error =
            |bytes: &[&[u8]]| read_to_string(&bytes.concat()[..]).expect_err("a cut name").to_string();
        let text = "id,状态,name\n1,死亡,测试甲\n2,正常,测试";
        assert!(error(&[text.as_bytes(), b"\xe4\xb9\n"]).starts_with("line 3 is not UTF-8"));
        assert!(
            error(&["\u{feff}".as_bytes(), text.as_bytes(), b"\xe4\xb9\n"])
                .starts_with("line 3 is not UTF-8")
        );
        assert!(error(&[&GB18030.encode(text).0, b"\xd2\n"]).contains("line 3 is not GBK"));
        assert!(error(&[b"\xff\xfea\0\n\0\x40\xd8\n\0"]).starts_with("line 2 is not UTF-16LE"));
    }

    #[test]
    fn a_text_in_two_encodings_is_refused_with_their_lines() {
        let mixed = ["id\n参保人\n".as_bytes(), &GB18030.encode("\n死亡\n").0].concat();
        let error = read_to_string(&mixed[..]).expect_err("two encodings").to_string();
        assert!(error.starts_with("line 4 is not UTF-8, and line 2 is not GBK"), "{error}");
    }
}
