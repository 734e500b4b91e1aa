//! Prints what has become of the rows of a load.

use super::LoadArgs;
use crate::cli_error::Exit;
use crate::show::{self, Output};
use comfy_table::Cell;
use load::{LoadReport, RowSum, Table};
use serde_json::json;
use spreadsheet::sheet::ColumnType;
use spreadsheet::yuan;
use std::path::Path;

/// Report lines that the table omits when their count is zero.
const RARE_LINES: [&str; 3] = ["zero", "skipped", "remarks"];

/// The row counts that every kind of load reports.
pub struct Counts<'a> {
    pub table: &'a Table,
    /// Each line has its key in JSON, and its label.
    pub lines: Vec<(&'static str, String, RowSum)>,
    /// The number of rejected rows that were partly applied to the ledger.
    pub partly: u64,
    pub rejects: Option<&'a Path>,
    pub not_counted: Option<&'a str>,
}

impl Counts<'_> {
    fn lines(&self) -> impl Iterator<Item = (&'static str, String, RowSum)> {
        let remarks = RowSum { rows: self.table.remarks(), fen: 0 };
        self.lines.iter().cloned().chain([("remarks", tr!("besides: totals, notes and headings"), remarks)])
    }

    pub fn json(&self) -> serde_json::Value {
        let rejects = self.rejects.map(Path::to_string_lossy);
        let mut object =
            json!({ "partly": self.partly, "rejects": rejects, "not_counted": self.not_counted });
        for (key, _, sum) in self.lines() {
            object[key] = json!({ "rows": sum.rows, "amount": yuan::text(sum.fen) });
        }
        object
    }

    pub fn print(&self) {
        let has_amounts = self.table.header().columns().any(|column| column.kind == ColumnType::Money);
        let mut table = show::bare_table();
        let mut add_row =
            |cells: [Cell; 3]| _ = table.add_row(cells.into_iter().take(if has_amounts { 3 } else { 2 }));
        add_row([Cell::new(""), show::number(tr!("ROWS")), show::number(tr!("YUAN"))]);
        for (_, label, sum) in self.lines().filter(|(key, _, sum)| sum.rows > 0 || !RARE_LINES.contains(key))
        {
            add_row([Cell::new(label), show::number(sum.rows), show::number(yuan::format_grouped(sum.fen))]);
        }
        show::line(show::render(&table));
        if let Some(reason) = self.not_counted {
            show::line(tr!("the file does not count as your latest export: {}", reason));
        }
        if self.partly > 0 {
            show::line(tr!(
                "{} of the rejected rows are in the ledger in part, as their reasons say",
                self.partly
            ));
        }
        if let Some(path) = self.rejects {
            show::next_step(tr!(
                "{} has the rejected rows with their reasons: correct it, and load it",
                path.display()
            ));
        }
    }
}

/// Prints the report of a load or of a check, and returns the exit code that follows from it.
pub fn show_load(args: &LoadArgs, table: &Table, report: &LoadReport) -> Exit {
    let LoadReport { tally, rejects, not_counted } = report;
    let mut lines = vec![("file", tr!("in the file"), tally.all())];
    if args.check {
        lines.push(("readable", tr!("can be read"), tally.loaded));
    } else {
        lines.push(("loaded", tr!("loaded"), tally.loaded));
        lines.push(("already", tr!("already in the ledger"), tally.there));
        lines.push(("zero", tr!("zero, nothing to book"), tally.zero));
    }
    lines.push(("skipped", tr!("skipped: void or repeated"), tally.skipped));
    lines.push(("rejected", tr!("rejected"), tally.rejected));
    let counts = Counts {
        table,
        lines,
        partly: tally.partly,
        rejects: rejects.as_deref(),
        not_counted: not_counted.as_deref(),
    };
    if args.output == Output::Json {
        show::line(counts.json());
    } else {
        if args.check {
            show::line(tr!("{} was only checked: nothing was sent", args.file.display()));
        }
        counts.print();
    }
    if tally.rejected.rows > 0 { Exit::Refused } else { Exit::Done }
}
