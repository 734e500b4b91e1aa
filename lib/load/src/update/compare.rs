//! The comparison of a file with the ledger: its rows are sorted by person, and many persons are looked up at a time.

use super::change::{Change, ChangeKind, ChangedPerson};
use super::conflicts::Conflict;
use super::order::Statement;
use super::plan::{Plan, Planner, insured_elsewhere, registered_as_dead};
use super::row::{Columns, Facts};
use super::{RejectedLine, UnknownPersons, Update, UpdatePlan, UpdateTally};
use crate::agency::{Agency, MAX_PERSONS_PER_SEARCH, Presence, describe_refusal, optional, run_concurrently};
use crate::book::cells::PERSON;
use crate::sorter::{ExternalSorter, SortedRows};
use client::v1::event::Kind;
use client::{Outcome, Reason, v1};
use futures::{StreamExt, TryStreamExt, stream};
use ledger::level;
use runtime::CliError;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::pin::pin;
use uuid::Uuid;

/// The most persons that are being looked up.
const MAX_CONCURRENT_LOOKUPS: usize = 128;

/// A row whose person can be read. Such rows are ordered by person, then by line.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
struct PersonLine {
    person: uuid::Bytes,
    line: u64,
    /// The error is the reason why the other cells cannot be read.
    facts: Result<Facts, String>,
}

/// The two rounds of lookups. A file may have a person under several ids, whose rows must be judged together.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    /// By the ids of the file. It puts off the persons who have several ids.
    FileIds,
    /// These persons, by their current ids.
    CurrentIds,
}

/// The result of looking a person up.
enum Finding {
    PutOff { current_id: Uuid },
    Judged { ends_relations: bool, plan: Result<Plan, String> },
}

pub(super) async fn compare(update: &Update<'_>) -> Result<UpdatePlan, CliError> {
    let Update { book, checked, agency, observer, .. } = *update;
    let mut plan = UpdatePlan {
        tally: UpdateTally::default(),
        ended: 0,
        added: 0,
        changed: ExternalSorter::beside(&book.path),
        rejected: ExternalSorter::beside(&book.path),
        conflicts: ExternalSorter::beside(&book.path),
    };
    let (mut lines, areas) = sort_by_person(update, &mut plan)?;
    let pools = pools(agency, areas).await?;
    let columns = Columns::of(&book.rows()?);
    let planner = &Planner {
        scope: &agency.scope,
        columns,
        pools,
        keeps_offices: agency.has_level(level::MERGERS_KEEP_OFFICES),
        has_order: agency.has_level(level::INSURANCE_ORDER),
        today: wire::format_day(agency.clock.today()),
    };

    let mut pass = observer.begin_pass(tr!("comparing with the ledger"), Some(checked.count));
    for round in [Round::FileIds, Round::CurrentIds] {
        let mut sorted = std::mem::replace(&mut lines, ExternalSorter::beside(&book.path)).into_sorted()?;
        let persons = stream::iter(std::iter::from_fn(|| next_person(&mut sorted).transpose()));
        let searched = persons.chunks(MAX_PERSONS_PER_SEARCH).then(|persons| async move {
            let persons = persons.into_iter().collect::<Result<Vec<_>, _>>()?;
            let ids: Vec<Uuid> = persons.iter().map(|rows| Uuid::from_bytes(rows[0].person)).collect();
            let presence = agency.presence(&ids).await?;
            Ok::<_, CliError>(stream::iter(persons.into_iter().zip(presence).map(Ok::<_, CliError>)))
        });
        let lookups = searched.try_flatten().map(|searched| async move {
            let (rows, presence) = searched?;
            Ok::<_, CliError>((look_up(update, planner, &rows, presence, round).await?, rows))
        });
        let mut findings = pin!(lookups.buffer_unordered(MAX_CONCURRENT_LOOKUPS));
        while let Some((finding, rows)) = findings.try_next().await? {
            match finding {
                Finding::PutOff { current_id } => {
                    let person = current_id.into_bytes();
                    rows.into_iter().try_for_each(|row| lines.add(PersonLine { person, ..row }))?;
                }
                Finding::Judged { ends_relations, plan: of_person } => {
                    plan.ended += u64::from(ends_relations);
                    plan.added += u64::from(!ends_relations && of_person.as_ref().is_ok_and(Plan::only_adds));
                    plan.add(rows, of_person)?;
                }
            }
            pass.set(plan.tally.rows());
        }
    }
    Ok(plan)
}

/// Reads the file, and counts the rows that need no lookup in `plan`. Returns the others, and the areas of the province
/// that they name.
fn sort_by_person(
    update: &Update<'_>,
    plan: &mut UpdatePlan,
) -> Result<(ExternalSorter<PersonLine>, BTreeSet<String>), CliError> {
    let mut lines = ExternalSorter::beside(&update.book.path);
    let mut areas = BTreeSet::new();
    let mut rows = update.book.rows()?;
    let mut pass = update.observer.begin_pass(tr!("sorting"), Some(update.checked.count));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        pass.set(count);
        let line = rows.line();
        let Some(facts) = Facts::read(&rows).transpose() else {
            plan.tally.passed_over += 1;
            continue;
        };
        if let Ok(Facts { area: Some(area), .. }) = &facts
            && area.starts_with(update.agency.scope.province())
        {
            areas.insert(area.clone());
        }
        match rows.person(PERSON) {
            Ok(person) => lines.add(PersonLine { person: person.into_bytes(), line, facts })?,
            Err(reason) => plan.reject(line, reason)?,
        }
    }
    update.book.check_unchanged()?;
    Ok((lines, areas))
}

/// For each of these areas that is registered, the area as which it counts now (rule `area-merger`).
async fn pools(agency: &Agency, areas: BTreeSet<String>) -> Result<HashMap<String, String>, CliError> {
    let month = &wire::format_month(agency.clock.today().month());
    let lookups = areas.into_iter().map(|area| async move {
        let mut pool = area.clone();
        while let Some(record) = optional(agency.reader().area(&pool).await)? {
            match record.pool {
                Some(next) if record.merged_from.is_some_and(|from| from <= *month) => pool = next,
                _ => return Ok(Some((area, pool))),
            }
        }
        Ok(None)
    });
    Ok(run_concurrently(lookups).await?.into_iter().flatten().collect())
}

/// All rows of the next person.
fn next_person(sorted: &mut SortedRows<PersonLine>) -> Result<Option<Vec<PersonLine>>, CliError> {
    let Some(first) = sorted.next().transpose()? else { return Ok(None) };
    let person = first.person;
    let mut rows = vec![first];
    while let Some(row) = sorted.next_if(|row| row.person == person)? {
        rows.push(row);
    }
    Ok(Some(rows))
}

async fn look_up(
    update: &Update<'_>,
    planner: &Planner<'_>,
    rows: &[PersonLine],
    presence: Presence,
    round: Round,
) -> Result<Finding, CliError> {
    let id = Uuid::from_bytes(rows[0].person);
    let person = if presence == Presence::NotEnrolled { None } else { update.agency.person(id).await? };
    if let Some(v1::Person { person, former_ids, .. }) = &person
        && round == Round::FileIds
        && !former_ids.is_empty()
        && let Ok(current_id) = person.parse()
    {
        return Ok(Finding::PutOff { current_id });
    }
    let is_unknown = person.is_none() && matches!(presence, Presence::NotEnrolled | Presence::Untold);
    if is_unknown && update.unknown == UnknownPersons::LeaveOut {
        return Ok(Finding::Judged { ends_relations: false, plan: Ok(Plan::LeftOut) });
    }

    // A row that cannot be read may be the one that counts, so nothing follows from the others.
    let statements = rows.iter().map(|row| match &row.facts {
        Ok(facts) => Ok(Statement { line: row.line, facts: facts.clone() }),
        Err(_) => Err(tr!("line {} has the same person, and cannot be read", row.line)),
    });
    let plan =
        statements.collect::<Result<_, _>>().and_then(|rows| planner.plan(rows, person.as_ref(), presence));
    let Ok(Plan::Changes { changes, line }) = &plan else {
        return Ok(Finding::Judged { ends_relations: false, plan });
    };

    let mut ends_relations = changes.iter().any(|change| change.kind().ends_insurance());
    match changes.first() {
        Some(Change::Enrol { kind: ChangeKind::Confirmed, insurance, .. }) => {
            ends_relations |= person.is_some_and(|person| person.insurance() != *insurance);
        }
        // The record is another agency's, so only a forecast tells what the enrolment would do.
        Some(enrolment @ Change::Enrol { kind: ChangeKind::Arrived | ChangeKind::Enrolled, .. })
            if presence != Presence::NotEnrolled =>
        {
            match update.agency.forecast(enrolment.call(id)).await? {
                Outcome::Done(receipt) => {
                    ends_relations |= receipt
                        .events
                        .iter()
                        .any(|event| matches!(event.kind, Some(Kind::RelationReleased(_))));
                }
                outcome => {
                    let row =
                        rows.iter().find(|row| row.line == *line).expect("the plan has one of the rows");
                    return Ok(Finding::Judged {
                        ends_relations: false,
                        plan: row.facts.clone().and_then(|row| plan_after_refusal(&outcome, row)),
                    });
                }
            }
        }
        _ => {}
    }
    Ok(Finding::Judged { ends_relations, plan })
}

/// What becomes of the rows of a person whom the ledger would not enrol.
fn plan_after_refusal(outcome: &Outcome, row: Facts) -> Result<Plan, String> {
    let Outcome::Refused(refused) = outcome else { return Err(insured_elsewhere()) };
    match refused.reason {
        Reason::PersonDeceased if row.status == v1::InsuranceStatus::Deceased => Ok(Plan::LeftOut),
        Reason::PersonDeceased => Err(registered_as_dead()),
        Reason::PersonEnrolled => Ok(Plan::Conflict(row)),
        _ => Err(describe_refusal(refused)),
    }
}

impl UpdatePlan {
    /// Records what follows from the rows of one person.
    fn add(&mut self, rows: Vec<PersonLine>, plan: Result<Plan, String>) -> Result<(), CliError> {
        match plan {
            Ok(Plan::LeftOut) => self.tally.left_out += rows.len() as u64,
            Ok(Plan::PassedOver) => self.tally.passed_over += rows.len() as u64,
            Ok(Plan::Conflict(facts)) => {
                self.conflicts.add(Conflict::new(rows[0].person, facts))?;
                self.add(rows, Err(insured_elsewhere()))?;
            }
            Ok(Plan::Changes { line, changes }) => {
                self.tally.passed_over += rows.len() as u64 - 1;
                if changes.is_empty() {
                    self.tally.unchanged += 1;
                    return Ok(());
                }
                self.tally.changed += 1;
                self.tally.count_changes(&changes);
                let other_lines = rows.iter().map(|row| row.line).filter(|other| *other != line).collect();
                self.changed.add(ChangedPerson { line, other_lines, person: rows[0].person, changes })?;
            }
            Err(reason) => {
                for row in rows {
                    self.reject(row.line, row.facts.err().unwrap_or_else(|| reason.clone()))?;
                }
            }
        }
        Ok(())
    }

    fn reject(&mut self, line: u64, reason: String) -> Result<(), CliError> {
        self.tally.rejected += 1;
        self.rejected.add(RejectedLine { line, reason })
    }
}
