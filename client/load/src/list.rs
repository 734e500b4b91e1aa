//! Reads a list of identity documents: a table, or lines without headings, each with `NUMBER` or
//! `TYPE,NUMBER`.

use crate::kinds::{COMMON_COLUMNS, DOCUMENTS, PERSON, PERSON_NUMBER_COLUMN};
use crate::observer::Observer;
use crate::table::rounding::{DocumentTally, parse_document};
use crate::table::{Rows, Table, TableOptions};
use identity::{DocumentFault, IdentityDocument, OddNumbers};
use program::CliError;
use spreadsheet::sheet::{Column, ColumnType};
use spreadsheet::text::{is_blank, read_to_string, to_half_width};
use spreadsheet::{Input, has_header, read_error, sheet_names, strip_text_escapes};
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// The most bytes of the line that somebody types.
const MAX_LINE_BYTES: u64 = 64 << 10;

pub struct ListEntry {
    pub document: IdentityDocument,
    /// The cells of the extra columns that are copied to the output.
    pub carried: Vec<String>,
}

/// Checks a whole list, and then calls `visit` with each row, or with the reason why it gets no id. `carried`
/// has the headings of extra columns to return with each document. `name` is the list's name in messages.
pub fn for_each<E: From<CliError>>(
    name: &Path,
    input: Input,
    carried: &[String],
    odd_numbers: OddNumbers,
    observer: &dyn Observer,
    mut visit: impl FnMut(Result<ListEntry, String>) -> Result<(), E>,
) -> Result<(), E> {
    let unreadable = |cause| read_error(name, cause);
    let is_workbook = sheet_names(&input).map_err(unreadable)?.is_some();
    if carried.is_empty() && !is_workbook && has_header(&input, &DOCUMENTS) == Ok(false) {
        let text = read_to_string(input).map_err(|error| unreadable(error.to_string()))?;
        return read_lines(&text, odd_numbers, observer).try_for_each(visit);
    }

    let columns: Vec<Column> = carried.iter().map(|heading| pass_through_column(heading)).collect();
    let options = TableOptions { key: None, odd_numbers, more_columns: columns.clone() };
    let mut rows = Table::of_input(name, input, &DOCUMENTS, options, observer)?.rows()?;
    if let Some((_, heading)) = columns.iter().zip(carried).find(|(column, _)| !rows.has(column.en)) {
        return Err(unreadable(tr!("there is no column {name:?}", heading)).into());
    }
    let read = |rows: &Rows| {
        let carry = |column: &Column| Ok(rows.cell(rows.filled(column.en)?)?.to_owned());
        let document = rows.document(PERSON, odd_numbers)?;
        Ok(ListEntry { document, carried: columns.iter().map(carry).collect::<Result<_, String>>()? })
    };
    while rows.advance()? {
        rows.parse(read).transpose().map_or(Ok(()), &mut visit)?;
    }
    Ok(())
}

fn pass_through_column(heading: &str) -> Column {
    let known = DOCUMENTS
        .columns
        .iter()
        .chain(COMMON_COLUMNS)
        .chain([&PERSON_NUMBER_COLUMN])
        .find(|column| column.has_heading(heading));
    // A column's name must be `'static`, so the heading is leaked.
    known.copied().unwrap_or_else(|| Column::new(heading.to_owned().leak(), ColumnType::Id, &[]))
}

/// Empty lines are allowed only at the end, because ids are matched by line number.
fn read_lines(
    text: &str,
    odd: OddNumbers,
    observer: &dyn Observer,
) -> impl Iterator<Item = Result<ListEntry, String>> {
    let lines = || (1..).zip(text.trim_end_matches(is_blank).lines().map(split_line));
    let mut tally = DocumentTally::default();
    for (line, (kind, number)) in lines() {
        if let Ok(document) = IdentityDocument::parse(&kind, &number, OddNumbers::Admit) {
            tally.add(line, &document);
        }
    }
    tally.warning(odd).iter().for_each(|warning| observer.warning(warning));
    lines().map(move |(line, (kind, number))| match parse_document(&kind, &number, odd, tally.rounding()) {
        Ok(document) => Ok(ListEntry { document, carried: Vec::new() }),
        Err(fault) => Err(tr!("line {}: {why}", line, fault)),
    })
}

/// Reads the document in the first line of a text, to look somebody up. It waits for no further line.
pub fn read_first_line(input: impl Read) -> io::Result<Result<IdentityDocument, DocumentFault>> {
    let mut input = BufReader::new(input.take(MAX_LINE_BYTES));
    let text = read_to_string(input.fill_buf()?)?;
    let (kind, number) = split_line(text.lines().next().unwrap_or_default());
    Ok(IdentityDocument::parse(&kind, &number, OddNumbers::Admit))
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
        Some(quoted) => strip_text_escapes(&quoted.replace("\"\"", "\"")).to_owned(),
        None => strip_text_escapes(cell).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use spreadsheet::testing::{check_table, check_text};

    /// The carried cells, the type and the number of each row, or the first error.
    fn read(bytes: &[u8], carried: &[&str]) -> Result<String, String> {
        let carried: Vec<String> = carried.iter().map(|heading| (*heading).to_owned()).collect();
        let mut found = String::new();
        let visit = |entry: Result<ListEntry, String>| {
            let ListEntry { document, carried } = entry.map_err(|cause| read_error(Path::new(""), cause))?;
            found += &format!("{} {} {};", carried.concat(), document.kind(), document.number());
            Ok::<_, CliError>(())
        };
        for_each(
            Path::new("list"),
            Input::copy_of(bytes)?,
            &carried,
            OddNumbers::Refuse,
            &crate::Silent,
            visit,
        )
        .map_err(|error| error.why.concat())?;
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
        assert!(error.starts_with("line 2, column \"AAC001\": a program has rounded"), "{error}");
    }
}
