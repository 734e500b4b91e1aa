//! Renders the last outcomes of the daily exports, and of the comparisons of the books.

use crate::show;
use node::wire::stamp_from_proto;
use prost_types::Timestamp;
use proto::v1::{ExportStatus, ExportTable};
use statement::data::LocalTime;
use std::collections::BTreeSet;

const MAX_NAMED_FAILURES: usize = 10;

/// A row for each office if all belong to one province, and otherwise a line for each table.
pub fn render(exports: &[ExportStatus]) -> Vec<String> {
    let tables = [
        (ExportTable::Persons, tr!("export of persons")),
        (ExportTable::Institutions, tr!("export of institutions")),
        (ExportTable::Book, tr!("comparison of the book")),
    ];
    let tables = tables.map(|(table, name)| {
        (name, exports.iter().filter(|export| export.table() == table).collect::<Vec<_>>())
    });
    let offices: BTreeSet<&str> = exports.iter().map(|export| export.office.as_str()).collect();
    let provinces: BTreeSet<_> = offices.iter().map(|office| office.get(..2)).collect();
    if provinces.len() != 1 {
        return tables.iter().filter_map(|(name, exports)| summary(name, exports)).collect();
    }

    let mut rows = show::bare_table();
    rows.add_row([tr!("last success")].into_iter().chain(tables.iter().map(|(name, _)| name.clone())));
    for office in offices {
        let cells = tables.iter().map(|(_, exports)| {
            exports
                .iter()
                .find(|export| export.office == office)
                .map_or_else(|| "–".to_owned(), |export| outcome(export))
        });
        rows.add_row([office.to_owned()].into_iter().chain(cells));
    }
    vec![show::render(&rows)]
}

/// The last success, and a failure since then.
fn outcome(export: &ExportStatus) -> String {
    let success = format_time(export.succeeded_at);
    match export.failed_at {
        None => success,
        failed_at => tr!("{success}, FAILED {failure}", success, format_time(failed_at)),
    }
}

/// Names the office whose last success is the oldest, and those that have failed. None if no office exports
/// the table.
fn summary(table: &str, exports: &[&ExportStatus]) -> Option<String> {
    let oldest = exports.iter().min_by_key(|export| export.succeeded_at.map(|at| at.seconds))?;
    let line = tr!(
        "{table}: {count} offices, and the oldest last success is that of {office}: {time}",
        table,
        exports.len(),
        oldest.office,
        format_time(oldest.succeeded_at)
    );
    let failed = exports.iter().filter(|export| export.failed_at.is_some());
    let mut failed: Vec<&str> = failed.map(|export| export.office.as_str()).collect();
    let count = failed.len();
    if count > MAX_NAMED_FAILURES {
        failed.splice(MAX_NAMED_FAILURES.., ["…"]);
    }
    Some(match count {
        0 => line,
        _ => tr!("{line}; FAILED at {count}: {offices}", line, count, failed.join(", ")),
    })
}

fn format_time(time: Option<Timestamp>) -> String {
    let stamp = time.and_then(|time| stamp_from_proto("", &time).ok());
    stamp.map_or_else(|| tr!("none yet"), |stamp| LocalTime::of(stamp).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An export that has succeeded so many hours after midnight, and may have failed a day later.
    fn export(office: &str, table: ExportTable, hour: i64, has_failed: bool) -> ExportStatus {
        let at = |hour: i64| Some(Timestamp { seconds: 1_798_732_800 + hour * 3_600, nanos: 0 });
        let failed_at = at(hour + 24).filter(|_| has_failed);
        ExportStatus {
            office: office.into(),
            table: table.into(),
            written_at: at(0),
            succeeded_at: at(hour),
            failed_at,
        }
    }

    #[test]
    fn a_province_has_a_row_for_each_office() {
        let exports = [
            export("320500", ExportTable::Persons, 3, false),
            export("32", ExportTable::Persons, 2, true),
            ExportStatus { succeeded_at: None, ..export("32", ExportTable::Book, 4, true) },
        ];
        let shown = render(&exports).join("\n");
        let rows: Vec<String> =
            shown.lines().map(|row| Vec::from_iter(row.split_whitespace()).join(" ")).collect();
        let expected = [
            "last success export of persons export of institutions comparison of the book",
            "32 2027-01-01 02:00:00, FAILED 2027-01-02 02:00:00 – none yet, FAILED 2027-01-02 04:00:00",
            "320500 2027-01-01 03:00:00 – –",
        ];
        assert_eq!(rows, expected);
        assert!(render(&[]).is_empty());
    }

    #[test]
    fn the_nation_has_a_line_for_each_table() {
        let of_province = |code: i64| {
            let office = code.to_string();
            [
                export(&office, ExportTable::Persons, 42 - code, false),
                export(&office, ExportTable::Book, code, code > 29),
            ]
        };
        let expected = [
            "export of persons: 31 offices, and the oldest last success is that of 41: 2027-01-01 01:00:00",
            "comparison of the book: 31 offices, and the oldest last success is that of 11: 2027-01-01 11:00:00; \
             FAILED at 12: 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, …",
        ];
        assert_eq!(render(&Vec::from_iter((11..42).flat_map(of_province))), expected);
    }
}
