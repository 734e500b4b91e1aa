//! Decides which accounts are worked on next, and records what their jobs have done.
//!
//! An account has one job at a time, so its calls come in order. Each job takes one connection to the book.

use super::account::Target;
use super::booking::{ApplicationPolicy, Job, Report};
use super::owner::Owner;
use super::parties::Obstacle;
use super::store::{AdjustmentConsent, Due, FirstVersion, Lane, Record, Tables, Trouble};
use super::version::{Position, Version};
use crate::error::Result;
use std::collections::HashMap;

/// The limit of targets in one job. An account with more of them takes further turns.
const MAX_JOB_TARGETS: usize = 32;
/// The backoff after an obstacle. It doubles with each further one.
const MIN_BACKOFF_MS: u64 = 200;
const MAX_BACKOFF_MS: u64 = 5_000;
const MAX_APPLICATION_BACKOFF_MS: u64 = 1_000;
/// Once an account's first version is this old, its disappearance is not attributed to a restore of the book.
const ESTABLISHED_AGE_MS: u64 = 86_400_000;

/// The state of a record when its job was started.
#[derive(Clone, Debug)]
struct JobStartState {
    lane: Lane,
    revision: u64,
    freed_index: Option<u64>,
    owner: Owner,
    /// True if the job ends at the latest target.
    is_complete: bool,
}

/// The jobs in progress.
#[derive(Debug)]
pub struct Schedule {
    connections: usize,
    applications: ApplicationPolicy,
    running: HashMap<String, JobStartState>,
}

impl Schedule {
    pub fn new(connections: usize, applications: ApplicationPolicy) -> Schedule {
        Schedule { connections, applications, running: HashMap::new() }
    }

    /// The number of further jobs that a lane may start. Some connections are kept for applications, and
    /// accounts that hang can take only a part of the others.
    fn free_connections(&self, lane: Lane) -> usize {
        let free = self.connections - self.running.len();
        let unreserved = free.saturating_sub(self.connections / 8);
        let share = match lane {
            Lane::Application => return free,
            Lane::Posting => return unreserved,
            Lane::Retry => self.connections / 4,
            Lane::Check => self.connections / 2,
        };
        unreserved.min(share - self.running.values().filter(|started| started.lane == lane).count())
    }

    /// Takes as many jobs as there are connections for.
    pub fn next_jobs(&mut self, tables: &Tables<'_>, now_ms: u64) -> Result<Vec<Job>> {
        let Some(next_index) = tables.state.next_index else { return Ok(Vec::new()) };
        let mut jobs = Vec::new();
        for lane in [Lane::Application, Lane::Retry, Lane::Posting, Lane::Check] {
            // A retry that seems to lie further ahead than any backoff is from before ledger time was set
            // back.
            let is_set_back =
                lane == Lane::Retry && tables.due(lane, now_ms + MAX_BACKOFF_MS, 1, |_| false)?.is_empty();
            let due_by = if lane == Lane::Retry && !is_set_back { now_ms } else { u64::MAX };
            let is_running = |person: &str| self.running.contains_key(person);
            for person in tables.due(lane, due_by, self.free_connections(lane), is_running)? {
                let Some(record) = tables.get(&person)? else { continue };
                let targets = tables.targets(&person, MAX_JOB_TARGETS)?;
                let account = record.account;
                let is_complete = targets.len() < MAX_JOB_TARGETS;
                let latest =
                    is_complete.then(|| account.target(Position::end_of(next_index - 1), now_ms, None));
                let owner = Owner::load(tables, &person, &account)?;
                let is_established = record.first_version.is_some_and(|first| {
                    // With nothing frozen, the person may have closed the account and opened a new one.
                    let may_be_reopened = account.total == 0 && first.seen_ms > 0;
                    !may_be_reopened
                        && owner.has_name(&first.owner)
                        && first.seen_ms + ESTABLISHED_AGE_MS <= now_ms
                });
                let started = JobStartState {
                    lane,
                    revision: record.revision,
                    freed_index: account.freed_index,
                    owner: owner.clone(),
                    is_complete,
                };
                let of_first = |areas: &std::collections::BTreeMap<String, String>| {
                    areas.get(&account.applications.first()?.id).cloned()
                };
                let areas = [&record.offices, &record.areas].into_iter().filter_map(of_first).collect();
                jobs.push(Job {
                    owner,
                    account,
                    targets,
                    latest,
                    reported: record.reported,
                    must_read: lane == Lane::Check || record.trouble.is_some(),
                    is_established,
                    may_adjust: record.adjustment == Some(AdjustmentConsent::Approved),
                    areas,
                    unchecked_in: record.unchecked_in,
                    applications: self.applications,
                    now_ms,
                });
                self.running.insert(person, started);
            }
        }
        Ok(jobs)
    }

    /// Records the end of a job.
    pub fn finish(
        &mut self,
        tables: &mut Tables<'_>,
        person: &str,
        report: Report,
        now_ms: u64,
    ) -> Result<()> {
        let started = self.running.remove(person).expect("only a job that was started ends");
        if report.has_gone_back {
            schedule_full_recheck(tables);
        }
        // The person may have got another id meanwhile.
        let Some(mut record) = tables.get(person)? else { return Ok(()) };
        if let Some(reached) = report.reached {
            tables.remove_targets(person, reached)?;
        }
        if let Some(reported) = report.reported
            && record.account.former_ids == started.owner.ids[1..]
        {
            if let Some(Version { owner, .. }) = Version::parse(&reported.figures.version)
                && started.owner.has_name(&owner)
                && record.first_version.as_ref().is_none_or(|first| first.owner != owner)
            {
                record.first_version = Some(FirstVersion { owner, seen_ms: now_ms });
            }
            if !reported.figures.is_new() {
                record.adjustment = None;
            }
            record.reported = Some(reported);
        }
        if !report.done.is_empty() {
            tables.state.last_booked = Some(person.into());
        }
        let has_changed = record.revision != started.revision;
        if report.has_debited && record.account.freed_index == started.freed_index {
            record.account.freed_index = None;
        }

        let has_application = !record.account.applications.is_empty();
        match report.obstacle {
            Some(obstacle) => {
                let trouble = if obstacle == Obstacle::Delayed { Trouble::Delayed } else { Trouble::Refused };
                if trouble == Trouble::Refused && record.trouble != Some(trouble) {
                    tracing::warn!(cause = %obstacle, "an account cannot be booked: gongji-bridge compare names it");
                }
                // A refusal stands until the book answers otherwise.
                if record.trouble != Some(Trouble::Refused) {
                    record.trouble = Some(trouble);
                }
                let limit = if has_application { MAX_APPLICATION_BACKOFF_MS } else { MAX_BACKOFF_MS };
                let backoff = (MIN_BACKOFF_MS << record.failures.min(8)).min(limit);
                record.failures = record.failures.saturating_add(1);
                record.due = Some(Due { lane: Lane::Retry, time_ms: now_ms + backoff });
            }
            None => {
                record.trouble = None;
                record.failures = 0;
                record.due = None;
                if has_changed || !started.is_complete {
                    let oldest = tables.targets(person, 1)?.pop();
                    let time_ms = oldest.map_or(now_ms, |Target { time_ms, .. }| time_ms);
                    let lane = if has_application { Lane::Application } else { Lane::Posting };
                    record.due = Some(Due { lane, time_ms });
                } else {
                    record.unchecked_in.clear();
                }
            }
        }
        tables.set(person, Some(&record).filter(|record| !is_idle(record)))
    }

    /// Schedules more accounts to be read again: enough to keep the connections busy during a fast round, and
    /// otherwise `slow_count`.
    pub fn schedule_more_rechecks(&self, tables: &mut Tables<'_>, slow_count: usize) -> Result<()> {
        let room = (2 * self.connections).max(slow_count).saturating_sub(tables.state.counts.checks as usize);
        let count = if tables.state.fast_rounds > 0 { room } else { slow_count.min(room) };
        if count == 0 {
            return Ok(());
        }
        let records = tables.records_after(&tables.state.checked_person, count)?;
        match records.last() {
            Some((last, _)) if records.len() == count => tables.state.checked_person.clone_from(last),
            _ => {
                tables.state.checked_person.clear();
                tables.state.fast_rounds = tables.state.fast_rounds.saturating_sub(1);
            }
        }
        records.into_iter().try_for_each(|(person, record)| check(tables, &person, record))
    }
}

/// True if neither the ledger nor the book has ever had anything for a person, so that the store need not
/// keep them.
fn is_idle(record: &Record) -> bool {
    let was_called = record.reported.as_ref().is_some_and(|reported| !reported.figures.version.is_empty());
    let account = &record.account;
    record.due.is_none()
        && !account.has_money()
        && !account.is_uncovered
        && account.freed_ids.is_empty()
        && record.first_version.is_none()
        && !record.has_applied
        && !was_called
}

/// Schedules an account to be read again, unless it has other work.
pub fn check(tables: &mut Tables<'_>, person: &str, mut record: Record) -> Result<()> {
    if record.due.is_some() {
        return Ok(());
    }
    record.due = Some(Due { lane: Lane::Check, time_ms: 0 });
    tables.set(person, Some(&record))
}

/// Schedules all accounts to be read again at full speed, because the book has lost calls.
fn schedule_full_recheck(tables: &mut Tables<'_>) {
    let state = &mut *tables.state;
    if state.fast_rounds == 0 {
        tracing::warn!("the book has lost calls that it had confirmed; checking all accounts");
        state.checked_person.clear();
        state.fast_rounds = 1;
    } else {
        // This round may have passed some accounts before the loss.
        state.fast_rounds = 2;
    }
}
