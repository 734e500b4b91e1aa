//! Decodes text that people have saved or typed, however their program wrote it.
//!
//! A file may be UTF-8, UTF-16 or GB18030, with the line ends of Windows, Unix or an old Mac. Values may
//! have full-width digits, other dashes, and invisible spaces.

use encoding_rs::{Encoding, GB18030, UTF_16BE, UTF_16LE};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::io::{self, Chain, Cursor, Read};

/// The beginning of a file by which UTF-16 without a byte order mark is recognized.
const SNIFF_BYTES: usize = 4 << 10;
/// The character with which some programs of DOS end a file.
const CTRL_Z: char = '\u{1a}';

/// Reads the text of a file. UTF-16 becomes UTF-8, a byte order mark is left out, and each line ends with `\n`.
/// Characters of GB18030 stay as they are, for [`decode`].
pub struct TextReader<R: Read> {
    text: DecodeReaderBytes<Chain<Cursor<Vec<u8>>, R>, Vec<u8>>,
    /// True if the last byte was a carriage return. A line feed after it belongs to the same line end.
    after_carriage_return: bool,
}

impl<R: Read> TextReader<R> {
    /// Begins to read. It waits only for the first two bytes, because another program may still be writing the rest.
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

        let text = DecodeReaderBytesBuilder::new()
            .encoding(detect_utf16_without_bom(&head))
            .bom_override(true)
            .strip_bom(true)
            .utf8_passthru(true)
            .build(Cursor::new(head).chain(file));
        Ok(TextReader { text, after_carriage_return: false })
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
    match Encoding::for_bom(head) {
        Some((encoding, _)) if [UTF_16LE, UTF_16BE].contains(&encoding) => Some(encoding),
        Some(_) => None,
        None => detect_utf16_without_bom(head),
    }
}

/// Recognizes UTF-16 by the zero byte that each of its Latin letters, commas and line ends has.
fn detect_utf16_without_bom(head: &[u8]) -> Option<&'static Encoding> {
    let zeros = |first: usize| head.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    let even = zeros(0);
    let odd = zeros(1);
    // A few zeros prove nothing, because programs with fixed columns write one after a text.
    let min_zeros = head.len() / 20;
    match even.cmp(&odd) {
        Ordering::Less if odd > min_zeros => Some(UTF_16LE),
        Ordering::Greater if even > min_zeros => Some(UTF_16BE),
        _ => None,
    }
}

/// Decodes a line or a cell from UTF-8, or else from GB18030, which programs in China use.
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => {
            let (text, _has_errors) = GB18030.decode_without_bom_handling(bytes);
            text
        }
    }
}

/// Reads a whole text.
pub fn read_to_string(file: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    TextReader::new(file)?.read_to_end(&mut bytes)?;
    Ok(decode(&bytes).trim_end_matches(CTRL_Z).to_owned())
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
            utf16(text, u16::to_le_bytes),
            utf16(text, u16::to_be_bytes),
        ] {
            assert_eq!(read_to_string(&saved[..]).expect("a text"), text, "{saved:?}");
        }
        // A line end may lie between two reads.
        let parts = Cursor::new("a\r").chain(Cursor::new("\nb\r")).chain(Cursor::new("c"));
        assert_eq!(read_to_string(parts).expect("a text"), "a\nb\nc");
    }
}
