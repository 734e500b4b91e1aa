//! Keeps the store's accounts equal to the ledger's: first by a list, and then by the feed.

use super::account::{Application, Entry, LedgerAccount, Parting};
use super::store::{Due, FirstVersion, Lane, Record, Scan, State, Store, Tables, TakeOver};
use super::version::Position;
use crate::call::{Action, DEBIT_PREFIX, fen, spent_by_unjoined};
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::keeping::{AccountKeeping, is_externally_held_again, may_have_credited, millis};
use crate::ledger::{Ledger, LedgerStatus, ledger_error, time_of};
use client::FeedPage;
use client::v1::event::Kind;
use client::v1::{BookAccount, FeedEvent, JoinUndone, OpenApplication, PersonEnrolled, PersonMoved};
use proto::text;
use std::time::{Duration, Instant};

const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// The error for nodes of another ledger than the store's.
pub fn other_ledger() -> BridgeError {
    BridgeError::new(Exit::WrongState, text!("the nodes or the province are not those of the store"))
        .next(text!("correct `province` or ledger.nodes; if they are right, empty the folder of book.store"))
}

/// Fails if the store has the accounts of another ledger or province.
pub fn check_ledger(ledger: &Ledger, status: &LedgerStatus, state: &State) -> Result<()> {
    let is_other = state.ledger != status.ledger || state.province != ledger.province;
    if is_other && !state.ledger.is_empty() { Err(other_ledger()) } else { Ok(()) }
}

/// True if the ledger has kept the accounts at some time since the last list, and may have made more than
/// payments and refunds.
async fn needs_take_over(ledger: &Ledger, status: &LedgerStatus, state: &State) -> Result<bool> {
    if state.ledger.is_empty() || !status.is_externally_held() {
        return Ok(false);
    }
    if state.changeover_ms == 0 || state.changeover_ms == millis(status.since()) {
        return Ok(!state.is_externally_held);
    }
    Ok(!is_externally_held_again(ledger, status, state.changeover_ms).await?
        || may_have_credited(ledger, status, state.unread_index).await?)
}

/// Replaces the store's accounts with the ledger's list. Each will be checked against the book.
///
/// Returns false, and changes nothing, if the accounts are not kept as wanted. A list has the time of the
/// last entry, so it may be from before a changeover whose date has just passed.
pub async fn list(ledger: &Ledger, store: &mut Store, wanted: Option<AccountKeeping>) -> Result<bool> {
    let status = ledger.status().await?;
    check_ledger(ledger, &status, &store.state)?;
    let needs_take_over = needs_take_over(ledger, &status, &store.state).await?;
    let mut accounts = ledger.client.book_accounts(&ledger.province).await.map_err(ledger_error)?;
    let is_externally_held = wanted.map(|keeping| keeping == AccountKeeping::Outside);
    if is_externally_held
        .is_some_and(|wanted| status.is_externally_held() != wanted || accounts.is_outside() != wanted)
    {
        return Ok(false);
    }

    store.state.next_index = None;
    let index = accounts.index();
    let time_ms = millis(status.now());
    let mut committed_at = Instant::now();
    while let Some(rows) = accounts.next().await.map_err(ledger_error)? {
        let mut tables = store.tables()?;
        for row in &rows {
            store_listed_account(&mut tables, row, LedgerAccount::listed(row, index)?, index, time_ms)?;
        }
        drop(tables);
        if committed_at.elapsed() >= COMMIT_INTERVAL {
            store.commit()?;
            committed_at = Instant::now();
        }
    }
    if ledger.identify().await?.ledger != status.ledger {
        return Err(other_ledger());
    }

    // Empty the accounts that the list lacks, for example because a restore has undone their enrolment.
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let mut tables = store.tables()?;
        for (person, record) in page.iter().filter(|(_, record)| record.listed_index != index) {
            distrust_freed_ids(&mut tables, record)?;
            let row = BookAccount { person: person.clone(), ..Default::default() };
            store_listed_account(&mut tables, &row, LedgerAccount::default(), index, time_ms)?;
        }
    }

    let state = &mut store.state;
    if needs_take_over {
        tracing::warn!(
            "the ledger has kept the accounts, and may have credited money: they need a take-over"
        );
        state.take_over = TakeOver::Needed;
    }
    state.province.clone_from(&ledger.province);
    state.changeover_ms = millis(status.since());
    state.ledger = status.ledger;
    state.cluster = status.cluster;
    state.is_externally_held = accounts.is_outside();
    state.next_index = Some(index + 1);
    state.unread_index = index + 1;
    state.last_entry.clear();
    state.checked_person.clear();
    state.fast_rounds = 1;
    tracing::info!(index, with_money = state.counts.with_money, "the ledger's accounts are listed");
    store.commit()?;
    Ok(true)
}

/// A restore may have undone the correction of a wrong identity number, while the book already maps that id
/// to its true owner. So for the ids that `unlisted` has freed, an account without a version is not accepted
/// as the person's.
fn distrust_freed_ids(tables: &mut Tables<'_>, unlisted: &Record) -> Result<()> {
    let Some(first) = &unlisted.first_version else { return Ok(()) };
    for freed in &unlisted.account.freed_ids {
        if let Some(mut record) = tables.get(&freed.id)? {
            record.first_version = Some(FirstVersion { seen_ms: 0, ..first.clone() });
            tables.set(&freed.id, Some(&record))?;
        }
    }
    Ok(())
}

/// Stores one account from the list that was read at `index`.
fn store_listed_account(
    tables: &mut Tables<'_>,
    row: &BookAccount,
    account: LedgerAccount,
    index: u64,
    time_ms: u64,
) -> Result<()> {
    let person = &row.person;
    for former in &account.former_ids {
        tables.set(former, None)?;
    }
    let mut record = tables.get(person)?.unwrap_or_default();
    for freed in &account.freed_ids {
        // These are the targets of this person, and not of the id's next holder.
        tables.remove_targets(&freed.id, Position::end_of(freed.index))?;
    }
    if record.account.former_ids != account.former_ids || record.account.freed_ids != account.freed_ids {
        record.reported = None;
        tables.remove_targets(person, Position::end_of(index))?;
    }
    // This target corrects any difference in the book, so that later postings are booked one by one.
    if account.has_money() || record.account.has_money() {
        tables.add_target(person, &account.target(Position::end_of(index), time_ms, None))?;
    }
    record.account = account;
    // Older nodes name no area.
    let by_application = |area: fn(&OpenApplication) -> &String| {
        let named = row.applications.iter().filter(|open| !area(open).is_empty());
        named.map(|open| (open.application.clone(), area(open).clone())).collect()
    };
    record.areas = by_application(|open| &open.area);
    record.offices = by_application(|open| &open.office);
    // The book may have refused the quota to a bridge whose store is lost.
    if row.uncovered || !record.unchecked_in.is_empty() {
        record.unchecked_in = non_empty_areas([&row.office, &row.area]);
    }
    record.listed_index = index;
    if record.trouble.take().is_some() {
        record.due = Some(Due { lane: Lane::Check, time_ms: 0 });
    }
    if !record.account.applications.is_empty() {
        record.has_applied = true;
        record.due = Some(Due { lane: Lane::Application, time_ms });
    }
    tables.set(person, Some(&record))
}

fn non_empty_areas(areas: [&String; 2]) -> Vec<String> {
    areas.into_iter().filter(|area| !area.is_empty()).cloned().collect()
}

/// Applies a page of the feed. If the page is not enough to update the accounts, they are marked to be listed
/// again.
pub fn apply(tables: &mut Tables<'_>, page: &FeedPage) -> Result<()> {
    for event in &page.events {
        if !apply_event(tables, event)? {
            tables.state.next_index = None;
            return Ok(());
        }
    }
    tables.state.next_index = tables.state.next_index.map(|next| next.max(page.next));
    tables.state.unread_index = tables.state.unread_index.max(page.next);
    Ok(())
}

/// Edits a person's record for an event, and schedules a job for it.
fn edit_and_schedule(
    tables: &mut Tables<'_>,
    person: &str,
    time_ms: u64,
    edit: impl FnOnce(&mut Tables<'_>, &mut Record) -> Result<()>,
) -> Result<()> {
    let mut record = tables.get(person)?.unwrap_or_default();
    let first_application = record.account.applications.first().cloned();
    edit(tables, &mut record)?;
    record.areas.retain(|id, _| record.account.applications.iter().any(|open| open.id == *id));

    record.offices.retain(|id, _| record.areas.contains_key(id));
    tables.state.revision += 1;
    record.revision = tables.state.revision;
    let has_new_application =
        record.account.applications.first().is_some_and(|first| Some(first) != first_application.as_ref());
    record.due = Some(match record.due {
        Some(Due { lane: Lane::Application | Lane::Posting, time_ms }) if has_new_application => {
            Due { lane: Lane::Application, time_ms }
        }
        _ if has_new_application => Due { lane: Lane::Application, time_ms },
        Some(due) if due.lane != Lane::Check => due,
        _ => Due { lane: Lane::Posting, time_ms },
    });
    tables.set(person, Some(&record))
}

/// Applies an event. Returns false if the accounts must be listed again.
fn apply_event(tables: &mut Tables<'_>, event: &FeedEvent) -> Result<bool> {
    let position = Position::of(event).ok_or_else(|| unreadable(text!("the id of an event")))?;
    let time_ms = millis(time_of(event.at));
    let province = tables.state.province.clone();
    let is_externally_held = tables.state.is_externally_held;
    let kind = event.event.as_ref().and_then(|event| event.kind.as_ref());

    let party = |person: &str| event.parties.iter().find(|party| party.person == person);
    let keepers = |person: &str| {
        party(person).map(|party| non_empty_areas([&party.account_office, &party.account_area]))
    };
    let mut funded = None;
    match kind {
        Some(Kind::ApplicationMade(made)) if made.area.starts_with(&province) => {
            if !is_externally_held {
                return Ok(false);
            }
            let application = Application {
                id: made.application.clone(),
                amount: fen(&made.amount)?,
                lapses_ms: millis(time_of(made.lapses_at)),
            };
            edit_and_schedule(tables, &made.donor, time_ms, |_, record| {
                record.areas.insert(application.id.clone(), made.area.clone());
                let merged = party(&made.donor).filter(|donor| !donor.account_office.is_empty());
                record
                    .offices
                    .extend(merged.map(|donor| (application.id.clone(), donor.account_office.clone())));
                record.account.applications.push(application);
                record.has_applied = true;
                Ok(())
            })?;
        }
        Some(Kind::ApplicationDeclined(declined)) => {
            end_unfunded(tables, &declined.application, event, position)?
        }
        Some(Kind::ApplicationLapsed(lapsed)) => end_unfunded(tables, &lapsed.application, event, position)?,
        // The application ends together with the posting, so that no target lies between the two.
        Some(Kind::QuotaFunded(event)) => funded = Some(event.application.as_str()),
        Some(Kind::CoverageSet(set)) if set.area.starts_with(&province) => {
            edit_and_schedule(tables, &set.person, time_ms, |_, record| {
                record.account.is_uncovered = !set.covered;
                Ok(())
            })?;
        }
        // The book may have refused a quota only because the ledger had the wrong area.
        Some(
            Kind::PersonMoved(PersonMoved { person, .. })
            | Kind::PersonEnrolled(PersonEnrolled { person, .. }),
        ) if tables.get(person)?.is_some_and(|record| !record.unchecked_in.is_empty()) => {
            edit_and_schedule(tables, person, time_ms, |_, record| {
                record.unchecked_in = keepers(person).unwrap_or_default();
                Ok(())
            })?;
        }
        Some(Kind::IdReplaced(ids)) => move_account_to_new_id(tables, &ids.former, &ids.person, time_ms)?,
        Some(Kind::IdFreed(freed)) => edit_and_schedule(tables, &freed.person, time_ms, |_, record| {
            record.account.lose_id(&freed.id, event.index, Parting::WrongNumber);
            Ok(())
        })?,
        Some(Kind::JoinUndone(undone)) => {
            let joined = tables.get(&undone.person)?.unwrap_or_default();
            // The event does not say which of the two has lost these ids.
            if joined.account.freed_ids.iter().any(|freed| freed.parting == Parting::WrongNumber) {
                return Ok(false);
            }
            split_joined_account(tables, undone, joined, event.index, time_ms)?;
        }
        // The accounts may have another keeper at the earlier time.
        Some(Kind::TimeSetBack(_)) => return Ok(false),
        // One of the bridge's debits was in flight when the ledger took the accounts back.
        Some(Kind::AccountDebited(debit))
            if !is_externally_held && debit.reference.starts_with(DEBIT_PREFIX) =>
        {
            return Ok(false);
        }
        _ => {}
    }

    let mut is_consistent = true;
    for (line, posting) in
        (0..).zip(&event.postings).filter(|(_, posting)| posting.area.starts_with(&province))
    {
        if posting.outside != is_externally_held {
            return Ok(false);
        }
        if !is_externally_held {
            continue;
        }
        let amount = fen(&posting.amount)?;
        edit_and_schedule(tables, &posting.person, time_ms, |tables, record| {
            if funded == Some("") {
                record.unchecked_in = keepers(&posting.person).unwrap_or_else(|| vec![posting.area.clone()]);
            }
            let account = &mut record.account;
            if let Some(application) = funded {
                account.end_application(application);
            }
            let Some(action) = account.post(posting.kind(), amount, event.index)? else { return Ok(()) };
            if account.total < 0 {
                tracing::warn!(event = event.id, "the ledger has paid more than the store knew of");
                is_consistent = false;
                return Ok(());
            }
            let entry = Entry { action, amount, reference: format!("gongji:P:{}:{line}", event.id) };
            tables.add_target(
                &posting.person,
                &account.target(Position { line, ..position }, time_ms, Some(entry)),
            )
        })?;
    }
    Ok(is_consistent)
}

/// Ends an application that was declined or has lapsed.
fn end_unfunded(tables: &mut Tables<'_>, id: &str, event: &FeedEvent, position: Position) -> Result<()> {
    let Some(donor) = tables.donor(id)? else { return Ok(()) };
    let time_ms = millis(time_of(event.at));
    edit_and_schedule(tables, &donor, time_ms, |tables, record| {
        let entry = record.account.end_application(id).map(|application| Entry {
            action: Action::Unfreeze,
            amount: application.amount,
            reference: format!("gongji:P:{}", event.id),
        });
        tables.add_target(&donor, &record.account.target(position, time_ms, entry))
    })
}

/// Moves an account to a new id. Targets of either id lack the other one's figures, so only the latest one
/// counts.
fn move_account_to_new_id(
    tables: &mut Tables<'_>,
    former_id: &str,
    person: &str,
    time_ms: u64,
) -> Result<()> {
    let Some(former) = tables.get(former_id)? else { return Ok(()) };
    tables.set(former_id, None)?;
    edit_and_schedule(tables, person, time_ms, |tables, record| {
        record.account.absorb(person, former_id, former.account);
        record.areas.extend(former.areas);
        record.offices.extend(former.offices);
        record.unchecked_in.extend(former.unchecked_in);
        record.adjustment = former.adjustment.or(record.adjustment);
        record.has_applied |= former.has_applied;
        record.reported = None;
        record.first_version = former.first_version.or(record.first_version.take());
        tables.remove_targets(person, Position::end_of(u64::MAX))
    })
}

/// Splits a joined account in two. Either account in the book may have received calls for it, so both are
/// read again.
fn split_joined_account(
    tables: &mut Tables<'_>,
    undone: &JoinUndone,
    Record { mut account, areas, offices, unchecked_in, .. }: Record,
    index: u64,
    time_ms: u64,
) -> Result<()> {
    let other = LedgerAccount {
        spent: spent_by_unjoined(undone, &tables.state.province)?,
        former_ids: undone.other_former_ids.clone(),
        ..LedgerAccount::default()
    };
    account.spent -= other.spent;
    for id in other.former_ids.iter().chain([&undone.other]) {
        account.lose_id(id, index, Parting::UndoneJoin);
    }
    tables.set(&undone.person, None)?;
    for (person, account) in [(&undone.person, account), (&undone.other, other)] {
        edit_and_schedule(tables, person, time_ms, |_, record| {
            *record = Record {
                account,
                areas: areas.clone(),
                offices: offices.clone(),
                unchecked_in: unchecked_in.clone(),
                has_applied: true,
                ..Record::default()
            };
            Ok(())
        })?;
    }
    Ok(())
}
