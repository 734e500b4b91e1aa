//! Streams the cells of an xlsx file. Only its shared strings and styles are held in memory.

use super::CellPosition;
use super::archive::{self, FileCursor, XmlReader, XmlToken, ZipEntry, attribute, resolve_path, unescape};
use super::formats::NumberFormat;
use super::{FilledCell, MergedRange, Tab, UNCALCULATED, damaged, display_iso_time, display_text};
use std::collections::HashMap;
use std::io::{self, BufRead, Read};
use std::sync::Arc;

/// The most memory for shared strings. A million rows with five ids each need less than half of it.
const MAX_SHARED_STRING_BYTES: usize = 256 << 20;
/// The most groups of merged cells in a sheet.
const MAX_MERGES: usize = 4 << 20;
/// The most rows of a sheet. Some programs write more than the million that a spreadsheet shows.
const MAX_ROWS: u32 = 1 << 24;

pub struct Xlsx {
    sheets: Vec<ZipEntry>,
    shared: Arc<SharedData>,
}

/// The data to which the cells of all sheets refer.
#[derive(Default)]
struct SharedData {
    /// The shared strings, concatenated.
    strings: String,
    /// The offset at which each shared string ends.
    ends: Vec<u32>,
    /// The format of each style.
    styles: Vec<NumberFormat>,
    from_1904: bool,
    /// True if the program that wrote the file has left the formulas to the spreadsheet. Their results are 0 then.
    is_uncalculated: bool,
}

/// A reference from one entry of the archive to another.
struct Relationship {
    id: String,
    /// The last word of its type.
    kind: String,
    path: String,
}

/// The references of an entry.
fn relationships(entries: &HashMap<String, ZipEntry>, from: &str) -> Result<Vec<Relationship>, String> {
    let (folder, name) = from.rsplit_once('/').unwrap_or(("", from));
    let mut relationships = Vec::new();
    let Some(entry) = entries.get(&resolve_path(folder, &format!("_rels/{name}.rels"))) else {
        return Ok(relationships);
    };
    entry.xml().for_each_element(|_, tag| {
        if let [Some(id), Some(kind), Some(target)] =
            ["Id", "Type", "Target"].map(|name| attribute(tag, name))
        {
            let kind = kind.rsplit('/').next().unwrap_or_default().to_owned();
            relationships.push(Relationship { id, kind, path: resolve_path(folder, &target) });
        }
    })?;
    Ok(relationships)
}

impl Xlsx {
    /// Opens a workbook, and lists its sheets. None for a file of another format.
    pub fn open(file: FileCursor) -> Result<Option<(Vec<Tab>, Xlsx)>, String> {
        let Some(entries) = archive::entries(&file) else { return Ok(None) };
        let main = relationships(&entries, "")?
            .into_iter()
            .find(|relationship| relationship.kind == "officeDocument");
        let main = main.map_or_else(|| "xl/workbook.xml".to_owned(), |relationship| relationship.path);
        let Some(book) = entries.get(&main).filter(|_| main.ends_with(".xml")) else { return Ok(None) };
        let relationships = relationships(&entries, &main)?;
        let mut shared = SharedData::default();
        let mut listed = Vec::new();
        book.xml().for_each_element(|name, tag| {
            let is_set = |name| matches!(attribute(tag, name).as_deref(), Some("1" | "true"));
            match name {
                "workbookPr" => shared.from_1904 |= is_set("date1904"),
                "calcPr" => shared.is_uncalculated = is_set("fullCalcOnLoad"),
                "sheet" => {
                    listed.push(["id", "name", "state"].map(|name| attribute(tag, name).unwrap_or_default()))
                }
                _ => {}
            }
        })?;
        let mut tabs = Vec::new();
        let mut sheets = Vec::new();
        for [id, name, state] in listed {
            // Charts have no cells.
            let Some(relationship) = relationships
                .iter()
                .find(|relationship| relationship.id == id && relationship.kind == "worksheet")
            else {
                continue;
            };
            sheets.push(entries.get(&relationship.path).ok_or_else(damaged)?.clone());
            tabs.push(Tab { name, is_hidden: matches!(&*state, "hidden" | "veryHidden") });
        }
        if tabs.is_empty() {
            return Err(damaged());
        }
        let entry = |kind: &str| {
            let linked = relationships
                .iter()
                .find(|relationship| relationship.kind == kind)
                .and_then(|relationship| entries.get(&relationship.path));
            linked.or_else(|| entries.get(&resolve_path("xl", &format!("{kind}.xml"))))
        };
        if let Some(styles) = entry("styles") {
            shared.read_styles(styles)?;
        }
        if let Some(strings) = entry("sharedStrings") {
            shared.read_strings(strings)?;
        }
        Ok(Some((tabs, Xlsx { sheets, shared: Arc::new(shared) })))
    }

    pub(super) fn cells(&self, tab: usize) -> Result<SheetCells, String> {
        let mut xml = self.sheets[tab].xml();
        loop {
            match xml.next_token()? {
                Some(XmlToken::Start(tag)) if tag.local_name().into_inner() == "sheetData" => break,
                Some(_) => {}
                None => return Err(damaged()),
            }
        }
        Ok(SheetCells {
            xml,
            shared: self.shared.clone(),
            depth: 1,
            next_row: 0,
            next: CellPosition::default(),
        })
    }

    /// The merged cells of a sheet. They come after its rows, so this reads the whole entry, and checks its checksum.
    pub(super) fn merges(&self, tab: usize) -> Result<Vec<MergedRange>, String> {
        let mut bytes = self.sheets[tab].read();
        let mut merges = Vec::new();
        if !skip_to_merges(&mut bytes).map_err(|_| damaged())? {
            return Ok(merges);
        }
        XmlReader::new(b"<mergeCells".chain(bytes)).for_each_element(|name, tag| {
            let cells = attribute(tag, "ref").filter(|_| name == "mergeCell" && merges.len() <= MAX_MERGES);
            let ends = cells.as_deref().and_then(|cells| cells.split_once(':'));
            let ends = ends.and_then(|(first, last)| parse_cell_name(first).zip(parse_cell_name(last)));
            merges.extend(ends.map(|(first, last)| MergedRange { first, last }));
        })?;
        if merges.len() > MAX_MERGES { Err(too_large()) } else { Ok(merges) }
    }
}

/// Moves past the word `mergeCells`, and returns false without it. Rows seldom have a `g`, so this is many times
/// faster than reading their XML.
fn skip_to_merges(bytes: &mut impl BufRead) -> io::Result<bool> {
    'search: while bytes.skip_until(b'g')? > 0 {
        for letter in b"eCells" {
            if bytes.fill_buf()?.first() != Some(letter) {
                continue 'search;
            }
            bytes.consume(1);
        }
        return Ok(true);
    }
    Ok(false)
}

fn too_large() -> String {
    tr!("it has too many different texts or merged cells: save it as csv, which has no limit")
}

impl SharedData {
    fn read_styles(&mut self, entry: &ZipEntry) -> Result<(), String> {
        let mut codes = HashMap::new();
        let mut in_cells = false;
        entry.xml().for_each_element(|name, tag| {
            let number = attribute(tag, "numFmtId").and_then(|number| number.parse().ok()).unwrap_or(0);
            match name {
                "numFmt" => {
                    _ = codes.insert(
                        number,
                        NumberFormat::from_code(&attribute(tag, "formatCode").unwrap_or_default()),
                    )
                }
                "cellXfs" | "cellStyleXfs" => in_cells = name == "cellXfs",
                "xf" if in_cells => {
                    self.styles.push(codes.get(&number).copied().unwrap_or(NumberFormat::built_in(number)))
                }
                _ => {}
            }
        })
    }

    fn read_strings(&mut self, entry: &ZipEntry) -> Result<(), String> {
        // Capacity that is never used takes no memory, whereas a string that grows would be copied.
        let capacity = entry.bytes.min(MAX_SHARED_STRING_BYTES as u64) as usize;
        self.strings.reserve_exact(capacity);
        self.ends.reserve_exact(capacity / "<si><t></t></si>".len());
        let mut xml = entry.xml();
        while let Some(step) = xml.next_token()? {
            if matches!(step, XmlToken::Start(tag) if tag.local_name().into_inner() == "si") {
                self.strings += &display_text(&xml.read_rich_text()?);
                if self.strings.len() + size_of_val(&self.ends[..]) > MAX_SHARED_STRING_BYTES {
                    return Err(too_large());
                }
                self.ends.push(self.strings.len() as u32); // below the limit
            }
        }
        Ok(())
    }

    fn text(&self, number: usize) -> Option<&str> {
        let end = *self.ends.get(number)?;
        let start = number.checked_sub(1).map_or(0, |before| self.ends[before]);
        self.strings.get(start as usize..end as usize)
    }
}

/// The position of a cell such as `B7`.
fn parse_cell_name(name: &str) -> Option<CellPosition> {
    let (letters, digits) = name.split_at(name.find(|character: char| !character.is_ascii_alphabetic())?);
    // The letters are a number to the base 26, in which A and a are 1.
    let mut column = 0_u32;
    for letter in letters.bytes() {
        column = column.checked_mul(26)?.checked_add(u32::from(letter & 0x1f))?;
    }
    let row: u32 = digits.parse().ok()?;
    Some(CellPosition { row: row.checked_sub(1)?, column: column.checked_sub(1)? })
}

/// The cells of a sheet that are not empty.
pub(super) struct SheetCells {
    xml: XmlReader,
    shared: Arc<SharedData>,
    /// The number of open elements, from the list of rows on.
    depth: u32,
    /// The number of the next row, if it has no attribute for it.
    next_row: u32,
    /// The position of the next cell, if it has no attribute for it.
    next: CellPosition,
}

impl Iterator for SheetCells {
    type Item = Result<FilledCell, String>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_cell().transpose()
    }
}

impl SheetCells {
    fn next_cell(&mut self) -> Result<Option<FilledCell>, String> {
        while self.depth > 0 {
            match self.xml.next_token()?.ok_or_else(damaged)? {
                XmlToken::Start(tag) if tag.local_name().into_inner() == "c" => {
                    let mut position = Some(self.next);
                    let mut style = 0;
                    let mut kind = String::new();
                    for attribute in tag.attributes().with_checks(false).flatten() {
                        match attribute.key.into_inner() {
                            "r" => position = parse_cell_name(&attribute.value),
                            "s" => style = attribute.value.parse().unwrap_or(0),
                            "t" => kind = attribute.value.into_owned(),
                            _ => {}
                        }
                    }
                    let CellPosition { row, column } =
                        position.filter(|position| position.row < MAX_ROWS).ok_or_else(damaged)?;
                    self.next = CellPosition { row, column: column.saturating_add(1) };
                    let text = self.text(&kind, style)?;
                    if !text.is_empty() {
                        return Ok(Some(FilledCell { row, column, text }));
                    }
                }
                XmlToken::Start(tag) => {
                    self.depth += 1;
                    if tag.local_name().into_inner() == "row" {
                        let named =
                            attribute(&tag, "r").and_then(|row| row.parse::<u32>().ok()?.checked_sub(1));
                        self.next = CellPosition { row: named.unwrap_or(self.next_row), column: 0 };
                        self.next_row = self.next.row.saturating_add(1);
                    }
                }
                XmlToken::End => self.depth -= 1,
                XmlToken::Other => {}
            }
        }
        Ok(None)
    }

    /// Reads the cell that has just begun.
    fn text(&mut self, kind: &str, style: usize) -> Result<String, String> {
        let mut value = String::new();
        let mut inline = None;
        let mut is_formula = false;
        loop {
            match self.xml.next_token()?.ok_or_else(damaged)? {
                XmlToken::Start(tag) => match tag.local_name().into_inner() {
                    "v" => self.xml.read_text(&mut value)?,
                    "is" => inline = Some(self.xml.read_rich_text()?),
                    other => {
                        is_formula |= other == "f";
                        self.xml.read_text(&mut String::new())?;
                    }
                },
                XmlToken::End => break,
                XmlToken::Other => {}
            }
        }
        let shared = &self.shared;
        let number = value.trim().parse::<f64>().ok();
        if let Some(text) = inline {
            return Ok(display_text(&text));
        }
        // A formula may result in an empty text.
        let is_placeholder = shared.is_uncalculated && number == Some(0.0);
        let has_result = (kind == "str" || !value.is_empty()) && !is_placeholder;
        Ok(match (kind, number) {
            _ if is_formula && !has_result => UNCALCULATED.to_owned(),
            _ if value.is_empty() => value,
            ("s", _) => {
                value.trim().parse().ok().and_then(|at| shared.text(at)).ok_or_else(damaged)?.to_owned()
            }
            ("b", _) => matches!(&*value, "1" | "true").to_string(),
            ("d", _) => display_iso_time(&value),
            ("" | "n", Some(number)) => {
                shared.styles.get(style).copied().unwrap_or_default().display(number, shared.from_1904)
            }
            _ => display_text(&unescape(value)),
        })
    }
}
