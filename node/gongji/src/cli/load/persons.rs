//! A row of persons: an enrolment, and then the status if it is not normal.

use super::agency::{Agency, each, explained};
use super::row::{LoadRow, Verdict};
use crate::book::BookRows;
use crate::book::cells::{PERSON, YES_OR_NO};
use crate::cli_error::CliError;
use crate::provinces::areas;
use client::v1::transaction::Call;
use client::{Insurance, InsuranceStatus as Status, Reason, v1};
use uuid::Uuid;

const INSURANCES: &[(Insurance, &[&str])] = &[
    (
        Insurance::Employee,
        &["310", "employee", "职工", "职工医保", "职工基本医疗保险", "城镇职工基本医疗保险"],
    ),
    (
        Insurance::Resident,
        &["390", "resident", "居民", "居民医保", "城乡居民", "城乡居民医保", "城乡居民基本医疗保险"],
    ),
];
const STATUSES: &[(Status, &[&str])] = &[
    (Status::Normal, &["1", "normal", "正常", "正常参保", "参保", "参保缴费"]),
    (Status::Stopped, &["2", "stopped", "停保", "暂停", "暂停参保", "暂停缴费", "中断"]),
    (Status::Arrears, &["arrears", "欠费"]),
    (Status::Frozen, &["frozen", "冻结"]),
    (Status::Terminated, &["4", "terminated", "deceased", "终止", "终止参保", "死亡"]),
];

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
    /// The status is missing. True if the enrolment was done just now.
    SetStatus(bool),
    Ended(Verdict),
}

impl LoadRow for PersonRow {
    const NAME: &str = "persons";
    const TABLES: &[&[&str]] = &[&["certno", "insurance", "area"], &["person", "insurance", "area"]];
    const AMOUNTS: &[&str] = &[];
    const IN_FLIGHT: usize = 4;

    fn read(rows: &BookRows) -> Result<PersonRow, String> {
        let person = rows.person(PERSON)?;
        let insurance =
            rows.word("insurance", || tr!("310 for employees, or 390 for residents"), INSURANCES)?;
        let area = rows.value("area", || tr!("the six digits of a pooling area, such as 320500"), area)?;
        let status = || rows.word("status", || tr!("normal, stopped, arrears or frozen"), STATUSES);
        let status = rows.has("status").then(status).transpose()?;
        if status == Some(Status::Terminated) {
            return Err(rows.wrong("status", &tr!("an insurance that has ended is not loaded")));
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

    async fn prepare(agency: &mut Agency, rows: u64) -> Result<(), CliError> {
        agency.list_known(rows, |_| true).await
    }

    async fn load(agency: &Agency, rows: &[PersonRow]) -> Result<Vec<Verdict>, CliError> {
        let mut steps = each(rows.iter().map(|row| row.first_step(agency))).await?;
        let open = rows.iter().enumerate().filter(|(place, _)| matches!(steps[*place], Step::Enrol));
        let mut known = Vec::new();
        for (place, answer) in
            agency.submit(open.map(|(place, row)| (place, row.enrolment())).collect()).await?
        {
            match answer {
                Ok(_) if rows[place].is_normal() => steps[place] = Step::Ended(Verdict::Loaded),
                Ok(_) => steps[place] = Step::SetStatus(true),
                Err(refused) if refused.reason == Reason::PersonEnrolled => known.push(place),
                Err(refused) if refused.reason == Reason::TransferNeeded => {
                    steps[place] = rejected(tr!(
                        "the person's account has money in another area: it must be transferred, or debited there"
                    ));
                }
                Err(refused) => steps[place] = rejected(explained(&refused)),
            }
        }
        let persons = each(known.iter().map(|place| agency.person(rows[*place].person))).await?;
        for (place, person) in known.into_iter().zip(persons) {
            steps[place] = match person.filter(|person| person.area == rows[place].area) {
                Some(person) => rows[place].compared(&person),
                None => rejected(tr!("the person is insured in another area")),
            };
        }
        let open = rows.iter().enumerate().filter(|(place, _)| matches!(steps[*place], Step::SetStatus(_)));
        for (place, answer) in
            agency.submit(open.map(|(place, row)| (place, row.setting())).collect()).await?
        {
            steps[place] = Step::Ended(match answer {
                Ok(_) => Verdict::Loaded,
                Err(refused) if refused.reason == Reason::StatusUnchanged => {
                    Verdict::There(rows[place].person.to_string())
                }
                Err(refused) if matches!(steps[place], Step::SetStatus(true)) => Verdict::Partly(tr!(
                    "the person is enrolled, but not with this status: {}",
                    explained(&refused)
                )),
                Err(refused) => Verdict::Rejected(explained(&refused)),
            });
        }
        let verdict =
            |step| if let Step::Ended(verdict) = step { verdict } else { unreachable!("it was answered") };
        Ok(steps.into_iter().map(verdict).collect())
    }
}

impl PersonRow {
    fn is_normal(&self) -> bool {
        self.status.is_none_or(|status| status == Status::Normal)
    }

    /// Looks up a person who may be known. An enrolment would change the insurance, and end the relations.
    async fn first_step(&self, agency: &Agency) -> Result<Step, CliError> {
        if !agency.scope.has(&self.area) {
            return Ok(rejected(tr!("the area {} does not belong to {}", self.area, agency.scope.0)));
        }
        // Residents have no account, so the list of accounts lacks them.
        let may_be_resident = self.insurance == Insurance::Employee && !self.is_normal();
        if !agency.may_know(self.person) && !may_be_resident {
            return Ok(Step::Enrol);
        }
        Ok(match agency.person(self.person).await? {
            Some(person) if person.area == self.area => self.compared(&person),
            Some(_) if !self.is_normal() => rejected(tr!("the person is insured in another area")),
            _ => Step::Enrol,
        })
    }

    /// The step for a person whom the ledger has in the row's area.
    fn compared(&self, person: &v1::Person) -> Step {
        let status = person.status();
        if matches!(status, Status::Terminated | Status::Deceased) {
            rejected(tr!("in the ledger, the person's insurance has ended"))
        } else if person.insurance() != self.insurance {
            rejected(tr!("the ledger has the person with the insurance {}", person.insurance))
        } else if self.retired.is_some_and(|retired| retired != person.retired) {
            rejected(tr!("the ledger differs in whether the person is retired"))
        } else if self.status.is_none_or(|wanted| wanted == status) {
            Step::Ended(Verdict::There(self.person.to_string()))
        } else if status == Status::Normal {
            Step::SetStatus(false)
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

    fn setting(&self) -> Call {
        let status = self.status.unwrap_or(Status::Normal).into();
        Call::SetInsuranceStatus(v1::SetInsuranceStatus { person: self.person.to_string(), status })
    }
}

fn rejected(reason: String) -> Step {
    Step::Ended(Verdict::Rejected(reason))
}

/// The code of an area, from the code or the name.
fn area(text: &str) -> Option<String> {
    if node::wire::area_from_proto("", text).is_ok() {
        return Some(text.to_owned());
    }
    areas().find(|(_, name)| *name == text.trim_end_matches('市')).map(|(code, _)| code.to_owned())
}

/// True for the categories of retired persons: the codes 12xx, and their names.
fn is_retired(category: &str) -> bool {
    category.starts_with("12") || category.contains("退休") && !category.contains("未退休")
}
