//! A row of persons: an enrolment, and then the status if it is not normal.

use crate::agency::{Agency, Presence, describe_refusal, run_concurrently};
use crate::book::BookRows;
use crate::book::cells::{PERSON, YES_OR_NO};
use crate::row::{LoadRow, ReadRow, Verdict};
use client::v1::transaction::Call;
use client::{Insurance, InsuranceStatus as Status, Outcome, Reason, v1};
use ledger::rules::insurer::Present;
use provinces::areas;
use runtime::CliError;
use std::time::UNIX_EPOCH;
use uuid::Uuid;

pub(crate) const INSURANCES: &[(Insurance, &[&str])] = &[
    (
        Insurance::Employee,
        &["310", "employee", "职工", "职工医保", "职工基本医疗保险", "城镇职工基本医疗保险"],
    ),
    (
        Insurance::Resident,
        &["390", "resident", "居民", "居民医保", "城乡居民", "城乡居民医保", "城乡居民基本医疗保险"],
    ),
];
pub(crate) const STATUSES: &[(Status, &[&str])] = &[
    (Status::Normal, &["1", "normal", "正常", "正常参保", "参保", "参保缴费"]),
    (Status::Stopped, &["2", "stopped", "停保", "暂停", "暂停参保", "暂停缴费", "中断"]),
    (Status::Arrears, &["arrears", "欠费"]),
    (Status::Frozen, &["frozen", "冻结"]),
    (Status::Terminated, &["4", "terminated", "终止", "终止参保"]),
    (Status::Deceased, &["deceased", "死亡"]),
];

/// A person with their insurance.
pub struct PersonRow {
    person: Uuid,
    insurance: Insurance,
    area: String,
    /// None if the file has no such column.
    status: Option<Status>,
    retired: Option<bool>,
}

/// The next step of a row.
enum Step {
    Enrol,
    /// The person is enrolled, but not yet with the row's status.
    SetStatus {
        was_just_enrolled: bool,
    },
    Finished(Verdict),
}

impl ReadRow for PersonRow {
    const LAYOUTS: &[&[&str]] = &[
        &["certno", "insurance", "area"],
        &["person", "insurance", "area"],
        &["certno", "insurance", "poolarea_no"],
        &["person", "insurance", "poolarea_no"],
        &["certno", "insurance", "insuplc_admdvs"],
        &["person", "insurance", "insuplc_admdvs"],
    ];
    const AMOUNT_COLUMNS: &[&str] = &[];

    fn read(rows: &BookRows) -> Result<PersonRow, String> {
        let person = rows.person(PERSON)?;
        if is_void(rows)? {
            return Err(rows.cell_error("vali_flag", &tr!("the row is void")));
        }
        let insurance =
            rows.word("insurance", || tr!("310 for employees, or 390 for residents"), INSURANCES)?;
        let area = rows.value(
            area_column(rows),
            || tr!("the six digits of a pooling area, such as 320500"),
            parse_area,
        )?;
        let status = if rows.has("status") {
            Some(rows.word("status", || tr!("normal, stopped, arrears or frozen"), STATUSES)?)
        } else {
            None
        };
        if matches!(status, Some(Status::Terminated | Status::Deceased)) {
            return Err(rows.cell_error("status", &tr!("an insurance that has ended is not loaded")));
        }
        let retired = match rows.first_of(&["retired", "psn_type"]) {
            Some("psn_type") => Some(is_retired(&rows.text("psn_type"))),
            Some(name) => Some(rows.word(name, || tr!("yes or no"), YES_OR_NO)?),
            None => None,
        };
        Ok(PersonRow { person, insurance, area, status, retired })
    }

    fn key(&self) -> u128 {
        self.person.as_u128()
    }
}

impl LoadRow for PersonRow {
    const NAME: &str = "persons";
    const MAX_BATCHES_IN_FLIGHT: usize = 4;

    async fn prepare(agency: &mut Agency, _rows: u64) -> Result<(), CliError> {
        if agency.has_level(ledger::level::EXPORT_REPORTS) {
            // The ledger refuses a report that is older than the last one.
            let report = v1::ReportExport { written_at: Some(UNIX_EPOCH.into()), ..Default::default() };
            let outcome = agency.forecast(Call::ReportExport(report)).await?;
            agency.has_exports =
                matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::EffectiveInPast);
        }
        Ok(())
    }

    async fn load(agency: &Agency, rows: &[PersonRow]) -> Result<Vec<Verdict>, CliError> {
        let presence = agency.presence(&rows.iter().map(|row| row.person).collect::<Vec<_>>()).await?;
        let mut steps = run_concurrently(
            rows.iter().zip(presence).map(|(row, presence)| row.first_step(agency, presence)),
        )
        .await?;
        enrol(agency, rows, &mut steps).await?;
        set_statuses(agency, rows, &mut steps).await?;

        let verdict = |step| match step {
            Step::Finished(verdict) => verdict,
            Step::Enrol | Step::SetStatus { .. } => {
                unreachable!("every row is finished once its enrolment and its status are answered")
            }
        };
        Ok(steps.into_iter().map(verdict).collect())
    }
}

/// Enrols the persons whose next step that is, and moves each to the step after it.
async fn enrol(agency: &Agency, rows: &[PersonRow], steps: &mut [Step]) -> Result<(), CliError> {
    let pending = (0..rows.len()).filter(|index| matches!(steps[*index], Step::Enrol));
    let enrolments = pending.map(|index| (index, rows[index].enrolment())).collect();
    let mut already_enrolled = Vec::new();
    for (index, answer) in agency.submit(enrolments).await? {
        match answer {
            Ok(_) if rows[index].is_normal() => steps[index] = Step::Finished(Verdict::Loaded),
            Ok(_) => steps[index] = Step::SetStatus { was_just_enrolled: true },
            Err(refused) if refused.reason == Reason::PersonEnrolled => already_enrolled.push(index),
            Err(refused) if refused.reason == Reason::TransferNeeded => {
                steps[index] = rejected(tr!(
                    "the person's account has money in another area: it must be transferred, or debited there"
                ));
            }
            Err(refused) => steps[index] = rejected(describe_refusal(&refused)),
        }
    }

    let persons =
        run_concurrently(already_enrolled.iter().map(|index| agency.person(rows[*index].person))).await?;
    for (index, person) in already_enrolled.into_iter().zip(persons) {
        steps[index] = match person {
            Some(person) if rows[index].names_area_of(&person) => rows[index].step_for_enrolled(&person),
            _ => rejected(tr!("the person is insured in another area")),
        };
    }
    Ok(())
}

/// Sets the status of the persons whose next step that is, which finishes their rows.
async fn set_statuses(agency: &Agency, rows: &[PersonRow], steps: &mut [Step]) -> Result<(), CliError> {
    let pending = (0..rows.len()).filter(|index| matches!(steps[*index], Step::SetStatus { .. }));
    let changes = pending.map(|index| (index, rows[index].status_change())).collect();
    for (index, answer) in agency.submit(changes).await? {
        let was_just_enrolled = matches!(steps[index], Step::SetStatus { was_just_enrolled: true });
        steps[index] = Step::Finished(match answer {
            Ok(_) => Verdict::Loaded,
            Err(refused) if refused.reason == Reason::StatusUnchanged => {
                Verdict::AlreadyPresent(rows[index].person.to_string())
            }
            Err(refused) if was_just_enrolled => Verdict::PartlyLoaded(tr!(
                "the person is enrolled, but not with this status: {}",
                describe_refusal(&refused)
            )),
            Err(refused) => Verdict::Rejected(describe_refusal(&refused)),
        });
    }
    Ok(())
}

impl PersonRow {
    fn names_area_of(&self, person: &v1::Person) -> bool {
        self.area == person.area || self.area == person.office
    }

    fn is_normal(&self) -> bool {
        self.status.is_none_or(|status| status == Status::Normal)
    }

    /// The first step of the row. A person whom the ledger knows is looked up first, because another enrolment would
    /// change their insurance and end their relations.
    async fn first_step(&self, agency: &Agency, presence: Presence) -> Result<Step, CliError> {
        if !agency.scope.contains(&self.area) {
            return Ok(rejected(tr!("the area {} does not belong to {}", self.area, agency.scope.code)));
        }
        if presence == Presence::NotEnrolled {
            return Ok(Step::Enrol);
        }
        let is_in_force = self.status != Some(Status::Stopped);
        let may_replace = |person: &v1::Person| {
            agency.scope.insures(person)
                && (is_in_force || self.names_area_of(person) && person.insurance() == self.insurance)
        };
        let is_between_jobs = agency.has_level(ledger::level::INSURANCE_ORDER)
            && presence.insurance().is_some_and(Present::is_between_jobs);
        let step = match agency.person(self.person).await? {
            Some(person) if person.provisional && may_replace(&person) => return Ok(Step::Enrol),
            Some(person) if self.names_area_of(&person) => self.step_for_enrolled(&person),
            // An enrolment would end her relations, although she has no new job, or has only moved within the province.
            person
                if is_between_jobs
                    && (!self.is_normal()
                        || person.as_ref().is_some_and(|person| agency.scope.insures(person))) =>
            {
                rejected(tr!("the person is between two jobs: load the row with --update"))
            }
            _ if is_in_force && !matches!(presence, Presence::InForce(_)) => Step::Enrol,
            _ => rejected(tr!("the person is insured in another area")),
        };
        // Only an update can tell if its file is older than the last export.
        Ok(match step {
            Step::Enrol | Step::SetStatus { .. } if agency.has_exports => {
                rejected(tr!("your daily exports keep this person current: load the row with --update"))
            }
            step => step,
        })
    }

    /// The step for a person whom the ledger has in the row's area.
    fn step_for_enrolled(&self, person: &v1::Person) -> Step {
        let status = person.status();
        if matches!(status, Status::Terminated | Status::Deceased) {
            rejected(tr!("in the ledger, the person's insurance has ended"))
        } else if person.insurance() != self.insurance {
            rejected(tr!("the ledger has the person with the insurance {}", person.insurance))
        } else if self.retired.is_some_and(|retired| retired != person.retired) {
            rejected(tr!("the ledger differs in whether the person is retired"))
        } else if self.status.is_none_or(|wanted| wanted == status) {
            Step::Finished(Verdict::AlreadyPresent(self.person.to_string()))
        } else if status == Status::Normal {
            Step::SetStatus { was_just_enrolled: false }
        } else {
            rejected(tr!("the ledger has the person with another status"))
        }
    }

    fn enrolment(&self) -> Call {
        let person = self.person.to_string();
        let area = self.area.clone();
        let retired = self.retired == Some(true);
        Call::EnrolPerson(v1::EnrolPerson { person, insurance: self.insurance.into(), area, retired })
    }

    fn status_change(&self) -> Call {
        let status = self.status.unwrap_or(Status::Normal).into();
        Call::SetInsuranceStatus(v1::SetInsuranceStatus { person: self.person.to_string(), status })
    }
}

fn rejected(reason: String) -> Step {
    Step::Finished(Verdict::Rejected(reason))
}

/// The column with the area. An export may also have the place of insurance, which is often a district.
pub(crate) fn area_column(rows: &BookRows) -> &'static str {
    rows.first_of(&["area", "poolarea_no", "insuplc_admdvs"]).unwrap_or("area")
}

/// True for a record that the platform keeps, although it was withdrawn.
pub(crate) fn is_void(rows: &BookRows) -> Result<bool, String> {
    let words: &[(bool, &[&str])] = &[(false, &["", "1", "有效", "是"]), (true, &["0", "无效", "否"])];
    rows.word("vali_flag", || tr!("1 for a valid row, or 0 for a void one"), words)
}

/// The code of an area, from the code or the name.
pub(crate) fn parse_area(text: &str) -> Option<String> {
    if wire::area_from_proto("", text).is_ok() {
        return Some(text.to_owned());
    }
    areas().find(|(_, name)| *name == text.trim_end_matches('市')).map(|(code, _)| code.to_owned())
}

/// True for the categories of retired persons: the codes 12xx, and their names.
pub(crate) fn is_retired(category: &str) -> bool {
    category.starts_with("12") || category.contains("退休") && !category.contains("未退休")
}
