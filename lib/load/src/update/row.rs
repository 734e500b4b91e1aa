//! A row of an export. A missing column or an empty cell says nothing.

use super::by_number;
use crate::bindings::parse_day;
use crate::book::BookRows;
use crate::book::cells::{PERSON, YES_OR_NO};
use crate::persons::{INSURANCES, STATUSES, area_column, is_retired, is_void, parse_area};
use crate::row::ReadRow;
use client::{Insurance, InsuranceStatus as Status};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The platform's type of the document under which newborns are insured.
const BIRTH_CERTIFICATE: &str = "990201";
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

/// The two insurances that the resident insurance has replaced.
const FORMER_INSURANCES: &[&str] = &["380", "391", "新型农村合作医疗", "城镇居民基本医疗保险"];
/// The status of a record whose insurance has never begun.
const NOT_INSURED: &[&str] = &["0", "未参保"];
/// The headings of columns that are not read, and say nothing about an insurance.
const DESCRIPTIVE_HEADINGS: &[&str] = &[
    "序号",
    "姓名",
    "人员姓名",
    "name",
    "psn_name",
    "性别",
    "gend",
    "民族",
    "naty",
    "出生日期",
    "brdy",
    "备注",
];

/// What the headings of a file say about a row that lacks its insurance or its area.
#[derive(Default)]
pub(super) struct Columns {
    has_insurance: bool,
    has_area: bool,
    unread: Vec<String>,
}

impl Columns {
    pub fn of(rows: &BookRows) -> Columns {
        let mut unread = rows.unknown_headings();
        unread.retain(|heading| !DESCRIPTIVE_HEADINGS.contains(&heading.to_lowercase().as_str()));
        Columns { has_insurance: rows.has("insurance"), has_area: rows.has(area_column(rows)), unread }
    }

    /// Fails if a column that is not read may have what the row lacks.
    pub fn check_understood(&self, row: &Facts) -> Result<(), String> {
        if self.unread.is_empty() || row.insurance != Insurance::Unspecified && row.area.is_some() {
            return Ok(());
        }
        Err(tr!(
            "the row may be about another insurance than the ledger's: it lacks the kind or the area, and these columns are not read: {}",
            self.unread.join(&tr!(", "))
        ))
    }

    /// Also fails if the file tells insurances apart, and this row does not.
    pub fn check_complete(&self, row: &Facts) -> Result<(), String> {
        if self.has_insurance && row.insurance == Insurance::Unspecified
            || self.has_area && row.area.is_none()
        {
            return Err(tr!(
                "the row may be about another insurance than the ledger's: fill in the kind and the area"
            ));
        }
        self.check_understood(row)
    }
}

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
    /// Reads the current row. None if it is about no insurance that the ledger could have.
    pub fn read(rows: &BookRows) -> Result<Option<Facts>, String> {
        if is_void(rows)? {
            return Ok(None);
        }
        if is_passed_over(rows) {
            // A death is the person's, whichever insurance has noted it.
            let died_on = read_death_day(rows)?;
            let has_died =
                died_on.is_some() || rows.word("status", String::new, STATUSES) == Ok(Status::Deceased);
            return Ok(has_died.then(|| Facts { status: Status::Deceased, died_on, ..Facts::default() }));
        }
        let insurance = if_filled(rows, "insurance", |name| {
            rows.word(name, || tr!("310 for employees, or 390 for residents"), INSURANCES)
        })?;
        let area = if_filled(rows, area_column(rows), |name| {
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

        // The platform has no status for a death. It stops or terminates the insurance, and notes the day.
        let died_on = read_death_day(rows)?;
        let status = match status.unwrap_or_default() {
            Status::Normal | Status::Arrears if died_on.is_some() => {
                return Err(
                    rows.cell_error("died_on", &tr!("the row has a day of death, but its insurance goes on"))
                );
            }
            _ if died_on.is_some() => Status::Deceased,
            // The child goes on under her identity number, whose row may be wrong, or come in a later file.
            Status::Terminated if rows.text(PERSON.kind) == BIRTH_CERTIFICATE => Status::Stopped,
            status => status,
        };
        Ok(Some(Facts { insurance: insurance.unwrap_or_default(), area, status, retired, died_on }))
    }
}

fn read_death_day(rows: &BookRows) -> Result<Option<String>, String> {
    let expected = || tr!("a day with the year first, such as 2025-03-01");
    Ok(if_filled(rows, "died_on", |name| rows.value(name, expected, parse_death_day))?.flatten())
}

/// True for a supplementary insurance, one that has never begun, and an abolished one that has ended.
fn is_passed_over(rows: &BookRows) -> bool {
    let insurance = rows.text("insurance");
    let has_ended =
        || matches!(rows.word("status", String::new, STATUSES), Ok(Status::Stopped | Status::Terminated));
    SUPPLEMENTARY_INSURANCES.contains(&insurance.as_str())
        || NOT_INSURED.contains(&rows.text("status").as_str())
        || FORMER_INSURANCES.contains(&insurance.as_str()) && has_ended()
}

/// Parses a cell, unless it is empty.
pub(super) fn if_filled<T>(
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
        &["certno", "poolarea_no"],
        &["person", "poolarea_no"],
        &["certno", "insuplc_admdvs"],
        &["person", "insuplc_admdvs"],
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
    const MAY_BE_EMPTY: bool = true;

    fn read(rows: &BookRows) -> Result<ExportRow, String> {
        let person = rows.person(PERSON)?;
        Facts::read(rows)?;
        Ok(ExportRow { person })
    }

    fn key(&self) -> u128 {
        self.person.as_u128()
    }
}
