//! Opens a file as csv, whether it is a text or a workbook, and finds its header.

use crate::continuation::continues_table;
use crate::header::{HEAD_BYTES, Header, find_sheet};
use crate::input::{Input, read_head};
use crate::kind::Kind;
use crate::text::{TextReader, detect_encoding, is_blank};
use crate::workbook::{DeclaredFormats, Workbook};
use encoding_rs::{Encoding, UTF_8};

/// A table whose header was found. All passes over its rows share it.
pub struct Source {
    /// The file itself, or for a workbook its sheet converted to csv.
    csv: Input,
    encoding: &'static Encoding,
    pub header: Header,
    /// The name of the sheet, if the file is a workbook.
    pub sheet: Option<String>,
    pub unseen_formats: DeclaredFormats,
}

impl Source {
    pub fn open(input: &Input, kind: &Kind<'_>) -> Result<Source, String> {
        let Some(mut workbook) = Workbook::open(input)? else { return Source::of_text(input, kind) };
        let (tab, header) = find_sheet(&mut workbook, kind)?;
        check_single_sheet(&mut workbook, tab, &header)?;
        let csv = workbook.sheet_csv(tab)?;
        let sheet = Some(workbook.tabs[tab].name.clone());
        Ok(Source { csv, encoding: UTF_8, header, sheet, unseen_formats: workbook.survey.unseen_formats })
    }

    fn of_text(input: &Input, kind: &Kind<'_>) -> Result<Source, String> {
        let encoding = detect_encoding(input.clone()).map_err(|error| error.to_string())?;
        let head = read_head(TextReader::new(input.clone(), encoding), HEAD_BYTES)?;
        let header = Header::find(&head, kind).map_err(|missing| {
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
        Ok(Source {
            csv: input.clone(),
            encoding,
            header,
            sheet: None,
            unseen_formats: DeclaredFormats::default(),
        })
    }

    /// A reader that decodes the csv from its first line.
    pub fn text(&self) -> TextReader<Input> {
        TextReader::new(self.csv.clone(), self.encoding)
    }
}

/// Refuses a table that goes on, without its headings, on another visible sheet.
fn check_single_sheet(workbook: &mut Workbook, table: usize, header: &Header) -> Result<(), String> {
    let head = workbook.head(table, HEAD_BYTES)?;
    for (number, tab) in workbook.tabs.clone().iter().enumerate() {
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

/// True if the text or a visible sheet has `kind`'s header, even if its table is invalid.
pub fn has_header(input: &Input, kind: &Kind<'_>) -> Result<bool, String> {
    let Some(mut workbook) = Workbook::open(input)? else { return Ok(Source::of_text(input, kind).is_ok()) };
    for number in 0..workbook.tabs.len() {
        if !workbook.tabs[number].is_hidden && Header::find(&workbook.head(number, HEAD_BYTES)?, kind).is_ok()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The names of the sheets. None if the file is no workbook.
pub fn sheet_names(input: &Input) -> Result<Option<Vec<String>>, String> {
    Ok(Workbook::open(input)?.map(|workbook| workbook.tabs.into_iter().map(|tab| tab.name).collect()))
}
