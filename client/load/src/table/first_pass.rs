//! The first pass over a table: adds up its amounts, and finds its time, its rounded numbers and its repeated
//! keys.

use super::rounding::{DocumentTally, Rounding, TrailingZeroTally};
use super::rows::Repeat;
use super::{Rows, Table};
use crate::observer::Observer;
use crate::sorter::ExternalSorter;
use program::{CliError, Exit};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::time::{Duration, SystemTime};

/// How far a file's time may be ahead of this machine's clock. A file dated further ahead would count as the
/// newest, however old its rows are.
const MAX_FUTURE_SKEW: Duration = Duration::from_hours(1);

/// Facts about the whole table.
#[derive(Default)]
pub(super) struct Findings {
    pub count: u64,
    pub remarks: u64,
    /// The sum of the amounts that can be read.
    pub fen: i128,
    /// The number of unreadable amounts, and the line of the first.
    pub unreadable_amounts: Option<(u64, u64)>,
    /// The oldest time in the column `exported_at`.
    pub exported_at: Option<SystemTime>,
    /// The rounding that the identity numbers have suffered.
    pub rounding: Option<Rounding>,
    /// The columns of other ids that a spreadsheet has rounded.
    pub rounded_columns: Vec<&'static str>,
    /// The columns in which no row has a value.
    pub empty_columns: Vec<&'static str>,
    /// The lines that share their key with another row. Among identical rows, the first is not listed.
    pub repeats: HashMap<u64, Repeat>,
}

/// A row's sort record for finding repeated keys. For equal keys, the valid rows come first.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
struct KeyedRow {
    key: [u8; 16],
    yields: bool,
    line: u64,
    /// The hash of its other cells.
    content: u64,
}

impl Findings {
    pub fn of(table: &Table, observer: &dyn Observer) -> Result<Findings, CliError> {
        let empty_columns = table.header.columns().map(|column| column.en).collect();
        let mut findings = Findings { empty_columns, ..Findings::default() };
        let mut documents = DocumentTally::default();
        let mut zeros: Vec<_> =
            table.rows()?.id_columns().map(|name| (name, TrailingZeroTally::default())).collect();
        let mut sorter = ExternalSorter::beside(&table.path);
        let mut newest = None;
        let mut skipped = 0;

        let mut rows = table.rows()?;
        let mut progress = observer.begin_pass(tr!("checking"), None);
        while rows.advance()? {
            findings.count += 1;
            progress.set(findings.count);
            let exported_at = rows.exported_at().map_err(|cause| table.read_error(cause))?;
            findings.exported_at = findings.exported_at.into_iter().chain(exported_at).min();
            newest = newest.max(exported_at);
            findings.empty_columns.retain(|name| rows.raw(name).text().is_empty());
            match rows.amount() {
                Some(fen) => findings.fen += i128::from(fen),
                None => findings.unreadable_amounts.get_or_insert((0, rows.line())).0 += 1,
            }
            rows.documents().for_each(|document| documents.add(rows.line(), &document));
            zeros.iter_mut().for_each(|(name, tally)| tally.add(rows.raw(name)));

            if rows.is_skipped_as_void() {
                skipped += 1;
            } else if !table.kind.has_several_rows
                && let Some(row) = KeyedRow::of(&rows)
            {
                sorter.add(row)?;
            }
        }
        drop(progress);
        if newest.unwrap_or(table.exported_at()) > SystemTime::now() + MAX_FUTURE_SKEW {
            let message = tr!("the time of {} lies in the future; nothing was sent", table.path.display());
            return Err(CliError::new(Exit::Differs, message).next(tr!("correct exported_at, or the clock")));
        }

        findings.remarks = rows.skipped();
        findings.rounding = documents.rounding();
        findings.rounded_columns =
            zeros.into_iter().filter(|(_, tally)| tally.is_rounded()).map(|(name, _)| name).collect();
        findings.repeats = find_repeats(sorter)?;
        if let Some(warning) = documents.warning(table.options.odd_numbers) {
            observer.warning(&warning);
        }
        skipped += findings.repeats.values().filter(|repeat| matches!(repeat, Repeat::Yields)).count();
        if skipped > 0 || findings.remarks > 0 {
            observer.notice(&tr!(
                "skipped rows: {void} void, {remarks} with totals, notes or headings",
                skipped,
                findings.remarks
            ));
        }
        Ok(findings)
    }
}

impl KeyedRow {
    /// None if the key cannot be read.
    fn of(rows: &Rows) -> Option<KeyedRow> {
        Some(KeyedRow {
            key: rows.key_hash()?,
            yields: rows.is_superseded(),
            line: rows.line(),
            content: rows.content_hash(),
        })
    }
}

fn find_repeats(sorter: ExternalSorter<KeyedRow>) -> Result<HashMap<u64, Repeat>, CliError> {
    let mut repeats = HashMap::new();
    let mut sorted = sorter.into_sorted()?;
    while let Some(rows) = sorted.next_group(|row| row.key)? {
        let first = &rows[0];
        let other = rows.iter().find(|row| row.yields == first.yields && row.content != first.content);
        for row in &rows {
            let repeat = match other {
                _ if row.yields != first.yields => Repeat::Yields,
                Some(other) => {
                    Repeat::Contradicts(if row.content == first.content { other.line } else { first.line })
                }
                None if row.line == first.line => continue,
                None => Repeat::Agrees(first.line),
            };
            repeats.insert(row.line, repeat);
        }
    }
    Ok(repeats)
}
