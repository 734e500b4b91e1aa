//! Reads the csv pages of statements and of payment runs.

use std::collections::BTreeMap;

/// A row of a statement, by the English parts of its headings.
pub type StatementRow = BTreeMap<String, String>;

pub fn read_page(file: impl std::io::Read) -> Vec<StatementRow> {
    let mut reader = csv::Reader::from_reader(file);
    let english = |heading: &str| heading.split_once(' ').expect("two languages").1.to_owned();
    let headings: Vec<String> = reader.headers().expect("headings").iter().map(english).collect();
    let rows = reader.records().map(|record| {
        let cells = record.expect("a row").iter().map(|cell| cell.trim().to_owned()).collect::<Vec<_>>();
        headings.iter().cloned().zip(cells).collect()
    });
    rows.collect()
}
