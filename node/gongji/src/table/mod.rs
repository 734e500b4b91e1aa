//! Reads a table: a csv file that this program wrote or that somebody saved from a spreadsheet, or a workbook.
//!
//! Columns are found by their headings, in any order. There may be titles above them. The cells of a csv file
//! may lie between commas, semicolons or tabs. Characters that a spreadsheet puts around ids and amounts are
//! removed. Other changes are refused, with the line and the column. [`crate::text`] reads the letters.

pub mod columns;
mod headings;
pub mod sheet;
pub mod workbook;

pub use headings::plain;

use crate::cli_error::CliError;
use crate::text::{SavedText, decoded, english, is_blank, narrow};
use crate::yuan;
use csv::ByteRecord;
use headings::{HEAD_BYTES, Headings, HeadingsPlace, Naming, USUAL, reader, sheet};
use sheet::{Cell, Column, ColumnType, text};
use std::borrow::Cow;
use std::fs::File;
use std::io::{Chain, Cursor, Read};
use std::path::Path;
use workbook::is_workbook;

/// The most digits that a spreadsheet keeps of a number.
pub const DIGITS_MAX: usize = 15;

/// The beginning of the text, and the rest of the file.
type Text<R> = Chain<Cursor<Vec<u8>>, SavedText<Chain<Cursor<Vec<u8>>, R>>>;

/// Reads the rows of a table one by one. Every error is a description with the line and the column.
pub struct Records<R: Read> {
    /// The text, with a line end behind it: [`Records::line`] counts back from the end of a row.
    rows: csv::Reader<Chain<Text<R>, &'static [u8]>>,
    delimiter: u8,
    columns: Headings,
    /// The number of cells up to the last column that is needed.
    width: usize,
    /// The cells above the headings.
    titles: Vec<String>,
    headings: ByteRecord,
    record: ByteRecord,
}

impl<R: Read> Records<R> {
    /// Finds the headings: the first line with all columns of one of these tables. In a workbook, one sheet
    /// has such a line.
    pub fn begin(file: R, tables: &[&[&str]]) -> Result<Records<R>, String> {
        Records::named(file, tables, USUAL)
    }

    /// Finds the headings, with other ways to name them.
    pub fn named(mut file: R, tables: &[&[&str]], names: &[Naming]) -> Result<Records<R>, String> {
        let said = |problem: std::io::Error| problem.to_string();
        let mut start = Vec::new();
        (&mut file).take(HEAD_BYTES).read_to_end(&mut start).map_err(said)?;
        if is_workbook(&start) {
            file.read_to_end(&mut start).map_err(said)?;
            let (page, place) = sheet(workbook::pages(&start)?, tables, names)?;
            let rest = SavedText::new(Cursor::new(Vec::new()).chain(file)).map_err(said)?;
            return Records::below(place, Cursor::new(page).chain(rest));
        }
        let mut text = SavedText::new(Cursor::new(start).chain(file)).map_err(said)?;
        let mut head = Vec::new();
        (&mut text).take(HEAD_BYTES).read_to_end(&mut head).map_err(said)?;
        let place = HeadingsPlace::find(&head, tables, names).map_err(|missing| {
            match decoded(&head).trim_start_matches(is_blank).chars().next() {
                None => tr!("it is empty"),
                Some('<') => {
                    tr!("it is a web page, not a table: open it in a spreadsheet, and save it as xlsx or csv")
                }
                Some(_) => missing.why,
            }
        })?;
        Records::below(place, Cursor::new(head).chain(text))
    }

    /// Moves to the headings.
    fn below(place: HeadingsPlace, text: Text<R>) -> Result<Records<R>, String> {
        let HeadingsPlace { delimiter, records, columns, width } = place;
        let (mut rows, mut record) = (reader(text.chain(&b"\n"[..]), delimiter), ByteRecord::new());
        let mut titles = Vec::new();
        for _ in 0..records {
            titles.extend(record.iter().map(|cell| decoded(cell).into_owned()));
            rows.read_byte_record(&mut record).map_err(|problem| problem.to_string())?;
        }
        Ok(Records { rows, delimiter, columns, width, titles, headings: record.clone(), record })
    }

    pub fn titles(&self) -> &[String] {
        &self.titles
    }

    pub fn headings(&self) -> &ByteRecord {
        &self.headings
    }

    /// The cells of the current row, as they were read.
    pub fn row(&self) -> &ByteRecord {
        &self.record
    }

    pub fn delimiter(&self) -> u8 {
        self.delimiter
    }

    /// True if there is a column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.columns.contains_key(name)
    }

    /// Moves to the next row that is not empty. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, String> {
        loop {
            if !self.rows.read_byte_record(&mut self.record).map_err(|problem| problem.to_string())? {
                return Ok(false);
            }
            self.check_quotes()?;
            let filled = self.record.iter().rposition(|cell| !plain(&decoded(cell)).is_empty());
            match filled {
                Some(place) if place >= self.headings.len() => {
                    let line = self.line();
                    return Err(tr!(
                        "line {line} has more cells than headings: is a comma in an amount?",
                        line
                    ));
                }
                // Some programs repeat the headings on every page.
                Some(_) if self.record == self.headings => {}
                Some(_) => return Ok(true),
                None => {}
            }
        }
    }

    /// Refuses a cell that holds further rows, because its quotation mark was never closed.
    fn check_quotes(&self) -> Result<(), String> {
        let is_row = |line: &[u8]| {
            let cells = line.iter().filter(|byte| **byte == self.delimiter).count() + 1;
            cells > 1 && cells >= self.width
        };
        let holds_rows = |cell: &[u8]| cell.split(|byte| *byte == b'\n').skip(1).any(is_row);
        if self.record.as_slice().contains(&b'\n') && self.record.iter().any(holds_rows) {
            let line = self.line();
            return Err(tr!(
                "line {line} has a quotation mark without its end: the lines below it would be lost",
                line
            ));
        }
        Ok(())
    }

    /// Moves to the next row that is not a total. A total has the word "total" in place of an id.
    pub fn advance_to(&mut self, id: &str) -> Result<bool, String> {
        while self.advance()? {
            let text = self.cell(id)?;
            let total = if text.is_empty() {
                self.record.iter().any(|cell| is_total(&decoded(cell)))
            } else {
                is_total(&text)
            };
            if !total {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        // The position of a record lies before the blank lines above it.
        let above = self.record.position().map_or(0, csv::Position::line);
        let lines = self.record.as_slice().split(|byte| *byte == b'\n').count() as u64;
        self.rows.position().line().saturating_sub(lines).max(above)
    }

    /// A cell of the current row, as it was read.
    fn raw(&self, name: &str) -> Result<Cow<'_, str>, String> {
        let place = self.columns.get(name).ok_or_else(|| tr!("there is no column {name:?}", name))?;
        let heading = self.heading(name);
        let place = place.ok_or_else(|| tr!("there are two columns {heading:?}", heading))?;
        let cell = self.record.get(place);
        cell.map(decoded).ok_or_else(|| {
            let line = self.line();
            tr!("line {line} ends before column {heading:?}", line, heading)
        })
    }

    /// A cell of the current row, without the characters that spreadsheets put around it.
    ///
    /// # Errors
    /// The column is missing or appears twice, or the row is too short.
    pub fn cell(&self, name: &str) -> Result<Cow<'_, str>, String> {
        Ok(match self.raw(name)? {
            Cow::Borrowed(cell) => Cow::Borrowed(plain(cell)),
            Cow::Owned(cell) => Cow::Owned(plain(&cell).to_owned()),
        })
    }

    /// An id that somebody else has given, such as the number of a bill.
    ///
    /// # Errors
    /// A spreadsheet has made a date of it, or has rounded it.
    pub fn id(&self, name: &str) -> Result<String, String> {
        let (raw, cell) = (self.raw(name)?, self.cell(name)?);
        let is_number = raw.starts_with(workbook::NUMBER) && cell.len() > DIGITS_MAX;
        match is_number || raw.starts_with(workbook::DATE) || is_shortened(&cell) {
            true => Err(self.changed(name, &cell)),
            false => Ok(narrow(&cell).into_owned()),
        }
    }

    /// A text that somebody has written into a cell, such as a case number.
    ///
    /// # Errors
    /// A spreadsheet has made a number or a date of it. Nobody can say what was written: zeros at the
    /// beginning are lost, and `12-3` is a day in December.
    pub fn written(&self, name: &str) -> Result<String, String> {
        match self.raw(name)?.starts_with([workbook::NUMBER, workbook::DATE]) {
            true => Err(self.changed(name, &self.cell(name)?)),
            false => self.id(name),
        }
    }

    fn changed(&self, name: &str, cell: &str) -> String {
        let (line, column) = (self.line(), self.heading(name));
        tr!(
            "line {line}, column {column:?}: the spreadsheet has made {cell:?} of what was written there. Format the \
             cell as text, and write it again",
            line,
            column,
            cell
        )
    }

    /// The value of a cell, parsed by `read`. If it cannot be parsed, the error names `what` was expected.
    pub fn read<T>(&self, name: &str, what: &str, read: impl Fn(&str) -> Option<T>) -> Result<T, String> {
        let cell = self.cell(name)?;
        read(narrow(&cell).trim()).ok_or_else(|| {
            let (line, column) = (self.line(), self.heading(name));
            tr!("line {line}, column {column:?}: {cell:?} is not a valid {what}", line, column, cell, what)
        })
    }

    /// The name of a column for people. It is Chinese if the heading is.
    fn heading(&self, name: &str) -> String {
        let place = self.columns.get(name).copied().flatten();
        let heading = place.and_then(|place| self.headings.get(place)).unwrap_or_default();
        match english(heading).is_empty() && !heading.is_empty() {
            true => plain(&decoded(heading)).to_owned(),
            false => name.to_owned(),
        }
    }

    /// An amount in fen. An empty cell is zero, as in spreadsheets.
    pub fn fen(&self, name: &str) -> Result<i128, String> {
        let read = |text: &str| if text.is_empty() { Some(0) } else { yuan::written(text) };
        self.read(name, &tr!("amount such as 1,234.50"), read)
    }

    /// The cells of the next row, with their original types. None after the last row.
    pub fn cells(&mut self, columns: &[Column]) -> Result<Option<Vec<Cell>>, String> {
        if !self.advance()? {
            return Ok(None);
        }
        let cell = |column: &Column| {
            if self.cell(column.en)?.is_empty() {
                return Ok(Cell::Blank);
            }
            match column.kind {
                ColumnType::Money => self.fen(column.en).map(Cell::Money),
                ColumnType::Count => {
                    self.read(column.en, &tr!("whole number"), |text| text.parse().ok()).map(Cell::Count)
                }
                ColumnType::Id | ColumnType::Words | ColumnType::Day | ColumnType::Entry => {
                    Ok(text(self.cell(column.en)?.into_owned()))
                }
            }
        };
        columns.iter().map(cell).collect::<Result<_, _>>().map(Some)
    }
}

/// Reads a file. The error names it.
pub fn read_file<T>(path: &Path, read: impl FnOnce(File) -> Result<T, String>) -> Result<T, CliError> {
    let file = File::open(path).map_err(|why| why.to_string());
    file.and_then(read).map_err(|why| unread(path, why))
}

/// The error for a file that was not understood.
pub fn unread(path: &Path, why: String) -> CliError {
    let next = tr!("correct the file, and try again");
    CliError::usage(tr!("cannot read {}", path.display())).because(why).next(next)
}

/// A line of csv for programs: without a mark or tabs, and with quotes only where they are needed.
pub fn csv_line(cells: &[&str]) -> String {
    let cell = |cell: &&str| match cell.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => (*cell).to_owned(),
    };
    cells.iter().map(cell).collect::<Vec<_>>().join(",") + "\n"
}

/// True for `4.1E+10`, which a spreadsheet shows in place of a long number.
pub fn is_shortened(cell: &str) -> bool {
    let number =
        |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    cell.split_once("E+").is_some_and(|(digits, power)| number(digits) && number(power))
}

/// True if a cell marks its row as a total.
pub fn is_total(cell: &str) -> bool {
    let cell = plain(cell).to_ascii_lowercase();
    ["合计", "总计", "小计", "共计"].iter().any(|word| cell.contains(word)) || cell.starts_with("total")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::fuzz_reader;
    use crate::table::sheet::column;

    use encoding_rs::GBK;

    #[test]
    fn fuzz_csv() {
        let page =
            "\u{feff}金额 Amount,行号 row,说明 Words\r\n\"1,234.50\",1,\"a \"\"b\"\"\"\r\n-7.00,2,\r\n";
        let words: &[&[u8]] =
            &[b"\"", b",", b"\r\n", b"\xef\xbb\xbf", b"-", b"99999999999999999999999999999999"];
        let samples = [page, "Row,Amount,Words\n3,0.10,x\n"];
        let columns = [
            column("", "amount", ColumnType::Money, 8),
            column("", "row", ColumnType::Count, 8),
            column("", "words", ColumnType::Words, 8),
        ];
        fuzz_reader("csv", "--bin gongji fuzz_csv", &samples, words, 10_000, |bytes| {
            let mut records = Records::begin(bytes, &[&["amount", "row"]])?;
            while records.cells(&columns)?.is_some() {}
            Ok(())
        });
    }

    fn rows(file: impl AsRef<[u8]>) -> Result<Vec<(String, i128)>, String> {
        let mut records = Records::begin(file.as_ref(), &[&["row", "amount"]])?;
        let mut rows = Vec::new();
        while records.advance_to("row")? {
            rows.push((records.id("row")?, records.fen("amount")?));
        }
        Ok(rows)
    }

    #[test]
    fn columns_are_found_by_their_english_in_any_order() {
        let file = "\u{feff}金额 Amount,行号 row\r\n\r\n,\r\n\"1,234.5\",\"10-1-0\t\"\r\n7";
        let mut records = Records::begin(file.as_bytes(), &[&["row", "amount"]]).expect("headings");
        assert!(records.has("row") && records.has("amount") && !records.has("use"));
        assert!(records.advance().expect("a row"));
        assert_eq!(records.cell("row").as_deref(), Ok("10-1-0"));
        assert_eq!(records.fen("amount"), Ok(123_450));
        assert_eq!(records.line(), 4, "the line as an editor counts it");
        assert!(records.advance().expect("a short row"));
        assert_eq!(records.cell("row").unwrap_err(), "line 5 ends before column \"row\"");
        assert!(!records.advance().expect("the end"));
    }

    #[test]
    fn a_table_is_read_however_it_was_saved() {
        let table = "某某医院,,\n制表人：张三,,\n行号 row,名称 name,金额 amount\n1-0,药费,\"1,008.60\"\n合计,,\"1,008.60\"\n";
        let should = Ok(vec![("1-0".to_owned(), 100_860)]);
        assert_eq!(rows(table), should);
        assert_eq!(rows(GBK.encode(table).0), should);
        let yuan = "row,amount\n1-0,98.60元\n";
        assert_eq!(rows(GBK.encode(yuan).0), rows(yuan));
        let tabs =
            table.replace(",\"", "\t\"").replace(",,", "\t\t").replace("row,名称 name,", "row\t名称 name\t");
        let tabs = tabs.replace("1-0,", "1-0\t");
        assert_eq!(rows(&tabs), should, "{tabs}");
        assert_eq!(rows(tabs.replace('\t', ";")), should);
        let utf16: Vec<u8> = format!("\u{feff}{tabs}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(rows(utf16), should);
    }

    #[test]
    fn ids_lose_what_protected_them_and_totals_are_passed_over() {
        assert_eq!(rows("row,amount\n1-0,\n"), Ok(vec![("1-0".to_owned(), 0)]), "an empty amount is zero");
        for id in ["\"10-1\t\"", "=\"10-1\"", "\"=\"\"10-1\"\"\"", "'10-1", " 10-1 "] {
            let file = format!("row,amount\n{id},(8.60)\n,\n,合计 total\n小计,1\nTotal,1\n");
            assert_eq!(rows(file), Ok(vec![("10-1".to_owned(), -860)]), "{id}");
        }
    }

    #[test]
    fn what_cannot_be_read_is_named_with_its_place() {
        let problem = |file: &str| rows(file).expect_err(file);
        let amount = "line 2, column \"amount\": \"98,60\" is not a valid amount such as 1,234.50";
        for (file, why) in [
            ("row,amount\n1-0,\"98,60\"\n", amount),
            ("row,amount\n1-0,98,60\n", "line 2 has more cells than headings: is a comma in an amount?"),
            ("title\nrow,amonut\n1-0,1\n", "line 2 has no column amount"),
            ("row,amount,Amount\n1-0,1,2\n", "there are two columns \"amount\""),
            ("a,b\n1-0,1\n", "no line has the columns row, amount"),
        ] {
            assert_eq!(problem(file), why);
        }
        let chinese = crate::language::in_chinese(|| problem("行号,金\n1-0,1\n"));
        assert!(chinese.contains("缺少 金额（amount）"), "{chinese}");
        assert!(problem("PK\u{3}\u{4}…").contains("damaged"));
        assert!(problem("\r\n<html><table><tr><td>row").contains("web page"));
    }

    #[test]
    fn no_row_vanishes() {
        let should = Ok(vec![("1-0".to_owned(), 100), ("2-0".to_owned(), 200)]);
        let table = "row,amount,note\n1-0,1,\"two\nlines\"\n2-0,2,x\n";
        assert_eq!(rows(table), should);
        assert_eq!(rows(table.replace('\n', "\r")), should, "line ends of an old Mac");
        assert_eq!(rows(table.replace("2-0,", "row,amount,note\n2-0,")), should, "headings on every page");
        assert_eq!(rows("ｒｏｗ,row,amount\n,１－０,１．００\n,2—0,￥2\n"), should, "full-width forms");
        let lost = "line 2 has a quotation mark without its end: the lines below it would be lost";
        let open = "row,amount,note\n1-0,1,\"x\n2-0,2,y\n3-0,3,z\n";
        assert_eq!(rows(open).unwrap_err(), lost);
        assert_eq!(rows(open.replace("z", "\"z")).unwrap_err(), lost);
    }

    #[test]
    fn blank_lines_are_counted() {
        for last in ["2-0,x", "2-0,x\n", "2-0,x,\"two\nlines\"\n\n"] {
            let problem = rows(format!("row,amount,note\n1-0,1\n\n\n{last}")).expect_err(last);
            assert!(problem.starts_with("line 5,"), "{problem}");
        }
    }
}
