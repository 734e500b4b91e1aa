//! The comparison of a file with the ledger: its rows are sorted by person, and many persons are looked up at
//! a time.

use super::change::{Change, ChangedPerson};
use super::conflicts::Conflict;
use super::former::{FormerDocument, FormerDocumentOwners};
use super::look_up::{LookupResult, PersonLine, PersonLookup, Round};
use super::plan::{Plan, Planner, insured_elsewhere_message};
use super::row::{HeadingSummary, InsuranceFacts};
use super::{RejectedLine, Update, UpdatePlan, UpdateTally};
use crate::agency::{Agency, EnrolmentState, MAX_PERSONS_PER_SEARCH, none_if_not_found, run_concurrently};
use crate::kinds::PERSON;
use crate::sorter::ExternalSorter;
use futures::{StreamExt, TryStreamExt, stream};
use ledger::level;
use program::{CliError, Exit};
use std::collections::{BTreeSet, HashMap};
use std::pin::pin;
use uuid::Uuid;

const MAX_CONCURRENT_LOOKUPS: usize = 128;

pub(super) async fn compare(update: &Update<'_>) -> Result<UpdatePlan, CliError> {
    let Update { table, agency, observer, .. } = *update;
    let mut plan = UpdatePlan {
        tally: UpdateTally::default(),
        ended: 0,
        stopped: 0,
        added: 0,
        changed: ExternalSorter::beside(&table.path),
        rejected: ExternalSorter::beside(&table.path),
        conflicts: ExternalSorter::beside(&table.path),
        waiting: Vec::new(),
    };
    let claims = &FormerDocumentOwners::default();
    let (mut lines, areas) = sort_by_person(update, &mut plan, claims)?;
    let pools = pools(agency, areas).await?;
    let is_of_other_cities = !pools.is_empty()
        && !pools.iter().any(|(area, pool)| agency.scope.contains(area) || agency.scope.contains(pool));
    let columns = HeadingSummary::of(table.header());
    let planner = &Planner {
        scope: &agency.scope,
        columns,
        pools,
        keeps_offices: agency.has_rule_level(level::MERGERS_KEEP_OFFICES),
        has_order: agency.has_rule_level(level::INSURANCE_ORDER),
        today: wire::format_day(agency.clock.today()),
    };

    let mut pass = observer.begin_pass(tr!("comparing with the ledger"), Some(table.count()));
    for round in [Round::FileIds, Round::CurrentIds] {
        let mut sorted = std::mem::replace(&mut lines, ExternalSorter::beside(&table.path)).into_sorted()?;
        let persons = stream::iter(std::iter::from_fn(|| sorted.next_group(|row| row.person).transpose()));
        let searched = persons.chunks(MAX_PERSONS_PER_SEARCH).then(|persons| async move {
            let persons = persons.into_iter().collect::<Result<Vec<_>, _>>()?;
            let presence = look_up_enrolments(agency, &persons).await?;
            Ok::<_, CliError>(stream::iter(persons.into_iter().zip(presence).map(Ok::<_, CliError>)))
        });
        let lookups = searched.try_flatten().map(|searched| async move {
            let (rows, (presence, formers)) = searched?;
            let finding =
                PersonLookup { update, planner, claims, rows: &rows, round }.run(presence, &formers).await?;
            Ok::<_, CliError>((finding, rows))
        });
        let mut findings = pin!(lookups.buffer_unordered(MAX_CONCURRENT_LOOKUPS));
        while let Some((finding, rows)) = findings.try_next().await? {
            if !matches!(finding, LookupResult::Superseded) {
                claims.mark_as_current(rows[0].person);
            }
            match finding {
                LookupResult::Superseded => plan.add(rows, Ok(Plan::PassedOver))?,
                LookupResult::PutOff { current_id } => {
                    let person = current_id.into_bytes();
                    let is_replaced = person != rows[0].person;
                    rows.into_iter()
                        .try_for_each(|row| lines.add(PersonLine { person, is_replaced, ..row }))?;
                }
                LookupResult::Judged { ends_relations, plan: of_person, waiting } => {
                    plan.tally.waiting += waiting.len() as u64;
                    plan.waiting.extend(waiting);
                    plan.ended += u64::from(ends_relations);
                    plan.added += u64::from(!ends_relations && of_person.as_ref().is_ok_and(Plan::only_adds));
                    plan.add(rows, of_person)?;
                }
            }
            pass.set(plan.tally.rows());
        }
    }
    if is_of_other_cities && plan.tally.left_out + plan.tally.passed_over == plan.tally.rows() {
        let message = tr!(
            "{place} has only persons of other areas than {area}; nothing was sent",
            table.path.display(),
            agency.scope.code
        );
        return Err(
            CliError::new(Exit::Refused, message).next(tr!("load it with the certificate of its own area"))
        );
    }
    Ok(plan)
}

/// For each person's rows: whether the person is enrolled, and which of the former documents in the rows are.
async fn look_up_enrolments(
    agency: &Agency,
    persons: &[Vec<PersonLine>],
) -> Result<Vec<(EnrolmentState, Vec<(FormerDocument, EnrolmentState)>)>, CliError> {
    let formers = |rows: &[PersonLine]| rows.iter().filter_map(|row| row.former).collect::<Vec<_>>();
    let own_ids = persons.iter().map(|rows| rows[0].person);
    let former_ids = persons.iter().flat_map(|rows| formers(rows)).map(|former| former.id);
    let ids: Vec<Uuid> = own_ids.chain(former_ids).map(Uuid::from_bytes).collect();
    let presence = agency.enrolment_states(&ids).await?;
    let mut of_formers = presence[persons.len()..].iter().copied();
    let found = persons.iter().zip(&presence).map(|(rows, own)| {
        let formers = formers(rows).into_iter().zip(&mut of_formers);
        (*own, formers.filter(|(_, presence)| presence.is_enrolled()).collect())
    });
    Ok(found.collect())
}

/// Reads the file, and counts the rows that need no lookup in `plan`. Returns the others, and the areas of
/// the province that they name.
fn sort_by_person(
    update: &Update<'_>,
    plan: &mut UpdatePlan,
    claims: &FormerDocumentOwners,
) -> Result<(ExternalSorter<PersonLine>, BTreeSet<String>), CliError> {
    let mut lines = ExternalSorter::beside(&update.table.path);
    let mut areas = BTreeSet::new();
    let mut rows = update.table.rows()?;
    let mut pass = update.observer.begin_pass(tr!("sorting"), Some(update.table.count()));
    let mut count = 0;
    while rows.advance()? {
        count += 1;
        pass.set(count);
        let line = rows.line();
        let Some(facts) = rows.parse(InsuranceFacts::read).map(Option::flatten).transpose() else {
            plan.tally.passed_over += 1;
            continue;
        };
        if let Ok(InsuranceFacts { area: Some(area), .. }) = &facts
            && area.starts_with(update.agency.scope.province())
        {
            areas.insert(area.clone());
        }
        match rows.person(PERSON) {
            Ok(person) => {
                let former = FormerDocument::read(&rows, person);
                let is_former_unread = former.is_err();
                let (former, facts) = match former {
                    Ok(former) => (former, facts),
                    Err(reason) => (None, Err(reason)),
                };
                let person = person.into_bytes();
                former.iter().for_each(|former| claims.add(*former, person));
                lines.add(PersonLine {
                    person,
                    line,
                    facts,
                    former,
                    is_former_unread,
                    is_replaced: false,
                })?;
            }
            Err(reason) => {
                // Until this row is corrected, the former document's own row must not end the person's
                // relations.
                if let Ok(Some(former)) = FormerDocument::read(&rows, Uuid::nil()) {
                    claims.add_with_unknown_owner(former);
                }
                plan.reject(line, reason)?;
            }
        }
    }
    Ok((lines, areas))
}

/// Maps each of these areas that is registered to the pooling area that it belongs to after mergers (rule
/// `area-merger`).
async fn pools(agency: &Agency, areas: BTreeSet<String>) -> Result<HashMap<String, String>, CliError> {
    let month = &wire::format_month(agency.clock.today().month());
    let lookups = areas.into_iter().map(|area| async move {
        let mut pool = area.clone();
        while let Some(record) = none_if_not_found(agency.reader().area(&pool).await)? {
            match record.pool {
                Some(next) if record.merged_from.is_some_and(|from| from <= *month) => pool = next,
                _ => return Ok(Some((area, pool))),
            }
        }
        Ok(None)
    });
    Ok(run_concurrently(lookups).await?.into_iter().flatten().collect())
}

impl UpdatePlan {
    /// Records what follows from the rows of one person.
    fn add(&mut self, rows: Vec<PersonLine>, plan: Result<Plan, String>) -> Result<(), CliError> {
        match plan {
            Ok(Plan::LeftOut) => self.tally.left_out += rows.len() as u64,
            Ok(Plan::PassedOver) => self.tally.passed_over += rows.len() as u64,
            Ok(Plan::Conflict(facts)) => {
                self.conflicts.add(Conflict::new(rows[0].person, facts))?;
                self.add(rows, Err(insured_elsewhere_message()))?;
            }
            Ok(Plan::Changes { line, changes }) => {
                self.tally.passed_over += rows.len() as u64 - 1;
                if changes.is_empty() {
                    self.tally.unchanged += 1;
                    return Ok(());
                }
                self.tally.changed += 1;
                self.stopped += u64::from(Change::suspends_aid(&changes));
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
