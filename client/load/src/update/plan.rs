//! Decides what follows from the rows of one person, given the ledger's record. It calls no node.

use super::change::{Change, ChangeKind};
use super::order::{self, ParsedRow, matches_insurance_of};
use super::row::{HeadingSummary, InsuranceFacts};
use crate::agency::EnrolmentState;
use crate::scope::Scope;
use client::{Insurance, InsuranceStatus as Status, v1};
use ledger::command::InsuranceStatus;
use std::cmp::Ordering;
use std::collections::HashMap;

/// What to do about a person's rows, unless they are rejected.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Plan {
    /// The changes that follow from the row in this line. There may be none.
    Changes {
        line: u64,
        changes: Vec<Change>,
    },
    LeftOut,
    /// All rows rank below the insurance that the person has with this agency.
    PassedOver,
    /// Another agency insures the person, and a higher office must decide about this row.
    Conflict(InsuranceFacts),
}

impl Plan {
    /// True if the plan enrols an unknown person, or confirms a provisional enrolment. Neither overrides what
    /// an agency has reported.
    pub fn only_adds(&self) -> bool {
        let Plan::Changes { changes, .. } = self else { return false };
        matches!(
            changes[..],
            [Change::Enrol { kind: ChangeKind::Enrolled, .. }, ..]
                | [Change::Enrol { kind: ChangeKind::Confirmed, .. }]
        )
    }
}

pub(super) struct Planner<'a> {
    pub scope: &'a Scope,
    pub columns: HeadingSummary,
    /// Maps each registered area of the province that the file names to its pooling area after mergers.
    pub pools: HashMap<String, String>,
    /// Whether the rule level lets merged areas keep their offices, and whether it ranks insurances
    /// (`has_order`).
    pub keeps_offices: bool,
    pub has_order: bool,
    /// The present day, as `2026-10-03`.
    pub today: String,
}

impl Planner<'_> {
    /// Plans for a person with at least one row. `person` is none if the ledger shows none, which it also
    /// does for a person of another agency. The error is the reason for which all the rows are rejected.
    pub fn plan(
        &self,
        mut rows: Vec<ParsedRow>,
        person: Option<&v1::Person>,
        presence: EnrolmentState,
    ) -> Result<Plan, String> {
        let pool = person.map(|person| &person.area);
        let person = person.filter(|person| self.scope.insures(person)).map(at_offices);
        let person = person.as_ref();
        // If a merged pool has the code of a city, rows about former insurances in that city look like
        // current ones.
        let is_city = |code: &&String| proto::provinces::areas().any(|(area, _)| area == code.as_str());
        let shared_code =
            pool.filter(|pool| person.is_some_and(|person| person.area != **pool)).filter(is_city);
        let unclear =
            rows.iter().filter(|row| shared_code.is_some() && row.facts.area.as_ref() == shared_code);
        let unclear: Vec<u64> = unclear.map(|row| row.line).collect();
        for area in rows.iter_mut().filter_map(|row| row.facts.area.as_mut()) {
            let meant = match person {
                Some(person) if pool == Some(&*area) => Some(&person.area),
                _ => self.pools.get(area).filter(|_| !self.keeps_offices),
            };
            if let Some(meant) = meant {
                area.clone_from(meant);
            }
        }

        let has_death = rows.iter().any(|row| row.facts.status == Status::Deceased);
        let is_elsewhere = person.is_none() && presence.is_enrolled();
        // The file may be that of another province.
        let areas: Vec<&String> = rows.iter().filter_map(|row| row.facts.area.as_ref()).collect();
        if is_elsewhere && areas.iter().all(|area| !area.starts_with(self.scope.province())) {
            areas.first().map_or(Ok(()), |area| self.check_area(area))?;
        }
        let stopped_in_other_area = person.and_then(|person| self.stopped_in_other_area(&rows, person));
        if is_elsewhere && !has_death {
            rows.retain(|row| order::weigh(&row.facts, presence.insurance()) != Some(Ordering::Less));
        } else if let Some((person, present)) = person.zip(presence.insurance())
            && self.has_order
            && !has_death
        {
            self.check_areas(&rows, person)?;
            order::drop_outranked_rows(&mut rows, person, present);
        }
        if rows.is_empty() {
            return Ok(if is_elsewhere { Plan::LeftOut } else { Plan::PassedOver });
        }

        let ParsedRow { line, facts } = order::prevailing_row(&rows, person)?;
        if let Some(person) = person.filter(|_| facts.status == Status::Terminated && unclear.contains(line))
        {
            return Err(ends_other_insurance_message(person));
        }
        if let Some((person, other_line)) = person.zip(stopped_in_other_area)
            && facts.status == Status::Terminated
            && person.status() != Status::Terminated
            && (!person.donors.is_empty() || presence.insurance().is_some_and(|present| present.is_donor))
        {
            return Err(tr!(
                "line {line} terminates the insurance, but line {other} has it stopped in another area. If the termination \
                 is the later one, load its row alone, which ends the relations. Otherwise send move_within_province",
                line,
                other_line
            ));
        }
        if is_elsewhere && let Some(plan) = self.plan_if_insured_elsewhere(facts, presence) {
            return Ok(plan);
        }
        if let Some(person) = person
            && let Some(area) = self.area_to_confirm(facts, person)
        {
            return Ok(Plan::Changes {
                line: *line,
                changes: self.confirmation_changes(facts, person, area)?,
            });
        }
        let changes = match person {
            Some(person) => Some(self.changes(facts, person)?),
            None => self.enrolment_changes(facts, presence)?,
        };
        Ok(changes.map_or(Plan::LeftOut, |changes| Plan::Changes { line: *line, changes }))
    }

    /// The line of a stopped insurance of the ledger's kind in another area of the province. The person may
    /// have moved there, which ends no relation, or may have left it long ago.
    fn stopped_in_other_area(&self, rows: &[ParsedRow], person: &v1::Person) -> Option<u64> {
        let is_next_door = |area: &String| *area != person.area && area.starts_with(self.scope.province());
        let is_stopped =
            |row: &InsuranceFacts| row.status == Status::Stopped && order::is_of_same_kind(row, person);
        let found = rows
            .iter()
            .find(|row| is_stopped(&row.facts) && row.facts.area.as_ref().is_some_and(is_next_door));
        found.map(|row| row.line)
    }

    /// Fails if the only rows that could match the ledger's insurance name no pooling area of the province,
    /// but a district, say. They would look like former insurances.
    fn check_areas(&self, rows: &[ParsedRow], person: &v1::Person) -> Result<(), String> {
        if rows.iter().any(|row| matches_insurance_of(&row.facts, person)) {
            return Ok(());
        }
        let similar = rows.iter().filter(|row| order::is_of_same_kind(&row.facts, person));
        similar.filter_map(|row| row.facts.area.as_ref()).try_for_each(|area| self.check_area(area))
    }

    /// True for an area of the scope, or one that was merged into it.
    fn has_area(&self, area: &str) -> bool {
        self.scope.contains(area) || self.pools.get(area).is_some_and(|pool| self.scope.contains(pool))
    }

    fn is_of_other_agency(&self, row: &InsuranceFacts) -> bool {
        row.area.as_ref().is_some_and(|area| area.starts_with(self.scope.province()) && !self.has_area(area))
    }

    /// The plan for another agency's person. None if the row may move her here. An unregistered death is
    /// never left out.
    fn plan_if_insured_elsewhere(&self, row: &InsuranceFacts, presence: EnrolmentState) -> Option<Plan> {
        let is_in_force = matches!(presence, EnrolmentState::InForce(_));
        let is_conflict = if row.status != Status::Deceased {
            let is_higher = order::weigh(row, presence.insurance()) == Some(Ordering::Greater);
            is_in_force && !is_higher && !self.is_of_other_agency(row)
        } else if presence.insurance().is_some_and(|present| present.status == InsuranceStatus::Deceased) {
            return Some(Plan::LeftOut);
        } else {
            is_in_force
                || self.is_of_other_agency(row)
                || row.area.is_none()
                || row.insurance == Insurance::Unspecified
        };
        is_conflict.then(|| Plan::Conflict(row.clone()))
    }

    /// The row's area, if the row confirms or corrects a provisional enrolment. A death is registered without
    /// confirmation.
    fn area_to_confirm<'a>(&self, row: &'a InsuranceFacts, person: &v1::Person) -> Option<&'a str> {
        let is_word =
            person.provisional && row.insurance != Insurance::Unspecified && row.status != Status::Deceased;
        row.area.as_deref().filter(|area| is_word && self.has_area(area))
    }

    /// The changes that replace a provisional enrolment with the row's data.
    fn confirmation_changes(
        &self,
        row: &InsuranceFacts,
        person: &v1::Person,
        area: &str,
    ) -> Result<Vec<Change>, String> {
        let has_ended = matches!(row.status, Status::Stopped | Status::Terminated);
        if has_ended && !matches_insurance_of(row, person) {
            return Err(ends_other_insurance_message(person));
        }
        self.check_area(area)?;

        let retired = row.retired.unwrap_or(person.retired);
        let area = area.to_owned();
        let mut changes =
            vec![Change::Enrol { kind: ChangeKind::Confirmed, insurance: row.insurance, area, retired }];
        if row.status == Status::Terminated {
            changes.push(Change::Terminate);
        } else {
            changes.extend(status_change(row, status_after_enrolment(person)));
        }
        Ok(changes)
    }

    /// The changes for a person who is not insured with the agency in the ledger. None if the person is left
    /// out.
    fn enrolment_changes(
        &self,
        row: &InsuranceFacts,
        presence: EnrolmentState,
    ) -> Result<Option<Vec<Change>>, String> {
        if self.is_of_other_agency(row) {
            return Ok(None);
        }
        let kind = match (row.status, presence.is_enrolled()) {
            (Status::Unspecified, true) => {
                return Err(tr!("the ledger has the person with another agency: give the row a status"));
            }
            (_, true) => ChangeKind::Arrived,
            (Status::Deceased | Status::Terminated, _) => return Ok(None),
            (Status::Stopped, _) => {
                return Err(tr!(
                    "the insurance is stopped, and the person is not in the ledger or is insured elsewhere: leave such \
                     rows out with --known-only, or enrol the person without --update"
                ));
            }
            _ => ChangeKind::Enrolled,
        };

        let Some(area) = row.area.clone().filter(|_| row.insurance != Insurance::Unspecified) else {
            return Err(tr!(
                "the person is not in the ledger or is insured elsewhere, and an enrolment needs the insurance and the area"
            ));
        };
        self.check_area(&area)?;
        let retired = row.retired == Some(true);
        let mut changes = vec![Change::Enrol { kind, insurance: row.insurance, area, retired }];
        if row.status == Status::Deceased {
            changes.extend(self.death_changes(row, &v1::Person::default())?);
        } else {
            changes.extend(status_change(row, Status::Normal));
        }
        Ok(Some(changes))
    }

    /// The changes for a person who is insured with the agency in the ledger.
    fn changes(&self, row: &InsuranceFacts, person: &v1::Person) -> Result<Vec<Change>, String> {
        let changes = match (row.status, person.status()) {
            (Status::Deceased, _) => return self.death_changes(row, person),
            (Status::Terminated | Status::Unspecified, Status::Terminated | Status::Deceased) => Vec::new(),
            (_, Status::Deceased) => return Err(death_registered_message()),
            (Status::Normal | Status::Arrears | Status::Stopped | Status::Terminated, Status::Frozen) => {
                return Err(tr!(
                    "the ledger has frozen the insurance, and only set_insurance_status lifts a freeze"
                ));
            }
            (Status::Terminated, _) if matches_insurance_of(row, person) => {
                self.columns.check_complete(row)?;
                vec![Change::Terminate]
            }
            (Status::Stopped, present)
                if present != Status::Terminated && !matches_insurance_of(row, person) =>
            {
                return Err(ends_other_insurance_message(person));
            }
            (Status::Terminated, _) => return Err(ends_other_insurance_message(person)),
            _ => self.insurance_changes(row, person)?,
        };
        if !changes.is_empty() && !person.transfer.is_empty() {
            return Err(tr!("a transfer of the insurance is open: load the row again when it has ended"));
        }
        Ok(changes)
    }

    fn death_changes(&self, row: &InsuranceFacts, person: &v1::Person) -> Result<Vec<Change>, String> {
        if row.died_on.as_ref().is_some_and(|day| *day > self.today) {
            return Err(tr!("the day of the death is in the future"));
        }
        let registration = (person.status() != Status::Deceased).then_some(Change::RegisterDeath);
        let day = row.died_on.clone().filter(|_| row.died_on != person.died_on);
        Ok(registration.into_iter().chain(day.map(|day| Change::DateDeath { day })).collect())
    }

    /// The changes for a row whose insurance has not ended. The move comes last, because an area's agency
    /// cannot act for a person who has left it, and because an open hold prevents it.
    fn insurance_changes(&self, row: &InsuranceFacts, person: &v1::Person) -> Result<Vec<Change>, String> {
        let mut changes = Vec::new();
        let mut area = &person.area;
        let mut status = person.status();

        let insurance =
            if row.insurance == Insurance::Unspecified { person.insurance() } else { row.insurance };
        let is_terminated = status == Status::Terminated;
        if is_terminated || insurance != person.insurance() {
            if !is_terminated {
                self.columns.check_complete(row)?;
            }
            if row.status == Status::Unspecified && status != Status::Normal {
                return Err(tr!(
                    "the kind of insurance changes, and the old status is not normal: give the row a status"
                ));
            }
            // An employee insurance begins where the account is (rule `person-one-insurance`).
            if let Some(account) = &person.account
                && insurance == Insurance::Employee
                && account.area != *area
                && self.has_area(&account.area)
            {
                area = &account.area;
                changes.extend((!is_terminated).then(|| Change::Move { to: area.clone() }));
            }
            let kind = if is_terminated { ChangeKind::InsuredAgain } else { ChangeKind::InsuranceChanged };
            changes.push(Change::Enrol { kind, insurance, area: area.clone(), retired: person.retired });
            status = status_after_enrolment(person);
        }

        if row.status == Status::Stopped && status != Status::Stopped {
            self.columns.check_no_unread_details(row)?;
        }
        changes.extend(status_change(row, status));
        changes.extend(row.retired.filter(|retired| *retired != person.retired).map(Change::SetRetired));
        let destination = row.area.as_ref().unwrap_or(&person.area);
        if destination != area {
            if *destination != person.area {
                self.check_area(destination)?;
            }
            changes.push(Change::Move { to: destination.clone() });
        }
        Ok(changes)
    }

    /// Fails unless the area is a pooling area of the province.
    fn check_area(&self, area: &str) -> Result<(), String> {
        if !area.starts_with(self.scope.province()) {
            Err(tr!(
                "the area {} is in another province: its agency enrols the person, or a transfer is needed",
                area
            ))
        } else if !self.pools.iter().any(|(named, pool)| named == area || pool == area) {
            Err(tr!(
                "the ledger has no pooling area {}: write the code of the pooling area, not of a district",
                area
            ))
        } else {
            Ok(())
        }
    }
}

/// A copy of the person in which each merged pooling area is replaced by the original office.
fn at_offices(person: &v1::Person) -> v1::Person {
    let mut person = person.clone();
    let account = person.account.as_mut().map(|account| (&mut account.area, &account.office));
    for (area, office) in account.into_iter().chain([(&mut person.area, &person.office)]) {
        if !office.is_empty() {
            area.clone_from(office);
        }
    }
    person
}

/// The status after a known person is enrolled. It is unspecified where it depends on the level of the rules.
fn status_after_enrolment(person: &v1::Person) -> Status {
    match person.status() {
        Status::Normal | Status::Terminated => Status::Normal,
        _ => Status::Unspecified,
    }
}

fn status_change(row: &InsuranceFacts, present: Status) -> Option<Change> {
    (row.status != Status::Unspecified && row.status != present).then_some(Change::SetStatus(row.status))
}

fn ends_other_insurance_message(person: &v1::Person) -> String {
    tr!(
        "the row stops or ends another insurance than the ledger's, which is {insurance} in {area}: export that one in \
         the same file",
        person.insurance,
        person.area
    )
}

pub(super) fn death_registered_message() -> String {
    tr!(
        "the ledger has registered the person's death. If that is false, the insuring province sends revoke_death"
    )
}

pub(super) fn insured_elsewhere_message() -> String {
    tr!(
        "conflict: the ledger has the person with another agency. Load the row again when that insurance has ended, or \
         have the file of conflicts decided"
    )
}
