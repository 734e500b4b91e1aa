//! The loop of the bridge: applies the feed to the store, and runs the jobs that follow from it.

use super::booking::{self, ApplicationPolicy, Report};
use super::bridge::Bridge;
use super::parties::Obstacle;
use super::schedule::{self, Schedule};
use super::store::{Store, Tables};
use super::{mirror, survey};
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::{AccountKeeping, Task, millis};
use crate::ledger::{LedgerStatus, ledger_error};
use crate::monitor::{Progress, poll_ledger};
use crate::request::debit_deadline;
use client::v1::event::Kind;
use client::{Error, Feed, FeedPage, Reason};
use proto::text;
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, sleep_until};

const MAX_QUEUED_PAGES: usize = 4;
/// The shortest time between two pages of a busy feed. Each page costs a call to the node and a loop
/// iteration, so entries are batched for this long.
const PAGE_INTERVAL: Duration = Duration::from_millis(20);
const LEDGER_BACKOFF: Duration = Duration::from_millis(500);
/// The shortest time for which a job that gets no answer keeps its connection. It limits the attempts at a
/// book that is down.
const MIN_FAILED_JOB_TIME: Duration = Duration::from_millis(100);
/// The longest time for which the loop sleeps while retries wait.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The interval of the probe of the book, of the slow checks, and of commits.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(1);
const PROBES_PER_CERT_RELOAD: u64 = 60;
/// No job starts while the store lags this far behind the ledger: an id may have passed to another person in
/// the unread part of the feed.
const MAX_MIRROR_LAG: Duration = Duration::from_secs(30);

struct MirrorLag {
    /// The next status whose index the store must pass.
    awaited: LedgerStatus,
    /// The store has all that was decided before this moment.
    complete_until: Option<Instant>,
}

impl MirrorLag {
    /// Notes the store's index and the newest status. Returns true if the store is recent enough for jobs.
    fn is_small(&mut self, next_index: u64, status: &LedgerStatus) -> bool {
        if next_index.cast_signed() > self.awaited.index {
            self.complete_until = Some(self.awaited.at);
            self.awaited.clone_from(status);
        }
        self.complete_until.is_some_and(|until| until.elapsed() < MAX_MIRROR_LAG)
    }
}

enum FeedUpdate {
    /// A page, with the last entry that the feed has passed.
    Page(FeedPage, String),
    /// The feed cannot go on at the store's index, because the ledger was restored or lacks that part of its
    /// journal.
    Gap,
}

enum PassEnd {
    /// Everything that was asked for is booked.
    CaughtUp,
    /// The accounts must be listed again.
    MustList,
    /// The accounts are not kept where the task needs them (ledger or book), or a changeover has happened
    /// during the pass.
    OtherKeeper,
}

impl Bridge {
    /// Follows the feed for ever. Fails only if the operator must act, or the store cannot be used.
    pub async fn follow(&self, store: &mut Store, tick: Duration) -> Result<()> {
        self.follow_until(store, tick, Task::Service, None).await
    }

    /// Follows the feed until all current entries, and the debits that they cause, are booked or refused.
    pub async fn catch_up(&self, store: &mut Store, tick: Duration, task: Task) -> Result<()> {
        // The second pass books the debits of the first one.
        for _ in 0..2 {
            self.follow_until(store, tick, task, Some(&self.ledger.status().await?)).await?;
        }
        Ok(())
    }

    async fn follow_until(
        &self,
        store: &mut Store,
        tick: Duration,
        task: Task,
        goal: Option<&LedgerStatus>,
    ) -> Result<()> {
        let mut probes = JoinSet::new();
        probes.spawn(poll_ledger(self.ledger.clone(), self.monitor.clone(), tick));
        probes.spawn(self.clone().poll_book());
        loop {
            match self.pass(store, task, goal).await {
                Ok(PassEnd::CaughtUp) => return store.commit(),
                Ok(PassEnd::MustList) => store.state.next_index = None,
                Ok(PassEnd::OtherKeeper) => sleep(tick).await,
                Err(error) if error.exit == Exit::Unreachable => {
                    self.monitor.record_error("ledger", &error.for_log().summary());
                    sleep(LEDGER_BACKOFF).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Asks the book once a second whether it answers.
    async fn poll_book(self) {
        for count in 1..=u64::MAX {
            let mut result = self.book.probe().await;
            self.monitor.state.lock().database_up = result.is_ok();
            if count % PROBES_PER_CERT_RELOAD == 0 {
                result = self.book.reload_certificates().and(result);
            }
            match result {
                Ok(()) => self.monitor.record_recovery("book"),
                Err(error) => self.monitor.record_error("book", &error.for_log().summary()),
            }
            sleep(UPKEEP_INTERVAL).await;
        }
    }

    async fn read_feed(self, mut feed: Feed, ledger_id: String, queue: mpsc::Sender<Result<FeedUpdate>>) {
        let mut pace = interval(PAGE_INTERVAL);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            pace.tick().await;
            let delivery = match feed.next().await {
                Ok(page) if page.events.is_empty() => Ok(FeedUpdate::Page(page, feed.last_entry().into())),
                // The feed may have moved to a node of another ledger.
                Ok(page) => match self.ledger.identify().await {
                    Ok(node) if node.ledger == ledger_id => {
                        Ok(FeedUpdate::Page(page, feed.last_entry().into()))
                    }
                    Ok(_) => Err(mirror::other_ledger()),
                    Err(error) => Err(error),
                },
                Err(Error::Compacted { .. }) => Ok(FeedUpdate::Gap),
                Err(_) if feed.lost().is_some() => Ok(FeedUpdate::Gap),
                Err(Error::Rejected { reason: Some(Reason::IndexInFuture), .. }) => Err(store_is_ahead()),
                Err(error) => Err(ledger_error(error)),
            };
            let is_last = !matches!(delivery, Ok(FeedUpdate::Page(..)));
            if queue.send(delivery).await.is_err() || is_last {
                return;
            }
        }
    }

    /// Lists the accounts if the store needs that. Returns the ledger's status, or none if the task must
    /// wait.
    async fn list_accounts_if_needed(&self, store: &mut Store, task: Task) -> Result<Option<LedgerStatus>> {
        loop {
            let status = self.ledger.status().await?;
            let state = &mut store.state;
            mirror::check_ledger(&self.ledger, &status, state)?;
            if !task.may_book(&self.ledger, &status)? {
                self.monitor.record_waiting();
                return Ok(None);
            }
            self.monitor.record_recovery("keeping");

            if let Some(next_index) = state.next_index
                && state.is_externally_held == status.is_externally_held()
                && [0, millis(status.since())].contains(&state.changeover_ms)
            {
                state.changeover_ms = millis(status.since());
                state.unread_index = next_index;
                return Ok(Some(status));
            }
            let keeping =
                if task == Task::HandBack { AccountKeeping::Inside } else { AccountKeeping::Outside };
            if !mirror::list(&self.ledger, store, Some(keeping)).await? {
                return Ok(None);
            }
        }
    }

    /// Follows the feed and runs jobs until a `PassEnd` occurs. Jobs still running then are aborted, and
    /// their work stays in the store.
    async fn pass(&self, store: &mut Store, task: Task, goal: Option<&LedgerStatus>) -> Result<PassEnd> {
        let Some(mut status) = self.list_accounts_if_needed(store, task).await? else {
            return Ok(PassEnd::OtherKeeper);
        };
        self.monitor.state.lock().ledger_status = Some(status.clone());
        survey::ensure_taken_over(self, store).await?;

        let (sender, mut deliveries) = mpsc::channel(MAX_QUEUED_PAGES);
        let mut reader = JoinSet::new();
        let from = store.state.next_index.expect("the accounts are listed");
        // After a restore, the nodes with the earlier feed never come back.
        let feed = self.ledger.client.feed(Some(from)).skipping_unreachable_nodes();
        // After a restore, the accounts are listed again anyway, so the last entry need not match.
        let last_entry = if status.cluster == store.state.cluster { &store.state.last_entry } else { "" };
        reader.spawn(self.clone().read_feed(
            feed.after_entry(last_entry),
            store.state.ledger.clone(),
            sender,
        ));
        let applications =
            if self.settings.leaving { ApplicationPolicy::Decline } else { ApplicationPolicy::Fund };
        let mut schedule = Schedule::new(self.settings.connections, applications);
        let mut jobs: JoinSet<(String, Report)> = JoinSet::new();
        let started = Instant::now();
        let mut next_second = started;
        let mut lag = MirrorLag { awaited: status.clone(), complete_until: None };

        loop {
            let mut delivery = None;
            let mut ended = None;
            tokio::select! {
                Some(next) = deliveries.recv() => delivery = Some(next?),
                Some(job) = jobs.join_next() => ended = Some(job),
                () = sleep_until(next_second.min(Instant::now() + RETRY_INTERVAL).into()) => {}
            }
            status = self.latest_status(status)?;
            if millis(status.since()) != store.state.changeover_ms {
                return Ok(PassEnd::OtherKeeper);
            }
            let now_ms = millis(status.now());
            let is_new_second = Instant::now() >= next_second;

            let mut tables = store.tables()?;
            for job in ended.into_iter().chain(std::iter::from_fn(|| jobs.try_join_next())) {
                let (person, report) =
                    job.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
                for action in &report.done {
                    self.monitor.calls.get_or_create(&[("procedure", action.word())]).inc();
                }
                schedule.finish(&mut tables, &person, report, now_ms)?;
            }
            match delivery {
                Some(FeedUpdate::Page(page, last_entry)) => {
                    self.apply(&mut tables, &page)?;
                    tables.state.last_entry = last_entry;
                }
                Some(FeedUpdate::Gap) => {
                    tracing::warn!(
                        "the feed does not go on at the store's index; listing the accounts again"
                    );
                    tables.remove_all_targets()?;
                    return Ok(PassEnd::MustList);
                }
                None => {}
            }
            let Some(next_index) = tables.state.next_index else { return Ok(PassEnd::MustList) };

            // The book may have calls for entries that a restore has lost, from another bridge or from before
            // a crash.
            let is_restored = status.cluster != tables.state.cluster;
            if is_restored && next_index.cast_signed() > status.index && status.at > started {
                return Ok(PassEnd::MustList);
            }

            let oldest_event_ms = tables.oldest_event_ms()?;
            if goal.is_some_and(|goal| has_reached(&tables, goal, oldest_event_ms)) {
                return Ok(PassEnd::CaughtUp);
            }
            // Only the service runs continuous background checks, because a command waits until all checks
            // have ended.
            let has_slow_checks = is_new_second && goal.is_none();
            if has_slow_checks
                && let Some(person) = tables.state.last_booked.clone()
                && let Some(record) = tables.get(&person)?
            {
                schedule::check(&mut tables, &person, record)?;
            }
            schedule.schedule_more_rechecks(
                &mut tables,
                if has_slow_checks { self.settings.checks_per_second } else { 0 },
            )?;
            // A hand-back may begin after this deadline, and a later job would undo its calls.
            let is_keeper_certain = task == Task::HandBack || status.now() < debit_deadline(&status);
            if lag.is_small(next_index, &status) && is_keeper_certain {
                for job in schedule.next_jobs(&tables, now_ms)? {
                    jobs.spawn(self.clone().run(job));
                }
            }
            self.publish_metrics(&tables, next_index, oldest_event_ms);

            drop(tables);
            if is_new_second {
                store.commit()?;
                next_second = Instant::now() + UPKEEP_INTERVAL;
            }
        }
    }

    async fn run(self, job: booking::Job) -> (String, Report) {
        let started = Instant::now();
        let report = booking::book(&self, &job).await;
        if report.obstacle == Some(Obstacle::Delayed) {
            sleep(MIN_FAILED_JOB_TIME.saturating_sub(started.elapsed())).await;
        }
        (job.owner.ids[0].clone(), report)
    }

    /// The newest status of the ledger. Fails if the ledger has refused this bridge for good.
    fn latest_status(&self, known: LedgerStatus) -> Result<LedgerStatus> {
        let state = self.monitor.state.lock();
        match (&state.fatal, &state.ledger_status) {
            (Some(error), _) => Err(error.clone()),
            (None, Some(status)) if status.at > known.at => Ok(status.clone()),
            (None, _) => Ok(known),
        }
    }

    fn apply(&self, tables: &mut Tables<'_>, page: &FeedPage) -> Result<()> {
        self.monitor.events.inc_by(page.events.len() as u64);
        for event in &page.events {
            // Only the donor's province gets these events.
            let end = match event.event.as_ref().and_then(|event| event.kind.as_ref()) {
                Some(Kind::QuotaFunded(funded)) if !funded.application.is_empty() => "funded",
                Some(Kind::ApplicationDeclined(declined)) => {
                    self.monitor.record_decline(&declined.application, declined.reason());
                    "declined"
                }
                Some(Kind::ApplicationLapsed(_)) => "lapsed",
                _ => continue,
            };
            self.monitor.applications.get_or_create(&[("end", end)]).inc();
        }
        mirror::apply(tables, page)
    }

    /// Shows the state of the store in the metrics.
    fn publish_metrics(&self, tables: &Tables<'_>, next_index: u64, oldest_event_ms: Option<u64>) {
        let counts = &tables.state.counts;
        let mut state = self.monitor.state.lock();
        state.progress = Progress {
            next_index: next_index.cast_signed(),
            applications: counts.applications as usize,
            debits: counts.debits as usize,
            refused: counts.refused,
            waiting: counts.delayed + counts.refused,
            uncovered: counts.uncovered,
            ..Progress::default()
        };
        state.booked_until =
            oldest_event_ms.map(|time_ms| SystemTime::UNIX_EPOCH + Duration::from_millis(time_ms));
    }
}

/// The error for a cluster that lacks entries which the store has. A restore may have replaced it, or a disk
/// was reverted.
fn store_is_ahead() -> BridgeError {
    BridgeError::new(Exit::WrongState, text!("the nodes lack log entries that this bridge has booked")).next(
        text!("correct ledger.nodes; if they are right, tell the national operator, and see AHEAD_OF_LEDGER in docs/province/bridge-watch.md"),
    )
}

/// True if every account is checked, and everything up to a moment of the ledger is booked or refused.
fn has_reached(tables: &Tables<'_>, goal: &LedgerStatus, oldest_event_ms: Option<u64>) -> bool {
    let state = &tables.state;
    state.next_index.is_some_and(|next| next.cast_signed() > goal.index)
        && state.fast_rounds == 0
        && state.counts.checks == 0
        && state.counts.delayed == 0
        && oldest_event_ms.is_none_or(|oldest| oldest > millis(goal.time + UPKEEP_INTERVAL))
}
