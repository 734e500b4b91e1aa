//! Scans a workbook file before calamine reads it. The scan verifies checksums (calamine stops before the end
//! of a zip entry), limits the expanded size, and finds number formats (calamine reports them only for xlsx).

use super::display::{NON_YUAN_UNITS, NumberFormat};
use super::{damaged, too_large_message};
use crate::input::Input;
use encoding_rs::UTF_16LE;
use quick_xml::events::{BytesStart, Event};
use std::io::{BufReader, Read};
use zip::ZipArchive;

/// The largest file in xls or ods, whose cells are all held in memory.
const MAX_LOADED_FILE_BYTES: u64 = 32 << 20;
/// The most cells in an xls or ods file, including empty cells between filled ones.
pub const MAX_LOADED_CELLS: u64 = 5_000_000;
/// The most text in the cells of an ods file.
const MAX_LOADED_TEXT_BYTES: u64 = 128 << 20;
/// The most XML of shared strings, which stay in memory.
const MAX_SHARED_STRING_BYTES: u64 = 256 << 20;
/// The most XML of any other part.
const MAX_PART_BYTES: u64 = 8 << 30;
/// The most shared strings, formulas and merged cells, each of which may take memory.
const MAX_XLSX_ITEMS: u64 = 10_000_000;
/// The longest text in XML. A spreadsheet allows 32,767 characters in a cell.
const MAX_TEXT_BYTES: u64 = 1 << 20;
/// The type of the record that has a number format in xls.
const XLS_FORMAT_RECORD_TYPE: [u8; 2] = [0x1e, 0x04];

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Xlsx,
    Xlsb,
    Xls,
    Ods,
}

/// The number formats of an xls or ods file. Which cells use them is unknown.
#[derive(Clone, Copy, Default)]
pub struct DeclaredFormats {
    pub has_zeros: bool,
    pub has_unit: bool,
}

#[derive(Default)]
pub struct Survey {
    pub format: Format,
    pub unseen_formats: DeclaredFormats,
    /// True if the file asks for its formulas to be calculated on opening. Their stored results are then 0.
    pub is_uncalculated: bool,
    pub formulas: u64,
    pub merges: u64,
    shared_strings: u64,
}

impl Survey {
    pub fn of_xls(input: &Input) -> Result<Survey, String> {
        check_loaded_size(input)?;
        let file = input.head(MAX_LOADED_FILE_BYTES)?;
        let mut survey = Survey { format: Format::Xls, ..Survey::default() };
        for code in (0..file.len())
            .filter_map(|offset| format_code(file[offset..].strip_prefix(&XLS_FORMAT_RECORD_TYPE)?))
        {
            let format = NumberFormat::from_code(&code);
            survey.unseen_formats.has_zeros |= matches!(format, NumberFormat::Padded(2..));
            survey.unseen_formats.has_unit |= matches!(format, NumberFormat::Unit(_));
        }
        Ok(survey)
    }

    pub fn of_archive(input: &Input) -> Result<Survey, String> {
        let mut survey = Survey::default();
        let mut archive = ZipArchive::new(input.seekable()?).map_err(|_| damaged())?;
        for number in 0..archive.len() {
            let part = archive.by_index(number).map_err(|_| damaged())?;
            let name = part.name().map_err(|_| damaged())?.to_lowercase();
            let limit =
                if name.ends_with("sharedstrings.xml") { MAX_SHARED_STRING_BYTES } else { MAX_PART_BYTES };
            let size = part.size();
            if size > limit {
                return Err(too_large_message());
            }
            let part = part.take(size + 1);
            if ["content.xml", "styles.xml"].contains(&name.as_str()) {
                check_loaded_size(input)?;
                survey.format = Format::Ods;
                let mut cells = OdsCellCounter::default();
                for_each_event(part, |event| cells.add(event, &mut survey.unseen_formats))?;
            } else if name.ends_with("workbook.bin") {
                survey.format = Format::Xlsb;
            } else if name.starts_with("xl") && (name.ends_with(".xml") || name.ends_with(".rels")) {
                for_each_event(part, |event| survey.count_xlsx_event(event))?;
            }
        }
        Ok(survey)
    }

    fn count_xlsx_event(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Start(tag) = event else { return Ok(()) };
        match tag.local_name().as_ref() {
            "f" => self.formulas += 1,
            "mergeCell" => self.merges += 1,
            "si" => self.shared_strings += 1,
            "calcPr" => {
                self.is_uncalculated = matches!(attribute(tag, "fullCalcOnLoad").as_str(), "1" | "true")
            }
            _ => {}
        }
        if self.formulas.max(self.merges).max(self.shared_strings) > MAX_XLSX_ITEMS {
            Err(too_large_message())
        } else {
            Ok(())
        }
    }
}

/// Counts the cells of an ods file, in which an attribute repeats a cell or a row any number of times.
#[derive(Default)]
struct OdsCellCounter {
    /// The number of cells in earlier sheets, and the bytes of text in all sheets so far.
    cells: u64,
    text_bytes: u64,
    /// The rows and the columns up to the end of the current cell.
    rows: u64,
    columns: u64,
    /// The extent of the filled cells of this sheet.
    height: u64,
    width: u64,
    row_copies: u64,
    /// How often the current cell is repeated. 0 outside a cell.
    copies: u64,
}

impl OdsCellCounter {
    fn add(&mut self, event: &Event<'_>, formats: &mut DeclaredFormats) -> Result<(), String> {
        let mut text_bytes = 0;
        match event {
            Event::Start(tag) => {
                let number = |name| attribute(tag, name).parse::<u32>().map_or(1, u64::from);
                match tag.name().as_ref() {
                    "table:table" => {
                        let cells = self.cells + self.height * self.width;
                        *self = OdsCellCounter {
                            cells,
                            text_bytes: self.text_bytes,
                            ..OdsCellCounter::default()
                        };
                    }
                    "table:table-row" => {
                        self.row_copies = number("table:number-rows-repeated");
                        self.rows += self.row_copies;
                        self.columns = 0;
                    }
                    "table:table-cell" | "table:covered-table-cell" => {
                        if number("table:number-rows-spanned") > 1 {
                            return Err(tr!(
                                "it has merged cells, which are not read from ods: save it as xlsx"
                            ));
                        }
                        let copies = number("table:number-columns-repeated");
                        self.columns += copies;
                        self.copies = copies * self.row_copies;
                        if [":value", ":formula", "-value"]
                            .iter()
                            .any(|name| tag.attributes_raw().contains(name))
                        {
                            self.height = self.rows;
                            self.width = self.width.max(self.columns);
                            text_bytes = (attribute(tag, "office:string-value")
                                + &attribute(tag, "table:formula"))
                                .len() as u64;
                        }
                    }
                    "text:s" => text_bytes = number("text:c"),
                    "number:number" => formats.has_zeros |= number("number:min-integer-digits") > 1,
                    _ => {}
                }
            }
            Event::Text(text) if self.copies > 0 => text_bytes = text.len() as u64,
            // Text outside a cell belongs to a number format.
            Event::Text(text) => formats.has_unit |= NON_YUAN_UNITS.iter().any(|unit| text.contains(unit)),
            Event::End(tag) if tag.local_name().as_ref().ends_with("table-cell") => self.copies = 0,
            _ => {}
        }
        self.text_bytes = self.text_bytes.saturating_add(text_bytes.saturating_mul(self.copies));
        if self.height.saturating_mul(self.width) > MAX_LOADED_CELLS - self.cells {
            return Err(too_many_cells());
        }
        if self.text_bytes > MAX_LOADED_TEXT_BYTES { Err(too_large_message()) } else { Ok(()) }
    }
}

fn for_each_event(
    xml: impl Read,
    mut visit: impl FnMut(&Event<'_>) -> Result<(), String>,
) -> Result<(), String> {
    let mut reader = quick_xml::Reader::from_reader(BufReader::new(xml).take(0));
    reader.config_mut().check_end_names = false;
    reader.config_mut().expand_empty_elements = true;
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        reader.get_mut().set_limit(MAX_TEXT_BYTES);
        match reader.read_event_into(&mut buffer) {
            _ if reader.get_ref().limit() == 0 => return Err(tr!("a cell has more than 1 MiB of text")),
            Ok(Event::Eof) => return Ok(()),
            Ok(event) => visit(&event)?,
            Err(_) => return Err(damaged()),
        }
    }
}

/// The value of an attribute. It is empty if the tag has none.
fn attribute(tag: &BytesStart<'_>, name: &str) -> String {
    tag.try_get_attribute(name).ok().flatten().map(|found| found.value.into_owned()).unwrap_or_default()
}

fn check_loaded_size(input: &Input) -> Result<(), String> {
    if input.file().metadata().map_err(|error| error.to_string())?.len() > MAX_LOADED_FILE_BYTES {
        return Err(tr!(
            "it is damaged, or has more than {most} MiB and is not xlsx: save it as xlsx or csv",
            MAX_LOADED_FILE_BYTES >> 20
        ));
    }
    Ok(())
}

pub fn too_many_cells() -> String {
    tr!(
        "it spans more than {} cells and is not xlsx: delete stray cells far from the list, or save it as xlsx or csv",
        MAX_LOADED_CELLS
    )
}

/// Parses the format code from an xls FORMAT record. None if its two length fields disagree, as the bytes are
/// then not such a record.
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
