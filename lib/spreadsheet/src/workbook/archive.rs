//! Streams the entries of an xlsx file, which is a zip archive of XML, without holding any of them in memory.

use super::damaged;
use flate2::CrcReader;
use flate2::read::DeflateDecoder;
use quick_xml::XmlVersion;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Take};
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use zip::{CompressionMethod, ZipArchive};

/// The most bytes of one tag or text. A cell has 32,767 characters at most.
const MAX_TEXT_BYTES: usize = 1 << 20;

const READ_BUFFER_BYTES: usize = 64 << 10;

/// A cursor in a shared file. Each clone has its own offset.
#[derive(Clone)]
pub struct FileCursor {
    file: Arc<File>,
    /// The length of the file.
    pub bytes: u64,
    offset: u64,
}

impl FileCursor {
    pub fn new(file: File) -> io::Result<FileCursor> {
        Ok(FileCursor { bytes: file.metadata()?.len(), file: Arc::new(file), offset: 0 })
    }
}

impl Read for FileCursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

impl Seek for FileCursor {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let offset = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(distance) => self.bytes.checked_add_signed(distance),
            SeekFrom::Current(distance) => self.offset.checked_add_signed(distance),
        };
        self.offset = offset.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.offset)
    }
}

/// An entry of the archive.
#[derive(Clone)]
pub struct ZipEntry {
    stored: FileCursor,
    stored_bytes: u64,
    is_deflated: bool,
    crc: u32,
    /// The length of its XML.
    pub bytes: u64,
}

/// The entries of an archive by their [`resolve_path`]. None if the file is no archive.
pub fn entries(file: &FileCursor) -> Option<HashMap<String, ZipEntry>> {
    let mut archive = ZipArchive::new(BufReader::new(file.clone())).ok()?;
    let count = archive.len();
    let entry = |number| {
        let raw = archive.by_index_raw(number).ok()?;
        let entry = ZipEntry {
            stored: FileCursor { offset: raw.data_start()?, ..file.clone() },
            stored_bytes: raw.compressed_size(),
            is_deflated: raw.compression() != CompressionMethod::Stored,
            crc: raw.crc32(),
            bytes: raw.size(),
        };
        Some((resolve_path("", &raw.name().ok()?), entry))
    };
    (0..count).map(entry).collect()
}

/// The path of an entry to which another one in `folder` refers. Programs differ in capitals and slashes.
pub fn resolve_path(folder: &str, target: &str) -> String {
    let target = target.replace('\\', "/").to_lowercase();
    let folder = if target.starts_with('/') { "" } else { folder };
    let mut segments = Vec::new();
    for segment in folder.split('/').chain(target.split('/')) {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop(),
            step => segments.push(step),
        }
    }
    segments.join("/")
}

impl ZipEntry {
    /// Its bytes. Reading fails at their end if the checksum does not match.
    pub fn read(&self) -> impl BufRead + Send + use<> {
        let stored = self.stored.clone().take(self.stored_bytes);
        let bytes: Box<dyn Read + Send> =
            if self.is_deflated { Box::new(DeflateDecoder::new(stored)) } else { Box::new(stored) };
        BufReader::with_capacity(
            READ_BUFFER_BYTES,
            CrcCheckedReader { bytes: CrcReader::new(bytes), crc: self.crc },
        )
    }

    pub fn xml(&self) -> XmlReader {
        XmlReader::new(self.read())
    }
}

struct CrcCheckedReader {
    bytes: CrcReader<Box<dyn Read + Send>>,
    crc: u32,
}

impl Read for CrcCheckedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.bytes.read(buffer)? {
            0 if self.bytes.crc().sum() != self.crc => Err(io::ErrorKind::InvalidData.into()),
            read => Ok(read),
        }
    }
}

/// A token of XML.
pub enum XmlToken<'a> {
    Start(BytesStart<'a>),
    /// The end of an element. It follows the start of an empty one, too.
    End,
    Other,
}

/// XML that is read tag by tag.
pub struct XmlReader {
    reader: quick_xml::Reader<Take<Box<dyn BufRead + Send>>>,
    buffer: Vec<u8>,
}

impl XmlReader {
    pub fn new(bytes: impl BufRead + Send + 'static) -> XmlReader {
        let bytes: Box<dyn BufRead + Send> = Box::new(bytes);
        let mut reader = quick_xml::Reader::from_reader(bytes.take(0));
        let config = reader.config_mut();
        config.expand_empty_elements = true;
        config.check_end_names = false;
        config.allow_unmatched_ends = true;
        XmlReader { reader, buffer: Vec::new() }
    }

    fn event(&mut self) -> Result<Event<'_>, String> {
        self.buffer.clear();
        self.reader.get_mut().set_limit(MAX_TEXT_BYTES as u64);
        let event = self.reader.read_event_into(&mut self.buffer).map_err(|_| damaged())?;
        if self.reader.get_ref().limit() == 0 { Err(damaged()) } else { Ok(event) }
    }

    /// The next token. None at the end of the entry.
    pub fn next_token(&mut self) -> Result<Option<XmlToken<'_>>, String> {
        Ok(match self.event()? {
            Event::Start(tag) => Some(XmlToken::Start(tag)),
            Event::End(_) => Some(XmlToken::End),
            Event::Eof => None,
            _ => Some(XmlToken::Other),
        })
    }

    /// Passes the start of each further element to `for_each_element`, with its name.
    pub fn for_each_element(
        &mut self,
        mut for_each_element: impl FnMut(&str, &BytesStart<'_>),
    ) -> Result<(), String> {
        while let Some(step) = self.next_token()? {
            if let XmlToken::Start(tag) = step {
                for_each_element(tag.local_name().into_inner(), &tag);
            }
        }
        Ok(())
    }

    /// Reads up to the end of the element that has just begun, and appends its characters to a text.
    pub fn read_text(&mut self, text: &mut String) -> Result<(), String> {
        let mut depth = 1;
        while depth > 0 {
            match self.event()? {
                Event::Start(_) => depth += 1,
                Event::End(_) => depth -= 1,
                Event::Text(characters) => *text += &characters,
                Event::CData(characters) => *text += &characters,
                Event::GeneralRef(name) => match resolve_xml_entity(&name) {
                    Some(character) => *text += character,
                    None => text.push(name.resolve_char_ref().ok().flatten().ok_or_else(damaged)?),
                },
                Event::Eof => return Err(damaged()),
                _ => {}
            }
            if text.len() > MAX_TEXT_BYTES {
                return Err(damaged());
            }
        }
        Ok(())
    }

    /// Reads the text of a cell that has just begun. It may have parts in several fonts, and its pronunciation.
    pub fn read_rich_text(&mut self) -> Result<String, String> {
        let mut text = String::new();
        let mut depth = 1;
        while depth > 0 {
            match self.next_token()?.ok_or_else(damaged)? {
                XmlToken::Start(tag) if tag.local_name().into_inner() == "t" => self.read_text(&mut text)?,
                XmlToken::Start(tag) if tag.local_name().into_inner() == "rPh" => {
                    self.read_text(&mut String::new())?
                }
                XmlToken::Start(_) => depth += 1,
                XmlToken::End => depth -= 1,
                XmlToken::Other => {}
            }
        }
        Ok(unescape(text))
    }
}

/// The value of an attribute, whatever its namespace.
pub fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let mut all = tag.attributes();
    let found =
        all.with_checks(false).flatten().find(|candidate| candidate.key.local_name().into_inner() == name)?;
    found.normalized_value(XmlVersion::Implicit1_0).ok().map(String::from)
}

/// Replaces `_x000D_` by the character that it stands for.
pub fn unescape(text: String) -> String {
    if !text.contains("_x") {
        return text;
    }
    let mut plain = String::new();
    let mut rest = text.as_str();
    while let Some((before, after)) = rest.split_once("_x") {
        let code = after.get(..5).and_then(|code| u32::from_str_radix(code.strip_suffix('_')?, 16).ok());
        plain += before;
        let character = code.and_then(char::from_u32);
        plain += &character.map_or_else(|| "_x".to_owned(), String::from);
        rest = if character.is_some() { &after[5..] } else { after };
    }
    plain + rest
}
