//! Follows the feed into the database, and retries after errors.
//!
//! Each transaction books the events that have arrived. Once a tick, it also reads what still waits in the tables: the
//! requests of a bridge that has died, and calls that the book has refused.

use super::database::{Connection, Parameter};
use super::outbox::{EmptyAccount, MAX_PENDING_REQUESTS, Outbox};
use super::plan::{self, Context, Stage, take_over_reference};
use super::store::{self, AccountChange, Batch, Cursor};
use crate::call::reason_of;
use crate::error::{BridgeError, Exit, Result};
use crate::ledger::{self, Ledger, LedgerStatus, time_of};
use crate::monitor::{BookKind, Monitor, Progress, poll_ledger};
use crate::request::LedgerRequest;
use crate::settings::{DatabaseSettings, Settings};
use client::v1::{DeclineReason, FeedEvent};
use client::{Client, FeedPage};
use language::message;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The limit of events in one transaction, unless one log entry has more. It also limits the accounts whose waiting calls
/// a transaction retries. The book's rows stay locked until the transaction ends.
const MAX_BATCH_EVENTS: usize = 1_000;
/// The capacity of the queue of pages that wait for the database.
const MAX_QUEUED_PAGES: usize = 16;
/// The number of ticks between two rounds over all waiting calls.
const RETRY_TICKS: u32 = 5;
/// The backoff after an error. It doubles with each further one.
const MIN_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The settings, with the connection to the ledger.
pub struct Bridge {
    pub settings: Settings,
    pub server: DatabaseSettings,
    pub ledger: Ledger,
    pub monitor: Arc<Monitor>,
}

impl Bridge {
    pub fn new(settings: Settings, server: DatabaseSettings) -> Result<Bridge> {
        let ledger = Ledger::open(&settings)?;
        let monitor =
            Arc::new(Monitor::new(&ledger.province, BookKind::Procedures, settings.monitor.max_lag()));
        Ok(Bridge { settings, server, ledger, monitor })
    }

    pub async fn database(&self) -> Result<Connection> {
        Connection::open(&self.server).await
    }

    /// Follows the feed until `is_done` says so. Fails only if the operator must act.
    pub async fn follow(&self, tick: Duration, is_done: impl Fn(&Progress) -> bool) -> Result<Progress> {
        let mut probe = JoinSet::new();
        probe.spawn(poll_ledger(self.ledger.clone(), self.monitor.clone(), tick));
        let mut follower = Follower {
            bridge: self,
            tick,
            outbox: Outbox::new(&self.ledger, &self.monitor),
            progress: Progress::default(),
            retry_after: Some(String::new()),
            retried_at: Instant::now(),
            failures: 0,
            batch_size: MAX_BATCH_EVENTS,
            last_batch_size: MAX_BATCH_EVENTS,
        };
        loop {
            match follower.session(&is_done).await {
                Ok(()) => return Ok(follower.progress),
                Err(error) if error.exit == Exit::Unreachable => {
                    self.monitor.record_error("ledger", &error.for_log().summary())
                }
                Err(error) if error.is_transient() => {
                    follower.batch_size = follower.last_batch_size.clamp(1, follower.batch_size).div_ceil(2);
                    self.monitor.state.lock().database_up = false;
                    self.monitor.record_error("database", &error.for_log().summary());
                }
                Err(error) => return Err(error),
            }
            sleep(MIN_BACKOFF.saturating_mul(2_u32.saturating_pow(follower.failures)).min(MAX_BACKOFF)).await;
            follower.failures = follower.failures.saturating_add(1);
        }
    }
}

/// The part of the feed that has arrived, and is not booked. A task of its own reads on while the database works.
struct Inbox {
    pages: mpsc::Receiver<Result<FeedPage>>,
    _reader: JoinSet<()>,
    /// The events of the entries from `from` on, and before `next`.
    events: Vec<FeedEvent>,
    from: i64,
    next: i64,
}

impl Inbox {
    fn open(client: &Client, from: i64) -> Inbox {
        let (sender, pages) = mpsc::channel(MAX_QUEUED_PAGES);
        let mut feed = client.feed(Some(from.cast_unsigned()));
        let mut reader = JoinSet::new();
        reader.spawn(async move {
            loop {
                let page = feed.next().await.map_err(ledger::ledger_error);
                let has_failed = page.is_err();
                if sender.send(page).await.is_err() || has_failed {
                    return;
                }
            }
        });
        Inbox { pages, _reader: reader, events: Vec::new(), from, next: from }
    }

    /// Takes the pages that have arrived. Without events, it waits for some until a deadline.
    async fn fill(&mut self, deadline: Instant) -> Result<()> {
        while self.events.len() < MAX_BATCH_EVENTS {
            let page = match self.pages.try_recv() {
                Ok(page) => Some(page),
                Err(_) if !self.events.is_empty() => None,
                Err(_) => timeout(deadline.saturating_duration_since(Instant::now()), self.pages.recv())
                    .await
                    .ok()
                    .flatten(),
            };
            let Some(page) = page.transpose()? else { break };
            self.events.extend(page.events);
            self.next = self.next.max(page.next.cast_signed());
            if Instant::now() >= deadline {
                break;
            }
        }
        Ok(())
    }

    /// Takes the events of whole entries from the cursor on. Afterwards, `from` is the index after them.
    fn take(&mut self, cursor: i64, batch_size: usize) -> Vec<FeedEvent> {
        self.events.retain(|event| event.index.cast_signed() >= cursor);
        let last = self.events.get(batch_size - 1).map_or(u64::MAX, |event| event.index);
        let later_events = self.events.split_off(self.events.partition_point(|event| event.index <= last));
        self.from = later_events.first().map_or(self.next, |event| event.index.cast_signed()).max(cursor);
        std::mem::replace(&mut self.events, later_events)
    }
}

struct Follower<'a> {
    bridge: &'a Bridge,
    tick: Duration,
    outbox: Outbox,
    progress: Progress,
    /// The last person of the round over the waiting calls. None between two rounds.
    retry_after: Option<String>,
    retried_at: Instant,
    /// The number of errors in a row.
    failures: u32,
    /// The size of the next transaction. An error halves it, which gets past deadlocks and timeouts. Quick work
    /// doubles it.
    batch_size: usize,
    /// The size of the last transaction.
    last_batch_size: usize,
}

impl Follower<'_> {
    /// Works on one connection to the database, until the first error.
    async fn session(&mut self, is_done: &impl Fn(&Progress) -> bool) -> Result<()> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        let mut database = self.bridge.database().await?;
        let cursor = Cursor::read(&mut database, &ledger.province).await?;
        monitor.state.lock().database_up |= self.failures == 0;
        let status = ledger.status().await.inspect_err(|_| monitor.state.lock().database_up = true)?;
        check_cursor(&cursor, &status)?;
        monitor.state.lock().ledger_status = Some(status.clone());

        let mut inbox = Inbox::open(&ledger.client, cursor.next_index);
        // After a failure, an empty transaction before the feed's first page would pass for a recovery.
        inbox.fill(Instant::now() + self.tick * u32::from(self.failures > 0)).await?;
        let mut next_tick = Instant::now();
        loop {
            inbox.fill(next_tick).await?;
            let mut status = {
                let state = monitor.state.lock();
                if let Some(error) = &state.fatal {
                    return Err(error.clone());
                }
                state.ledger_status.as_ref().unwrap_or(&status).clone()
            };
            if inbox.next > inbox.from {
                // The feed may have moved to a node of another cluster since the status was read.
                status.cluster = ledger.identify().await?.cluster;
            }
            let is_tick = Instant::now() >= next_tick;
            self.transact(&mut database, &mut inbox, &status, is_tick).await?;
            self.failures = 0;
            monitor.record_recovery("database");
            if is_tick {
                next_tick = Instant::now() + self.tick;
                if is_done(&self.progress) {
                    return Ok(());
                }
            }
        }
    }

    /// Books the events that have arrived in one transaction, and then sends the requests that follow from it.
    async fn transact(
        &mut self,
        database: &mut Connection,
        inbox: &mut Inbox,
        status: &LedgerStatus,
        is_tick: bool,
    ) -> Result<()> {
        let Bridge { ledger, monitor, .. } = self.bridge;
        let started = Instant::now();
        let mut cursor = Cursor::lock(database, &ledger.province).await?;
        cursor.check_usable(&status.cluster)?;
        if cursor.next_index < inbox.from {
            return Err(BridgeError::new(Exit::InputOutput, message!("database: the cursor has gone back")));
        }
        // Another bridge may have booked some of the events.
        let events = inbox.take(cursor.next_index, self.batch_size);
        let next = inbox.from;
        self.outbox.collect();
        let emptied: Vec<EmptyAccount> =
            self.outbox.emptied.iter().filter(|account| account.index < next).cloned().collect();
        let retried = if is_tick { self.next_retries(database).await? } else { None };

        let mut persons: Vec<&str> =
            events.iter().flat_map(|event| plan::owners(event, &ledger.province)).collect();
        persons.extend(
            emptied.iter().map(|account| &account.person).chain(retried.iter().flatten()).map(String::as_str),
        );
        self.last_batch_size = events.len().max(retried.as_ref().map_or(0, Vec::len));
        let has_worked = !persons.is_empty();
        let ended: Vec<&str> = events.iter().filter_map(plan::ended_application).collect();
        let mut batch = Batch::load(database, &ended, &persons).await?;

        let province = ledger.province.as_str();
        let taken_index = cursor.taken_index;
        let phase = cursor.phase;
        let mut context = Context { province, taken_index, phase, now: status.now() };
        for event in &events {
            batch.plan.read(event, &mut context)?;
        }
        for EmptyAccount { person, index } in &emptied {
            let account = batch.plan.account(person);
            if (1..*index).contains(&account.debit_index) {
                account.mark_emptied(&take_over_reference(*index));
            }
        }

        store::record(database, &events).await?;
        batch.call_book(database).await?;
        batch.save(database).await?;
        let open = if is_tick { Some(self.read_pending_requests(database).await?) } else { None };
        cursor.next_index = next;
        cursor.phase = context.phase;
        cursor.commit(database).await?;

        // Only now may the ledger hear of a freeze.
        self.outbox.send(new_requests(&batch), status);
        if let Some(open) = open {
            self.outbox.retain_answered(&open);
            self.outbox.send(open, status);
        }
        self.outbox.emptied.retain(|account| account.index >= next);
        if let Some(retried) = retried {
            self.retry_after = retried.get(self.batch_size - 1).cloned();
            self.retried_at = Instant::now();
            self.progress.has_tried_all |= self.retry_after.is_none();
        }
        if has_worked && started.elapsed() < self.bridge.server.timeout() / 4 {
            self.batch_size = (2 * self.batch_size).min(MAX_BATCH_EVENTS);
        }
        self.progress.next_index = next;

        report(monitor, &batch, events.len(), started);
        let mut state = monitor.state.lock();
        state.database_up = true;
        state.progress = self.progress.clone();
        let has_more = !inbox.events.is_empty() || !inbox.pages.is_empty();
        state.booked_until = events.last().filter(|_| has_more).map(|event| time_of(event.at));
        Ok(())
    }

    /// The next persons with waiting calls, unless the next round is not due.
    async fn next_retries(&mut self, database: &mut Connection) -> Result<Option<Vec<String>>> {
        let is_due = self.retried_at.elapsed() >= RETRY_TICKS * self.tick;
        let Some(after) = self.retry_after.as_deref().or(is_due.then_some("")) else { return Ok(None) };
        let sql = format!(
            "SELECT person FROM gongji_waiting WHERE person > ? AND place = 0 ORDER BY person LIMIT {}",
            self.batch_size
        );
        store::persons(database, &sql, after).await.map(Some)
    }

    /// Reads the oldest requests that are due, and records their numbers.
    async fn read_pending_requests(&mut self, database: &mut Connection) -> Result<Vec<LedgerRequest>> {
        let limit = [Parameter::Number(MAX_PENDING_REQUESTS as i64)];
        let sql = "SELECT application, state, reason FROM gongji_applications WHERE state IN ('frozen', 'declining') \
             ORDER BY log_index LIMIT ?";
        let mut open = Vec::new();
        for row in database.query(sql, &limit).await? {
            open.extend(request_for_application(
                &row.text(0),
                Stage::of(&row.text(1))?,
                reason_of(&row.text(2)),
            ));
        }
        self.progress.applications = open.len();
        let sql = "SELECT person, debit_index FROM gongji_accounts WHERE debit_index > 0 ORDER BY debit_index LIMIT ?";
        let debits = database.query(sql, &limit).await?;
        self.progress.debits = debits.len();
        self.progress.oldest_debit = debits.first().map(|row| row.number(1)).transpose()?;
        for row in debits {
            open.push(LedgerRequest::Debit { person: row.text(0), since: row.number(1)? });
        }
        self.progress.refused = store::refused(database).await?;
        Ok(open)
    }
}

/// Fails unless the feed of this ledger can go on at the cursor. The cursor must have been read first.
pub fn check_cursor(cursor: &Cursor, status: &LedgerStatus) -> Result<()> {
    cursor.check_usable(&status.cluster)?;
    if cursor.as_of() > status.index {
        let what =
            message!("the tables are at index {}, but the ledger ends at {}", cursor.as_of(), status.index);
        return Err(
            BridgeError::new(Exit::WrongState, what).next(message!("see \"Recover\" in docs/bridge.md"))
        );
    }
    Ok(())
}

fn request_for_application(
    application: &str,
    stage: Stage,
    reason: Option<DeclineReason>,
) -> Option<LedgerRequest> {
    match stage {
        Stage::Frozen => Some(LedgerRequest::Fund(application.into())),
        Stage::Declining => {
            Some(LedgerRequest::Decline(application.into(), reason.unwrap_or(DeclineReason::Other)))
        }
        _ => None,
    }
}

/// The requests that a transaction has made due: first those for applications, in their order, then the debits.
fn new_requests(batch: &Batch) -> Vec<LedgerRequest> {
    let mut applications: Vec<_> = batch.plan.applications.iter().collect();
    applications.sort_by_key(|(_, application)| application.index);
    let mut requests = Vec::new();
    for (id, application) in applications {
        requests.extend(request_for_application(id, application.stage, application.reason));
    }
    for AccountChange { person, previous, current } in batch.changed() {
        if current.debit_index > previous.debit_index {
            requests.push(LedgerRequest::Debit { person: person.clone(), since: current.debit_index });
        }
    }
    requests
}

/// Counts and logs what a transaction has done.
fn report(monitor: &Monitor, batch: &Batch, events: usize, started: Instant) {
    if events > 0 {
        monitor.events.inc_by(events as u64);
        monitor.transactions.observe(started.elapsed().as_secs_f64());
    }
    for action in &batch.done {
        monitor.calls.get_or_create(&[("procedure", action.word())]).inc();
    }
    for application in batch.plan.applications.values() {
        if matches!(application.stage, Stage::Funded | Stage::Declined | Stage::Lapsed) {
            monitor.applications.get_or_create(&[("end", application.stage.word())]).inc();
        }
    }
    let is_refused =
        |account: &plan::Account| account.calls.first().is_some_and(|call| call.refusal.is_some());
    let accounts =
        batch.changed().filter(|change| is_refused(change.current) && !is_refused(change.previous)).count();
    if accounts > 0 {
        tracing::warn!(accounts, "the book has refused calls, which now wait: see the table gongji_waiting");
    }
}
