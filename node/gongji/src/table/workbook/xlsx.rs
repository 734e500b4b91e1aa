//! Reads the cells of an xlsx file one by one. Only the texts that its sheets share are in memory.

use super::formats::Shown;
use super::parts::{self, Place, Step, Xml, ZipPart, attribute, path, unescaped};
use super::{Filled, Merge, Tab, UNCALCULATED, damaged, shown_iso_time, shown_text};
use std::collections::HashMap;
use std::io::{self, BufRead, Read};
use std::sync::Arc;

/// The most memory for shared texts. A million rows with five ids each need less than half of it.
const TEXTS_MAX: usize = 256 << 20;
/// The most groups of merged cells in a sheet.
const MERGES_MAX: usize = 4 << 20;
/// The most rows of a sheet. Some programs write more than the million that a spreadsheet shows.
const ROWS_MAX: u32 = 1 << 24;

pub struct Xlsx {
    sheets: Vec<ZipPart>,
    common: Arc<Common>,
}

/// The things to which the cells of all sheets refer.
#[derive(Default)]
struct Common {
    /// The shared texts, one behind the other.
    texts: String,
    /// The end of each of them.
    ends: Vec<u32>,
    /// The format of each style.
    styles: Vec<Shown>,
    from_1904: bool,
    /// True if the program that wrote the file has left the formulas to the spreadsheet. Their results are 0 then.
    is_uncalculated: bool,
}

/// A reference from one part to another.
struct Link {
    id: String,
    /// The last word of its type.
    kind: String,
    path: String,
}

/// The references of a part.
fn links(parts: &HashMap<String, ZipPart>, from: &str) -> Result<Vec<Link>, String> {
    let (folder, name) = from.rsplit_once('/').unwrap_or(("", from));
    let mut links = Vec::new();
    let Some(part) = parts.get(&path(folder, &format!("_rels/{name}.rels"))) else { return Ok(links) };
    part.xml().each(|_, tag| {
        if let [Some(id), Some(kind), Some(target)] =
            ["Id", "Type", "Target"].map(|name| attribute(tag, name))
        {
            let kind = kind.rsplit('/').next().unwrap_or_default().to_owned();
            links.push(Link { id, kind, path: path(folder, &target) });
        }
    })?;
    Ok(links)
}

impl Xlsx {
    /// Opens a workbook, and lists its sheets. None for a file of another format.
    pub fn open(file: Place) -> Result<Option<(Vec<Tab>, Xlsx)>, String> {
        let Some(parts) = parts::list(&file) else { return Ok(None) };
        let main = links(&parts, "")?.into_iter().find(|link| link.kind == "officeDocument");
        let main = main.map_or_else(|| "xl/workbook.xml".to_owned(), |link| link.path);
        let Some(book) = parts.get(&main).filter(|_| main.ends_with(".xml")) else { return Ok(None) };
        let links = links(&parts, &main)?;
        let mut common = Common::default();
        let mut listed = Vec::new();
        book.xml().each(|name, tag| {
            let is_set = |name| matches!(attribute(tag, name).as_deref(), Some("1" | "true"));
            match name {
                "workbookPr" => common.from_1904 |= is_set("date1904"),
                "calcPr" => common.is_uncalculated = is_set("fullCalcOnLoad"),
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
            let Some(link) = links.iter().find(|link| link.id == id && link.kind == "worksheet") else {
                continue;
            };
            sheets.push(parts.get(&link.path).ok_or_else(damaged)?.clone());
            tabs.push(Tab { name, is_hidden: matches!(&*state, "hidden" | "veryHidden") });
        }
        if tabs.is_empty() {
            return Err(damaged());
        }
        let part = |kind: &str| {
            let linked = links.iter().find(|link| link.kind == kind).and_then(|link| parts.get(&link.path));
            linked.or_else(|| parts.get(&path("xl", &format!("{kind}.xml"))))
        };
        part("styles").map_or(Ok(()), |part| common.read_styles(part))?;
        part("sharedStrings").map_or(Ok(()), |part| common.read_texts(part))?;
        Ok(Some((tabs, Xlsx { sheets, common: Arc::new(common) })))
    }

    pub(super) fn cells(&self, tab: usize) -> Result<SheetCells, String> {
        let mut xml = self.sheets[tab].xml();
        loop {
            match xml.step()? {
                Some(Step::Start(tag)) if tag.local_name().into_inner() == "sheetData" => break,
                Some(_) => {}
                None => return Err(damaged()),
            }
        }
        Ok(SheetCells { xml, common: self.common.clone(), depth: 1, next_row: 0, next: (0, 0) })
    }

    /// The merged cells of a sheet. They stand behind its rows, so this reads the whole part, and checks its bytes.
    pub(super) fn merges(&self, tab: usize) -> Result<Vec<Merge>, String> {
        let mut bytes = self.sheets[tab].read();
        let mut merges = Vec::new();
        if !skip_to_merges(&mut bytes).map_err(|_| damaged())? {
            return Ok(merges);
        }
        Xml::new(b"<mergeCells".chain(bytes)).each(|name, tag| {
            let cells = attribute(tag, "ref").filter(|_| name == "mergeCell" && merges.len() <= MERGES_MAX);
            let ends = cells.as_deref().and_then(|cells| cells.split_once(':'));
            let ends = ends.and_then(|(first, last)| position(first).zip(position(last)));
            merges.extend(ends.map(|(first, last)| Merge { first, last }));
        })?;
        if merges.len() > MERGES_MAX { Err(too_large()) } else { Ok(merges) }
    }
}

/// Moves behind the word `mergeCells`, and returns false without it. Rows seldom have a `g`, so this is many times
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

impl Common {
    fn read_styles(&mut self, part: &ZipPart) -> Result<(), String> {
        let mut codes = HashMap::new();
        let mut in_cells = false;
        part.xml().each(|name, tag| {
            let number = attribute(tag, "numFmtId").and_then(|number| number.parse().ok()).unwrap_or(0);
            match name {
                "numFmt" => {
                    _ = codes.insert(number, Shown::of(&attribute(tag, "formatCode").unwrap_or_default()))
                }
                "cellXfs" | "cellStyleXfs" => in_cells = name == "cellXfs",
                "xf" if in_cells => {
                    self.styles.push(codes.get(&number).copied().unwrap_or(Shown::built_in(number)))
                }
                _ => {}
            }
        })
    }

    fn read_texts(&mut self, part: &ZipPart) -> Result<(), String> {
        // Room that is never used takes no memory. Texts that grow would be copied.
        let most = part.bytes.min(TEXTS_MAX as u64) as usize;
        self.texts.reserve_exact(most);
        self.ends.reserve_exact(most / "<si><t></t></si>".len());
        let mut xml = part.xml();
        while let Some(step) = xml.step()? {
            if matches!(step, Step::Start(tag) if tag.local_name().into_inner() == "si") {
                self.texts += &shown_text(&xml.rich_text()?);
                if self.texts.len() + size_of_val(&self.ends[..]) > TEXTS_MAX {
                    return Err(too_large());
                }
                self.ends.push(self.texts.len() as u32); // below the limit
            }
        }
        Ok(())
    }

    fn text(&self, number: usize) -> Option<&str> {
        let end = *self.ends.get(number)?;
        let start = number.checked_sub(1).map_or(0, |before| self.ends[before]);
        self.texts.get(start as usize..end as usize)
    }
}

/// The row and the column of a cell such as `B7`, from 0.
fn position(name: &str) -> Option<(u32, u32)> {
    let (letters, digits) = name.split_at(name.find(|letter: char| !letter.is_ascii_alphabetic())?);
    let add = |sum: u32, letter: u8| sum.checked_mul(26)?.checked_add(u32::from(letter & 0x1f));
    Some((digits.parse::<u32>().ok()?.checked_sub(1)?, letters.bytes().try_fold(0, add)?.checked_sub(1)?))
}

/// The cells of a sheet that are not empty.
pub(super) struct SheetCells {
    xml: Xml,
    common: Arc<Common>,
    /// The number of open elements, from the list of rows on.
    depth: u32,
    /// The places of the next row and of the next cell, if they name none.
    next_row: u32,
    next: (u32, u32),
}

impl Iterator for SheetCells {
    type Item = Result<Filled, String>;

    fn next(&mut self) -> Option<Self::Item> {
        self.filled().transpose()
    }
}

impl SheetCells {
    fn filled(&mut self) -> Result<Option<Filled>, String> {
        while self.depth > 0 {
            match self.xml.step()?.ok_or_else(damaged)? {
                Step::Start(tag) if tag.local_name().into_inner() == "c" => {
                    let mut place = Some(self.next);
                    let mut style = 0;
                    let mut kind = String::new();
                    for found in tag.attributes().with_checks(false).flatten() {
                        match found.key.into_inner() {
                            "r" => place = position(&found.value),
                            "s" => style = found.value.parse().unwrap_or(0),
                            "t" => kind = found.value.into_owned(),
                            _ => {}
                        }
                    }
                    let (row, column) = place.filter(|(row, _)| *row < ROWS_MAX).ok_or_else(damaged)?;
                    self.next = (row, column.saturating_add(1));
                    let text = self.text(&kind, style)?;
                    if !text.is_empty() {
                        return Ok(Some(Filled { row, column, text }));
                    }
                }
                Step::Start(tag) => {
                    self.depth += 1;
                    if tag.local_name().into_inner() == "row" {
                        let named =
                            attribute(&tag, "r").and_then(|row| row.parse::<u32>().ok()?.checked_sub(1));
                        self.next = (named.unwrap_or(self.next_row), 0);
                        self.next_row = self.next.0.saturating_add(1);
                    }
                }
                Step::End => self.depth -= 1,
                Step::Other => {}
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
            match self.xml.step()?.ok_or_else(damaged)? {
                Step::Start(tag) => match tag.local_name().into_inner() {
                    "v" => self.xml.letters(&mut value)?,
                    "is" => inline = Some(self.xml.rich_text()?),
                    other => {
                        is_formula |= other == "f";
                        self.xml.letters(&mut String::new())?;
                    }
                },
                Step::End => break,
                Step::Other => {}
            }
        }
        let common = &self.common;
        let number = value.trim().parse::<f64>().ok();
        if let Some(text) = inline {
            return Ok(shown_text(&text));
        }
        // A formula may result in an empty text.
        let is_placeholder = common.is_uncalculated && number == Some(0.0);
        let has_result = (kind == "str" || !value.is_empty()) && !is_placeholder;
        Ok(match (kind, number) {
            _ if is_formula && !has_result => UNCALCULATED.to_owned(),
            _ if value.is_empty() => value,
            ("s", _) => {
                value.trim().parse().ok().and_then(|at| common.text(at)).ok_or_else(damaged)?.to_owned()
            }
            ("b", _) => matches!(&*value, "1" | "true").to_string(),
            ("d", _) => shown_iso_time(&value),
            ("" | "n", Some(number)) => {
                common.styles.get(style).copied().unwrap_or_default().text(number, common.from_1904)
            }
            _ => shown_text(&unescaped(value)),
        })
    }
}
