//! The file of conflicts: an update writes it, and the national agency reviews and loads it. It has no
//! identity numbers, so it may leave the province.

use super::change::{Change, ChangeKind};
use super::row::InsuranceFacts;
use crate::agency::{describe_refusal, none_if_not_found};
use crate::kinds::PERSON;
use crate::output::format_time;
use crate::sorter::ExternalSorter;
use crate::table::{Rows, Table};
use client::{Caller, Client, Insurance, InsuranceStatus as Status, Outcome, Prepared, v1};
use program::files::{PartialFile, with_suffix, write_error};
use program::{CliError, Exit};
use prost_types::Timestamp;
use serde::{Deserialize, Serialize};
use spreadsheet::sheet::PlainCsvWriter;
use std::path::PathBuf;
use std::time::SystemTime;
use uuid::Uuid;

const HEADINGS: [&str; 8] =
    ["person", "insurance", "area", "status", "retired", "died_on", "accept", "exported_at"];

/// A row that contradicts another agency. Deaths sort first, because the dead person's card still pays.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct Conflict {
    is_alive: bool,
    person: uuid::Bytes,
    facts: InsuranceFacts,
}

impl Conflict {
    pub fn new(person: uuid::Bytes, facts: InsuranceFacts) -> Conflict {
        Conflict { is_alive: facts.status != Status::Deceased, person, facts }
    }
}

fn insurance_cells(insurance: Insurance, area: &str, status: Status) -> [String; 3] {
    let kind = (insurance != Insurance::Unspecified).then(|| i32::from(insurance).to_string());
    let word = status.as_str_name().trim_start_matches("INSURANCE_STATUS_").to_lowercase();
    [kind, Some(area.to_owned()), (status != Status::Unspecified).then_some(word)]
        .map(Option::unwrap_or_default)
}

/// Writes the file beside the export, if there are conflicts. An earlier one may have decisions, and is never
/// replaced.
pub(super) fn write(table: &Table, conflicts: ExternalSorter<Conflict>) -> Result<Option<PathBuf>, CliError> {
    let mut conflicts = conflicts.into_sorted()?.peekable();
    if conflicts.peek().is_none() {
        return Ok(None);
    }
    let first = table.path.with_extension("conflicts.csv");
    let temporary = with_suffix(&first, ".part");
    let unwritten = |error| write_error(&temporary, &error);
    let mut file = PartialFile::create(temporary.clone())?;
    let mut csv = PlainCsvWriter::new(file.writer());
    csv.write_row(&HEADINGS).map_err(unwritten)?;
    let exported_at = format_time(table.exported_at());
    for conflict in conflicts {
        let Conflict { person, facts, .. } = conflict?;
        let [kind, area, status] =
            insurance_cells(facts.insurance, &facts.area.unwrap_or_default(), facts.status);
        let retired = facts.retired.map_or("", |retired| if retired { "yes" } else { "no" });
        let id = Uuid::from_bytes(person).to_string();
        csv.write_row(&[
            &id,
            &kind,
            &area,
            &status,
            retired,
            &facts.died_on.unwrap_or_default(),
            "",
            &exported_at,
        ])
        .map_err(unwritten)?;
    }
    csv.finish().map_err(unwritten)?;
    let later = (2..=u32::MAX).map(|number| table.path.with_extension(format!("conflicts-{number}.csv")));
    file.persist_as_first_free([first].into_iter().chain(later))
}

/// What has become of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// It is not accepted, so the ledger stays as it is.
    Open,
    /// The ledger already agrees with the row.
    Settled,
    /// It is accepted, and was loaded unless this is a dry run.
    Accepted,
    Rejected(String),
}

/// A row, the ledger's record before the load, and the outcome.
pub struct Review {
    pub line: u64,
    pub person: Uuid,
    pub claim: String,
    pub ledger: String,
    pub decision: Decision,
}

/// Applies the national agency's decisions in a file of conflicts. It is safe to run again.
pub struct ConflictResolver {
    pub client: Client,
    pub clock: crate::ClusterClock,
    pub is_dry_run: bool,
}

/// A row of the file.
struct ConflictRow {
    line: u64,
    person: Uuid,
    facts: InsuranceFacts,
    is_accepted: bool,
    exported_at: Option<SystemTime>,
}

impl ConflictRow {
    fn read(rows: &Rows) -> Result<ConflictRow, String> {
        Ok(ConflictRow {
            line: rows.line(),
            is_accepted: rows.flag("accept")?,
            person: rows.person(PERSON)?,
            facts: InsuranceFacts::read(rows)?.unwrap_or_default(),
            exported_at: rows.exported_at()?,
        })
    }

    /// True if the person's insurance has moved since the row was exported. A reported death is never
    /// outdated.
    fn is_outdated(&self, person: &v1::Person) -> bool {
        let moved_at =
            person.moved_at.and_then(|time| SystemTime::try_from(Timestamp { nanos: 0, ..time }).ok());
        self.facts.status != Status::Deceased && moved_at > self.exported_at
    }
}

impl ConflictResolver {
    /// Loads the accepted rows. Sends nothing if a row is unreadable, or a person is accepted twice.
    pub async fn load(&self, table: &Table, mut show: impl FnMut(Review)) -> Result<(), CliError> {
        // Check the permission first: lookups without it just find nobody.
        self.client.forecast(&self.prepare(Uuid::max(), &Change::RegisterDeath)).await?;

        let mut claims = Vec::new();
        let mut accepted = std::collections::HashMap::new();
        table.for_each(|rows| {
            let claim = ConflictRow::read(rows)?;
            if claim.is_accepted
                && let Some(first) = accepted.insert(claim.person, claim.line)
            {
                return Err(tr!("lines {first} and {second} accept the same person", first, claim.line));
            }
            claims.push(claim);
            Ok(())
        })?;

        for claim in claims {
            let record = none_if_not_found(self.client.person(claim.person).await)?;
            let is_outdated = record.as_ref().is_some_and(|record| claim.is_outdated(record));
            let ConflictRow { line, person, facts, is_accepted, .. } = claim;
            let decision = match record.as_ref().map(|record| changes(&facts, record)) {
                None => Decision::Rejected(program::i18n::reason(client::Reason::PersonUnknown).to_string()),
                Some(Ok(changes)) if changes.is_empty() => Decision::Settled,
                _ if !is_accepted => Decision::Open,
                Some(Err(reason)) => Decision::Rejected(reason),
                Some(Ok(_)) if is_outdated => {
                    Decision::Rejected(tr!("the person has moved since this export: wait for the next file"))
                }
                Some(Ok(_)) if facts.died_on > Some(wire::format_day(self.clock.today())) => {
                    Decision::Rejected(tr!("the day of the death is in the future"))
                }
                Some(Ok(changes)) => self.send(person, &changes).await?,
            };
            let record = record.unwrap_or_default();
            let claim =
                insurance_cells(facts.insurance, &facts.area.unwrap_or_default(), facts.status).join(" ");
            let ledger = insurance_cells(record.insurance(), &record.area, record.status()).join(" ");
            show(Review { line, person, claim, ledger, decision });
        }
        Ok(())
    }

    fn prepare(&self, person: Uuid, change: &Change) -> Prepared {
        let transaction = v1::Transaction {
            request_id: self.clock.request_id().to_string(),
            caller: Some(v1::Caller::from(&Caller::National)),
            call: Some(change.call(person)),
            ..Default::default()
        };
        Prepared::new(&transaction).expect("a fresh request id is well-formed")
    }

    async fn send(&self, person: Uuid, changes: &[Change]) -> Result<Decision, CliError> {
        // Later changes depend on the first, so a dry run can try only the first.
        for change in changes.iter().take(if self.is_dry_run { 1 } else { usize::MAX }) {
            let prepared = self.prepare(person, change);
            let outcome = if self.is_dry_run {
                self.client.forecast(&prepared).await?.value
            } else {
                self.client.submit(&prepared).await?
            };
            match outcome {
                Outcome::Done(_) | Outcome::Reversed { .. } => {}
                Outcome::Refused(refused) => return Ok(Decision::Rejected(describe_refusal(&refused))),
                Outcome::Unknown(_) => {
                    return Err(CliError::new(Exit::Unknown, tr!("the outcome of a batch is unknown"))
                        .next(tr!("the same command goes on there, and does nothing twice")));
                }
            }
        }
        Ok(Decision::Accepted)
    }
}

/// The changes that a row requires. The new insurer's next export sets the status.
fn changes(row: &InsuranceFacts, person: &v1::Person) -> Result<Vec<Change>, String> {
    if row.status == Status::Deceased {
        let registration = (person.status() != Status::Deceased).then_some(Change::RegisterDeath);
        let day = row.died_on.clone().filter(|_| row.died_on != person.died_on);
        return Ok(registration.into_iter().chain(day.map(|day| Change::DateDeath { day })).collect());
    }
    let has_ended = matches!(row.status, Status::Stopped | Status::Terminated);
    let Some(area) = row.area.clone().filter(|_| row.insurance != Insurance::Unspecified && !has_ended)
    else {
        return Err(tr!("the row has neither a death nor an insurance in force with its kind and its area"));
    };
    if row.insurance == person.insurance() && [&person.area, &person.office].contains(&&area) {
        return Ok(Vec::new());
    }
    let retired = row.retired.unwrap_or(person.retired);
    Ok(vec![Change::Enrol { kind: ChangeKind::Arrived, insurance: row.insurance, area, retired }])
}
