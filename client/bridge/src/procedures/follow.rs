//! Follows the feed into the database, and retries after errors.
//!
//! One transaction books the events that have arrived, and makes the calls that are due. Once per tick, a
//! second one retries failed calls, and a third reads the pending work in the tables, such as the requests of
//! a bridge that has died.

use super::account::{Account, IdState, Obstacle, TAKE_OVER_PREFIX, Trouble};
use super::agenda::Agenda;
use super::bridge::Bridge;
use super::calls::{self, Made, Outcome};
use super::comeback::{self, ComebackOutcome};
use super::cursor::{Cursor, last_changeover_ms};
use super::database::Connection;
use super::inbox::{Inbox, MAX_BATCH_EVENTS};
use super::outbox::{self, EmptyAccount, Outbox};
use super::plan::{self, Context, Stage};
use super::restore;
use super::store::{self, Batch, Waiting};
use crate::error::{Exit, Result};
use crate::keeping::Task;
use crate::ledger::{LedgerStatus, time_of};
use crate::monitor::{Monitor, Progress, poll_ledger};
use std::collections::HashSet;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The number of accounts with due calls from which no further events are booked.
const MAX_DUE_ACCOUNTS: usize = 2 * MAX_BATCH_EVENTS;
/// Running out of time shrinks a batch to this size at most. Only errors shrink it further.
const SMALL_BATCH: usize = 64;
/// The backoff after an error. It doubles with each further one.
const MIN_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Follows the feed until `is_done` says so. Fails only if the operator must act.
pub async fn follow(
    bridge: &Bridge,
    tick: Duration,
    task: Task,
    is_done: impl Fn(&Progress) -> bool,
) -> Result<Progress> {
    let Bridge { ledger, monitor, .. } = bridge;
    let mut probe = JoinSet::new();
    probe.spawn(poll_ledger(ledger.clone(), monitor.clone(), tick));
    let mut follower = Follower {
        bridge,
        tick,
        task,
        cluster: String::new(),
        outbox: Outbox::new(ledger, monitor),
        agenda: Agenda::default(),
        progress: Progress::default(),
        called: Vec::new(),
        suspects: Vec::new(),
        idle_since: None,
        failures: 0,
        batch_size: MAX_BATCH_EVENTS,
        last_batch_size: MAX_BATCH_EVENTS,
    };
    loop {
        match follower.session(&is_done).await {
            Ok(SessionEnd::Done) => return Ok(follower.progress),
            Ok(SessionEnd::LedgerChanged) => {}
            Err(error) if error.exit == Exit::Unreachable => {
                monitor.record_error("ledger", &error.for_log().summary())
            }
            Err(error) if error.is_transient() => {
                follower.shrink_batch();
                monitor.state.lock().database_up = false;
                monitor.record_error("database", &error.for_log().summary());
            }
            Err(error) => return Err(error),
        }
        sleep(MIN_BACKOFF.saturating_mul(2_u32.saturating_pow(follower.failures)).min(MAX_BACKOFF)).await;
        follower.failures = follower.failures.saturating_add(1);
    }
}

enum SessionEnd {
    Done,
    /// The cluster has changed, or a changeover has happened, since the session began.
    LedgerChanged,
}

struct Follower<'a> {
    bridge: &'a Bridge,
    tick: Duration,
    task: Task,
    /// The cluster of the session. It is empty before the first one.
    cluster: String,
    outbox: Outbox,
    agenda: Agenda,
    progress: Progress,
    /// The persons whose calls the open transaction has made.
    called: Vec<String>,
    /// The persons whose calls have made a transaction fail. The next transaction marks those calls as
    /// aborted instead of making them.
    suspects: Vec<String>,
    /// The time since which every remaining call has been tried at least once.
    idle_since: Option<Instant>,
    /// The number of errors in a row.
    failures: u32,
    /// The limit of events, and of persons with calls, in the next transaction. An error halves it, which
    /// gets past timeouts, and finds the account that causes them. Quick work doubles it.
    batch_size: usize,
    /// The size of the last transaction.
    last_batch_size: usize,
}

impl Follower<'_> {
    fn shrink_batch(&mut self) {
        self.batch_size = self.last_batch_size.clamp(1, self.batch_size).div_ceil(2);
        if let [person] = &std::mem::take(&mut self.called)[..] {
            self.suspects.push(person.clone());
        }
    }

    async fn wait_until_may_book(&self, database: &mut Connection) -> Result<(Cursor, LedgerStatus)> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        loop {
            let cursor = Cursor::read(database, &ledger.province).await?;
            monitor.state.lock().database_up |= self.failures == 0;
            let status = ledger.status().await.inspect_err(|_| monitor.state.lock().database_up = true)?;
            cursor.check_ledger(&status)?;
            if self.task.may_book(ledger, &status)? {
                monitor.record_recovery("keeping");
                return Ok((cursor, status));
            }
            monitor.state.lock().database_up = true;
            monitor.record_waiting();
            sleep(self.tick).await;
        }
    }

    /// Connects, and corrects the accounts if the ledger was restored or they are externally held again.
    /// Returns the connection, the status and the next index.
    async fn connect(&mut self) -> Result<(Connection, LedgerStatus, i64)> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        let mut database = self.bridge.database().await?;
        let (mut cursor, status) = self.wait_until_may_book(&mut database).await?;
        if self.cluster != status.cluster {
            // The answers of one cluster say nothing about another one.
            self.outbox = Outbox::new(ledger, monitor);
            self.cluster.clone_from(&status.cluster);
        }
        if status.is_externally_held() && last_changeover_ms(&status) != cursor.outside_since {
            cursor = Cursor::lock(&mut database, &ledger.province).await?;
            cursor.check_ledger(&status)?;
            if comeback::follow(ledger, &mut database, &mut cursor, &status).await?
                == ComebackOutcome::NeedsOperator
            {
                return Err(plan::missed_hand_back());
            }
            cursor.commit(&mut database).await?;
        }
        if cursor.cluster != status.cluster {
            cursor = restore::follow(ledger, &mut database, &status).await?;
        }
        self.agenda.restart_round();
        monitor.state.lock().ledger_status = Some(status.clone());
        Ok((database, status, cursor.next_index))
    }

    /// Works on one connection to the database, and with one cluster, until the first error.
    async fn session(&mut self, is_done: &impl Fn(&Progress) -> bool) -> Result<SessionEnd> {
        let (database, status, next_index) = self.connect().await?;
        match self.follow_on_connection(database, &status, next_index, is_done).await {
            // A restore or a new changeover ends the feed with an error. The next session handles both.
            Err(error) if error.exit == Exit::WrongState => {
                let has_changed = cluster_or_keeper_changed(&status, &self.bridge.ledger.status().await?);
                if has_changed { Ok(SessionEnd::LedgerChanged) } else { Err(error) }
            }
            end => end,
        }
    }

    async fn follow_on_connection(
        &mut self,
        mut database: Connection,
        first_status: &LedgerStatus,
        next_index: i64,
        is_done: &impl Fn(&Progress) -> bool,
    ) -> Result<SessionEnd> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        let mut inbox = Inbox::open(&ledger.client, next_index);
        // After a failure, wait for the feed's first page. Otherwise an empty transaction would look like a
        // recovery.
        inbox.fill(Instant::now() + self.tick * u32::from(self.failures > 0)).await?;
        let mut next_tick = Instant::now();
        loop {
            let has_calls = self.agenda.due.count() > 0 || !self.suspects.is_empty();
            inbox.fill(if has_calls { Instant::now() } else { next_tick }).await?;
            let status = {
                let state = monitor.state.lock();
                if let Some(error) = &state.fatal {
                    return Err(error.clone());
                }
                state.ledger_status.as_ref().unwrap_or(first_status).clone()
            };
            // The feed may have moved to a node of another cluster since the status was read.
            if cluster_or_keeper_changed(first_status, &status)
                || (inbox.has_entries() && ledger.identify().await?.cluster != self.cluster)
            {
                return Ok(SessionEnd::LedgerChanged);
            }

            self.outbox.collect();
            if inbox.has_entries() || has_calls || !self.outbox.emptied.is_empty() {
                self.book(&mut database, &mut inbox, &status).await?;
            }
            let is_tick = Instant::now() >= next_tick;
            if is_tick {
                if self.agenda.is_retry_due() && self.suspects.is_empty() {
                    let started = Instant::now();
                    let retried = self.retry(&mut database, &status).await;
                    if retried != Ok(true) {
                        self.agenda.pause_retries(started.elapsed());
                    }
                    retried?;
                }
                self.send_pending_requests(&mut database, &status).await?;
                next_tick = Instant::now() + self.tick;
            }

            self.failures = 0;
            monitor.record_recovery("database");
            let mut state = monitor.state.lock();
            state.database_up = true;
            state.progress = self.progress.clone();
            if is_tick && is_done(&self.progress) {
                return Ok(SessionEnd::Done);
            }
        }
    }

    async fn lock(&mut self, database: &mut Connection, status: &LedgerStatus) -> Result<Cursor> {
        let mut cursor = Cursor::lock(database, &self.bridge.ledger.province).await?;
        cursor.check_cluster(&status.cluster)?;
        cursor.join(status);
        Ok(cursor)
    }

    /// Books the events that have arrived, and makes the calls that are due, in one transaction.
    async fn book(
        &mut self,
        database: &mut Connection,
        inbox: &mut Inbox,
        status: &LedgerStatus,
    ) -> Result<()> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        let province = ledger.province.as_str();
        let started = Instant::now();
        let mut cursor = self.lock(database, status).await?;
        let count = if self.agenda.due.count() < MAX_DUE_ACCOUNTS { self.batch_size } else { 0 };
        let (events, next) = inbox.peek(cursor.next_index, count)?;
        let corrected = events.partition_point(|event| event.index.cast_signed() <= cursor.corrected_index);
        let unbooked = &events[corrected..];
        let emptied: Vec<EmptyAccount> =
            self.outbox.emptied.iter().filter(|account| account.index < next).cloned().collect();
        let due = self.agenda.due.take(self.batch_size);

        let mut persons: Vec<&str> =
            unbooked.iter().flat_map(|event| plan::owners(event, province)).collect();
        let others = emptied.iter().map(|account| &account.person).chain(&due).chain(&self.suspects);
        persons.extend(others.map(String::as_str));
        self.last_batch_size = events.len().max(due.len());
        let ended: Vec<&str> = unbooked.iter().filter_map(plan::ended_application).collect();
        let ids: Vec<&str> = unbooked.iter().flat_map(plan::changed_ids).collect();
        let mut batch = Batch::load_with_ids(database, &ended, &persons, &ids).await?;

        let mut context =
            Context { province, taken_index: cursor.taken_index, phase: cursor.phase, now: status.now() };
        for event in unbooked {
            batch.plan.read(event, &mut context)?;
        }
        for EmptyAccount { person, index } in &emptied {
            let account = batch.plan.account(person);
            if (1..*index).contains(&account.debit_index) {
                account.mark_emptied(&cursor.new_reference(TAKE_OVER_PREFIX, *index));
            }
        }
        cursor.next_index = next;
        cursor.phase = context.phase;
        store::record(database, events).await?;

        calls::prune(&mut batch.plan, &mut cursor);
        for person in &self.suspects {
            if let Some(call) = batch.plan.account(person).calls.first_mut() {
                call.obstacle = Some(Obstacle::Trouble(Trouble::Aborted));
            }
        }
        // Applications go first, because a donor is waiting. Otherwise the calls go in the order of the ids,
        // which keeps deadlocks rare.
        let due: HashSet<&String> = due.iter().collect();
        let accounts = batch.plan.accounts.iter();
        let mut ready: Vec<_> =
            accounts.filter(|(_, account)| !account.calls.is_empty() && !account.is_troubled()).collect();
        ready.sort_by_key(|(person, account)| (!account.has_application(), !due.contains(person)));
        let candidates: Vec<String> = ready.into_iter().map(|(person, _)| person.clone()).collect();
        let Some(made) = self.call_and_commit(database, &cursor, &mut batch, &candidates, status).await?
        else {
            return Ok(());
        };

        self.suspects.clear();
        self.outbox.emptied.retain(|account| account.index >= next);
        self.progress.next_index = next;
        if made.is_out_of_time {
            self.batch_size = (self.batch_size / 2).max(self.batch_size.min(SMALL_BATCH));
        } else if self.last_batch_size > 0 && started.elapsed() < self.bridge.server.timeout() / 4 {
            self.batch_size = (2 * self.batch_size).min(MAX_BATCH_EVENTS);
        }
        if !events.is_empty() {
            monitor.events.inc_by(events.len() as u64);
            monitor.transactions.observe(started.elapsed().as_secs_f64());
        }
        let booked_until = events.last().map(|event| time_of(event.at));
        inbox.advance(next);
        let mut state = monitor.state.lock();
        state.booked_until = booked_until.or(state.booked_until).filter(|_| inbox.has_more());
        Ok(())
    }

    /// Retries calls that have failed. Returns true if the book has answered all that were made.
    async fn retry(&mut self, database: &mut Connection, status: &LedgerStatus) -> Result<bool> {
        let mut cursor = self.lock(database, status).await?;
        let mut candidates = self.agenda.troubled.take(self.batch_size);
        self.last_batch_size = candidates.len();
        let persons: Vec<&str> = candidates.iter().map(String::as_str).collect();
        let mut batch = Batch::load(database, &[], &persons).await?;
        calls::prune(&mut batch.plan, &mut cursor);
        candidates.retain(|person| {
            batch.plan.accounts.get(person).is_some_and(|account| !account.calls.is_empty())
        });
        let made = self.call_and_commit(database, &cursor, &mut batch, &candidates, status).await?;
        Ok(made.is_some_and(|made| made.troubles.is_empty()))
    }

    /// Makes the calls of the first candidates, commits, and sends the resulting requests. Returns none if a
    /// call has ended the transaction. If it did so with a commit, the next transaction stops the bridge.
    async fn call_and_commit(
        &mut self,
        database: &mut Connection,
        cursor: &Cursor,
        batch: &mut Batch,
        candidates: &[String],
        status: &LedgerStatus,
    ) -> Result<Option<Made>> {
        let Bridge { server, monitor, .. } = self.bridge;
        self.called = calls::choose(&batch.plan, candidates, self.batch_size);
        self.last_batch_size = self.last_batch_size.max(self.called.len());
        let made = match calls::make(database, &mut batch.plan, &self.called, server.timeout()).await? {
            Outcome::Made(made) => made,
            Outcome::TransactionEnded(person) => {
                self.called.clear();
                database.roll_back().await?;
                monitor.errors.get_or_create(&[("source", "database")]).inc();
                self.agenda.note_rollback(candidates.iter().filter(|other| **other != person), batch);
                self.suspects.push(person);
                return Ok(None);
            }
        };
        batch.plan.accounts.values_mut().for_each(Account::update_coverage);
        batch.save(database).await?;
        cursor.commit(database).await?;
        self.called.clear();

        self.outbox.send_new(batch, status);
        self.agenda.note(batch, candidates, &made);
        record_batch_metrics(monitor, batch, &made);
        Ok(Some(made))
    }

    /// Reads the pending work from the tables, and sends the pending requests to the ledger.
    async fn send_pending_requests(
        &mut self,
        database: &mut Connection,
        status: &LedgerStatus,
    ) -> Result<()> {
        let cursor = self.lock(database, status).await?;
        let pending = outbox::read_pending(database, &mut self.progress).await?;
        let waiting = Waiting::count(database).await?;
        self.agenda.continue_round(database, self.tick).await?;
        cursor.commit(database).await?;
        self.outbox.send_pending(pending, status);

        self.progress.next_index = cursor.next_index;
        self.progress.refused = waiting.refused;
        self.progress.waiting = waiting.refused + waiting.troubled;
        // A command waits up to one statement timeout for locked accounts, and for the ledger to answer
        // changes of coverage.
        let is_idle = self.agenda.has_made_round() && waiting.untried == 0;
        self.idle_since = self.idle_since.or(Some(Instant::now())).filter(|_| is_idle);
        let is_settled = waiting.troubled == 0 && !self.outbox.is_sending_coverage();
        self.progress.has_tried_all = self
            .idle_since
            .is_some_and(|since| is_settled || since.elapsed() >= self.bridge.server.timeout());
        Ok(())
    }
}

/// True if the cluster or the keeper of the accounts has changed between two moments.
fn cluster_or_keeper_changed(earlier: &LedgerStatus, later: &LedgerStatus) -> bool {
    earlier.cluster != later.cluster || earlier.since() != later.since()
}

fn record_batch_metrics(monitor: &Monitor, batch: &Batch, made: &Made) {
    for action in &made.done {
        monitor.calls.get_or_create(&[("procedure", action.word())]).inc();
    }
    if made.troubles.iter().any(|trouble| *trouble != Trouble::Locked) {
        monitor.errors.get_or_create(&[("source", "database")]).inc();
    }
    for (id, application) in &batch.plan.applications {
        if let (Stage::Declined, Some(reason)) = (application.stage, application.reason) {
            monitor.record_decline(id, reason);
        }
        if matches!(application.stage, Stage::Funded | Stage::Declined | Stage::Lapsed) {
            monitor.applications.get_or_create(&[("end", application.stage.word())]).inc();
        }
    }
    let is_freed = |account: &Account| account.id_state == IdState::Freed;
    let ids = batch.changed().filter(|change| is_freed(change.current) && !is_freed(change.previous)).count();
    if ids > 0 {
        tracing::warn!(ids, "ids were freed: correct the book, then run gongji-bridge confirm-id");
    }
    let accounts =
        batch.changed().filter(|change| change.current.is_refused() && !change.previous.is_refused()).count();
    if accounts > 0 {
        tracing::warn!(accounts, "the book has refused calls, which now wait: see the table gongji_waiting");
    }
}
