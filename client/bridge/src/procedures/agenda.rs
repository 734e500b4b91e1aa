//! The persons whose calls wait in the tables, in the order in which this process makes them.
//!
//! All of this may be forgotten at any time, because a round over `gongji_waiting` finds them again.

use super::account::{Obstacle, Trouble};
use super::calls::Made;
use super::database::{Connection, Parameter};
use super::inbox::MAX_BATCH_EVENTS;
use super::store::Batch;
use crate::error::Result;
use std::collections::{HashSet, VecDeque};
use std::time::{Duration, Instant};

/// The number of ticks between two rounds over all waiting calls.
const ROUND_TICKS: u32 = 5;
/// The length of the queue `troubled` at which a round pauses.
const MAX_TROUBLED: usize = 100_000;
/// After a failed retry, the next one waits this multiple of its duration, which leaves most time to the
/// other accounts.
const RETRY_PAUSE_FACTOR: u32 = 9;
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(60);

/// A queue that has each person once.
#[derive(Debug, Default)]
pub struct Queue {
    order: VecDeque<String>,
    members: HashSet<String>,
}

impl Queue {
    pub fn count(&self) -> usize {
        self.order.len()
    }

    pub fn push_back(&mut self, person: &str) {
        if self.members.insert(person.into()) {
            self.order.push_back(person.into());
        }
    }

    pub fn push_front(&mut self, person: &str) {
        if self.members.insert(person.into()) {
            self.order.push_front(person.into());
        }
    }

    /// Takes the first persons out.
    pub fn take(&mut self, limit: usize) -> Vec<String> {
        let persons: Vec<String> = self.order.drain(..limit.min(self.order.len())).collect();
        for person in &persons {
            self.members.remove(person);
        }
        persons
    }
}

#[derive(Debug)]
pub struct Agenda {
    /// The accounts whose calls the next transaction makes along with its events. The book should answer them
    /// at once.
    pub due: Queue,
    /// The accounts that were locked, or whose procedure has failed. They are retried in transactions of
    /// their own.
    pub troubled: Queue,
    retry_at: Instant,
    /// The person after whom the current round continues. None between rounds.
    round_after: Option<String>,
    round_at: Instant,
    /// True once the last page of a round was read.
    has_ended_round: bool,
    /// True once the calls that a whole round has found due were made.
    has_made_round: bool,
}

impl Default for Agenda {
    fn default() -> Agenda {
        Agenda {
            due: Queue::default(),
            troubled: Queue::default(),
            retry_at: Instant::now(),
            round_after: Some(String::new()),
            round_at: Instant::now(),
            has_ended_round: false,
            has_made_round: false,
        }
    }
}

impl Agenda {
    /// Begins a new round, because a transaction that has failed may have taken persons out of the queues.
    pub fn restart_round(&mut self) {
        self.round_after = Some(String::new());
        self.has_ended_round = false;
        self.has_made_round = false;
    }

    pub fn has_made_round(&self) -> bool {
        self.has_made_round
    }

    pub fn is_retry_due(&self) -> bool {
        self.troubled.count() > 0 && Instant::now() >= self.retry_at
    }

    /// Delays the next retry in proportion to `elapsed`, the duration of the one that has failed.
    pub fn pause_retries(&mut self, elapsed: Duration) {
        self.retry_at = Instant::now() + MAX_RETRY_PAUSE.min(RETRY_PAUSE_FACTOR * elapsed);
    }

    /// Reads the next page of the round, if one is due.
    pub async fn continue_round(&mut self, database: &mut Connection, tick: Duration) -> Result<()> {
        self.has_made_round |= self.has_ended_round && self.due.count() == 0;
        let is_due = self.round_at.elapsed() >= ROUND_TICKS * tick;
        let Some(after) = self.round_after.as_deref().or(is_due.then_some("")) else { return Ok(()) };
        if self.due.count() >= MAX_BATCH_EVENTS || self.troubled.count() >= MAX_TROUBLED {
            return Ok(());
        }
        let sql = "SELECT person, answer FROM gongji_waiting WHERE person > ? AND place = 0 ORDER BY person LIMIT ?";
        let rows = database
            .query(sql, &[Parameter::Text(after), Parameter::Number(MAX_BATCH_EVENTS as i64)])
            .await?;
        for row in &rows {
            let queue = if Trouble::of(&row.text(1)).is_ok() { &mut self.troubled } else { &mut self.due };
            queue.push_back(&row.text(0));
        }
        self.round_after = rows.get(MAX_BATCH_EVENTS - 1).map(|row| row.text(0));
        self.round_at = Instant::now();
        self.has_ended_round |= self.round_after.is_none();
        Ok(())
    }

    /// Requeues persons whose calls were rolled back because another person's call has ended the transaction.
    pub fn note_rollback<'a>(&mut self, persons: impl Iterator<Item = &'a String>, batch: &Batch) {
        for person in persons {
            let queue = if batch.was_troubled(person) { &mut self.troubled } else { &mut self.due };
            queue.push_back(person);
        }
    }

    /// Requeues the candidates that still have calls after a transaction. Refused calls, and most that have
    /// failed again, wait for the next round.
    pub fn note(&mut self, batch: &Batch, candidates: &[String], made: &Made) {
        for person in candidates.iter().rev() {
            let account = &batch.plan.accounts[person];
            let is_reached = made.reached.contains(person);
            match account.obstacle() {
                _ if account.calls.is_empty() => {}
                Some(Obstacle::Trouble(_)) if !is_reached => self.troubled.push_front(person),
                Some(Obstacle::Trouble(_)) if account.has_application() => self.troubled.push_back(person),
                _ if !is_reached => self.due.push_front(person),
                None => self.due.push_back(person),
                Some(_) => {}
            }
        }
        // Most locks are gone after a moment.
        for change in
            batch.changed().filter(|change| change.current.is_troubled() && !change.previous.is_troubled())
        {
            self.troubled.push_front(change.person);
        }
    }
}
