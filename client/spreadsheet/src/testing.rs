//! Helpers for tests of readers and writers. [`check_text`] and [`check_table`] save a sample input in the
//! ways in which people, Windows and spreadsheets save it.
//!
//! Each variant must give the same result, or an error that names the cause. `cargo test --workspace
//! however -- --nocapture` prints the counts of each input.

use crate::text::parse_day;
use encoding_rs::GB18030;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};
use std::fs;
use std::path::Path;

/// A sample file, saved in one particular way.
struct Variant {
    description: &'static str,
    bytes: Vec<u8>,
    /// True if the result must be the same. Otherwise, the file may also be refused.
    is_equivalent: bool,
}

fn equivalent(description: &'static str, bytes: impl Into<Vec<u8>>) -> Variant {
    Variant { description, bytes: bytes.into(), is_equivalent: true }
}

/// A variant that is wrong or has two meanings, so that a reader may refuse it.
fn ambiguous(description: &'static str, bytes: impl Into<Vec<u8>>) -> Variant {
    Variant { description, bytes: bytes.into(), is_equivalent: false }
}

/// Compares a text with a golden file. With `UPDATE_GOLDENFILES=1`, the file is written first.
///
/// # Panics
/// The texts differ.
pub fn assert_golden(file: &Path, actual: &str) {
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::create_dir_all(file.parent().expect("a folder")).expect("created");
        fs::write(file, actual).expect("written");
    }
    let expected = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    assert_eq!(actual, expected, "{} has changed: UPDATE_GOLDENFILES=1 writes it again", file.display());
}

/// Checks `read`, which returns all that it has parsed, on all variants of a text.
pub fn check_text(input: &str, sample: &str, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    check(input, sample.as_bytes(), text_variants(sample), read);
}

/// Checks `read` on all variants of a table.
pub fn check_table(input: &str, sample: &str, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    let mut variants = text_variants(sample);
    let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(sample.as_bytes());
    let clean = |cell: &str| cell.trim_start_matches('\u{feff}').trim().to_owned();
    let rows = reader.records().map(|row| row.expect("a row").iter().map(clean).collect());
    let table = Table(rows.collect());
    variants.extend(table.layout_variants());
    variants.extend(table.values());
    variants.extend(table.workbook_variants());
    variants.extend(table.broken_variants());
    check(input, sample.as_bytes(), variants, read);
}

fn check(input: &str, sample: &[u8], variants: Vec<Variant>, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    let expected = read(sample).unwrap_or_else(|error| panic!("{input}: {error}"));
    let mut same = 0;
    let mut refused = 0;
    let mut failures = Vec::new();
    for Variant { description, bytes, is_equivalent } in &variants {
        match read(bytes) {
            Ok(actual) if actual == expected => same += 1,
            Err(error) if !is_equivalent && error.len() > 8 => refused += 1,
            other => failures.push(format!("{description}: {other:?}")),
        }
    }
    println!("{input:<24} {:>3} ways  {same:>3} same  {refused:>3} refused with the cause", variants.len());
    assert!(failures.is_empty(), "{input} is {expected}\n{}", failures.join("\n"));
}

/// The text in various encodings and line-end styles.
fn text_variants(text: &str) -> Vec<Variant> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let marked = format!("\u{feff}{text}");
    let utf16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    vec![
        equivalent("line feeds", text.clone()),
        equivalent("a byte order mark", marked.clone()),
        equivalent("line ends of Windows", text.replace('\n', "\r\n")),
        equivalent("line ends of an old Mac", text.replace('\n', "\r")),
        equivalent("UTF-16 with a mark", utf16(&marked, u16::to_le_bytes)),
        equivalent("UTF-16 with a mark, the large byte first", utf16(&marked, u16::to_be_bytes)),
        ambiguous("UTF-16 without a mark", utf16(&text, u16::to_le_bytes)),
        ambiguous("UTF-16 without a mark, the large byte first", utf16(&text, u16::to_be_bytes)),
        equivalent("GB18030", GB18030.encode(&text).0.into_owned()),
        equivalent("no line end after the last line", text.trim_end()),
        equivalent("blank lines at the end", format!("{text}\r\n\r\n")),
        equivalent("spaces at the ends of lines", text.replace('\n', "  \n")),
        equivalent("a Ctrl-Z at the end", format!("{text}\u{1a}")),
        ambiguous("an empty file", ""),
    ]
}

/// The cells of a sample. The first row has the headings.
struct Table(Vec<Vec<String>>);

/// How a workbook stores numbers and dates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CellTypes {
    Native,
    Text,
}

impl Table {
    fn text(&self, delimiter: &str) -> String {
        let cell = |cell: &String| {
            if cell.contains([',', ';', '\t', '"', '\n']) {
                format!("\"{}\"", cell.replace('"', "\"\""))
            } else {
                cell.clone()
            }
        };
        let row = |row: &Vec<String>| row.iter().map(cell).collect::<Vec<_>>().join(delimiter) + "\n";
        self.0.iter().map(row).collect()
    }

    /// Changes the cells below the headings.
    fn map_cells(&self, change: impl Fn(&str) -> String) -> String {
        let row = |(number, row): (usize, &Vec<String>)| match number {
            0 => row.clone(),
            _ => row.iter().map(|cell| change(cell)).collect(),
        };
        Table(self.0.iter().enumerate().map(row).collect()).text(",")
    }

    fn map_amounts(&self, change: impl Fn(&str) -> String) -> String {
        self.map_cells(|cell| if is_amount(cell) { change(cell) } else { cell.to_owned() })
    }

    fn map_days(&self, change: impl Fn(&[&str]) -> String) -> String {
        let change = |cell: &str| change(&cell.split('-').collect::<Vec<_>>());
        self.map_cells(
            |cell| if parse_day(cell).as_deref() == Some(cell) { change(cell) } else { cell.to_owned() },
        )
    }

    /// Variants with the same values in other layouts.
    fn layout_variants(&self) -> Vec<Variant> {
        let text = self.text(",");
        let headings = self.text(",").lines().next().unwrap_or_default().to_owned();
        let rows = |change: &dyn Fn(&mut Vec<String>)| {
            let mut rows = self.0.clone();
            rows.iter_mut().for_each(change);
            Table(rows).text(",")
        };
        let quoted =
            |row: &str| row.split('\t').map(|cell| format!("\"{cell}\"")).collect::<Vec<_>>().join(",");
        vec![
            equivalent("tabs", self.text("\t")),
            equivalent("semicolons", self.text(";")),
            equivalent(
                "quotes around every cell",
                self.text("\t").lines().map(|row| quoted(row) + "\n").collect::<String>(),
            ),
            equivalent("a title above", format!("某某医院对账表\n制表人：张三\n\n{text}")),
            equivalent("blank rows", text.replace('\n', "\n\n")),
            equivalent("rows of commas below", format!("{text},,,\n,,,\n")),
            equivalent("empty columns at the right", text.replace('\n', ",,\n")),
            equivalent("an empty column at the left", rows(&|row| row.insert(0, String::new()))),
            equivalent("the columns in another order", rows(&|row| row.reverse())),
            equivalent("a column of notes", rows(&|row| row.push("复诊，\n带上次的单据".into()))),
            equivalent("headings on every page", text.replacen('\n', &format!("\n{headings}\n"), 1)),
            equivalent("headings with spaces", text.replacen(&headings, &headings.replace(',', " , "), 1)),
            equivalent("headings in capitals", text.replacen(&headings, &headings.to_uppercase(), 1)),
        ]
    }

    /// Variants with the values formatted differently.
    fn values(&self) -> Vec<Variant> {
        let full_width = |letter: char| match letter {
            '0'..='9' | '-' | '.' => char::from_u32(u32::from(letter) + 0xfee0).unwrap_or(letter),
            other => other,
        };
        vec![
            equivalent("spaces around values", self.map_cells(|cell| format!("\u{a0} {cell}\u{3000}"))),
            equivalent("tabs behind values", self.map_cells(|cell| format!("{cell}\t"))),
            equivalent("values as formulas", self.map_cells(|cell| format!("=\"{cell}\""))),
            equivalent("an apostrophe before values", self.map_cells(|cell| format!("'{cell}"))),
            equivalent("full-width forms", self.map_cells(|cell| cell.chars().map(full_width).collect())),
            equivalent("amounts with ¥", self.map_amounts(|cell| format!("¥{cell}"))),
            equivalent("amounts with 元", self.map_amounts(|cell| format!("{cell}元"))),
            equivalent("amounts with commas", self.map_amounts(grouped)),
            equivalent(
                "amounts without zeros",
                self.map_amounts(|cell| cell.trim_end_matches('0').trim_end_matches('.').into()),
            ),
            equivalent(
                "amounts of a calculation",
                self.map_amounts(|cell| format!("{cell}0000000000000004")),
            ),
            equivalent(
                "amounts below zero in brackets",
                self.map_amounts(|cell| match cell.strip_prefix('-') {
                    Some(amount) => format!("({amount})"),
                    None => cell.into(),
                }),
            ),
            equivalent("2026/3/1", self.map_days(|parts| parts.join("/").replace("/0", "/"))),
            equivalent(
                "2026年3月1日",
                self.map_days(|parts| format!("{}年{}月{}日", parts[0], parts[1], parts[2])),
            ),
            ambiguous("1/3/2026", self.map_days(|parts| format!("{}/{}/{}", parts[2], parts[1], parts[0]))),
            ambiguous("amounts with a decimal comma", self.map_amounts(|cell| cell.replace('.', ","))),
            ambiguous("amounts in dollars", self.map_amounts(|cell| format!("${cell}"))),
            ambiguous("long numbers that were shortened", self.map_amounts(|_| "1.23E+05".into())),
            ambiguous("a fault of a formula", self.map_amounts(|_| "#N/A".into())),
            ambiguous("no number", self.map_amounts(|_| "NaN".into())),
        ]
    }

    fn workbook_variants(&self) -> Vec<Variant> {
        let text = |cell: &str| cell.to_owned();
        let typed = self.workbook(0, &text, CellTypes::Native);
        vec![
            equivalent("a workbook of texts", self.workbook(0, &text, CellTypes::Text)),
            equivalent("a workbook with numbers and dates", typed.clone()),
            equivalent("a workbook with rows above", self.workbook(4, &text, CellTypes::Native)),
            equivalent(
                "a workbook with a calculation",
                self.workbook(0, &|cell| format!("{cell}0000001"), CellTypes::Native),
            ),
            ambiguous("a workbook that was cut off", &typed[..typed.len() / 2]),
        ]
    }

    /// The table as a workbook, behind an unrelated first sheet. `change` is applied to the amounts.
    fn workbook(&self, rows_above: u32, change: &dyn Fn(&str) -> String, types: CellTypes) -> Vec<u8> {
        let typed = types == CellTypes::Native;
        let mut book = Workbook::new();
        book.add_worksheet()
            .set_name("说明")
            .and_then(|sheet| sheet.write_string(0, 0, "请勿修改"))
            .expect("a sheet");
        let date = Format::new().set_num_format("yyyy/m/d");
        let sheet = book.add_worksheet().set_name("清算").expect("a name");
        for (number, row) in (rows_above..).zip(&self.0) {
            for (column, cell) in (0..).zip(row) {
                let written = match (parse_day(cell), cell.parse::<f64>()) {
                    (Some(day), _) if typed => {
                        let day = ExcelDateTime::parse_from_str(&day).expect("a day");
                        sheet.write_datetime_with_format(number, column, &day, &date)
                    }
                    (_, Ok(_)) if typed && is_amount(cell) => {
                        sheet.write_number(number, column, change(cell).parse::<f64>().expect("a number"))
                    }
                    (_, Ok(code)) if typed => sheet.write_number(number, column, code),
                    _ => sheet.write_string(number, column, cell),
                };
                written.expect("a cell");
            }
        }
        book.save_to_buffer().expect("a workbook")
    }

    /// Broken variants, which a reader may refuse.
    fn broken_variants(&self) -> Vec<Variant> {
        let text = self.text(",");
        let (headings, below) = text.split_once('\n').unwrap_or_default();
        let without = |column: usize| {
            Table(self.0.iter().map(|row| [&row[..column], &row[column + 1..]].concat()).collect()).text(",")
        };
        let needed = self.0[0].len() - 1;
        vec![
            ambiguous("no headings", below),
            ambiguous("no row", format!("{headings}\n")),
            ambiguous("a column too few", without(needed)),
            ambiguous(
                "a quotation mark without its end",
                format!("{headings},x\n{}", below.replacen('\n', ",\"x\n", 1)),
            ),
            ambiguous("a web page", format!("<html><table><tr><td>{}", text.replace(',', "<td>"))),
            ambiguous("another file", &b"PK\x03\x04word/document.xml"[..]),
        ]
    }
}

fn is_amount(cell: &str) -> bool {
    let digits = cell.trim_start_matches('-').replacen('.', "", 1);
    cell.len() > 3
        && cell.as_bytes()[cell.len() - 3] == b'.'
        && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// An amount with commas, as spreadsheets show it.
fn grouped(cell: &str) -> String {
    crate::yuan::parse(cell).map_or_else(String::new, crate::yuan::format_grouped)
}
