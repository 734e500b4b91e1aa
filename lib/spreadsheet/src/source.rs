//! Opens a file as a stream of csv, whether it is a text or a workbook, and finds its header.

use crate::continuation::continues_table;
use crate::header::{HEAD_BYTES, Header, find_sheet};
use crate::naming::Naming;
use crate::text::{TextReader, detect_encoding, is_blank};
use crate::workbook::{Workbook, is_workbook};
use encoding_rs::Encoding;
use std::fs::File;
use std::io::{self, BufReader, Chain, Cursor, Read, Seek, SeekFrom};

/// The bytes of a table.
pub trait TableInput: Read {
    /// Their file, if it allows random access.
    fn file(&self) -> Option<File> {
        None
    }
}

impl TableInput for &[u8] {}

impl TableInput for File {
    fn file(&self) -> Option<File> {
        if self.metadata().ok()?.is_file() { self.try_clone().ok() } else { None }
    }
}

/// A reader whose first bytes were read in advance, and are put in front of it again.
type Peeked<R> = Chain<Cursor<Vec<u8>>, R>;

/// A table as csv.
pub enum CsvSource<R: Read> {
    Text(Box<Peeked<TextReader<Peeked<R>>>>),
    Sheet(Cursor<Vec<u8>>),
}

impl<R: Read> Read for CsvSource<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            CsvSource::Text(text) => text.read(buffer),
            CsvSource::Sheet(sheet) => sheet.read(buffer),
        }
    }
}

/// A table whose header was found. Its csv still begins at the first line.
pub struct OpenTable<R: Read> {
    pub csv: CsvSource<R>,
    pub header: Header,
    /// The name of the sheet, if the file is a workbook.
    pub sheet: Option<String>,
    /// The encoding of the file, if it is a text.
    pub encoding: Option<&'static Encoding>,
}

/// Opens the table that has all columns of one of these layouts.
pub fn open<R: TableInput>(
    mut file: R,
    layouts: &[&[&str]],
    namings: &[Naming],
) -> Result<OpenTable<R>, String> {
    let start = read_head(&mut file)?;
    if is_workbook(&start) {
        let workbook = Workbook::open(start.chain(file))?;
        let (tab, header) = find_sheet(&workbook, layouts, namings)?;
        check_whole(&workbook, tab, &header)?;
        let csv = CsvSource::Sheet(Cursor::new(workbook.sheet_csv(tab)?));
        return Ok(OpenTable { csv, header, sheet: Some(workbook.tabs[tab].name.clone()), encoding: None });
    }

    let encoding = encoding_of(&start, &file)?;
    let mut text = TextReader::new(Cursor::new(start).chain(file), encoding);
    let head = read_head(&mut text)?;
    let header = Header::find(&head, layouts, namings).map_err(|missing| {
        match String::from_utf8_lossy(&head).trim_start_matches(is_blank).chars().next() {
            None => tr!("it is empty"),
            Some('<') => {
                tr!("it is a web page, not a table: open it in a spreadsheet, and save it as xlsx or csv")
            }
            Some(_) if head.iter().filter(|byte| **byte == 0).count() > head.len() / 4 => {
                tr!("it is no text, or UTF-16 without a byte order mark: save it as UTF-8")
            }
            Some(_) => missing.message,
        }
    })?;
    let csv = CsvSource::Text(Box::new(Cursor::new(head).chain(text)));
    Ok(OpenTable { csv, header, sheet: None, encoding: Some(encoding) })
}

/// The encoding of a text whose first bytes were read already. That of a pipe is decided by those alone.
pub fn encoding_of(start: &[u8], rest: &impl TableInput) -> Result<&'static Encoding, String> {
    let encoding = match rest.file() {
        Some(file) => encoding_of_file(&file),
        None => detect_encoding(start),
    };
    encoding.map_err(|error| error.to_string())
}

/// Reads a file from its beginning, and leaves its offset as it was.
fn encoding_of_file(mut file: &File) -> io::Result<&'static Encoding> {
    let offset = file.stream_position()?;
    file.rewind()?;
    let encoding = detect_encoding(BufReader::new(file))?;
    file.seek(SeekFrom::Start(offset))?;
    Ok(encoding)
}

/// Refuses a table that goes on, without its headings, on another visible sheet.
fn check_whole(workbook: &Workbook, table: usize, header: &Header) -> Result<(), String> {
    let head = workbook.head(table, HEAD_BYTES)?;
    for (number, tab) in workbook.tabs.iter().enumerate() {
        if number != table
            && !tab.is_hidden
            && continues_table(&head, header, &workbook.head(number, HEAD_BYTES)?)
        {
            return Err(tr!(
                "the list of the sheet {name:?} seems to go on in the sheet {other:?}, and only one sheet is read: put all \
                 rows on one sheet or into a csv file, or hide the sheet that is no part of the list",
                workbook.tabs[table].name,
                tab.name
            ));
        }
    }
    Ok(())
}

/// True if a text or a visible sheet has all columns of one of these layouts, even if its table is refused.
pub fn has_header(
    mut file: impl TableInput,
    layouts: &[&[&str]],
    namings: &[Naming],
) -> Result<bool, String> {
    let start = read_head(&mut file)?;
    if !is_workbook(&start) {
        let mut text = TextReader::new(&start[..], encoding_of(&start, &file)?);
        return Ok(Header::find(&read_head(&mut text)?, layouts, namings).is_ok());
    }
    let workbook = Workbook::open(start.chain(file))?;
    for (number, tab) in workbook.tabs.iter().enumerate() {
        if !tab.is_hidden && Header::find(&workbook.head(number, HEAD_BYTES)?, layouts, namings).is_ok() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The names of the sheets. None if the file is no workbook.
pub fn sheet_names(mut file: impl TableInput) -> Result<Option<Vec<String>>, String> {
    let start = read_head(&mut file)?;
    if !is_workbook(&start) {
        return Ok(None);
    }
    let workbook = Workbook::open(start.chain(file))?;
    Ok(Some(workbook.tabs.into_iter().map(|tab| tab.name).collect()))
}

fn read_head(input: &mut impl Read) -> Result<Vec<u8>, String> {
    let mut head = Vec::new();
    input.take(HEAD_BYTES).read_to_end(&mut head).map_err(|error| error.to_string())?;
    Ok(head)
}
