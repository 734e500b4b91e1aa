//! A row of persons: an enrolment, and then the status if it is not normal.

use crate::agency::{Agency, EnrolmentState, describe_refusal, run_concurrently};
use crate::kinds::{self, PERSON};
use crate::row::{LoadRow, ReadRow, Verdict};
use crate::table::{Rows, Table};
use crate::update::InsuranceFacts;
use client::v1::transaction::Call;
use client::{Insurance, InsuranceStatus as Status, Outcome, Reason, v1};
use ledger::rules::insurer::CurrentInsurance;
use program::CliError;
use spreadsheet::Kind;
use std::time::UNIX_EPOCH;
use uuid::Uuid;

/// A person with their insurance.
pub struct PersonRow {
    person: Uuid,
    insurance: Insurance,
    area: String,
    /// None if the file has no such column.
    status: Option<Status>,
    retired: Option<bool>,
}

enum Step {
    Enrol,
    /// The person is enrolled, but not yet with the row's status.
    SetStatus {
        was_just_enrolled: bool,
    },
    Finished(Verdict),
}

impl ReadRow for PersonRow {
    const KIND: &Kind<'_> = &kinds::PERSONS;

    fn read(rows: &Rows) -> Result<PersonRow, String> {
        let person = rows.person(PERSON)?;
        let InsuranceFacts { insurance, area, status, retired, .. } =
            InsuranceFacts::read(rows)?.unwrap_or_default();
        if matches!(status, Status::Terminated | Status::Deceased) {
            return Err(rows.cell_error("status", &tr!("an insurance that has ended is not loaded")));
        }
        let Some(area) = area.filter(|_| insurance != Insurance::Unspecified) else {
            return Err(tr!("an enrolment needs a basic insurance, 310 or 390, and its area"));
        };
        let status = rows.has("status").then(|| rows.filled("status").map(|_| status)).transpose()?;
        Ok(PersonRow { person, insurance, area, status, retired })
    }
}

impl LoadRow for PersonRow {
    const NAME: &str = "persons";
    const TABLE: v1::ExportTable = v1::ExportTable::Enrolments;
    const MAX_BATCHES_IN_FLIGHT: usize = 4;

    async fn prepare(agency: &mut Agency, _table: &Table) -> Result<(), CliError> {
        if agency.has_rule_level(ledger::level::EXPORT_REPORTS) {
            // Probe for earlier exports: the ledger refuses a report dated 1970 if it has a later one.
            let report = v1::ReportExport { written_at: Some(UNIX_EPOCH.into()), ..Default::default() };
            let outcome = agency.forecast(Call::ReportExport(report)).await?;
            agency.has_exports =
                matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::EffectiveInPast);
        }
        Ok(())
    }

    async fn load(agency: &Agency, rows: &[PersonRow]) -> Result<Vec<Verdict>, CliError> {
        let presence =
            agency.enrolment_states(&rows.iter().map(|row| row.person).collect::<Vec<_>>()).await?;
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

/// Enrols the persons whose next step is `Enrol`, and advances their steps.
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
            Some(person) if rows[index].matches_area_of(&person) => rows[index].step_for_enrolled(&person),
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
    fn matches_area_of(&self, person: &v1::Person) -> bool {
        self.area == person.area || self.area == person.office
    }

    fn is_normal(&self) -> bool {
        self.status.is_none_or(|status| status == Status::Normal)
    }

    /// The first step of the row. A person whom the ledger knows is looked up first, because another
    /// enrolment would change their insurance and end their relations.
    async fn first_step(&self, agency: &Agency, presence: EnrolmentState) -> Result<Step, CliError> {
        if !agency.scope.contains(&self.area) {
            return Ok(rejected(tr!("the area {} does not belong to {}", self.area, agency.scope.code)));
        }
        if presence == EnrolmentState::NotEnrolled {
            return Ok(Step::Enrol);
        }
        let is_in_force = self.status != Some(Status::Stopped);
        let may_replace = |person: &v1::Person| {
            agency.scope.insures(person)
                && (is_in_force || self.matches_area_of(person) && person.insurance() == self.insurance)
        };
        let is_between_jobs = agency.has_rule_level(ledger::level::INSURANCE_ORDER)
            && presence.insurance().is_some_and(CurrentInsurance::is_between_jobs);
        let step = match agency.person(self.person).await? {
            Some(person) if person.provisional && may_replace(&person) => return Ok(Step::Enrol),
            Some(person) if self.matches_area_of(&person) => self.step_for_enrolled(&person),
            // An enrolment would end the person's relations, although they have no new job, or have only
            // moved within the province.
            person
                if is_between_jobs
                    && (!self.is_normal()
                        || person.as_ref().is_some_and(|person| agency.scope.insures(person))) =>
            {
                rejected(tr!("the person is between two jobs: load the row with --update"))
            }
            _ if is_in_force && !matches!(presence, EnrolmentState::InForce(_)) => Step::Enrol,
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
