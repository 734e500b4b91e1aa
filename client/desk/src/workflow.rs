//! Takes items from their draft to their end. Every action may be repeated, and then only returns the item.

mod references;
mod repetition;

use crate::cards::RecentMaskedNumbers;
use crate::delivery::Delivery;
use crate::draft::{self, Typed};
use crate::error::{Error, Result};
use crate::item::{Action, ApprovalReason, Check, Item, ItemId, Outdated, State};
use crate::settings::Settings;
use crate::staff::{Clerk, Role, staff_name};
use crate::store::{Store, UpdateOutcome};
use crate::subject_locks::SubjectLocks;
use crate::{funding, gifts, particulars, restored, results};
use axum::http::StatusCode;
use client::{Client, Yuan};
use parking_lot::Mutex;
use program::monitor::{Counters, counters};
use program::tr;
use repetition::LostItemResender;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// The time after which an action answers, even if the outcome is still unknown.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The deadline of each query for a basis or a dry run.
const QUERY_DEADLINE: Duration = Duration::from_secs(5);
/// The time between two looks for items that are too old, or that nobody is sending.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
const PURGE_INTERVAL: Duration = Duration::from_secs(3_600);
/// The time for which a draft is kept. For most of it, its page says that it is outdated.
const DRAFT_MAX_AGE: Duration = Duration::from_secs(86_400);

pub struct Workflow {
    client: Client,
    pub store: Arc<Store>,
    pub cards: RecentMaskedNumbers,
    pub repetition: LostItemResender,
    approve_gifts_above: Yuan,
    locks: SubjectLocks,
    started_at: SystemTime,
    /// The items that a task of this process is sending.
    sending: Mutex<HashSet<ItemId>>,
    /// The items that have ended, by their states.
    pub outcomes: Counters,
}

/// An action of a person.
pub struct Command {
    pub item: ItemId,
    pub action: Action,
    pub actor: Clerk,
    /// The checker's note.
    pub note: Option<String>,
}

/// The result of checking an item just before it is sent or goes to an approver.
enum Review {
    Outdated(Outdated),
    Current { changed_steps: Vec<usize>, concern: Option<ApprovalReason> },
}

impl Workflow {
    pub fn new(client: Client, store: Arc<Store>, settings: &Settings) -> Workflow {
        let outcomes = counters("outcome", State::OUTCOMES.map(|state| (state.name(), 0)));
        Workflow {
            repetition: LostItemResender::new(
                &client,
                settings.office,
                store.name(),
                settings.not_repeated.clone(),
            ),
            client,
            store,
            cards: RecentMaskedNumbers::default(),
            approve_gifts_above: settings.approve_gifts_above,
            started_at: SystemTime::now(),
            locks: SubjectLocks::default(),
            sending: Mutex::default(),
            outcomes,
        }
    }

    /// Makes and stores a draft.
    pub async fn draft(&self, maker: &Clerk, typed: Typed) -> Result<Item> {
        let mut item = draft::parse(maker, typed)?;
        self.refuse_if_in_progress(&item)?;
        draft::complete(&self.client.within(QUERY_DEADLINE), maker, &mut item).await?;
        item.concern = self.concern(&item).await?;
        item.needs_approval |= item.concern.is_some();
        item.same_references = references::check(&self.store, &item).await?;
        let persons = item.persons();
        item.masks = self.cards.masks_of(&maker.login);
        item.masks.retain(|person, _| persons.contains(person));
        self.store.insert(item).await
    }

    async fn concern(&self, item: &Item) -> Result<Option<ApprovalReason>> {
        if item.needs_approval || item.is_dry_run_refused() {
            return Ok(item.concern.clone());
        }
        gifts::concern(&self.client.within(QUERY_DEADLINE), &self.store, item, self.approve_gifts_above).await
    }

    /// Repeats the dry runs of an unsent item. A step whose records have changed is shown as skipped.
    pub async fn dry_run_again(&self, mut item: Item, viewer: &Clerk) -> Result<Item> {
        if !matches!(item.state, State::Draft | State::Waiting) || item.is_too_old() {
            return Ok(item);
        }
        let client = self.client.within(QUERY_DEADLINE);
        let changed_steps = draft::changed_steps(&client, &item).await?;
        draft::dry_run_all(&client.on_behalf_of(&staff_name(item.caller, &viewer.login)), &mut item).await?;
        item.particulars = Some(particulars::read(&client.on_behalf_of(&viewer.ledger_name()), &item).await?);
        for step in changed_steps {
            item.steps[step].forecast = Some(results::skipped(item.steps[step].call().0));
        }
        Ok(item)
    }

    /// The same items, with what a province's book has answered.
    pub async fn with_answers(&self, items: Vec<Item>) -> Result<Vec<Item>> {
        funding::with_answers(&self.client, &self.store, items).await
    }

    /// An item as its page shows it. One of 0.6.0 gets the particulars of today, if the ledger answers.
    pub async fn show(&self, id: ItemId, viewer: &Clerk) -> Result<Item> {
        let mut item = self.with_answers(vec![self.find(id, viewer).await?]).await?.remove(0);
        if item.particulars.is_none() {
            let client = self.client.on_behalf_of(&viewer.ledger_name()).within(QUERY_DEADLINE);
            item.particulars = particulars::read(&client, &item).await.ok();
        }
        Ok(item)
    }

    /// Finishes an unsent item from before this process started, if the ledger has already applied it, as
    /// after a restore of the store. Returns true in that case.
    async fn catch_up(&self, item: &Item) -> Result<bool> {
        if item.made_at >= self.started_at {
            return Ok(false);
        }
        let Some(finished) = restored::finished(&self.client.within(QUERY_DEADLINE), item).await? else {
            return Ok(false);
        };
        self.change(item, |item| *item = finished).await?;
        Ok(true)
    }

    /// An item that a person may see.
    pub async fn find(&self, id: ItemId, viewer: &Clerk) -> Result<Item> {
        let item = self.store.get(id).await?;
        if item.is_visible_to(viewer) { Ok(item) } else { Err(Error::not_found()) }
    }

    /// Carries out an action, and waits a while for the outcome. It must run in a task that nobody cancels.
    pub async fn act(self: &Arc<Self>, command: Command, staff: &BTreeMap<String, Clerk>) -> Result<Item> {
        let deadline = Instant::now() + ANSWER_TIMEOUT;
        let item = self.find(command.item, &command.actor).await?;
        authorize(&item, &command)?;
        match command.action {
            Action::Send => self.advance(&item, State::Draft, &command, staff).await?,
            Action::Approve => self.advance(&item, State::Waiting, &command, staff).await?,
            Action::Reject => self.reject(&command).await?,
            Action::Withdraw => self.withdraw(&command).await?,
        }
        _ = timeout_at(deadline, self.store.wait_for_outcome(item.id)).await;
        self.show(item.id, &command.actor).await
    }

    /// Moves an item on from a state, to a second person or to the ledger, unless it is outdated.
    async fn advance(
        self: &Arc<Self>,
        item: &Item,
        from: State,
        command: &Command,
        staff: &BTreeMap<String, Clerk>,
    ) -> Result<()> {
        // Lock the persons too, because their gifts are added up across subjects.
        let subjects = &item.subjects | &item.persons();
        // The lock's holder may be waiting for the ledger. The timeout keeps repeated clicks from piling up.
        let Ok(_guard) = timeout(2 * QUERY_DEADLINE, self.locks.lock(&subjects)).await else {
            return Err(client::Error::NoAnswer { cause: "an earlier check has not ended".into() }.into());
        };
        let item = self.store.get(item.id).await?;
        if item.state != from || self.catch_up(&item).await? {
            return Ok(());
        }
        // Mark lost items first, so that they keep the clerk from entering the same work again.
        if !item.persons().is_empty() {
            self.repetition.notice(self).await?;
        }
        let review = self.review(&item, staff).await?;
        let check = (from == State::Waiting).then(|| command.to_approver_decision());
        let change = move |item: &mut Item| match review {
            Review::Outdated(cause) => item.outdate(cause),
            Review::Current { changed_steps, concern } => {
                for step in changed_steps {
                    item.steps[step].result = Some(results::skipped(item.steps[step].call().0));
                }
                item.needs_approval |= concern.is_some();
                item.concern = concern;
                item.check = check;
                if item.needs_approval && item.check.is_none() {
                    item.state = State::Waiting;
                } else {
                    item.release();
                }
            }
        };

        // Claim the item before storing it as released, so that the background task does not send it, too.
        let claim = self.take_send_permit(item.id);
        let updated = self.store.update(item.id, move |item| item.state == from, change).await?;
        self.record(&updated, Some(&command.actor));
        if let Some(claim) = claim.filter(|_| updated.has_changed && updated.item.is_being_sent()) {
            let is_first = true;
            tokio::spawn(claim.deliver(Delivery::new(&self.client, updated.item, is_first)));
        }
        Ok(())
    }

    /// The client for queries about items.
    pub fn client(&self) -> Client {
        self.client.within(QUERY_DEADLINE)
    }

    /// Changes an item, unless its state has changed since it was read.
    pub async fn change(&self, item: &Item, change: impl FnOnce(&mut Item) + Send + 'static) -> Result<Item> {
        let state = item.state;
        let updated = self.store.update(item.id, move |item| item.state == state, change).await?;
        self.record(&updated, None);
        Ok(updated.item)
    }

    /// Stores a lost item as `released`, sends it, and waits a while for its outcome.
    pub async fn send_again(self: &Arc<Self>, lost: &Item, released: Item) -> Result<Item> {
        let claim = self.take_send_permit(lost.id);
        let item = self.change(lost, |item| *item = released).await?;
        if let Some(claim) = claim.filter(|_| item.is_being_sent()) {
            let is_first = true;
            tokio::spawn(claim.deliver(Delivery::new(&self.client, item, is_first)));
        }
        _ = timeout(ANSWER_TIMEOUT, self.store.wait_for_outcome(lost.id)).await;
        self.store.get(lost.id).await
    }

    /// Decides whether an item may go on. The caller holds the locks of its subjects.
    async fn review(&self, item: &Item, staff: &BTreeMap<String, Clerk>) -> Result<Review> {
        if item.is_too_old() {
            return Ok(Review::Outdated(Outdated::Age));
        }
        if !staff.get(&item.maker.login).is_some_and(|maker| item.could_be_made_by(maker)) {
            return Ok(Review::Outdated(Outdated::Maker));
        }
        self.refuse_if_in_progress(item)?;
        let changed_steps = draft::changed_steps(&self.client.within(QUERY_DEADLINE), item).await?;
        if changed_steps.len() == item.steps.len() {
            return Ok(Review::Outdated(Outdated::Records));
        }
        Ok(Review::Current { changed_steps, concern: self.concern(item).await? })
    }

    /// Refuses an item while another, open one does the same to the same subject.
    fn refuse_if_in_progress(&self, item: &Item) -> Result<()> {
        let is_in_the_way = |open: &Arc<Item>| {
            open.id != item.id && !open.is_too_old() && !open.subjects.is_disjoint(&item.subjects)
        };
        let Some(open) = self.store.open_items().into_iter().find(is_in_the_way) else { return Ok(()) };
        let text = || tr!("the same work is in another item, which waits for approval or for its outcome");
        Err(Error::new(StatusCode::CONFLICT, "ITEM_OPEN", text).because_of(open.id))
    }

    async fn reject(&self, command: &Command) -> Result<()> {
        let check = command.to_approver_decision();
        let reject = |item: &mut Item| {
            item.state = State::Rejected;
            item.check = Some(check);
        };
        let updated = self.store.update(command.item, |item| item.state == State::Waiting, reject).await?;
        self.record(&updated, Some(&command.actor));
        Ok(())
    }

    /// Withdraws a waiting item, or a draft whose send request may be in flight.
    async fn withdraw(&self, command: &Command) -> Result<()> {
        let is_unsent = |item: &Item| matches!(item.state, State::Draft | State::Waiting);
        let updated =
            self.store.update(command.item, is_unsent, |item| item.state = State::Withdrawn).await?;
        self.record(&updated, Some(&command.actor));
        Ok(())
    }

    fn record(&self, updated: &UpdateOutcome, actor: Option<&Clerk>) {
        let UpdateOutcome { item, has_changed: true } = updated else { return };
        let state = item.state.name();
        if item.is_given_up {
            tracing::error!(item = %item.id, "the outcome of an item stays unknown, because its request id has expired or its setting has changed");
        } else {
            let login = actor.map(|actor| actor.login.as_str());
            tracing::info!(item = %item.id, state, login, "an item has a new state");
        }
        if !item.is_open() {
            self.outcomes.get_or_create(&[("outcome", state)]).inc();
        }
    }

    /// Takes the right to send an item, unless a task has it.
    fn take_send_permit(self: &Arc<Self>, item: ItemId) -> Option<SendPermit> {
        let is_free = self.sending.lock().insert(item);
        is_free.then(|| SendPermit { workflow: self.clone(), item })
    }

    /// The background task. It resumes sending, outdates old items, and removes what need not be kept.
    pub async fn keep_up(self: Arc<Self>, keep_items: Duration) {
        let mut next_purge = Instant::now();
        let mut unchecked = self.store.open_items();
        unchecked.retain(|item| item.state == State::Waiting);
        // The store logs its errors, and the next round tries again.
        loop {
            for item in self.store.open_items() {
                if !unchecked.iter().any(|other| other.id == item.id) || item.is_being_sent() {
                    _ = self.expire_or_resume(&item).await;
                }
            }
            while let Some(item) = unchecked.last()
                && self.catch_up(item).await.is_ok()
            {
                unchecked.pop();
            }
            if next_purge <= Instant::now() || !self.store.is_up() {
                let ago = |age| SystemTime::now().checked_sub(age).unwrap_or(UNIX_EPOCH);
                _ = self.store.purge(ago(DRAFT_MAX_AGE), ago(keep_items)).await;
                next_purge = Instant::now() + PURGE_INTERVAL;
            }
            sleep(UPKEEP_INTERVAL).await;
        }
    }

    async fn expire_or_resume(self: &Arc<Self>, item: &Item) -> Result<()> {
        if item.is_too_old() {
            let updated =
                self.store.update(item.id, Item::is_too_old, |item| item.outdate(Outdated::Age)).await?;
            self.record(&updated, None);
        } else if item.is_being_sent()
            && let Some(claim) = self.take_send_permit(item.id)
        {
            // Its task may have just ended.
            let item = self.store.get(item.id).await?;
            if item.is_being_sent() {
                tracing::info!(item = %item.id, "an item is sent again");
                let is_first = false;
                tokio::spawn(claim.deliver(Delivery::new(&self.client, item, is_first)));
            }
        }
        Ok(())
    }
}

/// The right to send an item, which one task has at a time.
struct SendPermit {
    workflow: Arc<Workflow>,
    item: ItemId,
}

impl SendPermit {
    /// Sends the item, and stores its outcome. If that fails, the upkeep sends it again, and gets the same
    /// answers.
    async fn deliver(self, delivery: Delivery) {
        let finished = delivery.run().await;
        let stored = self.workflow.store.update(self.item, Item::is_being_sent, |item| *item = finished);
        if let Ok(updated) = stored.await {
            self.workflow.record(&updated, None);
        }
    }
}

impl Drop for SendPermit {
    fn drop(&mut self) {
        self.workflow.sending.lock().remove(&self.item);
    }
}

impl Command {
    fn to_approver_decision(&self) -> Check {
        Check { checker: (&self.actor).into(), at: SystemTime::now(), note: self.note.clone() }
    }
}

/// Refuses an action that this person could never take, and says why.
fn authorize(item: &Item, command: &Command) -> Result<()> {
    let Command { action, actor, .. } = command;
    if *action == Action::Send && item.is_dry_run_refused() {
        let text = || tr!("the ledger would refuse this item, so it cannot be sent");
        return Err(Error::new(StatusCode::CONFLICT, "FORECAST_REFUSED", text));
    }
    if item.permits_action(actor, *action) {
        return Ok(());
    }
    match (action, item.is_made_by(actor)) {
        (Action::Send | Action::Withdraw, false) => {
            return Err(Error::forbidden("NOT_MAKER", || tr!("only the maker of an item can do this")));
        }
        (Action::Approve | Action::Reject, true) => {
            return Err(Error::forbidden("OWN_ITEM", || tr!("somebody else must check your own item")));
        }
        (Action::Send | Action::Withdraw, true) => actor.require_any(&[item.role])?,
        (Action::Approve | Action::Reject, false) => actor.require_any(&[Role::Approver])?,
    };
    Err(draft::wrong_office())
}
