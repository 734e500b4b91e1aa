//! Resends the items that a restore of the ledger has undone, and then reports the desk as done on its
//! province's checklist.
//!
//! Each such item is stored as lost before anything is sent, and is released with new request ids like any
//! other. So it is resent exactly once, even if the desk is killed. The items of a person keep their order.
//! An item whose result would differ from the first one waits until all provinces have resent their lost
//! bills, for a day at most.

use super::Workflow;
use crate::error::{Error, Result};
use crate::item::{Item, ItemId, State};
use crate::loss::{self, Funding, Loss, ResendOutcome};
use crate::results;
use crate::staff::staff_name;
use crate::store::Search;
use client::trust::Office;
use client::{Caller, Client};
use ledger::query::catch_up::MAX_WAIT_FOR_BILLS;
use prost_types::Timestamp;
use proto::v1::{ProgramReport, ReportRepeated, Restore};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::sync::Mutex;

/// The time between two looks at the ledger, and between two rounds while items wait.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
const QUERY_DEADLINE: Duration = Duration::from_secs(5);
/// Items made up to this long before a loss are examined. An item waits for a week at most and is sent for a
/// day at most, and clocks differ.
const LOOK_BACK: Duration = Duration::from_secs(9 * 86_400);
/// If an application was sent up to this long before a loss, its answer may have been lost. It includes a
/// margin for clocks.
const FUNDING_LOOK_BACK: Duration = Duration::from_secs(2 * 86_400);
/// The login under which the desk asks and reports for itself.
const LOGIN: &str = "catch-up";

pub struct LostItemResender {
    /// The client for the desk's own calls.
    client: Client,
    office: Office,
    /// The desk's name on the checklist.
    name: String,
    /// The items whose effects a restore was meant to undo.
    not_repeated: BTreeSet<ItemId>,
    /// None before the first answer of the ledger.
    progress: Mutex<Option<Progress>>,
}

/// The work for the last restore that the desk has seen.
#[derive(Clone)]
struct Progress {
    /// Its time. None if there was none.
    restored_at: Option<Timestamp>,
    /// What that restore and other recent ones have lost.
    loss: Loss,
    /// The items that those losses may affect.
    items: Vec<ItemId>,
    is_reported: bool,
}

impl LostItemResender {
    pub fn new(
        client: &Client,
        office: Office,
        name: String,
        not_repeated: BTreeSet<ItemId>,
    ) -> LostItemResender {
        let client = client.on_behalf_of(&staff_name(office, LOGIN)).within(QUERY_DEADLINE);
        LostItemResender { client, office, name, not_repeated, progress: Mutex::default() }
    }

    /// Asks the ledger whether there is a new restore, and marks the items that it has undone as lost. They
    /// then keep clerks from entering the same work again.
    pub async fn notice(&self, workflow: &Workflow) -> Result<()> {
        let province = self.office.province().map(|code| code.to_string()).unwrap_or_default();
        let restore = self.client.restore_in(&province).await?.value;
        let restored_at = restore.as_ref().and_then(|restore| restore.restored_at);
        let mut progress = self.progress.lock().await;
        if progress.as_ref().is_some_and(|known| known.restored_at == restored_at) {
            return Ok(());
        }
        let Restore { losses, checklist, .. } = restore.unwrap_or_default();
        let own =
            checklist.into_iter().flat_map(|list| list.programs).find(|program| program.program == self.name);
        let ProgramReport { has_repeated: is_reported, settled_losses, .. } = own.unwrap_or_default();
        let (settled, open) = losses.split_at(losses.len().min(settled_losses as usize));
        let [settled, loss] = [settled, open].map(Loss::of);
        let mut items = BTreeSet::new();
        if !settled.is_empty() {
            items.extend(withdraw_undone(workflow, &settled, restored_at).await?);
        }
        if !loss.is_empty() {
            items.extend(find_affected_items(workflow, &loss).await?);
        }
        tracing::info!(
            name = self.name,
            items = items.len(),
            "the desk has compared its items with the ledger's last restore"
        );
        *progress = Some(Progress {
            restored_at,
            loss: Loss::of(&losses),
            items: Vec::from_iter(items),
            is_reported,
        });
        Ok(())
    }

    /// Works for ever.
    pub async fn keep_up(&self, workflow: &Arc<Workflow>) {
        loop {
            // After an error, the store has logged it, or the ledger is down. The next round tries again.
            let is_busy = self.round(workflow).await.unwrap_or(false);
            tokio::time::sleep(if is_busy { BUSY_INTERVAL } else { IDLE_INTERVAL }).await;
        }
    }

    /// Returns true while items wait.
    async fn round(&self, workflow: &Arc<Workflow>) -> Result<bool> {
        self.notice(workflow).await?;
        let Some(progress) = self.progress.lock().await.clone() else { return Err(Error::bug()) };
        if !self.resend_items(workflow, &progress.loss, &progress.items).await? {
            return Ok(true);
        }
        let restored_at = progress.restored_at;
        let is_reported = progress.is_reported || self.report_desk_done(restored_at).await?;
        if let Some(known) =
            self.progress.lock().await.as_mut().filter(|known| known.restored_at == restored_at)
        {
            known.items.clear();
            known.is_reported = is_reported;
        }
        Ok(false)
    }

    /// Returns false if the ledger has not taken the report. The national desk is on no checklist.
    async fn report_desk_done(&self, restored_at: Option<Timestamp>) -> Result<bool> {
        let Some(province) = self.office.province() else { return Ok(true) };
        if self.client.server_info().await?.rule_level < ledger::level::RESTORE_CHECKLISTS.into() {
            return Ok(false);
        }
        let report = ReportRepeated { program: self.name.clone(), restored_at };
        Ok(self
            .client
            .acting_as(Caller::province(province.to_string()))
            .call(report)
            .send()
            .await?
            .done()
            .is_ok())
    }

    /// Takes each item as far as it can go now. Returns true if all have ended.
    async fn resend_items(&self, workflow: &Arc<Workflow>, loss: &Loss, ids: &[ItemId]) -> Result<bool> {
        let mut items = Vec::new();
        for id in ids {
            items.push(workflow.store.get(*id).await?);
        }
        items.sort_by_cached_key(loss::first_position);
        let mut successors = BTreeMap::new();
        let mut unfinished = BTreeSet::new();
        let mut has_bills = None;
        for item in items {
            let mut persons = item.persons();
            if persons.is_empty() {
                // Settings, clearings and institutions keep their order among themselves.
                persons.insert(String::new());
            }
            let mut item = update_after_restore(workflow, loss, item).await?;
            if item.state == State::Lost && self.not_repeated.contains(&item.id) {
                item = workflow.change(&item, |item| item.state = State::Withdrawn).await?;
            } else if item.state == State::Lost && persons.is_disjoint(&unfinished) {
                let client = workflow.client();
                let mut next = item.clone();
                loss.rename(&client, &mut next, &successors).await?;
                let prospect = loss::prospect(&client, &next).await?;
                if prospect != ResendOutcome::Same && has_bills.is_none() {
                    has_bills = Some(self.client.provinces_without_bills().await?.is_empty());
                }
                if prospect == ResendOutcome::Same || has_bills == Some(true) || has_waited_enough(&item) {
                    item = workflow.send_again(&item, release(next, prospect)).await?;
                    item = update_after_restore(workflow, loss, item).await?;
                }
            }
            successors.extend(loss::successors(&item));
            if item.is_open()
                || item.state == State::Applied && item.lost_at.is_some() && !has_waited_enough(&item)
            {
                unfinished.extend(persons);
            }
        }
        Ok(unfinished.is_empty())
    }
}

fn has_waited_enough(item: &Item) -> bool {
    item.lost_at.and_then(|time| time.elapsed().ok()).is_some_and(|age| age > MAX_WAIT_FOR_BILLS)
}

/// Releases an item again. If the patient would owe a different amount of cash, the step is skipped and left
/// to the clerk.
fn release(mut item: Item, prospect: ResendOutcome) -> Item {
    if prospect == ResendOutcome::OtherCash {
        item.steps[0].result = Some(results::skipped(item.steps[0].call().0));
    }
    item.release();
    item
}

/// Marks the items that a loss has undone. Returns them, with those that may still turn out to be lost.
async fn find_affected_items(workflow: &Workflow, loss: &Loss) -> Result<Vec<ItemId>> {
    let search = Search { from: loss.after.checked_sub(LOOK_BACK), ..Search::default() };
    let owned = loss.clone();
    let is_touched = move |item: &Item| {
        let is_near = item.released_at.is_some_and(|time| time + FUNDING_LOOK_BACK > owned.after);
        let may_lack_answer =
            is_near && item.application_id().is_some_and(|id| owned.is_kept_before_loss(&id));
        owned.has_undone(item) || may_lack_answer || item.lost_at.is_some()
    };
    let mut touched = BTreeSet::from_iter(lost_or_sending_items(workflow));
    for item in workflow.store.find_all(search, is_touched).await? {
        touched.insert(update_after_restore(workflow, loss, item).await?.id);
    }
    Ok(touched.into_iter().collect())
}

/// Marks the items that a loss has undone as withdrawn, without resending them. This is for a desk that the
/// checklist already shows as done: somebody has confirmed that by hand, or its store is an older copy.
/// Either way, the work may have been redone. Returns the items that are still lost or being sent.
async fn withdraw_undone(
    workflow: &Workflow,
    loss: &Loss,
    restored_at: Option<Timestamp>,
) -> Result<Vec<ItemId>> {
    let until = restored_at.and_then(|time| SystemTime::try_from(time).ok()).map(|time| time + LOOK_BACK);
    let search = Search { from: loss.after.checked_sub(LOOK_BACK), until, ..Search::default() };
    let owned = loss.clone();
    for item in workflow.store.find_all(search, move |item| owned.has_undone(item)).await? {
        let loss = loss.clone();
        let give_up = move |item: &mut Item| {
            loss.mark(item);
            item.lost_at = Some(SystemTime::now());
            item.state = State::Withdrawn;
        };
        workflow.change(&item, give_up).await?;
    }
    Ok(lost_or_sending_items(workflow).collect())
}

/// The items that are lost, or are being sent.
fn lost_or_sending_items(workflow: &Workflow) -> impl Iterator<Item = ItemId> {
    workflow.store.open_items().into_iter().filter(|item| item.state != State::Waiting).map(|item| item.id)
}

/// Updates an item's state to match the restored ledger.
async fn update_after_restore(workflow: &Workflow, loss: &Loss, item: Item) -> Result<Item> {
    let is_undone = loss.has_undone(&item);
    let funding =
        if is_undone { Funding::Unchanged } else { loss.funding(&workflow.client(), &item).await? };
    let is_repeated = item.steps[0].lost_result.is_some();
    let has_lapsed = funding == Funding::Lapsed && !(is_repeated && has_waited_enough(&item));
    // If an application keeps lapsing, its waiting time still counts from the original loss.
    let lost_at = item.lost_at.filter(|_| !is_undone && is_repeated).unwrap_or_else(SystemTime::now);
    if is_undone || has_lapsed {
        let loss = loss.clone();
        let mark = move |item: &mut Item| {
            loss.mark(item);
            item.lost_at = Some(lost_at);
        };
        return workflow.change(&item, mark).await;
    }
    let mut item = item;
    if funding != Funding::Unchanged && (item.state == State::Done || item.lost_at.is_none()) {
        let reopen = move |item: &mut Item| {
            item.state = State::Applied;
            item.application = None;
            item.lost_at = Some(lost_at);
        };
        item = workflow.change(&item, reopen).await?;
    }
    // Leave an open application as it is: if it lapses meanwhile, it must not look as if the book had
    // declined it.
    if funding == Funding::Open { Ok(item) } else { Ok(workflow.with_answers(vec![item]).await?.remove(0)) }
}
