//! A row of an export. A missing column or an empty cell says nothing.

use super::by_number;
use crate::bindings::parse_day;
use crate::book::BookRows;
use crate::book::cells::{PERSON, YES_OR_NO};
use crate::persons::{INSURANCES, STATUSES, is_retired, parse_area};
use crate::row::ReadRow;
use client::{Insurance, InsuranceStatus as Status};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The texts by which databases export an empty cell.
const EMPTY_CELLS: &[&str] = &["", "null", "(null)", "\\N"];
/// The days that databases have in place of none.
const PLACEHOLDER_DAYS: &[&str] =
    &["00000000", "00010101", "19000101", "19700101", "20991231", "29991231", "99991231"];
/// The platform's codes and names of insurances that people have beside the basic one.
const SUPPLEMENTARY_INSURANCES: &[&str] = &[
    "320",
    "330",
    "340",
    "350",
    "360",
    "370",
    "392",
    "399",
    "410",
    "510",
    "公务员医疗补助",
    "大额医疗费用补助",
    "离休人员医疗保障",
    "企业补充医疗保险",
    "城乡居民大病医疗保险",
    "长期照护保险",
    "长期护理保险",
    "生育保险",
];

/// The statements of a row about a basic insurance. `Unspecified` and `None` say nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct Facts {
    #[serde(with = "by_number")]
    pub insurance: Insurance,
    pub area: Option<String>,
    #[serde(with = "by_number")]
    pub status: Status,
    pub retired: Option<bool>,
    pub died_on: Option<String>,
}

impl Facts {
    /// Reads the current row. None if it is about a supplementary insurance.
    pub fn read(rows: &BookRows) -> Result<Option<Facts>, String> {
        if SUPPLEMENTARY_INSURANCES.contains(&rows.text("insurance").as_str()) {
            return Ok(None);
        }
        let insurance = if_filled(rows, "insurance", |name| {
            rows.word(name, || tr!("310 for employees, or 390 for residents"), INSURANCES)
        })?;
        let area = if_filled(rows, "area", |name| {
            rows.value(name, || tr!("the six digits of a pooling area, such as 320500"), parse_area)
        })?;
        let status = if_filled(rows, "status", |name| {
            rows.word(name, || tr!("normal, stopped, arrears, frozen, terminated or deceased"), STATUSES)
        })?;
        let retired =
            match if_filled(rows, "retired", |name| rows.word(name, || tr!("yes or no"), YES_OR_NO))? {
                None => if_filled(rows, "psn_type", |name| Ok(is_retired(&rows.text(name))))?,
                retired => retired,
            };
        let died_on = if_filled(rows, "died_on", |name| {
            rows.value(name, || tr!("a day with the year first, such as 2025-03-01"), parse_death_day)
        })?;

        // The platform has no status for a death. It stops or terminates the insurance, and notes the day.
        let died_on = died_on.flatten();
        let status = match status.unwrap_or_default() {
            Status::Normal | Status::Arrears if died_on.is_some() => {
                return Err(
                    rows.cell_error("died_on", &tr!("the row has a day of death, but its insurance goes on"))
                );
            }
            _ if died_on.is_some() => Status::Deceased,
            status => status,
        };
        Ok(Some(Facts { insurance: insurance.unwrap_or_default(), area, status, retired, died_on }))
    }
}

/// Parses a cell, unless it is empty.
fn if_filled<T>(
    rows: &BookRows,
    name: &str,
    parse: impl FnOnce(&str) -> Result<T, String>,
) -> Result<Option<T>, String> {
    let text = rows.text(name);
    if EMPTY_CELLS.iter().any(|empty| empty.eq_ignore_ascii_case(&text)) {
        Ok(None)
    } else {
        parse(name).map(Some)
    }
}

/// Parses a day, which is none if the cell has a placeholder.
fn parse_death_day(cell: &str) -> Option<Option<String>> {
    let date = cell.split([' ', 'T']).next().unwrap_or_default();
    let numbers = date.split(|character: char| !character.is_ascii_digit());
    let digits: String = numbers.map(|number| format!("{number:0>2}")).collect();
    if PLACEHOLDER_DAYS.iter().any(|day| digits.starts_with(day)) {
        Some(None)
    } else {
        parse_day(cell).map(Some)
    }
}

/// A row of an export, for the first pass over the file.
pub struct ExportRow {
    person: Uuid,
}

impl ReadRow for ExportRow {
    const LAYOUTS: &[&[&str]] = &[
        &["certno", "status"],
        &["person", "status"],
        &["certno", "area"],
        &["person", "area"],
        &["certno", "insurance"],
        &["person", "insurance"],
        &["certno", "retired"],
        &["person", "retired"],
        &["certno", "psn_type"],
        &["person", "psn_type"],
        &["certno", "died_on"],
        &["person", "died_on"],
    ];
    const AMOUNT_COLUMNS: &[&str] = &[];

    fn read(rows: &BookRows) -> Result<ExportRow, String> {
        let person = rows.person(PERSON)?;
        Facts::read(rows)?;
        Ok(ExportRow { person })
    }

    fn key(&self) -> u128 {
        self.person.as_u128()
    }
}
