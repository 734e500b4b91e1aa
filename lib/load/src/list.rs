//! Reads a list of identity documents in one pass, so that it may come from a pipe.
//!
//! The list is a table like those of a load, or has no headings and a document in each line: `NUMBER` or `TYPE,NUMBER`.

use crate::book::cells::{PERSON, is_intact, read_document};
use crate::documents::DocumentReader;
use crate::row_limit::{self, RowLimit};
use identity::{DocumentFault, IdentityDocument, OddNumbers};
use spreadsheet::naming::{BOOK_NAMINGS, book_column};
use spreadsheet::text::{TextReader, detect_encoding, is_blank, to_half_width};
use spreadsheet::workbook::is_workbook;
use spreadsheet::{
    RawCell, RowError, TableInput, TableReader, TotalRows, encoding_of, has_header, strip_protection,
};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Chain, Cursor, Read};

const LAYOUTS: &[&[&str]] = &[&[PERSON.number]];
/// The length of the part of a list in which headings are looked for.
const HEAD_BYTES: u64 = 64 << 10;

/// A row of a list.
pub struct ListRow {
    /// Its line, from 1.
    pub line: u64,
    /// Its contents, or the reason why it gets no id.
    pub entry: Result<ListEntry, String>,
}

pub struct ListEntry {
    pub document: IdentityDocument,
    /// The cells of the columns that are carried along.
    pub carried: Vec<String>,
}

/// A list while it is read. No error repeats a cell.
pub struct DocumentList {
    rows: Rows,
    limit: RowLimit,
    pub documents: DocumentReader,
}

enum Rows {
    /// A table, and the positions of the columns that are carried along.
    Table(Box<TableReader<Input>>, Vec<usize>),
    /// Lines without headings, and the number of those that were read.
    Lines(Box<BufReader<TextReader<Input>>>, u64),
}

/// A file whose first bytes were read in advance.
struct Input {
    bytes: Chain<Cursor<Vec<u8>>, File>,
    limit: Option<RowLimit>,
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.bytes.read(buffer)?;
        self.limit.as_ref().map_or(Ok(read), |limit| limit.count(read))
    }
}

impl TableInput for Input {
    fn file(&self) -> Option<File> {
        self.bytes.get_ref().1.file()
    }
}

impl DocumentList {
    /// Opens a list. `carried` has the headings of the columns whose cells come with each document.
    pub fn open(mut file: File, carried: &[String], odd: OddNumbers) -> Result<DocumentList, String> {
        let mut head = Vec::new();
        (&mut file).take(HEAD_BYTES).read_to_end(&mut head).map_err(|error| error.to_string())?;
        let is_workbook = is_workbook(&head);
        let is_table = is_workbook || !carried.is_empty() || has_header(&head[..], LAYOUTS, BOOK_NAMINGS)?;

        let limit = RowLimit::default();
        // A workbook from a pipe is read as a whole, and limits its cells itself.
        let input_limit = (!is_workbook).then(|| limit.clone());
        let input = Input { bytes: Cursor::new(head).chain(file), limit: input_limit };
        let rows = if is_table {
            let table = TableReader::open_with(input, LAYOUTS, BOOK_NAMINGS)?;
            table.check_all_headings()?;
            let positions =
                carried.iter().map(|heading| find_column(&table, heading)).collect::<Result<_, _>>()?;
            Rows::Table(Box::new(table), positions)
        } else {
            let encoding = encoding_of(input.bytes.get_ref().0.get_ref(), &input)?;
            Rows::Lines(Box::new(BufReader::new(TextReader::new(input, encoding))), 0)
        };
        Ok(DocumentList { rows, limit, documents: DocumentReader::new(odd, None) })
    }

    /// The next row. None after the last one.
    pub fn next_row(&mut self) -> Result<Option<ListRow>, String> {
        match &mut self.rows {
            Rows::Table(table, positions) => loop {
                let above = table.line();
                self.limit.begin_row();
                if !table.advance().map_err(|error| row_limit::explain(error, above))? {
                    return Ok(None);
                }
                if !table.is_total_row(&[PERSON.number], TotalRows::WithCounts) {
                    table.check_all_calculated()?;
                    let entry = read_entry(table, positions, &self.documents);
                    return Ok(Some(ListRow { line: table.line(), entry }));
                }
            },
            Rows::Lines(text, count) => {
                let line = *count + 1;
                loop {
                    self.limit.begin_row();
                    let next =
                        next_line(text).map_err(|error| row_limit::explain(RowError::Io(error), *count))?;
                    let Some(next) = next else { return Ok(None) };
                    *count += 1;
                    if next.chars().all(is_blank) {
                        continue;
                    }
                    // Empty lines may only stand at the end, because each id belongs to the line with its number.
                    let (kind, number) = split_line(if line == *count { &next } else { "" });
                    let document =
                        self.documents.read(line, &kind, &number).map_err(|fault| fault.to_string());
                    let entry = document.map(|document| ListEntry { document, carried: Vec::new() });
                    return Ok(Some(ListRow { line, entry }));
                }
            }
        }
    }
}

/// Reads the document in the first line of a text, to look somebody up. It waits for no further line.
pub fn read_first_line(input: impl Read) -> io::Result<Result<IdentityDocument, DocumentFault>> {
    let mut input = BufReader::new(input.take(HEAD_BYTES));
    let encoding = detect_encoding(input.fill_buf()?)?;
    let line = next_line(&mut BufReader::new(TextReader::new(input, encoding)))?;
    let (kind, number) = split_line(&line.unwrap_or_default());
    Ok(IdentityDocument::parse(&kind, &number, OddNumbers::Admit))
}

fn next_line(text: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut bytes = Vec::new();
    let read = text.read_until(b'\n', &mut bytes)?;
    Ok((read > 0).then(|| String::from_utf8_lossy(&bytes).into_owned()))
}

/// The type and the number in a line. The type is empty if the line has one cell.
fn split_line(line: &str) -> (String, String) {
    let line = to_half_width(line.trim_matches(is_blank));
    let cells = line.split_once([',', ';']).or_else(|| line.split_once('\t'));
    let (kind, number) = cells.unwrap_or(("", &line));
    (unquote(kind), unquote(number))
}

/// A cell without the quotes of csv, and without the characters that protect it from spreadsheets.
fn unquote(cell: &str) -> String {
    match cell.trim().strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => strip_protection(&quoted.replace("\"\"", "\"")).to_owned(),
        None => strip_protection(cell).to_owned(),
    }
}

/// The position of the column with this heading, or with another heading for the same.
fn find_column(table: &TableReader<Input>, heading: &str) -> Result<usize, String> {
    let name = book_column(heading.as_bytes());
    let is_wanted = |position: &usize| {
        name == Some(&table.names()[*position])
            || RawCell::new(&table.headings()[*position]).text().eq_ignore_ascii_case(heading)
    };
    match (0..table.names().len()).filter(is_wanted).collect::<Vec<_>>()[..] {
        [position] => Ok(position),
        [] => Err(tr!("there is no column {name:?}", heading)),
        _ => Err(tr!("there are two columns {heading:?}", heading)),
    }
}

fn read_entry(
    table: &TableReader<Input>,
    positions: &[usize],
    documents: &DocumentReader,
) -> Result<ListEntry, String> {
    let carry = |position: &usize| {
        let cell = RawCell::new(table.row().get(*position).unwrap_or_default());
        let cause = if cell.text().is_empty() {
            tr!("the cell is empty")
        } else if !is_intact(&cell) {
            DocumentFault::FloatingPoint.to_string()
        } else {
            return Ok(cell.text().to_owned());
        };
        Err(tr!("{}: {}", RawCell::new(&table.headings()[*position]).text(), cause))
    };
    let document = read_document(table, PERSON, documents)?;
    Ok(ListEntry { document, carried: positions.iter().map(carry).collect::<Result<_, _>>()? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use spreadsheet::testing::{check_table, check_text};
    use std::io::{Seek, Write};

    /// The carried cells, the type and the number of each row, or the first error.
    fn read(bytes: &[u8], carried: &[&str]) -> Result<String, String> {
        let mut file = tempfile::tempfile().expect("a file");
        file.write_all(bytes).and_then(|()| file.rewind()).expect("written");
        let carried: Vec<String> = carried.iter().map(|heading| (*heading).to_owned()).collect();
        let mut list = DocumentList::open(file, &carried, OddNumbers::Refuse)?;
        let mut found = String::new();
        while let Some(ListRow { line, entry }) = list.next_row()? {
            let ListEntry { document, carried } = entry.map_err(|cause| format!("line {line}: {cause}"))?;
            found += &format!("{} {} {};", carried.concat(), document.kind(), document.number());
        }
        if found.is_empty() { Err("it has no rows".into()) } else { Ok(found) }
    }

    #[test]
    fn a_list_is_the_same_however_it_was_saved() {
        let lines = "11010519491231002X\n990201,T320000001\n";
        check_text("person ids", lines, &|bytes| read(bytes, &[]));
        for same in [
            "'11010519491231002x\n990201\t'T320000001\n",
            "\u{202d}11010519491231002X\u{202c}\n990201，T320000001",
            "\"1\",\"=\"\"11010519491231002X\"\"\"\n\"990201\";\"T320000001\t\"\n",
            "证件号码,证件类型\n11010519491231002X,\nT320000001,990201\n合计,2人\n",
        ] {
            assert_eq!(
                read(same.as_bytes(), &[]).as_deref(),
                Ok(" 01 11010519491231002X; 990201 T320000001;")
            );
        }
        let table = "人员编号,证件类型,证件号码\n甲,01,11010519491231002X\n乙,990201,T320000001\n";
        check_table("person ids --with-column", table, &|bytes| read(bytes, &["psn_no"]));
    }

    #[test]
    fn a_row_without_an_id_is_named_with_its_cause() {
        for (second, cause) in [
            ("1.10105E+17", "has rounded"),
            ("110105194912310000", "has rounded"),
            ("110105194912310021", "check digit"),
            ("110105********002X", "masked"),
            ("11010519491231002X\t测试", "type"),
            ("\nTEST-3", "missing"),
        ] {
            let error = read(format!("TEST-1\n{second}\n").as_bytes(), &[]).expect_err(second);
            assert!(
                error.starts_with("line 2: ") && error.contains(cause) && !error.contains("110105"),
                "{error}"
            );
        }
        let error = read(b"AAC001,certno\n3.2E+21,TEST-1\n", &["aac001"]).expect_err("a rounded key");
        assert!(error.starts_with("line 2: AAC001: a program has rounded"), "{error}");
        let error = read("1".repeat(5 << 20).as_bytes(), &[]).expect_err("no end");
        assert!(error.contains("has no end"), "{error}");
    }
}
