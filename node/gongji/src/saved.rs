//! Saves a sample of an input in the ways in which people, Windows and spreadsheets save it. For tests.
//!
//! Each way gives the same result, or an error that names the cause. `cargo test --workspace --bin gongji however
//! -- --nocapture` prints the counts of each input.

use crate::text::day;
use encoding_rs::GB18030;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

/// A file, and the way in which it was saved.
struct Saved {
    way: &'static str,
    bytes: Vec<u8>,
    /// True if the result must be the same. Otherwise, the file may also be refused.
    same: bool,
}

fn saved(way: &'static str, bytes: impl Into<Vec<u8>>) -> Saved {
    Saved { way, bytes: bytes.into(), same: true }
}

/// Something in the file is wrong or has two meanings.
fn doubtful(way: &'static str, bytes: impl Into<Vec<u8>>) -> Saved {
    Saved { way, bytes: bytes.into(), same: false }
}

/// Reads a sample text in all ways. `read` returns everything that it has understood.
pub fn check_text(input: &str, sample: &str, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    check(input, sample.as_bytes(), texts(sample), read);
}

/// Reads a sample table in all ways.
pub fn check_table(input: &str, sample: &str, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    let mut all = texts(sample);
    let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(sample.as_bytes());
    let clean = |cell: &str| cell.trim_start_matches('\u{feff}').trim().to_owned();
    let rows = reader.records().map(|row| row.expect("a row").iter().map(clean).collect());
    let table = Table(rows.collect());
    all.extend(table.layouts());
    all.extend(table.values());
    all.extend(table.workbooks());
    all.extend(table.mistakes());
    check(input, sample.as_bytes(), all, read);
}

fn check(input: &str, sample: &[u8], all: Vec<Saved>, read: &dyn Fn(&[u8]) -> Result<String, String>) {
    let should = read(sample).unwrap_or_else(|why| panic!("{input}: {why}"));
    let mut same = 0;
    let mut told = 0;
    let mut wrong = Vec::new();
    for Saved { way, bytes, same: must } in &all {
        match read(bytes) {
            Ok(found) if found == should => same += 1,
            Err(why) if !must && why.len() > 8 => told += 1,
            other => wrong.push(format!("{way}: {other:?}")),
        }
    }
    println!("{input:<24} {:>3} ways  {same:>3} same  {told:>3} refused with the cause", all.len());
    assert!(wrong.is_empty(), "{input} is {should}\n{}", wrong.join("\n"));
}

/// The ways in which any text is saved.
fn texts(text: &str) -> Vec<Saved> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let marked = format!("\u{feff}{text}");
    let utf16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    vec![
        saved("line feeds", text.clone()),
        saved("a byte order mark", marked.clone()),
        saved("line ends of Windows", text.replace('\n', "\r\n")),
        saved("line ends of an old Mac", text.replace('\n', "\r")),
        saved("UTF-16 with a mark", utf16(&marked, u16::to_le_bytes)),
        saved("UTF-16 with a mark, the large byte first", utf16(&marked, u16::to_be_bytes)),
        saved("UTF-16 without a mark", utf16(&text, u16::to_le_bytes)),
        saved("UTF-16 without a mark, the large byte first", utf16(&text, u16::to_be_bytes)),
        saved("GB18030", GB18030.encode(&text).0.into_owned()),
        saved("no line end after the last line", text.trim_end()),
        saved("blank lines at the end", format!("{text}\r\n\r\n")),
        saved("spaces at the ends of lines", text.replace('\n', "  \n")),
        saved("a Ctrl-Z at the end", format!("{text}\u{1a}")),
        doubtful("an empty file", ""),
    ]
}

/// The cells of a sample. The first row has the headings.
struct Table(Vec<Vec<String>>);

impl Table {
    fn text(&self, between: &str) -> String {
        let cell = |cell: &String| match cell.contains([',', ';', '\t', '"', '\n']) {
            true => format!("\"{}\"", cell.replace('"', "\"\"")),
            false => cell.clone(),
        };
        let row = |row: &Vec<String>| row.iter().map(cell).collect::<Vec<_>>().join(between) + "\n";
        self.0.iter().map(row).collect()
    }

    /// Changes the cells below the headings.
    fn cells(&self, change: impl Fn(&str) -> String) -> String {
        let row = |(number, row): (usize, &Vec<String>)| match number {
            0 => row.clone(),
            _ => row.iter().map(|cell| change(cell)).collect(),
        };
        Table(self.0.iter().enumerate().map(row).collect()).text(",")
    }

    fn amounts(&self, change: impl Fn(&str) -> String) -> String {
        self.cells(|cell| if is_amount(cell) { change(cell) } else { cell.to_owned() })
    }

    fn days(&self, change: impl Fn(&[&str]) -> String) -> String {
        let change = |cell: &str| change(&cell.split('-').collect::<Vec<_>>());
        self.cells(|cell| if day(cell).as_deref() == Some(cell) { change(cell) } else { cell.to_owned() })
    }

    /// The cells in other places.
    fn layouts(&self) -> Vec<Saved> {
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
            saved("tabs", self.text("\t")),
            saved("semicolons", self.text(";")),
            saved(
                "quotes around every cell",
                self.text("\t").lines().map(|row| quoted(row) + "\n").collect::<String>(),
            ),
            saved("a title above", format!("某某医院对账表\n制表人：张三\n\n{text}")),
            saved("blank rows", text.replace('\n', "\n\n")),
            saved("rows of commas below", format!("{text},,,\n,,,\n")),
            saved("empty columns at the right", text.replace('\n', ",,\n")),
            saved("an empty column at the left", rows(&|row| row.insert(0, String::new()))),
            saved("the columns in another order", rows(&|row| row.reverse())),
            saved("a column of notes", rows(&|row| row.push("复诊，\n带上次的单据".into()))),
            saved("headings on every page", text.replacen('\n', &format!("\n{headings}\n"), 1)),
            saved("headings with spaces", text.replacen(&headings, &headings.replace(',', " , "), 1)),
            saved("headings in capitals", text.replacen(&headings, &headings.to_uppercase(), 1)),
        ]
    }

    /// The values in other forms.
    fn values(&self) -> Vec<Saved> {
        let wide = |letter: char| match letter {
            '0'..='9' | '-' | '.' => char::from_u32(u32::from(letter) + 0xfee0).unwrap_or(letter),
            other => other,
        };
        vec![
            saved("spaces around values", self.cells(|cell| format!("\u{a0} {cell}\u{3000}"))),
            saved("tabs behind values", self.cells(|cell| format!("{cell}\t"))),
            saved("values as formulas", self.cells(|cell| format!("=\"{cell}\""))),
            saved("an apostrophe before values", self.cells(|cell| format!("'{cell}"))),
            saved("full-width forms", self.cells(|cell| cell.chars().map(wide).collect())),
            saved("amounts with ¥", self.amounts(|cell| format!("¥{cell}"))),
            saved("amounts with 元", self.amounts(|cell| format!("{cell}元"))),
            saved("amounts with commas", self.amounts(grouped)),
            saved(
                "amounts without zeros",
                self.amounts(|cell| cell.trim_end_matches('0').trim_end_matches('.').into()),
            ),
            saved("amounts of a calculation", self.amounts(|cell| format!("{cell}0000000000000004"))),
            saved(
                "amounts below zero in brackets",
                self.amounts(|cell| match cell.strip_prefix('-') {
                    Some(amount) => format!("({amount})"),
                    None => cell.into(),
                }),
            ),
            saved("2026/3/1", self.days(|parts| parts.join("/").replace("/0", "/"))),
            saved("2026年3月1日", self.days(|parts| format!("{}年{}月{}日", parts[0], parts[1], parts[2]))),
            doubtful("1/3/2026", self.days(|parts| format!("{}/{}/{}", parts[2], parts[1], parts[0]))),
            doubtful("amounts with a decimal comma", self.amounts(|cell| cell.replace('.', ","))),
            doubtful("amounts in dollars", self.amounts(|cell| format!("${cell}"))),
            doubtful("long numbers that were shortened", self.amounts(|_| "1.23E+05".into())),
            doubtful("a fault of a formula", self.amounts(|_| "#N/A".into())),
            doubtful("no number", self.amounts(|_| "NaN".into())),
        ]
    }

    fn workbooks(&self) -> Vec<Saved> {
        let text = |cell: &str| cell.to_owned();
        let made = self.workbook(0, &text, true);
        vec![
            saved("a workbook of texts", self.workbook(0, &text, false)),
            saved("a workbook with numbers and dates", made.clone()),
            saved("a workbook with rows above", self.workbook(4, &text, true)),
            saved("a workbook with a calculation", self.workbook(0, &|cell| format!("{cell}0000001"), true)),
            doubtful("a workbook that was cut off", &made[..made.len() / 2]),
        ]
    }

    /// A workbook with a second sheet. `change` is for the amounts.
    fn workbook(&self, above: u32, change: &dyn Fn(&str) -> String, typed: bool) -> Vec<u8> {
        let mut book = Workbook::new();
        book.add_worksheet()
            .set_name("说明")
            .and_then(|sheet| sheet.write_string(0, 0, "请勿修改"))
            .expect("a sheet");
        let date = Format::new().set_num_format("yyyy/m/d");
        let sheet = book.add_worksheet().set_name("清算").expect("a name");
        for (number, row) in (above..).zip(&self.0) {
            for (place, cell) in (0..).zip(row) {
                let written = match (day(cell), cell.parse::<f64>()) {
                    (Some(day), _) if typed => {
                        let day = ExcelDateTime::parse_from_str(&day).expect("a day");
                        sheet.write_datetime_with_format(number, place, &day, &date)
                    }
                    (_, Ok(_)) if typed && is_amount(cell) => {
                        sheet.write_number(number, place, change(cell).parse::<f64>().expect("a number"))
                    }
                    (_, Ok(code)) if typed => sheet.write_number(number, place, code),
                    _ => sheet.write_string(number, place, cell),
                };
                written.expect("a cell");
            }
        }
        book.save_to_buffer().expect("a workbook")
    }

    /// Mistakes after which nobody can say what was meant.
    fn mistakes(&self) -> Vec<Saved> {
        let text = self.text(",");
        let (headings, below) = text.split_once('\n').unwrap_or_default();
        let without = |place: usize| {
            Table(self.0.iter().map(|row| [&row[..place], &row[place + 1..]].concat()).collect()).text(",")
        };
        let needed = self.0[0].len() - 1;
        vec![
            doubtful("no headings", below),
            doubtful("no row", format!("{headings}\n")),
            doubtful("a column too few", without(needed)),
            doubtful(
                "a quotation mark without its end",
                format!("{headings},x\n{}", below.replacen('\n', ",\"x\n", 1)),
            ),
            doubtful("a web page", format!("<html><table><tr><td>{}", text.replace(',', "<td>"))),
            doubtful("another file", &b"PK\x03\x04word/document.xml"[..]),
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
    crate::yuan::parse(cell).map_or_else(String::new, crate::yuan::grouped)
}
