//! A row of an export. A missing column or an empty cell says nothing.

use super::by_number;
use crate::kinds::{self, AREAS, PERSON, SUPPLEMENTARY_INSURANCES, TERMINATED};
use crate::row::ReadRow;
use crate::table::Rows;
use client::{Insurance, InsuranceStatus as Status};
use serde::{Deserialize, Serialize};
use spreadsheet::Kind;
use spreadsheet::text::parse_exported_day;
use spreadsheet::{TableReader, is_remark_heading};

const INSURANCE_WORDS: &[(Insurance, &[&str])] = &[
    (
        Insurance::Employee,
        &["310", "employee", "职工", "职工医保", "职工基本医疗保险", "城镇职工基本医疗保险"],
    ),
    (
        Insurance::Resident,
        &["390", "resident", "居民", "居民医保", "城乡居民", "城乡居民医保", "城乡居民基本医疗保险"],
    ),
];
const STATUS_WORDS: &[(Status, &[&str])] = &[
    (Status::Normal, &["1", "normal", "正常", "正常参保", "参保", "参保缴费"]),
    (Status::Stopped, &["2", "stopped", "停保", "暂停", "暂停参保", "暂停缴费", "中断"]),
    (Status::Arrears, &["arrears", "欠费"]),
    (Status::Frozen, &["frozen", "冻结"]),
    (Status::Terminated, TERMINATED),
    (Status::Deceased, &["deceased", "死亡"]),
];

/// The platform's type of the document under which newborns are insured.
const BIRTH_CERTIFICATE_TYPE: &str = "990201";
/// Placeholder dates that databases use instead of null.
const PLACEHOLDER_DAYS: &[&str] =
    &["00000000", "00010101", "19000101", "19700101", "20991231", "29991231", "99991231"];
/// The two insurances that the resident insurance has replaced.
const FORMER_INSURANCES: &[&str] = &["380", "391", "新型农村合作医疗", "城镇居民基本医疗保险"];
/// The status of a record whose insurance has never begun.
const NOT_INSURED_WORDS: &[&str] = &["0", "未参保"];
/// The headings of columns that are not read, and say nothing about an insurance.
const DESCRIPTIVE_HEADINGS: &[&str] =
    &["序号", "name", "性别", "gend", "民族", "naty", "出生日期", "brdy", "人员编号", "个人编号", "psn_no"];

/// What the file's headings reveal, for judging whether a row without an insurance or an area is ambiguous.
#[derive(Default)]
pub(super) struct HeadingSummary {
    has_insurance: bool,
    has_area: bool,
    unread: Vec<String>,
}

impl HeadingSummary {
    pub fn of(header: &TableReader) -> HeadingSummary {
        let is_descriptive = |heading: &&str| {
            is_remark_heading(heading) || DESCRIPTIVE_HEADINGS.contains(&heading.to_lowercase().as_str())
        };
        let unread = header
            .unread_headings()
            .into_iter()
            .filter(|heading| !is_descriptive(heading))
            .map(str::to_owned)
            .collect();
        HeadingSummary {
            has_insurance: header.has("insurance"),
            has_area: header.first_of(AREAS).is_some(),
            unread,
        }
    }

    /// Fails if the row lacks its insurance or its area, and an unread column may hold it.
    pub fn check_no_unread_details(&self, row: &InsuranceFacts) -> Result<(), String> {
        if self.unread.is_empty() || row.insurance != Insurance::Unspecified && row.area.is_some() {
            return Ok(());
        }
        Err(tr!(
            "the row may be about another insurance than the ledger's: it lacks the kind or the area, and these columns are not read: {}",
            self.unread.join(&tr!(", "))
        ))
    }

    /// Like `check_no_unread_details`, but also fails if the row's insurance or area cell is empty.
    pub fn check_complete(&self, row: &InsuranceFacts) -> Result<(), String> {
        if self.has_insurance && row.insurance == Insurance::Unspecified
            || self.has_area && row.area.is_none()
        {
            return Err(tr!(
                "the row may be about another insurance than the ledger's: fill in the kind and the area"
            ));
        }
        self.check_no_unread_details(row)
    }
}

/// What a row states about a basic insurance. `Unspecified` and `None` mean "not stated".
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(crate) struct InsuranceFacts {
    #[serde(with = "by_number")]
    pub insurance: Insurance,
    pub area: Option<String>,
    #[serde(with = "by_number")]
    pub status: Status,
    pub retired: Option<bool>,
    pub died_on: Option<String>,
}

impl InsuranceFacts {
    /// Reads the current row. None if it is about no insurance that the ledger could have.
    pub fn read(rows: &Rows) -> Result<Option<InsuranceFacts>, String> {
        if is_irrelevant_insurance(rows) {
            // A death applies to the person, whichever insurance reports it.
            let died_on = read_death_day(rows)?;
            let has_died =
                died_on.is_some() || rows.word("status", String::new, STATUS_WORDS) == Ok(Status::Deceased);
            return Ok(has_died.then(|| InsuranceFacts {
                status: Status::Deceased,
                died_on,
                ..InsuranceFacts::default()
            }));
        }
        let insurance = rows.if_filled("insurance", |name| {
            rows.word(name, || tr!("310 for employees, or 390 for residents"), INSURANCE_WORDS)
        })?;
        let area = rows.if_filled(rows.first_of(AREAS).unwrap_or("area"), |name| read_area(rows, name))?;
        let status = rows.if_filled("status", |name| {
            rows.word(name, || tr!("normal, stopped, arrears, frozen, terminated or deceased"), STATUS_WORDS)
        })?;
        let retired = match rows.if_filled("retired", |name| rows.flag(name))? {
            None => rows.if_filled("psn_type", |name| Ok(is_retired(&rows.text(name))))?,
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
            // The child stays insured under an identity number, whose row may be wrong or come later.
            Status::Terminated if rows.text(PERSON.kind) == BIRTH_CERTIFICATE_TYPE => Status::Stopped,
            status => status,
        };
        Ok(Some(InsuranceFacts { insurance: insurance.unwrap_or_default(), area, status, retired, died_on }))
    }
}

fn read_death_day(rows: &Rows) -> Result<Option<String>, String> {
    let expected = || tr!("a day with the year first, such as 2025-03-01");
    Ok(rows.if_filled("died_on", |name| rows.read(name, expected, parse_death_day))?.flatten())
}

/// True for a supplementary insurance, one that has never begun, and an abolished one that has ended.
fn is_irrelevant_insurance(rows: &Rows) -> bool {
    let insurance = rows.text("insurance");
    let has_ended =
        || matches!(rows.word("status", String::new, STATUS_WORDS), Ok(Status::Stopped | Status::Terminated));
    SUPPLEMENTARY_INSURANCES.contains(&&*insurance)
        || NOT_INSURED_WORDS.contains(&&*rows.text("status"))
        || FORMER_INSURANCES.contains(&&*insurance) && has_ended()
}

/// Parses a day, which is none if the cell has a placeholder.
fn parse_death_day(cell: &str) -> Option<Option<String>> {
    let date = cell.split([' ', 'T']).next().unwrap_or_default();
    let numbers = date.split(|character: char| !character.is_ascii_digit());
    let digits: String = numbers.map(|number| format!("{number:0>2}")).collect();
    if PLACEHOLDER_DAYS.iter().any(|day| digits.starts_with(day)) {
        Some(None)
    } else {
        parse_exported_day(cell).map(Some)
    }
}

/// The code of an area, from the code or the name in a cell.
pub(crate) fn read_area(rows: &Rows, name: &str) -> Result<String, String> {
    let parse = |text: &str| match wire::area_from_proto("", text) {
        Ok(_) => Some(text.to_owned()),
        Err(_) => proto::provinces::areas()
            .find(|(_, name)| *name == text.trim_end_matches('市'))
            .map(|(code, _)| code.to_owned()),
    };
    rows.read(name, || tr!("the six digits of a pooling area, such as 320500"), parse)
}

/// True for the categories of retired persons: the codes 12xx, and their names.
fn is_retired(category: &str) -> bool {
    category.starts_with("12") || category.contains("退休") && !category.contains("未退休")
}

/// A row of an export that is only checked.
pub struct ExportRow;

impl ReadRow for ExportRow {
    const KIND: &Kind<'_> = &kinds::EXPORT;

    fn read(rows: &Rows) -> Result<ExportRow, String> {
        rows.person(PERSON)?;
        InsuranceFacts::read(rows).map(|_| ExportRow)
    }
}
